/**
 * The handshake `Noise_NNpsk0_25519_ChaChaPoly_SHA256` of the Noise Protocol Framework (revision
 * 34). After its two messages, each side knows that the other has the same secret, and they share
 * two keys that no third party can learn, even with that secret.
 *
 * ```ts
 * import { Initiator, respond } from "./noise.ts";
 *
 * const secret = new Uint8Array(32).fill(7);
 * const initiator = new Initiator(secret);
 * const answer = respond(secret, initiator.message)!;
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
  hkdfSync,
  type KeyObject,
} from "node:crypto";
import { KEY_BYTES, open, seal, TAG_BYTES } from "./aead.ts";

const PROTOCOL_NAME = "Noise_NNpsk0_25519_ChaChaPoly_SHA256";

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
  /** Data that is sent encrypted in this side's handshake message. */
  readonly payload?: Uint8Array;
}

export class Initiator {
  readonly #state: HandshakeState;
  readonly #ownKeyPair: KeyPair;
  /** The first handshake message. */
  readonly message: Uint8Array;

  /** @param secret 32 bytes. */
  constructor(secret: Uint8Array, { prologue, ephemeral, payload }: HandshakeOptions = {}) {
    this.#state = new HandshakeState(secret, prologue);
    this.#ownKeyPair = createKeyPair(ephemeral);
    this.#state.mixPublic(this.#ownKeyPair.publicBytes);
    this.message = concat(this.#ownKeyPair.publicBytes, this.#state.seal(payload));
  }

  /** Processes the responder's message. Returns null if the responder doesn't have the secret. */
  finish(reply: Uint8Array): ConnectionKeys | null {
    const peerPublicKey = reply.subarray(0, KEY_BYTES);
    this.#state.mixPublic(peerPublicKey);
    if (!this.#state.agree(this.#ownKeyPair, peerPublicKey)) return null;
    if (!this.#state.verify(reply.subarray(KEY_BYTES))) return null;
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
  const peerPublicKey = firstMessage.subarray(0, KEY_BYTES);
  state.mixPublic(peerPublicKey);
  if (!state.verify(firstMessage.subarray(KEY_BYTES))) return null;
  const ownKeyPair = createKeyPair(ephemeral);
  state.mixPublic(ownKeyPair.publicBytes);
  if (!state.agree(ownKeyPair, peerPublicKey)) return null;
  const message = concat(ownKeyPair.publicBytes, state.seal(payload));
  const [receiving, sending] = state.split();
  return { message, keys: { sending, receiving } };
}

const EMPTY: Uint8Array = new Uint8Array(0);

/**
 * The framework's SymmetricState (section 5.2). Each key seals one message, so the nonce is always
 * 0.
 */
class HandshakeState {
  #hash: Uint8Array = createHash("sha256").update(PROTOCOL_NAME).digest();
  #chainingKey = this.#hash;
  #key = EMPTY;

  constructor(secret: Uint8Array, prologue = EMPTY) {
    this.#mixHash(prologue);
    const [chainingKey, hash, key] = hkdf(this.#chainingKey, secret);
    this.#chainingKey = chainingKey;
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
  agree(ownKeyPair: KeyPair, peerPublicKey: Uint8Array): boolean {
    try {
      const publicKey = createPublicKey({ key: toJwk(peerPublicKey), format: "jwk" });
      this.#mixKey(diffieHellman({ privateKey: ownKeyPair.privateKey, publicKey }));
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
    const isAuthentic = open(this.#key, 0, this.#hash, sealed) !== null;
    this.#mixHash(sealed);
    return isAuthentic;
  }

  /** Returns the sending keys of the initiator and of the responder. */
  split(): [Uint8Array, Uint8Array] {
    const [first, second] = hkdf(this.#chainingKey, EMPTY);
    return [first, second];
  }

  #mixKey(input: Uint8Array): void {
    [this.#chainingKey, this.#key] = hkdf(this.#chainingKey, input);
  }

  #mixHash(data: Uint8Array): void {
    this.#hash = createHash("sha256").update(this.#hash).update(data).digest();
  }
}

/**
 * The framework's HKDF (section 4.3), which is that of RFC 5869 with an empty `info`. It always
 * returns three keys, since a shorter output is a prefix of a longer one.
 */
function hkdf(chainingKey: Uint8Array, input: Uint8Array): [Uint8Array, Uint8Array, Uint8Array] {
  const bytes = new Uint8Array(hkdfSync("sha256", input, chainingKey, EMPTY, 3 * KEY_BYTES));
  const keyAt = (i: number) => bytes.subarray(i * KEY_BYTES, (i + 1) * KEY_BYTES);
  return [keyAt(0), keyAt(1), keyAt(2)];
}

interface KeyPair {
  readonly privateKey: KeyObject;
  readonly publicBytes: Uint8Array;
}

/** The PKCS #8 prefix of an X25519 private key (RFC 8410). */
const PKCS8_PREFIX = Uint8Array.fromHex("302e020100300506032b656e04220420");

function createKeyPair(
  privateBytes: Uint8Array = crypto.getRandomValues(new Uint8Array(KEY_BYTES)),
): KeyPair {
  const key = Buffer.from(concat(PKCS8_PREFIX, privateBytes));
  const privateKey = createPrivateKey({ key, format: "der", type: "pkcs8" });
  const { x } = createPublicKey(privateKey).export({ format: "jwk" });
  return { privateKey, publicBytes: Uint8Array.fromBase64(x!, { alphabet: "base64url" }) };
}

function toJwk(publicBytes: Uint8Array): Record<string, string> {
  const x = publicBytes.toBase64({ alphabet: "base64url", omitPadding: true });
  return { kty: "OKP", crv: "X25519", x };
}

function concat(first: Uint8Array, second: Uint8Array): Uint8Array {
  const joined = new Uint8Array(first.length + second.length);
  joined.set(first);
  joined.set(second, first.length);
  return joined;
}
