/**
 * Encrypts and authenticates the datagrams of one socket with the group's secret.
 *
 * Each socket picks a random session ID, derives its key from it (HKDF, RFC 5869), and numbers its
 * datagrams. The key belongs to the sender alone, so a datagram for several members is sealed once.
 * A receiver accepts each number of a session once ({@linkcode ReplayWindow}), and only after the
 * sender has proved its freshness, since an attacker could replay an old session. The proof is a
 * challenge and response in both directions, like the Echo option for groups (RFC 9175):
 *
 * ```text
 * ask      A -> B    I am session A, and this is my datagram 1
 * answer   B -> A    I am session B, I received your 1, and this is my datagram 1
 * confirm  A -> B    I received your 1
 * ```
 *
 * Outgoing datagrams are queued during the handshake. A restarted process has a new session, and
 * sends an `ask` when it hears from a session that it doesn't know.
 */

import { hkdfSync } from "node:crypto";
import type { Millis } from "../../base/process.ts";
import { ByteBlocks } from "../byte_blocks.ts";
import type { Refusal } from "../refusals.ts";
import { KEY_BYTES, open, sealInto, TAG_BYTES } from "./aead.ts";
import { SEALED_MARKER } from "./envelope.ts";
import { ReplayWindow } from "./replay_window.ts";

/** The length of a session ID. */
export const SESSION_BYTES = 12;

/** The types of datagrams. */
const Kind = {
  /** A protocol datagram, for one session or for all. */
  text: 0,
  /** An empty challenge, for any session. */
  ask: 1,
  /** Echoes the number of an `ask`. */
  answer: 2,
  /** Echoes the number of an `answer`. */
  confirm: 3,
} as const;
type Kind = typeof Kind[keyof typeof Kind];

/**
 * The header: the marker byte, the kind, the sender's session, the datagram's number, and the
 * receiver's session.
 */
const NUMBER_BYTES = 6;
const NUMBER_AT = 2 + SESSION_BYTES;
const RECEIVER_AT = NUMBER_AT + NUMBER_BYTES;
const HEADER_BYTES = RECEIVER_AT + SESSION_BYTES;

/** The `info` parameter of the key derivation. */
const PURPOSE = "mpcomm datagrams 1";

/** The receiver's session in a datagram that any session may accept. */
const ANY_SESSION = new Uint8Array(SESSION_BYTES);

/** While an address doesn't answer, the next datagram for it repeats the `ask` after this time. */
const ASK_AGAIN_MS: Millis = 100;

/**
 * Datagrams that wait for a handshake are dropped after this time, or oldest first beyond
 * `MAX_WAITING`.
 */
const WAIT_MS: Millis = 1000;
const MAX_WAITING = 64;

/**
 * Table limits: the first for verified sessions, addresses and pending challenges, the second for
 * unverified sessions, of which an attacker can replay as many as it has recorded.
 */
const MAX_KNOWN = 4096;
const MAX_UNVERIFIED = 512;

/**
 * A token bucket for unknown sessions, because each costs a key derivation and an attacker can send
 * many.
 */
const MAX_TOKENS = 500;
const TOKENS_PER_MS = 5;

/** A later answer may come from a process that has since exited. */
const CHALLENGE_TIMEOUT_MS: Millis = 10_000;

export interface DatagramSealOptions<Address> {
  /** 32 bytes. */
  readonly secret: Uint8Array;
  /** 12 random bytes, unique to this socket. */
  readonly session: Uint8Array;
  /** Returns a unique key for an address. */
  readonly keyOf: (address: Address) => string;
  /** Sends a sealed datagram. */
  readonly send: (datagram: Uint8Array, to: Address) => void;
}

/**
 * The defences against replayed and reflected datagrams. Simulations disable them to plant bugs.
 */
export interface SealRules {
  /** Accept datagrams only from senders that have proved their freshness. */
  readonly verifiesFreshness: boolean;
  /** Reject this socket's own datagrams. */
  readonly rejectsReflections: boolean;
}

/** The production rules. */
export const SEAL_RULES: SealRules = { verifiesFreshness: true, rejectsReflections: true };

/** Another socket's session. */
interface Sender {
  readonly session: Uint8Array;
  readonly key: Uint8Array;
  /** The replay window; null until the session is verified. */
  window: ReplayWindow | null;
  /** The number of its last `ask`, while it has no window. */
  askedWith: number;
}

/** An `ask`, `answer` or `confirm`. */
interface HandshakeMessage<Address> {
  readonly kind: Kind;
  readonly sender: Sender;
  readonly number: number;
  readonly text: Uint8Array;
  readonly from: Address;
}

/** A destination address. */
interface Neighbour<Address> {
  readonly address: Address;
  /** The session at that address; null until the handshake completes. */
  session: Uint8Array | null;
  askAt: Millis;
  waiting: { readonly datagram: Uint8Array; readonly isBroadcast: boolean; readonly at: Millis }[];
}

