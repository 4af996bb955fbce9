/**
 * A participant of a persistent multicast: its protocol on real sockets, a real clock and a file.
 *
 * It opens a delivery route before it asks to register or reconnect, writes incoming messages to its log,
 * and acknowledges them once on disk. The route is closed with the session. What it multicasts while
 * offline waits in a queue, which goes out first when it is online again.
 *
 * @module
 */

import { type Gap, type LogUpdate, positionOf } from "../protocol/log_state.ts";
import type { LinkEnd, MemberId, Message, Reply } from "../protocol/messages.ts";
import { type Command, Participant } from "../protocol/participant.ts";
import type { CommandName, ParticipantState } from "../protocol/participant_states.ts";
import { showsRestore } from "../protocol/store_history.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { CoordinatorStatus } from "../wire/persistent_messages.ts";
import { NoLeader } from "./coordinator_choice.ts";
import { newRequestId } from "./coordinator_client.ts";
import { DeliveryRoute } from "./delivery_route.ts";
import {
  type CommandOutcome,
  describeQueued,
  type MsendOutcome,
  type ParticipantEvent,
  type ParticipantStatus,
} from "./participant_news.ts";
import { ParticipantLog } from "./participant_log.ts";
import { pause } from "../../core/host/pause.ts";
import type { ParticipantHostOptions } from "./participant_options.ts";
import { ParticipantRequests } from "./participant_requests.ts";
import { QueueFile } from "./queue_file.ts";
import { QueueSender } from "./queue_sender.ts";

export type {
  CommandName,
  CommandOutcome,
  CoordinatorStatus,
  Gap,
  MemberId,
  Message,
  ParticipantEvent,
  ParticipantHostOptions,
  ParticipantState,
  ParticipantStatus,
};

/** The coordinator needs up to this long to notice that another process with this ID has died.
 * Until then, `join` asks again this often. */
const TAKEN_MS: Millis = 5000;
const ASK_AGAIN_MS: Millis = 250;

/** How often `join` tries to get the log, if another process has it. */
const CLAIM_MS: Millis = 1000;

/** A command that goes online. */
type Start = Extract<Command, { readonly address: Address }>;

/** How a command asked to get its messages. */
interface Entry {
  readonly port: number | undefined;
  readonly mayFallBack: boolean;
}

/** A participant. Its commands must not overlap, except for `msend`. */
export class ParticipantHost {
  readonly #options: ParticipantHostOptions;
  readonly #requests: ParticipantRequests;
  readonly #log: ParticipantLog;
  readonly #participant: Participant;
  readonly #route: DeliveryRoute;
  readonly #queue: QueueFile;
  readonly #sender: QueueSender;
  #isCommanded = false;
  /** Whether the user knows that the current command can't reach the coordinator. */
  #isTroubleTold = false;
  #state: ParticipantState;
  /** How it came online; null once it has left, or the coordinator has ended its connection for good. */
  #entry: Entry | null = null;
  #closed: Promise<void> | null = null;

  /** The files from which a line was cut off that a crash had torn. */
  readonly repairs: { readonly path: string; readonly bytes: number }[] = [];

  /**
   * Opens the log and its queue. Before a command, nothing is asked of the coordinator and no port is opened.
   *
   * @throws {Error} in one line that names the file, if one can't be used.
   */
  static async open(options: ParticipantHostOptions): Promise<ParticipantHost> {
    const queue = new QueueFile(options.log, options.id);
    let bytes = 0;
    try {
      const log = await ParticipantLog.open(options.log, options.id, options.rotate, async () => {
        bytes = await queue.load();
      });
      const host = new ParticipantHost(options, log, queue);
      if (log.repairedBytes > 0) host.repairs.push({ path: options.log, bytes: log.repairedBytes });
      if (bytes > 0) host.repairs.push({ path: queue.path, bytes });
      return host;
    } catch (error) {
      await queue.close();
      throw error;
    }
  }

