/**
 * How large a datagram may be on the path to a member. A size counts once a probe of that size has been
 * answered, and no longer when none is: a path may change, and swallow in silence what it carried before
 * (RFC 8899, sections 4 and 5).
 *
 * @module
 */

import { Backoff } from "../../../core/protocol/backoff.ts";
import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import { Frame, FrameKind, type FrameOutbox } from "../frame.ts";

/** So many probes without an answer are not bad luck (RFC 8899, section 5.1.2: MAX_PROBES). */
const MAX_PROBES = 3;

/** How long a size counts that was answered, although something is lost. */
const TRUSTED_MS: Millis = 1000;

/** When to try again what didn't pass: soon at first, since a busy receiver loses datagrams too, then
 * ever later, up to the time of RFC 8899 (section 5.1.1: PMTU_RAISE_TIMER). */
const FIRST_RAISE_MS: Millis = 2000;
const RAISE_MS: Millis = 600_000;

/** The search on one path. */
export class DatagramSize {
  /** Larger than what passes everywhere, in ascending order. */
  readonly #sizes: readonly number[];
  #probes = 0;
  #probeAt: Millis = Infinity;
  #heardAt: Millis = -Infinity;
  #isSearching = false;
  #hasBegun = false;
  readonly #raiseBackoff = new Backoff(FIRST_RAISE_MS, RAISE_MS);

  /** The largest that passes; 0 for what passes everywhere. */
  bytes = 0;

  constructor(sizes: readonly number[]) {
    this.#sizes = sizes;
  }

  /** When to call `probe` next. */
  get deadline(): Millis {
    return this.#probeAt;
  }

  /** Larger datagrams would be of use. */
  search(now: Millis): void {
    if (this.#hasBegun || this.#sizes.length === 0) return;
    this.#hasBegun = true;
    this.#begin(true, now);
  }

  /** Something was lost again and again that was sent in datagrams of this size. */
  doubt(now: Millis): void {
    const isTrying = !this.#isSearching && this.#probes > 0;
    if (this.bytes === 0 || isTrying || now < this.#heardAt + TRUSTED_MS) return;
    this.#begin(false, now);
  }

  /** Which sizes to try now, with answers expected within `timeoutMs`. */
  probe(now: Millis, timeoutMs: (probes: number) => Millis): readonly number[] {
    if (now < this.#probeAt) return [];
    if (this.#probes === MAX_PROBES) {
      if (!this.#isSearching) this.bytes = 0;
      this.#begin(true, now + this.#raiseBackoff.next());
      return [];
    }
    this.#probeAt = now + timeoutMs(this.#probes++);
    return this.#isSearching ? this.#sizes.filter((size) => size > this.bytes) : [this.bytes];
  }

  /** A probe of this size was answered. */
  hear(bytes: number, now: Millis): void {
    if (!this.#sizes.includes(bytes) || bytes < this.bytes) return;
    this.bytes = bytes;
    this.#heardAt = now;
    if (!this.#isSearching || bytes === this.#sizes.at(-1)) {
      this.#begin(true, now + this.#raiseBackoff.delayMs);
    }
  }

  #begin(isSearching: boolean, at: Millis): void {
    this.#isSearching = isSearching;
    this.#probes = 0;
    this.#probeAt = isSearching && this.bytes === this.#sizes.at(-1) ? Infinity : at;
  }
}

/** So many bytes at once take more than one datagram of the size that passes everywhere. */
const WORTH_LARGER_BYTES = 2048;

/** The searches on all paths of one process. */
export class DatagramSizes {
  readonly #outbox: FrameOutbox;
  /** By number; null for the process itself. */
  readonly #paths: readonly (DatagramSize | null)[];
  readonly #frame = new Frame(0);

  /** @param sizes Those to try besides the one that passes everywhere, in ascending order. */
  constructor(
    self: ProcessId,
    size: number,
    outbox: FrameOutbox,
    sizes: readonly number[],
  ) {
    this.#outbox = outbox;
    this.#paths = Array.from(
      { length: size },
      (_, q) => q === self ? null : new DatagramSize(sizes),
    );
    this.#frame.kind = FrameKind.size;
  }

  /** When to call `probe` next. */
  get deadline(): Millis {
    let deadline = Infinity;
    for (const path of this.#paths) {
      if (path !== null && path.deadline < deadline) deadline = path.deadline;
    }
    return deadline;
  }

  /** The path to q. */
  to(q: ProcessId): DatagramSize {
    return this.#paths[q]!;
  }

  /** The largest datagram that all paths take, for so many bytes that leave at once. */
  toAll(bytes: number, now: Millis): number {
    let smallest = Infinity;
    for (const path of this.#paths) {
      if (path === null) continue;
      if (bytes > WORTH_LARGER_BYTES) path.search(now);
      if (path.bytes < smallest) smallest = path.bytes;
    }
    return smallest === Infinity ? 0 : smallest;
  }

  /** Tries what is due. */
  probe(now: Millis, timeoutMs: (q: ProcessId, probes: number) => Millis): void {
    for (let q = 0; q < this.#paths.length; q++) {
      const path = this.#paths[q]!;
      if (path === null || now < path.deadline) continue;
      for (const bytes of path.probe(now, (probes) => timeoutMs(q, probes))) {
        this.#frame.probed = q;
        this.#frame.probedBytes = bytes;
        this.#outbox.send(q, this.#frame);
      }
    }
  }
}
