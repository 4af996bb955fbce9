/**
 * Multiplexes the output, messages and files of a lab's remote comparison server onto one ordered
 * byte stream over ssh.
 *
 * A frame is a kind byte, a four-byte big-endian length, and the payload. Anything that shells
 * print before the marker line is skipped.
 *
 * With separate stdout and stderr, progress could overtake the result table. `ssh -tt` merges them,
 * but has no end of input. Files travel as they are written, because `--live` can't wait for the
 * end of the run.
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
export const RELAY_MARKER = "mpcomm relays from here on";

const HEADER_BYTES = 5;
/** Longer payloads are split into several frames. */
const MAX_PAYLOAD_BYTES = 65_536;
/** The maximum amount of shell output before the marker. */
const MAX_PREAMBLE_BYTES = 1_048_576;

/** Encodes bytes as one or more consecutive frames. */
export function encodeFrames(kind: FrameKind, bytes: Uint8Array): Uint8Array {
  const frameCount = Math.max(Math.ceil(bytes.length / MAX_PAYLOAD_BYTES), 1);
  const encoded = new Uint8Array(bytes.length + frameCount * HEADER_BYTES);
  const view = new DataView(encoded.buffer);
  let offset = 0;
  for (let i = 0; i < frameCount; i++) {
    const payload = bytes.subarray(i * MAX_PAYLOAD_BYTES, (i + 1) * MAX_PAYLOAD_BYTES);
    view.setUint8(offset, FRAME_KINDS.indexOf(kind) + 1);
    view.setUint32(offset + 1, payload.length);
    encoded.set(payload, offset + HEADER_BYTES);
    offset += HEADER_BYTES + payload.length;
  }
  return encoded;
}

/** Decodes frames from a stream, however it is fragmented. */
export class FrameDecoder {
  #partialFrame: Uint8Array = new Uint8Array();

  /**
   * Consumes a chunk and yields the completed frames.
   *
   * @throws {TypeError} if the data is malformed.
   */
  *push(bytes: Uint8Array): Generator<Frame> {
    let remainingBytes = this.#partialFrame.length === 0
      ? bytes
      : Buffer.concat([this.#partialFrame, bytes]);
    while (remainingBytes.length >= HEADER_BYTES) {
      const view = new DataView(remainingBytes.buffer, remainingBytes.byteOffset);
      const kind = FRAME_KINDS[view.getUint8(0) - 1];
      const end = HEADER_BYTES + view.getUint32(1);
      if (kind === undefined || end > HEADER_BYTES + MAX_PAYLOAD_BYTES) {
        throw new TypeError("Received something that isn't a frame");
      }
      if (remainingBytes.length < end) break;
      yield { kind, bytes: remainingBytes.subarray(HEADER_BYTES, end) };
      remainingBytes = remainingBytes.subarray(end);
    }
    this.#partialFrame = remainingBytes.slice();
  }

  /** Whether the stream is at a frame boundary. */
  get isAtBoundary(): boolean {
    return this.#partialFrame.length === 0;
  }
}

const MARKER_LINE = `${RELAY_MARKER}\n`;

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
    const markerIndex = preamble.indexOf(MARKER_LINE);
    if (markerIndex < 0 && preamble.length > MAX_PREAMBLE_BYTES) {
      throw new TypeError("No frame arrived");
    }
    if (markerIndex < 0) continue;
    yield preamble.subarray(markerIndex + MARKER_LINE.length);
    preamble = null;
  }
}
