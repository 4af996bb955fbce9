/**
 * The cloud-config: what cloud-init says of it, whether its units are those of `systemd/`, and what it
 * makes of a machine.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import CONFIG from "../../examples/cloud/cloud-init.yaml" with { type: "text" };
import { readUnit, withUnits } from "../../scripts/cloud_init.ts";
import { HAS_PERMISSIONS, ioTest, NO_PERMISSIONS } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { SystemdMachine, whyNoSystemd } from "./systemd_machine.ts";

const SETUP = "/usr/local/sbin/mpcomm-setup";
const EXECUTABLE = "/usr/local/bin/mpcomm";

/** What large clouds take as user data. */
const MAX_BYTES = 16 * 1024;

/** The files of `systemd/` that it has. */
const UNITS = [
  "mpcomm.sysusers.conf",
  "mpcomm-coordinator.service",
  "mpcomm-gossip@.service",
  "mpcomm-gossip@.socket",
  "mpcomm-tokenring@.service",
];

const noCloudInit = await whyNo("cloud-init");
const noCurl = await whyNo("curl") ?? await whyNo("sh");
const noMachine = noCloudInit ?? await whyNo("/usr/sbin/nft") ?? noCurl ??
  await whyNoSystemd();
/** Says in the list of tests why some are skipped. */
const because = (reason: string | null) => reason === null ? "" : ` (skipped: ${reason})`;

ioTest(`cloud-init accepts the cloud-config${because(noCloudInit)}`, {
  ignore: noCloudInit !== null,
}, async () => {
  const file = await Deno.makeTempFile({ prefix: "mpcomm-cloud-init-" });
  try {
    await Deno.writeTextFile(file, CONFIG);
    assert.deepEqual(await schema(file), [0, `Valid cloud-config: ${file}`]);
    await Deno.writeTextFile(file, CONFIG.replace("runcmd:", "runcmd: 5\nx:"));
    assert.match((await schema(file))[1], /runcmd: 5 is not of type 'array'/);
  } finally {
    await Deno.remove(file);
  }
});

ioTest("the cloud-config has the units as they are, and is small enough", () => {
  const rewritten = withUnits(CONFIG, readUnit);
  assert.equal(CONFIG, rewritten, "run: deno run --allow-read --allow-write scripts/cloud_init.ts");
  for (const changed of UNITS) {
    const read = (name: string) => `${readUnit(name)}${name === changed ? "# changed\n" : ""}`;
    const comments = withUnits(CONFIG, read).split("\n").filter((line) =>
      /^ +# changed$/.test(line)
    );
    assert.equal(comments.length, 1, changed);
  }
  assert.ok(new TextEncoder().encode(CONFIG).length <= MAX_BYTES);
});

