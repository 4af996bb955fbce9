/**
 * The comparison server's end of the connection to one process. It starts the run on that process,
 * tracks the progress, and receives the results.
 */

import { addAbortListener } from "node:events";
import type { Millis, ProcessId } from "../../base/process.ts";
import type { ViewRecord } from "../../base/view_record.ts";
import { Journal, type JournalColumns } from "../../history/journal.ts";
import type { Member } from "../../manager/wire/manager_messages.ts";
import {
  type ControlReply,
  type ControlRequest,
  decodeControlReply,
  type EndReply,
  type ProgressReply,
  type StartRequest,
} from "../../multicast/wire/control_messages.ts";
import { appendChunk, appendView, type JournalLimits } from "../../peer/host/journal_transfer.ts";
import type { MemberConnection } from "./member_connection.ts";

/** A process that was asked for its journal is abandoned if it sends nothing for this long. */
const FINISH_TIMEOUT_MS: Millis = 5000;

export interface Problem {
  readonly process: ProcessId;
  readonly name: string;
  /** The problem, without the process's name: "is gone (connection reset)". */
  readonly reason: string;
  /** Whether the process caused the problem, rather than only waiting for others. */
  readonly isCulprit: boolean;
  /** Whether there was no connection to the process even before the run. */
  readonly wasUnreachable?: boolean;
}

/** The options of {@linkcode PeerLink.run}. */
export interface PeerRunOptions {
  /** Cuts the run short. */
  readonly abortSignal: AbortSignal;
  /** The limits for the process's journal. They grow when other processes join. */
  readonly limits: JournalLimits;
  /** Whether the process must support fault injection. */
  readonly requiresFaultInjection: boolean;
  /** Called after each message from the process. */
  readonly onChange: () => void;
  /** Called when the process reports a new view. */
  readonly onView: (view: ViewRecord) => void;
  readonly viewer: RunViewer | null;
  /** The maximum number of this process's events to pass to the viewer. */
  readonly maxViewerEvents: number;
}

/** One process in one run, as seen by the comparison server. */
export class PeerLink {
  readonly process: ProcessId;
  readonly memberConnection: MemberConnection;

  /**
   * The machine's ID, which is equal for processes that share a clock; empty until the process
   * accepts the run.
   */
  machineId = "";
  /** The region that the process reports. */
  region: string | null = null;
  /** The minimum delays of the process's emulated links; null without emulation. */
  delaysMs: readonly (Millis | null)[] | null = null;
  progress: ProgressReply | null = null;
  /** The process's final report; null until it arrives. */
  finalReport: EndReply | null = null;
  /** The part of the journal received so far. */
  journal: Journal;
  isCrashPlanned = false;
  /** Whether the connection failed or was lost. */
  isDisconnected = false;
  #failure: string | null = null;
  #hasStarted = false;
  #expectsHeartbeats = false;

  constructor(process: ProcessId, memberConnection: MemberConnection) {
    this.process = process;
    this.memberConnection = memberConnection;
    this.journal = new Journal(process);
  }

  /** Whether the process has accepted the run. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /** Whether the process dropped out before the end. */
  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** Why the process dropped out, or null. */
  get failure(): string | null {
    return this.#failure;
  }

  /** Whether the process has completed the handshake that forms the group. */
  get isReady(): boolean {
    return this.finalReport !== null ||
      (this.progress !== null && this.progress.state !== "handshake");
  }

  /** The unreachable members, while the process has no quorum; otherwise empty. */
  get unreachableMembers(): readonly ProcessId[] {
    return this.progress?.haltedBy ?? [];
  }

  /** Whether the process is still taking part. */
  get isActive(): boolean {
    return this.finalReport === null && this.#failure === null;
  }

  /** The time of the last received event, on the process's clock; 0 if unknown. */
  get lastEventAt(): Millis {
    const length = this.journal.length;
    return length === 0 ? 0 : this.journal.wallTimeAt(length - 1) || 0;
  }

  /** Whether the process has sent any results. */
  get hasJournal(): boolean {
    return this.finalReport !== null || this.journal.length > 0;
  }

  /** Sends a request, if there is a connection. */
  send(request: ControlRequest): void {
    void this.memberConnection.connection?.send(request);
  }

