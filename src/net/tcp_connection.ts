/**
 * A TCP connection that carries framed msgpack messages.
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
 */

import { type Address, unmapHost } from "../base/address.ts";
import {
  encodeFrame,
  FrameReader,
  HEADER_BYTES,
  MAX_FRAME_BYTES,
  readFrameLength,
} from "../codec/framing.ts";
import { decodeValue } from "../codec/msgpack.ts";
import { TransferDeadline } from "../os/pause.ts";
import type { ByteStream } from "./authenticator.ts";
import { shortReason } from "./tcp_errors.ts";

export type { ByteStream };

export interface ConnectionOptions {
  /**
   * The largest message in either direction.
   *
   * @default {1048576}
   */
  readonly maxFrameBytes?: number;
  /**
   * How long the peer may take to send its whole next message, counted from when we start waiting,
   * and to accept what we send. After that the connection is closed, so a client that stalls or
   * trickles bytes can't hold a connection slot. Traffic extends the deadline enough for links of
   * 64 kbit/s or more. Infinity suits sessions where silence is normal; TCP keepalive then detects
   * a dead machine.
   *
   * @default {Infinity}
   */
  readonly deadlineMs?: number;
  /**
   * The deadline for the peer's first message.
   *
   * @default {deadlineMs}
   */
  readonly firstDeadlineMs?: number;
  /**
   * The limit of the send queue. Exceeding it closes the connection, because the peer isn't
   * reading. Callers that await each `send` never reach it.
   *
   * @default {16777216}
   */
  readonly maxQueuedBytes?: number;
  /** Called with the first message that is decoded, before the caller gets it. */
  readonly onFirstMessage?: (message: unknown) => void;
}

/** The close reason when the peer closes at a message boundary. */
const CLOSED_BY_PEER = "closed by the other side";

/** The frames that were queued while the previous batch was being written. */
interface Batch {
  readonly frames: Uint8Array[];
  bytes: number;
  readonly written: PromiseWithResolvers<boolean>;
}

/**
 * A connection starts with a small read buffer, and switches to the large one once a read fills it.
 */
const INITIAL_READ_BUFFER_BYTES = 4 * 1024;
const READ_BUFFER_BYTES = 64 * 1024;
/**
 * If frames are at least this large on average, writing each separately is cheaper than
 * concatenating them.
 */
const LARGE_FRAME_BYTES = 32 * 1024;
/** How long `finish` waits for the peer to read the queued data. */
const LINGER_MS = 2000;

/**
 * One end of a connection that carries messages.
 *
 * Nothing that the peer does makes a method throw. Instead the connection closes, `receive` returns
 * undefined, `send` returns false, and {@linkcode closeReason} gives the reason.
 */
export class TcpConnection implements AsyncIterable<unknown>, Disposable {
  readonly remote: Address;
  readonly local: Address;
  readonly #conn: ByteStream;
  readonly #maxFrameBytes: number;
  #deadlineMs: number;
  /** The deadline for the next message. */
  #messageDeadlineMs: number;
  readonly #maxQueuedBytes: number;
  readonly #reader: FrameReader;
  #readBuffer = new Uint8Array(INITIAL_READ_BUFFER_BYTES);
  #isReceiving = false;
  #nextBatch: Batch = newBatch();
  /** Bytes that were queued but haven't been fully written yet. */
  #queuedBytes = 0;
  #writeLoop: Promise<void> | undefined;
  #closeReason: string | null = null;
  #onFirstMessage: ((message: unknown) => void) | undefined;
  #hasReceived = false;
  #isMalformed = false;
  #isClosed = false;

  /** Whether the peer may close in the middle of a message without counting as malformed. */
  mayEndInFrame = false;