for (const fault of ["breaks", "stalls"]) {
  ioTest(`the download is repeated if the transfer ${fault}${because(noCurl)}`, {
    ignore: noCurl !== null,
  }, async () => {
    await using folder = new TemporaryFolder();
    const head = `HTTP/1.1 200 OK\r\nContent-Length: ${PROGRAM.length}\r\n\r\n`;
    let requestCount = 0;
    await using server = createServer((socket) =>
      socket.once("data", () => {
        if (++requestCount > 1) socket.end(head + PROGRAM);
        else if (fault === "breaks") socket.end(head + PROGRAM[0]);
        else socket.write(head + PROGRAM[0]);
      })
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const [command] = /curl --fail.*?"\$URL"/s.exec(CONFIG)!;
    const { success, stderr } = await new Deno.Command("sh", {
      args: ["-c", command.replace(/--speed-time \d+/, "--speed-time 1")],
      env: { executable: `${folder}/mpcomm`, URL: `http://127.0.0.1:${port}/`, no_proxy: "*" },
    }).output();
    assert.ok(success, new TextDecoder().decode(stderr));
    assert.equal(await Deno.readTextFile(`${folder}/mpcomm.new`), PROGRAM);
  });
}

ioTest(`cloud-init makes a machine that serves, behind a firewall${because(noMachine)}`, {
  ignore: noMachine !== null,
}, async () => {
  await using machine = await SystemdMachine.boot(await machineFiles(), "/bin/true");
  for (const stage of [["init"], ["modules", "--mode=config"], ["modules", "--mode=final"]]) {
    await machine.do("cloud-init", ...stage);
  }
  assert.match(await machine.do("cloud-init", "status"), /^status: done$/m);
  await serves(machine, "mpcomm-gossip@a", "--add b,c");

  const rules = await machine.do("nft", "list", "ruleset");
  assert.match(rules, /hook input priority filter; policy drop;/);
  const open = rules.split("\n").filter((line) => line.includes("th dport"));
  assert.deepEqual(open.map((line) => line.trim().replace(/(?<=saddr )([^{ ]\S*)/, "{ $1 }")), [
    "ip saddr { 10.0.0.11, 10.0.0.12, 10.0.0.13 } meta l4proto { tcp, udp } th dport { 5000, 7400 } accept",
    "ip6 saddr { 2001:db8::11 } meta l4proto { tcp, udp } th dport { 5000, 7400 } accept",
  ]);

  // The secret isn't in what any process can read; it comes later, for the service alone.
  const { stderr: missing } = await machine.run(SETUP);
  assert.match(missing, /^mpcomm-setup: mpcomm-gossip@a needs the group's secret: run /m);
  await machine.do("sh", "-c", `echo mpcomm-secret | ${SETUP} secret`);
  assert.equal(await machine.do("cat", KEY), "mpcomm-secret\n");
  assert.equal(await machine.do("stat", "--format", "%a %U %G", KEY), "600 mpcomm mpcomm\n");

  // Once more by hand changes nothing.
  assert.equal((await machine.run(SETUP)).stderr, "");
  await serves(machine, "mpcomm-gossip@a", "--add b,c");
  assert.equal(await machine.do("nft", "list", "ruleset"), rules);

  // A machine more in the file, which a file of somebody else's doesn't hear of.
  await machine.do("sh", "-c", "echo d 10.0.0.14:7400 >> /etc/mpcomm/machines.txt");
  await machine.do(SETUP);
  await serves(machine, "mpcomm-gossip@a", "--add b,c,d");
  await machine.do("sh", "-c", "echo MPCOMM_PEERS=c > /etc/mpcomm/gossip-a.env");
  await machine.do(SETUP);
  await serves(machine, "mpcomm-gossip@a", "--add c");

  // Another service ends the one before.
  await machine.do("sed", "-i", "s/^SERVICE=.*/SERVICE=mpcomm-tokenring@a.service/", SETTINGS);
  await machine.do(SETUP);
  await serves(machine, "mpcomm-tokenring@a", "--start");
  assert.equal(await machine.show("mpcomm-gossip@a", "ActiveState"), "inactive");
  assert.equal(await machine.show("mpcomm-gossip@a.socket", "ActiveState"), "inactive");
  assert.equal(await machine.do("ls", WANTED), "mpcomm-tokenring@a.service\n");

  // Another executable is refused, and the old one stays.
  await machine.do("sed", "-i", `s/^SHA256=.*/SHA256=${"0".repeat(64)}/`, SETTINGS);
  const { code, stderr } = await machine.run(SETUP);
  assert.equal(code, 1);
  assert.match(stderr, /file:\/\/\/opt\/download does not have the SHA-256/);
  assert.equal((await machine.do("ls", "/usr/local/bin")).trim(), "mpcomm");
  assert.equal(await machine.do("cat", EXECUTABLE), PROGRAM);
});

/** The service runs with such a word or option, now and after a restart of the machine. */
async function serves(machine: SystemdMachine, unit: string, words: string): Promise<void> {
  assert.equal(await machine.show(unit, "UnitFileState"), "enabled");
  const running = await machine.do("cat", `/proc/${await machine.show(unit, "MainPID")}/cmdline`);
  assert.ok(running.replaceAll("\0", " ").includes(` ${words} `), running);
}

/**
 * In the place of the executable, which would take long to fetch and to start. It never says that it is
 * ready.
 */
const PROGRAM = "#!/bin/sh\nsleep infinity\nexit 1\n";

const KEY = "/etc/mpcomm/group.key";
const SETTINGS = "/etc/mpcomm/setup.env";
const WANTED = "/etc/systemd/system/multi-user.target.wants";
const DOWNLOAD = "/opt/download";
const USER_DATA = "/var/lib/cloud/seed/nocloud/user-data";

/** A machine with cloud-init, which finds the cloud-config on its disk. */
async function machineFiles(): Promise<Record<string, string>> {
  const config = CONFIG
    .replace("SERVICE=mpcomm-tokenring@a", "SERVICE=mpcomm-gossip@a")
    .replace(/URL=$/m, `URL=file://${DOWNLOAD}`)
    .replace(/SHA256=$/m, `SHA256=${await sha256(PROGRAM)}`)
    .replace("{ ::1 }", "{ 2001:db8::11 }");
  const nftables = "systemd/system/nftables.service";
  const files = {
    [USER_DATA]: config,
    "/var/lib/cloud/seed/nocloud/meta-data": "instance-id: test\n",
    // Nothing but what the cloud-config wants: no packages, which take a network.
    "/etc/cloud/cloud.cfg": "datasource_list: [NoCloud]\nsystem_info: {distro: debian}\n" +
      "cloud_init_modules: [write-files]\ncloud_config_modules: [runcmd]\n" +
      "cloud_final_modules: [scripts-user]\n",
    "/etc/protocols": "icmp 1\ntcp 6\nudp 17\nipv6-icmp 58\n",
    "/etc/systemd/system/network-pre.target": "[Unit]\n",
    [`/etc/${nftables}`]: await Deno.readTextFile(`/usr/lib/${nftables}`),
    [DOWNLOAD]: PROGRAM,
    ...Object.fromEntries(
      UNITS.filter((name) => name.endsWith(".service")).map((name) => [
        `/etc/systemd/system/${name}.d/silent.conf`,
        "[Service]\nType=exec\n",
      ]),
    ),
  };
  return Object.fromEntries(Object.entries(files).map(([path, text]) => [path.slice(1), text]));
}

async function sha256(text: string): Promise<string> {
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text));
  return new Uint8Array(digest).toHex();
}

async function schema(file: string): Promise<[code: number, text: string]> {
  const { code, stdout, stderr } = await new Deno.Command("cloud-init", {
    args: ["schema", "--config-file", file],
  }).output();
  const decoder = new TextDecoder();
  return [code, (decoder.decode(stdout) + decoder.decode(stderr)).trim()];
}

/** Why a program isn't to be had; null if it is. */
async function whyNo(program: string): Promise<string | null> {
  if (!HAS_PERMISSIONS) return NO_PERMISSIONS;
  try {
    await new Deno.Command(program, { args: ["--version"], stdin: "null" }).output();
    return null;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return `there is no ${program}`;
    throw error;
  }
}
