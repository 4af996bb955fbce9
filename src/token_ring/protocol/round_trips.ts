/**
 * Measures the round-trip time (RTT) to each machine. Only timeouts depend on it, never safety.
 *
 * The reply to a heartbeat echoes its send time. The reply to a probe doesn't, so a probe is only
 * timed if no earlier one can be in flight. A loss or a pause can then only make a sample too long,
 * which is why the estimate is the minimum of the latest samples.
 */

import type { Millis, ProcessId } from "../../base/process.ts";

const SAMPLE_COUNT = 3;

interface PeerSamples {
  readonly samplesMs: Millis[];
  /** 0 before the first sample. */
  estimateMs: Millis;
  probedAt: Millis;
  /** When the probe that is being timed was sent; -Infinity if there is none. */
  timedProbeAt: Millis;
}

export class RoundTrips {
  readonly #maxMs: Millis;
  readonly #peers: PeerSamples[];
  #longestMs: Millis = 0;

  /** @param maxMs The longest RTT with which the ring works. Longer samples are ignored. */
  constructor(size: number, maxMs: Millis) {
    this.#maxMs = maxMs;
    this.#peers = Array.from(
      { length: size },
      () => ({ samplesMs: [], estimateMs: 0, probedAt: -Infinity, timedProbeAt: -Infinity }),
    );
  }

  /** The RTT to the most distant machine. */
  get longestMs(): Millis {
    return this.#longestMs;
  }

  /** Returns the RTT to a machine; 0 if it is unknown. */
  to(node: ProcessId): Millis {
    return this.#peers[node]!.estimateMs;
  }

  addSample(node: ProcessId, sampleMs: Millis): void {
    if (sampleMs > this.#maxMs) return;
    const peer = this.#peers[node]!;
    if (peer.samplesMs.push(sampleMs) > SAMPLE_COUNT) peer.samplesMs.shift();
    peer.estimateMs = Math.min(...peer.samplesMs);
    this.#longestMs = this.#peers.reduce((max, { estimateMs }) => Math.max(max, estimateMs), 0);
  }

  /** Records a probe or a vote request. */
  recordProbe(node: ProcessId, now: Millis): void {
    const peer = this.#peers[node]!;
    if (now > peer.probedAt + this.#maxMs) peer.timedProbeAt = now;
    peer.probedAt = now;
  }

  recordProbeReply(node: ProcessId, now: Millis): void {
    const peer = this.#peers[node]!;
    this.addSample(node, now - peer.timedProbeAt);
    peer.timedProbeAt = -Infinity;
  }
}
