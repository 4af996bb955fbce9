/** Restarts: readiness, the handover, and a restarted node's way back into its own network. */

import assert from "node:assert/strict";
import { VirtualGossip, type VirtualGossipOptions } from "./virtual_gossip.ts";

/** Which nodes each node adds when it starts. */
type Adds = Readonly<Record<string, readonly string[]>>;

const MESH: Adds = { a: ["b", "c"], b: ["a", "c"], c: ["a", "b"] };
const PAIR: Adds = { a: [], b: ["a"] };
const LINE: Adds = { a: [], b: ["a"], c: ["b"], d: ["c"] };
const TREE: Adds = { a: [], b: ["a"], c: ["a"], d: ["b"], e: ["b"] };

/** More than fit into one supply. */
const RUMOR_COUNT = 12;

function start(network: VirtualGossip, adds: Adds, name: string, contacts = adds[name]): void {
  network.boot(name);
  network.list(name, Object.fromEntries(Object.keys(adds).map((name) => [name, name])));
  for (const contact of contacts) network.join(name, contact);
}

/** Returns a network that has started at once, and whose nodes are ready and have all rumors. */
function started(adds: Adds, options: Partial<VirtualGossipOptions> = {}): VirtualGossip {
  const network = new VirtualGossip({ seed: 1, delayMs: [40, 40], ...options });
  for (const name of Object.keys(adds)) start(network, adds, name);
  network.runUntil(() => network.running.every((name) => isReady(network, name)), 5000);
  for (let i = 0; i < RUMOR_COUNT; i++) network.say("a", `${i} ${"x".repeat(50_000)}`);
  network.run(5000);
  return network;
}

function isReady(network: VirtualGossip, name: string): boolean {
  return network.heardWhenReady.has(name);
}

/** Makes a node leave. Returns how many rumors it reports as abandoned. */
function stop(network: VirtualGossip, name: string): number {
  network.left.delete(name);
  network.leave(name);
  network.runUntil(() => network.left.has(name), 20_000);
  return network.left.get(name)!.status.abandonedCount;
}

function storedCount(network: VirtualGossip): number {
  const rumors = network.running.flatMap((name) => network.node(name).rumors);
  return new Set(rumors.map(({ text }) => text)).size;
}

const NETWORKS = [
  ["three nodes that add each other", MESH, {}],
  ["two nodes", PAIR, {}],
  ["a line of neighbors", LINE, { usesNeighbors: true }],
  ["a tree of neighbors", TREE, { usesNeighbors: true }],
  ["nodes with full stores", MESH, { keepRumors: 5 }],
] as const;

for (const [description, adds, knobs] of NETWORKS) {
  Deno.test(`${description}: a restarted node is ready when it has the earlier rumors`, () => {
    const network = started(adds, { knobs });
    const count = network.node("a").rumors.length;
    for (const name of Object.keys(adds)) {
      assert.equal(stop(network, name), 0);
      start(network, adds, name);
      network.runUntil(() => isReady(network, name), 20_000);
      assert.ok(network.heardWhenReady.get(name)! >= count, name);
    }
  });
}

for (
  const [description, adds, knobs] of [
    ...NETWORKS,
    ["nodes without anti-entropy", PAIR, { antiEntropyMs: null }] as const,
  ]
) {
  Deno.test(`${description}: restarts that don't wait lose no rumor`, () => {
    const network = started(adds, { knobs });
    const count = network.node("a").rumors.length;
    for (const name of Object.keys(adds)) {
      assert.equal(stop(network, name), 0);
      network.after(500, () => start(network, adds, name));
    }
    network.run(20_000);
    assert.ok(storedCount(network) >= count);
    assert.ok(network.running.every((name) => isReady(network, name)));
  });
}

Deno.test("nodes that all restart without adding anybody keep their network and its rumors", () => {
  const network = started(MESH);
  for (const name of Object.keys(MESH)) {
    stop(network, name);
    start(network, MESH, name, []);
    network.runUntil(() => isReady(network, name));
    assert.equal(network.heardWhenReady.get(name), RUMOR_COUNT);
  }
});

Deno.test("nodes that nobody has added stay apart, and a first node becomes ready", () => {
  const network = new VirtualGossip({ seed: 1 });
  start(network, MESH, "a", []);
  start(network, MESH, "b", ["c"]);
  network.run(20_000);
  assert.deepEqual([network.up("a"), network.up("b")], [[], []]);
  assert.ok(isReady(network, "a") && isReady(network, "b"));
});

Deno.test("a node isn't ready while the node that it has added is paused", () => {
  const network = started(PAIR);
  stop(network, "b");
  network.pause("a", 15_000);
  start(network, PAIR, "b");
  network.runUntil(() => isReady(network, "b"), 30_000);
  assert.equal(network.heardWhenReady.get("b"), RUMOR_COUNT);
});

