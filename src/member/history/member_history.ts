/**
 * The externally visible history of a group of programs: the events that each program received, and
 * the faults injected into the processes, the manager and the network.
 */

import type { Millis } from "../../base/process.ts";
import type { BootstrapPolicy } from "../protocol/bootstrap_guard.ts";
import type { StateOrigin } from "../protocol/program_readiness.ts";

/** Identifies a process of a run, counting from 0. A restarted member is a new process. */
export type ProcessNumber = number;

/** Identifies a message of a run, counting from 1. */
export type MessageNumber = number;

/**
 * How a process exited. `left`: with exit code 0. `leave-failed`: it was asked to leave, and
 * reported a possible loss. `failed`: with an error.
 */
export type ExitKind = "crashed" | "left" | "leave-failed" | "failed";

/** A process has installed a view, and has the group's state. */
export interface ViewInstalled {
  readonly event: "view";
  readonly process: ProcessNumber;
  readonly group: number;
  readonly number: number;
  readonly members: readonly ProcessNumber[];
  /** The members that needed a state transfer when the view was installed. */
  readonly joiners: readonly ProcessNumber[];
}

/** A process has announced that its next view starts with empty state. */
export interface BootstrapAnnounced {
  readonly event: "bootstrap";
  readonly process: ProcessNumber;
  /**
   * When the process read its members file, or when the manager created the latest member list that
   * the process received.
   */
  readonly listedAt: Millis;
}

/** A process has accepted an operator's `member remove`. */
export interface RemovalAccepted {
  readonly event: "removed";
  readonly process: ProcessNumber;
  readonly name: string;
  /** Whether a member of that name was in fact alive. */
  readonly isWrong: boolean;
}

export interface ProcessExited {
  readonly event: "ended";
  readonly process: ProcessNumber;
  readonly how: ExitKind;
  readonly reason: string | null;
}

/** Whether a program keeps up with its input, and what its member does about that. */
export interface ReadingState {
  /** Who has a large backlog: a joiner that hasn't become ready, or a member that has. */
  readonly backlog: "none" | "joiner" | "member";
  /** Whether the member asks the group to wait; null while its log is full. */
  readonly isBlocking: boolean | null;
}

export type PipeEvent =
  | { readonly event: "reading"; readonly process: ProcessNumber } & ReadingState
  /** The program was told that it is ready, and where its state came from. */
  | { readonly event: "ready"; readonly process: ProcessNumber; readonly origin: StateOrigin };

/** A leaving member has checked its deadline. */
export interface LeavePolled {
  readonly event: "leave-polled";
  readonly process: ProcessNumber;
  /** The time on the process's own clock. */
  readonly clock: Millis;
  readonly isHandingOverState: boolean;
  readonly hasTimedOut: boolean;
}

/** An event without its timestamp. */
export type UntimedEvent =
  | {
    readonly event: "started";
    readonly process: ProcessNumber;
    readonly name: string;
    readonly address: string;
    readonly machine: number;
    /** The names in the process's members file; null if the process uses a manager. */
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
  | BootstrapAnnounced
  | RemovalAccepted
  | ProcessExited
  | LeavePolled
  | PipeEvent
  /** The process had access to a record that the group has run before. */
  | {
    readonly event: "earlier-run";
    readonly process: ProcessNumber;
    readonly source: "run marker" | "manager" | "reply of a member";
  }
  /** The process was about to start the group with empty state, and applied `--bootstrap`. */
  | {
    readonly event: "bootstrap-decided";
    readonly process: ProcessNumber;
    readonly policy: BootstrapPolicy;
    readonly isRefused: boolean;
  }
  /**
   * - `leaving`: the process was asked to leave.
   * - `registered`: the manager granted the process a lease.
   * - `minority`: the process warned that it is continuing with at most half of its view, so
   *   messages may be missing.
   */
  | { readonly event: "leaving" | "registered" | "minority"; readonly process: ProcessNumber }
  /** The manager was restarted without its stored state. */
  | { readonly event: "manager-reset" }
  /** Fault injection has stopped. */
  | { readonly event: "healed" }
  /**
   * An inspection after healing. `reachable` lists the running processes that can be reached at the
   * addresses that the others use.
   */
  | { readonly event: "inspected"; readonly reachable: readonly ProcessNumber[] }
  /** The healed group didn't recover by itself, so an operator steps in. */
  | { readonly event: "operator-needed"; readonly reachable: readonly ProcessNumber[] }
  /** An informational note, such as a fault or a process's output. Checkers ignore it. */
  | { readonly event: "note"; readonly process: ProcessNumber | null; readonly text: string };

/** An event with its virtual time. */
export type MemberEvent = UntimedEvent & { readonly at: Millis };

/** The events of a run, in chronological order. */
export type MemberHistory = readonly MemberEvent[];

/** The maximum time that two diverged groups may keep running once they can communicate. */
export const MAX_SPLIT_DETECTION_MS: Millis = 10_000;

/** Returns a label for each process, such as `b#4`. */
export function listProcessLabels(history: MemberHistory): string[] {
  return history.flatMap((event) =>
    event.event === "started" ? [`${event.name}#${event.process}`] : []
  );
}
