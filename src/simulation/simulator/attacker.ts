/**
 * An attacker on the network of an authenticated group. It sees datagrams, and modifies, replays,
 * reflects, redirects and forges them, but doesn't have the secret.
 *
 * None of these datagrams may be accepted, so the attacker changes nothing in the run, and the
 * protocols needn't know about it. Each process has a real datagram cipher. The datagrams that the
 * attacker sees are sealed and opened as on a socket, while the protocols continue with the
 * datagrams of the simulated network. Most simulated datagrams are never encoded, so a counter
 * stands in for their contents, which don't matter to the cipher. An accepted forgery or a reused
 * nonce is a defect.
 */

import type { Millis } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import {
  ALL_REPLAY_DEFENCES,
  DatagramCipher,
  type DatagramCipherOptions,
  SESSION_BYTES,
} from "../../codec/encryption/datagram_seal.ts";
import { SEALED_OVERHEAD_BYTES } from "../../codec/encryption/envelope.ts";

/** Creates the datagram cipher of a process. A planted bug supplies a faulty one. */
export type MakeCipher = (
  options: DatagramCipherOptions<number>,
  slot: number,
) => DatagramCipher<number>;

/** A planted bug in datagram authentication, for all protocols that send datagrams. */
export interface AuthenticationBug {
  /** The value of `--bug`, which is part of the command-line interface. */
  readonly name: string;
  /** Describes the bug and its effect in one sentence, without a final period. */
  readonly explanation: string;
  readonly makeCipher: MakeCipher;
}

/** Each comment compares the correct behaviour with the bug. */
export const CIPHER_BUGS: readonly AuthenticationBug[] = [
  {
    // correct: each process draws a session, from which its key is derived
    // bug:     a restarted process reuses the session of its predecessor on the machine
    name: "nonce-again",
    explanation:
      "a restarted process has the same key and counts its datagrams from 1, so two datagrams " +
      "are sealed with the same nonce, and an attacker learns about both",
    makeCipher: (options, slot) =>
      new DatagramCipher({ ...options, session: new Uint8Array(SESSION_BYTES).fill(slot + 1) }),
  },
  {
    // correct: accept a datagram once its sender has proven that it is live
    // bug:     accept a datagram if its number is new
    name: "replay-across-runs",
    explanation:
      "datagrams of a sender that has exited are still accepted, so an attacker can replay to a " +
      "new process the datagrams that were sent to an earlier one",
    makeCipher: (options) =>
      new DatagramCipher(options, { ...ALL_REPLAY_DEFENCES, verifiesFreshness: false }),
  },
  {
    // correct: a process recognizes and rejects its own datagrams
    // bug:     it accepts them, because any holder of the secret might have sent them
    name: "reflection",
    explanation:
      "a process accepts its own datagrams as another's, so an attacker can reflect them back to " +
      "it",
    makeCipher: (options) =>
      new DatagramCipher(options, { ...ALL_REPLAY_DEFENCES, rejectsReflections: false }),
  },
];

/**
 * A separate PRNG stream for the swarm's choice of an attacker, so that other draws don't depend on
 * it.
 */
const ATTACKER_RATE_STREAM = 23;

/** Draws the share of datagrams that an attacker sees in a swarm run; 0 for no attacker. */
export function drawAttackerRate(seed: number): number {
  const random = new Random([seed, ATTACKER_RATE_STREAM]);
  return random.chance(0.2) ? (1 + random.below(100)) / 1000 : 0;
}

/** A sealed datagram that the attacker has captured. */
interface CapturedDatagram {
  readonly datagram: Uint8Array;
  readonly from: number;
  readonly to: number;
  /** The value of the event counter at the capture. */
  readonly at: number;
}

/** The offset of the receiver's session, after the sender's session and the datagram number. */
const RECEIVER_OFFSET = 2 + SESSION_BYTES + 6;

/** How many captured datagrams the attacker keeps. */
const MAX_CAPTURED = 200;

const ATTACKS = ["modify", "truncate", "replay", "reflect", "redirect", "forge"] as const;

export interface AttackerOptions {
  /** A PRNG stream that only the attacker uses. */
  readonly random: Random;
  readonly makeCipher?: MakeCipher | undefined;
  /** Called when an attack succeeds. */
  readonly onDefect: (description: string) => void;
}

/** The attacker, and the ciphers of the group's processes. */
export class Attacker {
  readonly #options: AttackerOptions;
  readonly #rate: number;
  readonly #secret: Uint8Array;
  readonly #ciphers: (DatagramCipher<number> | null)[];
  readonly #captured: CapturedDatagram[] = [];
  /** The datagram sealed with each session and number, to detect nonce reuse. */
  readonly #datagramsByNonce = new Map<string, Uint8Array>();
  /** The datagrams in flight. They arrive in order, without delay. */
  #inFlight: CapturedDatagram[] = [];
  #nowMs: Millis = 0;

  /** An event counter, and its value when the latest process started on each machine. */
  #eventCount = 0;
  readonly #startedAt: number[];

