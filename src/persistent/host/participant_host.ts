/**
 * A participant of a persistent multicast: its protocol on real sockets, a real clock and a file.
 *
 * It listens before it asks to register or reconnect, writes incoming messages to its log, and
 * acknowledges them once on disk. Its port is closed with the session. What it multicasts while
 * offline waits in a queue, which goes out first when it is online again.
 *
 * @module
 */

import type { Gap, LogUpdate } from "../protocol/log_state.ts";
import type { LinkEnd, MemberId, Message, Reply } from "../protocol/messages.ts";
import { type Command, Participant } from "../protocol/participant.ts";
import type { CommandName, ParticipantState } from "../protocol/participant_states.ts";
import type { Millis } from "../../core/protocol/process.ts";
import {
  type Address,
  advertisedAddress,
  formatAddress,
  isUnspecified,
} from "../../core/protocol/address.ts";
import type { CoordinatorStatus } from "../wire/persistent_messages.ts";
import { newRequestId } from "./coordinator_client.ts";
import { DeliveryPort } from "./delivery_port.ts";
import {
  type CommandOutcome,
  describeQueued,
  type MsendOutcome,
  type ParticipantEvent,
  type ParticipantStatus,
} from "./participant_news.ts";
import { ParticipantLog } from "./participant_log.ts";
import { isOwnHost } from "../../core/host/own_addresses.ts";
import { isIP, resolveAll } from "../../core/host/resolve.ts";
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

/** The coordinator tries to connect at least every two seconds. If it hasn't for this long, ask
 * whether it still knows this member, and at the right address. */
const UNCONNECTED_MS: Millis = 5000;

/** The coordinator needs up to this long to notice that another process with this ID has died.
 * Until then, `join` asks again this often. */
const TAKEN_MS: Millis = 5000;
const ASK_AGAIN_MS: Millis = 250;

/** How often `join` tries to get the log, if another process has it. */
const CLAIM_MS: Millis = 1000;

/** A command that goes online. */
type Start = Extract<Command, { readonly address: Address }>;