/** The encryption state of one socket. */
export class DatagramSeal<Address> {
  readonly #options: DatagramSealOptions<Address>;
  readonly #key: Uint8Array;
  readonly #own: string;
  #sent = 0;
  /** Sessions that have proved their freshness, and sessions that may be replays. */
  readonly #verified = new Map<string, Sender>();
  readonly #unverified = new Map<string, Sender>();
  readonly #neighbours = new Map<string, Neighbour<Address>>();
  /** Addresses that we have only received from. */
  readonly #sources = new Map<string, Neighbour<Address>>();
  /**
   * Pending challenges by datagram number. An echo proves that its sender is live and receives at
   * that address.
   */
  readonly #challenges = new Map<number, { readonly to: Address; readonly at: Millis }>();
  /**
   * Caches the ciphertext of broadcasts. It is cleared after each handshake, because a newly
   * verified peer would reject older numbers.
   */
  #sealed = new WeakMap<Uint8Array, Uint8Array>();
  readonly #blocks = new ByteBlocks();
  readonly #rules: SealRules;
  /** The token bucket for unknown sessions. */
  #tokens = MAX_TOKENS;
  #refilledAt: Millis = 0;

  constructor(options: DatagramSealOptions<Address>, rules = SEAL_RULES) {
    this.#rules = rules;
    this.#options = options;
    this.#key = deriveKey(options.secret, options.session);
    this.#own = options.session.toHex();
  }

  /**
   * Seals a datagram for an address. If the session there isn't known yet, returns null and sends
   * the datagram once the handshake completes. Its bytes must not change afterwards.
   *
   * @param isBroadcast Whether the same bytes go to other peers too, so that they are sealed only
   * once.
   */
  seal(datagram: Uint8Array, to: Address, now: Millis, isBroadcast = false): Uint8Array | null {
    const neighbour = this.#getNeighbour(to);
    if (neighbour.session !== null) {
      if (isBroadcast) return this.#sealBroadcast(datagram);
      return this.#seal(Kind.text, neighbour.session, datagram);
    }
    neighbour.waiting.push({ datagram, isBroadcast, at: now });
    if (neighbour.waiting.length > MAX_WAITING) neighbour.waiting.shift();
    this.#ask(neighbour, now);
    return null;
  }

