import assert from "node:assert/strict";
import { setImmediate } from "node:timers";
import fc from "fast-check";
import { encodeFrame, FrameReader, MAX_FRAME_BYTES } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { Journal } from "../../../src/history/journal.ts";
import {
  decodeControlReply,
  type LogReply,
  MAX_LOG_EVENTS,
  type ViewInstalled,
} from "../../../src/multicast/wire/control_messages.ts";
import {
  appendChunk,
  appendView,
  journalChunks,
  JournalTransfer,
} from "../../../src/peer/host/journal_transfer.ts";
import { Waiter } from "../../waiter.ts";

const limits = { processes: 3, maxEvents: 1_000_000 };

/** Sends a journal through frames, as to another machine. */
function travel(journal: Journal): Journal {
  const copy = new Journal(journal.process);
  const reader = new FrameReader();
  for (const chunk of journalChunks(journal)) {
    const frame = encodeFrame(chunk);
    assert.ok(frame.length < MAX_FRAME_BYTES / 4);
    reader.push(frame);
    const reply = decodeControlReply(decodeValue(reader.read()!));
    assert.equal(reply.type, "log");
    appendChunk(copy, reply as LogReply, limits);
  }
  return copy;
}

/** A chunk with one delivery, some of it changed. */
function chunk(change: Partial<Record<string, number>> = {}): LogReply {
  const event = { kind: 2, sender: 0, seq: 1, time: 5, at: 1.7e12, size: -1, ...change };
  const journal = new Journal(1);
  journal.append(event.kind, event.sender, event.seq, event.time, event.at, event.size);
  return [...journalChunks(journal)][0]!;
}

Deno.test("an empty journal is sent as no chunk at all", () => {
  assert.deepEqual([...journalChunks(new Journal(0))], []);
});

Deno.test("journals of every length around the chunk size round-trip", () => {
  const around = [1, 2, MAX_LOG_EVENTS - 1, MAX_LOG_EVENTS, MAX_LOG_EVENTS + 1, 3 * MAX_LOG_EVENTS];
  for (const length of around) {
    const journal = new Journal(1);
    for (let i = 1; i <= length; i++) {
      if (i % 3 === 0) journal.multicast(i, i, 1.7e12 + i / 10, i % 1000);
      else if (i % 3 === 1) journal.receive(2, 2 ** 32 - i, NaN, NaN);
      else journal.deliver(0, i, 2 ** 53 - i, 0);
    }
    assert.deepEqual(travel(journal).columns(), journal.columns());
  }
});

Deno.test("a journal sent in parts round-trips, wherever it is split", () => {
  const length = 2 * MAX_LOG_EVENTS + 10;
  const journal = new Journal(1);
  for (let i = 1; i <= length; i++) journal.deliver(0, i, i, i / 4);
  for (const cut of [0, 1, MAX_LOG_EVENTS, MAX_LOG_EVENTS + 5, length - 1, length]) {
    const copy = new Journal(1);
    for (const chunk of journalChunks(journal, 0, cut)) appendChunk(copy, chunk, limits);
    assert.equal(copy.length, cut);
    for (const chunk of journalChunks(journal, cut)) appendChunk(copy, chunk, limits);
    assert.deepEqual(copy.columns(), journal.columns());
  }
  assert.deepEqual([...journalChunks(journal, length)], []);
  assert.deepEqual([...journalChunks(journal, 7, 7)], []);
});

Deno.test("any journal round-trips", () => {
  const event = fc.record({
    kind: fc.constantFrom(0, 1, 2),
    sender: fc.nat(2),
    seq: fc.integer({ min: 1, max: 2 ** 32 - 1 }),
    time: fc.oneof(fc.maxSafeNat(), fc.constant(NaN)),
    at: fc.oneof(fc.double({ min: 0, max: 1e15, noNaN: true }), fc.constant(NaN)),
    size: fc.integer({ min: -1, max: 1_048_576 }),
  });
  fc.assert(fc.property(fc.array(event), (events) => {
    const journal = new Journal(2);
    for (const { kind, sender, seq, time, at, size } of events) {
      journal.append(kind, kind === 0 ? 2 : sender, seq, time, at, size);
    }
    assert.deepEqual(travel(journal).columns(), journal.columns());
  }));
});

Deno.test("columns travel as little-endian bytes", () => {
  const { kind, sender, seq, time, at, size } = chunk({ sender: 2, seq: 258, time: 1, at: NaN });
  assert.equal(kind.toHex(), "02");
  assert.equal(sender.toHex(), "02000000");
  assert.equal(seq.toHex(), "02010000");
  assert.equal(time.toHex(), "000000000000f03f");
  assert.equal(at.toHex(), "000000000000f87f");
  assert.equal(size.toHex(), "ffffffff");
});

