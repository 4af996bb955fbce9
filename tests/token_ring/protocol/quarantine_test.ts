import assert from "node:assert/strict";
import {
  remainingQuarantineMs,
  supportExpirySeconds,
} from "../../../src/token_ring/protocol/quarantine.ts";

const LEASE_MS = 1500;

/** Returns the quarantine after a clean exit. Both processes see the uptime in whole seconds. */
function quarantineMs(exitAt, supportMs, restartAt) {
  const supportsUntilSeconds = supportExpirySeconds(supportMs, Math.floor(exitAt / 1000));
  const stored = { leaseMs: LEASE_MS, supportsUntilSeconds };
  return remainingQuarantineMs(stored, LEASE_MS, Math.floor(restartAt / 1000));
}

Deno.test("a restart is quarantined while support lasts, wherever in a second the exit was", () => {
  for (const exitAt of [7000, 7001, 7500, 7999]) {
    for (const supportMs of [2, 400, 1000, 1002, LEASE_MS]) {
      const expiresAt = exitAt + supportMs;
      const story = `exit at ${exitAt} with ${supportMs} ms of support`;
      assert.equal(quarantineMs(exitAt, supportMs, expiresAt - 1), LEASE_MS, story);
      assert.equal(quarantineMs(exitAt, supportMs, expiresAt + 2000), 0, story);
    }
  }
});

Deno.test("an exit without support needs no quarantine, even just after a reboot", () => {
  for (const supportMs of [0, -Infinity]) assert.equal(quarantineMs(7000, supportMs, 0), 0);
});
