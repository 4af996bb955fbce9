import assert from "node:assert/strict";
import { GOSSIP_MODES, type GossipOptions } from "../../../src/gossip/protocol/gossip_options.ts";
import { VirtualGossip } from "./virtual_gossip.ts";

/** A line in which each node has added the one before it. */
function line(size: number, knobs: Partial<GossipOptions> = {}) {
  const network = new VirtualGossip({ seed: 1, knobs: { usesNeighbors: true, ...knobs } });
  network.bootChain(size);
  network.run(10_000);
  return network;
}

/** Spreads a rumor, and returns its hops at each node, in the order of their names. */
function spread(network: VirtualGossip, origin: string) {
  const text = `at ${network.now}`;
  network.say(origin, text);
  network.run(40_000);
  return network.running.sort().map((node) =>
    network.heard(node).find((rumor) => rumor.text === text)?.hops
  );
}

for (const mode of GOSSIP_MODES) {
  Deno.test(`with ${mode}, a rumor follows a line in both directions`, () => {
    const network = line(4, { mode });
    assert.deepEqual(spread(network, "n0"), [0, 1, 2, 3]);
    assert.deepEqual(spread(network, "n3"), [3, 2, 1, 0]);
  });
}

for (const exit of ["kill", "leave"] as const) {
  Deno.test(`after a ${exit}, rumors stop at the gap until a link bridges it`, () => {
    const network = line(4);
    network[exit]("n1");
    network.run(10);
    assert.deepEqual(spread(network, "n0"), [0, undefined, undefined]);
    network.join("n3", "n0");
    network.run(5000);
    assert.deepEqual(network.heard("n2").map(({ hops }) => hops), [2]);
  });

  for (const downMs of [20, 20_000]) {
    Deno.test(`a node that restarts ${downMs} ms after a ${exit} has only the current links`, () => {
      const network = line(4, { antiEntropyMs: null });
      network[exit]("n1");
      network.run(downMs);
      network.boot("n1", "n3");
      network.run(6000);
      assert.deepEqual(network.node("n1").neighbors, ["n2", "n3"]);
      assert.deepEqual(spread(network, "n0"), [0, undefined, undefined, undefined]);
      assert.deepEqual(spread(network, "n1"), [undefined, 0, 1, 1]);
    });
  }
}

Deno.test("links return after a partition", () => {
  const network = line(4, { antiEntropyMs: null });
  network.isCut = (from, to) => (from < "n2") !== (to < "n2");
  network.run(30_000);
  network.isCut = () => false;
  network.run(10_000);
  assert.deepEqual(spread(network, "n0"), [0, 1, 2, 3]);
});

Deno.test("a link can be added before its other end runs", () => {
  const network = line(2);
  network.join("n1", "n2");
  network.run(60_000);
  network.boot("n2");
  assert.deepEqual(spread(network, "n2"), [2, 1, 0]);
});

Deno.test("a leaving node hands its last rumor only to its neighbor", () => {
  const network = line(3);
  network.say("n0", "goodbye");
  network.leave("n0");
  network.run(1000);
  assert.deepEqual(network.heard("n2").map(({ hops }) => hops), [2]);
});

Deno.test("the hub of a star reaches every leaf without anti-entropy", () => {
  const network = line(1, { antiEntropyMs: null });
  for (let i = 1; i <= 20; i++) network.boot(`n${i}`, "n0");
  network.run(5000);
  assert.deepEqual(spread(network, "n1"), [1, 0, ...Array(19).fill(2)]);
});

Deno.test("a node without the option is a neighbor of the node that it adds", () => {
  const network = line(2, { antiEntropyMs: null });
  network.boot("n2", "n1", { knobs: { usesNeighbors: false } });
  network.run(5000);
  assert.deepEqual(spread(network, "n0"), [0, 1, 2]);
  assert.deepEqual(spread(network, "n2"), [1, 1, 0]);
});
