/**
 * The record layer of an encrypted connection. Each record has a two-byte length prefix, as in the
 * Noise framework (section 3.1).
 */

import { open, sealInto, TAG_BYTES } from "./aead.ts";
import type { ConnectionKeys } from "./noise.ts";

/** The same limit as in TLS, so that a slow link shows progress. */
export const MAX_RECORD_TEXT_BYTES = 16_384;

export const RECORD_HEADER_BYTES = 2;

const EMPTY = new Uint8Array(0);

/**
 * Returns the length of the record at `offset`, without its header. The length is unauthenticated,
 * but it can't exceed 64 KiB.
 */
export function recordLength(bytes: Uint8Array, offset: number): number {
  return bytes[offset]! * 256 + bytes[offset + 1]!;
}

/**
 * Seals and opens the records of one end. Their nonces are counters, so replayed or reordered
 * records are rejected.
 */
export class RecordCipher {
  readonly #keys: ConnectionKeys;
  #sendNonce = 0;
  #receiveNonce = 0;

  constructor(keys: ConnectionKeys) {
    this.#keys = keys;
  }

  /** Returns the next record, with its header. */
  seal(plaintext: Uint8Array): Uint8Array {
    const length = plaintext.length + TAG_BYTES;
    const record = new Uint8Array(RECORD_HEADER_BYTES + length);
    record[0] = length >>> 8;
    record[1] = length;
    const target = record.subarray(RECORD_HEADER_BYTES);
    sealInto(target, this.#keys.sending, this.#sendNonce++, EMPTY, plaintext);
    return record;
  }

  /**
   * Opens a record without its header. Returns null unless it is the peer's next record,
   * unmodified.
   */
  open(record: Uint8Array): Uint8Array | null {
    const plaintext = open(this.#keys.receiving, this.#receiveNonce, EMPTY, record);
    if (plaintext !== null) this.#receiveNonce++;
    return plaintext;
  }
}
