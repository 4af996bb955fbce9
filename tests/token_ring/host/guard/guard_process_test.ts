import assert from "node:assert/strict";
import { selfCommand } from "../../../../src/os/self_command.ts";
import { computeGuardDeadline } from "../../../../src/token_ring/protocol/guard_deadline.ts";
import { guardArgs } from "../../../../src/token_ring/host/guard/guard_entry.ts";
import { GuardChannel } from "../../../../src/token_ring/host/guard/guard_protocol.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";

testWith("Unix sockets")(
  "a guard whose mpcomm was killed before it connected removes the socket",
  async () => {
    const folder = await Deno.makeTempDir({ prefix: "mpcomm-guard-" });
    const socket = `${folder}/guard`;
    // A plain file refuses connections, like the socket of a killed process.
    await Deno.writeTextFile(socket, "");
    const { command, args } = selfCommand(guardArgs(socket));
    const { code } = await new Deno.Command(command, { args }).output();
    assert.equal(code, 1);
    await assert.rejects(Deno.stat(folder), Deno.errors.NotFound);
  },
);

Deno.test("a command gets SIGTERM 300 ms and SIGKILL 100 ms before its lease expires", () => {
  assert.deepEqual(computeGuardDeadline(10_000, 1500), {
    until: 10_000,
    startBy: 9550,
    termAt: 9700,
    killAt: 9900,
    backupKillAt: 9950,
  });
});

Deno.test("a short lease has proportional deadlines, in the same order", () => {
  for (const leaseMs of [1, 10, 100, 500, 999]) {
    const { until, startBy, termAt, killAt, backupKillAt } = computeGuardDeadline(1000, leaseMs);
    assert.ok(
      1000 - leaseMs < startBy && startBy < termAt && termAt < killAt && killAt < backupKillAt &&
        backupKillAt < until,
    );
    assert.ok(Math.abs(termAt - (1000 - 0.2 * leaseMs)) < 1e-6);
  }
});

Deno.test("the time between SIGTERM and SIGKILL grows with the lease", () => {
  const graceMs = (leaseMs) => {
    const { termAt, killAt } = computeGuardDeadline(100_000, leaseMs);
    return killAt - termAt;
  };
  assert.deepEqual([1500, 10_000, 60_000].map(graceMs), [200, 1900, 11_900]);
});

testWith("Unix sockets")("writing to a guard that has exited doesn't lose its report", async () => {
  using folder = new TemporaryFolder();
  const address = { transport: "unix", path: `${folder}/socket` } as const;
  using listener = Deno.listen(address);
  const guard = new GuardChannel(await Deno.connect(address));
  const parent = new GuardChannel(await listener.accept());
  const report = { type: "ended", code: 0, signal: null };
  guard.send(report);
  await guard.flush();
  guard.close();
  parent.send({ type: "extend", until: 1200, leaseMs: 1500 });
  await parent.flush();
  assert.deepEqual(await Array.fromAsync(parent.messages()), [report]);
});
