/**
 * Packetization layer path MTU discovery (RFC 8899, sections 4 and 5). A datagram size is used once
 * a probe of that size has been acknowledged. The size is abandoned when probes are no longer
 * acknowledged, since a path may change and silently drop datagrams that it used to carry.
 *
 * Fragments of messages always fit the initial size, in case the path changes. IP fragmentation is
 * avoided, because one lost fragment loses the whole datagram. After an ICMP "packet too big", the
 * system would fragment larger datagrams, and their probes would succeed. So the system's own limit
 * caps the sizes (section 4.6).
 */

import { Backoff } from "../../../base/backoff.ts";
import type { Millis, ProcessId } from "../../../base/process.ts";
import { Frame, FrameKind, type FrameOutbox } from "../frame.ts";

/** This many unacknowledged probes rule out random loss (RFC 8899, section 5.1.2: MAX_PROBES). */
const MAX_PROBES = 3;

/** A confirmed size isn't probed again for this long, even if datagrams are lost. */
const CONFIRMATION_TTL_MS: Millis = 1000;

/**
 * The delay before a failed size is retried. It is short at first, since a busy receiver also drops
 * datagrams, and doubles up to PMTU_RAISE_TIMER (RFC 8899, section 5.1.1).
 */
const FIRST_RAISE_DELAY_MS: Millis = 2000;
const MAX_RAISE_DELAY_MS: Millis = 600_000;

/**
 * How often the system's limit is read while a larger size is in use, and how often during losses,
 * which may have come with an ICMP message.
 */
const LIMIT_INTERVAL_MS: Millis = 250;
const LIMIT_INTERVAL_AFTER_LOSS_MS: Millis = 5;

/** The MTU search on one network path. */
export class PathMtu {
  /** The candidate sizes above the base size, in ascending order. */
  readonly #candidateSizes: readonly number[];
  readonly #readLimit: () => number;
  #limitReadAt: Millis = -Infinity;
  #probeCount = 0;
  #probeAt: Millis = Infinity;
  #confirmedAt: Millis = -Infinity;
  #isSearching = false;
  #hasStarted = false;
  readonly #raiseBackoff = new Backoff(FIRST_RAISE_DELAY_MS, MAX_RAISE_DELAY_MS);

  /** The largest confirmed size; 0 for the base size. */
  bytes = 0;

  /** @param readLimit Returns the largest size that the system doesn't fragment. */
  constructor(candidateSizes: readonly number[], readLimit = () => Infinity) {
    this.#readLimit = readLimit;
    this.#candidateSizes = candidateSizes;
  }

  /** When to call `probe` next. */
  get deadline(): Millis {
    return this.#probeAt;
  }

