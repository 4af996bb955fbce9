/**
 * The three clients follow "Calls of the clients" in docs/PROTOCOL.md. Each takes the same tests, in
 * which the test plays the member.
 */

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { ProgramFolder } from "../../app/cli/program_folder.ts";
import { ioTest } from "../../permissions.ts";
import { isInstalled, LANGUAGES, type Outcome, prepare, Replica } from "./replicas.ts";

/** Connects its input and output to the test. */
const RELAY = `
const connection = await Deno.connect({ hostname: "127.0.0.1", port: Number(Deno.args[0]) });
Deno.stdin.readable.pipeTo(connection.writable).catch(() => {});
await connection.readable.pipeTo(Deno.stdout.writable).catch(() => {});
Deno.exit(1);`;

/** The member's side of a replica. */
class MockMember implements AsyncDisposable {
  readonly replica: Replica;
  /** The snapshot file to offer. */
  readonly file: string;
  readonly #socket: Socket;
  readonly #lines: AsyncIterator<string>;
  #seq = 0;
  #position = 0;

  static async start(
    command: readonly string[],
    folder: ProgramFolder,
    usesFiles: boolean,
  ): Promise<MockMember> {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    folder.add("mpcomm", `exec deno eval '${RELAY}' ${(server.address() as AddressInfo).port}`);
    const replica = new Replica(command, folder, { name: "a", isDurable: true, usesFiles });
    const [socket] = await once(server, "connection");
    server.close();
    return new MockMember(replica, socket, `${folder.path}/snapshot`);
  }

  private constructor(replica: Replica, socket: Socket, file: string) {
    this.replica = replica;
    this.file = file;
    this.#socket = socket.on("error", () => {}); // Some tests make the client kill its member.
    this.#lines = createInterface(socket)[Symbol.asyncIterator]();
    this.send({ event: "listening", name: "a" });
    this.send({ event: "ready", start: "first" });
  }

  send(event: object): void {
    this.#socket.write(`${JSON.stringify(event)}\n`);
  }

