/** One view of a group and the change that ends it, as the steps so far show them. */

import type { DurableSuccessor, DurableView } from "../../history/durable_steps.ts";
import type { MessageNumber } from "../../history/member_history.ts";
import type { ObservedDisk, ObservedProcess } from "./observed_disk.ts";

/** The disk behind a promise or an acceptance. */
export interface Voter {
  readonly name: string;
  readonly diskId: string;
  readonly isCopy: boolean;
}

export interface ObservedPromise extends Voter {
  /** The length of the log that the promise reports. */
  readonly lastIndex: number;
  /** 0 if it reports no acceptance. */
  readonly acceptedBallot: number;
}

/** The replies to one ballot that have reached one disk's processes. */
export interface Replies {
  readonly promises: ObservedPromise[];
  readonly acceptances: Voter[];
}

/** A ballot's value, as its coordinator has synced it. */
export interface Proposal {
  readonly ballot: number;
  readonly successor: DurableSuccessor;
  readonly proposer: ObservedProcess;
  /** The promises that the coordinator had received by then, and its own. */
  readonly promises: readonly ObservedPromise[];
}

export class ObservedView {
  readonly #replies = new Map<ObservedDisk, Map<number, Replies>>();

  /** As the first disk has stored it. */
  readonly view: DurableView;
  /** The view's total order, as far as any disk has synced it. */
  readonly order: MessageNumber[] = [];
  /** How far each disk has synced this view's log before it promised. */
  readonly syncedIndices = new Map<ObservedDisk, number>();
  /** The highest index that each disk's process has acknowledged. */
  readonly acknowledgedIndices = new Map<ObservedDisk, number>();
  /** By process ID: the disks of those that have sent a message of the view change. */
  readonly senders = new Map<number, Voter>();
  /** By ballot. */
  readonly proposals = new Map<number, Proposal>();
  /** Whether all members have synced the view. */
  isRunning = false;

  constructor(view: DurableView) {
    this.view = view;
  }

  /** Returns the message that the view has ordered at this index, if any disk has synced it. */
  messageAt(index: number): MessageNumber | undefined {
    return this.order[index - this.view.baseIndex - 1];
  }

  repliesTo(coordinator: ObservedDisk, ballot: number): Replies {
    return this.#replies.getOrInsertComputed(coordinator, () => new Map())
      .getOrInsertComputed(ballot, () => ({ promises: [], acceptances: [] }));
  }

  /** Whether these are a majority of the voters without the copies, or else all voters. */
  isQuorum(replies: readonly Voter[]): boolean {
    const voters = this.view.roster.filter(({ diskId }) => diskId !== null);
    const repliesByVoter = voters.map((voter) =>
      replies.filter(({ diskId }) => diskId === voter.diskId)
    );
    const originals = repliesByVoter.filter((own) => own.some(({ isCopy }) => !isCopy));
    return 2 * originals.length > voters.length || repliesByVoter.every((own) => own.length > 0);
  }
}

/** Returns, for example, `a, b (a copy)`. */
export function describeVoters(voters: readonly Voter[]): string {
  const names = voters.map(({ name, isCopy }) => isCopy ? `${name} (a copy)` : name);
  return [...new Set(names)].sort().join(", ");
}
