/**
 * Connections that are sealed with a secret: a handshake, then records of what is written, each with its
 * length in two bytes, as the Noise framework has it.
 *
 * @module
 */

import { TAG_BYTES } from "../wire/sealing/aead.ts";
import { DatagramSeal, SESSION_BYTES } from "../wire/sealing/datagram_seal.ts";
import { type ConnectionKeys, HANDSHAKE_BYTES, Initiator, respond } from "../wire/sealing/noise.ts";
import {
  MAX_RECORD_TEXT_BYTES,
  RECORD_HEADER_BYTES,
  recordLength,
  RecordSeal,
} from "../wire/sealing/record_seal.ts";
import { connectionKey } from "../wire/sealing/secret.ts";
import { FrameReader } from "../wire/framing.ts";
import { SEALED_PROLOGUE } from "../wire/sealing/envelope.ts";
import { decodeValue } from "../wire/msgpack.ts";
import { text } from "../wire/validation.ts";
import { ClosedInHandshake, NotLetIn, reasonThere, type Refusal, type Seal } from "./door.ts";
import type { ByteStream } from "./tcp_connection.ts";

/** Each side begins with this, and mixes it into the handshake. */
const PROLOGUE = new TextEncoder().encode(SEALED_PROLOGUE);

const GREETING_BYTES = PROLOGUE.length + HANDSHAKE_BYTES;

const NOTHING: Uint8Array = new Uint8Array(0);

/** What a process does with the secret of its group, which has 32 bytes. */
export function sealWith(secret: Uint8Array): Seal {
  const key = connectionKey(secret);
  return {
    datagrams: (send) =>
      new DatagramSeal({
        secret,
        send,
        session: crypto.getRandomValues(new Uint8Array(SESSION_BYTES)),
        keyOf: ({ hostname, port }) => `${hostname} ${port}`,
      }),
    connect: (stream, onChanged) => connect(stream, key, onChanged),
    accept: (stream, onChanged) => accept(stream, key, onChanged),
  };
}

async function connect(
  stream: ByteStream,
  key: Uint8Array,
  onChanged: () => void,
): Promise<ByteStream> {
  const initiator = new Initiator(key, { prologue: PROLOGUE });
  await writeAll(stream, joined(PROLOGUE, initiator.question));
  const answer = await readGreeting(stream);
  if (answer === null) throw new ClosedInHandshake("it may have no secret, or be about to end");
  if (!beginsSealed(answer)) throw new NotLetIn(refusalIn(answer));
  if (answer.length < GREETING_BYTES) throw new Error("it closed the connection too early");
  const keys = initiator.finish(answer.subarray(PROLOGUE.length, GREETING_BYTES));
  if (keys === null) throw new NotLetIn(reasonThere("foreign")!);
  const sealed = new SealedStream(stream, keys, {
    begun: answer.subarray(GREETING_BYTES),
    onChanged,
  });
  // The other side waits for a record: a stranger could have repeated the question.
  await sealed.write(NOTHING);
  return sealed;
}

async function accept(
  stream: ByteStream,
  key: Uint8Array,
  onChanged: () => void,
): Promise<ByteStream | Refusal | null> {
  const question = await readGreeting(stream);
  if (question === null) return null;
  if (!beginsSealed(question)) return "open";
  if (question.length < GREETING_BYTES) return null;
  const answer = respond(key, question.subarray(PROLOGUE.length, GREETING_BYTES), {
    prologue: PROLOGUE,
  });
  if (answer === null) return "foreign";
  await writeAll(stream, joined(PROLOGUE, answer.message));
  const begun = question.subarray(GREETING_BYTES);
  const sealed = new SealedStream(stream, answer.keys, { begun, onChanged });
  return await sealed.hasBegun() ? sealed : "repeated";
}

/** The first bytes from the other side: a whole greeting and perhaps more, or whatever else it says. Null if
 * it closes the connection without a word. */
async function readGreeting(stream: ByteStream): Promise<Uint8Array | null> {
  // More than a greeting: a connection that is closed with something unread loses the answer, too.
  const bytes = new Uint8Array(4096);
  let length = 0;
  do {
    const count = await stream.read(bytes.subarray(length));
    if (count === null) return length === 0 ? null : bytes.subarray(0, length);
    length += count;
  } while (length < GREETING_BYTES && beginsSealed(bytes.subarray(0, length)));
  return bytes.subarray(0, length);
}

function beginsSealed(bytes: Uint8Array): boolean {
  return bytes.subarray(0, PROLOGUE.length).every((byte, i) => byte === PROLOGUE[i]);
}

