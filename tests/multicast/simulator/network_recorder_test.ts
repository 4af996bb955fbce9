import assert from "node:assert/strict";
import { type Millis, type Order, ORDERS } from "../../../src/base/process.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { type Flight, FLIGHT_OUTCOMES } from "../../../src/history/network_trace.ts";
import {
  Frame,
  FrameKind,
  POSITION_BYTES,
  SegmentKind,
} from "../../../src/multicast/protocol/frame.ts";
import {
  type GroupObserver,
  NetworkRecorder,
} from "../../../src/multicast/simulator/network_recorder.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import {
  DEFAULT_MEMBERSHIP,
  FIXED_MEMBERSHIP,
  type OrderSimulationOptions,
  type OrderSimulationResult,
  withoutLimits,
} from "../../../src/multicast/simulator/order_simulation_options.ts";
import { drawOrderRun } from "../../../src/multicast/simulator/order_swarm.ts";
import { SIMULATED_RUN } from "../../../src/multicast/simulator/simulated_process.ts";
import { DatagramWriter } from "../../../src/multicast/wire/datagram_writer.ts";
import { PROBE_FIRST_BYTE } from "../../../src/multicast/wire/probe_datagram.ts";
import type { Fault } from "../../../src/simulation/simulator/fault_schedule.ts";
import { type FaultCounts, NO_FAULTS } from "../../../src/simulation/simulator/faults.ts";
import type {
  CopyOutcome,
  SentDatagram,
  TransmitOutcome,
} from "../../../src/simulation/simulator/simulated_network.ts";
import { withOverrides } from "../../../src/simulation/simulator/with_overrides.ts";
import { longTest } from "../../effort.ts";
import { actionsOf } from "../checkers/script.ts";
import { CALM, comparableResult } from "./runs.ts";

const SEEDS = Array.from({ length: 22 }, (_, seed) => seed);

/**
 * A run with fixed membership and unfragmented messages, few enough that their first byte
 * identifies them.
 */
function drawRun(seed: number, order: Order): OrderSimulationOptions {
  const drawn = drawOrderRun(seed, order);
  const messages = Math.min(drawn.messages, 150);
  return { ...drawn, ...FIXED_MEMBERSHIP, messages, payloadBytes: 8 };
}

/** Runs in which messages reach a crashed process and a full buffer. */
function overflowRuns(order: Order): OrderSimulationOptions[] {
  const faults = { ...NO_FAULTS, crashes: 1, slow: 1, slowMs: 20, bufferBytes: 500 };
  const run = { ...CALM, order, messages: 100, faults, faultPeriodMs: 500, livenessMs: 1000 };
  return [1, 2, 3].map((seed) => ({ ...run, seed }));
}

/** The outcome of one copy of a datagram. */
interface CopyResult {
  readonly fate: CopyOutcome;
  readonly now: Millis;
}

/** Everything that was reported to an observer. */
interface ObserverLog {
  readonly datagrams: (SentDatagram & { readonly now: Millis })[];
  /** By datagram number: the original, then the duplicate. */
  readonly endings: Map<number, [CopyResult?, CopyResult?]>;
  readonly faults: Fault[];
}

/** Simulates a run with a recorder that keeps all flights, and logs every call to it. */
function observe(options: OrderSimulationOptions) {
  const log: ObserverLog = { datagrams: [], endings: new Map(), faults: [] };
  const recorder = new NetworkRecorder(options, Infinity);
  const observer = withOverrides<GroupObserver>(recorder, {
    onSend(datagram, now) {
      log.datagrams.push({ ...datagram, now });
      recorder.onSend(datagram, now);
    },
    onOutcome(number, isDuplicate, fate, now) {
      log.endings.getOrInsert(number, [])[isDuplicate ? 1 : 0] = { fate, now };
      recorder.onOutcome(number, isDuplicate, fate, now);
    },
    onFaultStart(fault) {
      log.faults.push(fault);
      recorder.onFaultStart(fault);
    },
  });
  const result = simulateOrder(options, observer);
  return { log, result, trace: recorder.trace() };
}

