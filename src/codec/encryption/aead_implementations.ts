/**
 * Three implementations of ChaCha20-Poly1305 (RFC 8439), which produce the same bytes.
 *
 * - The system's libsodium uses vector instructions, and is the fastest at any size.
 * - libsodium as WebAssembly has no vector instructions, so it only pays for small messages.
 * - `node:crypto` is always available, but each message has a high fixed cost.
 */

import { createCipheriv, createDecipheriv } from "node:crypto";

export const KEY_BYTES = 32;
export const NONCE_BYTES = 12;

/** The overhead of the authentication tag. */
export const TAG_BYTES = 16;

/**
 * The most that WebAssembly accepts, header and plaintext together. Above this size, `node:crypto`
 * is faster.
 */
export const MAX_WASM_BYTES = 3072;

/** The caller must check the lengths of the key, the nonce and the target. */
export interface Aead {
  /** Writes the ciphertext and the tag into `target`. */
  seal(
    target: Uint8Array,
    key: Uint8Array,
    nonce: Uint8Array,
    header: Uint8Array,
    plaintext: Uint8Array,
  ): void;
  /** Writes the plaintext into `target` if the message is authentic, and returns whether it is. */
  open(
    target: Uint8Array,
    key: Uint8Array,
    nonce: Uint8Array,
    header: Uint8Array,
    sealed: Uint8Array,
  ): boolean;
}

const ALGORITHM = "chacha20-poly1305";
const CIPHER_OPTIONS = { authTagLength: TAG_BYTES };

export const NODE_AEAD: Aead = {
  seal(target, key, nonce, header, plaintext) {
    const cipher = createCipheriv(ALGORITHM, key, nonce, CIPHER_OPTIONS);
    cipher.setAAD(header, { plaintextLength: plaintext.length });
    target.set(cipher.update(plaintext));
    cipher.final();
    target.set(cipher.getAuthTag(), plaintext.length);
  },
  open(target, key, nonce, header, sealed) {
    const decipher = createDecipheriv(ALGORITHM, key, nonce, CIPHER_OPTIONS);
    decipher.setAAD(header, { plaintextLength: target.length });
    decipher.setAuthTag(sealed.subarray(target.length));
    const plaintext = decipher.update(sealed.subarray(0, target.length));
    try {
      decipher.final();
    } catch {
      return false;
    }
    target.set(plaintext);
    return true;
  },
};

/** The names of libsodium on Linux, newest first. */
const SODIUM_LIBRARIES = ["libsodium.so.26", "libsodium.so.23"];

const SODIUM_SYMBOLS = {
  init: { name: "sodium_init", parameters: [], result: "i32" },
  // (c, clen_p, m, mlen, ad, adlen, nsec, npub, k)
  encrypt: {
    name: "crypto_aead_chacha20poly1305_ietf_encrypt",
    parameters: [
      "buffer",
      "pointer",
      "buffer",
      "u64",
      "buffer",
      "u64",
      "pointer",
      "buffer",
      "buffer",
    ],
    result: "i32",
  },
  // (m, mlen_p, nsec, c, clen, ad, adlen, npub, k)
  decrypt: {
    name: "crypto_aead_chacha20poly1305_ietf_decrypt",
    parameters: [
      "buffer",
      "pointer",
      "pointer",
      "buffer",
      "u64",
      "buffer",
      "u64",
      "buffer",
      "buffer",
    ],
    result: "i32",
  },
} as const;

/**
 * Returns the system's libsodium, or null if it can't be loaded. Only Linux is searched, because
 * macOS and Windows would also load a library from the working directory.
 */
export function loadSystemSodium(): Aead | null {
  if (Deno.build.os !== "linux") return null;
  for (const library of SODIUM_LIBRARIES) {
    try {
      const { symbols } = Deno.dlopen(library, SODIUM_SYMBOLS);
      if (symbols.init() >= 0) return wrapSystemSodium(symbols);
    } catch {
      // This version isn't installed, or native code isn't permitted.
    }
  }
  return null;
}

function wrapSystemSodium(
  { encrypt, decrypt }: Deno.DynamicLibrary<typeof SODIUM_SYMBOLS>["symbols"],
): Aead {
  return {
    seal(target, key, nonce, header, plaintext) {
      const length = BigInt(plaintext.length);
      encrypt(target, null, plaintext, length, header, BigInt(header.length), null, nonce, key);
    },
    open(target, key, nonce, header, sealed) {
      const length = BigInt(sealed.length);
      const headerLength = BigInt(header.length);
      return decrypt(target, null, null, sealed, length, header, headerLength, nonce, key) === 0;
    },
  };
}

/**
 * The part of the `libsodium` package used here. Its functions have the parameters listed in
 * `SODIUM_SYMBOLS`. Pointers are offsets in the heap, and a length is two numbers, the low half
 * first.
 */
interface SodiumModule {
  readonly HEAPU8: Uint8Array;
  _malloc(sizeBytes: number): number;
  _sodium_init(): number;
  _crypto_aead_chacha20poly1305_ietf_encrypt(...parameters: number[]): number;
  _crypto_aead_chacha20poly1305_ietf_decrypt(...parameters: number[]): number;
}

/** Returns libsodium as WebAssembly, or null if it can't be instantiated. */
export async function loadWasmSodium(): Promise<Aead | null> {
  try {
    const { default: instantiate } = await import("libsodium");
    const getRandomValue = () => crypto.getRandomValues(new Uint32Array(1))[0];
    const sodium: SodiumModule = await instantiate({ getRandomValue });
    return sodium._sodium_init() >= 0 ? wrapWasmSodium(sodium) : null;
  } catch {
    // V8 runs without WebAssembly (`--jitless`), or cannot allocate its memory.
    return null;
  }
}

function wrapWasmSodium(sodium: SodiumModule): Aead {
  const encrypt = sodium._crypto_aead_chacha20poly1305_ietf_encrypt;
  const decrypt = sodium._crypto_aead_chacha20poly1305_ietf_decrypt;
  const keyAt = sodium._malloc(KEY_BYTES);
  const nonceAt = sodium._malloc(NONCE_BYTES);
  const textAt = sodium._malloc(MAX_WASM_BYTES + TAG_BYTES);
  const headerAt = sodium._malloc(MAX_WASM_BYTES);
  // Nothing is allocated after this, so the heap never moves.
  const heap = sodium.HEAPU8;

  function copyIn(key: Uint8Array, nonce: Uint8Array, header: Uint8Array, text: Uint8Array): void {
    heap.set(key, keyAt);
    heap.set(nonce, nonceAt);
    heap.set(header, headerAt);
    heap.set(text, textAt);
  }

  return {
    seal(target, key, nonce, header, plaintext) {
      copyIn(key, nonce, header, plaintext);
      const { length } = plaintext;
      encrypt(textAt, 0, textAt, length, 0, headerAt, header.length, 0, 0, nonceAt, keyAt);
      target.set(heap.subarray(textAt, textAt + target.length));
    },
    open(target, key, nonce, header, sealed) {
      copyIn(key, nonce, header, sealed);
      const { length } = sealed;
      const status = decrypt(
        textAt,
        0,
        0,
        textAt,
        length,
        0,
        headerAt,
        header.length,
        0,
        nonceAt,
        keyAt,
      );
      if (status !== 0) return false;
      target.set(heap.subarray(textAt, textAt + target.length));
      return true;
    },
  };
}
