/**
 * What can be seen of a group of programs from outside: what each program was told, and what was done
 * to the processes, the manager and the network.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";

/** Counts the processes of a run from 0. A restarted member is a new process. */
export type ProcessNumber = number;

/** Counts the messages of a run from 1. */
export type MessageNumber = number;

/** How a process ended. `left`: with exit code 0. `leave-failed`: it was asked to leave, and reported
 * that something may be lost. `failed`: it stopped with an error. */
export type Ending = "crashed" | "left" | "leave-failed" | "failed";

/** A process has installed a view, and has the group's state. */
export interface ViewInstalled {
  readonly event: "view";
  readonly process: ProcessNumber;
  readonly group: number;
  readonly number: number;
  readonly members: readonly ProcessNumber[];
  /** The members that needed a state transfer when the view began. */
  readonly joiners: readonly ProcessNumber[];
}

/** A process has announced that its next view starts with empty state. */
export interface Bootstrapped {
  readonly event: "bootstrap";
  readonly process: ProcessNumber;
  /** When it read its members file, or when the manager made the last list that it got. */
  readonly listedAt: Millis;
}

/** A process has accepted an operator's `member remove`. */
export interface Removed {
  readonly event: "removed";
  readonly process: ProcessNumber;
  readonly name: string;
  /** Whether a member of that name was in fact alive. */
  readonly isWrong: boolean;
}

/** A process has ended. */
export interface Ended {
  readonly event: "ended";
  readonly process: ProcessNumber;
  readonly how: Ending;
  readonly reason: string | null;
}

/** Something that happened, without its time. */
export type UntimedEvent =
  | {
    readonly event: "started";
    readonly process: ProcessNumber;
    readonly name: string;
    readonly address: string;
    /** The names in its members file; null with a manager. */
    readonly listed: readonly string[] | null;
  }
  | {
    readonly event: "sent" | "delivered";
    readonly process: ProcessNumber;
    readonly message: MessageNumber;
  }
  /** The program's state was replaced by a snapshot that has these messages. */
  | {
    readonly event: "restored";
    readonly process: ProcessNumber;
    readonly sequence: readonly MessageNumber[];
  }
  | ViewInstalled
  | Bootstrapped
  | Removed
  | Ended
  /** `leaving`: it was asked to leave. `registered`: the manager has given it a lease. `minority`: it
   * warned that it continues with half of its view or less, so that messages may be missing. */
  | { readonly event: "leaving" | "registered" | "minority"; readonly process: ProcessNumber }
  /** The manager was restarted without its stored state. */
  | { readonly event: "manager-reset" }
  /** The faults are over. */
  | { readonly event: "healed" }
  /** In the healed network, these running processes can be reached at the addresses that others have. */
  | { readonly event: "inspected"; readonly reachable: readonly ProcessNumber[] }
  /** The healed group didn't recover by itself, so an operator steps in. */
  | { readonly event: "operator-needed"; readonly reachable: readonly ProcessNumber[] }
  /** For people only: a fault, or something else that a process said. No checker reads it. */
  | { readonly event: "note"; readonly process: ProcessNumber | null; readonly text: string };

/** Something that happened, in virtual time. */
export type MemberEvent = UntimedEvent & { readonly at: Millis };

/** The events of a run, in the order in which they happened. */
export type MemberHistory = readonly MemberEvent[];

/** Two sequences that can talk to each other may both live on for this long. */
export const SPLIT_DETECTED_WITHIN_MS: Millis = 10_000;

/** Names each process of a history, such as `b#4`. */
export function processLabels(history: MemberHistory): string[] {
  return history.flatMap((event) =>
    event.event === "started" ? [`${event.name}#${event.process}`] : []
  );
}

/** A time of a run, for people. */
export function formatTime(at: Millis): string {
  return `${(at / 1000).toFixed(3)} s`;
}
