import assert from "node:assert/strict";
import { fileHolderHint, portHolderHint } from "../../src/os/resource_holder.ts";
import { RunningProcess, runToEnd } from "../cli/processes.ts";
import { freePort } from "../free_ports.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { poll } from "../waiter.ts";

const linuxTest = testWith("Linux");

async function startCoordinator(folder: string, address: string) {
  const args = ["coordinator", "--listen", address, "--td", "60", "--json"];
  const coordinator = RunningProcess.start(args, { cwd: folder });
  await coordinator.event("listening");
  return coordinator;
}

linuxTest("a port in use leads to its process, and to a command that ends it", async () => {
  using folder = new TemporaryFolder();
  const port = freePort();
  await using forgotten = await startCoordinator(`${folder}`, `127.0.0.1:${port}`);
  const { pid } = forgotten;
  const { code, stderr } = await runToEnd(["manager", "--listen", `127.0.0.1:${port}`]);
  assert.equal(code, 1);
  const hint = `. Process ${pid} (mpcomm coordinator) has it. To end that, run: kill ${pid}`;
  assert.ok(stderr.endsWith(`already in use${hint}\n`), stderr);
  assert.equal(await fileHolderHint(`${folder}/coordinator.db`), hint);

  forgotten.kill("SIGSTOP");
  await poll(
    () => "a command that ends a suspended process",
    async () => (await portHolderHint(port)).endsWith(`kill -9 ${pid}`),
  );
});

linuxTest("no process is named if several have the port's number", async () => {
  using folder = new TemporaryFolder();
  const port = freePort();
  using otherFolder = new TemporaryFolder();
  await using _first = await startCoordinator(`${folder}`, `127.0.0.1:${port}`);
  await using _second = await startCoordinator(`${otherFolder}`, `127.0.0.2:${port}`);
  assert.equal(
    await portHolderHint(port),
    `. To find the process, run: sudo ss -tulpn sport = :${port}`,
  );
});

linuxTest("a process that has the port itself isn't told to end itself", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: freePort() });
  assert.match(await portHolderHint(listener.addr.port), /^\. This process has it/);
});

linuxTest("a file that no visible process has open leads to a search", async () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/my log`, "");
  assert.match(await fileHolderHint(`${folder}/my log`), /run: lsof '.*\/my log'$/);
});

/** Returns a function that starts a command with a machines file, and the first machine's port. */
function withMachines(folder: string) {
  const port = freePort();
  Deno.writeTextFileSync(
    `${folder}/machines.txt`,
    `a 127.0.0.1:${port}\nb 127.0.0.1:${freePort()}\n`,
  );
  const options = { cwd: folder, env: { XDG_STATE_HOME: folder } };
  return { port, start: (...args: string[]) => RunningProcess.start(args, options) };
}

for (const command of ["gossip", "tokenring"]) {
  linuxTest(`${command} names a process that has only its TCP port`, async () => {
    using folder = new TemporaryFolder();
    const { port, start } = withMachines(`${folder}`);
    await using forgotten = await startCoordinator(`${folder}`, `127.0.0.1:${port}`);
    await using node = start(command, "a");
    await node.complaint(new RegExp(`run: kill ${forgotten.pid}\\n`));
  });
}

for (const group of ["open", "closed"]) {
  linuxTest(`a ring node names its suspended predecessor, if the group is ${group}`, async () => {
    using folder = new TemporaryFolder();
    const { start } = withMachines(`${folder}`);
    const args = ["tokenring", "a"];
    if (group === "open") args.push("--secret-file", "none");
    await using first = start(...args);
    await first.complaint(/needs all machines/);
    assert.doesNotMatch(first.stderr, /warning/);
    first.kill("SIGSTOP");
    await using second = start(...args);
    await second.complaint(new RegExp(`run: kill -9 ${first.pid}\\n`));
  });
}

for (const command of ["chat", "gossip", "tokenring", "member"]) {
  linuxTest(`${command} names a forgotten process that answers through its NAT`, async () => {
    using folder = new TemporaryFolder();
    const port = freePort();
    Deno.writeTextFileSync(
      `${folder}/machines.txt`,
      `a 192.0.2.9:${port}\nb 127.0.0.1:${freePort()}\n`,
    );
    await using forgotten = await startCoordinator(`${folder}`, `127.0.0.1:${port}`);
    // The variable makes connections to the public address come back to this machine.
    const env = { XDG_STATE_HOME: `${folder}`, MPCOMM_OWN_HOST: "192.0.2.9" };
    const args = [command, "--name", "a", "--machines", "machines.txt"];
    const { code, stderr } = await runToEnd(args, { cwd: `${folder}`, env });
    assert.match(stderr, new RegExp(`is already in use \\(TCP\\).* kill ${forgotten.pid}\\n`));
    assert.equal(code, 1);
  });
}
