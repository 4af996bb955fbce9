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
  /** Called when another process that was waiting to join creates the group with an empty state. */
  readonly onPeerBootstrap?: (() => void) | undefined;
}

export class GroupExistence {
  readonly #options: GroupExistenceOptions;
  readonly #groupNumbers: GroupNumbers;
  #hasExisted = false;
  #isInView = false;
  /** The IDs of the processes that asked to join while this one wasn't in a group yet. */
  readonly #otherJoinerIds = new Set<number>();
  /** The ID of the other joiner that created the group; 0 if none did. */
  #creatorId = 0;

  constructor(options: GroupExistenceOptions) {
    this.#options = options;
    this.#groupNumbers = new GroupNumbers(options.listId);
  }

  /** Whether the group is known to have existed before this process joined or recreated it. */
  get hasExisted(): boolean {
    return this.#hasExisted;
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
    if (body.type === "join" && isWaiting) this.#otherJoinerIds.add(from.id);
    const isOurGroup = body.type === "terms"
      ? body.terms === settingsHash
      : body.type === "inside" && this.#groupNumbers.includes(group);
    if (!isOurGroup || !("members" in body)) return;
    const isSoleCreator = view === 1 && body.members.length === 1;
    if (isSoleCreator && this.#otherJoinerIds.delete(from.id)) {
      onPeerBootstrap?.();
      this.#creatorId = from.id;
    }
    if (from.id === this.#creatorId && view <= 1) return; // The creator may still refuse to start.
    this.#hasExisted ||= body.members.every(({ id }) => id !== selfId);
  }
}
