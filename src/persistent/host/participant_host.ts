/**
 * A participant of a persistent multicast: its protocol on real sockets, a real clock and a file.
 *
 * It listens before it asks to register or reconnect, writes incoming messages to its log, and
 * acknowledges them once on disk. Its port is closed with the session.
 *
 * @module
 */

import type { LinkEnd, MemberId, Message, Reply, Request } from "../protocol/messages.ts";
import type { Door } from "../../core/host/door.ts";
import { type Command, Participant } from "../protocol/participant.ts";
import type { CommandName, ParticipantState } from "../protocol/participant_states.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { type Address, formatAddress, isUnspecified } from "../../core/protocol/address.ts";
import type { CoordinatorStatus } from "../wire/persistent_messages.ts";
import { CoordinatorChoice, type Coordinators } from "./coordinator_choice.ts";
import { CoordinatorClient, newRequestId } from "./coordinator_client.ts";
import { DeliveryPort } from "./delivery_port.ts";
import {
  type CommandOutcome,
  type Gap,
  gapBetween,
  type ParticipantEvent,
  type ParticipantStatus,
} from "./participant_news.ts";
import { ParticipantLog } from "./participant_log.ts";
import { pause } from "../../core/host/pause.ts";
import { RequestStream } from "./request_stream.ts";

export type {
  CommandName,
  CommandOutcome,
  CoordinatorStatus,
  Gap,
  MemberId,
  Message,
  ParticipantEvent,
  ParticipantState,
  ParticipantStatus,
};

/** How long `status` waits for each coordinator. */
const STATUS_MS: Millis = 2000;

/** The coordinator tries to connect at least every two seconds. If it hasn't for this long, ask
 * whether it still knows this member. */
const UNCONNECTED_MS: Millis = 5000;

/** The coordinator needs up to this long to notice that another process with this ID has died.
 * Until then, `join` asks again this often. */
const TAKEN_MS: Millis = 5000;
const ASK_AGAIN_MS: Millis = 250;

/** How often `join` tries to get the log, if another process has it. */
const CLAIM_MS: Millis = 1000;

/** How a participant takes part. */
export interface ParticipantHostOptions {
  readonly id: MemberId;
  /** Its log, created if missing. */
  readonly log: string;
  readonly coordinator: Coordinators;
  /** Where to listen; port 0 for any. By default any port of the address used to reach the
   * coordinator. */
  readonly listen?: Address;
  /** Where the coordinator should connect, if not to where it listens. Port 0 is that port. */
  readonly advertise?: Address;
  /** Whether it may replace another process with the same ID. */
  readonly takeOver: boolean;
  /** How long to try to reach the coordinator per command, in milliseconds. */
  readonly patienceMs: Millis;
  /** The same for the commands that go online.
   *
   * @default {patienceMs} */
  readonly startPatienceMs?: Millis;
  /** How long to be online but unconnected before asking the coordinator how it sees this member,
   * in milliseconds.
   *
   * @default {5000} */
  readonly unconnectedMs?: Millis;
  /** How long the coordinator may be silent before it counts as gone, in milliseconds.
   *
   * @default {10000} */
  readonly silentMs?: Millis;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
  readonly onEvent: (event: ParticipantEvent) => void;
}

/** A command that goes online. */
type Start = Extract<Command, { readonly address: Address }>;

/** A participant. Its commands must not overlap, except for `msend`. */
export class ParticipantHost {
  readonly #options: ParticipantHostOptions;
  readonly #choice: CoordinatorChoice;
  readonly #client: CoordinatorClient;
  readonly #log: ParticipantLog;
  readonly #participant: Participant;
  #stopping = new AbortController();
  readonly #port: DeliveryPort;
  /** A kept connection for `msend`; other commands use their own. */
  #stream: RequestStream | null = null;
  #isCommanded = false;
  /** Whether the user knows that the current command can't reach the coordinator. */
  #isTroubleTold = false;
  /** Whether the coordinator has never connected, and nobody has been told yet. */
  #mayBeBlocked = true;
  /** Runs while it is online but unconnected. */
  #inquiry: ReturnType<typeof setTimeout> | undefined;
  #isClosing = false;
  #state: ParticipantState;
  /** Where the coordinator was last told to connect. */
  #address: Address | null = null;
  #closed: Promise<void> | null = null;

