/**
 * Collects the evidence that a group has existed without this process. If the group then starts
 * with an empty state, its earlier state has been lost.
 */

import { MAX_GROUP_SIZE } from "../../../base/process.ts";
import type { View } from "../views/view.ts";
import type { ViewMessage } from "../views/view_messages.ts";
import type { GroupList } from "./group_list.ts";
import { GroupNumbers } from "./group_numbers.ts";

export interface GroupExistenceOptions {
  readonly selfId: number;
  /** See `NamedGroupOptions`. */
  readonly listId: number;
  readonly settingsHash: number;
  /**
   * Called when another process that was waiting to join creates the group with an empty state.
   * `hasExisted` doesn't count that new group.
   */
  readonly onPeerBootstrap?: ((hasExisted: boolean) => void) | undefined;
}

/** A group that has sent this process a list of members without it. */
interface Sighting {
  readonly group: number;
  readonly highestView: number;
}

export class GroupExistence {
  readonly #options: GroupExistenceOptions;
  readonly #groupNumbers: GroupNumbers;
  /** Whether there is evidence other than `#sighting`. */
  #hasExisted = false;
  /** Datagrams are reordered, so this group may yet turn out to be one that has just been created. */
  #sighting: Sighting | null = null;
  #isInView = false;
  /** The IDs of the processes without a state that asked to join while this one was in no group. */
  readonly #otherJoinerIds = new Set<number>();
  /** The ID of the other joiner that created the group; 0 if none did. */
  #creatorId = 0;

  constructor(options: GroupExistenceOptions) {
    this.#options = options;
    this.#groupNumbers = new GroupNumbers(options.listId);
  }

  /** Whether the group is known to have existed before this process joined or recreated it. */
  get hasExisted(): boolean {
    return this.#hasExisted || this.#sighting !== null;
  }

  recordList({ hasExisted }: GroupList): void {
    this.#hasExisted ||= hasExisted;
  }

  /** Records this process's view; null means that it is in none. */
  recordView(view: View | null): void {
    this.#hasExisted ||= this.#isInView && view === null;
    this.#isInView = view !== null;
  }

  /** Must be called before the group handles the message. */
  recordMessage({ from, group, view, body }: ViewMessage): void {
    const { selfId, settingsHash, onPeerBootstrap } = this.#options;
    const isWaiting = !this.#isInView && this.#otherJoinerIds.size < MAX_GROUP_SIZE;
    if (body.type === "join" && view === 0 && isWaiting) this.#otherJoinerIds.add(from.id);
    const isOurGroup = body.type === "terms"
      ? body.terms === settingsHash
      : body.type === "inside" && this.#groupNumbers.includes(group);
    if (!isOurGroup || !("members" in body)) return;
    const sighting = this.#sighting;
    const isSighted = sighting?.group === group;
    const highestView = isSighted ? Math.max(view, sighting.highestView) : view;
    this.#hasExisted ||= sighting !== null && !isSighted;
    const isSoleCreator = view === 1 && body.members.length === 1;
    if (isSoleCreator && this.#otherJoinerIds.delete(from.id)) {
      onPeerBootstrap?.(this.#hasExisted);
      this.#creatorId = from.id;
    }
    // Earlier releases announce a group even if they refuse to start it.
    const mayStillRefuse = from.id === this.#creatorId && highestView <= 1;
    if (mayStillRefuse) this.#sighting = null;
    else if (body.members.every(({ id }) => id !== selfId)) {
      this.#sighting = { group, highestView };
    }
  }
}
