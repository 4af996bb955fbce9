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
 *
 * Pairwise keys would encrypt a multicast once per member, timestamps would need synchronized
 * clocks, and rings, chats and gossip have no run number to derive a key from. Members have no
 * individual keys, so an attacker can divert one member's traffic to another: a unicast names its
 * recipient, and so must any message that grants a right.
 */

import { hkdfSync } from "node:crypto";
import type { Millis } from "../../base/process.ts";
import { BumpAllocator } from "../../base/bump_allocator.ts";
import type { Refusal } from "../refusals.ts";
import { KEY_BYTES, openInto, sealInto, TAG_BYTES } from "./aead.ts";
import { SEALED_MARKER } from "./envelope.ts";
import { ReplayWindow } from "./replay_window.ts";

/** The length of a session ID. */
export const SESSION_BYTES = 12;

/** The kinds of datagrams. The numbers are part of the wire format. */
const DatagramKind = {
  /** An encrypted datagram of the protocol above, addressed to one session or to all. */
  text: 0,
  /** The first handshake message: a challenge without a payload, which any session may accept. */
  ask: 1,
  /** The reply to an `ask`, which echoes its sequence number. It is also a challenge in return. */
  answer: 2,
  /** The reply to an `answer`, which echoes its sequence number. */
  confirm: 3,
} as const;
type DatagramKind = typeof DatagramKind[keyof typeof DatagramKind];

/**
 * The header: the marker byte, the kind, the sender's session, the sequence number, and the
 * receiver's session.
 */
const SEQ_BYTES = 6;
const SENDER_OFFSET = 2;
const SEQ_OFFSET = SENDER_OFFSET + SESSION_BYTES;
const RECEIVER_OFFSET = SEQ_OFFSET + SEQ_BYTES;
const HEADER_BYTES = RECEIVER_OFFSET + SESSION_BYTES;

const HKDF_INFO = "mpcomm datagrams 1";

/** The receiver's session in a datagram that any session may accept. */
const ANY_SESSION = new Uint8Array(SESSION_BYTES);

/** The minimum interval between two `ask`s to an address that doesn't reply. */
const ASK_RETRY_MS: Millis = 100;

/**
 * Datagrams that wait for a handshake are dropped after this time. If more than
 * `MAX_QUEUED_DATAGRAMS` are waiting, the oldest is dropped.
 */
const QUEUE_TIMEOUT_MS: Millis = 1000;
const MAX_QUEUED_DATAGRAMS = 64;

/**
 * Table limits. Unverified sessions have their own, smaller table, because an attacker can replay
 * as many sessions as it has recorded.
 */
const MAX_TABLE_ENTRIES = 4096;
const MAX_UNVERIFIED_ENTRIES = 512;

/**
 * The size of the token bucket that rate-limits unverified sessions. An attacker can make up many,
 * each of which costs a key derivation, or replay their `ask`s, each of which costs an `answer` and
 * an entry in the table of challenges.
 */
const MAX_TOKENS = 500;
const TOKENS_PER_MS = 5;

/** A reply to a challenge is ignored after this time, because its sender may have exited since. */
const CHALLENGE_TIMEOUT_MS: Millis = 10_000;

export interface DatagramCipherOptions<Address> {
  /** 32 bytes. */
  readonly secret: Uint8Array;
  /** The session ID: 12 random bytes, unique to this socket. */
  readonly session: Uint8Array;
  /** Returns a unique key for an address. */
  readonly addressKey: (address: Address) => string;
  /** Sends a sealed datagram. */
  readonly send: (datagram: Uint8Array, to: Address) => void;
}

/** Defences against replayed and reflected datagrams. Simulations disable them to plant bugs. */
export interface ReplayDefences {
  /** Accept datagrams only from senders that have proved their freshness. */
  readonly verifiesFreshness: boolean;
  /** Reject this socket's own datagrams. */
  readonly rejectsReflections: boolean;
}

export const ALL_REPLAY_DEFENCES: ReplayDefences = {
  verifiesFreshness: true,
  rejectsReflections: true,
};

/** Another socket's session. */
interface PeerSession {
  readonly session: Uint8Array;
  readonly key: Uint8Array;
  /** The replay window; null until the session is verified. */
  window: ReplayWindow | null;
  /** The sequence number of the peer's last `ask`; detects replays while there is no window. */
  lastAskSeq: number;
  /** When a datagram of this session was last accepted. */
  heardAt: Millis;
}

