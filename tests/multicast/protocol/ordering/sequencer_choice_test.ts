import assert from "node:assert/strict";
import {
  chooseSequencer,
  expectedLatencies,
  type SequencerPreference,
} from "../../../../src/multicast/protocol/ordering/sequencer_choice.ts";
import { AWS_2020 } from "../../../../src/net/emulation/topologies.ts";

const SIX_REGIONS = AWS_2020.regions.slice(0, 6);

function awsDelays(regions: readonly string[]): number[][] {
  return regions.map((from) =>
    regions.map((to) => from === to ? 0 : AWS_2020.link(from, to).delayMs)
  );
}

/** Returns the delays between processes at these points of a line. */
function onLine(...points: number[]): number[][] {
  return points.map((from) => points.map((to) => Math.abs(from - to)));
}

Deno.test("over six regions of aws-2020, the last delivery takes 135 to 262 ms on average", () => {
  const latencies = expectedLatencies(awsDelays(SIX_REGIONS), true);
  const latencyIn = (region: string) => Math.round(latencies[SIX_REGIONS.indexOf(region)]!);
  assert.deepEqual(["eu-west-1", "us-east-1", "sa-east-1"].map(latencyIn), [135, 170, 262]);
});

Deno.test("auto moves the sequencer to eu-west-1, unless it is nearby in eu-central-1", () => {
  for (const first of SIX_REGIONS) {
    const regions = [first, ...SIX_REGIONS.filter((region) => region !== first)];
    const expected = first === "eu-central-1" ? first : "eu-west-1";
    assert.equal(regions[chooseSequencer(["auto"], awsDelays(regions), true)], expected, first);
  }
});

Deno.test("auto moves the sequencer only if another place is clearly better", () => {
  const cases: [points: number[], expected: number, why: string][] = [
    [[0, 0, 0], 0, "a tie"],
    [[0, 0.3, 0.2], 0, "a LAN"],
    [[0, 3, 3], 0, "half the latency, but less than 5 ms"],
    [[48, 50, 0, 100], 0, "a place nearby"],
    [[450, 500, 0, 1000, 500], 0, "more than 5 ms, but less than a tenth"],
    [[0, 50, 100], 1, "the middle"],
    [[0, 50, 50], 1, "the first of two equal places"],
  ];
  for (const [points, expected, why] of cases) {
    assert.equal(chooseSequencer(["auto"], onLine(...points), true), expected, why);
  }
});

Deno.test("with fixed membership, no acknowledgements count", () => {
  assert.deepEqual(expectedLatencies(onLine(0, 30, 60), false), [90, 50, 90]);
});

Deno.test("differing preferences give a choice that stands once it is in force", () => {
  const cases: [preferences: SequencerPreference[], expected: number][] = [
    [[null, null, null], 0],
    [[null, null, "auto"], 1],
    [["auto", 2, "auto"], 2],
    [[2, null, 1], 1],
    [[1, 0, null], 0],
  ];
  for (const [preferences, expected] of cases) {
    assert.equal(
      chooseSequencer(preferences, onLine(0, 50, 100), true),
      expected,
      `${preferences}`,
    );
  }
});
