import assert from "node:assert/strict";
import { checkPersistent } from "../../../src/persistent/checkers/check_persistent.ts";
import type { TermRecord } from "../../../src/persistent/history/persistent_history.ts";

/** Returns the violations for terms that start a second apart, each with a different leader. */
function verdicts(...changes: readonly Partial<TermRecord>[]): string[] {
  const terms = changes.map((change, i) => ({
    leader: i + 1,
    storedAt: 1000 * i,
    aheadMs: 0,
    lastClockSync: null,
    lastAnswered: null,
    ...change,
  }));
  const history = {
    members: [],
    tdMs: 0,
    heartbeatTimeoutMs: 0,
    events: [],
    isSettled: true,
    terms,
  };
  return checkPersistent(history).map(({ property, witness }) => `${property}: ${witness}`);
}

const HEARD = { term: 0, roundTripMs: 5 };

Deno.test("a leader may answer what arrived before the next one took over, and nothing later", () => {
  assert.deepEqual(verdicts({ lastAnswered: { kind: "request", arrivedAt: 1000 } }, {}), []);
  assert.deepEqual(verdicts({ lastAnswered: { kind: "request", arrivedAt: 1001 } }, {}), [
    "leader: coordinator 1 answered a request that arrived 1 ms after coordinator 2 had taken over",
  ]);
});

Deno.test("the group's time may jump by the round trip of the clock synchronization", () => {
  for (const aheadMs of [-5, 5]) {
    assert.deepEqual(verdicts({}, { aheadMs, lastClockSync: HEARD }), []);
  }
  assert.deepEqual(verdicts({}, { aheadMs: -6, lastClockSync: HEARD }), [
    "time: the group's time jumped back by 6 ms when coordinator 2 took over, although its clock " +
    "was synchronized to within 5 ms",
  ]);
});

Deno.test("a leader that never synchronized its clock may have any time, and the next may catch up with it", () => {
  assert.deepEqual(verdicts({}, { aheadMs: 900 }, { aheadMs: 900, lastClockSync: HEARD }), []);
  assert.equal(verdicts({}, { aheadMs: 900 }, { aheadMs: 901, lastClockSync: HEARD }).length, 1);
});

Deno.test("the group's time may catch up with that of a restored state, and of no other term", () => {
  const lastClockSync = { term: 1, roundTripMs: 0 };
  const after = (aheadMs: number, recoveredTerm: number) =>
    verdicts({ aheadMs: 900 }, {}, { aheadMs, lastClockSync, recoveredTerm });
  assert.deepEqual(after(900, 0), []);
  assert.equal(after(901, 0).length, 1);
  assert.equal(after(900, 1).length, 1);
});