/** Returns the numbers of the messages in a datagram, decoded from their payloads. */
function messagesIn({ from, bytes }: SentDatagram): number[] {
  if (bytes[0] === PROBE_FIRST_BYTE) return []; // Loss reports and probes are text.
  const [, kind, , , , ...rest] = decodeValue(bytes) as unknown[];
  const messageOf = (payload: unknown) => (((payload as Uint8Array)[0]! - 31 * from) * 183) & 0xff; // 7 times 183 is 1.
  if (kind === FrameKind.bestEffort) return [messageOf(rest[3])];
  if (kind !== FrameKind.data) return [];
  const segments = rest.at(-1) as unknown[];
  return segments.flatMap((payload, i) =>
    i % 3 === 2 && segments[i - 1] === SegmentKind.last ? [messageOf(payload)] : []
  );
}

/** A naive reference implementation, which finds the flights in the full log. */
function referenceFlights({ datagrams, endings }: ObserverLog): Flight[] {
  const flights: Flight[] = [];
  const before = new Set<string>();
  for (const datagram of datagrams) {
    const { number, from, to, now: sentAt, outcome } = datagram;
    const seqs = messagesIn(datagram);
    for (const seq of seqs) {
      const name = `${from} ${to} ${seq}`;
      const flight = { from, to, sender: from, seq, sentAt, isRetransmission: before.has(name) };
      before.add(name);
      for (let copy = 0; copy < (outcome === "doubled" ? 2 : 1); copy++) {
        const { fate, now } = endings.get(number)?.[copy] ??
          { fate: outcome === "cut" || outcome === "lost" ? outcome : "underway", now: NaN };
        const arrivedAt = fate === "arrived" || fate === "unheard" ? now : null;
        flights.push({ ...flight, arrivedAt, outcome: fate, isDuplicate: copy === 1 });
      }
    }
  }
  return flights;
}

/** Leaves out the flights that a parity datagram may stand for. Their times are tested below. */
function withoutRecoveries(flights: readonly Flight[], { datagrams, endings }: ObserverLog) {
  const parities = new Set(
    datagrams.filter(({ bytes }) => bytes[0] !== PROBE_FIRST_BYTE)
      .filter(({ bytes }) => (decodeValue(bytes) as unknown[])[1] === FrameKind.parity)
      .flatMap(({ number, from, to, now }) =>
        (endings.get(number) ?? []).map((ending) => `${from} ${to} ${now} ${ending?.now}`)
      ),
  );
  return flights.filter(({ from, to, sentAt, arrivedAt, isRetransmission }) =>
    !isRetransmission || !parities.has(`${from} ${to} ${sentAt} ${arrivedAt}`)
  );
}

/** Counts the logged faults as the simulator does. */
function countFaults({ datagrams, endings, faults }: ObserverLog): Partial<FaultCounts> {
  const passed = (wanted: TransmitOutcome) =>
    datagrams.filter(({ outcome }) => outcome === wanted).length;
  const struck = (wanted: Fault["kind"]) => faults.filter(({ kind }) => kind === wanted).length;
  const overflows = [...endings.values()].flat().filter((each) => each?.fate === "overflowed");
  return {
    lost: passed("lost"),
    cut: passed("cut"),
    duplicated: passed("doubled"),
    crashed: struck("crash"),
    paused: struck("pause"),
    partitions: struck("partition"),
    overflowed: overflows.length,
  };
}

