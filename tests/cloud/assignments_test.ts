/** `deploy install` and `assignments.sh`, as a user without root on VMs behind NAT. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { poll } from "../waiter.ts";
import { studentVmTest } from "./student_vms.ts";

const SCRIPT = fileURLToPath(new URL("../../examples/cloud/assignments.sh", import.meta.url));

studentVmTest(
  "all five assignments run on VMs with only the documented ports open",
  async (vms) => {
    const { hosts, inventory, logins } = vms;
    const listFiles = async () =>
      (await Promise.all(hosts.all.map((host) => host.files()))).flat()
        .filter((path) => !path.includes("/.cache/"));

    // A login that attaches to tmux, and an inventory from a spreadsheet.
    Deno.writeTextFileSync(hosts.config, "  RequestTTY yes\n  RemoteCommand tmux new -A\n", {
      append: true,
    });
    const table = [
      "\ufeffName,Roles,Host,Region",
      `ada,"manager,peer",${logins[0]},us-east-1`,
      `ben,peer,${logins[1]},us-east-1`,
      `zoë,"peer,compare",${logins[2]},us-west-2`,
      "",
    ].join("\r\n");
    await vms.install(table);
    assert.deepEqual(await vms.listProcesses(), []);
    const installedFiles = await listFiles();

    const interrupted = vms.start(SCRIPT, "-F", hosts.config, inventory);
    await using interruptedRun = interrupted.program;
    await poll(
      () => "a peer",
      async () => (await vms.listProcesses()).some(({ command }) => command.includes(" peer ")),
    );
    Deno.kill(-interrupted.pid, "SIGINT");
    assert.equal((await interruptedRun.end()).code, 130);
    assert.deepEqual(await vms.listProcesses(), []);
    assert.deepEqual(await listFiles(), installedFiles);

    // Without -F, it uses the configuration that install had.
    await using run = vms.start(SCRIPT, inventory).program;
    for (
      const name of ["ordered multicast", "chat", "persistent multicast", "token ring", "gossip"]
    ) {
      await run.output(new RegExp(`^ok: ${name}:`, "m"));
    }
    const { code, stderr } = await run.end();
    assert.equal(code, 0, stderr);
    assert.deepEqual(await vms.listProcesses(), []);
    assert.deepEqual(await listFiles(), installedFiles);

    Deno.writeTextFileSync(inventory, table.replace("ben", "bob"));
    const stale = await vms.start(SCRIPT, inventory).program.end();
    assert.equal(stale.code, 2);
    assert.match(stale.stderr, /has changed: run mpcomm deploy install/);
  },
);
