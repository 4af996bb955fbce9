/**
 * The deliveries of each process in each round, and the rounds in which the processes differ.
 *
 * Each column is one of the rounds that the report contains; `first` is the round of column 0.
 */

import { sum } from "../../base/sum.ts";
import type { DeliveredRounds } from "../event_columns.ts";
import type { PackedMatrix, ReportedProcess, ReportedView } from "../report_data.ts";
import { senderNames } from "./formats.ts";

/** Identifies a message by its sender and its sequence number, which starts at 1. */
export interface MessageId {
  readonly sender: number;
  readonly seq: number;
}

/** The rounds that a matrix contains. */
export interface MatrixExtent extends Pick<PackedMatrix, "first" | "total" | "count" | "texts"> {
  readonly isGrowing?: boolean;
}

/** The delivered messages, by process and column. */
export class DeliveryMatrix {
  readonly #rounds: readonly DeliveredRounds[];
  readonly #hasLog: readonly boolean[];
  readonly #senderNames: readonly string[];
  /** For each process, the ranges of rounds that it received by state transfer. */
  readonly #restoredRanges: readonly (readonly (readonly [from: number, to: number])[])[];
  readonly #hasLeft: readonly boolean[];
  readonly #isOutOfOrder: Uint8Array;
  /** The number of processes, including those without a log. */
  readonly processes: number;
  readonly columns: number;
  /** The round of the first column. Rounds are counted from 0. */
  readonly first: number;
  /** The number of rounds in the run. */
  readonly total: number;
  /** Whether the run is in progress, so that a missing delivery may still come. */
  readonly isGrowing: boolean;
  /** See {@linkcode PackedMatrix.texts}. */
  readonly texts: readonly string[] | undefined;

  constructor(
    rounds: readonly DeliveredRounds[],
    { first, total, count, texts, isGrowing = false }: MatrixExtent,
    processes: readonly Pick<ReportedProcess, "hasLog" | "logName">[],
    views: readonly ReportedView[] = [],
  ) {
    this.#rounds = rounds;
    this.#hasLog = processes.map(({ hasLog }) => hasLog);
    this.#senderNames = senderNames(processes);
    const stateTransfers = views.flatMap((view) => view.installations).filter(({ restored }) =>
      restored > 0
    );
    this.#restoredRanges = processes.map((_, process) =>
      stateTransfers.filter((transfer) => transfer.process === process)
        .map(({ delivered, restored }) => [delivered - restored, delivered])
    );
    const lastView = views.at(-1);
    this.#hasLeft = processes.map((_, process) => lastView?.members.includes(process) === false);
    this.processes = rounds.length;
    this.columns = count;
    this.texts = texts;
    this.first = first;
    this.total = total;
    this.isGrowing = isGrowing;
    this.#isOutOfOrder = this.#findDifferences();
  }

  /** Whether any cell has no delivery. */
  get hasGaps(): boolean {
    return this.#rounds.some(({ sender }) => sender.length < this.columns);
  }

  hasLog(process: number): boolean {
    return this.#hasLog[process] ?? false;
  }

  /**
   * Whether the process had left the group before this column's round, and so had nothing to
   * deliver.
   */
  hasLeft(process: number, column: number): boolean {
    return this.#hasLeft[process] === true && column >= this.#rounds[process]!.sender.length;
  }

  /** Whether the process missed this delivery and received it by state transfer. */
  isRestored(process: number, column: number): boolean {
    const round = this.first + column;
    return this.#restoredRanges[process]?.some(([from, to]) => from <= round && round < to) ??
      false;
  }

  /** Returns the message that a process delivered in a column, or null. */
  at(process: number, column: number): MessageId | null {
    const { sender, seq } = this.#rounds[process]!;
    return column < sender.length ? { sender: sender[column]!, seq: seq[column]! } : null;
  }

  /** Returns the name of the message in a cell, such as "2:17", or null. */
  nameAt(process: number, column: number): string | null {
    const message = this.at(process, column);
    if (this.texts !== undefined) return message && this.texts[message.sender]!;
    return message && `${this.#senderNames[message.sender] ?? message.sender}:${message.seq}`;
  }

  /** Returns a name that is at least as long as any message name, for sizing cells. */
  longestName(): string {
    if (this.texts !== undefined) return findLongest(this.texts);
    const maxSeq = this.#rounds.reduce(
      (max, { seq }) => seq.reduce((a, b) => Math.max(a, b), max),
      0,
    );
    return `${findLongest(this.#senderNames)}:${maxSeq}`;
  }

  /** Returns the sender of the message in a cell, or -1. */
  senderAt(process: number, column: number): number {
    return this.#rounds[process]!.sender[column] ?? -1;
  }

  /**
   * Whether the processes delivered different messages in a column. Ignores processes without a
   * log.
   */
  isOutOfOrder(column: number): boolean {
    return this.#isOutOfOrder[column] === 1;
  }

  /** Returns the first column that is out of order, or -1. */
  findOutOfOrder(): number {
    return this.#isOutOfOrder.indexOf(1);
  }

  /** Counts the out-of-order columns. */
  countOutOfOrder(): number {
    return sum(this.#isOutOfOrder);
  }

  /** Returns the column in which a process first delivered a message, or -1. */
  find(process: number, { sender, seq }: MessageId): number {
    const rounds = this.#rounds[process]!;
    for (let column = 0; column < rounds.sender.length; column++) {
      if (rounds.seq[column] === seq && rounds.sender[column] === sender) return column;
    }
    return -1;
  }

  #findDifferences(): Uint8Array {
    const isOutOfOrder = new Uint8Array(this.columns);
    const loggedProcesses = [...this.#rounds.keys()].filter((process) => this.hasLog(process));
    const lengthOf = (process: number) => this.#rounds[process]!.sender.length;
    const [longestProcess, ...otherProcesses] = loggedProcesses.sort((a, b) =>
      lengthOf(b) - lengthOf(a)
    );
    if (longestProcess === undefined) return isOutOfOrder;
    const longest = this.#rounds[longestProcess]!;
    for (const process of otherProcesses) {
      const { sender, seq } = this.#rounds[process]!;
      for (let column = 0; column < Math.min(sender.length, this.columns); column++) {
        if (sender[column] !== longest.sender[column] || seq[column] !== longest.seq[column]) {
          isOutOfOrder[column] = 1;
        }
      }
    }
    // The end of a log is a difference too, unless all logs are prefixes of the longest one.
    if (this.isGrowing || !isOutOfOrder.includes(1)) return isOutOfOrder;
    for (const process of otherProcesses) {
      if (!this.#hasLeft[process]) isOutOfOrder.fill(1, lengthOf(process), longest.sender.length);
    }
    return isOutOfOrder;
  }
}

function findLongest(texts: readonly string[]): string {
  return texts.reduce((a, b) => b.length > a.length ? b : a, "");
}
