/** A Linux pseudo-terminal. Programs that buffer their output to a pipe flush each line to it. */

import { Buffer } from "node:buffer";
import { constants } from "node:fs";
import { ReadStream } from "node:tty";
import { libc } from "./libc.ts";
import { cString, systemCall } from "./system_call.ts";

const O_CLOEXEC = 0x80000;
const OPEN_FLAGS = constants.O_RDWR | constants.O_NOCTTY | constants.O_NONBLOCK | O_CLOEXEC;

/** The size of `struct termios` and the positions of its fields, in 32-bit words. */
const TERMIOS_WORDS = 16;
const C_IFLAG = 0;
const C_OFLAG = 1;
const C_LFLAG = 3;
const ICANON = 2;
const TCSANOW = 0;
const POLLIN = 1;
const TIOCGPTN = 0x8004_5430n;

/** More than the kernel buffers. It limits `drain` if some process is still writing. */
const MAX_PENDING_BYTES = 2 ** 20;

const WRITE_RETRY_MS = 20;

export class PseudoTerminal {
  /** The device that a program opens. */
  readonly path: string;
  readonly #master: number;
  /** Held open, because after a hang-up the stream might end before it has read everything. */
  readonly #slave: number;
  readonly #stream: ReadStream;
  readonly #onOutput: (bytes: Buffer) => void;
  /** What has been typed, but didn't fit the terminal's buffer yet. */
  #unwritten: Buffer<ArrayBuffer> = Buffer.alloc(0);
  #retryTimer: ReturnType<typeof setTimeout> | undefined;

  /**
   * @param root The path at which this process sees the program's root folder.
   * @throws {Error} if the system has no pseudo-terminal left.
   */
  constructor(root: string, onOutput: (bytes: Buffer) => void, onError: (error: Error) => void) {
    this.#onOutput = onOutput;
    this.#master = openDevice(`${root}/dev/ptmx`);
    systemCall("unlockpt", this.#master);
    const number = new Uint32Array(1);
    systemCall("ioctl", this.#master, TIOCGPTN, number);
    this.path = `/dev/pts/${number[0]}`;
    this.#slave = openDevice(root + this.path);
    disableProcessing(this.#slave);
    this.#stream = new ReadStream(this.#master).on("data", onOutput).on("error", onError);
  }

  /** Types lines, which the kernel truncates to 4,095 bytes each. */
  type(lines: readonly string[]): void {
    const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(""));
    this.#unwritten = Buffer.concat([this.#unwritten, bytes]);
    this.#write();
  }

  /** Uses ppoll(2), because FIONREAD misses a line that the kernel is still passing on. */
  hasUnreadInput(): boolean {
    const request = Int32Array.of(this.#slave, POLLIN);
    const noTimeout = new BigInt64Array(2);
    return this.#unwritten.length > 0 || libc("ppoll")(request, 1n, noTimeout, null) !== 0;
  }

  /** Passes on the output that has been written so far. */
  drain(): void {
    if (this.#stream.destroyed) return;
    const buffer = Buffer.alloc(MAX_PENDING_BYTES);
    let length = 0;
    for (;;) {
      const room = buffer.subarray(length);
      const count = Number(libc("read")(this.#master, room, BigInt(room.length)));
      if (count <= 0) break;
      length += count;
    }
    if (length > 0) this.#onOutput(buffer.subarray(0, length));
  }

  close(): void {
    clearTimeout(this.#retryTimer);
    this.drain();
    this.#stream.destroy();
    libc("close")(this.#slave);
  }

  /** Not with the stream, which stalls once the terminal's buffer has been full (Deno 2.9). */
  #write(): void {
    clearTimeout(this.#retryTimer);
    const bytes = this.#unwritten;
    if (bytes.length === 0 || this.#stream.destroyed) return;
    const count = Number(libc("write")(this.#master, bytes, BigInt(bytes.length)));
    this.#unwritten = bytes.subarray(Math.max(0, count));
    this.#retryTimer = setTimeout(() => this.#write(), WRITE_RETRY_MS);
  }
}

/** Not with `node:fs`, which would close the descriptor again after the stream has (Deno 2.9). */
function openDevice(path: string): number {
  try {
    return systemCall("open", cString(path), OPEN_FLAGS);
  } catch (cause) {
    const { message } = cause as Error;
    const advice = message.endsWith("Too many open files") ? " (raise ulimit -n)" : "";
    throw new Error(`Cannot open a pseudo-terminal: ${message}${advice}`, { cause });
  }
}

/** Turns off echo, signals and translation. A read still returns one line, as if it were typed. */
function disableProcessing(fd: number): void {
  const termios = new Uint32Array(TERMIOS_WORDS);
  systemCall("tcgetattr", fd, termios);
  termios[C_IFLAG] = 0;
  termios[C_OFLAG] = 0;
  termios[C_LFLAG] = ICANON;
  systemCall("tcsetattr", fd, TCSANOW, termios);
}
