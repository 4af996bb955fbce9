/**
 * The record layer of an encrypted connection. Each record has a two-byte length prefix, as in the
 * Noise framework (section 3.1).
 */

import { open, sealInto, TAG_BYTES } from "./aead.ts";
import type { ConnectionKeys } from "./noise.ts";

/**
 * The maximum plaintext of a record. It is the same as in TLS, so that the receiver sees progress
 * even on a slow link.
 */
export const MAX_RECORD_PLAINTEXT_BYTES = 16_384;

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
 * Seals and opens the records at one end of a connection. The nonces are counters, so replayed or
 * reordered records are rejected.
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
   * Decrypts a record whose header has been removed. Returns null if the record was modified or
   * isn't the peer's next one.
   */
  open(record: Uint8Array): Uint8Array | null {
    const plaintext = open(this.#keys.receiving, this.#receiveNonce, EMPTY, record);
    if (plaintext !== null) this.#receiveNonce++;
    return plaintext;
  }
}