  /** Takes ownership of an open connection. */
  constructor(conn: ByteStream, options: ConnectionOptions = {}) {
    this.#conn = conn;
    this.#maxFrameBytes = options.maxFrameBytes ?? MAX_FRAME_BYTES;
    this.#deadlineMs = options.deadlineMs ?? Infinity;
    this.#messageDeadlineMs = options.firstDeadlineMs ?? this.#deadlineMs;
    this.#maxQueuedBytes = options.maxQueuedBytes ?? 16 * 1024 * 1024;
    this.#onFirstMessage = options.onFirstMessage;
    this.#reader = new FrameReader(this.#maxFrameBytes);
    this.remote = { host: unmapHost(conn.remoteAddr.hostname), port: conn.remoteAddr.port };
    this.local = { host: unmapHost(conn.localAddr.hostname), port: conn.localAddr.port };
    try {
      conn.setKeepAlive(true);
      conn.setNoDelay(true);
    } catch {
      // The peer has reset the connection; the first read will report it.
    }
  }

  /** Why nothing more will be received; null while the connection is open. */
  get closeReason(): string | null {
    return this.#closeReason;
  }

  /** Whether the peer closed the connection cleanly, without a reset or any other failure. */
  get isClosedByPeer(): boolean {
    return this.#closeReason === CLOSED_BY_PEER;
  }

  /** Whether a complete message has arrived. */
  get hasReceived(): boolean {
    return this.#hasReceived;
  }

  /** The number of bytes that have arrived, and that no `receive` has returned yet. */
  get pendingBytes(): number {
    return this.#reader.pendingBytes;
  }

  /** Whether the peer started an encryption handshake on this unencrypted connection. */
  get isPeerEncrypted(): boolean {
    return !this.#hasReceived && this.#reader.isSealed;
  }

  /** Whether the peer sent an invalid message. */
  get isMalformed(): boolean {
    return this.#isMalformed;
  }

