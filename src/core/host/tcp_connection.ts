/**
 * Messages over a TCP connection: frames out in order, decoded values in.
 *
 * ```ts
 * import { TcpServer } from "./tcp_server.ts";
 * import { connectTcp } from "./tcp_client.ts";
 *
 * const server = await TcpServer.listen({ host: "127.0.0.1", port: 0 }, async (connection) => {
 *   for await (const message of connection) await connection.send(message);
 * });
 * const client = await connectTcp("echo server", server.address);
 * await client.send({ type: "hello" });
 * console.assert(JSON.stringify(await client.receive()) === '{"type":"hello"}');
 * client.close();
 * await server.close();
 * ```
 *
 * @module
 */

import { type Address, unmapHost } from "../protocol/address.ts";
import {
  encodeFrame,
  FrameReader,
  HEADER_BYTES,
  MAX_FRAME_BYTES,
  readFrameLength,
} from "../wire/framing.ts";
import { decodeValue } from "../wire/msgpack.ts";
import type { ByteStream } from "./door.ts";
import { PacedDeadline } from "./pause.ts";
import { briefly } from "./tcp_errors.ts";

export type { ByteStream };

/** Limits of a connection. */
export interface ConnectionOptions {
  /** The largest message in either direction, in bytes.
   *
   * @default {1048576} */
  readonly maxFrameBytes?: number;
  /** How long the other side may take: to send its whole next message, from when we start waiting,
   * and to accept what we send. Then the connection is closed, so a client that stalls, or sends a
   * byte a minute, doesn't keep its place; lines of 64 kbit/s or more get the time they need.
   * Infinity suits sessions where silence is normal; TCP's own keepalive detects a dead machine.
   *
   * @default {Infinity} */
  readonly deadlineMs?: number;
  /** The same for the other side's first message.
   *
   * @default {deadlineMs} */
  readonly firstDeadlineMs?: number;
  /** How much may be queued. A message beyond it closes the connection: the other side isn't
   * reading. Callers that await each `send` never reach it.
   *
   * @default {16777216} */
  readonly maxQueuedBytes?: number;
}

/** The ending of a connection that the other side closed after a whole message. */
const CLOSED_THERE = "closed by the other side";

/** Everything that was queued while the previous batch was written. */
interface Batch {
  readonly frames: Uint8Array[];
  bytes: number;
  readonly written: PromiseWithResolvers<boolean>;
}

/** A connection that receives more than the first at once gets the second. */
const FIRST_READ_BUFFER_BYTES = 4 * 1024;
const READ_BUFFER_BYTES = 64 * 1024;
/** To join frames of this average size costs more than to write each. */
const LARGE_FRAME_BYTES = 32 * 1024;
/** How long `finish` waits for the other side to read what was sent. */
const LINGER_MS = 2000;

/**
 * One end of a connection that carries messages.
 *
 * Nothing the other side does makes a method throw: the connection ends, `receive` returns
 * undefined, `send` returns false, and {@linkcode ending} says why.
 */
export class TcpConnection implements AsyncIterable<unknown>, Disposable {
  /** The other end. */
  readonly remote: Address;
  /** This end. */
  readonly local: Address;
  readonly #conn: ByteStream;
  readonly #maxFrameBytes: number;
  #deadlineMs: number;
  /** For the next message. */
  #messageDeadlineMs: number;
  readonly #maxQueuedBytes: number;
  readonly #reader: FrameReader;
  #readBuffer = new Uint8Array(FIRST_READ_BUFFER_BYTES);
  #receiving = false;
  #queue: Batch = newBatch();
  /** Everything sent but not yet fully written. */
  #queuedBytes = 0;
  #writing: Promise<void> | undefined;
  #ending: string | null = null;
  #hasSpoken = false;
  #malformed = false;
  #closed = false;

  /** Takes over an open connection. */
  constructor(conn: ByteStream, options: ConnectionOptions = {}) {
    this.#conn = conn;
    this.#maxFrameBytes = options.maxFrameBytes ?? MAX_FRAME_BYTES;
    this.#deadlineMs = options.deadlineMs ?? Infinity;
    this.#messageDeadlineMs = options.firstDeadlineMs ?? this.#deadlineMs;
    this.#maxQueuedBytes = options.maxQueuedBytes ?? 16 * 1024 * 1024;
    this.#reader = new FrameReader(this.#maxFrameBytes);
    this.remote = { host: unmapHost(conn.remoteAddr.hostname), port: conn.remoteAddr.port };
    this.local = { host: unmapHost(conn.localAddr.hostname), port: conn.localAddr.port };
    try {
      conn.setKeepAlive(true);
      conn.setNoDelay(true);
    } catch {
      // The other side has reset the connection; the first read will report it.
    }
  }

  /** Why no more will be received; null while it may. */
  get ending(): string | null {
    return this.#ending;
  }

