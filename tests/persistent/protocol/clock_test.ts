/**
 * The coordinator's clock jumps because its machine slept or the clock was set. Members may also be
 * dead, which shows at their ports.
 */

import assert from "node:assert/strict";
import { clockAdjustmentMs } from "../../../src/coordinator/host/machine_clock.ts";
import { CoordinatorHost } from "./coordinator_host.ts";

const TD_MS = 60_000;
const HOUR_MS = 3_600_000;

/** Zoe stays online; Max is connected too. */
function withZoeAndMax() {
  const host = new CoordinatorHost({ tdMs: TD_MS });
  const zoe = host.join("zoe");
  return { host, zoe, link: host.join("max", "register", 2) };
}

Deno.test("a member that was connected when the machine went to sleep misses nothing", () => {
  const { host, link } = withZoeAndMax();
  host.send("zoe", "on its way");
  host.now += 5 * HOUR_MS;
  // Max has restarted in the meantime, and is the first to be heard.
  const after = host.grant({ type: "reconnect", id: "max", port: 3, takeOver: true });
  assert.equal(after, 0);
  assert.equal(host.closed.get(link), "replaced");
  host.coordinator.tick(host.now);
  host.endTurn();
  assert.deepEqual(host.coordinator.members(host.now).map(({ state }) => state), [
    "online",
    "online",
  ]);
});

Deno.test("the machine's sleep counts toward an offline member's absence", () => {
  const { host } = withZoeAndMax();
  host.grant({ type: "disconnect", id: "max" });
  host.send("zoe", "old");
  host.now += HOUR_MS;
  host.send("zoe", "new");
  assert.deepEqual(host.texts(host.join("max", "reconnect")), ["new"]);
});

for (const isDown of [false, true]) {
  const when = isDown ? "while the coordinator is down" : "under way";
  Deno.test(`a clock that is set ahead ${when} doesn't age members and messages`, () => {
    const { host } = withZoeAndMax();
    host.join("kay", "register", 3);
    host.grant({ type: "disconnect", id: "kay" });
    host.send("zoe", "61 s old");
    host.wait(TD_MS);
    host.grant({ type: "disconnect", id: "max" });
    host.send("zoe", "1 s old");
    host.wait(1000);
    if (isDown) host.restart(host.now + HOUR_MS);
    else host.now += HOUR_MS;
    host.coordinator.clockSetAhead(HOUR_MS, host.now);
    host.endTurn();
    host.wait(1000); // No needed message is pruned.
    assert.deepEqual(host.texts(host.join("max", "reconnect", 2)), ["61 s old", "1 s old"]);
    assert.deepEqual(host.texts(host.join("kay", "reconnect", 3)), ["1 s old"]);
  });
}

Deno.test("a clock that is set back and then corrected has no effect", () => {
  const { host } = withZoeAndMax();
  host.grant({ type: "disconnect", id: "max" });
  host.send("zoe", "kept");
  host.restart(host.now - HOUR_MS);
  host.now += HOUR_MS;
  host.coordinator.clockSetAhead(HOUR_MS, host.now);
  host.wait(TD_MS);
  assert.deepEqual(host.texts(host.join("max", "reconnect", 2)), ["kept"]);
});

Deno.test("pruning stays valid after a crash and a clock change", () => {
  const { host, zoe } = withZoeAndMax();
  host.grant({ type: "disconnect", id: "max" });
  host.acknowledge(zoe, host.send("zoe", "kept"));
  host.now += 2 * TD_MS;
  host.acknowledge(zoe, 1);
  host.drop(zoe); // So the store has a later time, until Zoe is back.
  host.wait(1000);
  host.join("zoe", "reconnect");
  host.restart(host.now - HOUR_MS);
  assert.deepEqual(host.texts(host.join("max", "reconnect", 2)), ["kept"]);
});

Deno.test("a dead member doesn't block pruning once td has passed", () => {
  const { host, zoe, link } = withZoeAndMax();
  host.send("zoe", "for both");
  host.drop(link);
  const { session } = host.attempts.findLast(({ id }) => id === "max")!;
  const refuse = () => {
    host.coordinator.linkFailed("max", session, host.now, true);
    host.endTurn();
  };
  host.wait(50);
  refuse();
  const max = () => host.coordinator.members(host.now).find(({ id }) => id === "max")!;
  assert.deepEqual([max().state, max().offlineMs, max().backlog], ["online", 50, 1]);
  for (let i = 0; i < 40; i++) {
    host.wait(2000);
    host.acknowledge(zoe, 1);
    refuse();
  }
  host.acknowledge(zoe, host.send("zoe", "later"));
  host.wait(1000);
  assert.equal(max().backlog, 1);
  assert.deepEqual([...host.log.read(0, 9, 999)].map(({ seq }) => seq), [2]);
  assert.ok(max().offlineMs! > TD_MS);
});

Deno.test("the wall clock's gain over the uptime is the amount that it was set ahead", () => {
  const before = { at: 1_000_000, upMs: 70_000, boot: "b" };
  const after = (at: number, upMs: number, boot = "b") => ({ at, upMs, boot });
  assert.equal(clockAdjustmentMs(before, after(1_000_000 + HOUR_MS, 71_000)), HOUR_MS);
  assert.equal(
    clockAdjustmentMs(before, after(1_000_000 + HOUR_MS, 70_000 + HOUR_MS)),
    0,
    "asleep",
  );
  assert.equal(clockAdjustmentMs(before, after(1_000_000 - HOUR_MS, 71_000)), 0, "set back");
  assert.equal(clockAdjustmentMs(before, after(1_001_900, 70_000)), 0, "seconds are rounded");
  assert.equal(clockAdjustmentMs(before, after(9_000_000, 80_000, "c")), 0, "another start");
});
