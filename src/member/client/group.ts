/**
 * A client for group communication. All members read the same messages in the same order, so they
 * keep the same state, and a member that restarts after a crash gets that state back.
 *
 * ```ts
 * import { joinGroup } from "mpcomm";
 *
 * async function count(manager: string): Promise<void> {
 *   let total = 0;
 *   await using group = await joinGroup({
 *     manager,
 *     group: "counter",
 *     snapshot: () => total,
 *     restore: (saved) => total = saved,
 *   });
 *   await group.multicast("1");
 *   for await (const event of group) {
 *     if (event.type === "deliver") console.log(total += Number(event.text));
 *   }
 * }
 * ```
 *
 * The member runs in a child process, `mpcomm member`, so it keeps responding while this program is
 * busy.
 *
 * The two processes exchange JSON, which keeps a codec out of this file, over `node:child_process`,
 * which also works on Node.js and takes half the CPU of `Deno.Command`. Both state functions are
 * required, because a program that omitted them would notice only when the first snapshot is due.
 */

import { Buffer } from "node:buffer";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** The options of {@linkcode joinGroup}. See `mpcomm member --help-all` for details. */
export type GroupOptions<State> = MemberOptions & (StateOptions<State> | NoStateOptions);

interface MemberOptions {
  /** The address of the group manager, where members find each other, such as `127.0.0.1:5678`. */
  readonly manager?: string;
  /** The group's name, the same for all its members. */
  readonly group?: string;
  /**
   * The path of a file with the names and UDP addresses of all members. An alternative to
   * `manager`.
   */
  readonly members?: string;
  /** This member's name, unique in the group. Required only with `members`. */
  readonly name?: string;
  /** The order of messages, the same for all members.
   *
   * @default {"lamport"} */
  readonly order?: "lamport" | "sequencer" | "causal" | "fifo";
  /**
   * With the order `sequencer`: the name of the member that orders the messages, or `auto` for the
   * one that makes delivery fastest. By default it is the first member.
   */
  readonly sequencer?: string;
  /** How long a member may be silent before the others remove it from the group.
   *
   * @default {"1s"} */
  readonly failureTimeout?: string;
  /** The old name of `failureTimeout`. It is ignored if both are set. */
  readonly patience?: string;
  /** The UDP address to listen on. */
  readonly listen?: string;
  /** The UDP address at which other members reach this one, if it differs from `listen`. */
  readonly advertise?: string;
  /**
   * When this member may start the group with an empty state: `always`, `never`, or `first` (only
   * if the group isn't known to have run before). If the group must be started and this member may
   * not start it, the member fails before anything is delivered.
   *
   * @default {"always"}
   */
  readonly bootstrap?: "always" | "first" | "never";
  /** Declares an unreachable earlier process of this name dead, instead of waiting for it. If that
   * process is alive, the group can split.
   *
   * @default {false} */
  readonly replace?: boolean;
  /** The path of the file with the group's secret. Only processes that have the secret can join. */
  readonly secretFile?: string;
  /** The path of the mpcomm executable. Defaults to the one that ships with this module. */
  readonly executable?: string;
}

/**
 * For programs whose state is built from the delivered messages. Both functions are called only
 * between events, when the program requests the next event.
 */
interface StateOptions<State> {
  /**
   * Returns the state as a JSON value, so that joiners don't need all earlier messages.
   *
   * Every result is checked. A value that JSON would lose, such as a `Set` or `NaN`, makes the `for
   * await` loop throw a `TypeError`. A value that only changes its type in JSON, such as a `Date`,
   * causes a single `warning` event.
   */
  readonly snapshot: () => State | Promise<State>;
  /**
   * Replaces the state with one that `snapshot` returned, in this program or another.
   *
   * @param own The number of this program's messages that the state already includes. Those
   * messages won't be delivered.
   */
  readonly restore: (state: State, own: number) => unknown;
  readonly fromNowOn?: false;
}

/** For stateless programs. */
interface NoStateOptions {
  /** Deliver only messages that are multicast after this member joins. */
  readonly fromNowOn: true;
}

/**
 * The origin of a member's state.
 *
 * - `joined`: it was received from a running group.
 * - `first`: it is empty, and the group isn't known to have run before.
 * - `after-loss`: it is empty, although the group has run before.
 */