Deno.test("a neighbor that is still catching up doesn't make a node ready", () => {
  const network = started(LINE, { knobs: { usesNeighbors: true } });
  for (const name of ["b", "c", "d"]) network.kill(name);
  network.run(10_000);
  for (const name of ["d", "c"]) start(network, LINE, name);
  network.run(10_000);
  assert.ok(!isReady(network, "c") && !isReady(network, "d"));
  start(network, LINE, "b");
  network.runUntil(() => isReady(network, "d"));
  assert.equal(network.heardWhenReady.get("d"), RUMOR_COUNT);
});

Deno.test("a node that is cut off from running nodes reports the rumors that it abandons", () => {
  for (const cutForMs of [0, 20_000]) {
    const network = started(MESH);
    network.isCut = (from, to) => from === "a" || to === "a";
    network.run(cutForMs);
    assert.equal(stop(network, "a"), RUMOR_COUNT);
  }
});

Deno.test("the last node abandons nothing if the others have left or were killed", () => {
  const network = started(MESH);
  stop(network, "a");
  network.kill("b");
  assert.equal(stop(network, "c"), 0);
});

Deno.test("forty nodes that leave at once abandon nothing", () => {
  const network = new VirtualGossip({ seed: 1, delayMs: [40, 40] });
  network.bootChain(40);
  network.say("n0", "hello");
  network.runUntil(() => network.running.every((name) => network.heard(name).length === 1));
  for (const name of network.running) network.leave(name);
  network.runUntil(() => network.running.length === 0, 15_000);
  assert.ok(network.left.values().every(({ status }) => status.abandonedCount === 0));
});

Deno.test("two nodes that leave at once don't hand their rumors over to each other", () => {
  const network = started(MESH);
  network.kill("c");
  start(network, MESH, "c");
  network.leave("a");
  network.leave("b");
  network.runUntil(() => network.running.length === 1);
  assert.equal(storedCount(network), RUMOR_COUNT);
});

for (const [when, downMs] of [["at once", 0], ["later", 20_000]] as const) {
  for (const [who, taken] of [["added", "a"], ["adding", "b"]]) {
    Deno.test(`a network with the same names gets the ${who} node's address ${when}`, () => {
      const network = started(PAIR);
      const survivor = taken === "a" ? "b" : "a";
      const file = { [taken]: taken, [survivor]: "elsewhere" };
      network.kill(taken);
      network.run(downMs);
      network.boot(taken);
      network.list(taken, file);
      network.run(20_000);
      network.boot(survivor, taken, { at: "elsewhere" });
      network.list("elsewhere", file);
      network.say("elsewhere", "theirs");
      network.run(60_000);
      assert.deepEqual([network.up(survivor), network.heard(survivor).length], [[], RUMOR_COUNT]);
      assert.deepEqual([network.up(taken), network.texts(taken)], [[survivor], ["theirs"]]);
    });
  }
}

Deno.test("an add that was never answered doesn't merge with a network that comes much later", () => {
  const network = started({ a: ["b", "c"], b: [], c: [] });
  network.kill("c");
  network.kill("a");
  start(network, MESH, "a");
  network.run(20_000);
  network.boot("c");
  network.list("c", { c: "c", x: "x" });
  network.run(60_000);
  assert.deepEqual(network.up("c"), []);
  network.join("a", "c");
  network.runUntil(() => network.heard("c").length === RUMOR_COUNT);
});

Deno.test("an added node that starts much later is joined if its file lists the adding one", () => {
  const adds = { a: ["c"], b: ["a"], c: ["d"], d: [] };
  const network = new VirtualGossip({ seed: 1 });
  for (const name of ["a", "b", "d", "c"]) {
    start(network, adds, name);
    network.run(20_000);
  }
  assert.ok(network.isComplete);
});

Deno.test("a node that its user moves to another network of the same file isn't fetched back", () => {
  const adds = { a: [], b: ["a"], c: [] };
  const network = started(adds);
  network.kill("b");
  start(network, adds, "b", ["c"]);
  network.run(60_000);
  assert.deepEqual([network.up("a"), network.up("b"), network.texts("b")], [[], ["c"], []]);
});

Deno.test("a partition heals although the nodes of one side have restarted meanwhile", () => {
  const network = started(LINE);
  network.isCut = (from, to) => (from === "a") !== (to === "a");
  network.run(20_000);
  network.kill("a");
  start(network, LINE, "a");
  network.run(120_000);
  network.isCut = () => false;
  network.runUntil(() => network.isComplete && network.heard("a").length === RUMOR_COUNT);
});
