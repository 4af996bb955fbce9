/**
 * Who may take part: anybody in an open group, and in a closed one whoever has its secret. Each process has
 * one door for all its sockets; it counts whom it turns away, and tells its user once.
 *
 * @module
 */

import type { Refusal, Refusals } from "../wire/refusals.ts";
import type { DatagramSeal } from "../wire/sealing/datagram_seal.ts";

export type { Refusal, Refusals };

/** What people are told when somebody can't take part who may want to: here, and there; and as which refusal
 * the other side sees that. All others are accidents, or the work of strangers, and only count. */
const TOLD = {
  open: {
    here: "has no secret, so it can't take part in this closed group",
    there: "this group is closed: give its secret with --secret-file",
    mirrored: "sealed",
  },
  foreign: {
    here: "has another secret, so it can't take part",
    there: "its secret is another one",
    mirrored: "foreign",
  },
  sealed: {
    here: "has a secret, and this process has none: give it with --secret-file",
    there: "it has no secret",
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

/** Why a server doesn't let this process in. */
export class NotLetIn extends Error {}

/** The server closed the connection without a reason, as a proxy does while its server is down. */
export class ClosedInHandshake extends NotLetIn {}

/** A refusal of which both sides are told. */
export type ToldRefusal = keyof typeof TOLD;

/** Returns what to tell the other side, or null if this refusal only counts. */
export function reasonThere(why: Refusal): string | null {
  return isTold(why) ? TOLD[why].there : null;
}

function isTold(why: string): why is ToldRefusal {
  return Object.hasOwn(TOLD, why);
}

/** The most hosts to tell of, and how long each must have been quiet to be told of again. */
const MAX_TOLD = 100;
const QUIET_MS = 60_000;

/** How often something has come up, and when it last did. */
type Counts = Map<string, { count: number; at: number }>;

/** What a secret does for a process. */
export interface Seal {
  /** For one socket. */
  datagrams(send: (datagram: Uint8Array, to: Deno.NetAddr) => void): DatagramSeal<Deno.NetAddr>;
  /** The sealed stream over a connection that this process has opened. Calls `onChanged` if somebody else
   * writes into it, which breaks it.
   *
   * @throws {Error} why there is none. */
  connect(stream: ByteStream, onChanged: () => void): Promise<ByteStream>;
  /** The same for one that the other side has opened; or why it isn't let in. Null if it ends before it has
   * said enough.
   *
   * @throws {Error} if it breaks. */
  accept(stream: ByteStream, onChanged: () => void): Promise<ByteStream | Refusal | null>;
}

const NOTE = "mpcomm refuses ";

/** Tells the sender of a datagram that it was refused. */
export function encodeNote(why: ToldRefusal): Uint8Array {
  return new TextEncoder().encode(NOTE + why);
}

/** Reads such a note; null if it is something else. */
export function decodeNote(datagram: Uint8Array): ToldRefusal | null {
  if (datagram.length > 50 || datagram[0] !== NOTE.charCodeAt(0)) return null;
  const text = new TextDecoder().decode(datagram);
  const why = text.slice(NOTE.length);
  return text.startsWith(NOTE) && isTold(why) ? why : null;
}

/** The door of a process. */
export class Door {
  /** Null in an open group. */
  readonly seal: Seal | null;
  readonly #onTrouble: (line: string) => void;
  readonly #refused = new Map<Refusal, number>();
  /** By host and reason. */
  readonly #seen: Counts = new Map();
  /** The same for what others say: anybody can say it. */
  readonly #heard: Counts = new Map();

  /** @param onTrouble Gets a line for people when somebody can't take part who may want to. */
  constructor(seal: Seal | null = null, onTrouble: (line: string) => void = () => {}) {
    this.seal = seal;
    this.#onTrouble = onTrouble;
  }

  /** How much has been refused for which reason: datagrams and connections. */
  get refused(): Refusals {
    return Object.fromEntries(this.#refused);
  }

  /** Counts what came from a host and isn't let in. Returns whether to tell the host why: less and less
   * often, as it may not be where that came from. */
  refuse(host: string, why: Refusal): why is ToldRefusal {
    this.#refused.set(why, (this.#refused.get(why) ?? 0) + 1);
    if (!isTold(why)) return false;
    const count = countIn(this.#seen, `${host} ${why}`);
    if (count === 1 && !this.#heard.has(`${host} ${why}`)) this.#tell(host, why);
    return Number.isInteger(Math.log2(count));
  }

  /** A host says that it refuses what comes from here, and why. */
  refusedBy(host: string, why: ToldRefusal): void {
    const seen = TOLD[why].mirrored;
    const count = countIn(this.#heard, `${host} ${seen}`);
    if (count === 1 && !this.#seen.has(`${host} ${seen}`)) this.#tell(host, seen);
  }

  #tell(host: string, why: ToldRefusal): void {
    this.#onTrouble(`${host} ${TOLD[why].here}`);
  }
}

/** How often this has come up; 0 if it can't be kept in mind. */
function countIn(counts: Counts, key: string): number {
  const now = performance.now();
  const { count, at } = counts.get(key) ?? { count: 0, at: now };
  if (count === 0 && counts.size >= MAX_TOLD) return 0;
  const next = now < at + QUIET_MS ? count + 1 : 1;
  counts.set(key, { count: next, at: now });
  return next;
}
