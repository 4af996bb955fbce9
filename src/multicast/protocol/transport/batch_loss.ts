/**
 * Decides on which paths new segments may be sent in batches (generic segmentation offload, GSO).
 * Some virtual networks carry single datagrams, but drop batches without an error.
 *
 * One batch per round trip is sampled, so that a burst of losses counts once. If most samples are
 * lost, batching is suspended on that path. Heavy congestion can look the same, so batching is tried
 * again later; meanwhile a wrong decision costs only CPU time.
 */

import { Backoff } from "../../../base/backoff.ts";
import type { Millis, ProcessId } from "../../../base/process.ts";

/**
 * A lost sample adds `LOSS_SCORE` to a path's score, and any other subtracts 1. Losses weigh more,
 * because datagrams of unequal size travel singly even where batching is allowed.
 */
const LOSS_SCORE = 2;
const SUSPENSION_SCORE = 3 * LOSS_SCORE;

/** The duration of a suspension, which doubles while the retries fail. */
const FIRST_SUSPENSION_MS: Millis = 10_000;
const MAX_SUSPENSION_MS: Millis = 600_000;

interface Path {
  /** The segments of the sampled batch. `lastSeq` is 0 between samples. */
  firstSeq: number;
  lastSeq: number;
  /** How many of them have been retransmitted, and the highest that has. */
  resentCount: number;
  lastResentSeq: number;
  score: number;
  suspendedUntil: Millis;
  readonly backoff: Backoff;
}

export class BatchLossDetector {
  readonly #paths: readonly Path[];

  /** By process number: whether the segments of the latest `onMulticast` may be batched. */
  readonly mayBatchTo: boolean[];

  constructor(groupSize: number) {
    this.mayBatchTo = new Array<boolean>(groupSize).fill(true);
    this.#paths = Array.from({ length: groupSize }, () => ({
      firstSeq: 0,
      lastSeq: 0,
      resentCount: 0,
      lastResentSeq: 0,
      score: 0,
      suspendedUntil: -Infinity,
      backoff: new Backoff(FIRST_SUSPENSION_MS, MAX_SUSPENSION_MS),
    }));
  }

  /** Call this before sending new segments that take several datagrams. */
  onMulticast(firstSeq: number, lastSeq: number, now: Millis): void {
    for (let q = 0; q < this.#paths.length; q++) {
      const path = this.#paths[q]!;
      this.mayBatchTo[q] = now >= path.suspendedUntil;
      if (path.lastSeq > 0 || now < path.suspendedUntil) continue;
      path.firstSeq = firstSeq;
      path.lastSeq = lastSeq;
      path.resentCount = 0;
      path.lastResentSeq = firstSeq - 1;
    }
  }

  /** Records a retransmission to q. A sample is lost if most of its segments need one. */
  onResent(q: ProcessId, firstSeq: number, lastSeq: number, now: Millis): void {
    const path = this.#paths[q]!;
    const last = Math.min(lastSeq, path.lastSeq);
    const newCount = last - Math.max(firstSeq - 1, path.lastResentSeq);
    if (newCount <= 0) return;
    path.resentCount += newCount;
    path.lastResentSeq = last;
    if (2 * path.resentCount <= path.lastSeq - path.firstSeq + 1) return;
    path.lastSeq = 0;
    path.score += LOSS_SCORE;
    if (path.score < SUSPENSION_SCORE) return;
    path.suspendedUntil = now + path.backoff.next();
    path.score = SUSPENSION_SCORE - 1; // A single loss ends the retry.
  }

  /** Records that every segment up to `seq` has reached q. */
  onAcked(q: ProcessId, seq: number): void {
    const path = this.#paths[q]!;
    if (path.lastSeq === 0 || seq < path.lastSeq) return;
    path.lastSeq = 0;
    if (path.score > 0 && --path.score === 0) path.backoff.reset();
  }
}
