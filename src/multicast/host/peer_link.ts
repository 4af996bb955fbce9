/**
 * The comparison server's end of the connection to one process: starts it, follows it, and receives
 * its results.
 *
 * @module
 */

import { Journal, type JournalColumns } from "../../core/history/journal.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import {
  type ControlReply,
  type ControlRequest,
  decodeControlReply,
  type End,
  type Progress,
  type Start,
} from "../wire/control_messages.ts";
import type { Member } from "../wire/manager_messages.ts";
import type { ViewRecord } from "../../core/protocol/view_record.ts";
import type { Contact } from "./contact.ts";
import { appendChunk, appendView, type JournalLimits } from "./journal_transfer.ts";

/** A process asked for its journal is given up after this much silence. */
const SILENCE_MS: Millis = 5000;

/** What went wrong at a process. */
export interface Problem {
  readonly process: ProcessId;
  readonly name: string;
  /** The problem, without the process's name: "is gone (connection reset)". */
  readonly reason: string;
  /** Whether the process is at fault, or only waits for others. */
  readonly culprit: boolean;
}

/** How to follow a process's part of a run. */
export interface LinkRun {
  /** Cuts the run short. */
  readonly cut: AbortSignal;
  /** What its journal may hold. That grows when others join. */
  readonly limits: JournalLimits;
  /** Whether it must be able to play faults. */
  readonly plays: boolean;
  /** Called when there is news. */
  readonly onChange: () => void;
  /** Called when it says that it has begun a view. */
  readonly onView: (view: ViewRecord) => void;
  readonly viewer: RunViewer | null;
  /** How many of its events the viewer is told. */
  readonly shownEvents: number;
}

/** The comparison server's end of the connection to one process, in one run. */
export class PeerLink {
  readonly process: ProcessId;
  readonly contact: Contact;

  /** Equal for two processes exactly if they share a clock; empty until this one takes part. */
  machine = "";
  /** The region it reports. */
  region: string | null = null;
  /** The least delays of the links it emulates; null if there are none. */
  delaysMs: readonly (Millis | null)[] | null = null;
  /** The latest progress it reported. */
  progress: Progress | null = null;
  /** What it said at its end; null before. */
  end: End | null = null;
  /** What it has sent of its journal. */
  journal: Journal;
  /** Whether it was told to crash. */
  hasToCrash = false;
  /** Whether there is nobody there any more. */
  hasVanished = false;
  #trouble: string | null = null;
  #started = false;
  #hearsAlive = false;

  constructor(process: ProcessId, contact: Contact) {
    this.process = process;
    this.contact = contact;
    this.journal = new Journal(process);
  }

  /** Has it ever taken part? */
  get hasBegun(): boolean {
    return this.#started;
  }

  /** Has the process left before the end? */
  get isGone(): boolean {
    return this.#trouble !== null;
  }

  /** Why it has; null if it hasn't. */
  get trouble(): string | null {
    return this.#trouble;
  }

  /** Has its group formed, and let it in? */
  get isReady(): boolean {
    return this.end !== null || (this.progress !== null && this.progress.state !== "handshake");
  }

  /** Without whom it can't go on; nobody if it can. */
  get haltedBy(): readonly ProcessId[] {
    return this.progress?.haltedBy ?? [];
  }