/** An `ask`, `answer` or `confirm`. */
interface HandshakeMessage<Address> {
  readonly kind: DatagramKind;
  readonly sender: PeerSession;
  readonly seq: number;
  readonly payload: Uint8Array;
  readonly from: Address;
}

interface Destination<Address> {
  readonly address: Address;
  /** The session at that address; null until the handshake completes. */
  session: Uint8Array | null;
  nextAskAt: Millis;
  queue: { readonly datagram: Uint8Array; readonly isBroadcast: boolean; readonly at: Millis }[];
}

/** The encryption state of one socket. */
export class DatagramCipher<Address> {
  readonly #options: DatagramCipherOptions<Address>;
  readonly #key: Uint8Array;
  #lastSeq = 0;
  /** Sessions that have proved their freshness, and sessions that may be replays. */
  readonly #verifiedSessions = new Map<string, PeerSession>();
  readonly #unverifiedSessions = new Map<string, PeerSession>();
  /**
   * The verified session that sent the last datagram, which saves a lookup during a burst.
   * Invariant: it is in `#verifiedSessions`.
   */
  #lastSender: PeerSession | undefined;
  readonly #destinations = new Map<string, Destination<Address>>();
  /** Addresses that this socket has received from, but that aren't destinations. */
  readonly #sources = new Map<string, Destination<Address>>();
  /**
   * Pending challenges by sequence number. A reply that echoes the number proves that the peer is
   * alive and receives datagrams at the challenged address.
   */
  readonly #challenges = new Map<number, { readonly to: Address; readonly at: Millis }>();
  /**
   * The last broadcast and its ciphertext. It is cleared after each handshake, because a newly
   * verified peer would reject older sequence numbers.
   */
  #lastBroadcast: { readonly plaintext: Uint8Array; readonly sealed: Uint8Array } | null = null;
  readonly #allocator = new BumpAllocator();
  readonly #defences: ReplayDefences;
  /** The token bucket for unknown sessions. */
  #tokens = MAX_TOKENS;
  #refilledAt: Millis = 0;

  constructor(options: DatagramCipherOptions<Address>, defences = ALL_REPLAY_DEFENCES) {
    this.#defences = defences;
    this.#options = options;
    this.#key = deriveKey(options.secret, options.session);
  }

  /**
   * Seals a datagram for an address. If the session at that address isn't known yet, returns null
   * and sends the datagram once the handshake completes. The bytes may be reused afterwards.
   *
   * @param isBroadcast Whether the same bytes go to other peers too. If so, consecutive calls with
   * this datagram seal it only once.
   */
  seal(datagram: Uint8Array, to: Address, now: Millis, isBroadcast = false): Uint8Array | null {
    const destination = this.#getDestination(to);
    if (destination.session !== null) {
      if (isBroadcast) return this.#sealBroadcast(datagram);
      return this.#seal(DatagramKind.text, destination.session, datagram);
    }
    destination.queue.push({ datagram: new Uint8Array(datagram), isBroadcast, at: now });
    if (destination.queue.length > MAX_QUEUED_DATAGRAMS) destination.queue.shift();
    this.#startHandshake(destination, now);
    return null;
  }