longTest("flights and fault counts match a naive scan of all datagrams", () => {
  const fates = new Set<string>();
  let again = 0;
  let doubled = 0;
  for (const order of ORDERS) {
    const drawn = SEEDS.map((seed) => ({ ...drawRun(seed, order), mtuBytes: undefined }));
    for (const options of [...drawn, ...overflowRuns(order)]) {
      const { log, result, trace } = observe(options);
      assert.deepEqual(
        withoutRecoveries(trace.flights, log),
        withoutRecoveries(referenceFlights(log), log),
        `${order} ${options.seed}`,
      );
      const counts = countFaults(log);
      assert.deepEqual({ ...result.faults, ...counts }, result.faults);
      assert.equal(log.datagrams.length, result.datagrams);
      for (const { outcome, isRetransmission, isDuplicate } of trace.flights) {
        fates.add(outcome);
        if (isRetransmission) again++;
        if (isDuplicate) doubled++;
      }
    }
  }
  assert.deepEqual([...fates].sort(), [...FLIGHT_OUTCOMES].sort(), "each fate occurs");
  assert.ok(again > 500 && doubled > 500);
});

longTest("a recorder doesn't affect the run", () => {
  for (const order of ORDERS) {
    for (const seed of SEEDS.slice(0, 5)) {
      const options = drawOrderRun(seed, order);
      assert.deepEqual(
        comparableResult(simulateOrder(options, new NetworkRecorder(options))),
        comparableResult(simulateOrder(options)),
      );
    }
  }
});

/** Returns the first arrival of each message, by receiver and message. */
function firstArrivals(flights: readonly Flight[]): Map<string, Millis> {
  const first = new Map<string, Millis>();
  for (const { to, sender, seq, arrivedAt, outcome } of flights) {
    const name = `${to} ${sender}:${seq}`;
    const earliest = Math.min(first.get(name) ?? Infinity, arrivedAt ?? Infinity);
    if (outcome === "arrived") first.set(name, earliest);
  }
  return first;
}

Deno.test("without an order, a message is received when its first flight arrives", () => {
  let received = 0;
  for (const seed of SEEDS) {
    const { result, trace } = observe(drawRun(seed, "none"));
    const arrivals = firstArrivals(trace.flights);
    for (const journal of result.run.journals.values()) {
      for (const { kind, sender, seq, at } of actionsOf(journal)) {
        if (kind !== "receive") continue;
        const name = `${journal.process} ${sender}:${seq}`;
        assert.equal(arrivals.get(name), at, `seed ${seed}: ${name}`);
        received++;
      }
    }
  }
  assert.ok(received > 1000);
});

/**
 * Yields each receive event with its expected time on FIFO links: when the message and all earlier
 * ones have arrived.
 */
function* receipts(result: OrderSimulationResult, flights: readonly Flight[]) {
  const arrivals = firstArrivals(flights);
  for (const journal of result.run.journals.values()) {
    const latest: number[] = [];
    for (const { kind, sender, seq, at } of actionsOf(journal)) {
      if (kind !== "receive") continue;
      const message = `${sender}:${seq}`;
      const arrival = arrivals.get(`${journal.process} ${message}`) ?? Infinity;
      latest[sender] = Math.max(latest[sender] ?? 0, arrival);
      yield { message, at, due: latest[sender] };
    }
  }
}

longTest("on FIFO links, a message is received when it and all before it have arrived", () => {
  let received = 0;
  for (const order of ["fifo", "lamport"] as const) {
    for (const seed of SEEDS) {
      const options = withoutLimits(drawRun(seed, order));
      const { result, trace } = observe(options);
      for (const { message, at, due } of receipts(result, trace.flights)) {
        assert.equal(due, at, `${order}, seed ${seed}: ${message}`);
        received++;
      }
    }
  }
  assert.ok(received > 2000);
});

longTest("in every view, a message is received after a flight of it has arrived", () => {
  let received = 0;
  for (const seed of SEEDS) {
    const drawn = drawRun(seed, "lamport");
    const { result, trace } = observe({
      ...drawn,
      ...DEFAULT_MEMBERSHIP,
      restarts: 1,
      joins: 1,
      leaves: 1,
    });
    const arrivals = firstArrivals(trace.flights);
    for (const { process, views } of result.run.journals.values()) {
      const journal = result.run.journals.get(process)!;
      const from = views[1]?.after ?? journal.length;
      for (const { kind, sender, seq, at } of actionsOf(journal).slice(from)) {
        if (kind !== "receive") continue;
        const message = `${process} ${sender}:${seq}`;
        assert.ok(arrivals.get(message)! <= at, `seed ${seed}: ${message}`);
        received++;
      }
    }
  }
  assert.ok(received > 100, `${received} messages were received after a change`);
});