  /**
   * Opens the log. Before a command, nothing is asked of the coordinator and no port is opened.
   *
   * @throws {Error} in one line that names the log, if it can't be used.
   */
  static async open(options: ParticipantHostOptions): Promise<ParticipantHost> {
    return new ParticipantHost(options, await ParticipantLog.open(options.log, options.id));
  }

  private constructor(options: ParticipantHostOptions, log: ParticipantLog) {
    this.#options = options;
    this.#choice = CoordinatorChoice.of(options.coordinator);
    this.#client = new CoordinatorClient(this.#choice, options.door);
    this.#log = log;
    this.#participant = new Participant(options.id, log.state);
    this.#state = this.#participant.state;
    this.#port = new DeliveryPort(this.#participant, log, {
      onConnected: () => {
        this.#mayBeBlocked = false;
        this.#watch();
        options.onEvent({ type: "connected" });
      },
      onOtherStore: () => options.onEvent({ type: "gap", gap: { type: "other store" } }),
      onUnconnected: (reason) => {
        this.#watch();
        if (this.state === "online") options.onEvent({ type: "unconnected", reason });
      },
      // When closed, the port waits for this connection.
      onLinkClosed: (why) => void this.#settle(why),
    }, options);
    log.follow({
      onLogged: (messages, isCurrent) => this.#logged(messages, isCurrent),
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

  /** Bytes of a torn line that were cut off the log. */
  get repairedBytes(): number {
    return this.#log.repairedBytes;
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

  /** Ends the membership and frees the port. */
  deregister(): Promise<CommandOutcome> {
    return this.#exclusively("deregister", () => this.#ask({ type: "deregister" }));
  }

  /** Multicasts. Resolves when the coordinator has acknowledged it: then it is stored.
   *
   * @param payload At most `MAX_TEXT_BYTES`. */
  async msend(payload: Uint8Array): Promise<CommandOutcome> {
    const reason = this.#participant.refusal("msend");
    if (reason !== null) return { ok: false, reason };
    const outcome = await this.#ask({ type: "msend", payload });
    await this.#settle(null);
    return outcome;
  }

  /** Its status, and the coordinator's; waits a little for that. If the coordinator has forgotten
   * it, or put it offline, its state changes too. */
  async status(): Promise<ParticipantStatus> {
    const { signal } = this.#stopping;
    const { changes } = this.#participant;
    const patienceMs = STATUS_MS * this.#choice.addresses.length;
    const coordinator = await this.#client.status({ patienceMs, isOnce: true, signal })
      .catch(() => null);
    if (coordinator !== null) {
      const member = coordinator.members.find(({ id }) => id === this.#options.id);
      const isElsewhere = member?.state === "online" && this.#address !== null &&
        !isAt(this.#address, member.address);
      this.#participant.told(isElsewhere ? "replaced" : member?.state ?? "unknown", changes);
      await this.#settle(null);
    }
    return {
      state: this.state,
      address: this.#port.address,
      connected: this.#port.isConnected,
      logged: this.lastSeq,
      coordinator,
    };
  }

  /** Abandons the current command. It may or may not have been done. */
  giveUp(): void {
    this.#stopping.abort(new Error("given up"));
    this.#stopping = new AbortController();
    void this.#dropStream();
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
    return await this.#exclusively(type, async () => {
      const { takeOver } = this.#options;
      let address: Address;
      try {
        address = await this.#listen(port);
      } catch (error) {
        return { ok: false, reason: (error as Error).message };
      }
      this.#address = address;
      const start = { type, address, takeOver };
      return type === "join" ? await this.#join(start) : await this.#ask(start);
    });
  }

  /** Claims the log if another process had it. Returns why that failed, or null. */
  async #claimLog(isPatient: boolean): Promise<string | null> {
    const { signal } = this.#stopping;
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
    return null;
  }

  async #join(start: Start): Promise<CommandOutcome> {
    const { signal } = this.#stopping;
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
    const { advertise } = this.#options;
    const { host, port: usual } = await this.#ownAddress();
    const address = await this.#port.listen({ host, port: port ?? usual });
    this.#options.onEvent({ type: "listening", address });
    return advertise === undefined
      ? address
      : { host: advertise.host, port: advertise.port || address.port };
  }

  async #ownAddress(): Promise<Address> {
    const { listen } = this.#options;
    if (listen !== undefined) return listen;
    const patience = this.#patience(this.#options.startPatienceMs);
    return { host: await this.#client.localHost(patience), port: 0 };
  }

  async #ask(
    command: Command,
    patienceMs = "address" in command ? this.#options.startPatienceMs : undefined,
  ): Promise<CommandOutcome> {
    const request = this.#participant.command(command, newRequestId());
    const { state } = this.#log;
    let reply: Reply;
    try {
      reply = await this.#send(request, patienceMs);
    } catch (error) {
      this.#participant.unanswered(request.request);
      return { ok: false, reason: (error as Error).message };
    }
    this.#participant.answered(reply);
    const { type } = request;
    if (reply.type === "error") {
      return { ok: false, reason: reply.reason, standing: reply.standing };
    }
    if (type !== "msend") await this.#remember(type, reply.store, reply.seq);
    if (!("address" in request)) return { ok: true, seq: reply.seq };
    const gap = gapBetween(state, reply, type === "register");
    if (gap !== null) this.#options.onEvent({ type: "gap", gap });
    return {
      ok: true,
      seq: reply.store === state.store ? Math.max(reply.seq, state.logged) : reply.seq,
    };
  }

  async #send(request: Request, patienceMs: Millis | undefined): Promise<Reply> {
    const patience = this.#patience(patienceMs);
    if (request.type !== "msend") return await this.#client.ask(request, patience);
    const stream = this.#stream ??= new RequestStream(this.#choice, {
      ...patience,
      door: this.#options.door,
    });
    try {
      return await stream.send(request);
    } catch (error) {
      if (this.#stream === stream) this.#stream = null; // It has failed for good.
      throw error;
    }
  }

  /** What the log must know when this process restarts. */
  async #remember(command: CommandName, store: string, seq: number): Promise<void> {
    if (command === "deregister") this.#log.end();
    else if (command !== "disconnect") this.#log.begin(store, seq);
    await this.#log.flush();
  }

  #patience(patienceMs = this.#options.patienceMs) {
    return {
      patienceMs,
      signal: this.#stopping.signal,
      onTrouble: (reason: string) => this.#complain(reason),
    };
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
    await Promise.all([this.#port.close(), this.#dropStream()]);
    await this.#log.flush();
  }

  async #dropStream(): Promise<void> {
    const stream = this.#stream;
    this.#stream = null;
    await stream?.close();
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
    const { connected, coordinator } = await this.status();
    if (coordinator !== null && !connected && this.state === "online") this.#tellBlocked();
    this.#inquiry = undefined;
    this.#watch();
  }

  /** Says that the coordinator answers, but doesn't get through to this side. */
  #tellBlocked(): void {
    if (!this.#mayBeBlocked || this.#address === null) return;
    this.#mayBeBlocked = false;
    const reason = `the coordinator can't connect to ${formatAddress(this.#address)}, so no ` +
      "messages come: open a TCP port to this machine, and name it with --listen, or behind NAT " +
      "with --advertise too";
    this.#options.onEvent({ type: "warning", reason });
  }

  #logged(messages: readonly Message[], isCurrent: boolean): void {
    if (isCurrent) this.#port.logged(messages);
    for (const message of messages) this.#options.onEvent({ type: "message", message });
  }

  async #close(): Promise<void> {
    this.#isClosing = true;
    this.#watch();
    this.giveUp();
    await this.#port.close();
    await this.#log.close();
  }
}

/** Whether the coordinator connects to where it was told to. It fills in the host if that is unspecified. */
function isAt(told: Address, { host, port }: Address): boolean {
  return port === told.port && (host === told.host || isUnspecified(told.host));
}
