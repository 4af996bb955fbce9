/**
 * The systemd units: what systemd's own tools say of them, and what becomes of them on a machine.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { newSecret } from "../../src/net/secret_file.ts";
import { IS_FROM_SOURCE, mpcommWords } from "../cli/mpcomm.ts";
import { RunningProcess, runToEnd } from "../cli/processes.ts";
import { HAS_PERMISSIONS, ioTest, NO_PERMISSIONS } from "../permissions.ts";
import { SystemdMachine, whyNoSystemd } from "./systemd_machine.ts";

const FOLDER = fileURLToPath(new URL("../../examples/cloud/systemd/", import.meta.url));
const DEPLOYMENT_PAGE = new URL("../../docs/deployment.md", import.meta.url);
const EXECUTABLE = "/usr/local/bin/mpcomm";

/** The files of units by their names. */
const UNITS = new Map<string, string>();
for (const { name } of HAS_PERMISSIONS ? Deno.readDirSync(FOLDER) : []) {
  if (/\.(service|socket)$/.test(name)) UNITS.set(name, Deno.readTextFileSync(join(FOLDER, name)));
}
const SERVICES = [...UNITS].filter(([name]) => name.endsWith(".service"));

/** Ten times the exposure that systemd computes, from 0 to 100, and that a service may have. */
const MAX_EXPOSURE = 17;

const noTools = await whyNoTools();
const noMachine = noTools ?? whyNoExecutable() ?? await whyNoSystemd();
/** Says in the list of tests why some are skipped. */
const because = (reason: string | null) => reason === null ? "" : ` (skipped: ${reason})`;

