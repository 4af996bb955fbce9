/**
 * Connects a program to a group: executes the program's requests, and sends it the group's events.
 */

import type { Readable, Writable } from "node:stream";
import { type Address, formatAddress } from "../../base/address.ts";
import type { Order } from "../../base/process.ts";
import {
  type FormerMember,
  NamedGroupHost,
  type NamedGroupHostOptions,
} from "../../multicast/host/named_group_host.ts";
import type { WaitReason } from "../../multicast/protocol/discovery/group_status.ts";
import type {
  AwaitedMembers,
  NamedGroupEvent,
} from "../../multicast/protocol/discovery/named_group_events.ts";
import { waitAtMost } from "../../os/pause.ts";
import { type CallListener, MAX_CALL_AGE } from "../protocol/call_stamps.ts";
import type { DurableProgram } from "../protocol/durable/program_feed.ts";
import type { ReplicaDivergence, ReplicaVerdict } from "../protocol/durable/replica_verdicts.ts";
import type { SnapshotInfo } from "../protocol/durable/store.ts";
import { type Program, ProgramGroup } from "../protocol/program_group.ts";
import type { Snapshot } from "../protocol/replica_log.ts";
import { stateCodec } from "../wire/replica_state.ts";
import { AppliedPosition } from "./applied_position.ts";
import type { Channel, RequestHandler } from "./channel.ts";
import { DelayedFaultReporter } from "./delayed_fault_reporter.ts";
import type { SnapshotExchange } from "./durable/snapshot_exchange.ts";
import { JsonChannel } from "./json_channel.ts";
import { LogLimit } from "./log_limit.ts";
import type { MemberGroup, MemberHost } from "./member_host.ts";
import { MsgpackChannel } from "./msgpack_channel.ts";
import { ProgramOutput } from "./program_output.ts";
import { type MemberPhase, ProgramReadiness, type StateOrigin } from "./program_readiness.ts";
import type { DataDirectory } from "./storage/data_directory.ts";

const MAX_MESSAGE_BYTES = 1_000_000;

/**
 * Flow control on the send queue. The program gets `pause` above `PAUSE_BYTES` and `resume` below
 * `RESUME_BYTES`. Above `STOP_READING_BYTES`, the member stops reading the program's input.
 */
const PAUSE_BYTES = 2 ** 20;
const RESUME_BYTES = 2 ** 18;
const STOP_READING_BYTES = 64 * 2 ** 20;

/**
 * The size of the send queue at which the member fails. The queue grows this large only if the
 * member must keep reading input to get a snapshot, or to stamp calls.
 */
const MAX_QUEUED_BYTES = 2 ** 30;

/** A replay from disk pauses while the program has this much to read. */
const REPLAY_BACKLOG_BYTES = 2 ** 19;

/** The delay before the program gets a `waiting` event. */
const WAITING_EVENT_DELAY_MS = 1000;

/** The delay before requesting another snapshot after a malformed one. */
const SNAPSHOT_RETRY_MS = 5000;

/** How long a leaving member with unsent messages waits for its manager. */
const MANAGER_TIMEOUT_MS = 5000;

export type ChannelFormat = "json" | "msgpack";

/**
 * When a member may start a group with an empty state. `first` allows it only if the group hasn't
 * run before.
 */
export type BootstrapPolicy = "always" | "first" | "never";

type HostOptions = NamedGroupHostOptions<ProgramGroup>;

