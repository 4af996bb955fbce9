import assert from "node:assert/strict";
import { PERFECT_LINK } from "../../../src/net/emulation/link_spec.ts";
import { AWS_2020, LAN } from "../../../src/net/emulation/topologies.ts";
import { checkRegion, createTopology, regionOf } from "../../../src/net/emulation/topology.ts";

/** Perfect links between all of the regions. */
function connected(name: string, ...regions: string[]) {
  const pairs = regions.flatMap((from) => regions.map((to) => ({ from, to, spec: PERFECT_LINK })));
  return createTopology(name, pairs);
}

Deno.test("an unknown region is named, with the known ones", () => {
  const topology = connected("topology.txt", "a", "b");
  const message = 'No region "x" in topology.txt: use a, b';
  for (
    const ask of [
      () => topology.link("x", "a"),
      () => topology.link("a", "x"),
      () => topology.roundTripMs("b", "x"),
      () => checkRegion(topology, "x"),
    ]
  ) assert.throws(ask, { name: "RangeError", message });
  assert.throws(() => topology.link("toString", "__proto__"), RangeError);
  assert.equal(checkRegion(topology, "b"), "b");
});

Deno.test("regions are assigned round-robin", () => {
  const topology = connected("topology.txt", "a", "b", "c");
  const regions = [0, 1, 2, 3, 7].map((process) => regionOf(topology, process));
  assert.deepEqual(regions, ["a", "b", "c", "a", "b"]);
  for (const process of [-1, 0.5, NaN]) {
    assert.throws(() => regionOf(topology, process), RangeError);
  }
});

Deno.test("aws-2020 has the round trips that were measured", () => {
  const { regions } = AWS_2020;
  assert.equal(regions.length, 9);
  assert.equal(new Set(regions).size, 9);
  assert.equal(AWS_2020.roundTripMs("us-east-1", "us-west-2"), 72.5);
  assert.equal(AWS_2020.roundTripMs("eu-west-1", "eu-central-1"), 23.8);
  assert.equal(AWS_2020.roundTripMs("sa-east-1", "ap-southeast-1"), 338.1);
  assert.equal(AWS_2020.roundTripMs("ap-northeast-1", "ap-southeast-2"), 104.1);
  assert.equal(AWS_2020.roundTripMs("us-east-1", "us-east-1"), 0.3);
  assert.equal(AWS_2020.roundTripMs("ap-southeast-2", "ap-southeast-2"), 0.1);
  let sum = 0;
  for (const [i, a] of regions.entries()) {
    for (const [j, b] of regions.entries()) {
      const there = AWS_2020.link(a, b);
      assert.deepEqual(there, AWS_2020.link(b, a));
      assert.ok(Math.abs(there.jitterMs - there.delayMs / 100) < 1e-12);
      assert.equal(there.lossRate, 0);
      assert.ok(i === j ? there.delayMs < 0.2 : there.delayMs > 10);
      if (i <= j) sum += AWS_2020.roundTripMs(a, b);
    }
  }
  assert.ok(Math.abs(sum - 6019.2) < 1e-6, `the table's sum is ${sum}`);
});

Deno.test("lan is one region of fast links", () => {
  assert.deepEqual(LAN.regions, ["lan"]);
  assert.deepEqual(LAN.link("lan", "lan"), { ...PERFECT_LINK, delayMs: 0.1, jitterMs: 0.05 });
});

Deno.test("a shared link can't be changed by accident", () => {
  const topology = connected("topology.txt", "a", "b");
  for (const link of [topology.link("a", "b"), topology.link("a", "a"), LAN.link("lan", "lan")]) {
    assert.ok(Object.isFrozen(link));
  }
  assert.ok(Object.isFrozen(AWS_2020.link("us-east-1", "us-west-2")));
});