  private constructor(options: ParticipantHostOptions, log: ParticipantLog, queue: QueueFile) {
    this.#options = options;
    this.#requests = new ParticipantRequests(options, (reason) => this.#complain(reason));
    this.#queue = queue;
    this.#sender = new QueueSender(this.#queue, {
      refusal: () => this.#participant.refusal("msend"),
      send: ({ request, payload }) => this.#multicast({ type: "msend", payload, queued: request }),
      onEvent: options.onEvent,
    });
    this.#log = log;
    this.#participant = new Participant(options.id, log.state);
    this.#state = this.#participant.state;
    this.#route = new DeliveryRoute({
      options,
      participant: this.#participant,
      log,
      requests: this.#requests,
      inquire: () => this.#inquire(),
      onUpdate: (update) => this.#update(update),
      settle: (why) => this.#settle(why),
    });
    log.follow({
      onDurable: (seq) => this.#route.logged(seq),
      onLogged: (messages) => {
        for (const message of messages) options.onEvent({ type: "message", message });
      },
      onTrouble: (reason) => options.onEvent({ type: "warning", reason }),
    });
  }

  /** Its state in its own view. */
  get state(): ParticipantState {
    return this.#participant.state;
  }

  /** Whether a delivery connection is up. */
  get isConnected(): boolean {
    return this.#route.isConnected;
  }

  /** The latest message number in its log, on disk or not. */
  get lastSeq(): number {
    return this.#log.state.logged;
  }

  /** Why it can't go online: another process has the log. Otherwise null. */
  get logTaken(): string | null {
    return this.#log.taken;
  }

  /** Why the log lacks something at the end: see {@linkcode stopRetryingLog}. Otherwise null. */
  get logFailure(): string | null {
    return this.#log.failure;
  }

  /** How many messages wait in its queue. */
  get queued(): number {
    return this.#queue.messages.length;
  }

  /**
   * Goes online in any case: like `reconnect` if the coordinator knows this ID, otherwise like
   * `register`. Listens at `port`, or where the options say, and falls back to an outbound connection if
   * the coordinator doesn't reach that port. Waits until it is connected, unless that can't be helped.
   */
  join(port?: number): Promise<CommandOutcome> {
    return this.#begin("join", port);
  }

  /** Starts a new membership, with messages from now on; refused while others are waiting. Listens
   * at `port`, or where the options say. */
  register(port?: number): Promise<CommandOutcome> {
    return this.#begin("register", port);
  }

  /**
   * Online again, with missed messages: those above the outcome's number. Listens at `port`, or
   * where the options say.
   */
  reconnect(port?: number): Promise<CommandOutcome> {
    return this.#begin("reconnect", port);
  }

  /**
   * Goes online again if a restore of the store has undone its session or its membership. Unlike `join`, it
   * never begins a new membership. Returns whether it did.
   */
  async resume(): Promise<boolean> {
    const entry = this.#entry;
    const position = positionOf(this.#log.state);
    if (entry === null || position === undefined || this.state === "online") return false;
    this.#entry = null;
    const status = await this.#requests.status();
    if (status instanceof Error || !showsRestore(position, status.store, status.lastSeq)) {
      return false;
    }
    // Only `join` is allowed in every state, and its first request is `reconnect`.
    return await this.#comeBack(entry, (start) => this.#ask(start));
  }

  /** Joins again if it came online with `join`, and the coordinator has ended that session since. Returns
   * whether it did. */
  async rejoin(): Promise<boolean> {
    const entry = this.#entry;
    if (!entry?.mayFallBack || this.state === "online") return false;
    return await this.#comeBack(entry, (start) => this.#join(start));
  }

  /** Goes offline, but stays a member. Frees the port. */
  disconnect(patienceMs?: Millis): Promise<CommandOutcome> {
    return this.#exclusively("disconnect", () => this.#ask({ type: "disconnect" }, patienceMs));
  }

  /** Ends the membership and frees the port. Refused while that would lose queued messages. */
  async deregister(): Promise<CommandOutcome> {
    if (this.queued > 0 && this.#participant.refusal("deregister") === null) {
      const reason = this.state === "online"
        ? await this.sendQueued()
        : `${
          describeQueued(this.queued)
        } would be lost: join first, or quit and delete ${this.#queue.path}`;
      if (reason !== null) return { ok: false, reason };
    }
    return await this.#exclusively("deregister", () => this.#ask({ type: "deregister" }));
  }

  /** Multicasts, after all that is queued. Resolves when the coordinator has acknowledged it: then it
   * is stored. While offline, resolves when it is in the queue, on disk.
   *
   * @param payload At most `MAX_TEXT_BYTES`. */
  async msend(payload: Uint8Array): Promise<MsendOutcome> {
    if (this.#participant.queues) return await this.#enqueue(payload);
    const left = this.queued > 0 && this.state === "online" ? await this.sendQueued() : null;
    const reason = left ?? this.#participant.refusal("msend");
    if (reason !== null) return { ok: false, reason };
    return await this.#multicast({ type: "msend", payload });
  }

  /** Waits for the queue, which goes out by itself once it is online. Returns why some messages are
   * left, or null. */
  sendQueued(): Promise<string | null> {
    return this.#sender.flush();
  }

  /** Its status, and the coordinator's; waits a little for that. If the coordinator has forgotten
   * it, or put it offline, its state changes too. */
  async status(): Promise<ParticipantStatus> {
    const coordinator = await this.#inquire();
    return {
      state: this.state,
      address: this.#route.address,
      outbound: this.#route.isOutbound,
      connected: this.#route.isConnected,
      logged: this.lastSeq,
      queued: this.queued,
      coordinator: coordinator instanceof Error ? null : coordinator,
      ...(coordinator instanceof NoLeader ? { cause: coordinator.message } : {}),
    };
  }

  /** Abandons the current command. It may or may not have been done. */
  giveUp(): void {
    void this.#sender.stop();
    this.#requests.giveUp();
  }

  /** Commands no longer wait for a log that can't be written. For a process that is about to end. */
  stopRetryingLog(): void {
    this.#log.stopRetrying();
  }

  /** Ends at once, without telling the coordinator: this member then counts as offline since its
   * last acknowledgement. What isn't on disk yet comes again. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  // --- commands

  async #begin(type: Start["type"], port: number | undefined): Promise<CommandOutcome> {
    const isJoin = type === "join";
    const reason = await this.#claimLog(isJoin);
    if (reason !== null) return { ok: false, reason };
    const ask = (start: Start) => isJoin ? this.#join(start) : this.#ask(start);
    return await this.#goOnline(type, { port, mayFallBack: isJoin }, ask);
  }

  async #goOnline(
    type: Start["type"],
    entry: Entry,
    ask: (start: Start) => Promise<CommandOutcome>,
  ): Promise<CommandOutcome> {
    const { signal } = this.#requests;
    const outcome = await this.#exclusively(type, async () => {
      const { takeOver } = this.#options;
      let address: Address;
      try {
        address = await this.#route.open(entry.port, entry.mayFallBack);
      } catch (error) {
        return { ok: false, reason: (error as Error).message };
      }
      return await ask({ type, address, takeOver });
    });
    if (!outcome.ok) return outcome;
    this.#entry = entry;
    // Otherwise a short script would quit before any message could come.
    if (entry.mayFallBack || this.#route.isOutbound) {
      await this.#route.established(signal);
      if (this.state !== "online") {
        return { ok: false, reason: `${this.#options.id} became ${this.state} while connecting` };
      }
    }
    if (this.queued > 0 && !signal.aborted) void this.#sender.flush();
    return outcome;
  }

  /** Goes online without a command, so never in another process's place. */
  async #comeBack(entry: Entry, ask: (start: Start) => Promise<CommandOutcome>): Promise<boolean> {
    const { ok } = await this.#goOnline(
      "join",
      entry,
      (start) => ask({ ...start, takeOver: false }),
    );
    if (ok) this.#options.onEvent({ type: "changed", state: "online", why: null });
    return ok;
  }

  async #enqueue(payload: Uint8Array): Promise<MsendOutcome> {
    const reason = this.#log.taken ??
      await this.#queue.add(newRequestId(), payload).catch((error: Error) => error.message);
    return reason === null ? { ok: true, waiting: this.queued } : { ok: false, reason };
  }

  async #multicast(command: Command): Promise<CommandOutcome> {
    const outcome = await this.#ask(command);
    await this.#settle(null);
    return outcome;
  }

  /** Claims the log and its queue if another process had them. Returns why that failed, or null. */
  async #claimLog(isPatient: boolean): Promise<string | null> {
    const { signal } = this.#requests;
    let isTold = false;
    while (this.#log.taken !== null) {
      try {
        await this.#log.claim();
        this.#participant.begin(this.#log.state);
        this.#state = this.state;
      } catch (error) {
        const { message } = error as Error;
        if (!isPatient || signal.aborted) return message;
        if (!isTold) this.#options.onEvent({ type: "warning", reason: `${message}; trying again` });
        isTold = true;
        await pause(CLAIM_MS, signal);
      }
    }
    return await this.#queue.load().then(() => null, (error: Error) => error.message);
  }

  async #join(start: Start): Promise<CommandOutcome> {
    const { signal } = this.#requests;
    for (const end = performance.now() + TAKEN_MS;;) {
      const outcome = await this.#ask(start);
      if (outcome.ok || signal.aborted) return outcome;
      if (outcome.standing === "unknown") {
        return await this.#ask({ ...start, type: "register" });
      }
      if (outcome.standing !== "online" || performance.now() > end) return outcome;
      // Perhaps the coordinator hasn't noticed yet that this member's previous process has died.
      this.#complain(outcome.reason);
      await pause(ASK_AGAIN_MS, signal);
    }
  }

  async #exclusively(
    command: CommandName,
    act: () => Promise<CommandOutcome>,
  ): Promise<CommandOutcome> {
    const reason = this.#participant.refusal(command);
    if (reason !== null) return { ok: false, reason };
    if (this.#isCommanded) throw new Error("Commands must not overlap");
    this.#isCommanded = true;
    this.#isTroubleTold = false;
    try {
      return await act();
    } finally {
      this.#isCommanded = false;
      this.#state = this.state; // As commanded.
      await this.#settle(null);
    }
  }

  async #ask(
    command: Command,
    patienceMs = "address" in command ? this.#options.startPatienceMs : undefined,
  ): Promise<CommandOutcome> {
    const request = this.#participant.command(command, newRequestId());
    const { state } = this.#log;
    let reply: Reply;
    try {
      reply = await this.#requests.send(request, patienceMs);
    } catch (error) {
      this.#participant.unanswered(request.request);
      return { ok: false, reason: (error as Error).message };
    }
    this.#update(this.#participant.answered(reply));
    const { type } = request;
    if (reply.type === "error") {
      return { ok: false, reason: reply.reason, standing: reply.standing };
    }
    if (type === "disconnect" || type === "deregister") this.#entry = null;
    if (type !== "msend") await this.#log.flush();
    if (!("address" in request)) return { ok: true, seq: reply.seq };
    if (this.logFailure !== null) return { ok: false, reason: this.logFailure };
    if (type === "register" || reply.store !== state.store) this.#warnOfDoubt();
    return { ok: true, seq: this.#participant.sessionStart ?? reply.seq };
  }

  /** A new membership has begun, and the coordinator may have forgotten its answers in the old one. */
  #warnOfDoubt(): void {
    if (!this.#queue.messages[0]?.isTried) return;
    const reason = "the first queued message was under way when the earlier membership ended; it " +
      "is sent again, and others may get it twice";
    this.#options.onEvent({ type: "warning", reason });
  }

  #update({ remarks, gaps }: LogUpdate): void {
    this.#log.remark(remarks);
    for (const gap of gaps) this.#options.onEvent({ type: "gap", gap });
  }

  /** Once per command, however many requests and attempts it takes. */
  #complain(reason: string): void {
    if (this.#isCommanded && this.#isTroubleTold) return;
    this.#isTroubleTold = true;
    this.#options.onEvent({ type: "warning", reason: `${reason}; trying again` });
  }

  /** Closes the route when the session is over, and reports unrequested changes. */
  async #settle(why: LinkEnd | null): Promise<void> {
    if (this.#isCommanded) return;
    const { state } = this;
    if (state !== this.#state) {
      this.#state = state;
      if (why !== null) this.#entry = null;
      this.#options.onEvent({ type: "changed", state, why });
    }
    this.#route.watch();
    if (this.#participant.isListening || !this.#route.isOpen) return;
    await Promise.all([this.#route.close(), this.#requests.dropStream()]);
    await this.#log.flush();
  }

  /** Asks for the coordinator's status, and adopts what it says about this member. */
  async #inquire(): Promise<CoordinatorStatus | Error> {
    const { changes } = this.#participant;
    const status = await this.#requests.status();
    if (status instanceof Error) return status;
    const member = status.members.find(({ id }) => id === this.#options.id);
    this.#participant.told(this.#participant.standingOf(member), changes);
    await this.#settle(null);
    return status;
  }

  async #close(): Promise<void> {
    this.giveUp();
    await Promise.all([this.#route.close(), this.#sender.stop()]);
    await this.#queue.close();
    await this.#log.close();
  }
}
