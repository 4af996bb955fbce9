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
  await using _other = await startCoordinator(`${folder}`, `127.0.0.1:${port}`);
  using _own = Deno.listen({ hostname: "127.0.0.2", port });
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