ioTest(`systemd finds nothing wrong in the units${because(noTools)}`, {
  ignore: noTools !== null,
}, async () => {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-units-" });
  try {
    for (const [name, text] of UNITS) {
      // What they start isn't installed here.
      await Deno.writeTextFile(join(folder, name), text.replaceAll(EXECUTABLE, "/bin/true"));
    }
    const names = [...UNITS.keys()].map((name) => name.replace("@.", "@a."));
    // The colon adds the folders of systemd's own units.
    const env = { SYSTEMD_UNIT_PATH: `${folder}:` };
    const found = await analyze(["verify", "--man=no", ...names], env);
    assert.deepEqual(found, { code: 0, text: "" });
    await Deno.writeTextFile(
      join(folder, "wrong.service"),
      "[Service]\nExecStart=/bin/true\nX=1\n",
    );
    const { text } = await analyze(["verify", "--man=no", "wrong.service"], env);
    assert.match(text, /wrong\.service:3: Unknown key/);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

ioTest(`each service exposes little of the machine${because(noTools)}`, {
  ignore: noTools !== null,
}, async () => {
  for (const [name] of SERVICES) {
    const path = join(FOLDER, name);
    const options = ["--offline=true", `--threshold=${MAX_EXPOSURE}`, "--no-pager"];
    const { code, text } = await analyze(["security", ...options, path]);
    assert.equal(code, 0, `${name}: ${text.trim().split("\n").at(-1)}`);
  }
});

ioTest("all services are hardened, started again and stopped in the same way", () => {
  assert.equal(SERVICES.length, 6);
  const common = SERVICES.map(([, text]) => text.slice(text.indexOf("\nUser=mpcomm\n")));
  assert.match(common[0]!, /MemoryDenyWriteExecute=no/);
  const limits = SERVICES.map(([, text]) => text.match(/^StartLimit.*$/gm));
  for (const text of common) assert.equal(text, common[0]);
  for (const limit of limits) assert.deepEqual(limit, ["StartLimitIntervalSec=0"]);
  const page = Deno.readTextFileSync(DEPLOYMENT_PAGE).replaceAll(/\s+/g, " ");
  const [, seconds] = /^RestartSec=(\d+)s$/m.exec(common[0]!)!;
  assert.equal(/ every (\d+) seconds/.exec(page)?.[1], seconds);
});

ioTest("docs/deployment.md lists each service with its settings file and variables", () => {
  const page = Deno.readTextFileSync(DEPLOYMENT_PAGE);
  const listed = page.split("\n").filter((line) => line.startsWith("| `mpcomm-")).map((row) => {
    const [unit, file, ...variables] = Array.from(row.matchAll(/`([^`]+)`/g), ([, word]) => word);
    return { unit, file, variables: variables.toSorted() };
  });
  // The text below the table has the variables of all units. The store's one-time file sets the last.
  const unlisted = ["MPCOMM_OPTIONS", "MPCOMM_SECRET_FILE", "MPCOMM_ONCE"];
  const expected = SERVICES.toSorted(([a], [b]) => a.localeCompare(b)).map(([name, text]) => ({
    unit: name.replace("@", "@NAME").replace(".service", ""),
    file: /^EnvironmentFile=-\/etc\/mpcomm\/(.+)$/m.exec(text)![1]!.replace("%i", "NAME"),
    variables: text.match(/(?<=^Environment=.*)MPCOMM_\w+/gm)!
      .filter((variable) => !unlisted.includes(variable)).toSorted(),
  }));
  assert.deepEqual(listed, expected);
});

ioTest("no service has a setting that is known to disable a feature", () => {
  for (const [name, text] of SERVICES) {
    assert.doesNotMatch(
      text,
      /^(ProcSubset|ProtectProc|RemoveIPC|DynamicUser|PrivatePIDs)=/m,
      name,
    );
  }
});

ioTest(
  "on a machine with systemd, the services serve, come back after a kill with what they had, " +
    `and stop gracefully${because(noMachine)}`,
  { ignore: noMachine !== null },
  async (t) => {
    const machine = await SystemdMachine.boot(machineFiles(), mpcommWords()[0]);
    await using _machine = machine;
    const log = await Deno.makeTempFile({ prefix: "mpcomm-log-" });
    await using _log = { [Symbol.asyncDispose]: () => Deno.remove(log) };
    const member = ["participant", "--id", "ada", "--log", log, "--coordinator", "127.0.0.1:5000"];
    const key = await Deno.makeTempFile({ prefix: "mpcomm-key-" });
    await using _key = { [Symbol.asyncDispose]: () => Deno.remove(key) };
    await Deno.writeTextFile(key, SECRET);
    const outside = { prefix: machine.network, env: { MPCOMM_SECRET_FILE: key } };
    const page = pageCommands();
    const said = (start: string) => page.find((line) => line.startsWith(start))!;
    const lock = async () =>
      Number(
        await machine.do("sh", "-c", said("setpriv").replace("COMMAND", "printenv MPCOMM_FENCE")),
      );
    const startFails = async (unit: string) => {
      const { code, stderr } = await machine.run("systemctl", "start", unit);
      assert.equal(code, 1);
      assert.match(stderr, /^Job for .* failed/);
    };
    const say = (text: string) => machine.do("sh", "-c", said("echo say").replace("hello", text));
    let fence = 0;

    await t.step("the page says how they are installed, and the first one starts", async () => {
      await machine.do("mv", EXECUTABLE, `/${BOUGHT}/mpcomm-linux-x86_64`);
      const lines = page.slice(0, page.findIndex((line) => line.startsWith("journalctl")));
      assert.equal(lines.length, 9);
      await machine.do("sh", "-e", "-c", `cd /${BOUGHT}\n${lines.join("\n")}`);
      await machine.says("mpcomm-tokenring@a", /^Token 1 \(epoch 1\)$/);
      assert.equal(await machine.show("mpcomm-tokenring@a", "UnitFileState"), "enabled");
      assert.equal(await machine.do("stat", "--format", "%a %U", KEY), "600 mpcomm\n");
    });

    await t.step("the others start", async () => {
      await machine.do("systemctl", "start", ...STARTED);
      // They have said so themselves: before that, they would be activating.
      for (const unit of STARTED) {
        assert.equal(await machine.show(unit, "ActiveState"), "active", unit);
      }
      await machine.says("mpcomm-coordinator", /^Coordinator at 127\.0\.0\.1:5000, td 3600 s/);
      await machine.says("mpcomm-manager", /^solo \(127\.0\.0\.1:5680\) joined$/);
    });

    await t.step("each can read what mpcomm needs from the kernel", async () => {
      const user = (await machine.do("id", "-u", "mpcomm")).trim();
      const group = (await machine.do("id", "-g", "mpcomm")).trim();
      for (const unit of STARTED) {
        const pid = await machine.show(unit, "MainPID");
        const enter = ["nsenter", "--target", pid, "--all", "--setuid", user, "--setgid", group];
        await machine.do(...enter, "cat", ...KERNEL_FILES);
      }
    });

    await t.step("only those who have the secret see the group", async () => {
      const list = ["manager", "list"];
      const { stdout } = await runToEnd(list, outside);
      assert.match(stdout, /^solo /m);
      const { stderr } = await runToEnd(list, { prefix: machine.network });
      assert.match(stderr, /has another secret/);
    });

    await t.step("they do their work", async () => {
      const stored = "register; msend stored; disconnect; disconnect";
      const { events } = await runToEnd([...member, "--json", "--exec", stored], outside);
      assert.deepEqual(events.filter(({ event }) => event === "error").length, 1);
      const others = ["participant", "--id", "eve", "--coordinator", "127.0.0.1:5000"];
      const sender = [...others, "--log", `${log}-eve`, "--exec", "register; msend missed; quit"];
      await runToEnd(sender, outside);
      await Deno.remove(`${log}-eve`);
      await say("hello");
      await machine.says("mpcomm-gossip@b", /^a: hello /);
      fence = await lock();
      assert.ok(fence > 0);
    });

    await t.step("they can be watched", async () => {
      await machine.says("mpcomm-coordinator", /^\{"time":.*,"message":"Metrics at http:.*"\}$/);
      const script = `console.log(await (await fetch("http://${METRICS}/metrics")).text())`;
      const [command, ...args] = [...machine.network, Deno.execPath(), "eval", script];
      const { stdout } = await new Deno.Command(command!, { args }).output();
      const text = new TextDecoder().decode(stdout);
      assert.match(text, /^mpcomm_coordinator_stored_messages_total 2$/m);
      assert.match(text, /^process_resident_memory_bytes [1-9]/m);
    });

    await t.step("killed, they come back with what they had", async () => {
      const killed = new Set<string>();
      for (const unit of KILLED) killed.add(await machine.show(unit, "MainPID"));
      await machine.do("systemctl", "kill", "--signal", "KILL", ...KILLED);
      const isNew = (pid: string) => !killed.has(pid);
      // Until it is gone, a process that was killed may still take what is said.
      for (const unit of KILLED) await machine.becomes(unit, "MainPID", isNew);
      await say("again");
      killed.add("0");
      for (const unit of KILLED) await machine.becomes(unit, "MainPID", isNew);
      const kept = /^Coordinator at .*; restored 2 members /;
      await machine.says("mpcomm-coordinator", kept);
      await using ada = RunningProcess.start(
        [...member, "--json", "--exec", "reconnect"],
        outside,
      );
      const missed = await ada.event("message");
      assert.deepEqual([missed.sender, missed.text], ["eve", "missed"]);
      await machine.says("mpcomm-gossip@b", /^a: again /);
      const later = await lock();
      assert.ok(later > fence, `${later} after ${fence}`);
    });

    await t.step("stopped, they end well", async () => {
      await machine.do("sh", "-c", said("setpriv").replace("COMMAND", `touch ${JOB_MEMORY}`));
      await machine.do("sh", "-c", said("systemctl stop"));
      assert.equal((await machine.run("ls", "/run/mpcomm/gossip-a")).code, 2);
      assert.equal(await machine.show("mpcomm-gossip@a", "ActiveState"), "inactive");
      await machine.do("systemctl", "stop", ...STARTED);
      for (const unit of STARTED) {
        // One that had failed would still be loaded, and say so.
        assert.equal(await machine.show(unit, "ActiveState"), "inactive", unit);
      }
      await machine.do("ls", JOB_MEMORY);
    });

    await t.step("the store starts empty only once, and then needs its data", async () => {
      const [unit, data] = ["mpcomm-store@a", "/var/lib/mpcomm/store-a"];
      const start = page.indexOf(said("systemctl enable --now mpcomm-store@a"));
      const lines = page.slice(start - 2, start + 1);
      await machine.do("sh", "-e", "-c", `cd /${BOUGHT}\n${lines.join("\n")}`);
      await machine.do("systemctl", "stop", unit);
      await machine.do("mv", data, `${data}.volume`);
      await startFails(unit);
      await machine.says(unit, /store-a has no data, but this member has run before/);
      await machine.do("mv", "-T", `${data}.volume`, data);
      await machine.do("systemctl", "start", unit);
      await machine.do("systemctl", "stop", unit);
      const once = "/run/mpcomm-store-a.empty";
      await machine.do("sh", "-c", `rm -r ${data}; echo MPCOMM_ONCE=--bootstrap=always > ${once}`);
      await machine.do("systemctl", "start", unit);
      await machine.do("test", "!", "-e", once);
      await machine.do("systemctl", "stop", unit);
      for (const each of STARTED) {
        assert.match(await machine.show(each, "RequiresMountsFor"), /\/var\/lib\/mpcomm\b/);
      }
    });

    await t.step("without the right to its port, one is started again and again", async () => {
      await machine.do("sh", "-c", "echo MPCOMM_LISTEN=127.0.0.1:80 > /etc/mpcomm/manager.env");
      await startFails("mpcomm-manager");
      await machine.says("mpcomm-manager", /No permission to listen on 127\.0\.0\.1:80$/, 2);
      await machine.do("systemctl", "stop", "mpcomm-manager");
    });

    await t.step(
      "without a secret, one isn't started, unless its settings open the group",
      async () => {
        await machine.do("rm", KEY, "/etc/mpcomm/manager.env");
        await startFails("mpcomm-manager");
        await machine.becomes("mpcomm-manager", "ActiveState", (state) => state === "failed");
        await machine.says(
          "mpcomm-manager",
          /group\.key: no such file or folder \(from MPCOMM_SECRET/,
        );
        await machine.do("sh", "-c", "echo MPCOMM_SECRET_FILE=none > /etc/mpcomm/manager.env");
        await machine.do("systemctl", "start", "mpcomm-manager");
        await machine.says("mpcomm-manager", /^Group manager at 127\.0\.0\.1:5678/, 2);
        await machine.do("systemctl", "stop", "mpcomm-manager");
      },
    );

    await t.step("with a wrong setting, one isn't started again", async () => {
      await machine.do("sh", "-c", "echo MPCOMM_TD=never > /etc/mpcomm/coordinator.env");
      await startFails("mpcomm-coordinator");
      await machine.becomes("mpcomm-coordinator", "ActiveState", (state) => state === "failed");
      assert.equal(await machine.show("mpcomm-coordinator", "ExecMainStatus"), "2");
      await machine.says("mpcomm-coordinator", /^mpcomm coordinator: --td: .*never/);
    });
  },
);

/** What is killed. */
const KILLED = [
  "mpcomm-coordinator.service",
  "mpcomm-gossip@a.service",
  "mpcomm-tokenring@a.service",
];

/** What runs on the machine. */
const STARTED = [
  ...KILLED,
  "mpcomm-gossip@b.service",
  "mpcomm-manager.service",
  "mpcomm-peer@solo.service",
];

/** What mpcomm and Deno read outside `/proc/self`. Process 1 stands for any other process. */
const KERNEL_FILES = [
  "/proc/1/stat",
  "/proc/meminfo",
  "/proc/net/udp",
  "/proc/sys/kernel/random/boot_id",
  "/sys/class/net/lo/mtu",
  "/sys/devices/system/cpu/online",
];

/** The shared memory of a job that runs under the lock, as the services' user. */
const JOB_MEMORY = "/dev/shm/job";

/** Where the coordinator has its metrics. */
const METRICS = "127.0.0.1:9464";

/** Where a user has put the folder of units, the executable, the machines file and the secret. */
const BOUGHT = "install";
const SECRET = newSecret(null);
/** Where the services find it. */
const KEY = "/etc/mpcomm/group.key";

function machineFiles(): Record<string, string> {
  const files: Record<string, string> = {
    [`${BOUGHT}/group.key`]: `${SECRET}\n`,
    [`${BOUGHT}/machines.txt`]: "a 127.0.0.1:7500\n",
    [`${BOUGHT}/store.txt`]: "a 127.0.0.1:7600\n",
    "etc/mpcomm/coordinator.env":
      `MPCOMM_TD=3600\nMPCOMM_OPTIONS=--metrics ${METRICS} --log-format json\n`,
    "etc/mpcomm/gossip.txt": "a 127.0.0.1:7400\nb 127.0.0.1:7401\n",
    "etc/mpcomm/gossip-a.env": "MPCOMM_MACHINES=/etc/mpcomm/gossip.txt\nMPCOMM_PEERS=b\n",
    "etc/mpcomm/gossip-b.env": "MPCOMM_MACHINES=/etc/mpcomm/gossip.txt\nMPCOMM_PEERS=a\n",
  };
  for (const { name } of Deno.readDirSync(FOLDER)) {
    files[`${BOUGHT}/${name}`] = Deno.readTextFileSync(join(FOLDER, name));
  }
  for (const path of ["14_store/store.py", "14_store/mpcomm.py"]) {
    files[path] = Deno.readTextFileSync(join(FOLDER, "../..", path));
  }
  // How long they wait is looked at above.
  for (const [name] of SERVICES) {
    files[`etc/systemd/system/${name}.d/soon.conf`] = "[Service]\nRestartSec=100ms\n";
  }
  return files;
}

/** The commands in the blocks of the units' README, and in the text of docs/deployment.md. */
function pageCommands(): readonly string[] {
  const page = Deno.readTextFileSync(join(FOLDER, "README.md"));
  const blocks = page.matchAll(/^ *```sh\n(.*?)^ *```/gms).map(([, block]) => block!)
    .toArray();
  const text = blocks.join("").replaceAll(/ *\\\n */g, " ");
  const inText = Deno.readTextFileSync(DEPLOYMENT_PAGE).replaceAll(/\s+/g, " ").matchAll(
    /`((?:echo|systemctl) [^`]+)`/g,
  );
  return [
    ...text.trim().split("\n").map((line) => line.trim()),
    ...inText.map(([, each]) => each!),
  ];
}

async function analyze(
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<{ readonly code: number; readonly text: string }> {
  const command = new Deno.Command("systemd-analyze", { args: [...args], env, stdin: "null" });
  const { code, stdout, stderr } = await command.output();
  const decoder = new TextDecoder();
  return { code, text: decoder.decode(stdout) + decoder.decode(stderr) };
}

async function whyNoTools(): Promise<string | null> {
  if (!HAS_PERMISSIONS) return NO_PERMISSIONS;
  try {
    await analyze(["--version"]);
    return null;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "there is no systemd-analyze";
    throw error;
  }
}

/** The machine has no Deno to run sources with. */
function whyNoExecutable(): string | null {
  return IS_FROM_SOURCE ? "it takes the executable" : null;
}
