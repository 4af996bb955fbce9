/** Tracks the view of each simulated process, and whether the group still has a quorum. */

import type { ProcessId } from "../../base/process.ts";
import type { Member } from "../protocol/views/view.ts";
import type { ViewSyncEvent } from "../protocol/views/view_sync_group.ts";

type InstalledView = Extract<ViewSyncEvent, { readonly type: "view" }>;

/**
 * The status of a member. A member is `proven-dead` only if the others can prove its exit. If they
 * merely suspect it, or if it is permanently isolated, it is `unreachable`.
 */
export type MemberStatus = "alive" | "leaving" | "proven-dead" | "unreachable";

/**
 * Returns whether the survivors must make progress: either they are a majority, or the view has two
 * members and the other one is proven dead. This function doesn't use the protocol's `isQuorum`,
 * because a bug there would weaken this check too.
 */
function mustMakeProgress(
  viewSize: number,
  survivorCount: number,
  provenDeadCount: number,
): boolean {
  return 2 * survivorCount > viewSize ||
    (viewSize === 2 && survivorCount === 1 && provenDeadCount === 1);
}

export class ViewTracker {
  readonly #currentViews = new Map<ProcessId, InstalledView>();
  #newestView: InstalledView | null = null;

  /** The number of times that a live process was excluded. */
  exclusionCount = 0;

  /** The number of view changes. */
  get changeCount(): number {
    return (this.#newestView?.number ?? 1) - 1;
  }

  /**
   * Records that a process has installed a view or has been excluded. Returns whether it is the
   * first process to install that view after a view change.
   */
  record(process: ProcessId, event: ViewSyncEvent): boolean {
    if (event.type === "outside") {
      this.#currentViews.delete(process);
      this.exclusionCount++;
    }
    if (event.type !== "view") return false;
    this.#currentViews.set(process, event);
    if (event.number <= (this.#newestView?.number ?? 0)) return false;
    this.#newestView = event;
    return event.number > 1;
  }

  /** Returns whether these processes are all in the same view. */
  areInSameView(reachable: readonly ProcessId[]): boolean {
    return new Set(reachable.map((p) => this.#currentViews.get(p)?.number)).size <= 1;
  }

  /**
   * Returns whether the group can make progress once the network has healed and all detectable
   * exits are known.
   *
   * If the newest view was installed only by processes that have since died, the members of the
   * previous view have to decide on the next view again. So both views need a quorum, with and
   * without the members that are leaving.
   */
  canMakeProgress(
    reachable: readonly ProcessId[],
    getStatus: (member: Member, view: readonly Member[]) => MemberStatus,
  ): boolean {
    const latestReachableView = reachable.reduce<InstalledView | null>((best, p) => {
      const view = this.#currentViews.get(p);
      return view !== undefined && view.number > (best?.number ?? 0) ? view : best;
    }, null);
    if (latestReachableView === null) return false;
    return [latestReachableView, this.#newestView!].every(({ members }) => {
      const statuses = members.map((member) => getStatus(member, members));
      const count = (status: MemberStatus) =>
        statuses.filter((candidate) => candidate === status).length;
      const alive = count("alive");
      const leaving = count("leaving");
      const provenDead = count("proven-dead");
      return mustMakeProgress(members.length, alive + leaving, provenDead) &&
        (alive === 0 || mustMakeProgress(members.length - leaving, alive, provenDead));
    });
  }
}