Deno.test("a message in fragments is one flight, which arrives with the last of them", () => {
  for (const order of ["fifo", "lamport"] as const) {
    const drawn = withoutLimits(drawRun(1, order));
    const { result, trace } = observe({
      ...drawn,
      processes: 4,
      messages: 20,
      payloadBytes: 2000,
      maxDatagramBytes: 400,
      faults: { ...NO_FAULTS, delayMinMs: 5, delayMeanMs: 5, pauses: 3 },
    });
    assert.equal(trace.flights.filter((flight) => !flight.isRetransmission).length, 4 * 20 * 3);
    const events = [...receipts(result, trace.flights)];
    assert.equal(events.length, 4 * 20 * 3);
    for (const { message, at, due } of events) assert.equal(at, due, `${order}: ${message}`);
  }
});

/** A recorder of a group of two, and datagrams from process 0 to process 1. */
class RecordedLink {
  readonly recorder: NetworkRecorder;
  readonly #writer = new DatagramWriter(SIMULATED_RUN, 1400);
  #number = 0;
  stripe = 1;

  constructor(order: Order, maxFlights?: number) {
    this.recorder = new NetworkRecorder({ order, processes: 2 }, maxFlights);
  }

  /** Sends segments numbered from `first`, and returns the number of their datagram. */
  send(
    now: Millis,
    first: number,
    kinds: (keyof typeof SegmentKind)[],
    passage: TransmitOutcome,
  ): number {
    const frame = new Frame(2);
    frame.stripe = this.stripe;
    frame.firstSeq = first;
    frame.lastSentSeq = first + kinds.length - 1;
    for (const kind of kinds) {
      const sizeBytes = kind === "order" ? POSITION_BYTES : 4;
      frame.push(0, SegmentKind[kind], new Uint8Array(sizeBytes));
    }
    return this.#send(now, frame, passage);
  }

  /** Sends a parity datagram for the current stripe. */
  sendParity(now: Millis, parityIndex = 0): number {
    const { stripe } = this;
    const frame = Object.assign(new Frame(2), { kind: FrameKind.parity, stripe, parityIndex });
    return this.#send(now, frame, "passed");
  }

  sendBestEffort(now: Millis, seq: number, fragmentIndex: number, fragmentCount: number): number {
    const frame = new Frame(2);
    frame.kind = FrameKind.bestEffort;
    frame.payloads.push(new Uint8Array(1));
    return this.#send(
      now,
      Object.assign(frame, { bestEffortSeq: seq, fragmentIndex, fragmentCount }),
      "passed",
    );
  }

  #send(now: Millis, frame: Frame, outcome: TransmitOutcome): number {
    const number = ++this.#number;
    this.#writer.write(frame, (written) => {
      const bytes = written.slice();
      this.recorder.onSend({ number, from: 0, to: 1, bytes, outcome, arrivesAt: null }, now);
    });
    return number;
  }

  /** The flights in short: "2 at 7" is message 2, sent at 7. */
  get flights(): string[] {
    return this.recorder.trace().flights.map((flight) => {
      const { seq, sentAt, outcome, arrivedAt, isRetransmission, isDuplicate } = flight;
      const again = isRetransmission ? " again" : "";
      const when = arrivedAt === null ? "" : ` at ${arrivedAt}`;
      return `${seq} at ${sentAt}${again}${isDuplicate ? " doubled" : ""}: ${outcome}${when}`;
    });
  }
}

Deno.test("stop markers and positions don't count as messages", () => {
  const link = new RecordedLink("causal");
  link.send(1, 1, ["last", "order", "last", "stop"], "lost");
  link.send(2, 2, ["order"], "lost");
  link.send(3, 3, ["last"], "lost");
  assert.deepEqual(link.flights, ["1 at 1: lost", "2 at 1: lost", "2 at 3 again: lost"]);
});