export type GroupStart = "joined" | "first" | "after-loss";

/** Why a member is waiting. Later versions may add reasons. */
export type WaitReason = "unreachable" | "name-conflict" | "outdated" | "admission";

/** An event in a group. Later versions may add types. */
export type GroupEvent =
  /** A message. All members, including the sender, deliver it at the same position. */
  | {
    readonly type: "deliver";
    /** The name of the sending member. */
    readonly sender: string;
    /** The sender's sequence number, starting at 1. */
    readonly seq: number;
    /** Whether this program sent it; if so, `seq` is the value that `multicast` returned. */
    readonly self: boolean;
    /** The content, as text and as bytes. */
    readonly text: string;
    readonly bytes: Uint8Array;
  }
  /**
   * A membership change. For each departed member, `why` is `left` if it left gracefully, `ended`
   * if it crashed, or `silent` if it was unreachable.
   */
  | {
    readonly type: "view";
    readonly number: number;
    readonly members: readonly string[];
    readonly joined: readonly string[];
    readonly departed: readonly { readonly name: string; readonly why: string }[];
  }
  /** This program is in the group and has caught up. The event repeats after each `cut-off`. */
  | { readonly type: "ready"; readonly start: GroupStart }
  /** Too many members are unreachable; nothing is delivered until the next view. */
  | { readonly type: "cut-off"; readonly from: readonly string[]; readonly reason: WaitReason }
  /**
   * This program can't join yet, because the members in `for` may be in the group and don't
   * respond. The members in `answered` have responded.
   */
  | {
    readonly type: "waiting";
    readonly for: readonly string[];
    readonly answered?: readonly string[];
    readonly reason: WaitReason;
  }
  /** A problem that an operator should see. */
  | { readonly type: "warning"; readonly reason: string };

/**
 * This program's membership in a group, and its stream of events. Use one `for await` loop at a
 * time.
 *
 * Keep reading events as long as you are in the group: a program that stops reading blocks the
 * other members. The loop ends when this member has left, and throws an `Error` if the member
 * fails.
 */
export interface Group extends AsyncIterable<GroupEvent>, AsyncDisposable {
  /** This member's name. */
  readonly name: string;
  /**
   * Whether the loop has reached a `ready` event, and the member has neither been cut off nor
   * started to leave since that event.
   */
  readonly isReady: boolean;
  /**
   * Sends a message of up to 1,000,000 bytes to all members, and returns its `seq`. The message
   * takes effect only when it is delivered. Waits while the send queue is full.
   */
  multicast(message: string | Uint8Array): Promise<number>;
  /**
   * Leaves the group once all messages that this program has sent are delivered. Rejects if a
   * message remains undelivered, or if the only copy of the state couldn't be transferred to a
   * joiner.
   */
  leave(): Promise<void>;
}

/**
 * Joins a group, or starts it.
 *
 * Throws an `Error` with a one-line message if an option is invalid. If the manager is unreachable,
 * the member warns on stderr and keeps retrying. Unless `listen` is set, the call then waits until
 * the manager is reached.
 */
export async function joinGroup<State>(options: GroupOptions<State>): Promise<Group> {
  const { executable, fromNowOn, replace, ...otherOptions } = Object(options) as GroupOptions<
    State
  >;
  const { snapshot, restore, patience, ...passThroughOptions } = otherOptions as
    & Partial<StateOptions<State>>
    & MemberOptions;
  const hasState = snapshot !== undefined && restore !== undefined;
  if (!hasState && !fromNowOn) {
    throw new TypeError("joinGroup needs snapshot and restore, or fromNowOn: true");
  }
  const programState = hasState
    ? { snapshot, restore, initialState: encodeInitialState(await snapshot()) }
    : null;
  const failureTimeout = passThroughOptions.failureTimeout ?? patience;
  const args = Object.entries({ ...passThroughOptions, failureTimeout }).flatMap(
    ([name, value]) => {
      const flag = OPTION_NAMES[name as keyof typeof OPTION_NAMES];
      if (flag === undefined) throw new TypeError(`joinGroup has no option ${name}`);
      return value === undefined ? [] : [flag, String(value)];
    },
  );
  if (fromNowOn) args.push("--from-now-on");
  if (replace) args.push("--replace");
  const [command, ...denoArgs] = resolveCommand(executable);
  const child = spawn(command, [...denoArgs, "member", "--quiet", ...args], {
    env: memberEnvironment(),
  });
  return await new Member(child, programState).begin();
}

