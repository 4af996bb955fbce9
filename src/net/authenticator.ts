/**
 * Admission to a group: an open group admits anyone, and a closed group only holders of its secret.
 * Each process has one authenticator for all its sockets. It counts rejected traffic, and warns the
 * user once per host.
 */

import type { Millis } from "../base/process.ts";
import type { DatagramCipher } from "../codec/encryption/datagram_seal.ts";
import type { Refusal, Refusals } from "../codec/refusals.ts";

/**
 * The refusals that suggest a misconfigured peer: it has no secret (`open`), has a different secret
 * (`foreign`), or has a secret while this process has none (`sealed`). Other refusals are accidents
 * or attacks, and are only counted.
 *
 * `remote` is the text sent to the peer, and `mirrored` is the same refusal from the peer's point of
 * view. The keys and the texts are part of the wire format.
 */
const REPORTED_REFUSALS = {
  open: {
    remote: "this group is closed: give its secret with --secret-file",
    mirrored: "sealed",
  },
  foreign: {
    remote: "its secret is another one",
    mirrored: "foreign",
  },
  sealed: {
    remote: "it has no secret",
    mirrored: "open",
  },
} as const satisfies Partial<Record<Refusal, unknown>>;

/** The part of `Deno.TcpConn` that both plain and encrypted connections provide. */
export type ByteStream =
  & Disposable
  & Pick<
    Deno.TcpConn,
    "localAddr" | "remoteAddr" | "read" | "write" | "close" | "setKeepAlive" | "setNoDelay"
  >;

/** The handshake has shown that a server will never admit this process. */
export class RejectedError extends Error {}

/** A refusal that is reported to both sides. */
export type ReportedRefusal = keyof typeof REPORTED_REFUSALS;

/** A peer whose secret differs from this process's. */
export interface SecretMismatch {
  readonly host: string;
  /** Why this process rejects the peer, or would. */
  readonly reason: ReportedRefusal;
  /** Whether the peer is the group's server, such as its manager. */
  readonly isServer: boolean;
}

/** Returns the reason to send to the peer, or null if this refusal is only counted. */
export function remoteReason(reason: Refusal): string | null {
  return isReported(reason) ? REPORTED_REFUSALS[reason].remote : null;
}

function isReported(reason: string): reason is ReportedRefusal {
  return Object.hasOwn(REPORTED_REFUSALS, reason);
}

/** A mismatch is reported again only after this time without one. */
const REWARN_AFTER_MS: Millis = 60_000;

/** An address gets at most one notice in this time, because it may be spoofed. */
const NOTICE_INTERVAL_MS: Millis = 1000;

/** The most hosts to warn about, or addresses to notify, in those times. */
const MAX_RECENT_KEYS = 100;

/** Encryption and authentication with a group's secret. */
export interface GroupCipher {
  /** Creates the encryption state for one UDP socket. */
  createDatagramCipher(
    send: (datagram: Uint8Array, to: Deno.NetAddr) => void,
  ): DatagramCipher<Deno.NetAddr>;
  /**
   * Runs the client's handshake and returns the encrypted stream. `onTampered` is called if a third
   * party injects data, which breaks the stream.
   *
   * @throws {Error} if the handshake fails.
   */
  connect(stream: ByteStream, onTampered: () => void): Promise<ByteStream>;
  /**
   * Runs the server's handshake. Returns the encrypted stream, the reason for rejecting the client,
   * or null if the client disconnects during the handshake.
   *
   * @throws {Error} if the connection breaks.
   */
  accept(stream: ByteStream, onTampered: () => void): Promise<ByteStream | Refusal | null>;
}

const NOTICE_PREFIX = "mpcomm refuses ";

/** Encodes the datagram that notifies a sender of a refusal. */
export function encodeRefusalNotice(reason: ReportedRefusal): Uint8Array {
  return new TextEncoder().encode(NOTICE_PREFIX + reason);
}

