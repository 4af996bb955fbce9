import assert from "node:assert/strict";
import type { Streams } from "../../../src/cli/terminal/streams.ts";
import {
  MAX_QUEUED_BYTES,
  Terminal,
  type TerminalOptions,
} from "../../../src/cli/terminal/terminal.ts";

/** The most bytes that the reader accepts per write. */
const PARTIAL_BYTES = 3000;

type Name = "stdout" | "stderr";

/** Streams whose reader stalls until the test releases it. */
class SlowStreams implements Streams {
  /** What has been read. */
  readonly read = { stdout: "", stderr: "" };
  /** Both together, as a person sees them on one terminal. */
  screen = "";
  /** The size of each write. */
  readonly sizes: number[] = [];
  readonly #reading: Record<Name, PromiseWithResolvers<void>> = {
    stdout: Promise.withResolvers(),
    stderr: Promise.withResolvers(),
  };
  readonly stdin = { isTerminal: () => false, read: () => Promise.resolve(null) };
  readonly stdout;
  readonly stderr;
  readonly #merged: boolean | undefined;

  /** `merged` says whether both streams are the same, as far as that is known. */
  constructor(merged?: boolean, { terminals = false } = {}) {
    this.#merged = merged;
    this.stdout = this.#sink("stdout", terminals);
    this.stderr = this.#sink("stderr", terminals);
  }

  isMerged(): boolean | undefined {
    return this.#merged;
  }

  /** Resumes reading. */
  open(...names: Name[]): void {
    for (const name of names) this.#reading[name].resolve();
  }

  /** The other end is closed. */
  break(name: Name, error: Error): void {
    this.#reading[name].promise.catch(() => {});
    this.#reading[name].reject(error);
  }

  #sink(name: Name, isTerminal: boolean) {
    return {
      isTerminal: () => isTerminal,
      writeSync: (): number => assert.fail("This would stop the whole program"),
      write: async (bytes: Uint8Array) => {
        await this.#reading[name].promise;
        const taken = bytes.length < 2 ** 20 ? Math.min(PARTIAL_BYTES, bytes.length) : bytes.length;
        const text = new TextDecoder().decode(bytes.subarray(0, taken));
        this.read[name] += text;
        this.screen += text;
        this.sizes.push(bytes.length);
        return taken;
      },
    };
  }
}

function terminalOn(streams: Streams, options: Partial<TerminalOptions> = {}): Terminal {
  return new Terminal({ command: "m", color: false, streams, ...options });
}

Deno.test("output for a stalled reader arrives later, in order on both streams", async () => {
  for (const merged of [true, undefined]) {
    const streams = new SlowStreams(merged);
    const terminal = terminalOn(streams);
    const expected: string[] = [];
    for (let i = 0; i < 2000; i++) {
      if (i % 3 === 0) terminal.notice(`notice ${i}`);
      else terminal.print(`line ${i}`);
      expected.push(`${i % 3 === 0 ? "notice" : "line"} ${i}\n`);
    }
    assert.equal(streams.screen, "");
    assert.equal(await terminal.drain(0), false);
    streams.open("stdout", "stderr");
    assert.equal(await terminal.drain(), true);
    assert.equal(streams.screen, expected.join(""));
  }
});

Deno.test("a stalled pipe doesn't block the other one", async () => {
  for (const [read, other] of [["stdout", "stderr"], ["stderr", "stdout"]] as const) {
    const streams = new SlowStreams(false);
    const terminal = terminalOn(streams);
    streams.open(read);
    terminal.print("result");
    terminal.notice("notice");
    await terminal.drain(0);
    assert.deepEqual(streams.read, {
      [read]: read === "stdout" ? "result\n" : "notice\n",
      [other]: "",
    });
  }
});