/** The command-line names of the options that are passed through unchanged. */
const OPTION_NAMES: Readonly<
  Record<Exclude<keyof MemberOptions, "executable" | "replace" | "patience">, string>
> = {
  manager: "--manager",
  group: "--group",
  // Older executables don't accept --machines.
  members: "--members",
  name: "--name",
  order: "--order",
  sequencer: "--sequencer",
  // Older executables don't accept --failure-timeout.
  failureTimeout: "--patience",
  listen: "--listen",
  advertise: "--advertise",
  bootstrap: "--bootstrap",
  secretFile: "--secret-file",
};

/** A value in a state that JSON doesn't preserve. */
interface UnsupportedValue {
  /** The kind of value, such as `an instance of Set` or `NaN`. */
  readonly description: string;
  /** The location of the value, such as `state.jobs[0].workers`. */
  readonly path: string;
}

/** A state as JSON, with the first unsupported value of each kind. */
interface EncodedState {
  readonly json: string;
  /** A value that can't be recovered from the JSON. */
  lostValue: UnsupportedValue | null;
  /** A `Map`, `Set` or typed array, whose whole content is lost. */
  lostCollection: UnsupportedValue | null;
  /** A value whose type changes in the JSON. */
  changedValue: UnsupportedValue | null;
}

/**
 * Encodes the initial state. It is never sent, so a placeholder such as `Infinity` only causes a
 * warning. A collection such as a `Map` is rejected even while it is empty, because later snapshots
 * would lose its entries.
 */
function encodeInitialState(state: unknown): EncodedState {
  const result = encodeState(state);
  if (result.lostCollection !== null) throw createLossError(result.lostCollection);
  return result;
}

function createLossError({ description, path }: UnsupportedValue): TypeError {
  return new TypeError(`snapshot must return a JSON value, but ${path} is ${description}`);
}

/**
 * Encodes a state, and then checks every value in it. This second pass is cheaper than a replacer
 * function, and can rely on `JSON.stringify` having thrown on any cycle or `BigInt`.
 */
function encodeState(state: unknown): EncodedState {
  const json = JSON.stringify(state);
  if (json === undefined) {
    throw new TypeError("snapshot must return a value that JSON can represent");
  }
  const result: EncodedState = { json, lostValue: null, lostCollection: null, changedValue: null };
  const pathKeys: (string | number)[] = [];

  function recordUnsupported(
    kind: "lostValue" | "lostCollection" | "changedValue",
    description: string,
  ): void {
    if (result[kind] !== null) return;
    const pathSegments = pathKeys.map((key) => typeof key === "number" ? `[${key}]` : `.${key}`);
    result[kind] = { description, path: `state${pathSegments.join("")}` };
  }

  function visitChild(key: string | number, value: unknown): void {
    if (typeof value === "string" || Number.isFinite(value)) return;
    pathKeys.push(key);
    visit(value);
    pathKeys.pop();
  }

  function visit(value: unknown): void {
    const toJSON = (value as { readonly toJSON?: unknown } | null | undefined)?.toJSON;
    if (typeof toJSON !== "function") return visitAfterToJson(value);
    // A program's own `toJSON` is deliberate, but the one on `Date` is easily overlooked.
    if (isBuiltIn(value)) recordUnsupported("changedValue", describeValue(value));
    visitAfterToJson(toJSON.call(value, String(pathKeys.at(-1) ?? "")));
  }

  function visitAfterToJson(value: unknown): void {
    if (value === null || typeof value === "string" || typeof value === "boolean") return;
    if (Number.isFinite(value)) return;
    // An omitted property reads as undefined again, but an array element becomes null.
    if (value === undefined) {
      return recordUnsupported(
        typeof pathKeys.at(-1) === "string" ? "changedValue" : "lostValue",
        "undefined",
      );
    }
    if (Array.isArray(value)) {
      for (let i = 0; i < value.length; i++) visitChild(i, value[i]);
      return;
    }
    if (value instanceof Map || value instanceof Set || ArrayBuffer.isView(value)) {
      recordUnsupported("lostCollection", describeValue(value));
    }
    if (typeof value !== "object") return recordUnsupported("lostValue", describeValue(value));
    const prototype = Object.getPrototypeOf(value);
    if (prototype !== Object.prototype && prototype !== null) {
      if (isBuiltIn(value)) return recordUnsupported("lostValue", describeValue(value));
      recordUnsupported("changedValue", describeValue(value));
    }
    for (const key of Object.keys(value)) visitChild(key, value[key as keyof typeof value]);
  }

  visit(state);
  return result;
}