Deno.test("a flight of fragments fails with the first fragment that doesn't arrive", () => {
  const link = new RecordedLink("lamport");
  const one = link.send(1, 1, ["last", "more"], "passed");
  const two = link.send(1, 3, ["more"], "doubled");
  link.recorder.onOutcome(two, false, "overflowed", 3);
  link.recorder.onOutcome(one, false, "arrived", 4);
  assert.deepEqual(link.flights, [
    "1 at 1: arrived at 4",
    "2 at 1: overflowed",
    "2 at 1 doubled: underway",
  ]);
  link.recorder.onOutcome(two, true, "arrived", 5);
  const three = link.send(6, 4, ["last"], "passed");
  link.recorder.onOutcome(three, false, "arrived", 7);
  const again = link.send(8, 3, ["more"], "passed");
  link.recorder.onOutcome(again, false, "unheard", 9);
  assert.deepEqual(link.flights.slice(1), [
    "2 at 1: overflowed",
    "2 at 1 doubled: arrived at 5",
    "2 at 8 again: unheard at 9",
  ]);
});

Deno.test("a flight of fragments doesn't end before the last fragment is sent", () => {
  const link = new RecordedLink("fifo");
  const one = link.send(1, 1, ["more"], "passed");
  link.recorder.onOutcome(one, false, "arrived", 2);
  assert.deepEqual(link.flights, ["1 at 1: underway"]);
  const two = link.send(3, 2, ["last"], "passed");
  link.recorder.onOutcome(two, false, "arrived", 4);
  assert.deepEqual(link.flights, ["1 at 1: arrived at 4"]);
});

Deno.test("retransmissions at two instants are two flights, and at the same instant one", () => {
  const link = new RecordedLink("fifo");
  link.send(1, 1, ["more", "more", "more", "last"], "cut");
  link.send(5, 1, ["more"], "passed");
  const third = link.send(5, 3, ["more"], "passed");
  link.recorder.onOutcome(third, false, "arrived", 6);
  link.send(9, 4, ["last"], "lost");
  assert.deepEqual(link.flights, [
    "1 at 1: cut",
    "1 at 5 again: underway",
    "1 at 9 again: lost",
  ]);
});

Deno.test("a parity datagram recovers a lost datagram, if its receiver kept the others", () => {
  const link = new RecordedLink("fifo");
  // A receiver keeps datagrams only after its first parity datagram.
  link.recorder.onOutcome(link.send(1, 1, ["last"], "passed"), false, "arrived", 2);
  link.send(3, 2, ["last"], "lost");
  link.recorder.onOutcome(link.sendParity(4), false, "arrived", 5);
  assert.deepEqual(link.flights, ["1 at 1: arrived at 2", "2 at 3: lost"]);

  link.stripe++;
  link.recorder.onOutcome(link.send(6, 3, ["last"], "passed"), false, "arrived", 7);
  link.send(8, 4, ["last"], "lost");
  link.recorder.onOutcome(link.sendParity(9), false, "arrived", 10);
  assert.deepEqual(link.flights.slice(3), ["4 at 8: lost", "4 at 9 again: arrived at 10"]);
});

Deno.test("two copies of one parity datagram recover no more than one does", () => {
  const link = new RecordedLink("fifo");
  for (const segment of [1, 2]) link.send(segment, segment, ["last"], "lost");
  for (const now of [3, 4]) link.recorder.onOutcome(link.sendParity(now), false, "arrived", now);
  assert.deepEqual(link.flights, ["1 at 1: lost", "2 at 2: lost"]);
});

Deno.test("two lost datagrams need two parity datagrams", () => {
  const link = new RecordedLink("fifo");
  for (const segment of [1, 2]) link.send(segment, segment, ["last"], "lost");
  const parities = [0, 1].map((parity) => link.sendParity(3, parity));
  link.recorder.onOutcome(parities[0]!, false, "arrived", 4);
  assert.deepEqual(link.flights, ["1 at 1: lost", "2 at 2: lost"]);
  link.recorder.onOutcome(parities[1]!, false, "arrived", 5);
  assert.deepEqual(link.flights.slice(2), [1, 2].map((seq) => `${seq} at 3 again: arrived at 5`));
});

