/** Records the steps of a run, after each of which the invariants are checked. It changes nothing. */

import type { VirtualTime } from "../../../simulation/simulator/virtual_time.ts";
import type { DurableEvent } from "../../history/durable_history.ts";
import type {
  DiskImage,
  DiskNumber,
  DiskOpened,
  DurableStep,
} from "../../history/durable_steps.ts";
import type { ProcessNumber } from "../../history/member_history.ts";
import { readContent } from "../../protocol/durable/log_entry.ts";
import type { DurableMessage, FetchReply, ProcessStatus } from "../../protocol/durable/messages.ts";
import type { MemberState } from "../../protocol/durable/store.ts";
import { decodeMessage, decodeState } from "./program_state.ts";
import { type Database, EMPTY_DATABASE, fileName, type SimulatedDisk } from "./simulated_disk.ts";

/** A disk as of its latest step. */
interface RecordedDisk {
  readonly number: DiskNumber;
  database: Database;
}

export class StepRecorder {
  readonly #time: VirtualTime;
  readonly #paddingBytes: number;
  readonly #disks = new Map<SimulatedDisk, RecordedDisk>();
  #diskCount = 0;
  /** One round of heartbeats has one status, which is recorded once. */
  #lastStatus: ProcessStatus | null = null;
  /** By process: its synced state when it last sent a frame. */
  readonly #frameStates: (MemberState | null)[] = [];

  readonly steps: DurableStep[] = [];

  /** @param paddingBytes See `encodeState`. */
  constructor(time: VirtualTime, paddingBytes: number) {
    this.#time = time;
    this.#paddingBytes = paddingBytes;
  }

  recordStart(process: Omit<DiskOpened, "event" | "disk">, disk: SimulatedDisk): void {
    const { number } = this.#disks.get(disk) ?? this.#addDisk(disk, false);
    this.steps.push({ event: "disk-opened", ...process, disk: number, at: this.#time.nowMs });
  }

  /**
   * Declares that a stopped member's disk has gone back in time, beyond what the protocol assumes:
   * its member can't tell, or half of the voters' disks have. Must be called after `disk.synced` is
   * replaced, and before a process uses the disk.
   *
   * The group may then decide a view twice, or cut off committed entries. Its invariants are
   * checked until it does.
   */
  recordRollback(disk: SimulatedDisk): void {
    this.#addDisk(disk, true);
  }

  recordEvent(event: DurableEvent): void {
    switch (event.event) {
      case "delivered":
      case "restored":
      case "read-requested":
      case "readable":
        this.steps.push(event);
    }
  }

  recordSent(process: ProcessNumber, message: DurableMessage): void {
    if (message.type === "probe" || message.type === "probe-reply") return;
    if (message.type === "heartbeat") {
      if (message.status === this.#lastStatus) return;
      this.#lastStatus = message.status;
    }
    this.steps.push({ event: "datagram-sent", process, message, at: this.#time.nowMs });
  }

  recordReceived(process: ProcessNumber, message: DurableMessage): void {
    const type = message.type === "paxos" ? message.body.type : message.type;
    if (type !== "frozen" && type !== "accept" && type !== "read-index-reply") return;
    this.steps.push({ event: "datagram-received", process, message, at: this.#time.nowMs });
  }

  recordFrame(process: ProcessNumber, { synced: { state } }: SimulatedDisk): void {
    if (this.#frameStates[process] === state) return;
    this.#frameStates[process] = state;
    this.steps.push({ event: "frame-sent", process, at: this.#time.nowMs });
  }

  recordServed(process: ProcessNumber, reply: FetchReply): void {
    if (reply.type !== "log") return;
    this.steps.push({
      event: "log-served",
      process,
      view: reply.view.number,
      lastIndex: reply.lastIndex,
      committedIndex: reply.committedIndex ?? 0,
      at: this.#time.nowMs,
    });
  }

  #addDisk(disk: SimulatedDisk, isRollback: boolean): RecordedDisk {
    const recorded = { number: this.#diskCount++, database: disk.synced };
    this.#disks.set(disk, recorded);
    this.steps.push({
      event: "disk-added",
      disk: recorded.number,
      image: this.#describe(disk, EMPTY_DATABASE),
      isCopy: disk.synced.isCopy,
      isRollback,
      at: this.#time.nowMs,
    });
    disk.onChange = () => this.#recordChange(disk, recorded);
    return recorded;
  }

  #recordChange(disk: SimulatedDisk, recorded: RecordedDisk): void {
    const image = this.#describe(disk, recorded.database);
    if (disk.synced === recorded.database && !image.lacksSnapshotFile) return;
    recorded.database = disk.synced;
    this.steps.push({ event: "disk-synced", disk: recorded.number, image, at: this.#time.nowMs });
  }

  #describe(disk: SimulatedDisk, previous: Database): DiskImage {
    const { state, firstIndex, entries } = disk.synced;
    const snapshot = state?.snapshot ?? null;
    const file = snapshot && disk.findDurableFile(fileName(snapshot));
    const isNewSnapshot = snapshot !== previous.state?.snapshot;
    // A log changes only at its ends, so the search stops at the last entry that has stayed.
    const shift = firstIndex - previous.firstIndex;
    let lastKept = entries.length - 1;
    while (lastKept >= 0 && entries.get(lastKept) !== previous.entries.get(lastKept + shift)) {
      lastKept--;
    }
    return {
      state,
      firstIndex,
      lastIndex: firstIndex + entries.length - 1,
      written: entries.slice(lastKept + 1).map((entry) => decodeMessage(readContent(entry))),
      snapshotMessages: file && isNewSnapshot ? decodeState(file, this.#paddingBytes) : null,
      lacksSnapshotFile: file === undefined,
    };
  }
}
