/** Bridges, rings and one-way cuts expose programs that survive every two-sided split. */

import assert from "node:assert/strict";
import { blocks } from "../../../src/base/fault_plan.ts";
import { parsePartitions } from "../../../src/cli/values/fault_plan.ts";
import { injectedFaults } from "../../../src/tester/history/run_history.ts";
import { gossip, type Turn, type VirtualProgram, virtualRun } from "./virtual_run.ts";

const CUTS = {
  isolation: "0/1,2,3,4",
  halves: "0,1/2,3,4",
  bridge: "0,1/3,4",
  ring: "ring:0,2,4,1,3",
  oneWay: "one-way:0,1/2,3,4",
};

function run(program: VirtualProgram, cut: string) {
  const plan = { cuts: parsePartitions(`${cut}@200ms-600ms`) };
  return virtualRun(program, { workload: "broadcast", nodes: 5, settleMs: 500, plan });
}

/** Returns the names of the cuts under which a program is wrong. It is right under the others. */
function exposingCuts(program: VirtualProgram): string[] {
  return Object.entries(CUTS).flatMap(([name, cut]) => {
    const { verdict } = run(program, cut);
    assert.notEqual(verdict, "inconclusive");
    return verdict === "wrong" ? [name] : [];
  });
}

/** A `broadcast` node that remembers which of its own messages each other node may still lack. */
function withBacklogs(
  handle: (turn: Turn, backlogs: Map<string, unknown[]>, isRequest: boolean) => void,
): VirtualProgram {
  return () => {
    const messages = new Set();
    const backlogs = new Map<string, unknown[]>();
    return (turn) => {
      const { body, others, reply } = turn;
      if (body.type === "init") { for (const other of others) backlogs.set(other, []); }
      if (body.type === "data") { for (const message of body.messages) messages.add(message); }
      if (body.type === "broadcast") {
        messages.add(body.message);
        for (const backlog of backlogs.values()) backlog.push(body.message);
      }
      const isRequest = body.type === "broadcast" || body.type === "read";
      if (isRequest) reply({ messages: [...messages] });
      handle(turn, backlogs, isRequest);
    };
  };
}

/** Needs no acknowledgements: "I hear you, so you hear me." */
const assumesSymmetry = withBacklogs(({ src, body, others, send }, backlogs, isRequest) => {
  if (isRequest) { for (const other of others) send(other, { type: "hello" }); }
  if (body.type === "hello") send(src, { type: "data", messages: backlogs.get(src)!.splice(0) });
});

/** Acknowledges for the nodes that answer it: "I reach you and them, so you reach them." */
const assumesTransitivity = withBacklogs(({ src, body, others, send }, backlogs, isRequest) => {
  for (const other of others) {
    if (isRequest) send(other, { type: "data", messages: backlogs.get(other) });
    if (body.type === "data" && other !== src) send(other, { type: "ping", origin: src });
  }
  if (body.type === "ping") send(src, { type: "pong", origin: body.origin });
  if (body.type === "pong") send(body.origin, { type: "ack", node: src });
  if (body.type === "ack") backlogs.set(body.node, []);
});

Deno.test("only a one-way cut exposes a program that assumes symmetric links", () => {
  assert.deepEqual(exposingCuts(assumesSymmetry), ["oneWay"]);
  assert.match(
    run(assumesSymmetry, CUTS.oneWay).reason!.advice!,
    /^Messages from n[01] to n[234] were dropped from 0.2/,
  );
});

Deno.test("only a bridge or a ring exposes a program that assumes transitive links", () => {
  assert.deepEqual(exposingCuts(assumesTransitivity), ["bridge", "ring"]);
});

Deno.test("a program that retransmits is right under every shape", () => {
  assert.deepEqual(exposingCuts(gossip), []);
});

Deno.test("the network drops messages on exactly the links that the report shows", () => {
  for (
    const [cut, expected] of [
      ["0/3,4", ["03", "04", "30", "40"]],
      ["one-way:3,4/0", ["30", "40"]],
      ["ring:0,2,1,3", ["01", "10", "23", "32"]],
    ] as const
  ) {
    const { flights, record } = run(gossip, cut);
    const dropped = flights.filter(({ outcome }) => outcome === "cut");
    const shown = injectedFaults(record)[0]!.links;
    assert.deepEqual(new Set(dropped.map(({ from, to }) => from[1] + to[1])), new Set(expected));
    assert.deepEqual(new Set(shown.map(({ from, to }) => `${from}${to}`)), new Set(expected));
  }
});

Deno.test("in a ring, each node reaches a majority, and no two reach the same one", () => {
  for (let size = 4; size <= 20; size++) {
    const nodes = [...Array(size).keys()];
    const [ring] = parsePartitions(`ring:${nodes}@0s-1s`);
    const reached = nodes.map((from) => nodes.filter((to) => !blocks(ring!, from, to)));
    assert.ok(reached.every(({ length }) => length > size / 2 && length <= size / 2 + 2));
    assert.equal(new Set(reached.map(String)).size, size);
  }
});
