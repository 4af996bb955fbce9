/** Well-formed but wrong messages may mislead a node, but never make it throw. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { GossipNode } from "../../../src/gossip/protocol/gossip_node.ts";
import { GOSSIP_MODES } from "../../../src/gossip/protocol/gossip_options.ts";
import type { GossipMessage } from "../../../src/gossip/protocol/messages.ts";
import { encodeGossip, readGossip } from "../../../src/gossip/wire/gossip_messages.ts";
import { VirtualProcess, VirtualWorld } from "../../base/virtual_world.ts";
import { mutate } from "../../codec/mutate.ts";
import { effort } from "../../effort.ts";
import { KNOBS } from "./virtual_gossip.ts";

const NAMES = ["a", "b", "c", "d"];
const TEXTS = [...NAMES, "e", "f"].flatMap((name) => [name, `${name}:1`]);

/** These limits are so small that every eviction happens. */
const LIMITS = { keepRumors: 5, keepBytes: 9000, maxRanges: 2, maxPeers: 5, forgetAfterMs: 2000 };

/** Runs a network that changes half of its messages, and returns how many of those were well-formed. */
function runWithWrongMessages(seed: number): number {
  const random = new Random(seed);
  const world = new VirtualWorld();
  const processes = new Map<string, VirtualProcess<GossipNode>>();
  let wrongCount = 0;
  const send = (address: string, original: GossipMessage) => {
    const isWrong = random.chance(0.5);
    const message = isWrong
      ? readGossip(mutate(decodeValue(encodeGossip(original).slice()), random, TEXTS))
      : original;
    if (message === null) return;
    if (isWrong) wrongCount++;
    world.after(20, () => processes.get(address)?.do((node, now) => node.receive(message, now)));
  };
  for (const name of NAMES) {
    const address = `${name}:1`;
    const checkPort = (checked: string) =>
      world.after(20, () => process.do((node, now) => node.refused(checked, now)));
    const exit = () => process.end();
    const outbox = {
      send,
      checkPort,
      displaced: exit,
      left: exit,
      deliver() {},
      peerChanged() {},
      neighborChanged() {},
      ready() {},
    };
    const options = {
      ...KNOBS,
      ...LIMITS,
      name,
      address,
      run: 1,
      incarnation: 1,
      suspicionMs: 1500,
      antiEntropyMs: 500,
      mode: GOSSIP_MODES[random.below(GOSSIP_MODES.length)],
      usesNeighbors: random.chance(0.3),
    };
    const process = new VirtualProcess(world, () => new GossipNode(options, outbox, random, 0));
    processes.set(address, process);
    process.do((node, now) => node.join({ name: "a", address: "a:1" }, now));
    for (let i = 0; i < 10; i++) {
      const text = "x".repeat(random.chance(0.2) ? random.below(6000) : 5);
      world.after(400 * i, () => process.do((node, now) => node.say(text, now)));
    }
    world.after(random.between(4000, 8000), () => process.do((node, now) => node.leave(now)));
  }
  world.run(8000);
  return wrongCount;
}

Deno.test("no wrong message makes a node throw", () => {
  const runs = effort(15);
  let wrongCount = 0;
  for (let seed = 1; seed <= runs; seed++) wrongCount += runWithWrongMessages(seed);
  assert.ok(wrongCount > 50 * runs, `only ${wrongCount} were well-formed in ${runs} runs`);
});