  /** @param rate The share of datagrams that the attacker sees. Each triggers one attack. */
  constructor(slots: number, rate: number, options: AttackerOptions) {
    this.#options = options;
    this.#rate = rate;
    this.#secret = this.#drawBytes(32);
    this.#ciphers = new Array(slots).fill(null);
    this.#startedAt = new Array(slots).fill(0);
  }

  /** Creates the cipher of a process that has started on a machine. */
  onProcessStart(slot: number): void {
    this.#startedAt[slot] = ++this.#eventCount;
    const makeCipher = this.#options.makeCipher ?? ((options) => new DatagramCipher(options));
    this.#ciphers[slot] = makeCipher({
      secret: this.#secret,
      session: this.#drawBytes(SESSION_BYTES),
      addressKey: String,
      send: (datagram, to) => this.#send(datagram, slot, to),
    }, slot);
  }

  /** Called for each datagram that a process sends. Returns whether it triggered an attack. */
  intercept(from: number, to: number, nowMs: Millis): boolean {
    const { random } = this.#options;
    if (from === to || !random.chance(this.#rate)) return false;
    this.#nowMs = nowMs;
    const text = new TextEncoder().encode(`datagram ${this.#eventCount}`);
    const datagram = this.#ciphers[from]!.seal(text, to, nowMs, random.chance(0.5));
    if (datagram !== null) this.#send(datagram, from, to);
    this.#deliverInFlight();
    this.#attack();
    return true;
  }

  #send(datagram: Uint8Array, from: number, to: number): void {
    const captured = { datagram, from, to, at: ++this.#eventCount };
    this.#inFlight.push(captured);
    const nonce = datagram.subarray(2, RECEIVER_OFFSET).toHex();
    const previousDatagram = this.#datagramsByNonce.get(nonce);
    if (previousDatagram !== undefined && previousDatagram.toHex() !== datagram.toHex()) {
      this.#options.onDefect("two datagrams were sealed with the same key and number");
    }
    this.#datagramsByNonce.set(nonce, datagram);
    this.#captured.push(captured);
    if (this.#captured.length > MAX_CAPTURED) this.#captured.shift();
  }

  /**
   * Delivers the datagrams in flight. Those from `reflectedSlot` are reflected back to it instead.
   */
  #deliverInFlight(reflectedSlot: number | null = null): void {
    for (let i = 0; i < this.#inFlight.length; i++) {
      const { datagram, from, to } = this.#inFlight[i]!;
      if (from === reflectedSlot) this.#inject(datagram, from, to, "reflect");
      else this.#ciphers[to]?.receive(datagram, from, this.#nowMs);
    }
    this.#inFlight = [];
  }

  /** Tries to get a process to accept a datagram. */
  #inject(datagram: Uint8Array, target: number, from: number, attack: string): void {
    const result = this.#ciphers[target]?.receive(datagram, from, this.#nowMs);
    if (!(result instanceof Uint8Array)) return;
    this.#options.onDefect(`an attacker got a datagram into process ${target} (${attack})`);
  }

  /** Attacks with a random captured datagram. */
  #attack(): void {
    const { random } = this.#options;
    const slots = this.#ciphers.length;
    const captured = this.#captured[random.below(this.#captured.length)]!;
    const { datagram, from, to } = captured;
    const attack = ATTACKS[random.below(ATTACKS.length)]!;
    const forged = this.#forge(datagram, attack);
    const target = attack === "reflect" ? from : attack === "redirect" ? random.below(slots) : to;
    if (forged !== datagram || !this.#mayAccept(target, captured)) {
      this.#inject(forged, target, random.below(slots), attack);
    }
    this.#deliverInFlight(attack === "reflect" ? target : null);
  }

  /**
   * Returns whether a process may legitimately accept a replayed datagram: it was addressed to all
   * members, and the process was already running. Such a replay is no different from a network
   * delay.
   */
  #mayAccept(slot: number, { datagram, from, at }: CapturedDatagram): boolean {
    const isForAll = datagram.subarray(RECEIVER_OFFSET, RECEIVER_OFFSET + SESSION_BYTES).every((
      byte,
    ) => byte === 0);
    return isForAll && slot !== from && this.#startedAt[slot]! < at;
  }

  #forge(datagram: Uint8Array, attack: typeof ATTACKS[number]): Uint8Array {
    const { random } = this.#options;
    if (attack === "modify") {
      const at = random.below(datagram.length);
      return datagram.with(at, datagram[at]! ^ (1 << random.below(8)));
    }
    if (attack === "truncate") return datagram.subarray(0, random.below(datagram.length));
    if (attack !== "forge") return datagram;
    const forgery = this.#drawBytes(SEALED_OVERHEAD_BYTES + random.below(100));
    // Copy the plaintext header, so that the forgery looks valid.
    forgery.set(datagram.subarray(0, random.below(SEALED_OVERHEAD_BYTES)));
    return forgery;
  }

  #drawBytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.#options.random.below(256));
  }
}
