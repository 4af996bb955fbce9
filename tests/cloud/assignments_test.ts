/** `deploy install` and `assignments.sh`, as a user without root on VMs behind NAT. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { Program, runToEnd } from "../cli/processes.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { poll } from "../waiter.ts";
import { whyNoFirewall } from "./firewall.ts";
import { SshHosts, whyNoSshHosts } from "./ssh_hosts.ts";
import { moveBehindNat, openOnly } from "./vpc.ts";

const SCRIPT = fileURLToPath(new URL("../../examples/cloud/assignments.sh", import.meta.url));

const reason = await whyNoSshHosts() ?? await whyNoFirewall();
const skipped = reason === null ? "" : ` (skipped: ${reason})`;

ioTest(`all five assignments run on VMs with only the documented ports open${skipped}`, {
  ignore: reason !== null,
}, async () => {
  using folder = new TemporaryFolder();
  await using hosts = await SshHosts.create(3);
  const vms = hosts.all.map(({ machine }) => machine);
  await moveBehindNat([hosts.laptop, ...vms], vms.slice(0, 2));
  for (const [i, host] of hosts.all.entries()) {
    await openOnly(host.machine, "5680/tcp", "5680/udp", ...(i === 0 ? ["5678/tcp"] : []));
    const home = await host.addUser("student");
    await host.run("sh", "-c", `echo 'printf "Welcome"' >${home}/.bashrc`);
  }
  const inventory = `${folder}/hosts.txt`;
  Deno.writeTextFileSync(
    inventory,
    `student@${vms[0].address} us-east-1 manager,compare,peer
student@${vms[1].address} us-east-1 peer
student@${vms[2].address} us-west-2 peer
`,
  );
  const startOnLaptop = (...words: string[]) => {
    const [command, ...args] = [...hosts.laptop.prefix, ...words];
    const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
    const child = new Deno.Command(command, { args, ...pipes, detached: true }).spawn();
    return { pid: child.pid, program: new Program(words.join(" "), child, "SIGKILL") };
  };
  const listFiles = async () =>
    (await Promise.all(hosts.all.map((host) => host.files()))).flat()
      .filter((path) => !path.includes("/.cache/"));
  const listProcesses = async () =>
    (await Promise.all(hosts.all.map((host) => host.processes()))).flat();

  const install = await runToEnd(
    ["deploy", "install", "--inventory", inventory, "--ssh-config", hosts.config],
    hosts.laptop,
  );
  assert.equal(install.code, 0, install.stderr);
  assert.deepEqual(await listProcesses(), []);
  const installedFiles = await listFiles();

  const interrupted = startOnLaptop(SCRIPT, "-F", hosts.config, inventory);
  await using interruptedRun = interrupted.program;
  await poll(
    () => "a peer",
    async () => (await listProcesses()).some(({ command }) => command.includes(" peer ")),
  );
  Deno.kill(-interrupted.pid, "SIGINT");
  assert.equal((await interruptedRun.end()).code, 130);
  assert.deepEqual(await listProcesses(), []);
  assert.deepEqual(await listFiles(), installedFiles);

  await using run = startOnLaptop(SCRIPT, "-F", hosts.config, inventory).program;
  for (
    const name of ["ordered multicast", "chat", "persistent multicast", "token ring", "gossip"]
  ) {
    await run.output(new RegExp(`^ok: ${name}:`, "m"));
  }
  const { code, stderr } = await run.end();
  assert.equal(code, 0, stderr);
  assert.deepEqual(await listProcesses(), []);
  assert.deepEqual(await listFiles(), installedFiles);
});
