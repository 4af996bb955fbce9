/**
 * The handshake `Noise_NNpsk0_25519_ChaChaPoly_SHA256` of the Noise Protocol Framework, revision
 * 34. After its two messages, each side knows that the other has the same secret, and they share
 * two keys that no third party can learn, even with that secret.
 *
 * ```ts
 * import { Initiator, respond } from "./noise.ts";
 *
 * const secret = new Uint8Array(32).fill(7);
 * const initiator = new Initiator(secret);
 * const answer = respond(secret, initiator.question)!;
 * const keys = initiator.finish(answer.message)!;
 * console.assert(keys.sending.join() === answer.keys.receiving.join());
 * ```
 */

import { Buffer } from "node:buffer";
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
} from "node:crypto";
import { KEY_BYTES, open, seal, TAG_BYTES } from "./aead.ts";

const NAME = "Noise_NNpsk0_25519_ChaChaPoly_SHA256";

/** The length of each handshake message without a payload. */
export const HANDSHAKE_BYTES = KEY_BYTES + TAG_BYTES;

/** The transport keys of one end. The nonces of both start at 0. */
export interface ConnectionKeys {
  readonly sending: Uint8Array;
  readonly receiving: Uint8Array;
}

/** The handshake's inputs besides the secret. Tests set all of them. */
export interface HandshakeOptions {
  /** Data that both sides must agree on beforehand. */
  readonly prologue?: Uint8Array;
  /** The ephemeral private key; random by default. */
  readonly ephemeral?: Uint8Array;
  /** Encrypted into this side's message. */
  readonly payload?: Uint8Array;
}

export class Initiator {
  readonly #state: HandshakeState;
  readonly #own: KeyPair;
  /** The first handshake message. */
  readonly message: Uint8Array;

  /** @param secret 32 bytes. */
  constructor(secret: Uint8Array, { prologue, ephemeral, payload }: HandshakeOptions = {}) {
    this.#state = new HandshakeState(secret, prologue);
    this.#own = keyPair(ephemeral);
    this.#state.mixPublic(this.#own.publicBytes);
    this.message = concat(this.#own.publicBytes, this.#state.seal(payload));
  }

  /** Processes the responder's message. Returns null if the responder doesn't have the secret. */
  finish(answer: Uint8Array): ConnectionKeys | null {
    const theirs = answer.subarray(0, KEY_BYTES);
    this.#state.mixPublic(theirs);
    if (!this.#state.agree(this.#own, theirs)) return null;
    if (!this.#state.verify(answer.subarray(KEY_BYTES))) return null;
    const [sending, receiving] = this.#state.split();
    return { sending, receiving };
  }
}

/** Responds to the first message. Returns null if the initiator doesn't have the secret. */
export function respond(
  secret: Uint8Array,
  firstMessage: Uint8Array,
  { prologue, ephemeral, payload }: HandshakeOptions = {},
): { readonly message: Uint8Array; readonly keys: ConnectionKeys } | null {
  const state = new HandshakeState(secret, prologue);
  const theirs = firstMessage.subarray(0, KEY_BYTES);
  state.mixPublic(theirs);
  if (!state.verify(firstMessage.subarray(KEY_BYTES))) return null;
  const own = keyPair(ephemeral);
  state.mixPublic(own.publicBytes);
  if (!state.agree(own, theirs)) return null;
  const message = concat(own.publicBytes, state.seal(payload));
  const [receiving, sending] = state.split();
  return { message, keys: { sending, receiving } };
}

const EMPTY: Uint8Array = new Uint8Array(0);

/**
 * The framework's SymmetricState (section 5.2). Each key seals one message, so the nonce is always
 * 0.
 */
class HandshakeState {
  #hash: Uint8Array = createHash("sha256").update(NAME).digest();
  #chain = this.#hash;
  #key = EMPTY;

  constructor(secret: Uint8Array, prologue = EMPTY) {
    this.#mixHash(prologue);
    const [chain, hash, key] = derive(this.#chain, secret);
    this.#chain = chain;
    this.#mixHash(hash);
    this.#key = key;
  }

  /** In PSK mode, ephemeral public keys are mixed into the key as well (section 9.2). */
  mixPublic(publicBytes: Uint8Array): void {
    this.#mixHash(publicBytes);
    this.#mixKey(publicBytes);
  }

  /**
   * Performs Diffie-Hellman. Returns false for an invalid peer key, with which the result would be
   * predictable.
   */
  agree(own: KeyPair, theirs: Uint8Array): boolean {
    try {
      const publicKey = createPublicKey({ key: toJwk(theirs), format: "jwk" });
      this.#mixKey(diffieHellman({ privateKey: own.privateKey, publicKey }));
      return true;
    } catch {
      return false;
    }
  }

  seal(payload = EMPTY): Uint8Array {
    const sealed = seal(this.#key, 0, this.#hash, payload);
    this.#mixHash(sealed);
    return sealed;
  }

  verify(sealed: Uint8Array): boolean {
    const isOpen = open(this.#key, 0, this.#hash, sealed) !== null;
    this.#mixHash(sealed);
    return isOpen;
  }

  /** Returns the sending keys of the initiator and of the responder. */
  split(): [Uint8Array, Uint8Array] {
    const [first, second] = derive(this.#chain, EMPTY);
    return [first, second];
  }

  #mixKey(input: Uint8Array): void {
    [this.#chain, this.#key] = derive(this.#chain, input);
  }

  #mixHash(data: Uint8Array): void {
    this.#hash = createHash("sha256").update(this.#hash).update(data).digest();
  }
}

/**
 * The framework's HKDF (section 4.3), which is that of RFC 5869 with an empty `info`. It always
 * returns three keys, since a shorter output is a prefix of a longer one.
 */
function derive(chain: Uint8Array, input: Uint8Array): [Uint8Array, Uint8Array, Uint8Array] {
  const bytes = new Uint8Array(hkdfSync("sha256", input, chain, EMPTY, 3 * KEY_BYTES));
  const part = (i: number) => bytes.subarray(i * KEY_BYTES, (i + 1) * KEY_BYTES);
  return [part(0), part(1), part(2)];
}

interface KeyPair {
  readonly privateKey: KeyObject;
  readonly publicBytes: Uint8Array;
}

/** The PKCS #8 prefix of an X25519 private key (RFC 8410). */
const PRIVATE_PREFIX = Uint8Array.fromHex("302e020100300506032b656e04220420");

function keyPair(secret?: Uint8Array): KeyPair {
  const privateKey = secret === undefined
    ? generateKeyPairSync("x25519").privateKey
    : createPrivateKey({
      key: Buffer.from(concat(PRIVATE_PREFIX, secret)),
      format: "der",
      type: "pkcs8",
    });
  const { x } = createPublicKey(privateKey).export({ format: "jwk" });
  return { privateKey, publicBytes: Uint8Array.fromBase64(x!, { alphabet: "base64url" }) };
}

function toJwk(publicBytes: Uint8Array): Record<string, string> {
  const x = publicBytes.toBase64({ alphabet: "base64url", omitPadding: true });
  return { kty: "OKP", crv: "X25519", x };
}

function concat(first: Uint8Array, second: Uint8Array): Uint8Array {
  const all = new Uint8Array(first.length + second.length);
  all.set(first);
  all.set(second, first.length);
  return all;
}