  /** Whether the other side has closed it: it wasn't reset, and nothing else failed. */
  get isClosedThere(): boolean {
    return this.#ending === CLOSED_THERE;
  }

  /** Whether a whole message has come. */
  get hasSpoken(): boolean {
    return this.#hasSpoken;
  }

  /** Whether the other side has a secret, which this connection isn't sealed with. */
  get isSealedThere(): boolean {
    return !this.#hasSpoken && this.#reader.isSealed;
  }

  /** Whether the other side sent an invalid message. */
  get malformed(): boolean {
    return this.#malformed;
  }

  /**
   * Sends a message after all earlier ones. Small messages that are sent in one turn of the event
   * loop go out in one write.
   *
   * @returns a promise that never rejects: true once the operating system has the message, false if
   *   the connection ended first.
   * @throws {TypeError} if the message can't be encoded.
   * @throws {RangeError} if it exceeds the largest frame.
   */
  send(message: unknown): Promise<boolean> {
    if (this.#closed) return Promise.resolve(false);
    return this.sendFrame(encodeFrame(message, this.#maxFrameBytes));
  }

  /** Sends an already encoded message, like {@linkcode send}. The bytes must not change. */
  sendFrame(frame: Uint8Array): Promise<boolean> {
    if (this.#closed) return Promise.resolve(false);
    if (this.#queuedBytes > 0 && this.#queuedBytes + frame.length > this.#maxQueuedBytes) {
      this.#shut(`it left more than ${this.#maxQueuedBytes} bytes unread`);
      return Promise.resolve(false);
    }
    this.#queue.frames.push(frame);
    this.#queue.bytes += frame.length;
    this.#queuedBytes += frame.length;
    const { written } = this.#queue;
    this.#writing ??= this.#write();
    return written.promise;
  }

  /**
   * The next message, decoded, or undefined if there is none: {@linkcode ending} says why. Binaries
   * in it are views on memory of this message alone.
   *
   * @throws {Error} if a receive is already pending: a connection has one reader.
   */
  async receive(): Promise<unknown> {
    const body = await this.#next(false);
    return body === undefined ? undefined : this.decode(body);
  }

  /** Like {@linkcode receive}, but undecoded. */
  receiveBody(): Promise<Uint8Array | undefined> {
    return this.#next(false);
  }

  /** Like {@linkcode receive}, but all whole frames that have arrived, at least one: undecoded, with
   * their headers, in memory of their own. */
  receiveFrames(): Promise<Uint8Array | undefined> {
    return this.#next(true);
  }

  /** Decodes a message that came here. If that fails, the connection ends, and it is undefined. */
  decode(body: Uint8Array): unknown {
    try {
      return decodeValue(body);
    } catch (error) {
      this.#violate(error);
      return undefined;
    }
  }

  /**
   * Passes every further message to `take`, undecoded, until the connection ends. The bytes are
   * reused once `take` returns. Cheaper than `receive` for many small messages.
   *
   * @throws {Error} as {@linkcode receive}.
   */
  async receiveAll(take: (body: Uint8Array) => void): Promise<void> {
    if (this.#receiving) throw new Error("The connection is already being read");
    this.#receiving = true;
    try {
      this.#takeAll(take);
      while (this.#ending === null) {
        // Inlined: a promise costs as much as a small message.
        const count = await this.#conn.read(this.#readBuffer);
        if (count === null) this.#ended();
        else if (this.#reader.pendingBytes === 0 && this.#isOneFrame(count)) {
          this.#hasSpoken = true;
          take(this.#readBuffer.subarray(HEADER_BYTES, count));
        } else {
          this.#reader.push(this.#readBuffer.subarray(0, count));
          this.#takeAll(take);
        }
      }
    } catch (error) {
      this.#shut(briefly(error));
    } finally {
      this.#receiving = false;
    }
  }

  /** Changes how long the other side may be silent, which `deadlineMs` set, for sessions in which
   * it has promised signs of life. A `receive` that is already waiting keeps its limit. */
  allowSilence(ms: number): void {
    this.#deadlineMs = this.#messageDeadlineMs = ms;
  }

  /** All messages until the connection ends. Leaving the loop early doesn't close it. */
  async *[Symbol.asyncIterator](): AsyncGenerator<unknown> {
    for (
      let message = await this.receive();
      message !== undefined;
      message = await this.receive()
    ) {
      yield message;
    }
  }

  /** Ends the connection because the other side sent an invalid or unexpected message. Anything
   * queued for it, such as an error, is still sent. */
  async reject(reason: string): Promise<void> {
    this.#malformed = true;
    this.#ending ??= reason;
    await this.finish();
  }

  /** Sends what is queued, then closes; after two seconds even if the other side isn't reading. */
  async finish(): Promise<void> {
    const timer = setTimeout(() => this.close(), Math.min(LINGER_MS, this.#deadlineMs));
    await this.#writing;
    clearTimeout(timer);
    this.close();
  }

  /** Closes the connection at once. What is queued is lost. */
  close(): void {
    this.#shut("closed here");
  }

  /** The same as {@linkcode close}. */
  [Symbol.dispose](): void {
    this.close();
  }

  async #next(isAll: boolean): Promise<Uint8Array | undefined> {
    if (this.#receiving) throw new Error("The connection is already being read");
    let bytes = this.#nextFrame(isAll);
    if (bytes === undefined && this.#ending === null) {
      const withinMs = this.#messageDeadlineMs;
      const deadline = this.#deadline(withinMs, "no message came");
      this.#receiving = true;
      try {
        while (bytes === undefined && this.#ending === null) {
          const count = await this.#conn.read(this.#readBuffer);
          this.#take(count);
          deadline?.moved(count ?? 0);
          bytes = this.#nextFrame(isAll);
        }
      } catch (error) {
        this.#shut(briefly(error));
      }
      this.#receiving = false;
      deadline?.stop();
    }
    this.#messageDeadlineMs = this.#deadlineMs;
    return bytes;
  }

  #takeAll(take: (body: Uint8Array) => void): void {
    for (let body = this.#nextFrame(); body !== undefined; body = this.#nextFrame()) take(body);
  }

  /** Whether the bytes read are exactly one frame, as is usual if each is written alone. */
  #isOneFrame(count: number): boolean {
    const length = count - HEADER_BYTES;
    return length > 0 && length <= this.#maxFrameBytes &&
      readFrameLength(this.#readBuffer) === length;
  }

  /** A frame already received. None after {@linkcode reject} and {@linkcode close}. */
  #nextFrame(isAll = false): Uint8Array | undefined {
    if (this.#closed || this.#malformed) return undefined;
    try {
      const body = isAll ? this.#reader.readAll() : this.#reader.read();
      if (body !== undefined) this.#hasSpoken = true;
      return body;
    } catch (error) {
      this.#violate(error);
      return undefined;
    }
  }

  /** Takes what a read has brought. */
  #take(count: number | null): void {
    if (count === null) return this.#ended();
    this.#reader.push(this.#readBuffer.subarray(0, count));
    if (count === FIRST_READ_BUFFER_BYTES) this.#readBuffer = new Uint8Array(READ_BUFFER_BYTES);
  }

  #ended(): void {
    // Only this direction has ended: answers can still be sent.
    if (this.#reader.pendingBytes === 0) this.#ending ??= CLOSED_THERE;
    else this.#violate(new Error("it ended in the middle of a frame"));
  }

  #violate(error: unknown): void {
    this.#malformed = true;
    this.#shut(`malformed: ${(error as Error).message}`);
  }

  /** Writes batches until nothing is queued. */
  async #write(): Promise<void> {
    // Sends in this turn go out together.
    await Promise.resolve();
    while (this.#queue.frames.length > 0 && !this.#closed) {
      const batch = this.#queue;
      this.#queue = newBatch();
      let ok = true;
      for (const chunk of chunksOf(batch)) ok &&= await this.#writeAll(chunk);
      this.#queuedBytes -= batch.bytes;
      batch.written.resolve(ok);
    }
    // The queue is empty, unless the connection closed.
    this.#queue.written.resolve(false);
    this.#queue = newBatch();
    this.#writing = undefined;
  }

  async #writeAll(bytes: Uint8Array): Promise<boolean> {
    const deadline = this.#deadline(this.#deadlineMs, "it read nothing");
    try {
      for (let written = 0; written < bytes.length;) {
        const count = await this.#conn.write(written === 0 ? bytes : bytes.subarray(written));
        deadline?.moved(count);
        written += count;
      }
      return true;
    } catch (error) {
      this.#shut(briefly(error));
      return false;
    } finally {
      deadline?.stop();
    }
  }

  #deadline(withinMs: number, failure: string): PacedDeadline | null {
    if (withinMs === Infinity) return null;
    return new PacedDeadline(withinMs, () => this.#shut(`${failure} within ${withinMs} ms`));
  }

  #shut(reason: string): void {
    this.#ending ??= reason;
    if (this.#closed) return;
    this.#closed = true;
    this.#conn.close();
  }
}

function newBatch(): Batch {
  return { frames: [], bytes: 0, written: Promise.withResolvers() };
}

/** What to pass to each write: small frames are joined. */
function chunksOf({ frames, bytes }: Batch): readonly Uint8Array[] {
  if (frames.length === 1 || bytes >= LARGE_FRAME_BYTES * frames.length) return frames;
  const all = new Uint8Array(bytes);
  let offset = 0;
  for (const frame of frames) {
    all.set(frame, offset);
    offset += frame.length;
  }
  return [all];
}
