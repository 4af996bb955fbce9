/**
 * One delivery connection, as the coordinator sees it: what was sent, what was acknowledged, and
 * how much more may be in flight.
 *
 * @module
 */

import { PERSISTENT_LANDMARKS } from "./landmarks.ts";
import type { Message } from "./messages.ts";
import type { MessageLog } from "./message_log.ts";
import type { RecentMessages } from "./recent_messages.ts";

/** How much may be in flight to one member. */
export interface Window {
  readonly messages: number;
  /** Payloads. A longer message goes alone. */
  readonly bytes: number;
}

/** What a link sends from. */
export interface Source {
  readonly log: MessageLog;
  readonly recent: RecentMessages;
}

/** One delivery connection. */
export class DeliveryLink {
  /** The host's number for it. */
  readonly link: number;
  /** The session of the member it leads to. */
  readonly session: string;
  /** Everything up to here was sent, or needn't be. Never below `#acknowledged`. */
  #sent: number;
  #acknowledged: number;
  /** What is in flight, as it was sent; anything partly acknowledged counts in full. */
  readonly #inFlight: { readonly last: number; readonly bytes: number }[] = [];
  #inFlightBytes = 0;
  #missingUpTo: number | null = null;

  constructor(link: number, session: string, position: number) {
    this.link = link;
    this.session = session;
    this.#sent = this.#acknowledged = position;
  }

  /** Everything up to here was sent, or needn't be. */
  get sent(): number {
    return this.#sent;
  }

  /** How many messages are in flight. */
  get inFlight(): number {
    return this.#sent - this.#acknowledged;
  }

  /** Once everything before messages that the store has lost is acknowledged: the last of those.
   * Otherwise null. */
  get skipTo(): number | null {
    return this.inFlight === 0 ? this.#missingUpTo : null;
  }

  /** Returns the next messages to send and counts them as sent; null if there are none or the
   * window is full. */
  next({ log, recent }: Source, window: Window): readonly Message[] | null {
    this.#missingUpTo = null;
    if (this.#sent >= recent.lastSeq) return null;
    const messages = window.messages - this.inFlight;
    const bytes = window.bytes - this.#inFlightBytes;
    if (messages <= 0 || bytes <= 0) {
      PERSISTENT_LANDMARKS.windowFull.pass();
      return null;
    }
    let page = recent.after(this.#sent);
    if (page === null) {
      PERSISTENT_LANDMARKS.readFromStore.pass();
      page = log.read(this.#sent, window.messages, window.bytes);
      this.#missingUpTo = missingUpTo(this.#sent + 1, page, log);
      if (this.#missingUpTo !== null) return null;
    }
    // Others get the same page, encoded once for all: so don't cut it to fit if it will fit later.
    if (page.length > window.messages) page = page.slice(0, window.messages);
    const pageBytes = payloadBytes(page);
    const fits = page.length <= messages && pageBytes <= bytes;
    if (page.length === 0 || (!fits && this.inFlight > 0)) return null;
    this.#send(page, pageBytes);
    return page;
  }

  /** Everything up to `seq` was acknowledged, which may have been sent on an earlier connection. Returns
   * false if there is no such message. */
  acknowledge(seq: number, lastSeq: number): boolean {
    if (seq > lastSeq) return false;
    this.#sent = Math.max(this.#sent, seq);
    this.#acknowledged = Math.max(this.#acknowledged, seq);
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.last <= seq) {
      this.#inFlightBytes -= this.#inFlight.shift()!.bytes;
    }
    return true;
  }

  #send(page: readonly Message[], bytes: number): void {
    this.#sent = page.at(-1)!.seq;
    this.#inFlight.push({ last: this.#sent, bytes });
    this.#inFlightBytes += bytes;
  }
}

/** The end of the gap if a store that was asked for the message `seq` no longer has it; otherwise null. */
function missingUpTo(seq: number, [next]: readonly Message[], log: MessageLog): number | null {
  if (next !== undefined) return next.seq > seq ? next.seq - 1 : null;
  return log.history.deletions.find(({ first, last }) => first <= seq && seq <= last)?.last ?? null;
}

function payloadBytes(messages: readonly Message[]): number {
  let sum = 0;
  for (const { payload } of messages) sum += payload.length;
  return sum;
}