Deno.test("an impossible event is refused with the whole chunk, and its column is named", () => {
  const cases: [Partial<Record<string, number>>, string][] = [
    [{ kind: 3 }, "Column kind of event 0 must be 0, 1 or 2"],
    [{ sender: 3 }, "Column sender of event 0 must be below 3"],
    [{ kind: 0, sender: 2 }, "Column sender of event 0 must be 1: the process itself multicast"],
    [{ seq: 0 }, "Column seq of event 0 must be counted from 1"],
    [{ time: -1 }, "Column time of event 0 must be a logical time"],
    [{ time: 0.5 }, "Column time of event 0 must be a logical time"],
    [{ time: 2 ** 53 }, "Column time of event 0 must be a logical time"],
    [{ time: Infinity }, "Column time of event 0 must be a logical time"],
    [{ at: -1 }, "Column at of event 0 must be milliseconds"],
    [{ at: Infinity }, "Column at of event 0 must be milliseconds"],
    [{ size: -2 }, "Column size of event 0 must be from -1 to 1048576"],
    [{ size: 1_048_577 }, "Column size of event 0 must be from -1 to 1048576"],
  ];
  for (const [change, message] of cases) {
    const journal = new Journal(1);
    assert.throws(
      () => appendChunk(journal, chunk(change), limits),
      (error) => error instanceof TypeError && error.message.startsWith(message),
      message,
    );
    assert.equal(journal.length, 0);
  }
  appendChunk(new Journal(1), chunk(), limits);
});

Deno.test("columns of different lengths are refused", () => {
  for (const name of ["sender", "seq", "time", "at", "size"] as const) {
    const good = chunk();
    for (const length of [0, good[name].length - 1, good[name].length + 1]) {
      assert.throws(
        () => appendChunk(new Journal(1), { ...good, [name]: new Uint8Array(length) }, limits),
        new RegExp(`^TypeError: Column ${name} has ${length} bytes, but 1 events need`),
      );
    }
  }
});

Deno.test("a log has a limit", () => {
  const journal = new Journal(1);
  const two = { processes: 3, maxEvents: 2 };
  appendChunk(journal, chunk(), two);
  appendChunk(journal, chunk(), two);
  assert.throws(() => appendChunk(journal, chunk(), two), /must not have more than 2 events/);
  assert.equal(journal.length, 2);
});

Deno.test("random bytes in the columns are appended or refused, never half", () => {
  const column = (width: number) => fc.uint8Array({ minLength: 4 * width, maxLength: 4 * width });
  const random = fc.record({
    type: fc.constant("log" as const),
    kind: column(1),
    sender: column(4),
    seq: column(4),
    time: column(8),
    at: column(8),
    size: column(4),
  });
  fc.assert(fc.property(random, (log) => {
    const journal = new Journal(1);
    try {
      appendChunk(journal, log, limits);
      assert.equal(journal.length, 4);
    } catch (error) {
      assert.ok(error instanceof TypeError);
      assert.equal(journal.length, 0);
    }
  }));
});

/** Receives a journal chunk by chunk, at a rate that the test controls. */
class Receiver {
  readonly journal = new Journal(1);
  readonly lengths: number[] = [];
  /** Resolves the promises of what has been sent. */
  readonly accept: ((ok: boolean) => void)[] = [];
  readonly #changed = new Waiter(() => `So far: ${this.lengths}`);

  send(part: LogReply | ViewInstalled): Promise<boolean> {
    // A copy, as a connection makes one: the journal may grow afterwards.
    if (part.type === "log") appendChunk(this.journal, structuredClone(part), limits);
    else appendView(this.journal, part, limits);
    this.lengths.push(this.journal.length);
    this.#changed.notify();
    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.accept.push(resolve);
    return promise;
  }

  async untilSent(count: number): Promise<void> {
    await this.#changed.until(`chunk ${count}`, () => this.lengths.length >= count);
  }
}

function grow(journal: Journal, events: number): void {
  for (let i = 0; i < events; i++) journal.deliver(0, journal.length + 1, i, i / 4);
}

Deno.test("the streamed events and the rest add up to the journal", async () => {
  const journal = new Journal(1);
  const receiver = new Receiver();
  const transfer = new JournalTransfer(journal, receiver);
  const live = transfer.stream(100);
  grow(journal, 3);
  await receiver.untilSent(1);
  assert.deepEqual(receiver.journal.columns(), journal.columns());
  grow(journal, 4);
  receiver.accept[0]!(true);
  await receiver.untilSent(2);
  assert.deepEqual(receiver.lengths, [3, 7]);
  live.stop();
  grow(journal, 20_000);
  const rest = transfer.sendRest();
  for (let i = 2; i < 5; i++) {
    await receiver.untilSent(i + 1);
    receiver.accept[i]!(true);
  }
  assert.equal(await rest, true);
  assert.deepEqual(receiver.journal.columns(), journal.columns());
});

