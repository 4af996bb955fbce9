/**
 * A program's member of a group: does what the program asks for, and tells it what happens.
 *
 * @module
 */

import type { Readable, Writable } from "node:stream";
import { waitAtMost } from "../../core/host/pause.ts";
import { type Address, formatAddress } from "../../core/protocol/address.ts";
import type { Order } from "../../core/protocol/process.ts";
import {
  type Leaver,
  StandingHost,
  type StandingHostOptions,
} from "../../multicast/host/standing_host.ts";
import type { WaitReason } from "../../multicast/protocol/standing/group_status.ts";
import type { Awaited, StandingNews } from "../../multicast/protocol/standing/standing_news.ts";
import { type Program, ProgramGroup } from "../protocol/program_group.ts";
import type { Snapshot } from "../protocol/replica_log.ts";
import { stateCodec } from "../wire/replica_state.ts";
import type { Channel, Requests } from "./channel.ts";
import { JsonChannel } from "./json_channel.ts";
import { PersistentFault } from "./persistent_fault.ts";
import { LogLimit } from "./log_limit.ts";
import { MsgpackChannel } from "./msgpack_channel.ts";
import { ProgramOutput } from "./program_output.ts";
import { type Phase, ProgramReadiness, type Start } from "./program_readiness.ts";

/** The longest message, in bytes. */
const LONGEST_MESSAGE_BYTES = 1_000_000;

/** The program is told to pause once this much waits to be multicast, and to resume below the lower value.
 * Whoever goes on all the same isn't read any more beyond the highest. */
const PAUSE_BYTES = 2 ** 20;
const RESUME_BYTES = 2 ** 18;
const UNREAD_BYTES = 64 * 2 ** 20;

/** With so much, it is given up: it gets here only if its snapshot is missing. */
const UNRULY_BYTES = 2 ** 30;

/** A program is told for whom it waits after this time, in milliseconds. */
const WAITING_MS = 1000;

/** A program whose snapshot can't be understood is asked for another one after this time, in milliseconds. */
const ASKED_AGAIN_AFTER_MS = 5000;

/** How long a leaving member with unsent messages still waits for its manager, in milliseconds. */
const MANAGER_WAIT_MS = 5000;

/** How a program and its member speak. */
export type ChannelFormat = "json" | "msgpack";

/** When a member may start a group with an empty state; `first`: unless the group has run before. */
export type BootstrapPolicy = "always" | "first" | "never";

type HostOptions = StandingHostOptions<ProgramGroup>;

/** How a program takes part. */
export interface ProgramMemberOptions
  extends Pick<HostOptions, "name" | "group" | "title" | "listen" | "link" | "replace"> {
  readonly door: HostOptions["door"];
  readonly order: Exclude<Order, "none">;
  /** How long a member may be silent before the others go on without it, in milliseconds. */
  readonly patienceMs: number;
  /** Whether newcomers get what was multicast before they came. */
  readonly keepsLog: boolean;
  /** @default {"always"} */
  readonly bootstrap?: BootstrapPolicy;
  /** Whether this member is known to have been in the group in an earlier run.
   *
   * @default {false} */
  readonly hasRunBefore?: boolean;
  /** See `ProgramGroupOptions`. */
  readonly logBytes?: number;
  /** How far a joiner's backlog may exceed its catch-up before the joiner fails.
   *
   * @default {256 MiB} */
  readonly catchUpSlackBytes?: number;
  readonly format: ChannelFormat;
  /** What the program writes. */
  readonly input: Readable;
  /** What it reads. */
  readonly output: Writable;
  /** Makes {@linkcode ProgramMember.open} return without waiting for the manager's answer. */
  readonly stop?: AbortSignal;
  /** Called once it can receive. */
  readonly onListening?: (address: Address) => void;
  /** Called once it knows whom to ask for admission; it has figures from then on. */
  readonly onBegin?: (member: ProgramMember) => void;
  /** Called with these events, at once. */
  readonly onNews?: (news: MemberNews) => void;
  /** Called if it starts the group with an empty state. */
  readonly onBootstrap?: (start: Start) => void;
  /** Called with each phase after `joining`. */
  readonly onPhase?: (phase: Phase) => void;
}

