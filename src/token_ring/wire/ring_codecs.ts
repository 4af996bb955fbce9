/**
 * Lets nodes interoperate even if their files list the same machines in different orders.
 *
 * A node's number is its index in a list, so each datagram identifies the list whose numbers it
 * uses. A node initially uses its own list, and replies to each peer using the list that the peer
 * used last. The protocol only ever sees local numbers.
 *
 * Adopting one list everywhere would need a winner, and would restart nodes during a lease.
 */

import type { ProcessId } from "../../base/process.ts";
import {
  RingDatagramCodec,
  type RingDatagramOptions,
  type RingDecodeResult,
} from "./ring_datagrams.ts";

/** One codec for each known order of the machines. */
export class RingCodecs {
  readonly #options: RingDatagramOptions;
  readonly #ownCodec: RingDatagramCodec;
  /** The node's own codec, followed by the others, most recently learned first. */
  #codecs: readonly RingDatagramCodec[];
  /** The codec that each peer used last. */
  readonly #codecByNode: RingDatagramCodec[];

  constructor(options: RingDatagramOptions) {
    this.#options = options;
    this.#ownCodec = new RingDatagramCodec(options);
    this.#codecs = [this.#ownCodec];
    this.#codecByNode = Array.from({ length: options.size }, () => this.#ownCodec);
  }

  /** Returns whether datagrams that use this list can be decoded. */
  isKnownList(listId: number): boolean {
    return this.#codecs.some((codec) => codec.group === listId);
  }

  /** Returns the codec for sending to a node. */
  codecFor(node: ProcessId): RingDatagramCodec {
    return this.#codecByNode[node]!;
  }

  /**
   * Adds the list that `node` uses.
   *
   * @param numbers Each node's number in that list.
   */
  addList(listId: number, numbers: readonly ProcessId[], node: ProcessId): void {
    const codec = new RingDatagramCodec({ ...this.#options, group: listId, numbers });
    // At most one list per node can be in use at a time.
    this.#codecs = [this.#ownCodec, codec, ...this.#codecs.slice(1)].slice(
      0,
      this.#options.size + 1,
    );
    if (node !== this.#options.self) this.#codecByNode[node] = codec;
  }

  /** Sends with a known list from now on to the node that has `wireNumber` in that list. */
  useList(listId: number, wireNumber: ProcessId): void {
    const codec = this.#codecs.find(({ group }) => group === listId);
    if (codec === undefined || wireNumber >= this.#options.size) return;
    this.#codecByNode[codec.toLocalNode(wireNumber)] = codec;
  }

  /** Decodes a datagram. Returns "other ring" if its list is unknown. */
  decode(bytes: Uint8Array): RingDecodeResult {
    for (const codec of this.#codecs) {
      const result = codec.decode(bytes);
      if (result === "other ring") continue;
      if (typeof result !== "string") this.#codecByNode[result.from] = codec;
      return result;
    }
    return "other ring";
  }
}
