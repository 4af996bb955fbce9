/** Tracks the view of each simulated process, and whether the group still has a quorum. */

import type { ProcessId } from "../../base/process.ts";
import type { Member } from "../protocol/views/view.ts";
import type { ViewSyncEvent } from "../protocol/views/view_sync_group.ts";

type InstalledView = Extract<ViewSyncEvent, { readonly type: "view" }>;

/**
 * What became of a member. It has `ended` only if the others can prove that. A member that they
 * merely suspect, or that is permanently unreachable, has `vanished`.
 */
export type Fate = "lives" | "leaves" | "ended" | "vanished";

/**
 * Returns whether the survivors must make progress: they are a majority, or one of two whose
 * partner is proven dead. This doesn't use the protocol's `isQuorum`, because a bug there would
 * lower the expectation too.
 */
function mustMakeProgress(size: number, survivors: number, dead: number): boolean {
  return 2 * survivors > size || (size === 2 && survivors === 1 && dead === 1);
}

export class ViewTracker {
  readonly #current = new Map<ProcessId, InstalledView>();
  #newest: InstalledView | null = null;

  /** How often a live process was excluded. */
  excluded = 0;

  /** The number of view changes. */
  get changes(): number {
    return (this.#newest?.number ?? 1) - 1;
  }

  /**
   * Records that a process has installed a view or has been excluded. Returns whether it is the
   * first process to install that view after a view change.
   */
  record(process: ProcessId, event: ViewSyncEvent): boolean {
    if (event.type === "outside") {
      this.#current.delete(process);
      this.excluded++;
    }
    if (event.type !== "view") return false;
    this.#current.set(process, event);
    if (event.number <= (this.#newest?.number ?? 0)) return false;
    this.#newest = event;
    return event.number > 1;
  }

  /** Returns whether these processes are all in the same view. */
  areInSameView(reachable: readonly ProcessId[]): boolean {
    return new Set(reachable.map((p) => this.#current.get(p)?.number)).size <= 1;
  }

  /**
   * Returns whether the group can make progress once the network has healed and all detectable
   * exits are known.
   *
   * If the newest view was installed only by processes that have since died, the members of the
   * previous view have to decide it again. A member that is leaving may also leave too few behind.
   */
  canMakeProgress(
    reachable: readonly ProcessId[],
    fateOf: (member: Member, view: readonly Member[]) => Fate,
  ): boolean {
    const latest = reachable.reduce<InstalledView | null>((best, p) => {
      const view = this.#current.get(p);
      return view !== undefined && view.number > (best?.number ?? 0) ? view : best;
    }, null);
    if (latest === null) return false;
    return [latest, this.#newest!].every(({ members }) => {
      const fates = members.map((member) => fateOf(member, members));
      const count = (fate: Fate) => fates.filter((each) => each === fate).length;
      const alive = count("lives");
      const leaving = count("leaves");
      const ended = count("ended");
      return mustMakeProgress(members.length, alive + leaving, ended) &&
        (alive === 0 || mustMakeProgress(members.length - leaving, alive, ended));
    });
  }
}
