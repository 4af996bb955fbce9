/**
 * Lines from a terminal, a pipe or a file, one at a time, with a way to stop waiting.
 *
 * @module
 */

import { Transcoder } from "../../host/text_source.ts";

/** Where bytes come from, such as `Deno.stdin`. */
export interface ByteSource {
  /** Reads some bytes into the buffer; null at the end. */
  read(buffer: Uint8Array): Promise<number | null>;
}

const BUFFER_BYTES = 4096;

/** Decodes bytes that arrive in pieces; without any, at the end. */
export interface StreamDecoder {
  decode(bytes?: Uint8Array, options?: { readonly stream: boolean }): string;
}

/** Turns each byte into the character with that code. */
export const BYTE_DECODER: StreamDecoder = {
  decode: (bytes = new Uint8Array(0)) => Reflect.apply(String.fromCharCode, null, bytes),
};

/** The default maximum of a line in UTF-16 code units; the rest is dropped. It fits a text of 1 MiB
 * after a command, and a few characters more, so that longer texts can be recognized. */
export const LINE_LENGTH_MAX = 2 ** 20 + 16;

/**
 * Reads lines. Input beyond a line is kept for the next one, as is an abandoned read: no input is
 * lost between calls.
 */
export class LineReader {
  readonly #source: ByteSource;
  readonly #decoder: StreamDecoder;
  /** Only a byte order mark means UTF-16 here, since a line may consist of any bytes. */
  readonly #transcoder = new Transcoder("mark");
  readonly #buffer = new Uint8Array(BUFFER_BYTES);
  /** What was read and not yet returned. */
  #rest = "";
  readonly #lengthMax: number;
  /** The line that {@linkcode LineReader.next} is collecting, at most `#lengthMax` long. */
  #line = "";
  #ended = false;
  /** Whether the lines of this input may end in CR alone: so far, it has had no LF. */
  #mayEndInCr: boolean;
  #pending: Promise<number | null> | undefined;

  /** Reads from the source, which nothing else should read. */
  constructor(
    source: ByteSource,
    lengthMax = LINE_LENGTH_MAX,
    decoder: StreamDecoder = new TextDecoder(),
  ) {
    this.#mayEndInCr = decoder !== BYTE_DECODER; // Bytes are passed on as they are.
    this.#source = source;
    this.#decoder = decoder;
    this.#lengthMax = lengthMax;
  }

  /**
   * The next line without its line break, `\n` or `\r\n`; a last line without one counts. In a
   * text without any `\n`, it is `\r`. Calls must not overlap.
   *
   * @returns Null at the end, or when the signal stops the wait; the next call then continues the
   *   unfinished line.
   */
  async next(signal?: AbortSignal): Promise<string | null> {
    for (;;) {
      const end = this.#rest.indexOf("\n");
      this.#collect(end < 0 ? this.#rest : this.#rest.slice(0, end));
      this.#rest = end < 0 ? "" : this.#rest.slice(end + 1);
      if (end >= 0) return this.#take();
      if (this.#ended && this.#mayEndInCr && this.#line.length < this.#lengthMax) {
        this.#mayEndInCr = false;
        this.#rest = this.#line.replaceAll("\r", "\n");
        this.#line = "";
        continue;
      }
      if (this.#ended) return this.#line === "" ? null : this.#take();
      if (!await this.#fill(signal)) return null;
    }
  }

  /** Waits for more input or its end; false if the signal came first. */
  async #fill(signal: AbortSignal | undefined): Promise<boolean> {
    if (signal?.aborted) return false;
    this.#pending ??= this.#source.read(this.#buffer);
    const size = await unlessAborted(this.#pending, signal);
    if (size === undefined) return false;
    this.#pending = undefined;
    if (size === null) {
      this.#ended = true;
      this.#rest += this.#decoder.decode(this.#transcoder.end(), { stream: true }) +
        this.#decoder.decode();
    } else {
      const bytes = this.#transcoder.push(this.#buffer.subarray(0, size));
      this.#rest += this.#decoder.decode(bytes, { stream: true });
    }
    return true;
  }

  #collect(text: string): void {
    this.#line += text.slice(0, this.#lengthMax - this.#line.length);
  }

  #take(): string {
    const line = this.#line.replace(/\r$/, "");
    this.#line = "";
    this.#mayEndInCr = false;
    return line;
  }
}

/** The promise's value, or undefined if the signal comes first. */
export async function unlessAborted<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T | undefined> {
  if (signal === undefined) return await promise;
  const { promise: aborted, resolve } = Promise.withResolvers<undefined>();
  const stop = () => {
    promise.catch(() => {}); // The next reader will get the error.
    resolve(undefined);
  };
  signal.addEventListener("abort", stop, { once: true });
  try {
    return await Promise.race([promise, aborted]);
  } finally {
    signal.removeEventListener("abort", stop);
  }
}
