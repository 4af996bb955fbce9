/**
 * The coordinator's disk. Committed data survives a crash of the coordinator's process; the open
 * batch is lost.
 */

import type { Millis } from "../../base/process.ts";
import { MemoryMessageLog } from "../protocol/memory_message_log.ts";
import type { MemberRecord } from "../protocol/message_log.ts";
import type { MemberId, Message } from "../protocol/messages.ts";
import { type Deletion, recordDeletion, type StoreHistory } from "../protocol/store_history.ts";
import type { ChangeObserver } from "./change_observer.ts";

/** The hooks that the store calls around a commit. */
export interface StoreHost {
  /** Returns whether the process is still alive. If it isn't, the commit is skipped. */
  beforeCommit(): boolean;
  /** The batch is durable. */
  onCommitted(): void;
  /** The batch could not be committed. */
  onCommitFailed(): void;
  readonly changes: ChangeObserver;
}

/** An in-memory store that reports its changes. */
export class SimulatedStore extends MemoryMessageLog {
  host: StoreHost | null = null;
  /** The ranges of messages that the store treats as missing. */
  deletions: readonly Deletion[] = [];

  override append(message: Message, request: string): void {
    super.append(message, request);
    this.host?.changes.onGranted(request, message);
  }

  override cacheReply(request: string, seq: number, at: Millis): void {
    super.cacheReply(request, seq, at);
    this.host?.changes.onGranted(request, null);
  }

  override saveMember(record: MemberRecord): void {
    super.saveMember(record);
    this.host?.changes.onMemberSaved(record.id, record, this.lastSeq);
  }

  override removeMember(id: MemberId): void {
    super.removeMember(id);
    this.host?.changes.onMemberSaved(id, null, this.lastSeq);
  }

  override saveHistory(store: string, history: StoreHistory): void {
    if (store !== this.store) this.host?.changes.onRenamed(store);
    super.saveHistory(store, history);
  }

  override read(after: number, maxMessages: number, maxBytes: number): Message[] {
    if (this.deletions.length === 0) return super.read(after, maxMessages, maxBytes);
    const first = this.#nextUndeletedSeq(Math.max(after + 1, super.firstSince(-Infinity)));
    const messages = super.read(first - 1, maxMessages, maxBytes);
    const firstDeletedIndex = messages.findIndex(({ seq }) => this.#nextUndeletedSeq(seq) !== seq);
    return firstDeletedIndex < 0 ? messages : messages.slice(0, firstDeletedIndex);
  }

  override firstSince(at: Millis): number {
    return this.#nextUndeletedSeq(super.firstSince(at));
  }

  /** Returns the lowest sequence number that is at least `seq` and isn't deleted. */
  #nextUndeletedSeq(seq: number): number {
    const deletion = this.deletions.find(({ first, last }) => first <= seq && seq <= last);
    return deletion === undefined ? seq : this.#nextUndeletedSeq(deletion.last + 1);
  }

  override copyFrom(other: SimulatedStore): void {
    super.copyFrom(other);
    this.deletions = other.deletions;
  }

  /** Deletes messages while no coordinator runs, and records the deletion as a repair would. */
  delete(deletion: Deletion): void {
    this.deletions = [...this.deletions, deletion];
    this.edit(() => recordDeletion(this, deletion));
  }

  /** Makes a durable change while no coordinator is running. */
  edit(change: () => void): void {
    const { host, failure } = this;
    this.host = this.failure = null;
    change();
    this.commit();
    this.host = host;
    this.failure = failure;
  }

  override commit(): void {
    if (this.host?.beforeCommit() === false) return;
    try {
      super.commit();
    } catch (error) {
      this.host?.onCommitFailed();
      throw error;
    }
    this.host?.onCommitted();
  }

  /** The latest timestamp in the store. */
  get latestTime(): Millis {
    const times = [...this.members()].map(({ offlineSince }) => offlineSince ?? 0);
    return Math.max(this.lastAt, ...times);
  }
}
