/** The frames of mpcomm's protocol, as a parser. */

import { HEADER_BYTES, readFrameLength } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import type { Parser } from "./byte_stream.ts";

/** Hands on what each frame holds. `onChunk` is called after those of one read. */
export function frames(onValue: (value: unknown) => void, onChunk = () => {}): Parser {
  return bodies((bytes, begin, end) => onValue(decodeValue(bytes.slice(begin, end))), onChunk);
}

/** The same without decoding, as the drivers of the other systems read: where each message is. */
export function bodies(
  onBody: (bytes: Uint8Array, begin: number, end: number) => void,
  onChunk: () => void,
): Parser {
  return (bytes) => {
    let used = 0;
    while (used + HEADER_BYTES <= bytes.length) {
      const end = used + HEADER_BYTES + readFrameLength(bytes, used);
      if (end > bytes.length) break;
      onBody(bytes, used + HEADER_BYTES, end);
      used = end;
    }
    if (used > 0) onChunk();
    return used;
  };
}