/**
 * Returns whether the value keeps its content in internal slots, as `Set`, `Date` and `RegExp` do.
 */
function isBuiltIn(value: unknown): boolean {
  return typeof value === "object" && Object.prototype.toString.call(value) !== "[object Object]";
}

function describeValue(value: unknown): string {
  if (typeof value === "number") return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  return `an instance of ${value?.constructor?.name || "a class"}`;
}

/**
 * Returns the command that starts mpcomm: `executable`, or the program that ships with this module.
 */
function resolveCommand(executable?: string): [command: string, ...args: string[]] {
  const resolvePath = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));
  if (executable !== undefined) return [executable];
  // In the npm package this file is JavaScript, and the executable is next to it.
  if (import.meta.url.endsWith(".js")) return [resolvePath("mpcomm")];
  const denoArgs = [
    "run",
    "--quiet",
    "--allow-all",
    "--config",
    resolvePath("../../../deno.json"),
  ];
  return [process.execPath, ...denoArgs, resolvePath("../../../main.ts")];
}

/**
 * Matches the environment variables that would affect the member's Deno runtime; see
 * `os/runtime_variables.ts`. DENO_DIR is inherited anyway, because a member that runs from source
 * needs it to find its packages.
 */
const RUNTIME_VARIABLE = /^(?:(?:DENO|NODE|OTEL)_.*|COMPLETE|SSLKEYLOGFILE)$/;

function memberEnvironment(): NodeJS.ProcessEnv {
  const isInherited = (name: string) => name === "DENO_DIR" || !RUNTIME_VARIABLE.test(name);
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => isInherited(name)));
}

/** The program's state callbacks, and its initial state as JSON. */
interface ProgramState<State> extends Pick<StateOptions<State>, "snapshot" | "restore"> {
  readonly initialState: EncodedState;
}

/** A line of output from `mpcomm member`; see docs/programs.md. */
type Line = DeliverLine | RestoreLine | OtherLine;

interface DeliverLine {
  readonly event: "deliver";
  readonly sender: string;
  readonly seq: number;
  readonly self?: boolean;
  readonly text?: string;
  readonly base64?: string;
}

interface RestoreLine {
  readonly event: "restore";
  readonly snapshot?: unknown;
  readonly own: number;
}

type OtherLine =
  | { readonly event: "listening"; readonly name: string }
  | { readonly event: "pause" | "resume" | "snapshot-wanted" | "ready" | "cut-off" | "left" }
  | { readonly event: "warning" | "error"; readonly reason: string };

/** A pending `multicast` call. */
interface PendingMulticast {
  readonly line: string;
  readonly resolve: (seq: number) => void;
  readonly reject: (reason: Error) => void;
}

const MAX_MESSAGE_BYTES = 1_000_000;

/**
 * How many characters of the member's output to read ahead of the program. The limit is ignored
 * while the program waits to send a message or to leave.
 */
const READ_AHEAD_CHARS = 2 ** 20;

/**
 * A lower read-ahead limit that applies until the program is ready. The member reports readiness as
 * soon as its catch-up output has been read, so reading far ahead would make it report readiness
 * too early.
 */
const CATCH_UP_READ_AHEAD_CHARS = 2 ** 16;

const LEFT_GROUP_MESSAGE = "This member has left the group";

class Member<State> implements Group {
  name = "";
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #programState: ProgramState<State> | null;
  /**
   * The batch of lines that the program is reading; `#nextIndex` is the next unread one. Newer
   * lines are collected in `#pendingLines`.
   */
  #lines: Line[] = [];
  #nextIndex = 0;
  #pendingLines: Line[] = [];
  #pendingChars = 0;
  #partialLine = "";
  #wakeIterator = () => {};
  /** Pending multicasts, in call order. */
  readonly #pendingMulticasts = new Set<PendingMulticast>();
  #sentCount = 0;
  #isPaused = false;
  /** Whether the member is leaving or has exited, so that new multicasts are rejected. */
  #isLeaving = false;
  #hasLeft = false;
  #isReady = false;
  #hasWarnedAboutState = false;
  #hasExited = false;
  #failure: Error | null = null;
  /** Whether the failure has been thrown to the program. */
  #isFailureReported = false;

