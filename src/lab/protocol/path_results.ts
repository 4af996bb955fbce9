/** Combines the probes' updates into an outcome for each path. */

import type { NetworkPath, PathOutcome, PathUpdate } from "./messages.ts";

export class PathResults {
  readonly #paths: readonly NetworkPath[];
  readonly #outcomes: PathOutcome[];
  #finalCount = 0;

  constructor(paths: readonly NetworkPath[]) {
    this.#paths = paths;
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
  apply(host: number, { ends = [], arrived = [] }: PathUpdate): boolean {
    let hasChanged = false;
    for (const [path, outcome] of ends) {
      if (this.#paths[path]?.from === host) {
        hasChanged = this.#setOutcome(path, outcome) || hasChanged;
      }
    }
    for (const [path, isLarge] of arrived) {
      if (this.#paths[path] === undefined) continue;
      const isIntendedHost = this.#paths[path].to === host;
      hasChanged =
        this.#setOutcome(path, isIntendedHost ? isLarge ? "reached" : "small" : "elsewhere") ||
        hasChanged;
    }
    return hasChanged;
  }

  /**
   * Returns whether the outcome changed. `reached` is final, but may replace a failure: a datagram
   * can arrive after a failed attempt.
   */
  #setOutcome(path: number, outcome: PathOutcome): boolean {
    const previous = this.#outcomes[path]!;
    if (previous === outcome || previous === "reached") return false;
    this.#outcomes[path] = outcome;
    if (!isProvisional(previous)) this.#finalCount--;
    if (!isProvisional(outcome)) this.#finalCount++;
    return true;
  }
}

/** Returns whether the outcome may still improve. */
function isProvisional(outcome: PathOutcome): boolean {
  return outcome === "closed" || outcome === "small" || outcome === "elsewhere";
}
