/**
 * The state of all processes at one point of a history, for the checkers.
 *
 * All sequences that were ever delivered form a tree, whose root is the empty sequence. A correct
 * group produces a single path. Each fork in the tree means a split or lost messages, and the
 * checkers decide whether it is a violation.
 */

import type { Millis } from "../../base/process.ts";
import type {
  ExitKind,
  MemberEvent,
  MessageNumber,
  ProcessNumber,
  ViewInstalled,
} from "../history/member_history.ts";

/** A sequence of delivered messages: a node of the tree. */
export class Sequence {
  /** The sequence without its last message; null for the empty one. */
  readonly parent: Sequence | null;
  /** The last message; 0 for the empty sequence. */
  readonly message: MessageNumber;
  readonly length: number;
  /** The first process that delivered this sequence. */
  readonly deliveredBy: ProcessNumber;
  /** The sequences with one more message, oldest first. */
  readonly children: Sequence[] = [];
  /** The start of its branch, which is a path of oldest children. */
  readonly #branch: Sequence;

  constructor(parent: Sequence | null, message: MessageNumber, deliveredBy: ProcessNumber) {
    this.parent = parent;
    this.message = message;
    this.length = parent === null ? 0 : parent.length + 1;
    this.deliveredBy = deliveredBy;
    this.#branch = parent?.children.length === 0 ? parent.#branch : this;
  }

  /**
   * Returns this sequence followed by `message`. If that sequence is new, records `process` as the
   * first to deliver it.
   */
  append(message: MessageNumber, process: ProcessNumber): Sequence {
    const existingChild = this.children.find((child) => child.message === message);
    if (existingChild !== undefined) return existingChild;
    const child = new Sequence(this, message, process);
    this.children.push(child);
    return child;
  }

  /** Whether `prefix` is this sequence or a prefix of it. */
  startsWith(prefix: Sequence): boolean {
    if (this.#branch === prefix.#branch) return this.length >= prefix.length;
    return this.#branch.parent?.startsWith(prefix) ?? false;
  }

  /** Whether neither sequence is a prefix of the other. */
  divergesFrom(other: Sequence): boolean {
    return !this.startsWith(other) && !other.startsWith(this);
  }

  get messages(): MessageNumber[] {
    if (this.parent === null) return [];
    const messages = [this.message];
    for (let prefix = this.parent; prefix.parent !== null; prefix = prefix.parent) {
      messages.push(prefix.message);
    }
    return messages.reverse();
  }
}

export interface ObservedProcess {
  readonly number: ProcessNumber;
  readonly name: string;
  /** The name and number that identify the process in witnesses, such as `b#4`. */
  readonly label: string;
  readonly machine: number;
  readonly startedAt: Millis;
  /** The names in the process's members file; null if the process uses a manager. */
  readonly listedNames: readonly string[] | null;
  /** The messages that its program has delivered. */
  sequence: Sequence;
  /** Its latest view; null until it has the group's state. */
  view: ViewInstalled | null;
  isLeaving: boolean;
  /** How the process exited; null while it runs. */
  exitKind: ExitKind | null;
}

/** Tracks the state of a group while its history is replayed. */
export class ObservedGroup {
  readonly #emptySequence = new Sequence(null, 0, -1);
  /** Indexed by process number. */
  readonly processes: ObservedProcess[] = [];
  /** The highest-numbered view that any process has installed, by group number. */
  readonly latestViews = new Map<number, ViewInstalled>();

  get runningProcesses(): ObservedProcess[] {
    return this.processes.filter(({ exitKind }) => exitKind === null);
  }

  /** Returns whether the process's group has installed a later view that omits the process. */
  isExcluded({ number, view }: ObservedProcess): boolean {
    if (view === null) return false;
    const latest = this.latestViews.get(view.group)!;
    return latest.number > view.number && !latest.members.includes(number);
  }

  /**
   * Applies the next event. If the event forks the tree, returns the new branch; otherwise null.
   */
  apply(event: MemberEvent): Sequence | null {
    switch (event.event) {
      case "started":
        this.processes.push({
          number: event.process,
          name: event.name,
          label: `${event.name}#${event.process}`,
          machine: event.machine,
          startedAt: event.at,
          listedNames: event.listed,
          sequence: this.#emptySequence,
          view: null,
          isLeaving: false,
          exitKind: null,
        });
        return null;
      case "delivered":
        return this.#append(event.process, [event.message]);
      case "restored":
        this.processes[event.process]!.sequence = this.#emptySequence;
        return this.#append(event.process, event.sequence);
      case "view":
        this.processes[event.process]!.view = event;
        if (event.number > (this.latestViews.get(event.group)?.number ?? 0)) {
          this.latestViews.set(event.group, event);
        }
        return null;
      case "leaving":
        this.processes[event.process]!.isLeaving = true;
        return null;
      case "ended":
        this.processes[event.process]!.exitKind = event.how;
        return null;
      default:
        return null; // The other events don't affect the state of any process.
    }
  }

  #append(processNumber: ProcessNumber, messages: readonly MessageNumber[]): Sequence | null {
    const process = this.processes[processNumber]!;
    let fork: Sequence | null = null;
    for (const message of messages) {
      const { children } = process.sequence;
      const branchCount = children.length;
      process.sequence = process.sequence.append(message, processNumber);
      if (branchCount > 0 && children.length > branchCount) fork = process.sequence;
    }
    return fork;
  }
}

/** Checks one property, event by event. */
export interface Checker {
  readonly property: string;
  /**
   * Checks an event after `group` has applied it. Returns a witness if the event violates the
   * property.
   *
   * @param fork The new branch if the event forked the tree; otherwise null.
   */
  check(event: MemberEvent, group: ObservedGroup, fork: Sequence | null): string | null;
  /** Returns a witness for a violation that can only be detected at the end of the history. */
  finish?(group: ObservedGroup): string | null;
}
