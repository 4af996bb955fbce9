import assert from "node:assert/strict";
import type { RunPath } from "../../../src/base/path_state.ts";
import { summarizeRuns } from "../../../src/multicast/report/run_summary.ts";
import type { ReportedProperty, RunSummary } from "../../../src/report/run_event.ts";
import { formatRuns } from "../../../src/report/run_table.ts";

const PLAIN = { bold: identity, dim: identity, red: identity, green: identity };

function identity(text: string): string {
  return text;
}

function run(order: string, changes: Partial<RunSummary> = {}): RunSummary {
  return {
    event: "run",
    order,
    peers: 3,
    messagesPerPeer: 10,
    messages: 30,
    rounds: 30,
    roundsOutOfOrder: 0,
    lost: 0,
    duplicated: 0,
    properties: {
      integrity: "holds",
      validity: "holds",
      agreement: "holds",
      fifo: "holds",
      causal: "holds",
      total: "holds",
    },
    promised: ["integrity", "total"],
    latencyMs: { p50: 80, p99: 120.25, max: 130 },
    latencyOf: "last-delivery",
    ownLatencyMs: { p50: 0.1625, p99: 70.04, max: 71 },
    datagrams: 100,
    bytes: 5000,
    witness: null,
    ...changes,
  };
}

const DISORDER = run("none", {
  roundsOutOfOrder: 21,
  lost: 4,
  latencyMs: { p50: 40, p99: 60, max: 61 },
  promised: ["integrity"],
  properties: { ...run("none").properties, total: "violated", agreement: "inconclusive" },
});

Deno.test("the table has a column for each order, and a star where the order promises", () => {
  assert.equal(
    formatRuns([DISORDER, run("lamport")], PLAIN),
    `                               none   lamport
rounds                           30        30
rounds out of order              21         0
lost                              4         0
duplicated                        0         0
integrity                   * holds   * holds
validity                      holds     holds
agreement              inconclusive     holds
FIFO order                    holds     holds
causal order                  holds     holds
total order                violated   * holds
latency p50                 40.0 ms   80.0 ms
latency p99                 60.0 ms  120.3 ms
own delivery p50           0.163 ms  0.163 ms
own delivery p99            70.0 ms   70.0 ms
datagrams per message           3.3       3.3
bytes per message               167       167
* promised by the order; latency from multicast to the last process's delivery`,
  );
});