/** How a group is, and a program's part in it, in numbers. */
export type ProgramFigures = StandingHost<ProgramGroup>["figures"] & {
  /** What the program has to read. */
  readonly unreadBytes: number;
  /** The messages that are kept for joiners since the latest snapshot. */
  readonly logBytes: number;
};

/** What a program is told besides messages and states. */
export type MemberNews =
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
    readonly departed: readonly Leaver[];
  }
  | { readonly event: "ready"; readonly start: Start }
  | { readonly event: "cut-off"; readonly from: readonly string[]; readonly reason: WaitReason }
  | { readonly event: "warning"; readonly reason: string }
  /** `fatal`: the member stops, and this is its last event. */
  | { readonly event: "error"; readonly reason: string; readonly fatal?: true }
  | { readonly event: "snapshot-wanted" | "pause" | "resume" | "left" };

/** A program's member. */
export class ProgramMember implements Program, Requests {
  readonly #options: ProgramMemberOptions;
  readonly #channel: Channel;
  readonly #output: ProgramOutput;
  readonly #readiness: ProgramReadiness;
  readonly #ended = Promise.withResolvers<void>();
  /** Null until the manager has answered. Meanwhile, the program's messages wait in `#early`. */
  #host: StandingHost<ProgramGroup> | null = null;
  readonly #early = new EarlyMessages();
  #opening: Promise<void> = Promise.resolve();
  readonly #stopOpening = new AbortController();
  /** Resolves at the first problem that the host reports, such as a manager that is down. */
  readonly #warned = Promise.withResolvers<void>();
  /** `listening` is the first event, but may have to wait for the manager. These wait for it. */
  #withheld: MemberNews[] | null = [];
  #closed: Promise<void> | undefined;
  #members: readonly string[] = [];
  #isPaused = false;
  /** Whether the group has been told to wait for this member; null if it has to be told either way. */
  #isBlocking: boolean | null = false;
  /** Whether the program has been told its last event. */
  #isOver = false;
  #waitingTimer: ReturnType<typeof setTimeout> | undefined;
  readonly #slowReading = new PersistentFault((reason) => this.#warn(reason));
  readonly #heldMessages = new PersistentFault((reason) => this.#warn(reason));
  readonly #logLimit = new LogLimit({
    warn: (reason) => this.#warn(reason),
    stop: (reason) => this.#stop(reason),
  });
  #snapshotTimer: ReturnType<typeof setTimeout> | undefined;

  /** Why it can't go on, or couldn't leave in good order. The program has been told. */
  failure: Error | null = null;

  /**
   * Opens the sockets, and asks to be let into the group. If the manager can't be reached, this returns,
   * and the member keeps trying.
   *
   * @throws {Error} in one line that names the address, if that fails.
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
      progress: () => this.#followReading(),
      giveUp: (reason) => this.#stop(reason),
    }, options.catchUpSlackBytes);
    this.#readiness = new ProgramReadiness(this.#output, {
      announce: (start) => this.#tell({ event: "ready", start }),
      changed: (phase) => options.onPhase?.(phase),
    });
  }

  /** Resolves when the program wants to leave or has ended, or the member has failed. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** How the group and this member's part in it are, in numbers; see `onBegin`. */
  get figures(): ProgramFigures {
    const { figures, group } = this.#host!;
    return { ...figures, unreadBytes: this.#output.unreadBytes, logBytes: group.logBytes };
  }

  /** Malformed datagrams received. */
  get malformed(): number {
    return this.#host?.malformed ?? 0;
  }

  /** Leaves the group once everything that the program has said is delivered, and closes. Sets
   * {@linkcode failure} if something was lost. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  // --- Requests

  say(isText: boolean, content: Uint8Array): void {
    if (this.#readiness.phase === "leaving") {
      return this.refuse("a member that is leaving can't send anything");
    }
    const sender = this.#sender;
    if (content.length <= LONGEST_MESSAGE_BYTES) return sender.say(isText, content);
    this.refuse(
      `message ${sender.said + 1} has ${content.length} bytes, and no message may have more than ` +
        LONGEST_MESSAGE_BYTES,
      "message",
    );
  }

  snapshot(snapshot: Snapshot): void {
    if (this.#host === null) return this.refuse("no snapshot was wanted");
    try {
      this.#host.group.snapshot(snapshot);
    } catch (error) {
      this.refuse((error as Error).message);
    }
  }

  leave(): void {
    this.#readiness.leave();
    this.#ended.resolve();
  }

  refuse(reason: string, meant?: "message" | "snapshot"): void {
    this.#tell({ event: "error", reason });
    if (meant === "message") this.#sender.skip();
    if (meant !== "snapshot" || !this.#host?.group.missSnapshot()) return;
    clearTimeout(this.#snapshotTimer);
    this.#snapshotTimer = setTimeout(() => {
      this.#host?.act((group) => group.wantSnapshot());
    }, ASKED_AGAIN_AFTER_MS);
  }

  // --- Program

  deliver(...message: Parameters<Program["deliver"]>): void {
    if (this.#isOver) return;
    this.#channel.deliver(...message);
    this.#output.collect();
  }

  restore(snapshot: Snapshot | null, own: number): void {
    if (!this.#isOver) this.#channel.restore(snapshot, own);
  }

  wantSnapshot(): void {
    this.#tell({ event: "snapshot-wanted" });
  }

  news(news: StandingNews): void {
    switch (news.type) {
      case "bootstrap":
        return this.#bootstrap();
      case "view": {
        const { number, members, joined, departed } = news;
        this.#members = members;
        clearTimeout(this.#waitingTimer);
        this.#tell({ event: "view", number, members, joined, departed });
        // A member with a full log stays until a message shows that this one has received the state.
        const { logBytes, logBytesMax } = this.#host!.group;
        if (logBytes >= logBytesMax) this.#isBlocking = null;
        this.#readiness.enter();
        return this.#readiness.update();
      }
      case "waiting":
        return this.#awaitOthers(news);
      case "blocked": {
        const { names, reason = "unreachable" } = news;
        if (names.length > 0) {
          this.#readiness.cutOff(false);
          this.#tell({ event: "cut-off", from: names, reason });
        } else if (this.#readiness.phase === "cut-off" && this.#host!.group.view !== null) {
          this.#readiness.enter();
        }
        return;
      }
      case "outside": {
        this.#readiness.cutOff(true);
        const from = this.#members.filter((name) => name !== this.#options.name);
        // Without any, it was never inside.
        if (from.length > 0) this.#tell({ event: "cut-off", from, reason: "admission" });
        return;
      }
      case "failed":
        return this.#abort(news.reason);
      case "warning":
        if (news.isTaken) return this.#abort(news.reason);
        return this.#tell({ event: "warning", reason: news.reason });
      case "silent": // A view or a cut follows.
      case "heard":
      case "unanswered": // Members of a careful group wait instead.
    }
  }

  // ---

  /** Takes the program's messages. */
  get #sender(): MessageQueue {
    return this.#host?.group ?? this.#early;
  }

  async #open(): Promise<void> {
    const { input, output, stop } = this.#options;
    output.on("error", () => this.#ended.resolve()); // Nobody reads it any more.
    const opened = this.#openHost();
    const stopped = Promise.withResolvers<void>();
    stop?.addEventListener("abort", () => stopped.resolve(), { once: true });
    if (stop?.aborted) stopped.resolve();
    await Promise.race([opened, this.#warned.promise, stopped.promise]);
    this.#opening = opened.catch((error) => {
      if (!this.#stopOpening.signal.aborted) this.#fail(error);
    });
    input.on("data", (bytes: Uint8Array) => this.#receive(() => this.#channel.receive(bytes)));
    const end = () => {
      this.#receive(() => this.#channel.end());
      this.#sender.expectNoSnapshot();
      this.leave();
    };
    input.on("end", end);
    if (input.readableEnded) end(); // The program ended before this.
    input.on("error", () => this.#ended.resolve());
  }

  async #openHost(): Promise<void> {
    const { order, patienceMs, keepsLog, logBytes, name } = this.#options;
    await StandingHost.open<ProgramGroup>({
      ...this.#options,
      terms: [order, keepsLog ? "kept" : "from now on"],
      largerDatagrams: true,
      isCareful: true,
      positionOf: (group) => group.position,
      signal: this.#stopOpening.signal,
      makeGroup: (place, network, now) =>
        new ProgramGroup(
          { ...place, order, patienceMs, keepsLog, logBytes, codec: stateCodec },
          this,
          network,
          now,
        ),
      onListening: (address) => {
        this.#withheld?.unshift({ event: "listening", name, address: formatAddress(address) });
        this.#release();
        this.#options.onListening?.(address);
      },
      onBegin: (_contacts, host) => {
        this.#host = host;
        host.act((group) => this.#early.moveTo(group));
        this.#options.onBegin?.(this);
      },
      onFellowBootstrap: () => this.#witnessBootstrap(),
      onTrouble: (reason) => {
        this.#warn(reason);
        this.#warned.resolve();
      },
      onTurn: (group) => {
        this.#pace(group.lacksSnapshot);
        this.#watchPrograms(group);
        this.#output.flush();
        this.#followReading();
      },
    });
  }

  /** Lets the channel take in something from the program. */
  #receive(read: () => void): void {
    if (this.#isOver) return;
    if (this.#host !== null) return this.#host.act(read);
    read();
    this.#pace(false);
    this.#output.flush();
  }

  async #close(): Promise<void> {
    this.#readiness.leave(); // But a snapshot may still be wanted.
    if (this.#host === null && this.#early.queued > 0) {
      await waitAtMost(MANAGER_WAIT_MS, this.#opening);
    }
    if (this.#host === null) this.#stopOpening.abort();
    await this.#opening;
    const isAborted = this.failure !== null && (this.#host?.group.left ?? true);
    await this.#host?.leave();
    const loss = isAborted ? null : this.#lossByLeaving();
    if (loss !== null) this.#fail(new Error(loss));
    this.#tell({ event: "left" });
    this.#isOver = true;
    this.#release();
    this.#output.flush();
    await this.#host?.close();
    clearTimeout(this.#waitingTimer);
    clearTimeout(this.#snapshotTimer);
    this.#slowReading.note("");
    this.#heldMessages.note("");
    this.#logLimit.close();
    await this.#output.end();
    this.#options.input.destroy();
  }

  /** What is lost if the member closes now; null if nothing is. */
  #lossByLeaving(): string | null {
    if (this.#host === null) {
      const { queued } = this.#early;
      return queued === 0 ? null : `the manager couldn't be reached: ${unsent(queued)}`;
    }
    // A leave that has timed out has no `leaveFailure` until it is abandoned.
    if (!this.#host.group.left) this.#host.act((group) => group.abandon());
    return this.#host.group.leaveFailure;
  }

  /** The group starts with an empty state, and this is one of its first members. */
  #bootstrap(): void {
    const { bootstrap = "always", hasRunBefore = false } = this.#options;
    const isAfterLoss = hasRunBefore || this.#host!.hasGroupExisted;
    this.#readiness.start = isAfterLoss ? "after-loss" : "first";
    if (bootstrap === "always" || bootstrap === "first" && !isAfterLoss) {
      return this.#options.onBootstrap?.(this.#readiness.start);
    }
    const finding = isAfterLoss
      ? "the group has run before, but no member has its state any more"
      : "the group isn't running";
    this.#host!.act((group) => group.refuseBootstrap());
    this.#abort(
      `${finding}, and --bootstrap ${bootstrap} forbids starting it with an empty state; to do ` +
        "that all the same, use --bootstrap always",
    );
  }

  /** Another member starts the group with an empty state, which this one is about to join. */
  #witnessBootstrap(): void {
    if (!this.#options.hasRunBefore && !this.#host?.hasGroupExisted) return;
    this.#readiness.start = "after-loss";
    this.#options.onBootstrap?.("after-loss");
  }

  /** Updates what depends on the program's backlog: readiness and backpressure. */
  #followReading(): void {
    const host = this.#host;
    if (host === null || host.isClosed) return;
    if (this.#readiness.phase === "loading") {
      this.#readiness.update();
      this.#output.flush();
    }
    const { isBehind, isCatchingUp } = this.#output;
    const isLeaving = this.#readiness.phase === "leaving";
    // The group doesn't wait for a joiner, but the joiner mustn't add to its own backlog.
    const isHeld = isBehind && isCatchingUp && !isLeaving;
    if (isHeld !== host.group.isHeld) host.act((group) => group.isHeld = isHeld);
    const isBlocking = isBehind && !isCatchingUp || host.group.isLogFull && !this.#isOver;
    if (isBlocking === this.#isBlocking) return;
    this.#isBlocking = isBlocking;
    host.act((group) => group.fallBehind(isBlocking));
  }

  /** Most waits are over before anybody wants to know for whom. */
  #awaitOthers({ names, answered, reason = "unreachable" }: Awaited): void {
    clearTimeout(this.#waitingTimer);
    if (names.length === 0) return;
    this.#waitingTimer = setTimeout(() => {
      this.#tell({ event: "waiting", for: names, ...(answered && { answered }), reason });
      this.#output.flush();
    }, WAITING_MS);
  }

  /** Names the programs that hold something up. */
  #watchPrograms(group: ProgramGroup): void {
    const names = group.behind.join(" and ");
    this.#slowReading.note(
      names && `the program of ${names} doesn't read fast enough: everybody waits for it`,
    );
    const duty = group.lacksSnapshot ? "answer snapshot-wanted" : group.isHeld && "read its input";
    this.#heldMessages.note(
      duty && group.queued > 0 ? `the program has to ${duty} before more of it is multicast` : "",
    );
    this.#logLimit.check(group, this.#readiness.phase);
  }

  #warn(reason: string): void {
    this.#tell({ event: "warning", reason });
    this.#output.flush();
  }

  #tell(news: MemberNews): void {
    if (this.#isOver) return;
    if (this.#withheld === null) this.#channel.tell(news);
    else this.#withheld.push(news);
    this.#options.onNews?.(news);
  }

  #release(): void {
    for (const news of this.#withheld ?? []) this.#channel.tell(news);
    this.#withheld = null;
  }

  /** Tells the program when to pause. */
  #pace(lacksSnapshot: boolean): void {
    if (this.#isOver) return;
    const { input } = this.#options;
    const { queuedBytes } = this.#sender;
    if (!this.#isPaused && queuedBytes > PAUSE_BYTES) {
      this.#isPaused = true;
      this.#tell({ event: "pause" });
    } else if (this.#isPaused && queuedBytes < RESUME_BYTES) {
      this.#isPaused = false;
      this.#tell({ event: "resume" });
    }
    if (queuedBytes > UNRULY_BYTES) {
      this.#stop("the program sends without end, and ignores that it should pause");
    } else if (queuedBytes > UNREAD_BYTES && !lacksSnapshot) input.pause();
    else if (input.isPaused()) input.resume(); // The snapshot may come behind all else.
  }

  /** Fails, and leaves in good order, so that the others keep their quorum. */
  #stop(reason: string): void {
    if (this.#isOver) return;
    const queued = this.#host?.act((group) => group.discardQueue()) ?? 0;
    this.#fail(new Error(queued === 0 ? reason : `${reason}; ${unsent(queued)}`));
  }

  /** Fails, and sends nothing more. */
  #abort(reason: string): void {
    if (this.#host?.group.left && this.#isOver) return;
    this.#host?.act((group) => group.abandon());
    this.#fail(new Error(reason));
  }

  #fail(error: Error): void {
    const news = { event: "error", reason: error.message, fatal: true } as const;
    // The program has had its last event, but operators must hear of a further loss.
    if (this.#isOver) return this.#options.onNews?.(news);
    this.failure = error;
    this.#tell(news);
    this.#isOver = true;
    this.#options.input.resume(); // A program that is blocked in a write couldn't read the error.
    this.leave();
  }
}

function unsent(count: number): string {
  return count === 1
    ? "1 message of the program wasn't sent"
    : `${count} messages of the program weren't sent`;
}

/** Takes a program's messages. */
type MessageQueue = Pick<
  ProgramGroup,
  "say" | "skip" | "expectNoSnapshot" | "said" | "queued" | "queuedBytes"
>;

/** Records calls until there is a group to make them on. */
class EarlyMessages implements MessageQueue {
  #calls: ((group: MessageQueue) => void)[] = [];
  said = 0;
  queued = 0;
  queuedBytes = 0;

  say(isText: boolean, content: Uint8Array): void {
    this.said++;
    this.queued++;
    this.queuedBytes += content.length;
    this.#calls.push((group) => group.say(isText, content));
  }

  skip(): void {
    this.said++;
    this.#calls.push((group) => group.skip());
  }

  expectNoSnapshot(): void {
    this.#calls.push((group) => group.expectNoSnapshot());
  }

  /** Hands everything to the group. */
  moveTo(group: MessageQueue): void {
    for (const call of this.#calls) call(group);
    this.#calls = [];
  }
}
