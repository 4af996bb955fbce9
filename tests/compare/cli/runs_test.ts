/** Runs of all sizes, and on bad networks: whatever is promised holds. */

import assert from "node:assert/strict";
import { ORDERS } from "../../../src/base/process.ts";
import { promised } from "../../../src/multicast/checkers/check_run.ts";
import type { RunSummary } from "../../../src/report/run_event.ts";
import { assertClean, type Ending, runsOf } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { Group, RUN_KEYS, standardKeys } from "./group.ts";

/** Lets so many processes run, on a local network with these faults. */
async function run(peers: number, args: readonly string[], link?: string): Promise<Ending> {
  const network = ["--topology", "lan", ...link === undefined ? [] : ["--link", link]];
  await using group = await Group.start(...Array.from({ length: peers }, () => network));
  return await group.compare(...args);
}

ioTest(
  "on a terrible network nothing is lost, doubled or out of the order that is promised",
  async () => {
    const args = ["--messages", "60", "--order", "fifo,causal,lamport,sequencer", "--seed", "2"];
    const ending = await run(5, args, "loss=20%,duplicate=10%,reorder=20%");
    const runs = runsOf(ending);
    assert.equal(runs.length, 4);
    for (const run of runs) {
      assertClean(run, 300);
      // A slow machine packs many messages into one datagram; of a hundred some are always lost.
      assert.ok(run.datagrams! >= 100, `${run.datagrams} datagrams, of which a fifth was lost`);
    }
    const { order, properties } = runs[2]!;
    assert.equal(order, "lamport");
    assert.deepEqual(new Set(Object.values(properties)), new Set(["holds"]));
    assert.equal(ending.code, 0);
  },
);

ioTest(
  "with --senders and --outstanding 1, only the first processes multicast, one message at a time",
  async () => {
    const ending = await run(4, [
      "--messages",
      "30",
      "--order",
      "none,lamport",
      "--interval",
      "0ms",
      "--outstanding",
      "1",
      "--senders",
      "2",
    ]);
    const runs = runsOf(ending);
    for (const run of runs) {
      assertClean(run, 60);
      assert.equal(run.messagesPerPeer, 30);
      assert.equal(run.senders, 2);
      assert.equal(run.messages, 60);
    }
    const lamport = runs[1]!;
    // A message waits for an answer, and with nothing else under way for hardly more.
    assert.ok(lamport.ownLatencyMs!.p50 > 0 && lamport.ownLatencyMs!.p50 <= lamport.latencyMs!.max);
    assert.equal(ending.code, 0);
  },
);

ioTest("an order that delivers immediately also sends one message at a time", async () => {
  const ending = await run(2, [
    "--messages",
    "6",
    "--order",
    "none,fifo,sequencer",
    "--senders",
    "1",
    "--interval",
    "0ms",
    "--outstanding",
    "1",
  ], "delay=20ms");
  for (const { order, deliveredPerSecond } of runsOf(ending)) {
    // Each message but the last waits for a round trip.
    assert.ok(deliveredPerSecond! <= 6 / 0.2, `${order}: ${deliveredPerSecond} a second`);
  }
  assert.equal(ending.code, 0);
});

ioTest("warm-up runs precede the measured ones", async () => {
  await using group = await Group.start([], []);
  const ending = await group.compare(
    "--messages",
    "10",
    "--order",
    "fifo,lamport",
    "--interval",
    "0ms",
    "--warm-up",
    "2",
  );
  const runs = runsOf(ending);
  assert.deepEqual(runs.map(({ order }) => order), ["fifo", "lamport"]);
  for (const run of runs) assertClean(run, 20);
  for (const { stdout } of group.peers) {
    const started = stdout.split("\n").filter((line) => line.includes('"event":"started"'));
    const orders = started.map((line) => JSON.parse(line).order);
    assert.deepEqual(orders, ["fifo", "fifo", "fifo", "lamport", "lamport", "lamport"]);
  }
  assert.equal(ending.code, 0);
});

const SIZES: readonly (readonly [peers: number, messages: number, more: readonly string[]])[] = [
  [1, 20, ["--interval", "0-2ms"]],
  [2, 50, ["--interval", "0-2ms"]],
  [3, 1, []],
  [3, 0, []],
  [1, 0, []],
  [3, 20, ["--payload", "0"]],
  [3, 5, ["--payload", "65507"]],
  [2, 2, ["--payload", "1048576"]],
];