  /** Its paths, as it last told them: not each progress has them. */
  get #toldPaths(): Pick<Progress, "paths"> {
    const { paths } = this.progress ?? {};
    return paths === undefined ? {} : { paths };
  }

  /** Is it still taking part? */
  get isOn(): boolean {
    return this.end === null && this.#trouble === null;
  }

  /** How many messages it has multicast, as far as it has said. */
  get multicastCount(): number {
    return this.progress?.multicast ?? 0;
  }

  /** When the last event happened that it has handed over, by its clock; 0 if that is unknown. */
  get lastEventAt(): Millis {
    const length = this.journal.length;
    return length === 0 ? 0 : this.journal.atAt(length - 1) || 0;
  }

  /** Has it handed anything over? */
  get hasJournal(): boolean {
    return this.end !== null || this.journal.length > 0;
  }

  /** Tells it something, if there is a connection. */
  send(request: ControlRequest): void {
    void this.contact.connection?.send(request);
  }

  /** Lets it know that this comparison server is still there, if it wants to know. */
  sayAlive(): void {
    if (this.#hearsAlive) this.send({ type: "alive" });
  }

  /** Starts the run and takes in the process's answers, up to its end. */
  async run(start: Start, follow: LinkRun): Promise<void> {
    const { cut, limits, onChange } = follow;
    this.journal = Journal.withRoom(this.process, start.log ? limits.maxEvents : 0);
    const { connection, failure } = this.contact;
    if (connection === null) {
      this.#trouble = `can't be reached: ${failure}`;
      this.hasVanished = true;
      onChange();
      return;
    }
    this.send(start);
    let silence: NodeJS.Timeout | undefined;
    const finish = () => {
      this.send({ type: "finish" });
      silence = setTimeout(() => {
        this.#trouble ??= "does not answer";
        connection.close();
      }, SILENCE_MS);
    };
    cut.addEventListener("abort", finish);
    if (cut.aborted) finish();
    try {
      while (this.end === null && this.#trouble === null) {
        const message = await connection.receive();
        silence?.refresh();
        this.#take(message, start, follow);
        onChange();
      }
    } finally {
      clearTimeout(silence);
      cut.removeEventListener("abort", finish);
    }
  }

  #take(message: unknown, start: Start, follow: LinkRun): void {
    const { limits, viewer } = follow;
    if (message === undefined) {
      this.#trouble ??= `is gone (${this.contact.connection!.ending})`;
      this.hasVanished = true;
      return;
    }
    try {
      const reply: ControlReply = decodeControlReply(message);
      switch (reply.type) {
        case "accepted":
          this.#started = true;
          this.#hearsAlive = reply.hearsAlive === true;
          this.machine = reply.machine;
          this.region = reply.region;
          this.delaysMs = reply.delaysMs;
          viewer?.onJoined(this.process, reply.region, reply.machine);
          if (!follow.plays || reply.plays === true) return;
          this.#trouble = "can't play the planned faults";
          this.contact.connection!.close();
          return;
        case "progress":
          this.progress = { ...this.#toldPaths, ...reply };
          return;
        case "log": {
          // From an earlier run, as below.
          if (!this.#started || !start.log) return;
          const from = this.journal.length;
          appendChunk(this.journal, reply, limits);
          const to = Math.min(this.journal.length, follow.shownEvents);
          if (from < to) viewer?.onEvents(this.process, partOf(this.journal.columns(), from, to));
          return;
        }
        case "view":
          if (!this.#started || !start.log) return;
          appendView(this.journal, reply, limits);
          follow.onView(reply);
          if (reply.after <= follow.shownEvents) viewer?.onView(this.process, reply);
          return;
        case "end":
          // From an earlier run, which was cut short and given up.
          if (!this.#started) return;
          if (!start.log) checkDigest(reply, limits.processes);
          this.end = reply;
          return;
        case "refused":
          this.#trouble = `refused to take part: ${reply.reason}`;
          return;
        case "error":
          this.#trouble = `failed: ${reply.reason}`;
          return;
      }
    } catch (error) {
      this.#trouble = `sent malformed data (${(error as Error).message})`;
    }
  }

  /** What is wrong with this process, or null. To crash as planned is not.
   *
   * @param isLeftOut Whether the group went on without it. */
  problem(members: readonly Member[], isLeftOut: boolean): Problem | null {
    const { process, contact: { member: { name } } } = this;
    if (this.hasToCrash && this.isGone) return null;
    if (this.#trouble !== null) return { process, name, reason: this.#trouble, culprit: true };
    if (this.end === null || this.end.complete) return null;
    if (isLeftOut) {
      return { process, name, reason: "was outside the group when the run ended", culprit: false };
    }
    const awaited = [...new Set([...this.end.waitingFor, ...this.haltedBy])].map((p) =>
      `process ${p} (${members[p]?.name ?? "?"})`
    );
    const reason = awaited.length === 0 ? "did not finish" : `waits for ${awaited.join(", ")}`;
    return { process, name, reason, culprit: false };
  }
}

/** @throws {TypeError} if there is no digest, or it is for another number of processes. */
function checkDigest({ digest }: End, processes: number): void {
  if (digest === null) throw new TypeError("In message end: there is no digest; is the peer old?");
  const { senders, firstSkip, firstRepeat, firstEarly } = digest;
  const isOfGroup = senders.length === processes &&
    [firstSkip, firstRepeat, firstEarly].every((first) => (first?.sender ?? 0) < processes);
  if (!isOfGroup) throw new TypeError("In message end: the digest is of another group");
}

function partOf(
  { kind, sender, seq, time, at }: JournalColumns,
  from: number,
  to: number,
): SeenEvents {
  return {
    kind: kind.subarray(from, to),
    sender: sender.subarray(from, to),
    seq: seq.subarray(from, to),
    time: time.subarray(from, to),
    at: at.subarray(from, to),
  };
}

/** Someone watching a run. */
export interface RunViewer {
  /** The most events reported as they happen, for all processes together; at least one for each. */
  readonly maxEvents: number;
  /** Called when a process joins, with the region and machine it reports. */
  readonly onJoined: (process: ProcessId, region: string | null, machine: string) => void;
  /** Called when a process that had ended was started again, before it joins. */
  readonly onReturned: (process: ProcessId, formerly: ProcessId, member: Member) => void;
  /** Called with a process's events since the last call. */
  readonly onEvents: (process: ProcessId, events: SeenEvents) => void;
  /** Called when a process has begun a view, after its events before that. */
  readonly onView: (process: ProcessId, view: ViewRecord) => void;
}

/** Some of a process's events, in order, as columns; `history/journal.ts` explains them. They are
 * views, and must not be kept. */
export type SeenEvents = Readonly<Pick<JournalColumns, "kind" | "sender" | "seq" | "time" | "at">>;
