/** Counts the packets whose data has a word, to show whether programs stop sending it. */

import { carriesPayload, type IpPacket } from "./ip_packet.ts";

/**
 * How often one link may carry the word. If both its ends stop with probability 1/5 after each try,
 * they exceed this in fewer than one of 10,000 runs.
 */
export const MAX_REPEATS = 60;

/** A packet with the word, and how many such packets its link has carried. */
export interface Sighting {
  readonly host: number;
  readonly count: number;
}

const decoder = new TextDecoder();

export class WordWatch {
  #word: string;
  #isWhole = false;
  readonly #counts = new Map<string, number>();

  constructor(word: string) {
    this.#word = word;
  }

  /** Returns null for other packets, and for a link that has already exceeded the limit. */
  inspect(from: number, to: number, packet: IpPacket): Sighting | null {
    const data = decoder.decode(packet.bytes.subarray(packet.payloadOffset));
    const hasData = carriesPayload(packet) || packet.fragmentOffset > 0;
    if (!hasData || !data.includes(this.#word)) return null;
    // Programs may keep drawing new words with this ending, so only the first is followed.
    if (!this.#isWhole) this.#word = lettersBefore(data, data.indexOf(this.#word)) + this.#word;
    this.#isWhole = true;
    const link = `${from} ${to}`;
    const count = (this.#counts.get(link) ?? 0) + 1;
    this.#counts.set(link, count);
    return count > MAX_REPEATS + 1 ? null : { host: from, count };
  }
}

function lettersBefore(text: string, end: number): string {
  return text.slice(0, end).split(/[^A-Za-z]/).at(-1)!;
}
