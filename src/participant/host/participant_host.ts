/**
 * Runs the participant protocol with real sockets, a real clock and a log file.
 *
 * The host opens a delivery route before it registers or reconnects, writes incoming messages to
 * the log, and acknowledges them once they are on disk. The route closes when the session ends.
 * Messages that the user multicasts while offline are queued, and are sent first when the
 * participant is online again.
 */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { portInUseHint } from "../../net/tcp_errors.ts";
import { pause } from "../../os/pause.ts";
import { newRequestId } from "../../persistent/host/coordinator_client.ts";
import { NoLeaderError } from "../../persistent/host/coordinator_errors.ts";
import { logEndPosition, type LogUpdate } from "../../persistent/protocol/log_state.ts";
import type { LinkCloseReason, Reply } from "../../persistent/protocol/messages.ts";
import { Participant, type ParticipantCommand } from "../../persistent/protocol/participant.ts";
import {
  type CommandOutcome,
  JoinSequence,
  refusalOutcome,
} from "../../persistent/protocol/participant_commands.ts";
import {
  nextQueuedRequest,
  queueName,
  requestInDoubt,
} from "../../persistent/protocol/participant_queue.ts";
import type {
  CommandName,
  ParticipantState,
} from "../../persistent/protocol/participant_states.ts";
import { showsRestore } from "../../persistent/protocol/store_history.ts";
import type { CoordinatorStatus } from "../../persistent/wire/persistent_messages.ts";
import { DeliveryRoute } from "./delivery_route.ts";
import type { Repair } from "./log_file.ts";
import {
  formatQueuedCount,
  type MsendOutcome,
  type ParticipantEvent,
  type ParticipantStatus,
} from "./participant_events.ts";
import { ParticipantLog } from "./participant_log.ts";
import type { ParticipantHostOptions } from "./participant_options.ts";
import { ParticipantRequests } from "./participant_requests.ts";
import { QueueFile } from "./queue_file.ts";
import { QueueSender } from "./queue_sender.ts";

export type { ParticipantEvent, ParticipantHostOptions, ParticipantStatus };

/** How often `join` tries to lock the log while another process holds it. */
const LOCK_RETRY_MS: Millis = 1000;

/** A command that starts a session. */
type StartCommand = Extract<ParticipantCommand, { readonly address: Address }>;

/** The delivery options of the command that started a session. */
interface SessionOptions {
  readonly port: number | undefined;
  readonly isJoin: boolean;
}

/** A running participant. Its commands must not overlap, except for `msend`. */
export class ParticipantHost {
  readonly #options: ParticipantHostOptions;
  readonly #requests: ParticipantRequests;
  readonly #log: ParticipantLog;
  readonly #participant: Participant;
  readonly #route: DeliveryRoute;
  readonly #queue: QueueFile;
  readonly #queueSender: QueueSender;
  #isCommandRunning = false;
  /** Whether the user has been warned that the current command can't reach the coordinator. */
  #hasWarned = false;
  #lastReportedState: ParticipantState;
  /**
   * The options of the current session. Null after the participant has disconnected or
   * deregistered, or after the coordinator has permanently closed the delivery connection.
   */
  #sessionOptions: SessionOptions | null = null;
  #closePromise: Promise<void> | null = null;

  /** The files from which a torn last line was removed. */
  readonly repairs: Repair[] = [];

  /**
   * Opens the log and its queue. The host doesn't contact the coordinator or open a port until the
   * first command.
   *
   * @throws {Error} with a one-line message that names the file, if either file can't be used.
   */
  static async open(options: ParticipantHostOptions): Promise<ParticipantHost> {
    const queue = new QueueFile(options.log, options.id);
    let queueRepairedBytes = 0;
    try {
      const log = await ParticipantLog.open(options.log, options.id, options.rotate, async () => {
        queueRepairedBytes = await queue.load();
      });
      const host = new ParticipantHost(options, log, queue);
      if (log.repair !== null) host.repairs.push(log.repair);
      if (queueRepairedBytes > 0) {
        host.repairs.push({ path: queue.path, bytes: queueRepairedBytes });
      }
      return host;
    } catch (error) {
      await queue.close();
      throw error;
    }
  }