export interface ProgramMemberOptions extends
  Pick<
    HostOptions,
    "name" | "group" | "title" | "listen" | "link" | "replace" | "socketOptions"
  > {
  readonly authenticator: HostOptions["authenticator"];
  readonly order: Order;
  /** The name of the preferred sequencer, or "auto". Members may differ in this. */
  readonly sequencer?: string | undefined;
  /** How long a member may be silent before the others remove it. */
  readonly failureTimeoutMs: number;
  /** Whether joiners get the messages that were multicast before they joined. */
  readonly keepsLog: boolean;
  /** Makes the group durable, which requires a members file. The caller closes the directory. */
  readonly directory?: DataDirectory | undefined;
  /** @default {"always"} */
  readonly bootstrap?: BootstrapPolicy;
  /**
   * Whether this member is known to have been in the group in an earlier run.
   *
   * @default {false}
   */
  readonly hasRunBefore?: boolean;
  /** See `ProgramGroupOptions`. */
  readonly logBytes?: number;
  /**
   * How many bytes a joiner's backlog may grow beyond its initial size before the joiner fails.
   *
   * @default {256 MiB}
   */
  readonly catchUpSlackBytes?: number;
  readonly format: ChannelFormat;
  /** The optional parts of the protocol that the program speaks: `applied` and `expired`. */
  readonly features?: readonly string[] | undefined;
  /** The stream of requests from the program. */
  readonly input: Readable;
  /** The stream of events to the program. */
  readonly output: Writable;
  /**
   * When aborted, makes {@linkcode ProgramMember.open} return without waiting for the manager's
   * reply.
   */
  readonly stop?: AbortSignal;
  /** Called once the socket is bound. */
  readonly onListening?: (address: Address) => void;
  /**
   * Called once the member has its list of contacts. The member's stats are available from then on.
   */
  readonly onStart?: (member: ProgramMember) => void;
  /** Called synchronously with each event other than deliveries and restores. */
  readonly onEvent?: (event: ProgramEvent) => void;
  /** Called if the member starts the group with an empty state. */
  readonly onBootstrap?: (start: StateOrigin) => void;
  /** Called whenever the member enters a new phase, except for the initial phase `joining`. */
  readonly onPhase?: (phase: MemberPhase) => void;
}

export type ProgramStats = MemberHost["stats"] & {
  /** The number of bytes that the program hasn't read yet. */
  readonly unreadBytes: number;
  /** The size of the messages kept for joiners since the latest snapshot. */
  readonly logBytes: number;
  /** Only a durable group has these. */
  readonly appliedPosition: number | undefined;
  readonly replicas: readonly ReplicaVerdict[];
};

/** The events that a program receives, other than deliveries and restores. */
export type ProgramEvent =
  | { readonly event: "listening"; readonly name: string; readonly address: string }
  | {
    readonly event: "waiting";
    readonly for: readonly string[];
    readonly answered?: readonly string[];
    readonly reason: WaitReason;
  }
  | {
    readonly event: "view";
    readonly number: number;
    readonly members: readonly string[];
    readonly joined: readonly string[];
    readonly departed: readonly FormerMember[];
  }
  | { readonly event: "ready"; readonly start: StateOrigin }
  | { readonly event: "cut-off"; readonly from: readonly string[]; readonly reason: WaitReason }
  | { readonly event: "warning"; readonly reason: string }
  /** If `fatal` is set, the member is stopping, and this is the program's last event. */
  | { readonly event: "error"; readonly reason: string; readonly fatal?: true }
  /** Only a durable group offers a file. */
  | { readonly event: "snapshot-wanted"; readonly file?: string; readonly position?: number }
  | ({ readonly event: "diverged" } & ReplicaDivergence)
  | { readonly event: "expired"; readonly seq: number }
  | { readonly event: "applied-wanted" | "pause" | "resume" | "left" };