  sendHeartbeat(): void {
    if (this.#expectsHeartbeats) this.send({ type: "alive" });
  }

  /** Starts the run, and handles the process's replies until it ends. */
  async run(startRequest: StartRequest, options: PeerRunOptions): Promise<void> {
    const { abortSignal, limits, onChange } = options;
    this.journal = Journal.withCapacity(this.process, startRequest.log ? limits.maxEvents : 0);
    const { connection, failure } = this.memberConnection;
    if (connection === null) {
      this.#failure = `can't be reached: ${failure}`;
      this.isDisconnected = true;
      onChange();
      return;
    }
    this.send(startRequest);
    let silenceTimer: NodeJS.Timeout | undefined;
    using _abort = addAbortListener(abortSignal, () => {
      this.send({ type: "finish" });
      silenceTimer = setTimeout(() => {
        this.#failure ??= "does not answer";
        connection.close();
      }, FINISH_TIMEOUT_MS);
    });
    try {
      while (this.finalReport === null && this.#failure === null) {
        const message = await connection.receive();
        silenceTimer?.refresh();
        this.#handleReply(message, startRequest, options);
        onChange();
      }
    } finally {
      clearTimeout(silenceTimer);
    }
  }

  #handleReply(message: unknown, startRequest: StartRequest, options: PeerRunOptions): void {
    const { limits, viewer } = options;
    if (message === undefined) {
      this.#failure ??= `is gone (${this.memberConnection.connection!.closeReason})`;
      this.isDisconnected = true;
      return;
    }
    try {
      const reply: ControlReply = decodeControlReply(message);
      switch (reply.type) {
        case "accepted":
          this.#hasStarted = true;
          this.#expectsHeartbeats = reply.hearsAlive === true;
          this.machineId = reply.machine;
          this.region = reply.region;
          this.delaysMs = reply.delaysMs;
          viewer?.onJoined(this.process, reply.region, reply.machine);
          if (options.requiresFaultInjection && reply.plays !== true) {
            this.#dismiss("doesn't support the planned faults");
          } else if (startRequest.sequencer !== undefined && reply.placesSequencer !== true) {
            this.#dismiss("doesn't support --sequencer");
          }
          return;
        case "progress":
          // Not every report has the paths.
          this.progress = { ...this.progress?.paths && { paths: this.progress.paths }, ...reply };
          return;
        case "log": {
          // Ignore leftovers from an earlier run.
          if (!this.#hasStarted || !startRequest.log) return;
          const from = this.journal.length;
          appendChunk(this.journal, reply, limits);
          const to = Math.min(this.journal.length, options.maxViewerEvents);
          if (from < to) viewer?.onEvents(this.process, this.journal.columns(from, to));
          return;
        }
        case "view":
          if (!this.#hasStarted || !startRequest.log) return;
          appendView(this.journal, reply, limits);
          options.onView(reply);
          if (reply.after <= options.maxViewerEvents) viewer?.onView(this.process, reply);
          return;
        case "end":
          // Ignore the end of an earlier run that was cut short and abandoned.
          if (!this.#hasStarted) return;
          if (!startRequest.log) checkDigest(reply, limits.processes);
          this.finalReport = reply;
          return;
        case "refused":
          this.#failure = `refused to take part: ${reply.reason}`;
          return;
        case "error":
          this.#failure = `failed: ${reply.reason}`;
          return;
      }
    } catch (error) {
      this.#failure = `sent malformed data (${(error as Error).message})`;
    }
  }

  /** Takes the process out of the run. */
  #dismiss(reason: string): void {
    this.#failure = reason;
    this.memberConnection.connection!.close();
  }

  /**
   * Returns this process's problem, or null. A planned crash isn't a problem.
   *
   * @param isExcluded Whether the group continued without the process.
   */
  findProblem(members: readonly Member[], isExcluded: boolean): Problem | null {
    const { process, memberConnection: { member: { name } } } = this;
    if (this.isCrashPlanned && this.hasFailed) return null;
    if (this.#failure !== null) {
      const wasUnreachable = this.memberConnection.connection === null;
      return { process, name, reason: this.#failure, isCulprit: true, wasUnreachable };
    }
    if (this.finalReport === null || this.finalReport.complete) return null;
    if (isExcluded) {
      return {
        process,
        name,
        reason: "was outside the group when the run ended",
        isCulprit: false,
      };
    }
    const awaitedLabels = [...new Set([...this.finalReport.waitingFor, ...this.unreachableMembers])]
      .map((
        p,
      ) => `process ${p} (${members[p]?.name ?? "?"})`);
    const reason = awaitedLabels.length === 0
      ? "did not finish"
      : `waits for ${awaitedLabels.join(", ")}`;
    return { process, name, reason, isCulprit: false };
  }
}

/** @throws {TypeError} if there is no digest, or it is for another number of processes. */
function checkDigest({ digest }: EndReply, processCount: number): void {
  if (digest === null) {
    throw new TypeError("In message end: missing digest, which a run without logs needs");
  }
  const { senders, firstSkip, firstRepeat, firstEarly } = digest;
  const matchesGroup = senders.length === processCount &&
    [firstSkip, firstRepeat, firstEarly].every((first) => (first?.sender ?? 0) < processCount);
  if (!matchesGroup) throw new TypeError("In message end: the digest belongs to another group");
}

/** Receives a run's events as they happen. */
export interface RunViewer {
  /** The maximum total number of streamed events; each process gets at least one. */
  readonly maxEvents: number;
  /** Called when a process joins, with the region and machine it reports. */
  readonly onJoined: (process: ProcessId, region: string | null, machine: string) => void;
  /** Called when a process has been restarted, before it joins. */
  readonly onRestarted: (process: ProcessId, previousProcess: ProcessId, member: Member) => void;
  /** Called with a process's events since the last call. The arrays must not be retained. */
  readonly onEvents: (process: ProcessId, events: JournalColumns) => void;
  /** Called when a process installs a view, after its preceding events. */
  readonly onView: (process: ProcessId, view: ViewRecord) => void;
}
