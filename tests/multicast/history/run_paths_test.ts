import assert from "node:assert/strict";
import {
  combinePaths,
  determinePathLimit,
  type PathMeasurements,
} from "../../../src/multicast/history/run_paths.ts";

const IDLE = { busyRate: 0.2, droppedRate: 0, lostRate: 0.04 };

Deno.test("a limit between two processes is the receiver's if that one was too busy", () => {
  const cases = [
    [IDLE, "path"],
    [{ ...IDLE, busyRate: 0.95 }, "receiver"],
    // Its buffer caused half of the loss in the first case, and less in the second.
    [{ ...IDLE, droppedRate: 0.02 }, "receiver"],
    [{ ...IDLE, droppedRate: 0.01 }, "path"],
  ] as const;
  for (const [receiver, expected] of cases) {
    assert.equal(determinePathLimit("path", receiver), expected);
  }
});

Deno.test("a busy receiver doesn't explain a sender with nothing to send", () => {
  const busy = { busyRate: 1, droppedRate: 0.5, lostRate: 0.5 };
  assert.equal(determinePathLimit("sender", busy), "sender");
  assert.equal(determinePathLimit("receiver", IDLE), "receiver");
});

const PATH = {
  roundTripMs: 80,
  bytesPerSecond: 1000,
  lostRate: 0,
  datagramBytes: 1400,
  limitedBy: "sender",
} as const;

/** Returns the measurements of a process with these paths. */
function measurements(
  process: number,
  ...paths: NonNullable<PathMeasurements["paths"]>
): PathMeasurements {
  return { process, datagrams: 200, paths };
}

Deno.test("a process's drops are compared with the traffic sent to it", () => {
  const to = (q: number, lostRate: number) =>
    ({ ...PATH, to: q, lostRate, limitedBy: "path" }) as const;
  // 200 datagrams arrived, and a tenth of the others' traffic was lost.
  const limits = (dropped: number) =>
    combinePaths([measurements(0, to(2, 0.05)), measurements(1, to(2, 0.15)), {
      ...measurements(2),
      dropped,
    }], 3)
      .map(({ limitedBy }) => limitedBy);
  assert.deepEqual(limits(10), ["receiver", "receiver"]);
  assert.deepEqual(limits(9), ["path", "path"]);
});

Deno.test("paths from processes that only listened are omitted", () => {
  const paths = combinePaths([
    measurements(0, { ...PATH, to: 1, bytesPerSecond: 5000 }, {
      ...PATH,
      to: 2,
      bytesPerSecond: 4000,
    }),
    measurements(1, { ...PATH, to: 0, bytesPerSecond: 1 }),
  ], 3);
  assert.deepEqual(paths.map(({ from, to }) => [from, to]), [[0, 2], [0, 1]]);
});

Deno.test("bottleneck paths sort first, then slow and long ones", () => {
  const paths = combinePaths([
    measurements(
      0,
      { ...PATH, to: 1, limitedBy: "sender" },
      { ...PATH, to: 2, roundTripMs: 90, limitedBy: "sender" },
      { ...PATH, to: 3, bytesPerSecond: 999, limitedBy: "sender" },
    ),
    measurements(1, { ...PATH, to: 0, bytesPerSecond: 5000, limitedBy: "path" }),
  ], 4);
  assert.deepEqual(paths.map(({ from, to }) => [from, to]), [[1, 0], [0, 3], [0, 2], [0, 1]]);
});

Deno.test("paths to unknown processes are ignored, and numbers are rounded", () => {
  const path = { bytesPerSecond: 1234.56, lostRate: 1 / 3, datagramBytes: 1400 };
  const reported = (to: number, roundTripMs: number | null) =>
    ({ ...path, to, roundTripMs, limitedBy: "sender" }) as const;
  assert.deepEqual(
    combinePaths([measurements(0, reported(0, 1), reported(1, 1 / 3), reported(2, null))], 2),
    [{
      from: 0,
      to: 1,
      roundTripMs: 0.333,
      bytesPerSecond: 1235,
      lostRate: 0.33333,
      datagramBytes: 1400,
      limitedBy: "sender",
    }],
  );
});