  /**
   * Starts the search. Call it when larger datagrams would be useful; later calls have no effect.
   */
  startSearch(now: Millis): void {
    if (this.#hasStarted || this.#candidateSizes.length === 0) return;
    this.#hasStarted = true;
    this.#scheduleProbes(true, now);
  }

  /** Lowers the size if the system's limit has fallen below it. Call this before using the size. */
  applyLimit(now: Millis, isAfterLoss: boolean): void {
    const intervalMs = isAfterLoss ? LIMIT_INTERVAL_AFTER_LOSS_MS : LIMIT_INTERVAL_MS;
    if (this.bytes === 0 || now < this.#limitReadAt + intervalMs) return;
    this.#limitReadAt = now;
    const limit = this.#readLimit();
    if (this.bytes <= limit) return;
    this.bytes = this.#candidateSizes.findLast((size) => size <= limit) ?? 0;
    this.#scheduleProbes(true, now + this.#raiseBackoff.next());
  }

  /** Probes the current size again, because datagrams of that size were lost repeatedly. */
  revalidate(now: Millis): void {
    const isValidating = !this.#isSearching && this.#probeCount > 0;
    if (this.bytes === 0 || isValidating || now < this.#confirmedAt + CONFIRMATION_TTL_MS) return;
    this.#scheduleProbes(false, now);
  }

  /** Returns the sizes to probe now. */
  probe(now: Millis, timeoutMs: (probeCount: number) => Millis): readonly number[] {
    if (now < this.#probeAt) return [];
    if (this.#probeCount === MAX_PROBES) {
      if (!this.#isSearching) this.bytes = 0;
      this.#scheduleProbes(true, now + this.#raiseBackoff.next());
      return [];
    }
    this.#probeAt = now + timeoutMs(this.#probeCount++);
    const limit = this.#readLimit();
    return this.#candidateSizes.filter((size) =>
      size <= limit && (this.#isSearching ? size > this.bytes : size === this.bytes)
    );
  }

  /** Records that a probe of this size was acknowledged. */
  confirm(bytes: number, now: Millis): void {
    if (!this.#candidateSizes.includes(bytes) || bytes < this.bytes) return;
    this.bytes = bytes;
    this.#confirmedAt = now;
    if (!this.#isSearching || bytes === this.#candidateSizes.at(-1)) {
      this.#scheduleProbes(true, now + this.#raiseBackoff.delayMs);
    }
  }

  #scheduleProbes(isSearching: boolean, at: Millis): void {
    this.#isSearching = isSearching;
    this.#probeCount = 0;
    this.#probeAt = isSearching && this.bytes === this.#candidateSizes.at(-1) ? Infinity : at;
  }
}

/**
 * A batch above this size needs several datagrams of the base size, so it starts the MTU search.
 */
const SEARCH_THRESHOLD_BYTES = 2048;

/** Runs the MTU search on the paths to all other members. */
export class PathMtuDiscovery {
  readonly #outbox: FrameOutbox;
  /** By process number; null for this process. */
  readonly #paths: readonly (PathMtu | null)[];
  readonly #frame = new Frame(0);

  /** @param candidateSizes The sizes above the base size, in ascending order. */
  constructor(
    self: ProcessId,
    groupSize: number,
    outbox: FrameOutbox,
    candidateSizes: readonly number[],
  ) {
    this.#outbox = outbox;
    this.#paths = Array.from(
      { length: groupSize },
      (_, q) =>
        q === self
          ? null
          : new PathMtu(candidateSizes, () => outbox.maxUnfragmentedBytes?.(q) ?? Infinity),
    );
    this.#frame.kind = FrameKind.mtuProbe;
  }

  /** When to call `probe` next. */
  get deadline(): Millis {
    let deadline = Infinity;
    for (const path of this.#paths) {
      if (path !== null && path.deadline < deadline) deadline = path.deadline;
    }
    return deadline;
  }

  pathTo(q: ProcessId): PathMtu {
    return this.#paths[q]!;
  }

  /** Returns the largest datagram size that all paths carry. A large batch starts the searches. */
  commonDatagramBytes(batchBytes: number, now: Millis): number {
    let smallestBytes = Infinity;
    for (const path of this.#paths) {
      if (path === null) continue;
      if (batchBytes > SEARCH_THRESHOLD_BYTES) path.startSearch(now);
      if (batchBytes > 0) path.applyLimit(now, false);
      if (path.bytes < smallestBytes) smallestBytes = path.bytes;
    }
    return smallestBytes === Infinity ? 0 : smallestBytes;
  }

  /** Sends the probes that are due. */
  probe(now: Millis, timeoutMs: (q: ProcessId, probeCount: number) => Millis): void {
    for (let q = 0; q < this.#paths.length; q++) {
      const path = this.#paths[q]!;
      if (path === null || now < path.deadline) continue;
      for (const bytes of path.probe(now, (probeCount) => timeoutMs(q, probeCount))) {
        this.#frame.probeTarget = q;
        this.#frame.probeBytes = bytes;
        this.#outbox.send(q, this.#frame);
      }
    }
  }
}
