/**
 * Tests the gossip checkers with a correct history, one history for each kind of violation, and
 * naive reference checkers that must agree on random histories.
 */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { checkGossip } from "../../../src/gossip/checkers/check_gossip.ts";
import { checkEarlierMarks } from "../../../src/gossip/checkers/earlier.ts";
import { checkExchanges } from "../../../src/gossip/checkers/exchanges.ts";
import { checkFirewalls } from "../../../src/gossip/checkers/firewalls.ts";
import { checkLatencyBounds } from "../../../src/gossip/checkers/latency.ts";
import { checkPeerEvents } from "../../../src/gossip/checkers/members.ts";
import { checkReachCounts } from "../../../src/gossip/checkers/reach_counts.ts";
import { checkAtMostOnce } from "../../../src/gossip/checkers/rumors.ts";
import { checkSchedule } from "../../../src/gossip/checkers/schedule.ts";
import { checkEventualDelivery } from "../../../src/gossip/checkers/stores.ts";
import type { Digest, ExchangeAction, Rumor } from "../../../src/gossip/history/exchange_steps.ts";
import type {
  GossipEvent,
  GossipHistory,
  GossipNodeState,
  HistoryRumorId,
  RumorDelivered,
  RumorSendCount,
} from "../../../src/gossip/history/gossip_history.ts";
import { SeenRumorsModel } from "../../../src/gossip/history/seen_rumors_model.ts";

const NODES = 3;
const LIMITS = {
  keepRumors: 100,
  keepBytes: 100_000,
  maxSends: 10,
  maxTotalSends: 20,
  maxRanges: Infinity,
  areReceiptsReliable: true,
  maxTransitMs: 10,
  driftRate: 0,
  exchange: {
    intervalMs: 10_000,
    maxSupplyRumors: 2,
    maxSupplyTextLength: 100,
    earlyExchangeMs: 1000,
    replyTimeoutMs: 1000,
    maxRetries: 3,
    maxTimerDelayMs: 0,
  },
  latencyBoundsMs: { rumor: 10, down: 10, up: 10 },
};

/** By default, each node has a single process, numbered `10 + node`. */
function defaultRun(node: number): number {
  return 10 + node;
}

function rumor(origin: number, seq = 1): HistoryRumorId {
  return { origin, run: defaultRun(origin), seq };
}

/** Builds a history that by default is settled from time 0. */
class HistoryBuilder {
  readonly events: GossipEvent[] = [];
  readonly sends: RumorSendCount[] = [];
  #at = 0;

  /** A node creates its next rumor, and delivers it. */
  say(node: number, text = `${node}`, seq = this.#said(node) + 1): this {
    this.#add({ event: "said", node, run: defaultRun(node), seq, text });
    return this.hear(node, rumor(node, seq), text, "self");
  }