for (const [peers, messages, more] of SIZES) {
  const args = ["--messages", `${messages}`, ...more];
  ioTest(`a group of ${peers} keeps all orders with ${args.join(" ")}`, async () => {
    const ending = await run(peers, [...args, "--order", ORDERS.join(",")]);
    const runs = runsOf(ending);
    assert.deepEqual(runs.map(({ order }) => order), ORDERS);
    const [none, ...reliable] = runs;
    for (const run of reliable) {
      assertClean(run, peers * messages);
      assert.equal(run.messages, peers * messages);
      assert.deepEqual(run.promised, promised(run.order).filter((each) => each !== "views"));
    }
    assert.deepEqual(none?.promised, ["integrity", "validity"]);
    assert.equal(none.properties.integrity, "holds");
    assert.equal(none.properties.validity, "holds");
    for (const run of reliable) assert.equal(run.latencyMs === null, messages === 0);
    assert.equal(ending.code, 0);
  });
}

ioTest(
  "without an interval the rate is reported, and thousands of messages keep the promises",
  async () => {
    const ending = await run(3, [
      "--messages",
      "3000",
      "--payload",
      "64",
      "--interval",
      "0ms",
      "--order",
      "lamport",
    ]);
    const [event] = runsOf(ending);
    assertClean(event, 9000);
    assert.deepEqual(standardKeys(event), [
      ...RUN_KEYS.slice(0, -1),
      "deliveredPerSecond",
      "witness",
    ]);
    assert.ok(event.deliveredPerSecond! > 100, `${event.deliveredPerSecond} a second`);
    assert.equal(ending.code, 0);
  },
);

ioTest("no property is claimed for a run that was stopped before it started", async () => {
  const args = ["--messages", "5", "--order", "causal", "--timeout", "1s"];
  const ending = await run(2, args, "loss=100%");
  const [event] = runsOf(ending);
  assert.equal(event!.messages, 0);
  assert.deepEqual([...new Set(Object.values(event!.properties))], ["inconclusive"]);
  assert.match(ending.stderr, /causal: nothing can be checked: the run ended before anything was /);
  assert.equal(ending.code, 1);
});

const LAN = ["--topology", "lan"];
const MESSAGES = 20;
const FAST = ["--interval", "1-3ms"];

ioTest("the tenth run of a comparison server is as clean as the first", async () => {
  await using group = await Group.start(LAN, LAN, LAN);
  const { code, events, stderr } = await runHere(
    ["compare", "--manager", group.address, "--order", "none,lamport", "--json", ...FAST],
    `${MESSAGES}\n`.repeat(10),
  );
  const runs = runsOf({ events });
  assert.equal(runs.length, 20);
  for (const [i, run] of runs.entries()) assertAsClean(run, i % 2 === 0 ? "none" : "lamport");
  assert.doesNotMatch(stderr, /warning|malformed/);
  assert.equal(code, 0);
  for (const peer of group.peers) {
    assert.equal(peer.events("started").length, 20);
    await peer.count("ended", 20);
    assert.ok(peer.events("ended").every(({ complete }) => complete === true));
  }
});

ioTest("the tenth comparison server has as clean a run as the first", async () => {
  await using group = await Group.start(LAN, LAN, LAN);
  for (let i = 0; i < 10; i++) {
    const order = i % 2 === 0 ? "lamport" : "none";
    const ending = await group.compare(
      "--order",
      order,
      "--messages",
      `${MESSAGES}`,
      "--peers",
      "3",
      ...FAST,
    );
    assertAsClean(runsOf(ending)[0]!, order);
    assert.doesNotMatch(ending.stderr, /warning|malformed/);
    assert.equal(ending.code, 0);
  }
});

/** Whatever was before, nothing is lost, doubled or left over. */
function assertAsClean(run: RunSummary, order: string): void {
  assert.equal(run.order, order);
  assertClean(run, 3 * MESSAGES);
  assert.equal(run.properties.agreement, "holds", "on this network not even none loses anything");
}
