/** Combines the probes' updates into an outcome for each path. */

import type { NetworkPath, PathOutcome, PathUpdate } from "./messages.ts";

export class PathResults {
  readonly #paths: NetworkPath[];
  readonly #outcomes: PathOutcome[];
  #finalCount = 0;

  constructor(paths: readonly NetworkPath[]) {
    this.#paths = [...paths];
    this.#outcomes = paths.map(() => "closed");
  }

  /** The number of paths whose outcome is final. */
  get finalCount(): number {
    return this.#finalCount;
  }

  get isComplete(): boolean {
    return this.#finalCount === this.#paths.length;
  }

  get outcomes(): readonly (readonly [NetworkPath, PathOutcome])[] {
    return this.#paths.map((path, i) => [path, this.#outcomes[i]!]);
  }

  /** Applies a host's update, and returns whether it changed any outcome. */
  apply(hostIndex: number, { ends = [], arrived = [], resolved = [] }: PathUpdate): boolean {
    for (const [pathIndex, ip] of resolved) {
      const path = this.#paths[pathIndex];
      if (path?.from === hostIndex) this.#paths[pathIndex] = { ...path, ip };
    }
    let hasChanged = false;
    for (const [pathIndex, outcome] of ends) {
      if (this.#paths[pathIndex]?.from === hostIndex) {
        hasChanged = this.#setOutcome(pathIndex, outcome) || hasChanged;
      }
    }
    for (const [pathIndex, isLarge] of arrived) {
      if (this.#paths[pathIndex] === undefined) continue;
      const isIntendedHost = this.#paths[pathIndex].to === hostIndex;
      hasChanged =
        this.#setOutcome(pathIndex, isIntendedHost ? isLarge ? "reached" : "small" : "elsewhere") ||
        hasChanged;
    }
    return hasChanged;
  }

  /**
   * Sets a path's outcome, and returns whether it changed. `reached` is never replaced, but may
   * replace a failure, since a datagram can arrive after a failed attempt.
   */
  #setOutcome(pathIndex: number, outcome: PathOutcome): boolean {
    const previous = this.#outcomes[pathIndex]!;
    if (previous === outcome || previous === "reached") return false;
    this.#outcomes[pathIndex] = outcome;
    if (!isProvisional(previous)) this.#finalCount--;
    if (!isProvisional(outcome)) this.#finalCount++;
    return true;
  }
}

/** Returns whether the outcome may still improve. */
function isProvisional(outcome: PathOutcome): boolean {
  return outcome === "closed" || outcome === "small" || outcome === "elsewhere";
}