  hear(
    node: number,
    heard: HistoryRumorId,
    text = `${heard.origin}`,
    by: RumorDelivered["by"] = "rumor",
    isEarlier = false,
  ) {
    return this.#add({
      event: "heard",
      node,
      run: defaultRun(node),
      rumor: heard,
      text,
      by,
      isEarlier,
    });
  }

  /** A rumor that all nodes deliver. */
  spreadToAll(origin: number, text?: string): this {
    this.say(origin, text);
    const heard = rumor(origin, this.#said(origin));
    for (const node of others(origin)) this.hear(node, heard, text);
    return this;
  }

  begin(node: number): this {
    return this.#add({ event: "began", node, run: defaultRun(node) });
  }

  end(node: number, isGraceful = false): this {
    return this.#add({ event: "ended", node, run: defaultRun(node), isGraceful });
  }

  /** Lets time pass. */
  pass(time: number): this {
    this.#at += time;
    return this;
  }

  peer(node: number, peerNode: number, isUp: boolean): this {
    return this.#add({ event: "peer", node, run: defaultRun(node), peerNode, isUp });
  }

  send(node: number, sentRumor: HistoryRumorId, sendCount: number): this {
    this.sends.push({ node, run: defaultRun(node), rumor: sentRumor, sendCount, lastAt: this.#at });
    return this;
  }

  /** Returns a node's correct final state. */
  finalState(node: number, change: Partial<GossipNodeState> = {}): GossipNodeState {
    const heard = this.events.flatMap((event) =>
      event.event === "heard" && event.node === node ? [event.rumor] : []
    );
    return {
      run: defaultRun(node),
      storedRumors: heard,
      reachCounts: [],
      hotCount: 0,
      upNodes: [0, 1, 2],
      isReady: true,
      ...change,
    };
  }

  history(change: Partial<GossipHistory> = {}): GossipHistory {
    return {
      nodes: NODES,
      events: this.events,
      sendCounts: this.sends,
      exchanges: [],
      firewalls: [],
      links: [],
      firstMerge: null,
      rollingRestarts: [],
      settledAt: 0,
      quiescentAt: 900,
      endAt: 1000,
      limits: LIMITS,
      finalStates: [0, 1, 2].map((node) => this.finalState(node)),
      ...change,
    };
  }

  check(change: Partial<GossipHistory> = {}): string[] {
    return checkGossip(this.history(change)).map(({ property, witness }) =>
      `${property}: ${witness}`
    );
  }

  #said(node: number): number {
    return this.events.filter((event) => event.event === "said" && event.node === node).length;
  }

  #add(event: GossipEvent extends infer E ? E extends GossipEvent ? Omit<E, "at"> : never : never) {
    this.events.push({ ...event, at: ++this.#at });
    return this;
  }
}

function others(node: number): number[] {
  return [0, 1, 2].filter((other) => other !== node);
}

Deno.test("a correct history has no violations", () => {
  const builder = new HistoryBuilder().spreadToAll(0).spreadToAll(1, "what?").spreadToAll(0).send(
    0,
    rumor(0),
    10,
  );
  assert.deepEqual(builder.check(), []);
});

Deno.test("a rumor is heard twice by one process", () => {
  const builder = new HistoryBuilder().spreadToAll(0).hear(2, rumor(0));
  const finalState = [0, 1, 2].map((node) => ({
    ...builder.finalState(node),
    storedRumors: [rumor(0)],
  }));
  assert.deepEqual(builder.check({ finalStates: finalState }), [
    "once: node 2 heard rumor 1 of node 0 (process 10) again at 0.005 s, after hearing it at " +
    "0.004 s",
  ]);
});

Deno.test("another process of the node may hear it again", () => {
  const builder = new HistoryBuilder().spreadToAll(0);
  const again: GossipEvent = { ...builder.events.at(-1) as RumorDelivered, run: 99 };
  builder.events.push(again);
  const finalState = [0, 1, 2].map((node) => ({
    ...builder.finalState(node),
    storedRumors: [rumor(0)],
  }));
  finalState[2] = { ...finalState[2]!, run: 99 };
  assert.deepEqual(builder.check({ finalStates: finalState }), []);
});

Deno.test("a delivered rumor was never said, has another text, or is wrongly delivered as the node's own", () => {
  assert.deepEqual(new HistoryBuilder().hear(1, rumor(0)).check({ settledAt: Infinity }), [
    "intact: node 1 received rumor 1 of node 0 (process 10) at 0.001 s, which no node had created",
  ]);
  const [changed] = new HistoryBuilder().say(0).hear(1, rumor(0), "0!").hear(2, rumor(0)).check();
  assert.match(changed!, /^intact: node 1 received rumor 1 of .* with a different text$/);
  const [own] = new HistoryBuilder().say(0).hear(1, rumor(0), "0", "self").hear(2, rumor(0))
    .check();
  assert.match(own!, /^intact: node 1 received rumor 1 of node 0 .* as its own$/);
});

Deno.test("a node doesn't hear what its own user says", () => {
  const builder = new HistoryBuilder();
  builder.events.push({ event: "said", at: 5, node: 1, run: 11, seq: 1, text: "" });
  assert.deepEqual(builder.check(), [
    "intact: node 1 didn't deliver its own rumor 1, created at 0.005 s",
  ]);
});

Deno.test("a store is missing a rumor, has a wrong one, or is out of order", () => {
  const builder = new HistoryBuilder().spreadToAll(0).spreadToAll(1);
  const check = (storedRumors: readonly HistoryRumorId[]) =>
    builder.check({
      finalStates: [0, 1, 2].map((node) =>
        builder.finalState(node, node === 2 ? { storedRumors } : {})
      ),
    });
  assert.deepEqual(check([rumor(0), rumor(1)]), []);
  assert.deepEqual(check([rumor(1)]), [
    "kept: at the end, the list of node 2 was missing rumor 1 of node 0 (process 10), though there was room " +
    "for it",
  ]);
  assert.deepEqual(check([rumor(1), rumor(0)]), [
    "kept: at the end, the list of node 2 had rumor 1 of node 1 (process 11) at position 1, where " +
    "rumor 1 of node 0 (process 10) should be",
  ]);
  assert.match(check([rumor(0), rumor(1), rumor(2)])[0]!, /^kept: .* where nothing should be$/);
});

Deno.test("a full store evicts its oldest rumors, and no others", () => {
  const builder = new HistoryBuilder().spreadToAll(0).spreadToAll(1).spreadToAll(2);
  const check = (storedRumors: readonly HistoryRumorId[], limits: Partial<typeof LIMITS>) =>
    builder.check({
      limits: { ...LIMITS, ...limits },
      finalStates: [0, 1, 2].map((node) => builder.finalState(node, { storedRumors })),
    });
  assert.deepEqual(check([rumor(1), rumor(2)], { keepRumors: 2 }), []);
  assert.match(check([rumor(2)], { keepRumors: 2 })[0]!, /^kept: .* was missing rumor 1 of node 1/);
  assert.match(check([rumor(0), rumor(1), rumor(2)], { keepRumors: 2 })[0]!, /which is too many$/);
  assert.deepEqual(check([rumor(2)], { keepBytes: 300 }), []);
  assert.match(check([rumor(1), rumor(2)], { keepBytes: 3 })[0]!, /had 2 rumors of 4 bytes, which/);
});

Deno.test("a duplicate up event, a down event without an up, and an event about the node itself", () => {
  const builder = new HistoryBuilder().peer(0, 1, true).peer(0, 1, false).peer(0, 1, true).peer(
    1,
    0,
    true,
  );
  assert.deepEqual(builder.check({ settledAt: 5 }), []);
  assert.deepEqual(builder.peer(0, 1, true).check({ settledAt: 6 }), [
    "peers: node 0 was notified at 0.005 s that node 1 is up, as it already was",
  ]);
  const [never] = new HistoryBuilder().peer(0, 1, false).check({ settledAt: 6 });
  assert.equal(
    never,
    "peers: node 0 was notified at 0.001 s that node 1 is down, as it already was",
  );
  const [itself] = new HistoryBuilder().peer(0, 0, true).check({ settledAt: 6 });
  assert.equal(itself, "peers: node 0 was notified at 0.001 s that itself is up");
});

Deno.test("a false membership event, a missing member, and a member that is down", () => {
  assert.deepEqual(new HistoryBuilder().peer(0, 1, true).check(), [
    "members: although there had been no faults since 0 s, node 0 reported node 1 as up at " +
    "0.001 s",
  ]);
  const builder = new HistoryBuilder();
  const see = (upNodes: readonly number[], last: GossipNodeState | null = builder.finalState(2)) =>
    builder.check({
      finalStates: [builder.finalState(0), builder.finalState(1, { upNodes }), last],
    });
  assert.deepEqual(see([0, 1]), ["members: at the end, node 1 did not see node 2"]);
  assert.deepEqual(see([0, 1, 2], null), [
    "members: at the end, node 0 saw node 2, which was not up",
  ]);
});

Deno.test("a node that is missing a rumor from another node's store adds to the residue", () => {
  const builder = new HistoryBuilder().spreadToAll(0).say(1).hear(0, rumor(1));
  assert.deepEqual(builder.check(), [
    "everywhere: at the end, rumor 1 of node 1 (process 11) was in some node's list, but node " +
    "2 hadn't received it; 1 of 2 rumors hadn't reached all nodes, a residue of 25.00 %",
  ]);
  assert.deepEqual(builder.check({ settledAt: Infinity }), []);
});

Deno.test("a rumor that no node stores needn't be anywhere", () => {
  const builder = new HistoryBuilder().say(1).spreadToAll(0);
  const finalState = [0, 1, 2].map((node) =>
    builder.finalState(node, { storedRumors: [rumor(0)] })
  );
  assert.deepEqual(
    builder.check({ finalStates: finalState, limits: { ...LIMITS, keepRumors: 1 } }),
    [],
  );
});

Deno.test("a rumor is still hot at the end, or is sent after the network is quiet", () => {
  const builder = new HistoryBuilder().spreadToAll(0);
  const finalState = [0, 1, 2].map((node) => builder.finalState(node, { hotCount: node }));
  assert.deepEqual(builder.check({ finalStates: finalState, quiescentAt: Infinity }), [
    "silent: node 1 was still spreading 1 rumor at the end, at 1 s",
  ]);
  builder.send(1, rumor(0), 1);
  assert.deepEqual(builder.check({ quiescentAt: 4 }), []);
  assert.deepEqual(builder.check({ quiescentAt: 3 }), [
    "silent: node 1 sent rumor 1 of node 0 (process 10) at 0.004 s, though all nodes had " +
    "every rumor from 0.003 s on",
  ]);
});

Deno.test("a rumor is sent too often by one node, or by all together", () => {
  assert.deepEqual(new HistoryBuilder().spreadToAll(0).send(1, rumor(0), 11).check(), [
    "bounded: node 1 sent rumor 1 of node 0 (process 10) 11 times, but at most 10 are allowed",
  ]);
  const builder = new HistoryBuilder().spreadToAll(0);
  for (const node of [0, 1, 2]) builder.send(node, rumor(0), 7);
  assert.deepEqual(builder.check(), [
    "bounded: all nodes together sent rumor 1 of node 0 (process 10) 21 times, but at most 20 " +
    "are allowed",
  ]);
  // Rumors created before the network settled may cost more.
  assert.deepEqual(builder.check({ settledAt: 2 }), []);
});

Deno.test("a violation names the rumor, the nodes and the time", () => {
  const placesOf = (builder: HistoryBuilder, change: Partial<GossipHistory> = {}) =>
    checkGossip(builder.history(change)).map(({ property, place: { message, processes, at } }) => [
      property,
      message,
      processes,
      at,
    ]);
  const builder = new HistoryBuilder().spreadToAll(0).hear(2, rumor(0)).say(1).peer(0, 1, true);
  const finalState = [0, 1, 2].map((node) =>
    builder.finalState(node, { storedRumors: [rumor(node % 2)] })
  );
  assert.deepEqual(placesOf(builder, { finalStates: finalState }), [
    ["once", "0.10.1", [2], 5],
    ["kept", "0.10.1", [1], 1000],
    ["members", null, [0], 8],
    ["everywhere", "1.11.1", [0, 2], 1000],
  ]);
  const loud = new HistoryBuilder().spreadToAll(0).send(1, rumor(0), 11);
  assert.deepEqual(placesOf(loud, { quiescentAt: 3 }), [
    ["silent", "0.10.1", [1], 4],
    ["bounded", "0.10.1", [1], 4],
  ]);
});

/** Few nodes and few rumors, so that violations are frequent. */
function randomHistory(random: Random): GossipHistory {
  const builder = new HistoryBuilder();
  for (const node of [0, 1, 2]) if (random.chance(0.2)) builder.say(node);
  for (let i = 0; i < 6; i++) {
    const node = random.below(3);
    const other = random.below(3);
    if (random.chance(0.7)) builder.hear(node, rumor(random.chance(0.9) ? 0 : other));
    else builder.peer(node, other, random.chance(0.7));
  }
  return builder.history();
}

/** Compares each pair of deliveries. */
function isOnce({ events }: GossipHistory): boolean {
  const heard = events.filter((event): event is RumorDelivered => event.event === "heard");
  return heard.every((one, i) =>
    heard.every((other, j) =>
      i === j || one.run !== other.run || one.rumor.origin !== other.rumor.origin
    )
  );
}

/** Checks the up and down events of each pair of nodes separately. */
function doAlternate({ events }: GossipHistory): boolean {
  return [0, 1, 2].every((node) =>
    [0, 1, 2].every((other) => {
      const turns = events.flatMap((event) =>
        event.event === "peer" && event.node === node && event.peerNode === other
          ? [event.isUp]
          : []
      );
      return turns.every((isUp, i) => isUp === (i % 2 === 0)) &&
        (node !== other || turns.length === 0);
    })
  );
}

/** Searches each store for rumors that a node hasn't delivered. */
function isEverywhere({ events, finalStates: finalState }: GossipHistory): boolean {
  return finalState.every((known) =>
    known!.storedRumors.every((kept) =>
      [0, 1, 2].every((node) =>
        events.some((event) =>
          event.event === "heard" && event.node === node && event.rumor.origin === kept.origin
        )
      )
    )
  );
}

Deno.test("the checkers agree with naive ones on random histories", () => {
  const random = new Random(1);
  const counts = { once: 0, peers: 0, everywhere: 0 };
  for (let i = 0; i < 10_000; i++) {
    const history = randomHistory(random);
    const sentence = JSON.stringify(history.events);
    assert.equal(checkAtMostOnce(history) === null, isOnce(history), sentence);
    assert.equal(checkPeerEvents(history) === null, doAlternate(history), sentence);
    assert.equal(checkEventualDelivery(history) === null, isEverywhere(history), sentence);
    if (checkAtMostOnce(history) !== null) counts.once++;
    if (checkPeerEvents(history) !== null) counts.peers++;
    if (checkEventualDelivery(history) !== null) counts.everywhere++;
  }
  for (const count of Object.values(counts)) {
    assert.ok(count > 500 && count < 9500, JSON.stringify(counts));
  }
});

/** Three nodes that know one another from the start. */
function connectedNetwork(): HistoryBuilder {
  const builder = new HistoryBuilder();
  for (const node of [0, 1, 2]) builder.begin(node);
  for (const node of [0, 1, 2]) for (const other of others(node)) builder.peer(node, other, true);
  return builder;
}

/** Returns the latency violation, if any. */
function latencyViolation(builder: HistoryBuilder): string | undefined {
  return checkLatencyBounds(builder.history())?.witness;
}

Deno.test("a rumor reaches the last node too late, or never", () => {
  const builder = connectedNetwork().say(0).hear(1, rumor(0)).pass(7);
  assert.equal(latencyViolation(builder.hear(2, rumor(0))), undefined);
  const late = connectedNetwork().say(0).hear(1, rumor(0)).pass(9).hear(2, rumor(0));
  assert.match(
    latencyViolation(late)!,
    /^rumor 1 of node 0 .* was created at .*, and the last node learned of it only/,
  );
  const never = connectedNetwork().say(0).hear(2, rumor(0));
  assert.match(
    latencyViolation(never)!,
    /, and node 1 still hadn't learned of it at 1 s, though the limit is 0.01 s$/,
  );
});

Deno.test("all live nodes must notice an exit and a restart in time", () => {
  const gone = () => connectedNetwork().end(2).peer(0, 2, false);
  assert.match(
    latencyViolation(gone())!,
    /^node 2 exited at .*, and node 1 still hadn't learned of it/,
  );
  assert.match(
    latencyViolation(gone().pass(9).peer(1, 2, false))!,
    /the last node learned of it only/,
  );
  assert.equal(latencyViolation(gone().end(1).peer(0, 1, false)), undefined);
  const back = gone().peer(1, 2, false).begin(2).peer(2, 0, true).peer(2, 1, true).peer(0, 2, true);
  assert.match(
    latencyViolation(back)!,
    /^node 2 started at .*, and node 1 still hadn't learned of it/,
  );
  assert.equal(latencyViolation(back.peer(1, 2, true)), undefined);
});

Deno.test("a rumor may be lost in a crash, but not in a graceful leave", () => {
  const end = (isGoodbye: boolean) =>
    connectedNetwork().say(2).end(2, isGoodbye).peer(0, 2, false).peer(1, 2, false);
  assert.equal(latencyViolation(end(false)), undefined);
  assert.match(
    latencyViolation(end(true))!,
    /and its node left before any other node received it$/,
  );
});

Deno.test("a node claims to have reached more or fewer than it has", () => {
  const check = (reached: number) => {
    const builder = connectedNetwork().say(0).hear(1, rumor(0)).hear(2, rumor(0));
    const finalState = [0, 1, 2].map((node) => builder.finalState(node));
    finalState[0] = { ...finalState[0]!, reachCounts: [reached] };
    // The processes started before the network settled.
    return checkReachCounts(builder.history({ finalStates: finalState, settledAt: 4 }))?.witness;
  };
  assert.equal(check(2), undefined);
  assert.match(
    check(3)!,
    /^at the end, node 0 counted rumor 1 .* as having reached 3 other nodes, but/,
  );
  assert.match(check(1)!, /as having reached 1 other nodes, but it had reached 2$/);
});

// --- firewalls

Deno.test("behind a firewall, only a node that it isolates may be reported down, and only once", () => {
  const check = (builder: HistoryBuilder, isolatedNode: number | null, recoveredAt = Infinity) => {
    const firewalls = [{ description: "a firewall", isolatedNode, at: 0, recoveredAt }];
    return checkFirewalls(builder.history({ firewalls }))?.witness ?? "";
  };
  const once = new HistoryBuilder().pass(5).peer(0, 1, false);
  assert.match(check(once, null), /node 1 as down .* although others reached it/);
  assert.match(check(once, 2), /although others reached it/);
  assert.deepEqual([check(once, 0), check(once, 1), check(once, null, 5)], ["", "", ""]);
  assert.match(check(once.peer(0, 1, true).peer(0, 1, false), 1), /for the second time/);
});

// --- anti-entropy

/** A history with one process that takes these steps, each at its time. */
function exchangeHistory(...steps: (readonly [at: number, ExchangeAction])[]): GossipHistory {
  const timed = steps.map(([at, action]) => ({ ...action, at, localAt: at }));
  return new HistoryBuilder().history({ exchanges: [{ node: 0, steps: timed }] });
}

function makeDigest(last: number, isOpening: boolean): Digest {
  const entries = last === 0 ? [] : [{ origin: "n1", run: 1, ranges: [[1, last] as const] }];
  return { type: "digest", entries, isOpening };
}

Deno.test("a digest must get the oldest missing rumors that fit, and a reply only if it has more", () => {
  const kept = [1, 2, 3].map((seq): Rumor => (
    { origin: "n1", run: 1, seq, text: "x", wantsReceipt: false, hops: 1 }
  ));
  const check = (theirs: number, seqs: number[], isMore: boolean, reply?: Digest) => {
    const rumors = seqs.map((seq) => ({ ...kept[seq - 1]!, hops: 2 }));
    const messages = [{ type: "supply", rumors, isMore } as const, ...reply ? [reply] : []];
    const sent = messages.map((message) => ({ to: "b", message }));
    return checkExchanges(exchangeHistory(
      ...kept.map((rumor) => [0, { step: "heard", rumor }] as const),
      [1, { step: "digest", from: "b", message: makeDigest(theirs, true), kept, sent }],
    ))?.witness ?? "";
  };
  assert.equal(check(0, [1, 2], true), "");
  assert.equal(check(4, [], false, makeDigest(3, false)), "");
  assert.match(check(0, [1], true), /supplied 1 rumors instead of 2/);
  assert.match(check(0, [2, 3], true), /didn't supply the oldest/);
  assert.match(check(0, [1, 2], false), /reported that there are no more/);
  assert.match(check(3, [], false, makeDigest(3, false)), /continued an exchange unnecessarily/);
  assert.match(check(4, [], false), /didn't ask its partner for the rumors/);
  assert.match(check(4, [], false, makeDigest(3, true)), /replied with an opening digest/);
  assert.match(check(4, [], false, makeDigest(2, false)), /listed 2 of its 3 rumors/);
  assert.match(check(4, [], false, makeDigest(4, false)), /that it hadn't received/);
});

Deno.test("exchanges must start when they are due, and only then", () => {
  const opened = { step: "opened", sent: { to: "b", message: makeDigest(0, true) } } as const;
  const message = { type: "supply", rumors: [], isMore: false } as const;
  const supply = { step: "supply", from: "b", message, isAnyNew: false, sent: [] } as const;
  const stopped = { step: "stopped" } as const;
  const exchange = (at: number) => [[at, opened], [at + 1, supply]] as const;
  const check = (...steps: Parameters<typeof exchangeHistory>) =>
    checkSchedule(exchangeHistory([0, { step: "peer", address: "b", isUp: true }], ...steps))
      ?.witness ??
      "";
  assert.equal(check(...exchange(1000), [16_000, stopped]), "");
  assert.equal(check([5000, { step: "resumed" }], [5000, stopped]), "");
  assert.match(check([1001, stopped]), /with a peer that came up$/);
  assert.match(check(...exchange(1000), [16_001, stopped]), /at its interval$/);
  assert.match(check([1000, opened], [2001, stopped]), /got no answer$/);
  assert.match(
    check(...exchange(1), [9, { step: "cooled" }], ...exchange(500), [3000, stopped]),
    /had cooled$/,
  );
  assert.match(check(...[10, 20, 30, 40, 50].flatMap(exchange)), /without a cause/);
});

Deno.test("an old rumor must be marked as earlier, a new one must not, and one in transit may be", () => {
  const check = (builder: HistoryBuilder, isEarlier: boolean) =>
    checkEarlierMarks(builder.hear(1, rumor(0), "0", "supply", isEarlier).history())?.property;
  for (const isEarlier of [false, true]) {
    assert.equal(
      check(new HistoryBuilder().say(0).pass(100).begin(1), isEarlier),
      isEarlier ? undefined : "earlier",
    );
    assert.equal(
      check(new HistoryBuilder().begin(1).say(0), isEarlier),
      isEarlier ? "earlier" : undefined,
    );
    assert.equal(check(new HistoryBuilder().say(0).begin(1), isEarlier), undefined);
  }
});

Deno.test("a range counts as seen only if each of its rumors was seen or skipped", () => {
  const seen = new SeenRumorsModel(3);
  const add = (...seqs) => seqs.forEach((seq) => seen.add({ origin: 0, run: 7, seq }));
  const has = (...ranges) => ranges.map(([first, last]) => seen.hasRange(7, first, last));
  add(5, 2, 3, 3, 7);
  assert.deepEqual(has([2, 3], [5, 5]), [true, true]);
  assert.deepEqual(has([1, 3], [2, 5], [4, 5], [7, 8]), [false, false, false, false]);
  assert.equal(seen.hasRange(8, 2, 2), false);
  add(9);
  assert.deepEqual(has([2, 5], [2, 7]), [true, false]);
});
