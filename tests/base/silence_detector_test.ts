import assert from "node:assert/strict";
import type { PortState } from "../../src/base/address.ts";
import { SILENCE_TICK_MS, SilenceDetector } from "../../src/base/silence_detector.ts";

interface Scene {
  port: (now: number) => PortState;
  answers?: (now: number) => boolean;
  sends?: (now: number) => boolean;
}

/** Plays a minute, and returns the reports with their times. */
function play({ port, answers = () => false, sends = (now) => now % 500 === 0 }: Scene): string[] {
  const detector = new SilenceDetector();
  const reports: string[] = [];
  for (let now = 0; now < 60_000; now += SILENCE_TICK_MS) {
    if (sends(now)) detector.onSent();
    const cause = detector.tick();
    if (cause !== null) reports.push(`${cause} at ${now}`);
    const isChecking = detector.checkUrgency >= 0;
    if (isChecking) detector.onCheckStarted();
    if (answers(now)) detector.onReceived();
    if (isChecking) detector.onChecked(port(now));
  }
  return reports;
}

Deno.test("a silent peer is reported once per silence, with what TCP shows", () => {
  assert.deepEqual(play({ port: () => "unreachable" }), ["unreachable at 2750"]);
  assert.deepEqual(play({ port: () => "running", answers: (now) => now === 20_000 }), [
    "running at 2750",
    "running at 23750",
  ]);
});

Deno.test("the time before a peer starts or while it is paused doesn't count", () => {
  for (const state of ["refused", "paused"] as const) {
    const port = (now: number) => now < 20_000 ? state : "running";
    assert.deepEqual(play({ port }), ["running at 22750"]);
    assert.deepEqual(play({ port, answers: (now) => now > 21_000 }), []);
  }
});

Deno.test("a peer isn't reported if it exits, answers during the second check, or isn't asked", () => {
  assert.deepEqual(play({ port: (now) => now < 1000 ? "running" : "refused" }), []);
  assert.deepEqual(play({ port: () => "running", answers: (now) => now % 3500 === 2500 }), []);
  assert.deepEqual(play({ port: () => "running", sends: (now) => now === 0 }), []);
});