Deno.test("best-effort fragments form one flight too", () => {
  const link = new RecordedLink("none");
  const first = link.sendBestEffort(1, 7, 0, 3);
  link.recorder.onOutcome(first, false, "arrived", 2);
  const others = [1, 2].map((fragment) => link.sendBestEffort(3, 7, fragment, 3));
  link.sendBestEffort(3, 8, 0, 1);
  assert.deepEqual(link.flights, ["7 at 1: underway", "8 at 3: underway"]);
  for (const number of others) link.recorder.onOutcome(number, false, "arrived", 10 + number);
  assert.deepEqual(link.flights, ["7 at 1: arrived at 13", "8 at 3: underway"]);
});

Deno.test("flights beyond the limit are only counted, and earlier ones still get their outcome", () => {
  const link = new RecordedLink("fifo", 3);
  const numbers = [1, 2, 3, 4, 5].map((segment) => link.send(segment, segment, ["last"], "passed"));
  for (const number of numbers) link.recorder.onOutcome(number, false, "arrived", 9);
  assert.deepEqual(link.flights, [1, 2, 3].map((seq) => `${seq} at ${seq}: arrived at 9`));
  assert.equal(link.recorder.trace().left, 2);
});

longTest("faults have spans, during which the affected process does nothing", () => {
  let stopped = 0;
  let healed = 0;
  for (const seed of SEEDS) {
    const options = drawOrderRun(seed, "lamport");
    const { log, result, trace } = observe(options);
    const { faults, healedAt } = trace;
    assert.ok(healedAt === null || healedAt === options.faultPeriodMs);
    if (healedAt !== null) healed++;
    assert.deepEqual(
      faults.filter(({ kind }) => kind !== "slow").map(({ at, links }) => ({ at, links })),
      log.faults.map((fault) => ({
        at: fault.at / 1000,
        links: "links" in fault ? fault.links : [],
      })),
    );
    for (const { kind, process, at, end } of faults) {
      // A one-way fault may be permanent too.
      if (kind !== "partition" || options.oneWayFaults === 0) {
        assert.equal(kind === "crash", end === null);
      }
      assert.ok(at <= options.faultPeriodMs && (end ?? 0) <= options.faultPeriodMs);
      if (kind !== "pause" && kind !== "crash") continue;
      const ats = [...result.run.journals.get(process!)!.columns().at];
      assert.deepEqual(ats.filter((each) => each > at && each < (end ?? Infinity)), []);
      stopped++;
    }
  }
  assert.ok(stopped > 10 && healed > 10);
});

Deno.test("datagrams for a crashed process are unheard, including those that it had buffered", () => {
  const faults = { ...NO_FAULTS, crashes: 1, pauses: 4, slow: 2, slowMs: 5 };
  const options = { ...CALM, messages: 30, faultPeriodMs: 500, livenessMs: 2000, faults };
  let waited = 0;
  for (const seed of SEEDS) {
    const { result, trace } = observe({ ...options, seed });
    const crash = trace.faults.find(({ kind }) => kind === "crash")!;
    assert.deepEqual([...result.crashed], [crash.process]);
    assert.equal(trace.faults.filter(({ kind, end }) => kind === "slow" && end === 500).length, 2);
    for (const { to, sentAt, arrivedAt, outcome } of trace.flights) {
      if (to !== crash.process) continue;
      if (outcome === "underway") {
        assert.ok(sentAt > result.virtualMs - 2, "it was sent at the end");
      }
      if (outcome === "arrived") assert.ok(arrivedAt! <= crash.at);
      if (outcome === "unheard") assert.ok(arrivedAt! >= crash.at);
      if (outcome === "unheard" && arrivedAt === crash.at) waited++;
    }
  }
  assert.ok(waited > 10, `${waited}`);
});
