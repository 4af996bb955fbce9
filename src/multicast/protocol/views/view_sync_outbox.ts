/** The outbox of a view-synchronous group, and the events that it reports. */

import type { Millis, ProcessId } from "../../../base/process.ts";
import type { Departure } from "../../../base/view_record.ts";
import type { FrameOutbox } from "../frame.ts";
import { type Member, positionOf, type Successor, type View } from "./view.ts";
import type { ViewMessage } from "./view_messages.ts";

/** A former member, and why it left the view. */
export interface DepartedMember {
  readonly member: Member;
  readonly why: Departure;
}

export type ViewSyncEvent =
  /**
   * A new view. `joined` and `departures` are the changes since this process's previous view, and
   * are empty in its first view.
   */
  | {
    readonly type: "view";
    readonly number: number;
    readonly members: readonly Member[];
    readonly joined: readonly Member[];
    readonly departures: readonly DepartedMember[];
    /** When the view change started to block this process. */
    readonly blockedSince: Millis;
  }
  /**
   * The quorum is lost, because these members are unreachable. An empty list means that the quorum
   * is restored. The type string matches the `halted` event in JSON output.
   */
  | { readonly type: "halted"; readonly unreachable: readonly Member[] }
  /**
   * The other members have excluded this process, which is now trying to rejoin. The type string
   * matches the `outside` event in JSON output.
   */
  | { readonly type: "outside" };

/**
 * The group's interface to the network and the application. The methods must not call back into the
 * group.
 */
export interface ViewSyncOutbox {
  /** Opens a channel for frames with this run number, between these members. */
  open(run: number, members: readonly Member[], self: number): FrameOutbox;
  /** Closes the channel with this run number. */
  close(run: number): void;
  /** Sends a membership message, which may be lost. */
  sendViewMessage(to: Member, message: ViewMessage): void;
  /** This process has multicast its message `seq`, counted from 1. */
  onMulticast(seq: number, time: number, sizeBytes: number): void;
  /** A message from the process with this ID has been received from the network. */
  onReceive(sender: number, seq: number, time: number): void;
  /** Delivers a message to the application, which may read `payload` but not keep it. */
  deliver(sender: number, seq: number, time: number, payload: Uint8Array, stamp?: number): void;
  /** Returns the application's current state, for a joiner. */
  saveState(): Uint8Array;
  /**
   * Replaces the application's state after missed deliveries. In `fifo` and `causal` order, this
   * process may have delivered messages that the other members will deliver only later. This
   * process doesn't deliver those messages again.
   */
  restoreState(state: Uint8Array): void;
  onEvent(event: ViewSyncEvent): void;
}

/**
 * Returns the members that aren't in the next view, with the reasons. A member that is rejoining
 * doesn't count as crashed, although its former incarnation has ended.
 */
export function listDepartures(
  { members }: View,
  successor: Successor,
  detector: { hasCrashed(p: ProcessId): boolean },
  joiners: readonly Member[],
): DepartedMember[] {
  const liveIds = new Set([...successor.members, ...joiners].map(({ id }) => id));
  return members.flatMap((member, p) => {
    if (positionOf(member, successor.members) !== -1) return [];
    const hasCrashed = detector.hasCrashed(p) && !liveIds.has(member.id);
    const reason = successor.left.includes(p) ? "left" : hasCrashed ? "ended" : "silent";
    return [{ member, why: reason }];
  });
}
