/** Combines the probes' updates into an outcome for each path. */

import type { Outcome, Path, PathUpdate } from "./messages.ts";

export class PathResults {
  readonly #paths: readonly Path[];
  readonly #outcomes: Outcome[];
  #settled = 0;

  constructor(paths: readonly Path[]) {
    this.#paths = paths;
    this.#outcomes = paths.map(() => "closed");
  }

  /** The number of paths whose outcome is final. */
  get settled(): number {
    return this.#settled;
  }

  get isComplete(): boolean {
    return this.#settled === this.#paths.length;
  }

  get all(): readonly (readonly [Path, Outcome])[] {
    return this.#paths.map((path, i) => [path, this.#outcomes[i]!]);
  }

  /** Applies a host's update, and returns whether it changed any outcome. */
  apply(host: number, { ends = [], arrived = [] }: PathUpdate): boolean {
    let isNew = false;
    for (const [path, outcome] of ends) {
      if (this.#paths[path]?.from === host) isNew = this.#set(path, outcome) || isNew;
    }
    for (const [path, isLarge] of arrived) {
      if (this.#paths[path] === undefined) continue;
      const isIntendedHost = this.#paths[path].to === host;
      isNew = this.#set(path, isIntendedHost ? isLarge ? "reached" : "small" : "elsewhere") ||
        isNew;
    }
    return isNew;
  }

  /**
   * `reached` is final, but may replace a failure: a datagram can arrive after a failed attempt.
   */
  #set(path: number, outcome: Outcome): boolean {
    const before = this.#outcomes[path]!;
    if (before === outcome || before === "reached") return false;
    this.#outcomes[path] = outcome;
    if (!isProvisional(before)) this.#settled--;
    if (!isProvisional(outcome)) this.#settled++;
    return true;
  }
}

/** Returns whether the outcome may still improve. */
function isProvisional(outcome: Outcome): boolean {
  return outcome === "closed" || outcome === "small" || outcome === "elsewhere";
}