  /**
   * Queues a message. Small messages that are sent in one turn of the event loop go out in one
   * write.
   *
   * @returns A promise that never rejects: true once the operating system has the message, false if
   * the connection closed first.
   * @throws {TypeError} if the message can't be encoded.
   * @throws {RangeError} if it exceeds the frame limit.
   */
  send(message: unknown): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false);
    return this.sendFrame(encodeFrame(message, this.#maxFrameBytes));
  }

  /** Sends an already encoded message, like {@linkcode send}. The bytes must not change. */
  sendFrame(frame: Uint8Array): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false);
    if (this.#queuedBytes > 0 && this.#queuedBytes + frame.length > this.#maxQueuedBytes) {
      this.#closeWith(`it left more than ${this.#maxQueuedBytes} bytes unread`);
      return Promise.resolve(false);
    }
    this.#nextBatch.frames.push(frame);
    this.#nextBatch.bytes += frame.length;
    this.#queuedBytes += frame.length;
    const { written } = this.#nextBatch;
    this.#writeLoop ??= this.#writeBatches();
    return written.promise;
  }

  /**
   * Returns the next decoded message, or undefined once the connection has closed. Byte arrays in
   * the message are views of a buffer that no other message shares.
   *
   * @throws {Error} if a receive is already pending: a connection has one reader.
   */
  async receive(): Promise<unknown> {
    const body = await this.#receiveNext(false);
    return body === undefined ? undefined : this.decode(body);
  }

  /** Like {@linkcode receive}, but returns the message's bytes without decoding them. */
  receiveBody(): Promise<Uint8Array | undefined> {
    return this.#receiveNext(false);
  }

  /**
   * Like {@linkcode receive}, but returns a copy of all complete frames that have arrived, at least
   * one, undecoded and with their headers.
   */
  receiveFrames(): Promise<Uint8Array | undefined> {
    return this.#receiveNext(true);
  }

  /**
   * Decodes a message from this connection. If it is malformed, closes the connection and returns
   * undefined.
   */
  decode(body: Uint8Array): unknown {
    try {
      const message = decodeValue(body);
      this.#onFirstMessage?.(message);
      this.#onFirstMessage = undefined;
      return message;
    } catch (error) {
      this.#failMalformed(error);
      return undefined;
    }
  }

  /**
   * Passes every further message to `onMessage`, undecoded, until the connection closes. The buffer
   * is reused once `onMessage` returns. This is cheaper than `receive` for many small messages.
   *
   * @throws {Error} if a receive is already pending.
   */
  async receiveAll(onMessage: (body: Uint8Array) => void): Promise<void> {
    if (this.#isReceiving) throw new Error("The connection is already being read");
    this.#isReceiving = true;
    try {
      this.#dispatchAll(onMessage);
      while (this.#closeReason === null) {
        // The read is inlined, because an extra promise costs as much as handling a small message.
        const byteCount = await this.#conn.read(this.#readBuffer);
        if (byteCount === null) this.#handleEndOfStream();
        else if (this.#reader.pendingBytes === 0 && this.#isOneFrame(byteCount)) {
          this.#hasReceived = true;
          onMessage(this.#readBuffer.subarray(HEADER_BYTES, byteCount));
        } else {
          this.#handleRead(byteCount);
          this.#dispatchAll(onMessage);
        }
      }
    } catch (error) {
      this.#closeWith(shortReason(error));
    } finally {
      this.#isReceiving = false;
    }
  }

  /**
   * Replaces `deadlineMs`, for sessions in which the peer has promised heartbeats. A pending
   * `receive` keeps its deadline.
   */
  setDeadline(ms: number): void {
    this.#deadlineMs = this.#messageDeadlineMs = ms;
  }

  /** Yields messages until the connection closes. Leaving the loop early doesn't close it. */
  async *[Symbol.asyncIterator](): AsyncGenerator<unknown> {
    for (
      let message = await this.receive();
      message !== undefined;
      message = await this.receive()
    ) {
      yield message;
    }
  }

  /**
   * Closes the connection because the peer sent an invalid or unexpected message. Queued messages,
   * such as an error, are still sent.
   */
  async reject(reason: string): Promise<void> {
    this.#isMalformed = true;
    this.#closeReason ??= reason;
    await this.finish();
  }

  /** Flushes the queue and closes, waiting at most two seconds for the peer to read. */
  async finish(): Promise<void> {
    const timer = setTimeout(() => this.close(), Math.min(LINGER_MS, this.#deadlineMs));
    await this.#writeLoop;
    clearTimeout(timer);
    this.close();
  }

  /** Closes the connection immediately, discarding the queue. */
  close(): void {
    this.#closeWith("closed here");
  }

  [Symbol.dispose](): void {
    this.close();
  }

  async #receiveNext(allFrames: boolean): Promise<Uint8Array | undefined> {
    if (this.#isReceiving) throw new Error("The connection is already being read");
    let bytes = this.#nextFrame(allFrames);
    if (bytes === undefined && this.#closeReason === null) {
      const timeoutMs = this.#messageDeadlineMs;
      const deadline = this.#startDeadline(timeoutMs, "no message came");
      this.#isReceiving = true;
      try {
        while (bytes === undefined && this.#closeReason === null) {
          const byteCount = await this.#conn.read(this.#readBuffer);
          this.#handleRead(byteCount);
          deadline?.extend(byteCount ?? 0);
          bytes = this.#nextFrame(allFrames);
        }
      } catch (error) {
        this.#closeWith(shortReason(error));
      }
      this.#isReceiving = false;
      deadline?.stop();
    }
    this.#messageDeadlineMs = this.#deadlineMs;
    return bytes;
  }

  #dispatchAll(onMessage: (body: Uint8Array) => void): void {
    for (let body = this.#nextFrame(); body !== undefined; body = this.#nextFrame()) {
      onMessage(body);
    }
  }

  /**
   * Whether the bytes read are exactly one frame, which is common if frames are written one at a
   * time.
   */
  #isOneFrame(byteCount: number): boolean {
    const length = byteCount - HEADER_BYTES;
    return length > 0 && length <= this.#maxFrameBytes &&
      readFrameLength(this.#readBuffer) === length;
  }

  /** Returns a buffered frame. Always undefined after {@linkcode reject} or {@linkcode close}. */
  #nextFrame(allFrames = false): Uint8Array | undefined {
    if (this.#isClosed || this.#isMalformed) return undefined;
    try {
      const body = allFrames ? this.#reader.readAll() : this.#reader.read();
      if (body !== undefined) this.#hasReceived = true;
      return body;
    } catch (error) {
      this.#failMalformed(error);
      return undefined;
    }
  }

  #handleRead(byteCount: number | null): void {
    if (byteCount === null) return this.#handleEndOfStream();
    this.#reader.push(this.#readBuffer.subarray(0, byteCount));
    if (byteCount === this.#readBuffer.length && byteCount < READ_BUFFER_BYTES) {
      this.#readBuffer = new Uint8Array(READ_BUFFER_BYTES);
    }
  }

  #handleEndOfStream(): void {
    // The connection is only half closed, so replies can still be sent.
    if (this.#reader.pendingBytes === 0 || this.mayEndInFrame) this.#closeReason ??= CLOSED_BY_PEER;
    else this.#failMalformed(new Error("it ended in the middle of a frame"));
  }

  #failMalformed(error: unknown): void {
    this.#isMalformed = true;
    this.#closeWith(`malformed: ${(error as Error).message}`);
  }

  /** Writes batches until nothing is queued. */
  async #writeBatches(): Promise<void> {
    // Wait, so that all messages sent in this turn of the event loop go into one batch.
    await Promise.resolve();
    while (this.#nextBatch.frames.length > 0 && !this.#isClosed) {
      const batch = this.#nextBatch;
      this.#nextBatch = newBatch();
      let isWritten = true;
      for (const chunk of coalesce(batch)) isWritten &&= await this.#writeAll(chunk);
      this.#queuedBytes -= batch.bytes;
      batch.written.resolve(isWritten);
    }
    // The queue is empty, unless the connection closed.
    this.#nextBatch.written.resolve(false);
    this.#nextBatch = newBatch();
    this.#writeLoop = undefined;
  }

  async #writeAll(bytes: Uint8Array): Promise<boolean> {
    const deadline = this.#startDeadline(this.#deadlineMs, "it read nothing");
    try {
      for (let written = 0; written < bytes.length;) {
        const byteCount = await this.#conn.write(written === 0 ? bytes : bytes.subarray(written));
        deadline?.extend(byteCount);
        written += byteCount;
      }
      return true;
    } catch (error) {
      this.#closeWith(shortReason(error));
      return false;
    } finally {
      deadline?.stop();
    }
  }

  #startDeadline(timeoutMs: number, timeoutReason: string): TransferDeadline | null {
    if (timeoutMs === Infinity) return null;
    return new TransferDeadline(
      timeoutMs,
      () => this.#closeWith(`${timeoutReason} within ${timeoutMs} ms`),
    );
  }

  #closeWith(reason: string): void {
    this.#closeReason ??= reason;
    if (this.#isClosed) return;
    this.#isClosed = true;
    try {
      this.#conn.close();
    } catch (error) {
      // A server may have closed the socket at the moment when its handshake completed.
      if (!(error instanceof Deno.errors.BadResource)) throw error;
    }
  }
}

function newBatch(): Batch {
  return { frames: [], bytes: 0, written: Promise.withResolvers() };
}

/** Returns the buffers to write, with small frames concatenated. */
function coalesce({ frames, bytes }: Batch): readonly Uint8Array[] {
  if (frames.length === 1 || bytes >= LARGE_FRAME_BYTES * frames.length) return frames;
  const joined = new Uint8Array(bytes);
  let offset = 0;
  for (const frame of frames) {
    joined.set(frame, offset);
    offset += frame.length;
  }
  return [joined];
}