/** Lets the test say when it is time again, instead of the clock. */
function byHand(): { tick(): void } & Disposable {
  const original = globalThis.setInterval;
  let callback = () => {};
  const replacement = (...[given, ms]: Parameters<typeof setInterval>) => {
    callback = given as () => void;
    return original(() => {}, ms);
  };
  globalThis.setInterval = replacement as typeof setInterval;
  return {
    tick: () => callback(),
    [Symbol.dispose]: () => void (globalThis.setInterval = original),
  };
}

Deno.test("streaming pauses while the previous batch is pending", async () => {
  const journal = new Journal(1);
  const receiver = new Receiver();
  using clock = byHand();
  const live = new JournalTransfer(journal, receiver).stream(100);
  grow(journal, 3);
  clock.tick();
  grow(journal, 4);
  clock.tick();
  clock.tick();
  assert.deepEqual(receiver.lengths, [3]);
  receiver.accept[0]!(true);
  await new Promise<void>((resolve) => setImmediate(resolve)); // What has been settled is known then.
  clock.tick();
  clock.tick();
  assert.deepEqual(receiver.lengths, [3, 7]);
  live.stop();
});

Deno.test("no more is sent along than is wanted", async () => {
  const journal = new Journal(1);
  const receiver = new Receiver();
  const transfer = new JournalTransfer(journal, receiver);
  const live = transfer.stream(5);
  grow(journal, 9);
  await receiver.untilSent(1);
  receiver.accept[0]!(true);
  assert.deepEqual(receiver.lengths, [5]);
  // Its timer has ended with the fifth event: the sanitizer would see one that goes on.
  await new Promise<void>((resolve) => setImmediate(resolve)); // What has been settled is known then.
  const rest = transfer.sendRest();
  receiver.accept[1]!(true);
  assert.equal(await rest, true);
  assert.deepEqual(receiver.journal.columns(), journal.columns());
  live.stop();
});

/** A view that begins now. */
function beginView(journal: Journal, number: number): ViewInstalled {
  const left = [{ process: 2, why: "ended" }] as const;
  const view = {
    after: journal.length,
    restored: 0,
    number,
    members: [0, 1],
    left,
    since: 5,
    at: 7,
  };
  journal.recordView(view);
  return { type: "view", ...view };
}

Deno.test("views follow their preceding events, whenever those are sent", async () => {
  const journal = new Journal(1);
  const receiver = new Receiver();
  const transfer = new JournalTransfer(journal, receiver);
  beginView(journal, 1);
  grow(journal, 3);
  beginView(journal, 2);
  beginView(journal, 3);
  const live = transfer.stream(5);
  await receiver.untilSent(4);
  for (const accept of receiver.accept.splice(0)) accept(true);
  assert.deepEqual(receiver.lengths, [0, 3, 3, 3]);
  live.stop();
  grow(journal, 4);
  beginView(journal, 4);
  const rest = transfer.sendRest();
  receiver.accept[0]!(true);
  await receiver.untilSent(6);
  receiver.accept[1]!(true);
  assert.equal(await rest, true);
  assert.deepEqual(receiver.journal.columns(), journal.columns());
  assert.deepEqual(receiver.journal.views, journal.views);
});

Deno.test("a view that can't be is refused, and the field is named", () => {
  const journal = new Journal(1);
  grow(journal, 2);
  const view = beginView(new Journal(1), 2);
  const cases: [Partial<ViewInstalled>, RegExp][] = [
    [{}, /^Field after must be 2/],
    [{ after: 3 }, /^Field after must be 2/],
    [{ after: 2, restored: 3 }, /^Field restored/],
    [{ after: 2, members: [0, 3] }, /^Field members/],
    [{ after: 2, left: [{ process: 3, why: "left" }] }, /^Field members/],
  ];
  for (const [change, message] of cases) {
    const take = () => appendView(journal, { ...view, ...change }, limits);
    assert.throws(take, { name: "TypeError", message });
  }
  assert.deepEqual(journal.views, []);
});

Deno.test("a journal of which nothing is wanted early is sent afterwards", async () => {
  const journal = new Journal(1);
  const receiver = new Receiver();
  const transfer = new JournalTransfer(journal, receiver);
  transfer.stream(0);
  grow(journal, 2);
  const rest = transfer.sendRest();
  receiver.accept[0]!(true);
  assert.equal(await rest, true);
  assert.deepEqual(receiver.lengths, [2]);
});

Deno.test("a closed connection aborts the transfer", async () => {
  const journal = new Journal(1);
  const receiver = new Receiver();
  grow(journal, 20_000);
  const rest = new JournalTransfer(journal, receiver).sendRest();
  receiver.accept[0]!(false);
  assert.equal(await rest, false);
  assert.equal(receiver.lengths.length, 1);
});