  /**
   * Opens a received datagram. Returns its plaintext, null for a handshake message, or the reason
   * for rejecting it.
   */
  receive(datagram: Uint8Array, from: Address, now: Millis): Uint8Array | null | Refusal {
    if (datagram[0] !== SEALED_MARKER) return "open";
    const kind = datagram[1] as DatagramKind;
    if (datagram.length < HEADER_BYTES + TAG_BYTES || kind > DatagramKind.confirm) return "changed";
    const isOwn = matchesAt(datagram, SENDER_OFFSET, this.#options.session);
    if (isOwn && this.#defences.rejectsReflections) return "returned";
    const knownSession = this.#findSender(datagram);
    const needsToken = knownSession === undefined ||
      knownSession.window === null && kind === DatagramKind.ask;
    if (needsToken && !this.#takeToken(now)) return "flood";
    const sender = knownSession ??
      newPeerSession(this.#options.secret, datagram.slice(SENDER_OFFSET, SEQ_OFFSET));
    const seq = readSeq(datagram, SEQ_OFFSET);
    const header = datagram.subarray(0, HEADER_BYTES);
    const sealed = datagram.subarray(HEADER_BYTES);
    const plaintext = this.#allocator.allocate(sealed.length - TAG_BYTES);
    if (!openInto(plaintext, sender.key, seq, header, sealed)) {
      return knownSession === undefined ? "foreign" : "changed";
    }
    if (knownSession === undefined) {
      putBounded(this.#unverifiedSessions, sender.session.toHex(), sender, MAX_UNVERIFIED_ENTRIES);
    }
    if (!this.#defences.verifiesFreshness) sender.window ??= new ReplayWindow(0);

    const isForMe = matchesAt(header, RECEIVER_OFFSET, this.#options.session) ||
      kind <= DatagramKind.ask && matchesAt(header, RECEIVER_OFFSET, ANY_SESSION);
    if (kind !== DatagramKind.text) {
      return isForMe &&
          this.#handleHandshake({ kind, sender, seq, payload: plaintext, from }, now)
        ? null
        : "repeated";
    }
    if (sender.window === null || !isForMe) {
      if (this.#takeToken(now)) this.#startHandshake(this.#getSource(from), now);
      return "unmet";
    }
    if (!sender.window.accept(seq)) return "repeated";
    sender.heardAt = now;
    return plaintext;
  }

  /** Returns the session that a datagram names as its sender, if that session is known. */
  #findSender(datagram: Uint8Array): PeerSession | undefined {
    const last = this.#lastSender;
    if (last !== undefined && matchesAt(datagram, SENDER_OFFSET, last.session)) return last;
    const sessionHex = datagram.subarray(SENDER_OFFSET, SEQ_OFFSET).toHex();
    this.#lastSender = this.#verifiedSessions.get(sessionHex);
    return this.#lastSender ?? this.#unverifiedSessions.get(sessionHex);
  }

  /** Starts a handshake with an address, unless one was started recently. */
  #startHandshake(destination: Destination<Address>, now: Millis): void {
    if (now < destination.nextAskAt) return;
    destination.nextAskAt = now + ASK_RETRY_MS;
    this.#sendChallenge(this.#seal(DatagramKind.ask, ANY_SESSION, EMPTY), destination.address, now);
  }

  /**
   * Handles an `ask`, `answer` or `confirm`, and replies to the first two. Returns whether the
   * message was fresh, rather than a replay.
   */
  #handleHandshake(
    { kind, sender, seq, payload, from }: HandshakeMessage<Address>,
    now: Millis,
  ): boolean {
    const isFresh = sender.window?.accept(seq) ?? seq > sender.lastAskSeq;
    if (!isFresh) return false;
    sender.heardAt = now;
    const echo = new Uint8Array(SEQ_BYTES);
    writeSeq(echo, 0, seq);
    if (kind === DatagramKind.ask) {
      sender.lastAskSeq = seq;
      this.#sendChallenge(this.#seal(DatagramKind.answer, sender.session, echo), from, now);
      return true;
    }
    const echoedSeq = payload.length === SEQ_BYTES ? readSeq(payload, 0) : 0;
    const challenge = this.#challenges.get(echoedSeq);
    this.#challenges.delete(echoedSeq);
    if (challenge === undefined || now >= challenge.at + CHALLENGE_TIMEOUT_MS) return false;
    const address = challenge.to;
    if (sender.window === null) {
      sender.window = new ReplayWindow(seq);
      const sessionHex = sender.session.toHex();
      this.#unverifiedSessions.delete(sessionHex);
      if (this.#verifiedSessions.size === MAX_TABLE_ENTRIES) this.#evictIdlestSession();
      this.#verifiedSessions.set(sessionHex, sender);
      this.#lastSender = sender; // The previous one may just have been evicted.
    }
    const { send } = this.#options;
    if (kind === DatagramKind.answer) {
      send(this.#seal(DatagramKind.confirm, sender.session, echo), address);
    }
    const destination = this.#getDestination(address);
    destination.session = sender.session;
    this.#lastBroadcast = null;
    for (const { datagram, isBroadcast, at } of destination.queue.splice(0)) {
      if (now < at + QUEUE_TIMEOUT_MS) {
        send(this.seal(datagram, address, now, isBroadcast)!, address);
      }
    }
    return true;
  }

  /**
   * Evicts the verified session that has been silent for longest. If a session were evicted within
   * `CHALLENGE_TIMEOUT_MS` of its last datagram, a reply that an attacker has held back could verify
   * it again with an empty replay window.
   */
  #evictIdlestSession(): void {
    const idlest = this.#verifiedSessions.values().reduce((a, b) => b.heardAt < a.heardAt ? b : a);
    this.#verifiedSessions.delete(idlest.session.toHex());
  }

  /**
   * Sends the datagram that was just sealed, and records its sequence number as a pending
   * challenge.
   */
  #sendChallenge(datagram: Uint8Array, to: Address, now: Millis): void {
    putBounded(this.#challenges, this.#lastSeq, { to, at: now });
    this.#options.send(datagram, to);
  }

  #seal(kind: DatagramKind, receiverSession: Uint8Array, plaintext: Uint8Array): Uint8Array {
    const sealed = this.#allocator.allocate(HEADER_BYTES + plaintext.length + TAG_BYTES);
    sealed[0] = SEALED_MARKER;
    sealed[1] = kind;
    sealed.set(this.#options.session, SENDER_OFFSET);
    writeSeq(sealed, SEQ_OFFSET, ++this.#lastSeq);
    sealed.set(receiverSession, RECEIVER_OFFSET);
    const header = sealed.subarray(0, HEADER_BYTES);
    sealInto(sealed.subarray(HEADER_BYTES), this.#key, this.#lastSeq, header, plaintext);
    return sealed;
  }

  #sealBroadcast(plaintext: Uint8Array): Uint8Array {
    if (this.#lastBroadcast?.plaintext !== plaintext) {
      const sealed = this.#seal(DatagramKind.text, ANY_SESSION, plaintext);
      this.#lastBroadcast = { plaintext, sealed };
    }
    return this.#lastBroadcast.sealed;
  }

  #getDestination(address: Address): Destination<Address> {
    const key = this.#options.addressKey(address);
    let destination = this.#destinations.get(key);
    if (destination === undefined) {
      destination = newDestination(address);
      putBounded(this.#destinations, key, destination);
    }
    return destination;
  }

  /**
   * Returns the handshake state for a source address. Source addresses can be spoofed, so they get
   * a separate table and can't evict real destinations.
   */
  #getSource(address: Address): Destination<Address> {
    const key = this.#options.addressKey(address);
    const existing = this.#destinations.get(key) ?? this.#sources.get(key);
    if (existing !== undefined) return existing;
    const source = newDestination(address);
    putBounded(this.#sources, key, source, MAX_UNVERIFIED_ENTRIES);
    return source;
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

function newDestination<Address>(address: Address): Destination<Address> {
  return { address, session: null, nextAskAt: -Infinity, queue: [] };
}

function newPeerSession(secret: Uint8Array, session: Uint8Array): PeerSession {
  return { session, key: deriveKey(secret, session), window: null, lastAskSeq: 0, heardAt: 0 };
}

/** Adds an entry, and evicts the oldest if the map is full. */
function putBounded<K, V>(entries: Map<K, V>, key: K, value: V, max = MAX_TABLE_ENTRIES): void {
  entries.set(key, value);
  if (entries.size > max) entries.delete(entries.keys().next().value!);
}

function deriveKey(secret: Uint8Array, session: Uint8Array): Uint8Array {
  return new Uint8Array(hkdfSync("sha256", secret, session, HKDF_INFO, KEY_BYTES));
}

/** Writes a sequence number in little-endian order, as in a nonce. */
function writeSeq(bytes: Uint8Array, offset: number, seq: number): void {
  for (let i = 0, rest = seq; i < SEQ_BYTES; i++, rest = Math.floor(rest / 256)) {
    bytes[offset + i] = rest % 256;
  }
}

function matchesAt(bytes: Uint8Array, at: number, part: Uint8Array): boolean {
  for (let i = 0; i < part.length; i++) {
    if (bytes[at + i] !== part[i]) return false;
  }
  return true;
}

function readSeq(bytes: Uint8Array, offset: number): number {
  let seq = 0;
  for (let i = offset + SEQ_BYTES - 1; i >= offset; i--) seq = seq * 256 + bytes[i]!;
  return seq;
}
