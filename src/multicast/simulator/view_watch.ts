/**
 * Which views the processes of a simulated world are in, and whether enough of them live to go on.
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";
import type { GroupNews } from "../protocol/views/lasting_group.ts";
import type { Member } from "../protocol/views/view.ts";

/** What a process knows of a view that it has begun. */
type BegunView = Extract<GroupNews, { readonly type: "view" }>;

/** What became of a member. It has `ended` only if the others can prove that; a member that they
 * merely suspect, or can't work with for good, has `vanished`. */
export type Fate = "lives" | "leaves" | "ended" | "vanished";

/** Whether this many survivors must go on: a majority, or one of two whose partner is proven dead. It
 * doesn't use the protocol's `isQuorum`, or a bug there would lower the expectation too. */
function mustGoOn(size: number, survivors: number, dead: number): boolean {
  return 2 * survivors > size || (size === 2 && survivors === 1 && dead === 1);
}

/** Watches the views of a world. */
export class ViewWatch {
  readonly #current = new Map<ProcessId, BegunView>();
  #newest: BegunView | null = null;

  /** How often processes were left out that lived. */
  excluded = 0;

  /** How many views have followed the first. */
  get changes(): number {
    return (this.#newest?.number ?? 1) - 1;
  }

  /** A process has begun a view, or is outside. Returns whether it is the first in a view that follows
   * another. */
  moved(process: ProcessId, news: GroupNews): boolean {
    if (news.type === "outside") {
      this.#current.delete(process);
      this.excluded++;
    }
    if (news.type !== "view") return false;
    this.#current.set(process, news);
    if (news.number <= (this.#newest?.number ?? 0)) return false;
    this.#newest = news;
    return news.number > 1;
  }

  /** Whether these are all in one view. */
  areTogether(living: readonly ProcessId[]): boolean {
    return new Set(living.map((p) => this.#current.get(p)?.number)).size <= 1;
  }

  /**
   * Whether the group can go on, once everybody is heard and all deaths that can be known are.
   *
   * If the newest view was only begun by processes that are dead now, those of the one before have to
   * decide it again. And whoever wants to leave may leave too few behind.
   */
  canGoOn(
    living: readonly ProcessId[],
    fateOf: (member: Member, view: readonly Member[]) => Fate,
  ): boolean {
    const latest = living.reduce<BegunView | null>((best, p) => {
      const view = this.#current.get(p);
      return view !== undefined && view.number > (best?.number ?? 0) ? view : best;
    }, null);
    if (latest === null) return false;
    return [latest, this.#newest!].every(({ members }) => {
      const fates = members.map((member) => fateOf(member, members));
      const count = (fate: Fate) => fates.filter((each) => each === fate).length;
      const lives = count("lives");
      const leaves = count("leaves");
      const ended = count("ended");
      return mustGoOn(members.length, lives + leaves, ended) &&
        (lives === 0 || mustGoOn(members.length - leaves, lives, ended));
    });
  }
}
