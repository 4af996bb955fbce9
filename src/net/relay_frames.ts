/**
 * Multiplexes the output, messages and files of a lab's remote comparison server onto one ordered
 * byte stream over ssh.
 *
 * A frame is a kind byte, a four-byte big-endian length, and the payload. Anything that shells
 * print before the marker line is skipped.
 */

import { Buffer } from "node:buffer";

/** Frame contents: text for stdout or stderr, a message as JSON, or part of a file. */
export const FRAME_KINDS = ["stdout", "stderr", "message", "data"] as const;

export type FrameKind = (typeof FRAME_KINDS)[number];

export interface Frame {
  readonly kind: FrameKind;
  readonly bytes: Uint8Array;
}

/** The line before the first frame. */
export const RELAY_MARK = "mpcomm relays from here on";

const HEADER_BYTES = 5;
/** Longer payloads are split. */
const PAYLOAD_BYTES_MAX = 65_536;
/** The most that shells may print before the marker. */
const PREAMBLE_BYTES_MAX = 1_048_576;

/** Encodes bytes as one or more consecutive frames. */
export function encodeFrames(kind: FrameKind, bytes: Uint8Array): Uint8Array {
  const count = Math.max(Math.ceil(bytes.length / PAYLOAD_BYTES_MAX), 1);
  const encoded = new Uint8Array(bytes.length + count * HEADER_BYTES);
  const view = new DataView(encoded.buffer);
  let to = 0;
  for (let i = 0; i < count; i++) {
    const part = bytes.subarray(i * PAYLOAD_BYTES_MAX, (i + 1) * PAYLOAD_BYTES_MAX);
    view.setUint8(to, FRAME_KINDS.indexOf(kind) + 1);
    view.setUint32(to + 1, part.length);
    encoded.set(part, to + HEADER_BYTES);
    to += HEADER_BYTES + part.length;
  }
  return encoded;
}

/** Decodes frames from a stream, however it is fragmented. */
export class FrameDecoder {
  #rest: Uint8Array = new Uint8Array();

  /**
   * Consumes a chunk and yields the completed frames.
   *
   * @throws {TypeError} if the data is malformed.
   */
  *push(bytes: Uint8Array): Generator<Frame> {
    let rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    while (rest.length >= HEADER_BYTES) {
      const view = new DataView(rest.buffer, rest.byteOffset);
      const kind = FRAME_KINDS[view.getUint8(0) - 1];
      const end = HEADER_BYTES + view.getUint32(1);
      if (kind === undefined || end > HEADER_BYTES + PAYLOAD_BYTES_MAX) {
        throw new TypeError("Received something that isn't a frame");
      }
      if (rest.length < end) break;
      yield { kind, bytes: rest.subarray(HEADER_BYTES, end) };
      rest = rest.subarray(end);
    }
    this.#rest = rest.slice();
  }

  /** Whether the stream is at a frame boundary. */
  get isAtBoundary(): boolean {
    return this.#rest.length === 0;
  }
}

const MARK = `${RELAY_MARK}\n`;

/**
 * Yields everything after the marker.
 *
 * @throws {TypeError} if the marker doesn't arrive within the preamble limit.
 */
export async function* skipPreamble(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let preamble: Buffer | null = Buffer.alloc(0);
  for await (const bytes of stream) {
    if (preamble === null) {
      yield bytes;
      continue;
    }
    preamble = Buffer.concat([preamble, bytes]);
    const at = preamble.indexOf(MARK);
    if (at < 0 && preamble.length > PREAMBLE_BYTES_MAX) throw new TypeError("No frame arrived");
    if (at < 0) continue;
    yield preamble.subarray(at + MARK.length);
    preamble = null;
  }
}
