/**
 * Decides what a node's process stores, and how long it must wait for the promises of earlier
 * processes, which may have had another lease.
 */

import type { Millis } from "../../base/process.ts";
import { MAX_PREVIOUS_LISTS, type Rival, type Vote } from "./messages.ts";
import { remainingQuarantineMs, supportExpirySeconds } from "./quarantine.ts";
import {
  lineName,
  type StateOwner,
  type StoredLists,
  VOTE_FILE_FORMAT,
  type VoteFileContents,
} from "./state_file.ts";
import { type InheritedState, listsAfterSwitch } from "./state_inheritance.ts";

/** Access to one state file. */
export interface StateDisk {
  /** Replaces the file atomically and durably, or throws. */
  readonly write: (contents: VoteFileContents) => void;
  readonly uptimeSeconds: () => number;
}

/** The report that a stopped machine would send if it were started with another node's list. */
export interface StoppedMachineReport extends Pick<StoredLists, "own" | "previous" | "floor"> {
  /** The longest time for which the machine's last promise not to vote may still hold. */
  readonly quarantineMs: Millis;
}

type ContentsWithLists = VoteFileContents & { readonly lists: StoredLists };

export class DurableState {
  readonly #disk: StateDisk;
  readonly #switchedReportsByPath = new Map<string, StoppedMachineReport>();
  #contents: ContentsWithLists;

  /** How long the node must not vote, because an earlier process may have promised support. */
  readonly quarantineMs: Millis;

  /**
   * New tokens should have a higher epoch than this. The value comes from the state files of other
   * rings on this machine.
   */
  readonly otherRingsEpochFloor: number;

  constructor(
    { ring, list, node, leaseMs, startQuorum }: Omit<StateOwner, "lines">,
    { vote, lists, otherRingsEpochFloor, filesWithPromises }: InheritedState,
    disk: StateDisk,
  ) {
    this.#disk = disk;
    this.otherRingsEpochFloor = otherRingsEpochFloor;
    this.quarantineMs = Math.max(
      0,
      ...filesWithPromises.map((file) =>
        remainingQuarantineMs(file, leaseMs, disk.uptimeSeconds())
      ),
    );
    this.#contents = {
      format: VOTE_FILE_FORMAT,
      ring: list,
      machines: ring,
      node,
      epoch: vote.epoch,
      candidate: vote.candidate,
      leaseMs,
      startQuorum,
      supportsUntilSeconds: null,
      lists,
    };
  }

  /** The last vote; its epoch is 0 if the node has never voted. */
  get vote(): Vote {
    const { epoch, candidate } = this.#contents;
    return { epoch, candidate };
  }

  get lists(): StoredLists {
    return this.#contents.lists;
  }

  /** How long to wait before starting the protocol, whose own quarantine lasts only one lease. */
  get startDelayMs(): Millis {
    return Math.max(0, this.quarantineMs - this.#contents.leaseMs);
  }

  /** Stores the initial state. Call this first. */
  recordStart(): void {
    // If this process is killed during its quarantine, the next process has to wait as well.
    const leaseMs = Math.max(this.#contents.leaseMs, this.quarantineMs);
    this.#disk.write({ ...this.#contents, leaseMs });
  }

  /** Stores a vote durably. */
  store({ epoch, candidate }: Vote): void {
    this.#contents = { ...this.#contents, epoch, candidate };
    this.#disk.write(this.#contents);
  }

  /**
   * Records that the current list is in use. If `isComplete` (the list change has completed), also
   * drops the previous lists, the rivals and `reportedIn`.
   */
  storeList(floor: number, isComplete: boolean): void {
    const dropped = isComplete && { previous: [], rivals: undefined, reportedIn: undefined };
    this.#storeLists({ ...this.lists, ...dropped, floor, isUsed: true });
  }

  storeReported(): void {
    this.#storeLists({ ...this.lists, reportedIn: this.lists.reportedIn ?? "current" });
  }

  storeRivals(rivals: readonly Rival<string>[]): void {
    this.#storeLists({ ...this.lists, rivals: rivals.slice(-MAX_PREVIOUS_LISTS) });
  }

  #storeLists(lists: StoredLists): void {
    this.#contents = { ...this.#contents, lists };
    this.#disk.write(this.#contents);
  }

  /**
   * Records a clean exit, after which the node's support lasts for another `supportMs`. A process
   * started after that time needs no quarantine.
   */
  recordExit(supportMs: Millis): void {
    const supportsUntilSeconds = supportExpirySeconds(supportMs, this.#disk.uptimeSeconds());
    this.#contents = { ...this.#contents, supportsUntilSeconds };
    this.#disk.write(this.#contents);
  }

  /** Returns whether a file belongs to a removed machine, and hasn't been switched yet. */
  maySwitch(path: string, file: VoteFileContents | null): file is ContentsWithLists {
    // Files without lists are from older releases, which don't take the file lock and so may still
    // be running.
    if (file?.lists === undefined || this.#switchedReportsByPath.has(path)) return false;
    const previousLines = [this.lists, ...this.#switchedReportsByPath.values()]
      .flatMap(({ previous }) => previous.flat());
    return !this.lists.current.map(lineName).includes(file.node) &&
      file.lists.own.some((line) => previousLines.includes(line));
  }

  /**
   * Switches a removed machine's file, which no process may be using, to this node's list. Returns
   * the machine's report, or null if the file can't be switched.
   */
  switchFile(
    path: string,
    file: VoteFileContents | null,
    disk: StateDisk,
  ): StoppedMachineReport | null {
    if (!this.maySwitch(path, file)) return null;
    const { reported, stored } = listsAfterSwitch(file, this.lists.current);
    if (stored.previous.length > MAX_PREVIOUS_LISTS) return null;
    disk.write({ ...file, lists: stored });
    const quarantineMs = remainingQuarantineMs(file, this.#contents.leaseMs, disk.uptimeSeconds());
    const report = { ...reported, own: stored.own, quarantineMs };
    this.#switchedReportsByPath.set(path, report);
    return report;
  }
}