  private constructor(options: ParticipantHostOptions, log: ParticipantLog, queue: QueueFile) {
    this.#options = options;
    this.#requests = new ParticipantRequests(options, (reason) => this.#warnOnce(reason));
    this.#queue = queue;
    this.#queueSender = new QueueSender(this.#queue, {
      refusalReason: () => this.#participant.refusalReason("msend"),
      send: (command) => this.#multicast(command),
      onEvent: options.onEvent,
    });
    this.#log = log;
    this.#participant = new Participant(options.id, log.state);
    this.#lastReportedState = this.#participant.state;
    this.#route = new DeliveryRoute({
      options,
      participant: this.#participant,
      log,
      requests: this.#requests,
      refreshStatus: () => this.#refreshStatus(),
      onUpdate: (update) => this.#applyLogUpdate(update),
      onStateChange: (closeReason) => this.#onStateChange(closeReason),
    });
    log.setListener({
      onDurable: (seq, store) => this.#route.acknowledgeLogged(seq, store),
      onLogged: (messages) => {
        for (const message of messages) options.onEvent({ type: "message", message });
      },
      onWarning: (reason) => options.onEvent({ type: "warning", reason }),
    });
  }

  /** The local state, which may differ from the coordinator's view. */
  get state(): ParticipantState {
    return this.#participant.state;
  }

  /** Whether a delivery connection is open. */
  get isConnected(): boolean {
    return this.#route.isConnected;
  }

  /** The latest sequence number in the log, synced or not. */
  get lastSeq(): number {
    return this.#log.state.logged;
  }

  /** The error message if another process holds the log's lock, otherwise null. */
  get logLockError(): string | null {
    return this.#log.lockError;
  }

  /** Why the last writes to the log were abandoned, or null. See {@linkcode stopRetryingLog}. */
  get logFailure(): string | null {
    return this.#log.failure;
  }

  /** The number of queued messages. */
  get queued(): number {
    return this.#queue.messages.length;
  }

  /**
   * Goes online like `reconnect` if the coordinator knows this ID, and like `register` otherwise.
   * Listens at `port` or the configured address, and falls back to an outbound connection if the
   * coordinator can't reach that address. Resolves once the delivery connection is open, or there
   * is nothing left to try.
   */
  join(port?: number): Promise<CommandOutcome> {
    return this.#startSession("join", port);
  }

  /** Whether the coordinator connects to the port through this machine's public address. */
  get isPortForwarded(): boolean {
    return this.#route.isForwarded;
  }

  /**
   * Starts a new membership that receives messages from now on. Refused while messages are pending
   * for the member. Opens the delivery route like `join`.
   */
  register(port?: number): Promise<CommandOutcome> {
    return this.#startSession("register", port);
  }

  /**
   * Goes online again and receives the missed messages after the outcome's `seq`. Opens the
   * delivery route like `join`.
   */
  reconnect(port?: number): Promise<CommandOutcome> {
    return this.#startSession("reconnect", port);
  }

  /**
   * Goes online again if a restore of the store has undone the session or the membership, and
   * returns whether it did. Unlike `join`, it never starts a new membership.
   */
  async resume(): Promise<boolean> {
    const sessionOptions = this.#sessionOptions;
    const position = logEndPosition(this.#log.state);
    if (sessionOptions === null || position === undefined || this.state === "online") return false;
    this.#sessionOptions = null;
    const status = await this.#requests.status();
    if (status instanceof Error || !showsRestore(position, status.store, status.lastSeq)) {
      return false;
    }
    // Only `join` is allowed in every state, and its first request is `reconnect`.
    return await this.#goOnlineAutomatically(sessionOptions, (start) => this.#execute(start));
  }

  /**
   * Joins again if the session was started with `join` and the coordinator has since ended that
   * session. Returns whether the participant rejoined.
   */
  async rejoin(): Promise<boolean> {
    const sessionOptions = this.#sessionOptions;
    if (!sessionOptions?.isJoin || this.state === "online") return false;
    return await this.#goOnlineAutomatically(sessionOptions, (start) => this.#join(start));
  }

  /** Goes offline but remains a member. Closes the port. */
  disconnect(timeoutMs?: Millis): Promise<CommandOutcome> {
    return this.#runExclusively("disconnect", async () => {
      const outcome = await this.#execute({ type: "disconnect" }, timeoutMs);
      if (outcome.ok) await this.#sendFinalAcknowledgement();
      return outcome;
    });
  }

  /** Ends the membership and closes the port. Refused if queued messages would be lost. */
  async deregister(): Promise<CommandOutcome> {
    if (this.queued > 0 && this.#participant.refusalReason("deregister") === null) {
      const reason = this.state === "online"
        ? await this.sendQueued()
        : `${
          formatQueuedCount(this.queued)
        } would be lost: join first, or quit and delete ${this.#queue.path}`;
      if (reason !== null) return { ok: false, reason };
    }
    return await this.#runExclusively("deregister", () => this.#execute({ type: "deregister" }));
  }

  /**
   * Multicasts a message after all queued ones. Resolves when the coordinator has stored it or,
   * while offline, when it is in the queue on disk.
   *
   * @param payload At most `MAX_PAYLOAD_BYTES`.
   */
  async msend(payload: Uint8Array): Promise<MsendOutcome> {
    if (this.#participant.isQueueing) return await this.#enqueue(payload);
    const queueError = this.queued > 0 && this.state === "online" ? await this.sendQueued() : null;
    const reason = queueError ?? this.#participant.refusalReason("msend");
    if (reason !== null) return { ok: false, reason };
    return await this.#multicast({ type: "msend", payload });
  }

  /**
   * Waits until the queued messages have been sent, which happens automatically while the
   * participant is online. If some can't be sent, returns the reason; otherwise null.
   */
  sendQueued(): Promise<string | null> {
    return this.#queueSender.flush();
  }

  /**
   * Returns the local status, plus the coordinator's status if it arrives within a short timeout.
   * Also updates the local state if the coordinator has removed this member or marked it offline.
   */
  async status(): Promise<ParticipantStatus> {
    const coordinatorStatus = await this.#refreshStatus();
    return {
      state: this.state,
      address: this.#route.address,
      outbound: this.#route.isOutbound,
      connected: this.#route.isConnected,
      logged: this.lastSeq,
      queued: this.queued,
      coordinator: coordinatorStatus instanceof Error ? null : coordinatorStatus,
      ...(coordinatorStatus instanceof NoLeaderError ? { cause: coordinatorStatus.message } : {}),
    };
  }

  /** Returns the coordinator's td, or null if it doesn't arrive within a short timeout. */
  async fetchTdMs(): Promise<Millis | null> {
    const status = await this.#requests.status();
    return status instanceof Error ? null : status.tdMs;
  }

  /** Abandons the current command, which may or may not have been executed. */
  cancel(): void {
    void this.#queueSender.stop();
    this.#requests.cancel();
  }

  /**
   * Stops commands from waiting for a log that can't be written. Called when the process is about
   * to exit.
   */
  stopRetryingLog(): void {
    this.#log.stopRetrying();
  }

  /**
   * Closes immediately without notifying the coordinator. The coordinator then treats the member as
   * offline from its last acknowledgement, and redelivers any unsynced messages.
   */
  close(): Promise<void> {
    return this.#closePromise ??= this.#close();
  }

  // --- commands

  async #startSession(
    type: StartCommand["type"],
    port: number | undefined,
  ): Promise<CommandOutcome> {
    const isJoin = type === "join";
    const reason = await this.#acquireLogLock(isJoin);
    if (reason !== null) return { ok: false, reason };
    const execute = (start: StartCommand) => isJoin ? this.#join(start) : this.#execute(start);
    return await this.#goOnline(type, { port, isJoin }, execute);
  }

  async #goOnline(
    type: StartCommand["type"],
    sessionOptions: SessionOptions,
    execute: (start: StartCommand) => Promise<CommandOutcome>,
  ): Promise<CommandOutcome> {
    const { signal } = this.#requests;
    const outcome = await this.#runExclusively(type, async () => {
      const { takeOver } = this.#options;
      let address: Address;
      try {
        address = await this.#route.open(sessionOptions.port);
      } catch (error) {
        return { ok: false, reason: (error as Error).message + await portInUseHint(error) };
      }
      const inDoubt = requestInDoubt(this.#queue);
      return await execute({ type, address, takeOver, inDoubt, queue: queueName(this.#queue) });
    });
    if (!outcome.ok) return outcome;
    this.#sessionOptions = sessionOptions;
    // Wait for the connection, or a short script would quit before any message could arrive.
    await this.#route.waitUntilEstablished(signal);
    if (this.state !== "online") {
      return { ok: false, reason: `${this.#options.id} became ${this.state} while connecting` };
    }
    if (this.queued > 0 && !signal.aborted) void this.#queueSender.flush();
    return outcome;
  }

  /** Goes online without a user command, and therefore never takes over from another process. */
  async #goOnlineAutomatically(
    sessionOptions: SessionOptions,
    execute: (start: StartCommand) => Promise<CommandOutcome>,
  ): Promise<boolean> {
    const { ok } = await this.#goOnline(
      "join",
      sessionOptions,
      (start) => execute({ ...start, takeOver: false }),
    );
    if (ok) this.#options.onEvent({ type: "changed", state: "online", why: null });
    return ok;
  }

  /**
   * Tries only once and ignores the reply. Without this acknowledgement, the coordinator merely
   * counts some logged messages as backlog until the next session.
   */
  async #sendFinalAcknowledgement(): Promise<void> {
    if (this.state !== "offline") return; // The membership has ended in the meantime.
    const request = this.#participant.finalAcknowledgement(newRequestId());
    if (request !== null) await this.#requests.sendOnce(request);
  }

  async #enqueue(payload: Uint8Array): Promise<MsendOutcome> {
    const request = nextQueuedRequest(this.#queue, newRequestId());
    const reason = this.#log.lockError ??
      await this.#queue.add(request, payload).catch((error: Error) => error.message);
    return reason === null ? { ok: true, waiting: this.queued } : { ok: false, reason };
  }

  async #multicast(command: ParticipantCommand): Promise<CommandOutcome> {
    const outcome = await this.#execute(command);
    await this.#onStateChange(null);
    return outcome;
  }

  /**
   * Acquires the locks on the log and its queue, if another process held them before. Returns the
   * reason if that fails, otherwise null.
   */
  async #acquireLogLock(shouldWait: boolean): Promise<string | null> {
    const { signal } = this.#requests;
    let hasWarned = false;
    while (this.#log.lockError !== null) {
      try {
        await this.#log.claim();
        this.#participant.resetFromLog(this.#log.state);
        this.#lastReportedState = this.state;
      } catch (error) {
        const { message } = error as Error;
        if (!shouldWait || signal.aborted) return message;
        if (!hasWarned) {
          this.#options.onEvent({ type: "warning", reason: `${message}; trying again` });
        }
        hasWarned = true;
        await pause(LOCK_RETRY_MS, signal);
      }
    }
    return await this.#queue.load().then(() => null, (error: Error) => error.message);
  }

  async #join(start: StartCommand): Promise<CommandOutcome> {
    const { signal } = this.#requests;
    for (const sequence = new JoinSequence(performance.now());;) {
      const outcome = await this.#execute({ ...start, type: sequence.command });
      if (outcome.ok || signal.aborted) return outcome;
      const delayMs = sequence.failed(outcome, performance.now());
      if (delayMs === null) return outcome;
      if (delayMs === 0) continue;
      this.#warnOnce(outcome.reason);
      await pause(delayMs, signal);
    }
  }

  async #runExclusively(
    command: CommandName,
    action: () => Promise<CommandOutcome>,
  ): Promise<CommandOutcome> {
    const reason = this.#participant.refusalReason(command);
    if (reason !== null) return { ok: false, reason };
    if (this.#isCommandRunning) throw new Error("Commands must not overlap");
    this.#isCommandRunning = true;
    this.#hasWarned = false;
    try {
      return await action();
    } finally {
      this.#isCommandRunning = false;
      this.#lastReportedState = this.state; // A change caused by a command isn't reported as an event.
      await this.#onStateChange(null);
    }
  }

  async #execute(
    command: ParticipantCommand,
    timeoutMs = "address" in command ? this.#options.startTimeoutMs : undefined,
  ): Promise<CommandOutcome> {
    const request = this.#participant.startCommand(command, newRequestId());
    const { state: logStateBefore } = this.#log;
    let reply: Reply;
    try {
      reply = await this.#requests.send(request, timeoutMs);
    } catch (error) {
      this.#participant.handleTimeout(request.request);
      return { ok: false, reason: (error as Error).message };
    }
    this.#applyLogUpdate(this.#participant.handleReply(reply));
    const { type } = request;
    if (reply.type === "error") return refusalOutcome(reply);
    if (type === "disconnect" || type === "deregister") this.#sessionOptions = null;
    if (type !== "msend") await this.#log.flush();
    if (!("address" in request)) return { ok: true, seq: reply.seq };
    if (this.logFailure !== null) return { ok: false, reason: this.logFailure };
    if (type === "register" || reply.store !== logStateBefore.store) {
      this.#warnAboutPossibleDuplicate();
    }
    return { ok: true, seq: this.#participant.sessionStart ?? reply.seq };
  }

  /** Called when a new membership has started. Another store doesn't know the message. */
  #warnAboutPossibleDuplicate(): void {
    if (requestInDoubt(this.#queue) === undefined) return;
    const reason =
      "the first queued message was in flight when the earlier membership ended; with another " +
      "store, others may get it twice";
    this.#options.onEvent({ type: "warning", reason });
  }

  #applyLogUpdate({ markers, gaps }: LogUpdate): void {
    this.#log.appendMarkers(markers);
    for (const gap of gaps) this.#options.onEvent({ type: "gap", gap });
  }

  /** Warns once per command, however many requests and attempts it takes. */
  #warnOnce(reason: string): void {
    if (this.#isCommandRunning && this.#hasWarned) return;
    this.#hasWarned = true;
    this.#options.onEvent({ type: "warning", reason: `${reason}; trying again` });
  }

  /**
   * Closes the route when the session has ended, and reports state changes that no command caused.
   */
  async #onStateChange(closeReason: LinkCloseReason | null): Promise<void> {
    if (this.#isCommandRunning) return;
    const { state } = this;
    if (state !== this.#lastReportedState) {
      this.#lastReportedState = state;
      if (closeReason !== null) this.#sessionOptions = null;
      this.#options.onEvent({ type: "changed", state, why: closeReason });
    }
    this.#route.update();
    if (this.#participant.isListening || !this.#route.isOpen) return;
    await Promise.all([this.#route.close(), this.#requests.closeStream()]);
    await this.#log.flush();
  }

  /**
   * Requests the coordinator's status, and updates the local state from this member's entry in it.
   */
  async #refreshStatus(): Promise<CoordinatorStatus | Error> {
    const { stateVersion } = this.#participant;
    const status = await this.#requests.status();
    if (status instanceof Error) return status;
    const member = status.members.find(({ id }) => id === this.#options.id);
    this.#participant.applyStatus(this.#participant.statusFrom(member), stateVersion);
    await this.#onStateChange(null);
    return status;
  }

  async #close(): Promise<void> {
    this.cancel();
    await Promise.all([this.#route.close(), this.#queueSender.stop()]);
    await this.#queue.close();
    await this.#log.close();
  }
}
