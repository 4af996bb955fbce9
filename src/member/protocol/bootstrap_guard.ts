/** Applies `--bootstrap`, and tells a new group from one that has lost its state. */

import type { StateOrigin } from "./program_readiness.ts";

/**
 * When a member may start a group with an empty state. `first` allows it only if the group hasn't
 * run before.
 */
export type BootstrapPolicy = "always" | "first" | "never";

export interface BootstrapGuardOptions {
  readonly policy: BootstrapPolicy;
  /** Whether this member is known to have been in the group in an earlier run. */
  readonly hasRunBefore: boolean;
  readonly isDurable: boolean;
  /** Called when the program has to be told that its next state is empty. */
  readonly onEmptyStart: (origin: Exclude<StateOrigin, "joined">) => void;
}

export class BootstrapGuard {
  readonly #options: BootstrapGuardOptions;

  constructor(options: BootstrapGuardOptions) {
    this.#options = options;
  }

  /**
   * Called when this member is about to start the group with an empty state. Returns why it must
   * refuse, or null.
   */
  handleBootstrap(hasGroupExisted: boolean): string | null {
    const { policy, hasRunBefore, isDurable, onEmptyStart } = this.#options;
    const isAfterLoss = hasRunBefore || hasGroupExisted;
    if (policy === "always" || policy === "first" && !isAfterLoss) {
      onEmptyStart(isAfterLoss ? "after-loss" : "first");
      return null;
    }
    const problem = isDurable
      ? "every member's data directory is empty (are the volumes mounted?)"
      : isAfterLoss
      ? "the group has run before, but no member has its state any more"
      : "the group isn't running";
    return `${problem}, and --bootstrap ${policy} forbids starting it with an empty state; to ` +
      "start it anyway, use --bootstrap always";
  }

  /**
   * Called when another member starts the group with an empty state, and this one is about to join.
   */
  handlePeerBootstrap(hasGroupExisted: boolean): void {
    const { hasRunBefore, onEmptyStart } = this.#options;
    if (hasRunBefore || hasGroupExisted) onEmptyStart("after-loss");
  }
}