/** Why the other side refuses this one, as it says in a frame that isn't sealed. */
function refusalIn(bytes: Uint8Array): string {
  try {
    const reader = new FrameReader();
    reader.push(bytes);
    return text(1, 200)((decodeValue(reader.read()!) as { reason: unknown }).reason, "reason");
  } catch {
    return "it doesn't answer like mpcomm";
  }
}

interface SealedStreamOptions {
  /** What has come behind the handshake. */
  readonly begun: Uint8Array;
  /** Called when somebody else has written into the connection. */
  readonly onChanged: () => void;
}

/** One end of a sealed connection. */
class SealedStream implements ByteStream {
  readonly localAddr: Deno.NetAddr;
  readonly remoteAddr: Deno.NetAddr;
  readonly #stream: ByteStream;
  readonly #seal: RecordSeal;
  /** What came and isn't opened yet is `#buffer[#start .. #end)`. */
  #buffer = new Uint8Array(4096);
  #start = 0;
  #end = 0;
  /** What is open and not read yet. */
  #text = NOTHING;
  readonly #onChanged: () => void;

  constructor(stream: ByteStream, keys: ConnectionKeys, { begun, onChanged }: SealedStreamOptions) {
    this.#onChanged = onChanged;
    this.#buffer.set(begun);
    this.#end = begun.length;
    this.#stream = stream;
    this.#seal = new RecordSeal(keys);
    this.localAddr = stream.localAddr;
    this.remoteAddr = stream.remoteAddr;
  }

  /** Writes as much as fits into one record, and returns how much that is. */
  async write(bytes: Uint8Array): Promise<number> {
    const text = bytes.subarray(0, MAX_RECORD_TEXT_BYTES);
    await writeAll(this.#stream, this.#seal.seal(text));
    return text.length;
  }

  /** @throws {Error} if somebody else has written into the connection. */
  async read(target: Uint8Array): Promise<number | null> {
    while (this.#text.length === 0) {
      if (!this.#openNext() && !await this.#readMore()) return null;
    }
    let length = 0;
    do {
      const part = this.#text.subarray(0, target.length - length);
      target.set(part, length);
      length += part.length;
      this.#text = this.#text.subarray(part.length);
    } while (this.#text.length === 0 && length < target.length && this.#openNext());
    return length;
  }

  close(): void {
    this.#stream.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  setKeepAlive(keepAlive?: boolean): void {
    this.#stream.setKeepAlive(keepAlive);
  }

  setNoDelay(noDelay?: boolean): void {
    this.#stream.setNoDelay(noDelay);
  }

  /** Waits for the first record, which proves that the other side has the secret and is there now. Returns
   * whether it comes. */
  async hasBegun(): Promise<boolean> {
    while (!this.#openNext()) {
      if (!await this.#readMore()) return false;
    }
    return true;
  }

  /** Opens the next record, which may be empty, if all of it is here. */
  #openNext(): boolean {
    const end = this.#start + RECORD_HEADER_BYTES + this.#nextLength();
    if (end > this.#end) return false;
    const text = this.#seal.open(this.#buffer.subarray(this.#start + RECORD_HEADER_BYTES, end));
    if (text === null) {
      this.#onChanged();
      throw new Error("somebody else has written into it");
    }
    this.#start = end;
    this.#text = text;
    return true;
  }

  /** Returns false if there is no more. */
  async #readMore(): Promise<boolean> {
    this.#makeRoom();
    const count = await this.#stream.read(this.#buffer.subarray(this.#end));
    if (count === null && this.#start < this.#end) throw new Error("it was cut off");
    this.#end += count ?? 0;
    return count !== null;
  }

  /** As far as it is known. */
  #nextLength(): number {
    const isKnown = this.#end - this.#start >= RECORD_HEADER_BYTES;
    return isKnown ? recordLength(this.#buffer, this.#start) : TAG_BYTES;
  }

  /** Lets the rest of the next record in, and more, if it isn't a small one. */
  #makeRoom(): void {
    const needed = RECORD_HEADER_BYTES + this.#nextLength();
    const rest = this.#buffer.subarray(this.#start, this.#end);
    const buffer = needed > this.#buffer.length
      ? new Uint8Array(Math.max(needed, 64 * 1024))
      : this.#buffer;
    buffer.set(rest);
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = rest.length;
  }
}

async function writeAll(stream: ByteStream, bytes: Uint8Array): Promise<void> {
  for (let written = 0; written < bytes.length;) {
    written += await stream.write(bytes.subarray(written));
  }
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  const all = new Uint8Array(first.length + second.length);
  all.set(first);
  all.set(second, first.length);
  return all;
}