  constructor(child: ChildProcessWithoutNullStreams, programState: ProgramState<State> | null) {
    this.#child = child;
    this.#programState = programState;
    let stderr = "";
    let partialStderrLine = "";
    child.on("error", ({ message }) => stderr = `Can't start mpcomm: ${message}`);
    child.on("close", (code, signal) => {
      const reason = (stderr + partialStderrLine).trim();
      this.#handleExit(reason || `mpcomm member has ended: ${signal ?? `exit code ${code}`}`);
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      const lines = (partialStderrLine + text).split("\n");
      partialStderrLine = lines.pop()!;
      for (const line of lines) {
        // Pass warnings on to this program's operator.
        if (line.includes(" warning: ")) process.stderr.write(`${line}\n`);
        else stderr += `${line}\n`;
      }
    });
    child.stdout.setEncoding("utf8").on("data", (text: string) => this.#receive(text));
    child.stdin.on("drain", () => this.#sendPendingMulticasts());
    child.stdin.on("error", () => {}); // The member has exited; the "close" handler reports the exit.
    if (programState !== null) this.#warnAboutState(programState.initialState);
  }

  get isReady(): boolean {
    return this.#isReady && !this.#isLeaving;
  }

  async begin(): Promise<this> {
    while (this.name === "" && !this.#hasExited) await this.#waitForWakeUp();
    this.#throwIfFailed();
    return this;
  }

  async multicast(message: string | Uint8Array): Promise<number> {
    const isText = typeof message === "string";
    if (!isText && !(message instanceof Uint8Array)) {
      throw new TypeError("A message must be a string or a Uint8Array");
    }
    const length = isText ? Buffer.byteLength(message) : message.length;
    if (length > MAX_MESSAGE_BYTES) {
      throw new RangeError(`A message must not exceed ${MAX_MESSAGE_BYTES} bytes, got ${length}`);
    }
    const multicast = isText ? message : { base64: Buffer.from(message).toString("base64") };
    if (this.#isLeaving) throw this.#failure ?? new Error(LEFT_GROUP_MESSAGE);
    return await new Promise((resolve, reject) => {
      this.#pendingMulticasts.add({ line: JSON.stringify({ multicast }), resolve, reject });
      this.#sendPendingMulticasts();
    });
  }

  async leave(): Promise<void> {
    const wasReported = this.#isFailureReported;
    this.#isLeaving = true;
    this.#sendPendingMulticasts();
    this.#child.stdin.end();
    this.#child.stdout.resume();
    if (!this.#hasExited) await new Promise((resolve) => this.#child.once("close", resolve));
    if (!wasReported) this.#throwIfFailed();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<GroupEvent> {
    for (;;) {
      while (this.#nextIndex < this.#lines.length) {
        const line = this.#lines[this.#nextIndex]!;
        // If `restore` or `snapshot` throws, the line stays unread, so that the next `for await`
        // loop retries the call. The program can't continue until it succeeds.
        if (line.event === "restore") await this.#restore(line);
        else if (line.event === "snapshot-wanted") await this.#sendSnapshot();
        else if (line.event === "ready") this.#isReady = true;
        else if (line.event === "cut-off") this.#isReady = false;
        this.#nextIndex++;
        if (line.event === "deliver") yield toDeliverEvent(line);
        else if (line.event !== "restore" && line.event !== "snapshot-wanted") yield toEvent(line);
      }
      this.#lines = this.#pendingLines;
      this.#nextIndex = 0;
      this.#pendingLines = [];
      this.#pendingChars = 0;
      this.#child.stdout.resume();
      if (this.#lines.length > 0) continue;
      this.#throwIfFailed();
      if (this.#hasExited) return;
      await this.#waitForWakeUp();
    }
  }

  #waitForWakeUp(): Promise<void> {
    return new Promise((resolve) => this.#wakeIterator = resolve);
  }

  #throwIfFailed(): void {
    if (this.#failure === null) return;
    this.#isFailureReported = true;
    throw this.#failure;
  }

  #receive(text: string): void {
    const lines = text.split("\n");
    lines[0] = this.#partialLine + lines[0];
    this.#partialLine = lines.pop()!;
    try {
      for (const line of lines) this.#handleLine(JSON.parse(line));
    } catch {
      this.#handleExit("The program that was started isn't mpcomm");
      this.#child.kill();
    }
    this.#pendingChars += text.length;
    const isProgramWaiting = this.#pendingMulticasts.size > 0 || this.#isLeaving;
    const isOverReadAheadLimit =
      this.#pendingChars > (this.#isReady ? READ_AHEAD_CHARS : CATCH_UP_READ_AHEAD_CHARS);
    if (isOverReadAheadLimit && !isProgramWaiting) this.#child.stdout.pause();
    this.#wakeIterator();
  }

  #handleLine(line: Line): void {
    if (line.event === "listening") this.name = line.name;
    else if (line.event === "left") this.#isLeaving = this.#hasLeft = true;
    else if (line.event === "pause") this.#isPaused = true;
    else if (line.event === "resume") {
      this.#isPaused = false;
      this.#sendPendingMulticasts();
    } else this.#pendingLines.push(line);
  }

  /** Writes pending multicasts until the member applies backpressure. */
  #sendPendingMulticasts(): void {
    const { stdin, stdout } = this.#child;
    for (const request of this.#pendingMulticasts) {
      if (!this.#isLeaving && (this.#isPaused || stdin.writableNeedDrain)) {
        stdout.resume(); // Keep reading, or the `resume` event would never arrive.
        return;
      }
      this.#pendingMulticasts.delete(request);
      if (stdin.writableCorked === 0) {
        stdin.cork(); // Batch the writes of one tick.
        process.nextTick(() => stdin.uncork());
      }
      stdin.write(`${request.line}\n`);
      request.resolve(++this.#sentCount);
    }
  }

  async #restore({ snapshot, own }: RestoreLine): Promise<void> {
    if (this.#programState === null) return;
    const { restore, initialState } = this.#programState;
    if (snapshot === undefined) {
      throw new Error("Other programs in this group use binary snapshots");
    }
    await restore(snapshot === null ? JSON.parse(initialState.json) : snapshot as State, own);
  }

  async #sendSnapshot(): Promise<void> {
    if (this.#programState === null) return;
    const state = encodeState(await this.#programState.snapshot());
    if (state.lostValue !== null) throw createLossError(state.lostValue);
    this.#warnAboutState(state);
    this.#child.stdin.write(`{"snapshot":${state.json}}\n`);
  }

  /**
   * Warns about a value that JSON doesn't preserve. Warns only once, because the program's
   * `restore` may convert such values back.
   */
  #warnAboutState({ lostValue, changedValue }: EncodedState): void {
    const unsupported = lostValue ?? changedValue;
    if (unsupported === null || this.#hasWarnedAboutState) return;
    this.#hasWarnedAboutState = true;
    const reason =
      `the snapshot has ${unsupported.description} at ${unsupported.path}, which JSON doesn't ` +
      "preserve: restore will receive a different value";
    process.stderr.write(`mpcomm: warning: ${reason}\n`);
    this.#pendingLines.push({ event: "warning", reason });
  }

  #handleExit(reason: string): void {
    if (!this.#hasLeft) this.#failure ??= new Error(reason);
    for (const { reject } of this.#pendingMulticasts) {
      reject(this.#failure ?? new Error(LEFT_GROUP_MESSAGE));
    }
    this.#hasExited = true;
    this.#isLeaving = true;
    this.#wakeIterator();
  }
}

function toDeliverEvent({ sender, seq, self = false, text, base64 }: DeliverLine): GroupEvent {
  const bytes = text === undefined
    ? Uint8Array.from(Buffer.from(base64!, "base64"))
    : new TextEncoder().encode(text);
  return {
    type: "deliver",
    sender,
    seq,
    self,
    text: text ?? new TextDecoder().decode(bytes),
    bytes,
  };
}

/** Converts any other line to an event with the same fields. An `error` line becomes a warning. */
function toEvent({ event, ...fields }: OtherLine): GroupEvent {
  return { type: event === "error" ? "warning" : event, ...fields } as GroupEvent;
}