  /** Delivers a message of another member. */
  deliver(text: string): void {
    this.send({ event: "deliver", sender: "b", seq: 1, text, position: ++this.#position });
  }

  async read(): Promise<Record<string, unknown>> {
    return JSON.parse((await this.#lines.next()).value);
  }

  /** Lets the replica make a call, and returns its message without delivering it. */
  async beginCall(
    request: string,
    id?: string,
  ): Promise<{ readonly text: unknown; readonly outcome: Promise<Outcome> }> {
    const outcome = this.replica.call(request, id);
    this.#seq++;
    return { text: (await this.read()).multicast, outcome };
  }

  deliverOwn(text: unknown): void {
    const position = ++this.#position;
    this.send({ event: "deliver", sender: "a", seq: this.#seq, self: true, text, position });
  }

  async call(request: string, id?: string): Promise<Outcome> {
    const { text, outcome } = await this.beginCall(request, id);
    this.deliverOwn(text);
    return await outcome;
  }

  async snapshot(): Promise<unknown> {
    this.send({ event: "snapshot-wanted" });
    return (await this.read()).snapshot;
  }

  async snapshotFile(): Promise<string> {
    this.send({ event: "snapshot-wanted", file: this.file, position: this.#position });
    assert.deepEqual(await this.read(), { "snapshot-written": true });
    return Deno.readTextFileSync(this.file);
  }

  restoreFile(content: string): void {
    Deno.writeTextFileSync(this.file, content);
    this.send({ event: "restore", file: this.file, own: 0, position: this.#position });
  }

  exit(): void {
    this.#socket.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket.destroy();
    await this.replica[Symbol.asyncDispose]();
  }
}

function envelope(id: string, request: string): string {
  return `\0mpcomm-call:${id}\0${request}`;
}

function row(id: string, request: string | Uint8Array, outcome: object | null): string[] {
  const digest = createHash("sha256").update(request).digest("hex").slice(0, 16);
  return [id, digest, outcome === null ? "" : JSON.stringify(outcome)];
}

function record(calls: readonly string[][], state?: unknown): object {
  return { "mpcomm-snapshot": 1, calls, state };
}

type Start = (usesFiles?: boolean) => Promise<MockMember>;

const TESTS: Readonly<Record<string, (start: Start) => Promise<void>>> = {
  async "without IDs, messages and snapshots are those of any other program"(start) {
    await using member = await start();
    member.send({ event: "restore", snapshot: 7, own: 0 });
    const { text, outcome } = await member.beginCall("é");
    assert.equal(text, "é");
    member.deliver("other");
    member.deliverOwn(text);
    assert.deepEqual(await outcome, { result: [9, "é", 2] });
    assert.equal(member.replica.events("answer")[0]!.position, 2);
    assert.deepEqual(await member.call("refuse"), { code: "refused" });
    assert.equal(await member.snapshot(), 9);
    member.send({ event: "restore", snapshot: null, own: 0 });
    assert.equal(await member.snapshot(), 0);
  },

  async "a retry gets the first outcome, and another request with its ID is rejected"(start) {
    await using member = await start();
    member.deliver(envelope("x", "add"));
    assert.deepEqual(await member.call("add", "x"), { result: [1, "add", 1] });
    assert.deepEqual(await member.call("other", "x"), { code: "id-reused" });
    assert.deepEqual(await member.call("refuse", "y"), { code: "refused" });
    assert.deepEqual(await member.call("refuse", "y"), { code: "refused" });
    const calls = [row("x", "add", { result: [1, "add", 1] }), row("y", "refuse", { error: "no" })];
    assert.deepEqual(await member.snapshot(), record(calls, 1));
  },

  async "a binary request is deduplicated by its bytes"(start) {
    await using member = await start();
    const request = Buffer.from([0xff, 0]);
    const calls = [row("x", request, { result: 1 })];
    member.send({ event: "restore", snapshot: record(calls, 1), own: 0 });
    const base64 = Buffer.concat([Buffer.from(envelope("x", "")), request]).toString("base64");
    member.send({ event: "deliver", sender: "b", seq: 1, base64 });
    assert.deepEqual(await member.snapshot(), record(calls, 1));
  },

  async "an invalid call is rejected without using a number"(start) {
    await using member = await start();
    for (const id of ["é", "a\n", "x".repeat(256)]) {
      assert.deepEqual(await member.replica.call("add", id), { code: "other" });
    }
    assert.deepEqual(await member.replica.call("x".repeat(1_000_000), "x"), { code: "other" });
    assert.deepEqual(await member.call("add", "x".repeat(255)), { result: [1, "add", 1] });
  },

  async "messages and states that look like the client's own are passed on intact"(start) {
    await using member = await start();
    const text = envelope("x", "add");
    assert.deepEqual(await member.call(text), { result: [1, text, 1] });
    assert.deepEqual(await member.call(text), { result: [2, text, 2] });
    member.deliver("\0mpcomm-call:no end");
    assert.equal(await member.snapshot(), 3);
    const state = record([], 5);
    await member.call(`set ${JSON.stringify(state)}`);
    const snapshot = await member.snapshot();
    assert.deepEqual(snapshot, record([], state));
    member.send({ event: "restore", snapshot, own: 0 });
    assert.deepEqual(await member.snapshot(), snapshot);
  },

  async "exactly the last 100,000 IDs are remembered"(start) {
    await using member = await start();
    const calls = Array.from({ length: 100_000 }, (_, i) => row(`${i}`, "add", { result: i }));
    member.send({ event: "restore", snapshot: record(calls, 0), own: 0 });
    assert.deepEqual(await member.call("add", "0"), { result: 0 });
    assert.deepEqual(await member.call("add", "new"), { result: [1, "add", 2] });
    assert.deepEqual(await member.call("add", "1"), { result: 1 });
    assert.deepEqual(await member.call("add", "0"), { result: [2, "add", 4] });
    const { calls: kept } = await member.snapshot() as { calls: string[][] };
    assert.deepEqual([kept.length, kept[0]![0], kept.at(-1)![0]], [100_000, "2", "0"]);
  },

  async "beyond 16 MiB, the oldest results are dropped but their IDs stay"(start) {
    await using member = await start();
    member.deliver(envelope("old", "add"));
    member.deliver(envelope("a", "big 9000000"));
    member.deliver(envelope("kept", "add"));
    member.deliver(envelope("b", "big 9000000"));
    member.deliver(envelope("huge", "big 17000000"));
    assert.deepEqual(await member.call("add", "old"), { code: "result-unknown" });
    assert.deepEqual(await member.call("big 17000000", "huge"), { code: "result-unknown" });
    assert.deepEqual(await member.call("add", "kept"), { result: [2, "add", 3] });
  },

  async "calls outlast a cut-off, and a snapshot that includes them settles them"(start) {
    await using member = await start();
    const known = await member.beginCall("add", "x");
    const reused = await member.beginCall("add", "y");
    const unknown = await member.beginCall("add");
    const later = await member.beginCall("later");
    member.send({ event: "cut-off", from: ["b"], reason: "unreachable" });
    const calls = [row("x", "add", { result: "first" }), row("y", "other", null)];
    member.send({ event: "restore", snapshot: record(calls, 3), own: 3 });
    member.deliverOwn(later.text);
    assert.deepEqual(await known.outcome, { result: "first" });
    assert.deepEqual(await reused.outcome, { code: "id-reused" });
    assert.deepEqual(await unknown.outcome, { code: "result-unknown" });
    assert.deepEqual(await later.outcome, { result: [4, "later", 1] });
  },

  async "a call ends at its timeout, or when the member exits"(start) {
    await using member = await start();
    assert.deepEqual(await member.replica.call("add", "x", 200), { code: "other" });
    const { outcome } = await member.beginCall("add");
    member.exit();
    assert.deepEqual(await outcome, { code: "other" });
    await member.replica.count("failed", 1);
    assert.deepEqual(await member.replica.call("add"), { code: "other" });
  },

  async "a call made during a pause is sent after it"(start) {
    await using member = await start();
    member.send({ event: "pause" });
    await member.snapshot();
    const outcome = member.call("add");
    await member.replica.call("add", "\n"); // Its rejection shows that the first line was read.
    member.send({ event: "resume" });
    assert.deepEqual(await outcome, { result: [1, "add", 1] });
  },

  async "a snapshot goes through the offered file"(start) {
    for (const usesFiles of [false, true]) {
      await using member = await start(usesFiles);
      const contentOf = (calls: string[][], state: number) =>
        usesFiles
          ? `${JSON.stringify(record(calls))}\nraw\n${state}`
          : `${JSON.stringify(record(calls, state))}\n`;
      assert.equal(await member.snapshotFile(), contentOf([], 0));
      // The first line is longer than any buffer.
      const calls = [row("x", "add", { result: "x".repeat(3_000_000) }), row("y", "add", null)];
      member.restoreFile(contentOf(calls, 5));
      assert.deepEqual(await member.call("add", "y"), { code: "result-unknown" });
      assert.deepEqual(await member.call("add"), { result: [6, "add", 2] });
      assert.ok(await member.snapshotFile() === contentOf(calls, 6));
    }
  },

  async "a snapshot that the client can't read or write ends the replica"(start) {
    const restore = { event: "restore", own: 0 };
    const faults: readonly (readonly [(member: MockMember) => void, RegExp])[] = [
      [(member) => member.send({ ...restore, base64: "AA==" }), /binary snapshots/],
      [(member) => member.send({ ...restore, snapshot: { "mpcomm-snapshot": 2 } }), /format 2/],
      [(member) => member.send({ ...restore, snapshot: { "mpcomm-snapshot": 1 } }), /of calls/],
      [(member) => member.send({ ...restore, file: `${member.file}.none` }), /no such file/i],
      [(member) => member.restoreFile("5\n"), /wasn't written by an mpcomm client/],
      [(member) => member.restoreFile(`${JSON.stringify(record([]))}\nraw`), /binary/],
      [(member) => member.send({ event: "snapshot-wanted", file: "/dev/full" }), /no space/i],
    ];
    for (const [cause, reason] of faults) {
      await using member = await start();
      const { text, outcome } = await member.beginCall("add");
      cause(member);
      member.deliverOwn(text);
      assert.deepEqual(await outcome, { code: "other" });
      await member.replica.count("failed", 1);
      assert.match(String(member.replica.events("failed")[0]!.reason), reason);
      await member.replica.complaint(reason);
    }
  },

  async "an unexpected exception in apply is reported, and ends the member"(start) {
    await using member = await start();
    const ended = member.read().then(() => "a line", () => "ended");
    member.deliver("crash");
    member.send({ event: "snapshot-wanted" });
    await member.replica.complaint(/a bug/);
    assert.equal(await ended, "ended");
  },
};

for (const language of LANGUAGES) {
  ioTest(`calls in ${language}`, { ignore: !isInstalled(language) }, async (t) => {
    await using folder = await ProgramFolder.create();
    const command = await prepare(language, folder);
    for (const [name, test] of Object.entries(TESTS)) {
      await t.step(
        name,
        () => test((usesFiles = false) => MockMember.start(command, folder, usesFiles)),
      );
    }
  });
}
