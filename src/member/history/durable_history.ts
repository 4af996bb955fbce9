/** The history of a durable group: what its programs saw, what its disks stored, and the faults. */

import type { Millis } from "../../base/process.ts";
import type {
  LeavePolled,
  MessageNumber,
  PipeEvent,
  ProcessExited,
  ProcessNumber,
} from "./member_history.ts";

export interface MessageSent {
  readonly event: "sent";
  readonly process: ProcessNumber;
  readonly message: MessageNumber;
  /** The message's number among those of its program. Rejected messages leave gaps. */
  readonly seq: number;
}

export interface MessageDelivered {
  readonly event: "delivered";
  readonly process: ProcessNumber;
  /** 0 if the content isn't that of any message. */
  readonly message: MessageNumber;
  readonly position: number;
  readonly sender: string;
  readonly seq: number;
  readonly isSelf: boolean;
  /** At a message's first delivery, the members of the view whose disks haven't synced it. */
  readonly unsyncedAt: readonly string[];
}

/** The program's state was replaced by a snapshot that has these messages. */
export interface SnapshotRestored {
  readonly event: "restored";
  readonly process: ProcessNumber;
  readonly sequence: readonly MessageNumber[];
  readonly position: number;
  readonly own: number;
}

/** A process has synced a view. It need not be a member. */
export interface ViewStored {
  readonly event: "view-stored";
  readonly process: ProcessNumber;
  readonly group: string;
  readonly number: number;
  readonly members: readonly ProcessNumber[];
  readonly learners: readonly ProcessNumber[];
  readonly voters: readonly string[];
  readonly baseIndex: number;
}

/** A process has sent a message of a view change. */
export interface VoteSent {
  readonly event: "voted";
  readonly process: ProcessNumber;
  readonly type: "freeze" | "frozen" | "propose" | "accept";
  readonly view: number;
  readonly ballot: number;
}

export type UntimedDurableEvent =
  | {
    readonly event: "started";
    readonly process: ProcessNumber;
    readonly name: string;
    /** The names in the process's members file. */
    readonly listed: readonly string[];
  }
  | MessageSent
  | MessageDelivered
  | SnapshotRestored
  | ViewStored
  | VoteSent
  | ProcessExited
  | LeavePolled
  | PipeEvent
  | { readonly event: "leaving"; readonly process: ProcessNumber }
  /** The process is exiting, and its stored snapshot lacks the program's last `count` messages. */
  | {
    readonly event: "left-unsaved";
    readonly process: ProcessNumber;
    readonly count: number;
    readonly isWarned: boolean;
    /** Whether the program has stalled, or has given an unusable snapshot. */
    readonly isProgramAtFault: boolean;
  }
  /** The process has found that a majority has other values. `isWrong`: whether that is so. */
  | {
    readonly event: "outvoted";
    readonly process: ProcessNumber;
    readonly isWrong: boolean;
    readonly isReady: boolean;
  }
  | { readonly event: "no-longer-outvoted"; readonly process: ProcessNumber }
  /** The program has been told that its call with this `seq` will never take effect. */
  | { readonly event: "expired"; readonly process: ProcessNumber; readonly seq: number }
  /** The program has asked for a read. A process numbers its reads from 1. */
  | { readonly event: "read-requested"; readonly process: ProcessNumber; readonly count: number }
  /** The program has answered its reads up to this one, from its current state. */
  | { readonly event: "readable"; readonly process: ProcessNumber; readonly count: number }
  /** The process has refused a proposal or a decision that cuts off committed entries. */
  | { readonly event: "cut-refused"; readonly process: ProcessNumber }
  /** The program has been told of a view. */
  | { readonly event: "view"; readonly process: ProcessNumber; readonly number: number }
  /** The process has found damage. `hasRotted`: whether a fault of its disk explains that. */
  | {
    readonly event: "damage-found";
    readonly process: ProcessNumber;
    readonly reason: string;
    readonly hasRotted: boolean;
  }
  /** With half of the disks or more lost, an operator has started a new group from this history. */
  | {
    readonly event: "recovered";
    readonly name: string;
    readonly sequence: readonly MessageNumber[];
  }
  /** These members' disks go back in time, so the group's guarantees end here. */
  | { readonly event: "rolled-back"; readonly names: readonly string[] }
  /** All members are in one view, and have nothing left to send or to deliver. */
  | { readonly event: "settled" }
  /** An informational note, such as a fault or a process's output. Checkers ignore it. */
  | { readonly event: "note"; readonly process: ProcessNumber | null; readonly text: string };

export type DurableEvent = UntimedDurableEvent & { readonly at: Millis };

/** The events of a run, in chronological order. */
export type DurableHistory = readonly DurableEvent[];

/** Returns a label for each process, such as `b#4`. */
export function listDurableLabels(history: DurableHistory): string[] {
  return history.flatMap((event) =>
    event.event === "started" ? [`${event.name}#${event.process}`] : []
  );
}

/** Returns, for example, `{a#0, b#1} with learners {c#2} of {a, b, c}`. */
export function describeStoredView(
  { members, learners, voters }: ViewStored,
  labels: readonly string[],
): string {
  const list = (processes: readonly ProcessNumber[]) =>
    `{${processes.map((process) => labels[process]).join(", ")}}`;
  const learnerText = learners.length > 0 ? ` with learners ${list(learners)}` : "";
  return `${list(members)}${learnerText} of {${voters.join(", ")}}`;
}