/** Decodes a refusal notice, or returns null for any other datagram. */
export function decodeRefusalNotice(datagram: Uint8Array): ReportedRefusal | null {
  if (datagram.length > 50 || datagram[0] !== NOTICE_PREFIX.charCodeAt(0)) return null;
  const text = new TextDecoder().decode(datagram);
  const reason = text.slice(NOTICE_PREFIX.length);
  return text.startsWith(NOTICE_PREFIX) && isReported(reason) ? reason : null;
}

export class Authenticator {
  /** Null in an open group. */
  readonly cipher: GroupCipher | null;
  readonly #onMismatch: (mismatch: SecretMismatch) => void;
  readonly #refusalCounts = new Map<Refusal, number>();
  readonly #recentMismatches = new RecentKeys(REWARN_AFTER_MS);
  readonly #recentNotices = new RecentKeys(NOTICE_INTERVAL_MS);

  constructor(
    cipher: GroupCipher | null = null,
    onMismatch: (mismatch: SecretMismatch) => void = () => {},
  ) {
    this.cipher = cipher;
    this.#onMismatch = onMismatch;
  }

  /** The number of rejected datagrams and connections, by reason. */
  get refusalCounts(): Refusals {
    return Object.fromEntries(this.#refusalCounts);
  }

  /** Counts rejected traffic from a host. */
  recordRefusal(host: string, reason: Refusal): void {
    this.#refusalCounts.set(reason, (this.#refusalCounts.get(reason) ?? 0) + 1);
    if (isReported(reason)) this.reportMismatch({ host, reason, isServer: false });
  }

  /** Returns the datagram that notifies a sender of a refusal, or null if none is due. */
  takeNotice({ hostname, port }: Deno.NetAddr, reason: Refusal): Uint8Array | null {
    if (!isReported(reason) || !this.#recentNotices.add(`${hostname} ${port}`)) return null;
    return encodeRefusalNotice(reason);
  }

  /** Handles a host's notice that it rejects this process's traffic. */
  onRefusedBy(host: string, reason: ReportedRefusal, isServer = false): void {
    this.reportMismatch({ host, reason: REPORTED_REFUSALS[reason].mirrored, isServer });
  }

  /** Whether a host has recently shown a secret that differs from this process's. */
  isMismatched(host: string): boolean {
    return Object.keys(REPORTED_REFUSALS).some((reason) =>
      this.#recentMismatches.has(`${host} ${reason}`)
    );
  }

  /** Warns about a mismatch, unless it has been going on. */
  reportMismatch(mismatch: SecretMismatch): void {
    const key = `${mismatch.host} ${mismatch.reason}`;
    if (this.#recentMismatches.add(key)) this.#onMismatch(mismatch);
    else this.#recentMismatches.refresh(key);
  }
}

/** A bounded set whose keys expire. */
class RecentKeys {
  readonly #lifetimeMs: Millis;
  /** The earliest comes first. */
  readonly #expiries = new Map<string, Millis>();

  constructor(lifetimeMs: Millis) {
    this.#lifetimeMs = lifetimeMs;
  }

  /** Returns false if the set has the key already, or is full. */
  add(key: string): boolean {
    const now = performance.now();
    for (const [oldest, expiresAt] of this.#expiries) {
      if (expiresAt > now) break;
      this.#expiries.delete(oldest);
    }
    if (this.#expiries.has(key) || this.#expiries.size >= MAX_RECENT_KEYS) return false;
    this.#expiries.set(key, now + this.#lifetimeMs);
    return true;
  }

  has(key: string): boolean {
    return performance.now() < (this.#expiries.get(key) ?? 0);
  }

  /** Restarts the key's lifetime, if the set has it. */
  refresh(key: string): void {
    if (this.#expiries.delete(key)) this.#expiries.set(key, performance.now() + this.#lifetimeMs);
  }
}