/** A participant. Its commands must not overlap, except for `msend`. */
export class ParticipantHost {
  readonly #options: ParticipantHostOptions;
  readonly #requests: ParticipantRequests;
  readonly #log: ParticipantLog;
  readonly #participant: Participant;
  readonly #port: DeliveryPort;
  readonly #queue: QueueFile;
  readonly #sender: QueueSender;
  #isCommanded = false;
  /** Whether the user knows that the current command can't reach the coordinator. */
  #isTroubleTold = false;
  /** How many more inquiries must find the coordinator answering but not connecting before the user is
   * warned. After a connection that is two, because a coordinator that restarts answers first. */
  #inquiriesUntilWarning = 1;
  /** Runs while it is online but unconnected. */
  #inquiry: ReturnType<typeof setTimeout> | undefined;
  #isClosing = false;
  #state: ParticipantState;
  /** The port that the latest session was asked to listen at; 0 for any. */
  #wantedPort = 0;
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
    this.#port = new DeliveryPort(this.#participant, log, {
      onConnected: () => {
        this.#inquiriesUntilWarning = 2;
        this.#watch();
        options.onEvent({ type: "connected" });
      },
      onUpdate: (update) => this.#update(update),
      onUnconnected: (reason) => {
        this.#watch();
        if (this.state === "online") options.onEvent({ type: "unconnected", reason });
      },
      // When closed, the port waits for this connection.
      onLinkClosed: (why) => void this.#settle(why),
    }, options);
    log.follow({
      onDurable: (seq) => this.#port.logged(seq),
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

  /** Whether the coordinator has a connection to it, on which messages come. */
  get isConnected(): boolean {
    return this.#port.isConnected;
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
   * `register`. Listens at `port`, or where the options say.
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
    const { changes } = this.#participant;
    const coordinator = await this.#requests.status();
    if (coordinator !== null) {
      const member = coordinator.members.find(({ id }) => id === this.#options.id);
      this.#participant.told(this.#participant.standingOf(member), changes);
      await this.#settle(null);
    }
    return {
      state: this.state,
      address: this.#port.address,
      connected: this.#port.isConnected,
      logged: this.lastSeq,
      queued: this.queued,
      coordinator,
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
    const reason = await this.#claimLog(type === "join");
    if (reason !== null) return { ok: false, reason };
    const outcome = await this.#exclusively(type, async () => {
      const { takeOver } = this.#options;
      let address: Address;
      try {
        address = await this.#listen(port);
      } catch (error) {
        return { ok: false, reason: (error as Error).message };
      }
      const start = { type, address, takeOver };
      return type === "join" ? await this.#join(start) : await this.#ask(start);
    });
    if (outcome.ok && this.queued > 0) void this.#sender.flush();
    return outcome;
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

  /** Opens the port. Returns the address for the coordinator. */
  async #listen(port: number | undefined): Promise<Address> {
    const { listen, advertise } = this.#options;
    const { host, port: usual } = listen ?? { host: await this.#requests.localHost(), port: 0 };
    this.#wantedPort = port ?? usual;
    const address = await this.#port.listen({ host, port: this.#wantedPort });
    this.#options.onEvent({ type: "listening", address });
    return advertisedAddress(address, advertise);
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

  /** Opens or closes the port as needed, and reports unrequested changes. */
  async #settle(why: LinkEnd | null): Promise<void> {
    if (this.#isCommanded) return;
    const { state } = this;
    if (state !== this.#state) {
      this.#state = state;
      this.#options.onEvent({ type: "changed", state, why });
    }
    this.#watch();
    if (this.#participant.isListening || this.#port.address === null) return;
    await Promise.all([this.#port.close(), this.#requests.dropStream()]);
    await this.#log.flush();
  }

  /** Has the coordinator asked if it doesn't connect. */
  #watch(): void {
    if (this.state !== "online" || this.#port.isConnected || this.#isClosing) {
      clearTimeout(this.#inquiry);
      this.#inquiry = undefined;
      return;
    }
    const { unconnectedMs = UNCONNECTED_MS } = this.#options;
    this.#inquiry ??= setTimeout(() => void this.#inquire(), unconnectedMs);
  }

  async #inquire(): Promise<void> {
    const { changes } = this.#participant;
    const isStillWaiting = () =>
      this.#participant.changes === changes && !this.#port.isConnected && !this.#isClosing;
    const { coordinator } = await this.status();
    const known = coordinator?.members.find(({ id }) => id === this.#options.id)?.address;
    if (known !== undefined && isStillWaiting()) {
      const isMovable = coordinator!.acceptsMove === true;
      const hasMoved = isMovable && await this.#rebind(isStillWaiting);
      if (isMovable && isStillWaiting()) await this.#tellAddress(known);
      if (!hasMoved && isStillWaiting() && --this.#inquiriesUntilWarning === 0) {
        this.#tellBlocked(known);
      }
    }
    this.#inquiry = undefined;
    this.#watch();
  }

  /** Listens at this machine's new address, if that has changed. Returns whether it has. */
  async #rebind(isStillWaiting: () => boolean): Promise<boolean> {
    const { listen, onEvent } = this.#options;
    if (listen !== undefined && isIP(listen.host) !== 0) return false;
    const host = listen?.host ?? await this.#requests.localHostOnce();
    if (host === null) return false;
    try {
      const hosts = await resolveAll(host);
      if (!isStillWaiting() || hosts.includes(this.#port.address!.host)) return false;
      if (!await this.#port.moveTo({ host, port: this.#wantedPort })) return false;
    } catch (error) {
      onEvent({ type: "warning", reason: `${(error as Error).message}; trying again` });
      return false;
    }
    onEvent({ type: "listening", address: this.#port.address! });
    return true;
  }

  /** Tells the coordinator where to connect, unless that is the address that it knows. */
  async #tellAddress(known: Address): Promise<void> {
    const { changes } = this.#participant;
    const own = advertisedAddress(this.#port.address!, this.#options.advertise);
    // For an unspecified host, the coordinator takes the one that the request comes from.
    const address = isUnspecified(own.host) && isOwnHost(known.host) ? known : own;
    const request = this.#participant.move(address, known, newRequestId());
    const reply = request === null ? null : await this.#requests.sendOnce(request);
    if (reply?.type !== "error" || reply.standing === undefined) return;
    this.#participant.told(reply.standing, changes);
    await this.#settle(null);
  }

  /** Says that the coordinator answers, but doesn't get through to this side. */
  #tellBlocked(address: Address): void {
    const reason = `the coordinator can't connect to ${formatAddress(address)}, so no ` +
      "messages come: open a TCP port to this machine, and name it with --listen, or behind NAT " +
      "with --advertise too";
    this.#options.onEvent({ type: "warning", reason });
  }

  async #close(): Promise<void> {
    this.#isClosing = true;
    this.#watch();
    this.giveUp();
    await Promise.all([this.#port.close(), this.#sender.stop()]);
    await this.#queue.close();
    await this.#log.close();
  }
}
