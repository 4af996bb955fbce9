/** The CUBIC congestion window of TCP (RFC 9438), in segments. */

/** The initial window (RFC 6928). */
const INITIAL_WINDOW = 10;

/** C in the RFC: how steeply the window grows. */
const CUBIC_C = 0.4;

/** β in the RFC: the multiplicative decrease. */
const CUBIC_BETA = 0.7;

/** α in the RFC: the additive increase per round trip in the Reno-friendly region. */
const CUBIC_ALPHA = 3 * (1 - CUBIC_BETA) / (1 + CUBIC_BETA);

/** A congestion avoidance stage: the time between two losses, after slow start. */
interface Epoch {
  readonly startedAt: number;
  /** K in the RFC: the time to regain the window that was in use before the loss. */
  readonly secondsToPlateau: number;
}

export class CubicWindow {
  #segments = INITIAL_WINDOW;
  #slowStartThreshold = Infinity;
  /** The window before the latest loss. */
  #priorWindow = 0;
  /** The plateau of the curve, W_max in the RFC. */
  #plateau = 0;
  #epoch: Epoch | null = null;
  /** W_est in the RFC: the window that Reno would have. */
  #renoWindow = 0;

  /** How many segments may be in flight. */
  get segments(): number {
    return Math.max(1, Math.floor(this.#segments));
  }

  /** Whether the connection is in slow start. */
  get isInSlowStart(): boolean {
    return this.#segments < this.#slowStartThreshold;
  }

  /** Leaves slow start without a loss. */
  exitSlowStart(): void {
    this.#slowStartThreshold = this.#segments;
  }

  /** Handles an acknowledged segment. Times are in seconds. */
  onAck(now: number, rttSeconds: number): void {
    if (this.isInSlowStart) {
      this.#segments++;
      return;
    }
    const epoch = this.#epoch ??= this.#startEpoch(now);
    const curve = (at: number) => CUBIC_C * (at - epoch.secondsToPlateau) ** 3 + this.#plateau;
    const elapsed = now - epoch.startedAt;
    this.#renoWindow += (this.#renoWindow < this.#priorWindow ? CUBIC_ALPHA : 1) / this.#segments;
    if (curve(elapsed) < this.#renoWindow) {
      this.#segments = Math.max(this.#segments, this.#renoWindow);
      return;
    }
    const target = Math.min(1.5 * this.#segments, curve(elapsed + rttSeconds));
    this.#segments += Math.max(0, target - this.#segments) / this.#segments;
  }

  /** Handles the first loss in a round trip. */
  onLoss(): void {
    this.#priorWindow = this.#segments;
    // Fast convergence: after a loss below the plateau, yield bandwidth to other flows.
    const hasReachedPlateau = this.#segments >= this.#plateau;
    this.#plateau = hasReachedPlateau ? this.#segments : this.#segments * (1 + CUBIC_BETA) / 2;
    this.#segments = this.#slowStartThreshold = Math.max(2, this.#segments * CUBIC_BETA);
    this.#epoch = null;
  }

  /** Handles a retransmission timeout. */
  onTimeout(): void {
    this.onLoss();
    this.#plateau = 0;
    this.#segments = 1;
  }

  #startEpoch(startedAt: number): Epoch {
    this.#renoWindow = this.#segments;
    this.#plateau = Math.max(this.#plateau, this.#segments);
    return {
      startedAt,
      secondsToPlateau: cubeRoot((this.#plateau - this.#segments) / CUBIC_C),
    };
  }
}

/**
 * Computes a cube root by Newton's method, because `Math.cbrt` may differ between JavaScript
 * engines.
 */
function cubeRoot(value: number): number {
  if (value === 0) return 0;
  let root = Math.max(1, value);
  for (let i = 0; i < 64; i++) root = (2 * root + value / (root * root)) / 3;
  return root;
}