export class ProgramMember implements Program, DurableProgram, RequestHandler {
  readonly #options: ProgramMemberOptions;
  readonly #channel: Channel;
  readonly #output: ProgramOutput;
  readonly #readiness: ProgramReadiness;
  readonly #applied: AppliedPosition | undefined;
  #deliveredPosition = 0;
  readonly #stopRequested = Promise.withResolvers<void>();
  /**
   * Null until the manager has replied. Until then, the program's messages wait in
   * `#earlyMessages`.
   */
  #host: MemberHost | null = null;
  /** Where snapshots go once the group exists: into its memory, or into files. */
  #memoryGroup: ProgramGroup | null = null;
  #snapshotFiles: SnapshotExchange | null = null;
  readonly #earlyMessages = new EarlyMessageQueue();
  #openPromise: Promise<void> = Promise.resolve();
  readonly #openController = new AbortController();
  /** Resolves at the host's first warning, such as an unreachable manager. */
  readonly #firstWarning = Promise.withResolvers<void>();
  /**
   * Events that are held back until `listening` is sent. That event must come first, but may have
   * to wait for the manager. Null once the events are released.
   */
  #withheldEvents: ProgramEvent[] | null = [];
  #closePromise: Promise<void> | undefined;
  #memberNames: readonly string[] = [];
  #isProgramPaused = false;
  /** Whether this member has asked the group to wait; null forces the next update to be sent. */
  #isBlockingGroup: boolean | null = false;
  #hasSentLastEvent = false;
  #waitingTimer: ReturnType<typeof setTimeout> | undefined;
  readonly #slowReaderWarning = new DelayedFaultReporter((reason) => this.#warn(reason));
  readonly #heldMessagesWarning = new DelayedFaultReporter((reason) => this.#warn(reason));
  readonly #logLimit = new LogLimit({
    warn: (reason) => this.#warn(reason),
    failAndLeave: (reason) => this.#failAndLeave(reason),
  });
  #snapshotTimer: ReturnType<typeof setTimeout> | undefined;

  readonly callListener: CallListener | undefined;
  /** Why the member failed or couldn't leave gracefully. The program has already been notified. */
  failure: Error | null = null;
  /** Whether the member would fail in the same way if it were started again. */
  isFailurePermanent = false;

  /**
   * Opens the sockets and requests admission to the group. If the manager is unreachable, this
   * returns early, and the member keeps retrying in the background.
   *
   * @throws {Error} with a one-line message that names the address, if a socket can't be opened.
   */
  static async open(options: ProgramMemberOptions): Promise<ProgramMember> {
    const member = new ProgramMember(options);
    await member.#open();
    return member;
  }

  private constructor(options: ProgramMemberOptions) {
    this.#options = options;
    this.#channel = options.format === "json" ? new JsonChannel(this) : new MsgpackChannel(this);
    this.#output = new ProgramOutput(options.output, this.#channel, {
      onProgress: () => this.#updateBackpressure(),
      onTooSlow: (reason) => this.#failAndLeave(reason),
    }, options.catchUpSlackBytes);
    if (options.features?.includes("applied")) {
      this.#applied = new AppliedPosition(() => this.#emit({ event: "applied-wanted" }));
    }
    if (options.features?.includes("expired")) {
      this.callListener = {
        startedAt: performance.now(),
        maxAge: MAX_CALL_AGE,
        onExpired: (seq) => this.#emit({ event: "expired", seq }),
      };
    }
    this.#readiness = new ProgramReadiness(this.#output, {
      announceReady: (start) => this.#emit({ event: "ready", start }),
      onPhaseChange: (phase) => options.onPhase?.(phase),
    }, this.#applied);
  }

  /** Resolves when the program asks to leave or exits, or when the member fails. */
  get stopRequested(): Promise<void> {
    return this.#stopRequested.promise;
  }

  /** Available after `onStart`. */
  get stats(): ProgramStats {
    const { stats, group } = this.#host!;
    return {
      ...stats,
      unreadBytes: this.#output.unreadBytes,
      logBytes: group.logSizeBytes,
      appliedPosition: this.appliedPosition,
      replicas: group.replicas ?? [],
    };
  }

  /** The number of malformed datagrams received. */
  get malformedCount(): number {
    return this.#host?.malformedCount ?? 0;
  }

  /**
   * Leaves the group once all of the program's messages are delivered, and closes. Sets {@linkcode
   * failure} if anything was lost.
   */
  close(): Promise<void> {
    return this.#closePromise ??= this.#close();
  }

  // --- Requests

  multicast(isText: boolean, content: Uint8Array): void {
    if (this.#readiness.phase === "leaving") {
      return this.rejectRequest("a member that is leaving can't send anything");
    }
    const queue = this.#messageQueue;
    if (content.length <= MAX_MESSAGE_BYTES) return queue.submit(isText, content);
    this.rejectRequest(
      `message ${
        queue.submittedCount + 1
      } has ${content.length} bytes, and no message may have more than ` +
        MAX_MESSAGE_BYTES,
      "message",
    );
  }

  snapshot(snapshot: Snapshot | null, digest?: unknown): void {
    if (this.#snapshotFiles?.isAwaited) {
      if (digest !== undefined && digest !== null && typeof digest !== "string") {
        return this.rejectRequest("a snapshot's digest must be a string or null", "snapshot");
      }
      return this.#snapshotFiles.save(
        snapshot,
        digest,
        (reason) => this.rejectRequest(reason, "snapshot"),
      );
    }
    if (this.#memoryGroup === null) return this.rejectRequest("no snapshot was wanted");
    if (snapshot === null) {
      return this.rejectRequest("only a member with --data takes a snapshot as a file", "snapshot");
    }
    try {
      this.#memoryGroup.acceptSnapshot(snapshot);
    } catch (error) {
      this.rejectRequest((error as Error).message);
    }
  }

  applied(position: unknown): void {
    if (this.#applied?.isConfirmed !== false) {
      return this.rejectRequest("applied is only an answer to applied-wanted");
    }
    const isValid = typeof position === "number" && Number.isInteger(position) && position >= 0 &&
      position <= this.#deliveredPosition;
    if (isValid) this.#applied.confirm(position);
    else this.rejectRequest(`applied takes a position from 0 to ${this.#deliveredPosition}`);
  }

  leave(): void {
    this.#readiness.leave();
    this.#stopRequested.resolve();
  }

  rejectRequest(reason: string, intent?: "message" | "snapshot"): void {
    this.#emit({ event: "error", reason });
    if (intent === "message") this.#messageQueue.skipSeq();
    if (intent !== "snapshot" || this.#snapshotFiles?.isAwaited === false) return;
    if (!this.#host?.group.rejectSnapshot()) return;
    clearTimeout(this.#snapshotTimer);
    this.#snapshotTimer = setTimeout(() => {
      this.#host?.act((group) => group.requestSnapshot());
    }, SNAPSHOT_RETRY_MS);
  }

  // --- Program

  get hasRoom(): boolean {
    return this.#output.unreadBytes < REPLAY_BACKLOG_BYTES;
  }

  get appliedPosition(): number | undefined {
    return this.#options.directory && this.#applied?.value;
  }

  deliver(
    sender: string,
    seq: number,
    isText: boolean,
    content: Uint8Array,
    isSelf: boolean,
    position?: number,
  ): void {
    if (this.#hasSentLastEvent) return;
    this.#deliveredPosition = position ?? 0;
    this.#channel.deliver(sender, seq, isText, content, isSelf, position);
    this.#output.takeChunkIfFull();
  }

  restore(snapshot: Snapshot | null, ownCount: number): void {
    if (!this.#hasSentLastEvent) this.#channel.restore(snapshot, ownCount);
  }

  restoreStored(snapshot: SnapshotInfo, ownCount: number, position: number): void {
    if (this.#hasSentLastEvent) return;
    this.#deliveredPosition = position;
    this.#snapshotFiles!.restore(this.#channel, snapshot, ownCount, position);
  }

  requestSnapshot(position?: number): void {
    if (position === undefined) return this.#emit({ event: "snapshot-wanted" });
    this.#emit({ event: "snapshot-wanted", file: this.#snapshotFiles!.newPath(), position });
  }

  onDivergence(divergence: ReplicaDivergence): void {
    this.#emit({ event: "diverged", ...divergence });
  }

  onEvent(event: NamedGroupEvent): void {
    switch (event.type) {
      case "bootstrap":
        return this.#applyBootstrapPolicy();
      case "view": {
        const { number, members, joined, departed } = event;
        this.#memberNames = members;
        clearTimeout(this.#waitingTimer);
        this.#emit({ event: "view", number, members, joined, departed });
        // Another member with a full log can leave only once it knows that this member has the
        // state. Any message from this member proves that, so force a backpressure update.
        const { logSizeBytes, maxLogBytes } = this.#host!.group;
        if (logSizeBytes >= maxLogBytes) this.#isBlockingGroup = null;
        this.#readiness.enterView();
        return this.#readiness.update();
      }
      case "waiting":
        return this.#scheduleWaitingEvent(event);
      case "blocked": {
        const { names, reason = "unreachable" } = event;
        if (names.length > 0) {
          this.#readiness.loseQuorum(false);
          this.#emit({ event: "cut-off", from: names, reason });
        } else if (this.#readiness.phase === "cut-off" && this.#host!.group.view !== null) {
          this.#readiness.enterView();
        }
        return;
      }
      case "outside": {
        this.#readiness.loseQuorum(true);
        const from = this.#memberNames.filter((name) => name !== this.#options.name);
        // If there were no other members, this one was never in the group.
        if (from.length > 0) this.#emit({ event: "cut-off", from, reason: "admission" });
        return;
      }
      case "failed":
        this.isFailurePermanent ||= event.isPermanent === true;
        return this.#abort(event.reason);
      case "warning":
        if (event.isNameTaken) return this.#abort(event.reason);
        return this.#emit({ event: "warning", reason: event.reason });
      case "silent": // A `view` or `cut-off` event follows.
      case "heard":
      case "unanswered": // Members of a group that prevents split brain wait instead.
    }
  }

  // --- Private

  /** The queue for the program's messages. */
  get #messageQueue(): MessageQueue {
    return this.#host?.group ?? this.#earlyMessages;
  }

  async #open(): Promise<void> {
    const { input, output, stop } = this.#options;
    output.on("error", () => this.#stopRequested.resolve()); // The program has stopped reading.
    const { directory } = this.#options;
    const opened = directory === undefined ? this.#openHost() : this.#openDurableHost(directory);
    const stopped = Promise.withResolvers<void>();
    stop?.addEventListener("abort", () => stopped.resolve(), { once: true });
    if (stop?.aborted) stopped.resolve();
    await Promise.race([opened, this.#firstWarning.promise, stopped.promise]);
    this.#openPromise = opened.catch((error) => {
      if (!this.#openController.signal.aborted) this.#fail(error);
    });
    input.on("data", (bytes: Uint8Array) => this.#processInput(() => this.#channel.receive(bytes)));
    const handleInputEnd = () => {
      this.#processInput(() => this.#channel.end());
      this.#messageQueue.expectNoSnapshot();
      this.leave();
    };
    input.on("end", handleInputEnd);
    if (input.readableEnded) handleInputEnd(); // The program exited before the member was open.
    input.on("error", () => this.#stopRequested.resolve());
  }

  async #openHost(): Promise<void> {
    const { order, sequencer, failureTimeoutMs, keepsLog, logBytes } = this.#options;
    await NamedGroupHost.open<ProgramGroup>({
      ...this.#options,
      sharedSettings: [order, keepsLog ? "kept" : "from now on"],
      largerDatagrams: true,
      preventsSplitBrain: true,
      getPosition: (group) => group.position,
      signal: this.#openController.signal,
      makeGroup: (context, network, now) =>
        this.#memoryGroup = new ProgramGroup(
          { ...context, order, sequencer, failureTimeoutMs, keepsLog, logBytes, codec: stateCodec },
          this,
          network,
          now,
        ),
      onListening: (address) => this.#handleListening(address),
      onStart: (_contacts, host) => this.#handleStart(host),
      onPeerBootstrap: () => this.#handlePeerBootstrap(),
      onWarning: (reason) => {
        this.#warn(reason);
        this.#firstWarning.resolve();
      },
      onTurn: (group) => this.#endTurn(group),
    });
  }

  async #openDurableHost(directory: DataDirectory): Promise<void> {
    const { group } = this.#options;
    if (group.kind !== "static") throw new RangeError("A durable group needs a members file");
    const { DurableHost } = await import("./durable/durable_host.ts");
    const { SnapshotExchange } = await import("./durable/snapshot_exchange.ts");
    await DurableHost.open({
      ...this.#options,
      group,
      store: directory,
      program: this,
      onListening: (address) => this.#handleListening(address),
      onStart: (host) => {
        this.#snapshotFiles = new SnapshotExchange(directory, host);
        this.#handleStart(host);
      },
      onTurn: (durableGroup) => this.#endTurn(durableGroup),
    });
  }

  #handleListening(address: Address): void {
    const { name, onListening } = this.#options;
    this.#withheldEvents?.unshift({ event: "listening", name, address: formatAddress(address) });
    this.#releaseWithheldEvents();
    onListening?.(address);
  }

  #handleStart(host: MemberHost): void {
    this.#host = host;
    host.act((group) => this.#earlyMessages.replayOn(group));
    this.#options.onStart?.(this);
  }

  #endTurn(group: MemberGroup): void {
    this.#applyFlowControl(group.needsSnapshot);
    this.#warnAboutSlowPrograms(group);
    // Another request would keep a busy program from ever having confirmed all of them.
    if (!this.#readiness.isConfirming) {
      this.#applied?.refresh(this.#deliveredPosition, performance.now());
    }
    this.#output.flush();
    this.#updateBackpressure();
  }

  /**
   * Calls `feedChannel`, which passes input from the program to the channel, and then updates flow
   * control and flushes the output.
   */
  #processInput(feedChannel: () => void): void {
    if (this.#hasSentLastEvent) return;
    if (this.#host !== null) return this.#host.act(feedChannel);
    feedChannel();
    this.#applyFlowControl(false);
    this.#output.flush();
  }

  async #close(): Promise<void> {
    this.#readiness.leave(); // The group may still request a snapshot.
    if (this.#host === null && this.#earlyMessages.queuedCount > 0) {
      await waitAtMost(MANAGER_TIMEOUT_MS, this.#openPromise);
    }
    if (this.#host === null) this.#openController.abort();
    await this.#openPromise;
    const isAborted = this.failure !== null && (this.#host?.group.hasLeft ?? true);
    await this.#snapshotFiles?.idle;
    await this.#host?.leave();
    const lossDescription = isAborted ? null : this.#describeLoss();
    if (lossDescription !== null) this.#fail(new Error(lossDescription));
    this.#emit({ event: "left" });
    this.#hasSentLastEvent = true;
    this.#releaseWithheldEvents();
    this.#output.flush();
    await this.#host?.close();
    await this.#snapshotFiles?.idle;
    clearTimeout(this.#waitingTimer);
    clearTimeout(this.#snapshotTimer);
    this.#slowReaderWarning.set("");
    this.#heldMessagesWarning.set("");
    this.#logLimit.close();
    await this.#output.end();
    this.#options.input.destroy();
  }

  /** Describes what would be lost if the member closed now, or returns null. */
  #describeLoss(): string | null {
    if (this.#host === null) {
      const { queuedCount } = this.#earlyMessages;
      return queuedCount === 0
        ? null
        : `the manager couldn't be reached: ${describeUnsent(queuedCount)}`;
    }
    // A leave that has timed out has no `leaveFailure` until it is abandoned.
    if (!this.#host.group.hasLeft) this.#host.act((group) => group.abandon());
    return this.#host.group.leaveFailure;
  }

  /**
   * Applies the bootstrap policy when this member is about to start the group with an empty state.
   */
  #applyBootstrapPolicy(): void {
    const { bootstrap = "always", hasRunBefore = false } = this.#options;
    const isAfterLoss = hasRunBefore || this.#host!.hasGroupExisted;
    this.#readiness.stateOrigin = isAfterLoss ? "after-loss" : "first";
    if (bootstrap === "always" || bootstrap === "first" && !isAfterLoss) {
      return this.#options.onBootstrap?.(this.#readiness.stateOrigin);
    }
    const problem = this.#options.directory !== undefined
      ? "every member's data directory is empty (are the volumes mounted?)"
      : isAfterLoss
      ? "the group has run before, but no member has its state any more"
      : "the group isn't running";
    this.#host!.act((group) => group.refuseBootstrap());
    this.#abort(
      `${problem}, and --bootstrap ${bootstrap} forbids starting it with an empty state; to ` +
        "start it anyway, use --bootstrap always",
    );
  }

  /**
   * Called when another member starts the group with an empty state, and this one is about to join.
   */
  #handlePeerBootstrap(): void {
    if (!this.#options.hasRunBefore && !this.#host?.hasGroupExisted) return;
    this.#readiness.stateOrigin = "after-loss";
    this.#options.onBootstrap?.("after-loss");
  }

  /** Updates readiness and backpressure, which both depend on the program's backlog. */
  #updateBackpressure(): void {
    const host = this.#host;
    if (host === null || host.isClosed) return;
    if (host.group.isReplaying && this.hasRoom) host.act(() => {}); // The next turn continues it.
    if (this.#readiness.phase === "loading") {
      this.#readiness.update();
      this.#output.flush();
    }
    const { isLagging, isCatchingUp } = this.#output;
    const isLeaving = this.#readiness.phase === "leaving";
    // The group doesn't wait for a joiner that is catching up. So a lagging joiner holds back the
    // messages that it sends, because delivering them would add to its backlog.
    const isHeld = isLagging && isCatchingUp && !isLeaving;
    if (isHeld !== host.group.isSendingPaused) host.act((group) => group.isSendingPaused = isHeld);
    const isBlocking = isLagging && !isCatchingUp ||
      host.group.isLogFull && !this.#hasSentLastEvent;
    if (isBlocking === this.#isBlockingGroup) return;
    this.#isBlockingGroup = isBlocking;
    host.act((group) => group.setLagging(isBlocking));
  }

  /** Schedules a `waiting` event. It is delayed because most waits are brief. */
  #scheduleWaitingEvent({ names, answered, reason = "unreachable" }: AwaitedMembers): void {
    clearTimeout(this.#waitingTimer);
    if (names.length === 0) return;
    this.#waitingTimer = setTimeout(() => {
      this.#emit({ event: "waiting", for: names, ...(answered && { answered }), reason });
      this.#output.flush();
    }, WAITING_EVENT_DELAY_MS);
  }

  /**
   * Warns about programs that are blocking the group or their own messages, and enforces the log
   * limit.
   */
  #warnAboutSlowPrograms(group: MemberGroup): void {
    const names = group.laggingNames.join(" and ");
    this.#slowReaderWarning.set(
      names && `the program of ${names} isn't reading fast enough and is blocking the group`,
    );
    const requiredAction = group.needsSnapshot
      ? "answer snapshot-wanted"
      : group.isSendingPaused && "read its input";
    this.#heldMessagesWarning.set(
      requiredAction && group.queuedCount > 0
        ? `the program has to ${requiredAction} before more of its messages are multicast`
        : "",
    );
    this.#logLimit.check(group, this.#readiness.phase);
  }

  #warn(reason: string): void {
    this.#emit({ event: "warning", reason });
    this.#output.flush();
  }

  #emit(event: ProgramEvent): void {
    if (this.#hasSentLastEvent) return;
    if (this.#withheldEvents === null) this.#channel.writeEvent(event);
    else this.#withheldEvents.push(event);
    this.#options.onEvent?.(event);
  }

  #releaseWithheldEvents(): void {
    for (const event of this.#withheldEvents ?? []) this.#channel.writeEvent(event);
    this.#withheldEvents = null;
  }

  /** Applies flow control to the program's input. */
  #applyFlowControl(needsSnapshot: boolean): void {
    if (this.#hasSentLastEvent) return;
    const { input } = this.#options;
    const { queuedBytes } = this.#messageQueue;
    if (!this.#isProgramPaused && queuedBytes > PAUSE_BYTES) {
      this.#isProgramPaused = true;
      this.#emit({ event: "pause" });
    } else if (this.#isProgramPaused && queuedBytes < RESUME_BYTES) {
      this.#isProgramPaused = false;
      this.#emit({ event: "resume" });
    }
    // Until the member has joined, clients rely on it to stamp each call when it is made.
    const mustStamp = this.callListener !== undefined && this.#readiness.phase === "joining";
    if (queuedBytes > MAX_QUEUED_BYTES) {
      this.#failAndLeave("the program keeps sending and ignores the pause event");
    } else if (queuedBytes > STOP_READING_BYTES && !needsSnapshot && !mustStamp) input.pause();
    else if (input.isPaused()) input.resume(); // A requested snapshot may be queued behind all other input.
  }

  /** Reports a fatal error and leaves gracefully, so that the other members keep their quorum. */
  #failAndLeave(reason: string): void {
    if (this.#hasSentLastEvent) return;
    const discardedCount = this.#host?.act((group) => group.discardQueue()) ?? 0;
    this.#fail(
      new Error(discardedCount === 0 ? reason : `${reason}; ${describeUnsent(discardedCount)}`),
    );
  }

  /** Reports a fatal error and stops without sending anything more to the group. */
  #abort(reason: string): void {
    if (this.#host?.group.hasLeft && this.#hasSentLastEvent) return;
    this.#host?.act((group) => group.abandon());
    this.#fail(new Error(reason));
  }

  #fail(error: Error): void {
    const event = { event: "error", reason: error.message, fatal: true } as const;
    // The program has already received its last event, but operators must still be notified of any
    // further loss.
    if (this.#hasSentLastEvent) return this.#options.onEvent?.(event);
    this.failure = error;
    this.#emit(event);
    this.#hasSentLastEvent = true;
    this.#options.input.resume(); // A program that is blocked in a write couldn't read the error.
    this.leave();
  }
}

function describeUnsent(count: number): string {
  return count === 1
    ? "1 message of the program wasn't sent"
    : `${count} messages of the program weren't sent`;
}

type MessageQueue = Pick<
  MemberGroup,
  "submit" | "skipSeq" | "expectNoSnapshot" | "submittedCount" | "queuedCount" | "queuedBytes"
>;

/** Buffers the program's messages until the manager has replied and the group exists. */
class EarlyMessageQueue implements MessageQueue {
  #calls: ((group: MessageQueue) => void)[] = [];
  submittedCount = 0;
  queuedCount = 0;
  queuedBytes = 0;

  submit(isText: boolean, content: Uint8Array): void {
    this.submittedCount++;
    this.queuedCount++;
    this.queuedBytes += content.length;
    this.#calls.push((group) => group.submit(isText, content));
  }

  skipSeq(): void {
    this.submittedCount++;
    this.#calls.push((group) => group.skipSeq());
  }

  expectNoSnapshot(): void {
    this.#calls.push((group) => group.expectNoSnapshot());
  }

  /** Replays the buffered calls on the group. */
  replayOn(group: MessageQueue): void {
    for (const call of this.#calls) call(group);
    this.#calls = [];
  }
}