Deno.test("rates have a row where they were measured, and unknown latencies a dash", () => {
  const measuredRun = run("lamport", {
    datagrams: null,
    bytes: null,
    latencyMs: null,
    ownLatencyMs: null,
    latencyOf: "own-delivery",
    deliveredPerSecond: 123_456,
  });
  const table = formatRuns([measuredRun], PLAIN);
  assert.match(table, /own delivery p50 +-\n/);
  assert.doesNotMatch(table, /latency p50/);
  assert.match(table, /delivered per second +123,456\n/);
  assert.doesNotMatch(table, /datagrams/);
  assert.match(table, /the sender's own delivery/);
});

Deno.test("a run with a measured rate has a table of paths, bottlenecks first", () => {
  const path: RunPath = {
    from: 0,
    to: 1,
    roundTripMs: 73.5,
    bytesPerSecond: 2e6,
    lostRate: 0.01,
    datagramBytes: 1400,
    limitedBy: "path",
  };
  const measured = run("fifo", { deliveredPerSecond: 2000, paths: [path, { ...path, to: 2 }] });
  const table = formatRuns([measured], PLAIN).split("\n").slice(-5);
  assert.deepEqual(table, [
    "fifo   limited by      rate  round trip  lost  datagram",
    "0 → 1  path        2.0 MB/s     73.5 ms   1 %   1,400 B",
    "0 → 2  path        2.0 MB/s     73.5 ms   1 %   1,400 B",
    "",
    "fifo: the network was saturated on all paths.",
  ]);
  const many = { ...measured, paths: Array(20).fill(path) };
  assert.match(formatRuns([many], PLAIN), /\n8 more with --json and --report\n/);
  // A comparison of orders, or a paced run, raises other questions.
  assert.doesNotMatch(formatRuns([measured, measured], PLAIN), /round trip/);
  assert.doesNotMatch(
    formatRuns([run("fifo", { paths: [path] })], PLAIN),
    /round trip|the network/,
  );
});

Deno.test("a machine that slept during a run is mentioned below its latencies", () => {
  const table = formatRuns([run("fifo", { clockJumpMs: 5_400_000 }), run("causal")], PLAIN);
  const lastLines = table.split("\n").slice(-1);
  assert.deepEqual(lastLines, [
    "fifo: a machine's clock jumped by 5,400 s, because it was set or the machine slept. " +
    "Latencies measured then may be wrong by as much.",
  ]);
});

Deno.test("a busy machine is blamed for what it dropped, if anything is missing", () => {
  const formatRun = (facts: Partial<RunSummary>) => formatRuns([run("none", facts)], PLAIN);
  assert.match(
    formatRun({ lost: 40, overflowed: 1234 }),
    /^none: the machine was too busy: 1,234 datagra/m,
  );
  assert.doesNotMatch(formatRun({ lost: 40 }), /too busy/);
  assert.doesNotMatch(formatRun({ lost: 0, overflowed: 3 }), /too busy/);
});

Deno.test("values that are unknown without logs are shown as a dash, and left out of the summary", () => {
  const unknown = {
    log: "none" as const,
    messages: null,
    roundsOutOfOrder: null,
    lost: null,
    duplicated: null,
    latencyMs: null,
    ownLatencyMs: null,
  };
  const table = formatRuns([run("fifo", unknown)], PLAIN);
  for (const row of ["rounds out of order", "lost", "duplicated", "bytes per message"]) {
    assert.match(table, new RegExp(`^${row} +-$`, "m"));
  }
  assert.match(table, /; a dash means unknown without logs$/);
  assert.doesNotMatch(formatRuns([run("fifo")], PLAIN), /without logs/);
  assert.deepEqual(summarizeRuns([run("fifo", unknown)]), []);
});

Deno.test("messages that were lost with a crashed process don't spoil the order of the others", () => {
  const crash = { process: 2, why: "ended", view: 2, returned: null } as const;
  const views = { count: 2, departures: [crash], longestStandstillMs: 20, longestWaitMs: 20 };
  assert.match(
    summarizeRuns([run("lamport", { rounds: 28, views })])[0]!,
    / the same 28 messages in /,
  );
  assert.deepEqual(summarizeRuns([run("lamport", { rounds: 28 })]), []);
});

Deno.test("the summary describes the disorder, the order, and its price", () => {
  assert.deepEqual(summarizeRuns([DISORDER, run("lamport")]), [
    "Without coordination (none), the 3 processes disagreed in 21 of 30 rounds: 4 deliveries are " +
    "missing, and each process delivered the messages in its own order.",
    "With lamport, all 3 processes delivered the same 30 messages in the same order.",
    "That is the price of order: median latency was 80 ms with lamport, and 40 ms with none. " +
    "lamport waits until no earlier message can arrive, and until everybody is known to have the " +
    "message.",
  ]);
});

Deno.test("a sender's own delivery without order is no baseline for the price", () => {
  const own = { latencyOf: "own-delivery" } as const;
  const price = summarizeRuns([{ ...DISORDER, ...own }, run("lamport", own)])[2];
  assert.match(price, /its own message was 80 ms with lamport\./);
  assert.doesNotMatch(price, /none/);
});

Deno.test("runs of different groups have a sentence for each size", () => {
  const rounds = [3, 4, 3].map((peers, i) => run("lamport", { peers, run: i + 1 }));
  assert.deepEqual(summarizeRuns(rounds), [
    "With lamport (1) and lamport (3), all 3 processes delivered the same 30 messages in the same order.",
    "With lamport (2), all 4 processes delivered the same 30 messages in the same order.",
  ]);
});

Deno.test("the summary of all orders explains each result and each price", () => {
  const disorder = (order: string) => ({ ...DISORDER, order, lost: 0 });
  const sequencer = run("sequencer", { latencyMs: { p50: 9.96, p99: 11, max: 12 } });
  const runs = [disorder("none"), disorder("fifo"), disorder("causal"), run("lamport"), sequencer];
  assert.deepEqual(summarizeRuns(runs), [
    "Without coordination (none), the 3 processes disagreed in 21 of 30 rounds: each process " +
    "delivered the messages in its own order.",
    "With fifo, the 3 processes disagreed in 21 of 30 rounds: each sender's messages came in order, " +
    "but messages from different senders didn't.",
    "With vector clocks (causal), the 3 processes disagreed in 21 of 30 rounds: messages came after " +
    "everything that they may depend on, but those that don't depend on each other came in any order.",
    "With lamport and sequencer, all 3 processes delivered the same 30 messages in the same order.",
    "That is the price of order: median latency was 80 ms with lamport, and 40 ms with none. " +
    "lamport waits until no earlier message can arrive, and until everybody is known to have the " +
    "message.",
  ]);
  const slow = { ...sequencer, latencyMs: { p50: 60, p99: 80, max: 90 } };
  assert.equal(
    summarizeRuns([...runs.slice(1, 4), slow]).at(-1),
    "That is the price of order: median latency was 80 ms with lamport and 60 ms with sequencer, " +
      "and 40 ms with fifo. lamport waits until no earlier message can arrive, and until everybody " +
      "is known to have the message. sequencer waits for the decision of one process on every message.",
  );
});

Deno.test("fifo is blamed for answers before questions only where there were any", () => {
  const properties = { ...DISORDER.properties, causal: "violated" as const };
  const [sentence] = summarizeRuns([{ ...DISORDER, order: "fifo", lost: 1, properties }]);
  assert.equal(
    sentence,
    "With fifo, the 3 processes disagreed in 21 of 30 rounds: 1 delivery is missing, and each " +
      "sender's messages came in order, but messages from different senders didn't, and an answer " +
      "even came before its question.",
  );
});

Deno.test("missing deliveries in an otherwise total order are described as such", () => {
  const properties = { ...DISORDER.properties, total: "holds" as const };
  const [sentence] = summarizeRuns([{ ...DISORDER, order: "lamport", lost: 21, properties }]);
  assert.equal(
    sentence,
    "With lamport, the 3 processes disagreed in 21 of 30 rounds: 21 deliveries are missing, and what " +
      "was delivered came in the same order everywhere.",
  );
});

Deno.test("deliveries that were pending at the end aren't called lost", () => {
  const properties = { ...DISORDER.properties, total: "holds" as const };
  const cut = { ...DISORDER, order: "lamport", lost: 21, undelivered: 20, properties };
  const table = formatRuns([cut, run("fifo")], PLAIN);
  assert.match(table, /^lost +1 +0$/m);
  assert.match(table, /^still undelivered +20 +0$/m);
  assert.doesNotMatch(formatRuns([run("fifo")], PLAIN), /undelivered/);
  assert.match(
    summarizeRuns([cut])[0]!,
    /: 1 delivery is missing, and 20 deliveries were still due when the run ended, and what was /,
  );
});

Deno.test("a violation comes first, and disorder isn't explained by the order that violated its promise", () => {
  const violatingRun = (order: string, ...names: ReportedProperty[]) =>
    run(order, {
      messages: 16_667,
      rounds: 16_667,
      roundsOutOfOrder: 2,
      promised: ["integrity", ...names],
      properties: {
        ...run(order).properties,
        ...Object.fromEntries(names.map((name) => [name, "violated" as const])),
      },
    });
  assert.deepEqual(summarizeRuns([violatingRun("lamport", "total")]), [
    "With lamport, a promised property was violated: total order.",
    "With lamport, the 3 processes disagreed in 2 of 16,667 rounds.",
  ]);
  assert.deepEqual(summarizeRuns([violatingRun("fifo", "fifo", "causal")]), [
    "With fifo, promised properties were violated: FIFO order and causal order.",
    "With fifo, the 3 processes disagreed in 2 of 16,667 rounds.",
  ]);
  const views = run("lamport", { properties: { ...run("lamport").properties, views: "violated" } });
  assert.equal(
    summarizeRuns([views])[0],
    "With lamport, a promised property was violated: virtual synchrony.",
  );
  const [first, second] = summarizeRuns([{ ...DISORDER, demanded: ["total"] }]);
  assert.equal(first, "With none, a checked property was violated: total order.");
  assert.match(second!, /in its own order\.$/, "which is what it promises");
  assert.deepEqual(
    summarizeRuns([{ ...violatingRun("none", "total"), demanded: ["fifo"] }]).length,
    1,
  );
});

Deno.test("the summary says how many messages a latency covers, if not all", () => {
  const partial = { ...DISORDER, messages: 30_000, latencyMessages: 6343 };
  assert.equal(
    summarizeRuns([partial, run("lamport")]).at(-1),
    "For none, this counts only the 6,343 of 30,000 messages that everybody delivered.",
  );
  assert.match(
    formatRuns([partial, run("lamport")], PLAIN),
    /the last process's delivery, counting only delivered messages: 6,343 of 30,000 with none$/,
  );
});

Deno.test("large numbers are grouped, and one is no plural", () => {
  const many = { messages: 16_667, rounds: 16_667, roundsOutOfOrder: 0 };
  assert.deepEqual(summarizeRuns([run("lamport", many)]), [
    "With lamport, all 3 processes delivered the same 16,667 messages in the same order.",
  ]);
  assert.match(formatRuns([run("lamport", many)], PLAIN), /^rounds +16,667$/m);
  const one = { messages: 1, rounds: 1, messagesPerPeer: 1 };
  assert.deepEqual(summarizeRuns([run("lamport", one)]), [
    "With lamport, all 3 processes delivered the only message.",
  ]);
  assert.match(
    summarizeRuns([{ ...DISORDER, ...one, roundsOutOfOrder: 1 }])[0]!,
    /in the only round: /,
  );
});

Deno.test("a run without messages keeps all promises, and the summary says that this proves nothing", () => {
  const nothing = { rounds: 0, messages: 0, messagesPerPeer: 0 };
  const sentences = [
    "Nothing was multicast, so there was nothing to order, and no promise could be broken.",
  ];
  assert.deepEqual(summarizeRuns([run("none", nothing), run("lamport", nothing)]), sentences);
  assert.deepEqual(summarizeRuns([run("lamport", { ...nothing, messagesPerPeer: 3 })]), []);
});

Deno.test("the cost per message counts the messages that were multicast, by any number of senders", () => {
  const few = run("causal", { senders: 1, messages: 10, rounds: 10, datagrams: 25, bytes: 1234 });
  const none = run("fifo", { messages: 0, rounds: 0, datagrams: 25 });
  const table = formatRuns([few, none], PLAIN);
  assert.match(table, /^datagrams per message +2\.5 +-$/m);
  assert.match(table, /^bytes per message +123 +-$/m);
});

Deno.test("the summary makes no false claims", () => {
  assert.deepEqual(summarizeRuns([run("lamport", { peers: 1, rounds: 10, messages: 10 })]), []);
  assert.deepEqual(summarizeRuns([run("lamport", { lost: 1 })]), [
    "With lamport, what was delivered came in the same order everywhere, but 1 delivery is missing.",
  ]);
  assert.deepEqual(
    summarizeRuns([run("lamport", { messages: 31 })]),
    [],
    "nobody delivered the 31st",
  );
  for (const property of ["total", "agreement"]) {
    const properties = { ...run("x").properties, [property]: "inconclusive" as const };
    assert.deepEqual(summarizeRuns([run("lamport", { properties })]), []);
  }
});

Deno.test("pending deliveries raise no alarm", () => {
  const red = { ...PLAIN, red: (text: string) => `!${text}` };
  const missing = { lost: 4, roundsOutOfOrder: 2 };
  const marked = (properties: Partial<RunSummary["properties"]>) => {
    const event = run("lamport", missing);
    const table = formatRuns(
      [{ ...event, properties: { ...event.properties, ...properties } }],
      red,
    );
    return [/^rounds out of order +(.*)$/m, /^lost +(.*)$/m].map((line) => line.exec(table)![1]);
  };
  assert.deepEqual(marked({}), ["!2", "!4"]);
  assert.deepEqual(marked({ agreement: "inconclusive" }), ["2", "4"]);
  assert.deepEqual(marked({ agreement: "inconclusive", total: "violated" }), ["!2", "4"]);
});

Deno.test("if the membership changed, the longest stall is shown", () => {
  const views = { count: 2, departures: [], longestStandstillMs: 80, longestWaitMs: 1300 };
  assert.match(formatRuns([run("lamport", { views })], PLAIN), /^longest stall +80\.0 ms$/m);
  assert.match(
    formatRuns([run("lamport", { views })], PLAIN),
    /^longest wait for a view +1300\.0 ms$/m,
  );
  assert.doesNotMatch(formatRuns([run("lamport")], PLAIN), /stall|views/);
  const properties = { ...run("lamport").properties, views: "holds" as const };
  const table = formatRuns([run("lamport", { views, properties })], PLAIN);
  assert.match(table, /^virtual synchrony +\* holds$/m, "and they are promised");
});

Deno.test("overloaded runs get one warning, and their latency isn't called the price of order", () => {
  const overload = { busyRate: 0.98, latenessMs: 310.2, delayMs: 81.5 };
  const milder = { ...overload, latenessMs: 40 };
  const runs = [DISORDER, run("lamport", { overload }), run("sequencer", { overload: milder })];
  assert.deepEqual(formatRuns(runs, PLAIN).split("\n").filter((line) => /machine/.test(line)), [
    "The latencies of lamport and sequencer measure the machine rather than the protocol. With " +
    "lamport, the processes were running or waiting for a processor for 98 % of the time, and a " +
    "typical message arrived 310 ms late over emulated links of 81.5 ms. Use fewer processes or " +
    "a longer --interval, or measure in virtual time with 'mpcomm simulate order --peers 3 " +
    "--report run.html' and the same order and network.",
  ]);
  assert.doesNotMatch(summarizeRuns(runs).join(" "), /price/);
  assert.match(
    formatRuns([run("fifo", { overload: { ...overload, delayMs: 0 } })], PLAIN),
    /of fifo measure .* protocol\. The processes .* message took 310 ms to arrive\./,
  );
  assert.doesNotMatch(formatRuns([DISORDER, run("lamport")], PLAIN), /machine/);
});
