/**
 * Authenticated encryption with ChaCha20-Poly1305 (RFC 8439). As in other AEAD libraries, to seal
 * is to encrypt and to open is to decrypt.
 *
 * ```ts
 * import { open, seal } from "./aead.ts";
 *
 * const key = new Uint8Array(32);
 * const sealed = seal(key, 7, new Uint8Array([1, 2]), new Uint8Array([3]));
 * console.assert(open(key, 7, new Uint8Array([1, 2]), sealed)?.[0] === 3);
 * console.assert(open(key, 8, new Uint8Array([1, 2]), sealed) === null);
 * ```
 *
 * In `node:crypto`, it is several times faster than AES-256-GCM for large datagrams.
 * `@noble/ciphers` is faster for 100 bytes, but hardly helps a running group, and lowers a
 * coordinator's throughput. This module is loaded only with a secret, because `node:crypto` is slow
 * to load.
 */

import { createCipheriv, createDecipheriv } from "node:crypto";

export const KEY_BYTES = 32;

/** The overhead of the authentication tag. */
export const TAG_BYTES = 16;

const ALGORITHM = "chacha20-poly1305";
const CIPHER_OPTIONS = { authTagLength: TAG_BYTES };

/**
 * Encrypts `plaintext` and authenticates it together with `header`.
 *
 * @param counter The nonce, from 0 to 2^53 - 1. It must never be reused with the same key: an
 * attacker who sees two ciphertexts with the same nonce learns about both plaintexts and can forge
 * messages.
 */
export function seal(
  key: Uint8Array,
  counter: number,
  header: Uint8Array,
  plaintext: Uint8Array,
): Uint8Array {
  const sealed = new Uint8Array(plaintext.length + TAG_BYTES);
  sealInto(sealed, key, counter, header, plaintext);
  return sealed;
}

/**
 * Like {@linkcode seal}, but writes into `target`, which must be {@linkcode TAG_BYTES} longer than
 * the plaintext.
 */
export function sealInto(
  target: Uint8Array,
  key: Uint8Array,
  counter: number,
  header: Uint8Array,
  plaintext: Uint8Array,
): void {
  const cipher = createCipheriv(ALGORITHM, key, encodeNonce(counter), CIPHER_OPTIONS);
  cipher.setAAD(header, { plaintextLength: plaintext.length });
  target.set(cipher.update(plaintext));
  cipher.final();
  target.set(cipher.getAuthTag(), plaintext.length);
}

/** Decrypts the result of {@linkcode seal}. Returns null if authentication fails. */
export function open(
  key: Uint8Array,
  counter: number,
  header: Uint8Array,
  sealed: Uint8Array,
): Uint8Array | null {
  const plaintextLength = sealed.length - TAG_BYTES;
  if (plaintextLength < 0) return null;
  const decipher = createDecipheriv(ALGORITHM, key, encodeNonce(counter), CIPHER_OPTIONS);
  decipher.setAAD(header, { plaintextLength });
  decipher.setAuthTag(sealed.subarray(plaintextLength));
  const plaintext = decipher.update(sealed.subarray(0, plaintextLength));
  try {
    decipher.final();
  } catch {
    return null;
  }
  return new Uint8Array(plaintext.buffer, plaintext.byteOffset, plaintext.length);
}

/**
 * The nonce format of the Noise framework (section 12.3): four zero bytes, then a 64-bit
 * little-endian counter.
 */
function encodeNonce(counter: number): Uint8Array {
  const nonce = new Uint8Array(12);
  const view = new DataView(nonce.buffer);
  view.setUint32(4, counter >>> 0, true);
  view.setUint32(8, Math.floor(counter / 2 ** 32), true);
  return nonce;
}