Deno.test("writes are batched at line boundaries, and a long text is written by itself", async () => {
  const streams = new SlowStreams(false);
  streams.open("stdout");
  const terminal = terminalOn(streams);
  for (let i = 0; i < 100; i++) terminal.print("x".repeat(99));
  terminal.print("y".repeat(9999));
  await terminal.drain();
  // The first is written immediately; 40 of the others fit into one atomic pipe write. Writes are
  // partial.
  assert.deepEqual(streams.sizes, [100, 4000, 1000, 4000, 1000, 1900, 10_000, 7000, 4000, 1000]);
});

Deno.test("rapid writes are batched, and awaited writes aren't delayed", async () => {
  const streams = new SlowStreams(false);
  streams.open("stdout");
  const terminal = terminalOn(streams);
  for (let i = 0; i < 1000; i++) {
    terminal.print("x");
    await terminal.drain();
  }
  assert.equal(streams.sizes.length, 1000);
  for (let i = 0; i < 1000; i++) {
    terminal.print("x");
    await new Promise((resolve) => setImmediate(resolve));
  }
  await terminal.drain();
  // How many lines share a write depends on the machine's speed.
  assert.ok(streams.sizes.length < 2000, `${streams.sizes.length} writes`);
});

/** Streams whose stdout takes up to `room.bytes` without blocking. */
function withRoom(streams: SlowStreams, room: { bytes: number }): Streams {
  const tryWrite = (bytes: Uint8Array) => {
    const taken = Math.min(room.bytes, bytes.length);
    room.bytes -= taken;
    streams.read.stdout += new TextDecoder().decode(bytes.subarray(0, taken));
    if (taken > 0) streams.sizes.push(taken);
    return taken;
  };
  const { stdin, stdout, stderr } = streams;
  return { stdin, stdout: { ...stdout, tryWrite }, stderr };
}

Deno.test("a reader with room gets each reply in one write, in the same turn", async () => {
  const streams = new SlowStreams(false);
  const terminal = terminalOn(withRoom(streams, { bytes: Infinity }));
  terminal.print("ready");
  for (let reply = 1; reply <= 300; reply++) {
    for (const line of ["ok", "unlocked", "free"]) terminal.print(line);
    await new Promise((resolve) => setImmediate(resolve));
    assert.equal(streams.sizes.length, 1 + reply);
  }
  assert.equal(streams.read.stdout, `ready\n${"ok\nunlocked\nfree\n".repeat(300)}`);
});

Deno.test("output stays in order when the reader runs out of room, and has room again", async () => {
  const streams = new SlowStreams(false);
  const room = { bytes: 6 };
  const terminal = terminalOn(withRoom(streams, room));
  terminal.print("one");
  terminal.print("two");
  await new Promise((resolve) => setImmediate(resolve));
  room.bytes = Infinity;
  terminal.print("three");
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(streams.read.stdout, "one\ntw");
  streams.open("stdout");
  await terminal.drain();
  assert.equal(streams.read.stdout, "one\ntwo\nthree\n");
});

Deno.test("rapid notices on a stderr of their own are batched, and a drain writes the rest", async () => {
  const streams = new SlowStreams(false);
  // The sink with room serves as stderr here.
  const { stdin, stdout: stderr, stderr: stdout } = withRoom(streams, { bytes: Infinity });
  const terminal = terminalOn({ stdin, stdout, stderr, isMerged: () => false });
  const startedAt = performance.now();
  for (let i = 0; i < 300; i++) {
    terminal.notice("free");
    await new Promise((resolve) => setImmediate(resolve));
  }
  await terminal.drain();
  const maxWrites = 4 + (performance.now() - startedAt) / 4;
  assert.ok(streams.sizes.length <= maxWrites, `${streams.sizes.length} writes`);
  assert.equal(streams.read.stdout, "free\n".repeat(300));
});

const MIB_LINE = "x".repeat(2 ** 20);

/** Prints one line of a mebibyte in each turn. */
async function printLines(count: number, print: (text: string) => void): Promise<void> {
  for (let i = 0; i < count; i++) {
    print(MIB_LINE);
    await nextTurn();
  }
}

