/** Applies `--bootstrap`, and tells a new group or disk from one whose state is missing. */

import type { StateOrigin } from "./program_readiness.ts";

/**
 * When a member may start a group with an empty state. `first` allows it only if the group hasn't
 * run before.
 */
export type BootstrapPolicy = "always" | "first" | "never";

/** A member's policy, and what it knows about itself when it starts. */
export interface StartConditions {
  readonly policy: BootstrapPolicy;
  /** Whether this member is known to have been in the group in an earlier run. */
  readonly hasRunBefore: boolean;
  /** Why the member can't read or write the record of its runs, and what to do about that. */
  readonly markerProblem?: string | undefined;
}

export interface BootstrapGuardOptions extends StartConditions {
  /** The data directory of a durable member. */
  readonly directory?: string | undefined;
  /** Called when the program has to be told that its next state is empty. */
  readonly onEmptyStart: (origin: Exclude<StateOrigin, "joined">) => void;
}

const EMPTY_START_ADVICE = "to start the group afresh, start its members with --bootstrap always";

/**
 * Returns why a member must not take an empty data directory for a new disk, or null. The group
 * would give that disk the member's vote, and refuse the real one from then on.
 *
 * @param earlierDirectory Where the member had its data, if that is known.
 */
export function findNewDiskRefusal(
  { policy, hasRunBefore, markerProblem }: StartConditions,
  directory: string,
  earlierDirectory: string = directory,
): string | null {
  if (policy === "always") return null;
  const advice = `To replace a lost disk, add --replace; ${EMPTY_START_ADVICE}`;
  if (hasRunBefore) {
    const cause = earlierDirectory === directory
      ? ": is its volume mounted, and the path right?"
      : ` with ${earlierDirectory}.`;
    return `${directory} has no data, but this member has run before${cause} ${advice}`;
  }
  if (policy === "never" || markerProblem === undefined) return null;
  return `${directory} has no data, and this member may have run before: ${markerProblem}. ${advice}`;
}

export class BootstrapGuard {
  readonly #options: BootstrapGuardOptions;

  constructor(options: BootstrapGuardOptions) {
    this.#options = options;
  }

  /** Returns why this member must not take part in a start with an empty state, or null. */
  findRefusal(hasGroupExisted: boolean): string | null {
    const { policy, hasRunBefore, markerProblem, directory } = this.#options;
    const isAfterLoss = hasRunBefore || hasGroupExisted;
    if (policy === "always") return null;
    if (policy === "first" && !isAfterLoss) {
      if (markerProblem === undefined) return null;
      return `the group may have run before: ${markerProblem}; ${EMPTY_START_ADVICE}`;
    }
    const problem = directory !== undefined
      ? `${directory} and all other members' directories have no data (are the volumes mounted?)`
      : isAfterLoss
      ? "the group has run before, but no member has its state any more"
      : "the group isn't running";
    return `${problem}, and --bootstrap ${policy} forbids an empty start; ${EMPTY_START_ADVICE}`;
  }

  /**
   * Called when this member is about to start the group with an empty state. Returns why it must
   * refuse, or null.
   */
  handleBootstrap(hasGroupExisted: boolean): string | null {
    const { hasRunBefore, onEmptyStart } = this.#options;
    const refusal = this.findRefusal(hasGroupExisted);
    if (refusal === null) onEmptyStart(hasRunBefore || hasGroupExisted ? "after-loss" : "first");
    return refusal;
  }

  /**
   * Called when another member starts the group with an empty state, and this one is about to join.
   */
  handlePeerBootstrap(hasGroupExisted: boolean): void {
    const { hasRunBefore, onEmptyStart } = this.#options;
    if (hasRunBefore || hasGroupExisted) onEmptyStart("after-loss");
  }
}
