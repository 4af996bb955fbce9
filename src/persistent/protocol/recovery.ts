/**
 * How the coordinator handles restores. It maintains the store's epochs, detects a restore from a
 * participant's log, and reconciles the memberships that a restore has undone.
 */

import type { Millis } from "../../base/process.ts";
import { PERSISTENT_COVERAGE_POINTS } from "./coverage.ts";
import type { MessageLog } from "./message_log.ts";
import type { MemberId, Message } from "./messages.ts";
import {
  compareLogWithStore,
  type Epoch,
  type LogPosition,
  type LogRelation,
  type Loss,
  MAX_CHANGED_MEMBERS,
  recordRestore,
  type Restore,
  type Timeline,
  withEpoch,
} from "./store_history.ts";

/**
 * The maximum number of restores that one run records, so that a faulty participant can't keep
 * disrupting the other participants.
 */
const MAX_RESTORES_PER_RUN = 4;

/**
 * The history of a store during one run of its coordinator. All state is in the store, so a failed
 * batch leaves nothing to undo here.
 */
export class Recovery {
  readonly #log: MessageLog;
  /**
   * This run's first epoch. The epoch is stored with the run's first message, so that startup
   * writes nothing.
   */
  readonly #epoch: Epoch;
  readonly #messageAt: (seq: number) => Message | undefined;

  constructor(log: MessageLog, epoch: string, messageAt: (seq: number) => Message | undefined) {
    this.#log = log;
    this.#epoch = { id: epoch, after: log.lastSeq };
    this.#messageAt = messageAt;
  }

  /** The store name and history that are sent to participants, including the open batch. */
  get timeline(): Timeline {
    const { store, history: { restores, deletions } } = this.#log;
    return { store, history: { epochs: this.#epochs, restores, deletions } };
  }

  /**
   * Adds the current epoch to the open batch unless it is already stored. Called before a message
   * is appended.
   */
  saveEpoch(): void {
    const { store, history } = this.#log;
    const epochs = this.#epochs;
    if (epochs !== history.epochs) this.#log.saveHistory(store, { ...history, epochs });
  }

  get #epochs(): readonly Epoch[] {
    const { epochs } = this.#log.history;
    return this.#restoresInRun === null ? withEpoch(epochs, this.#epoch) : epochs;
  }

  /**
   * The number of restores recorded in this run; each starts an epoch named `ID+COUNT`. Null if no
   * epoch of this run is stored.
   */
  get #restoresInRun(): number | null {
    const [id, count = 0] = this.#log.history.epochs.at(-1)?.id.split("+") ?? [];
    return id === this.#epoch.id ? Number(count) : null;
  }

  // --- detecting a restore

  /** Returns whether a log contradicts the store. If so, records the restore in the open batch. */
  checkLog(position: LogPosition, now: Millis): boolean {
    const relation = compareLogWithStore(position, this.timeline);
    if (relation.type === "same") return this.checkLastMessage(position.logged, position.at, now);
    if (relation.type !== "diverged") return false;
    const { loss } = relation;
    // If the log has an epoch that starts at `loss.after`, the log itself may have branched off
    // after an earlier restore. The store's messages before this run may then predate the
    // registration of a lost member.
    const mayHaveBranchedEarlier = position.epochs.some(({ after }) => after === loss.after);
    this.#recordRestore(
      mayHaveBranchedEarlier ? { ...loss, membersAfter: this.#epoch.after } : loss,
      now,
    );
    return true;
  }

  /**
   * Like `checkLog`, but for when only the log's last message is known. The log must be from this
   * store.
   */
  checkLastMessage(seq: number, at: Millis | undefined, now: Millis): boolean {
    if (this.#matchesMessage(seq, at)) return false;
    // The restore most likely happened at the last restart before that message.
    const after = this.#epochs.findLast((epoch) => epoch.after < seq)?.after ?? 0;
    // Once a restore has been recorded, the store has a new name, so no log can hold an earlier
    // state of the store under the current name.
    if (!this.#restoresInRun) this.#recordRestore({ after, upTo: seq }, now);
    return true;
  }

  /** Whether a log has only this store's messages. Unlike `checkLog`, it records nothing. */
  agreesWith(position: LogPosition): boolean {
    return compareLogWithStore(position, this.timeline).type === "same" &&
      this.#matchesMessage(position.logged, position.at);
  }

  /** Whether the store has had a message `seq`, and doesn't have it with another send time. */
  #matchesMessage(seq: number, at: Millis | undefined): boolean {
    const storedMessage = at === undefined ? undefined : this.#messageAt(seq);
    return seq <= this.#log.lastSeq && (storedMessage === undefined || storedMessage.at === at);
  }

  #recordRestore(loss: Loss & Pick<Restore, "membersAfter">, now: Millis): void {
    const log = this.#log;
    const count = (this.#restoresInRun ?? 0) + 1;
    if (count > MAX_RESTORES_PER_RUN) return;
    PERSISTENT_COVERAGE_POINTS.restoreDetected.hit();
    const id = `${this.#epoch.id}+${count}`;
    const epochs = withEpoch(this.#epochs, { id, after: log.lastSeq });
    log.saveHistory(log.store, { ...log.history, epochs });
    recordRestore(log, id, loss, now);
  }

  // --- memberships

  /**
   * Returns the restore that may have undone the membership recorded in a log. Returns undefined if
   * there was no restore, or if the member has registered or deregistered since the restore.
   */
  findUndoingRestore(
    id: MemberId,
    position: LogPosition | undefined,
  ): Extract<LogRelation, { type: "restored" }> | undefined {
    if (position === undefined || this.#hasChangedSinceRestore(id)) return undefined;
    const relation = compareLogWithStore(position, this.timeline);
    return relation.type === "restored" ? relation : undefined;
  }

  /** Records in the open batch that a member has registered or deregistered. */
  recordChange(id: MemberId): void {
    const { store, history } = this.#log;
    if (history.restores.length === 0 || this.#hasChangedSinceRestore(id)) return;
    this.#log.saveHistory(store, { ...history, changed: [...history.changed, id] });
  }

  #hasChangedSinceRestore(id: MemberId): boolean {
    const { changed } = this.#log.history;
    return changed.length >= MAX_CHANGED_MEMBERS || changed.includes(id);
  }

  /**
   * Returns the sequence number above which messages are retained for members that joined after the
   * backup. The restored store doesn't know those members. They count as offline since the restore,
   * and get the same timeout as a silent member. Like {@linkcode prunableUpTo}, this method
   * measures age from the time of the latest message.
   */
  retentionBoundary(
    tdMs: Millis,
    offlineTimeoutMs: Millis,
    ageIndex: Pick<MessageLog, "firstSince">,
  ): number {
    const lastMessageAt = this.#log.lastAt;
    let boundary = Infinity;
    for (const { at, after, membersAfter = after } of this.#log.history.restores) {
      if (lastMessageAt - at > offlineTimeoutMs) continue;
      const expiredUpTo = lastMessageAt - at > tdMs
        ? ageIndex.firstSince(lastMessageAt - Math.floor(tdMs)) - 1
        : 0;
      boundary = Math.min(boundary, Math.max(membersAfter, expiredUpTo));
    }
    return boundary;
  }
}