  /**
   * Opens a received datagram. Returns its plaintext, null for a handshake message, or the reason
   * for rejecting it.
   */
  receive(datagram: Uint8Array, from: Address, now: Millis): Uint8Array | null | Refusal {
    if (datagram[0] !== SEALED_MARKER) return "open";
    const kind = datagram[1] as Kind;
    if (datagram.length < HEADER_BYTES + TAG_BYTES || kind > Kind.confirm) return "changed";
    const id = datagram.subarray(2, NUMBER_AT).toHex();
    if (id === this.#own && this.#rules.rejectsReflections) return "returned";
    const known = this.#verified.get(id) ?? this.#unverified.get(id);
    if (known === undefined && !this.#takeToken(now)) return "flood";
    const sender = known ?? newSender(this.#options.secret, datagram.slice(2, NUMBER_AT));
    const number = readNumber(datagram, NUMBER_AT);
    const header = datagram.subarray(0, HEADER_BYTES);
    const text = open(sender.key, number, header, datagram.subarray(HEADER_BYTES));
    if (text === null) return known === undefined ? "foreign" : "changed";
    if (known === undefined) putBounded(this.#unverified, id, sender, MAX_UNVERIFIED);
    if (!this.#rules.verifiesFreshness) sender.window ??= new ReplayWindow(0);

    const isForMe = isAt(header, RECEIVER_AT, this.#options.session) ||
      kind <= Kind.ask && isAt(header, RECEIVER_AT, ANY_SESSION);
    if (kind !== Kind.text) {
      return isForMe && this.#handleHandshake({ kind, sender, number, text, from }, now)
        ? null
        : "repeated";
    }
    if (sender.window === null || !isForMe) {
      if (this.#takeToken(now)) this.#ask(this.#getSource(from), now);
      return "unmet";
    }
    return sender.window.accept(number) ? text : "repeated";
  }

  /** Starts a handshake with an address, unless one was started recently. */
  #ask(neighbour: Neighbour<Address>, now: Millis): void {
    if (now < neighbour.askAt) return;
    neighbour.askAt = now + ASK_AGAIN_MS;
    this.#sendChallenge(this.#seal(Kind.ask, ANY_SESSION, EMPTY), neighbour.address, now);
  }

  /**
   * Handles an `ask`, `answer` or `confirm`, and replies to the first two. Returns whether it was
   * fresh.
   */
  #handleHandshake(
    { kind, sender, number, text, from }: HandshakeMessage<Address>,
    now: Millis,
  ): boolean {
    const isNew = sender.window?.accept(number) ?? number > sender.askedWith;
    if (!isNew) return false;
    const echo = new Uint8Array(NUMBER_BYTES);
    writeNumber(echo, 0, number);
    if (kind === Kind.ask) {
      sender.askedWith = number;
      this.#sendChallenge(this.#seal(Kind.answer, sender.session, echo), from, now);
      return true;
    }
    const asked = text.length === NUMBER_BYTES ? readNumber(text, 0) : 0;
    const challenge = this.#challenges.get(asked);
    this.#challenges.delete(asked);
    if (challenge === undefined || now >= challenge.at + CHALLENGE_TIMEOUT_MS) return false;
    const address = challenge.to;
    if (sender.window === null) {
      sender.window = new ReplayWindow(number);
      const id = sender.session.toHex();
      this.#unverified.delete(id);
      putBounded(this.#verified, id, sender);
    }
    const { send } = this.#options;
    if (kind === Kind.answer) send(this.#seal(Kind.confirm, sender.session, echo), address);
    const neighbour = this.#getNeighbour(address);
    neighbour.session = sender.session;
    this.#sealed = new WeakMap();
    for (const { datagram, isBroadcast, at } of neighbour.waiting.splice(0)) {
      if (now < at + WAIT_MS) send(this.seal(datagram, address, now, isBroadcast)!, address);
    }
    return true;
  }

  /** Sends the datagram that was just sealed, and records its number as a pending challenge. */
  #sendChallenge(datagram: Uint8Array, to: Address, now: Millis): void {
    putBounded(this.#challenges, this.#sent, { to, at: now });
    this.#options.send(datagram, to);
  }

  #seal(kind: Kind, receiver: Uint8Array, text: Uint8Array): Uint8Array {
    const sealed = this.#blocks.take(HEADER_BYTES + text.length + TAG_BYTES);
    sealed[0] = SEALED_MARKER;
    sealed[1] = kind;
    sealed.set(this.#options.session, 2);
    writeNumber(sealed, NUMBER_AT, ++this.#sent);
    sealed.set(receiver, RECEIVER_AT);
    const header = sealed.subarray(0, HEADER_BYTES);
    sealInto(sealed.subarray(HEADER_BYTES), this.#key, this.#sent, header, text);
    return sealed;
  }

  #sealBroadcast(datagram: Uint8Array): Uint8Array {
    let sealed = this.#sealed.get(datagram);
    if (sealed === undefined) {
      sealed = this.#seal(Kind.text, ANY_SESSION, datagram);
      this.#sealed.set(datagram, sealed);
    }
    return sealed;
  }

  #getNeighbour(address: Address): Neighbour<Address> {
    const key = this.#options.keyOf(address);
    let neighbour = this.#neighbours.get(key);
    if (neighbour === undefined) {
      neighbour = newNeighbour(address);
      putBounded(this.#neighbours, key, neighbour);
    }
    return neighbour;
  }

  /**
   * Source addresses can be spoofed, so they get a separate table and can't evict real
   * destinations.
   */
  #getSource(address: Address): Neighbour<Address> {
    const key = this.#options.keyOf(address);
    const known = this.#neighbours.get(key) ?? this.#sources.get(key);
    if (known !== undefined) return known;
    const caller = newNeighbour(address);
    putBounded(this.#sources, key, caller, MAX_UNVERIFIED);
    return caller;
  }

  #takeToken(now: Millis): boolean {
    this.#tokens = Math.min(MAX_TOKENS, this.#tokens + (now - this.#refilledAt) * TOKENS_PER_MS);
    this.#refilledAt = now;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }
}

const EMPTY = new Uint8Array(0);

function newNeighbour<Address>(address: Address): Neighbour<Address> {
  return { address, session: null, askAt: -Infinity, waiting: [] };
}

function newSender(secret: Uint8Array, session: Uint8Array): Sender {
  return { session, key: deriveKey(secret, session), window: null, askedWith: 0 };
}

/** Adds an entry, and evicts the oldest if the map is full. */
function putBounded<K, V>(entries: Map<K, V>, key: K, value: V, max = MAX_KNOWN): void {
  entries.set(key, value);
  if (entries.size > max) entries.delete(entries.keys().next().value!);
}

function deriveKey(secret: Uint8Array, session: Uint8Array): Uint8Array {
  return new Uint8Array(hkdfSync("sha256", secret, session, PURPOSE, KEY_BYTES));
}

/** Little-endian, as in a nonce. */
function writeNumber(bytes: Uint8Array, at: number, number: number): void {
  for (let i = 0, rest = number; i < NUMBER_BYTES; i++, rest = Math.floor(rest / 256)) {
    bytes[at + i] = rest % 256;
  }
}

function isAt(bytes: Uint8Array, at: number, part: Uint8Array): boolean {
  for (let i = 0; i < part.length; i++) {
    if (bytes[at + i] !== part[i]) return false;
  }
  return true;
}

function readNumber(bytes: Uint8Array, at: number): number {
  let number = 0;
  for (let i = at + NUMBER_BYTES - 1; i >= at; i--) number = number * 256 + bytes[i]!;
  return number;
}