Deno.test("a slow reader gets every result, and the command succeeds", async () => {
  const streams = new SlowStreams(false);
  const terminal = terminalOn(streams, { json: true });
  await printLines(40, (text) => terminal.event({ text }));
  streams.open("stdout", "stderr");
  await terminal.drain();
  assert.equal(streams.read.stdout.split("\n").length - 1, 40);
  assert.equal(terminal.exitCode(0), 0);
});

for (const isMerged of [false, true]) {
  const where = isMerged ? "the same stream" : "stderr";
  Deno.test(`stdout ends when its queue is full, and the command fails on ${where}`, async () => {
    const streams = new SlowStreams(isMerged);
    const terminal = terminalOn(streams, { json: true });
    const fitting = MAX_QUEUED_BYTES.stdout / 2 ** 20 + 1;
    await printLines(fitting, (text) => terminal.event({ text }));
    assert.ok(!terminal.closed.aborted);
    terminal.event({ text: "the first that is lost" });
    assert.ok(terminal.closed.aborted);
    streams.open("stdout", "stderr");
    await terminal.drain();
    terminal.event({ text: "after the gap" });
    await terminal.drain();
    const lines = streams.screen.split("\n").slice(0, -1);
    assert.equal(lines.filter((line) => line.length > MIB_LINE.length).length, fitting);
    assert.equal(lines.length, fitting + 1);
    assert.ok(streams.screen.includes("the output ends early, because 256 MiB of it are unread"));
    assert.deepEqual([terminal.exitCode(0), terminal.exitCode(141)], [1, 1]);
  });
}

Deno.test("when stderr's queue is full, notices are dropped and counted", async () => {
  const streams = new SlowStreams(false);
  const terminal = terminalOn(streams);
  const fitting = MAX_QUEUED_BYTES.stderr / 2 ** 20 + 1;
  await printLines(fitting + 3, (text) => terminal.notice(text));
  streams.open("stderr");
  await terminal.drain();
  terminal.notice("after that");
  await terminal.drain();
  assert.deepEqual(streams.read.stderr.split("\n").slice(fitting), [
    "[3 lines dropped: the output wasn't being read]",
    "after that",
    "",
  ]);
  assert.equal(terminal.exitCode(0), 0);
});

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Streams whose stdout completes one write per turn, as the writer thread does. */
function oneWritePerTurn({ isFile = false } = {}) {
  const written: string[] = [];
  const { stdin, stdout, stderr } = new SlowStreams();
  const write = async (bytes: Uint8Array) => {
    await nextTurn();
    written.push(new TextDecoder().decode(bytes));
    return bytes.length;
  };
  return {
    stdin,
    stdout: { ...stdout, write, isFile: () => isFile },
    stderr,
    lines: () => written.join("").split("\n").slice(0, -1),
  };
}

/** A stdin with this number of empty lines. */
function script(lineCount: number): Streams["stdin"] {
  const read = async (buffer: Uint8Array) => {
    await nextTurn();
    const length = Math.min(lineCount, 100);
    lineCount -= length;
    buffer.fill(10, 0, length);
    return length || null;
  };
  return { isTerminal: () => false, read };
}

/** Together, these are well over the size at which input waits. */
const MANY_LINES = Array.from({ length: 12_000 }, (_, i) => `${i}`.padEnd(2000));

function assertComplete(lines: string[]): void {
  assert.equal(lines.length, MANY_LINES.length);
  assert.ok(lines.every((line, i) => line === MANY_LINES[i]));
}

Deno.test("a file keeps up with a program that prints a lot in every turn", async () => {
  const streams = oneWritePerTurn({ isFile: true });
  const terminal = terminalOn(streams);
  for (const [i, line] of MANY_LINES.entries()) {
    terminal.print(line);
    if (i % 100 === 0) await nextTurn();
  }
  await terminal.drain();
  assertComplete(streams.lines());
});

Deno.test("a reply that is larger than the queue's limit is written whole", async () => {
  const streams = oneWritePerTurn();
  const terminal = terminalOn(streams);
  const count = MAX_QUEUED_BYTES.stdout / 2 ** 20 + 3;
  for (let i = 0; i < count; i++) terminal.print(MIB_LINE);
  await terminal.drain();
  assert.equal(streams.lines().length, count);
  assert.equal(terminal.exitCode(0), 0);
});

Deno.test("a script waits for a slow reader of its replies", async () => {
  const streams = oneWritePerTurn();
  const terminal = terminalOn({ ...streams, stdin: script(MANY_LINES.length) });
  for (let i = 0; await terminal.nextLine() !== null; i++) terminal.print(MANY_LINES[i]);
  await terminal.drain();
  assertComplete(streams.lines());
});

Deno.test("a script whose replies are never read runs to its end", async () => {
  const { stdout, stderr } = new SlowStreams();
  const terminal = terminalOn({ stdin: script(MANY_LINES.length), stdout, stderr });
  let count = 0;
  while (await terminal.nextLine() !== null) terminal.print(MANY_LINES[count++]);
  assert.equal(count, MANY_LINES.length);
});

Deno.test("the last drain includes the number of dropped lines", async () => {
  const { stdin, stdout: stderr, stderr: stdout, lines } = oneWritePerTurn();
  const streams = { stdin, stdout, stderr };
  const terminal = terminalOn(streams);
  for (const line of MANY_LINES) terminal.notice(line);
  await nextTurn();
  terminal.notice("summary");
  await terminalOn(streams).drain();
  assert.match(lines().at(-1)!, /^\[\d+ lines? dropped/);
});

Deno.test("a command that applies backpressure loses nothing", async () => {
  const streams = new SlowStreams(false);
  const terminal = terminalOn(streams);
  const stop = new AbortController();
  terminal.print(MIB_LINE);
  const room = terminal.waitForRoom(stop.signal);
  stop.abort();
  await room; // An aborted caller doesn't wait.
  streams.open("stdout");
  await terminal.waitForRoom(new AbortController().signal);
  terminal.print("all");
  await terminal.drain();
  assert.equal(streams.read.stdout.length, MIB_LINE.length + "\nall\n".length);
});

Deno.test("a reader that closes late still determines the exit code", async () => {
  for (const [watches, code] of [[true, 141], [false, 0]] as const) {
    const streams = new SlowStreams(false);
    const terminal = terminalOn(streams);
    if (watches) assert.ok(!terminal.closed.aborted);
    terminal.print("lost");
    terminal.print("lost too");
    streams.break("stdout", new Deno.errors.BrokenPipe("Broken pipe"));
    assert.equal(await terminal.drain(), true);
    assert.deepEqual([terminal.exitCode(0), terminal.exitCode(130)], [code, 130]);
  }
});

Deno.test("a full disk is reported once, to the next caller that prints or drains", async () => {
  for (const next of ["print", "wait"]) {
    const streams = new SlowStreams(false);
    const terminal = terminalOn(streams);
    terminal.print("lost");
    streams.break("stdout", new Error("No space left on device"));
    await new Promise((resolve) => setImmediate(resolve));
    const message = { message: "No space left on device" };
    if (next === "print") assert.throws(() => terminal.print("lost"), message);
    else await assert.rejects(terminal.drain(), message);
    terminal.error("the disk is full");
    streams.open("stderr");
    await terminal.drain();
    assert.equal(streams.read.stderr, "m: the disk is full\n");
  }
});

Deno.test("an action runs in order between two writes", async () => {
  const streams = new SlowStreams(true, { terminals: true });
  const terminal = terminalOn(streams);
  const seen: string[] = [];
  terminal.runInOrder(() => seen.push(streams.screen));
  terminal.print("one");
  terminal.runInOrder(() => seen.push(streams.screen));
  terminal.print("two");
  assert.deepEqual(seen, [""]);
  streams.open("stdout");
  await terminal.drain();
  assert.deepEqual([seen, streams.screen], [["", "one\n"], "one\ntwo\n"]);
});
