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
 * A program that passes `apply` needs no loop, and can {@linkcode Group.call} it at all replicas:
 *
 * ```ts
 * import { joinGroup } from "mpcomm";
 *
 * async function addOnce(members: string, name: string): Promise<number> {
 *   let total = 0;
 *   await using group = await joinGroup({
 *     members,
 *     name,
 *     data: `${name}.data`,
 *     apply: ({ text }) => total += Number(text),
 *     snapshot: () => total,
 *     restore: (saved) => total = saved,
 *   });
 *   return await group.call("5", { id: "order-17" });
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
import { createHash } from "node:crypto";
import { type FileHandle, open } from "node:fs/promises";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** The options of {@linkcode joinGroup}. See `mpcomm member --help-all` for details. */
export type GroupOptions<State, Result = unknown> =
  & MemberOptions
  & ApplyOptions<Result>
  & (StateOptions<State> | FileStateOptions | NoStateOptions);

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
  /**
   * The folder where this member stores the group's messages and snapshots, so that the state
   * survives when all members stop. Requires `members`. On Deno, the program needs permission to
   * read and write it.
   */
  readonly data?: string;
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

/**
 * For durable groups whose state is too large for JSON. With `data`, these functions are used
 * instead of `snapshot` and `restore`. No message is applied while one of them runs.
 */
interface FileStateOptions {
  readonly data: string;
  /** Writes the state to the snapshot file, in any format. Await each `write`. */
  readonly writeSnapshot: (write: (chunk: Uint8Array | string) => Promise<void>) => unknown;
  /** Replaces the state with what `writeSnapshot` wrote. `own` is as for `restore`. */
  readonly readSnapshot: (chunks: AsyncIterable<Uint8Array>, own: number) => unknown;
  readonly fromNowOn?: false;
}

interface ApplyOptions<Result> {
  /**
   * Applies a message to the state, and returns the result for {@linkcode Group.call}. It must be
   * deterministic, and must not await a `call` or `leave`. With this option, messages are applied
   * whether or not a loop reads the group's events, and the loop gets no `deliver` events.
   *
   * To refuse a request, throw a {@linkcode CallError}. Any other exception ends the member, since
   * the state may now differ from that of the other replicas.
   */
  readonly apply?: (message: Message) => Result | Promise<Result>;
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

/** A message. All members, including the sender, deliver it at the same position. */
export interface Message {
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
  /**
   * Only with `data`: a number that grows with each message for the life of the group, and is the
   * same at all members. It can serve as a fencing number.
   */
  readonly position?: number;
}

/** The options of {@linkcode Group.call}. */
export interface CallOptions {
  /**
   * A request ID of 1 to 255 printable ASCII characters. Of all calls with the same ID, at any
   * member, only the first is applied, and all get its result, as a copy through JSON. This holds
   * for the group's last 100,000 IDs.
   */
  readonly id?: string;
  /** Stops waiting for the result. The request may still take effect. */
  readonly signal?: AbortSignal;
}

/**
 * Why a call that was delivered has no result.
 *
 * - `refused`: `apply` threw a {@linkcode CallError}.
 * - `id-reused`: the ID belongs to a different request, so this one wasn't applied.
 * - `result-unknown`: the request was applied, but this program doesn't have the result.
 */
export type CallErrorCode = "refused" | "id-reused" | "result-unknown";

/** A call was delivered, but has no result. `apply` throws one to refuse a request. */
export class CallError extends Error {
  override readonly name: string = "CallError";
  readonly code: CallErrorCode;

  constructor(message: string, code: CallErrorCode = "refused") {
    super(message);
    this.code = code;
  }
}

/** An event in a group. Later versions may add types. */
export type GroupEvent =
  | Message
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
 * Without `apply`, keep reading events as long as you are in the group: a program that stops
 * reading blocks the other members. The loop ends when this member has left, and throws an `Error`
 * if the member fails.
 */
export interface Group<Result = unknown> extends AsyncIterable<GroupEvent>, AsyncDisposable {
  /** This member's name. */
  readonly name: string;
  /**
   * Whether the loop has reached a `ready` event, and the member has neither been cut off nor
   * started to leave since that event.
   */
  readonly isReady: boolean;
  /** With `data`, the position of the latest message or snapshot, if there has been one. */
  readonly position: number | undefined;
  /**
   * Multicasts a request, and returns what `apply` returned for it in this program. Rejects with a
   * {@linkcode CallError} if the request was delivered but has no result.
   *
   * A call keeps waiting while the member is cut off. After any other rejection, because of the
   * `signal` or because the member has ended, the request may or may not take effect: retry it with
   * the same `id`.
   */
  call(request: string | Uint8Array, options?: CallOptions): Promise<Result>;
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
export async function joinGroup<State, Result = unknown>(
  options: GroupOptions<State, Result>,
): Promise<Group<Result>> {
  const {
    executable,
    fromNowOn,
    replace,
    patience,
    apply,
    snapshot,
    restore,
    writeSnapshot,
    readSnapshot,
    ...passThroughOptions
  } = Object(options) as AllOptions<State, Result>;
  if ((writeSnapshot === undefined) !== (readSnapshot === undefined)) {
    throw new TypeError("joinGroup needs both writeSnapshot and readSnapshot, or neither");
  }
  const fileState = writeSnapshot && readSnapshot && passThroughOptions.data !== undefined
    ? { writeSnapshot, readSnapshot }
    : null;
  const hasState = snapshot !== undefined && restore !== undefined;
  if (!hasState && fileState === null && !fromNowOn) {
    throw new TypeError("joinGroup needs snapshot and restore, or fromNowOn: true");
  }
  const jsonState = hasState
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
  const program = { apply: apply ?? null, jsonState, fileState, hasHistory: !fromNowOn };
  return await new Member(child, program).begin();
}

/** The options of all kinds of programs together. */
type AllOptions<State, Result> =
  & MemberOptions
  & ApplyOptions<Result>
  & Partial<Omit<StateOptions<State> & FileStateOptions, "fromNowOn">>
  & { readonly fromNowOn?: boolean };

/** The command-line names of the options that are passed through unchanged. */
const OPTION_NAMES: Readonly<
  Record<Exclude<keyof MemberOptions, "executable" | "replace" | "patience">, string>
> = {
  manager: "--manager",
  group: "--group",
  // Older executables don't accept --machines.
  members: "--members",
  name: "--name",
  data: "--data",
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
interface JsonState<State> extends Pick<StateOptions<State>, "snapshot" | "restore"> {
  readonly initialState: EncodedState;
}

/** The functions that a program has provided. */
interface Program<State, Result> {
  readonly apply: ((message: Message) => Result | Promise<Result>) | null;
  readonly jsonState: JsonState<State> | null;
  readonly fileState: Pick<FileStateOptions, "writeSnapshot" | "readSnapshot"> | null;
  /** Whether joiners learn about earlier messages, and so about their request IDs. */
  readonly hasHistory: boolean;
}

/** A line of output from `mpcomm member`; see docs/programs.md. */
type Line = DeliverLine | RestoreLine | SnapshotWantedLine | OtherLine;

interface DeliverLine {
  readonly event: "deliver";
  readonly sender: string;
  readonly seq: number;
  readonly self?: boolean;
  readonly text?: string;
  readonly base64?: string;
  readonly position?: number;
}

interface RestoreLine {
  readonly event: "restore";
  readonly snapshot?: unknown;
  readonly file?: string;
  readonly own: number;
  readonly position?: number;
}

interface SnapshotWantedLine {
  readonly event: "snapshot-wanted";
  readonly file?: string;
}

type OtherLine =
  | { readonly event: "listening"; readonly name: string }
  | { readonly event: "pause" | "resume" | "ready" | "cut-off" | "left" }
  | { readonly event: "warning" | "error"; readonly reason: string };

/** A pending `multicast` call. */
interface PendingMulticast {
  readonly line: string;
  readonly resolve: (seq: number) => void;
  readonly reject: (reason: Error) => void;
}

/** A `call` that has been sent, and waits for its result. */
interface PendingCall {
  readonly key: RequestKey | null;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (reason: unknown) => void;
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

class Member<State, Result> implements Group<Result> {
  name = "";
  position: number | undefined = undefined;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #program: Program<State, Result>;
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
  /** By the `seq` of their message. */
  readonly #pendingCalls = new Map<number, PendingCall>();
  #requests = new RequestTable([]);
  /** With `apply`: resolves when all lines are processed and all calls are settled. */
  #applying: Promise<void> | null = null;
  #hasAppliedAll = false;
  /** With `apply`: the events that the program's loop hasn't read yet. */
  readonly #unreadEvents: GroupEvent[] = [];
  #wakeEventReader = () => {};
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

  constructor(child: ChildProcessWithoutNullStreams, program: Program<State, Result>) {
    this.#child = child;
    this.#program = program;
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
    if (program.jsonState !== null) this.#warnAboutState(program.jsonState.initialState);
  }

  get isReady(): boolean {
    return this.#isReady && !this.#isLeaving;
  }

  async begin(): Promise<this> {
    while (this.name === "" && !this.#hasExited) await this.#waitForWakeUp();
    this.#throwIfFailed();
    // The first message is applied only after `joinGroup` has returned, so `apply` can use the group.
    if (this.#program.apply !== null) {
      this.#applying = new Promise((resolve) => setTimeout(resolve)).then(() => this.#applyAll());
    }
    return this;
  }

  async multicast(message: string | Uint8Array): Promise<number> {
    const line = encodeMulticast(message, "");
    if (this.#isLeaving) throw this.#failure ?? new Error(LEFT_GROUP_MESSAGE);
    return await new Promise((resolve, reject) => {
      this.#pendingMulticasts.add({ line, resolve, reject });
      this.#sendPendingMulticasts();
    });
  }

  async call(request: string | Uint8Array, { id, signal }: CallOptions = {}): Promise<Result> {
    if (this.#program.apply === null) throw new TypeError("call needs the option apply");
    if (id !== undefined && !(typeof id === "string" && REQUEST_ID.test(id))) {
      throw new TypeError("A request ID must have 1 to 255 printable ASCII characters");
    }
    if (id !== undefined && !this.#program.hasHistory) {
      throw new TypeError("Request IDs don't work with fromNowOn: joiners wouldn't know them");
    }
    const line = encodeMulticast(request, id ?? "");
    const key = id === undefined ? null : { id, digest: digestOf(request) };
    if (this.#isLeaving) throw this.#failure ?? new Error(LEFT_GROUP_MESSAGE);
    signal?.throwIfAborted();
    let abort = () => {};
    try {
      const outcome = await new Promise<Outcome>((resolve, reject) => {
        const multicast: PendingMulticast = {
          line,
          resolve: (seq) => this.#pendingCalls.set(seq, { key, resolve, reject }),
          reject,
        };
        abort = () => {
          this.#pendingMulticasts.delete(multicast);
          reject(signal?.reason);
        };
        signal?.addEventListener("abort", abort);
        this.#pendingMulticasts.add(multicast);
        this.#sendPendingMulticasts();
      });
      return resultOf(outcome) as Result;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  async leave(): Promise<void> {
    const wasReported = this.#isFailureReported;
    this.#isLeaving = true;
    this.#sendPendingMulticasts();
    this.#child.stdin.end();
    this.#child.stdout.resume();
    if (!this.#hasExited) await new Promise((resolve) => this.#child.once("close", resolve));
    await this.#applying;
    if (!wasReported) this.#throwIfFailed();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  [Symbol.asyncIterator](): AsyncGenerator<GroupEvent> {
    return this.#program.apply === null ? this.#processLines() : this.#readEvents();
  }

  /** With `apply`: processes all lines, and keeps the events other than messages for the loop. */
  async #applyAll(): Promise<void> {
    try {
      for await (const event of this.#processLines()) {
        this.#unreadEvents.push(event);
        this.#wakeEventReader();
      }
    } catch (error) {
      this.#abort(error);
    }
    for (const { reject } of this.#pendingCalls.values()) {
      reject(this.#failure ?? new Error(LEFT_GROUP_MESSAGE));
    }
    this.#hasAppliedAll = true;
    this.#wakeEventReader();
  }

  async *#readEvents(): AsyncGenerator<GroupEvent> {
    for (;;) {
      while (this.#unreadEvents.length > 0) yield this.#unreadEvents.shift()!;
      if (this.#hasAppliedAll) return this.#throwIfFailed();
      await new Promise<void>((resolve) => this.#wakeEventReader = resolve);
    }
  }

  /** Kills the member: a program with the wrong state must not answer calls or give snapshots. */
  #abort(cause: unknown): void {
    const reason = `The replica has failed: ${cause instanceof Error ? cause.message : cause}`;
    // The program may have no loop that would get the error.
    process.stderr.write(`mpcomm: ${cause instanceof Error ? cause.stack : cause}\n`);
    this.#failure = new Error(reason, { cause });
    this.#isLeaving = true;
    for (const { reject } of this.#pendingMulticasts) reject(this.#failure);
    this.#pendingMulticasts.clear();
    this.#child.kill("SIGKILL");
    this.#child.stdin.end();
    this.#child.stdout.resume();
  }

  async *#processLines(): AsyncGenerator<GroupEvent> {
    for (;;) {
      while (this.#nextIndex < this.#lines.length) {
        const line = this.#lines[this.#nextIndex]!;
        // If `restore` or `snapshot` throws, the line stays unread, so that the next `for await`
        // loop retries the call. The program can't continue until it succeeds.
        if (line.event === "restore") await this.#restore(line);
        else if (line.event === "snapshot-wanted") await this.#sendSnapshot(line);
        else if (line.event === "ready") this.#isReady = true;
        else if (line.event === "cut-off") this.#isReady = false;
        this.#nextIndex++;
        if (line.event === "deliver") {
          this.position = line.position;
          const { message, key } = openEnvelope(toMessage(line));
          if (key !== null && this.#requests.has(key.id)) {
            if (message.self) this.#settle(message.seq, this.#requests.outcome(key));
          } else if (this.#program.apply !== null) {
            await this.#apply(this.#program.apply, message, key);
          } else {
            if (key !== null) this.#requests.add(key, ""); // A loop can't report a result.
            yield message;
          }
        } else if (line.event !== "restore" && line.event !== "snapshot-wanted") {
          yield toEvent(line);
        }
      }
      this.#lines = this.#pendingLines;
      this.#nextIndex = 0;
      this.#pendingLines = [];
      this.#pendingChars = 0;
      this.#child.stdout.resume();
      if (this.#lines.length > 0) continue;
      if (this.#program.apply === null) this.#throwIfFailed(); // Otherwise `#readEvents` throws.
      if (this.#hasExited) return;
      await this.#waitForWakeUp();
    }
  }

  async #apply(
    apply: (message: Message) => unknown,
    message: Message,
    key: RequestKey | null,
  ): Promise<void> {
    let outcome: Outcome;
    try {
      outcome = { result: await apply(message) };
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      outcome = { error: error.message };
    }
    if (key !== null) {
      const json = encodeOutcome(outcome);
      this.#requests.add(key, json);
      if (message.self) outcome = JSON.parse(json || "{}");
    }
    if (message.self) this.#settle(message.seq, outcome);
  }

  #settle(seq: number, outcome: Outcome): void {
    this.#pendingCalls.get(seq)?.resolve(outcome);
    this.#pendingCalls.delete(seq);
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

  async #restore({ snapshot, file, own, position }: RestoreLine): Promise<void> {
    if (this.#program.jsonState === null && this.#program.fileState === null) return;
    this.position = position;
    if (file !== undefined) await this.#restoreFile(file, own);
    else if (isSnapshotRecord(snapshot)) await this.#restoreJson(checkFormat(snapshot), own);
    else await this.#restoreJson({ calls: [], state: snapshot }, own);
    // The snapshot includes these calls, so they won't be delivered.
    for (const [seq, { key }] of this.#pendingCalls) {
      if (seq <= own) this.#settle(seq, key === null ? {} : this.#requests.outcome(key));
    }
  }

  async #restoreJson({ calls, state }: SnapshotRecord, own: number): Promise<void> {
    if (state === undefined) throw new Error("Other programs in this group use binary snapshots");
    if (this.#program.jsonState === null) {
      throw new Error("Other programs in this group use JSON snapshots, which need restore");
    }
    const { restore, initialState } = this.#program.jsonState;
    this.#requests = new RequestTable(calls);
    await restore(state === null ? JSON.parse(initialState.json) : state as State, own);
  }

  async #restoreFile(path: string, own: number): Promise<void> {
    const file = await open(path);
    try {
      const { record, length } = await readSnapshotRecord(file, path);
      if (record.state !== undefined || this.#program.fileState === null) {
        return await this.#restoreJson(record, own);
      }
      this.#requests = new RequestTable(record.calls);
      await this.#program.fileState.readSnapshot(readChunks(file, length), own);
    } finally {
      await file.close();
    }
  }

  async #sendSnapshot({ file }: SnapshotWantedLine): Promise<void> {
    const { jsonState, fileState } = this.#program;
    if (file !== undefined && fileState !== null) {
      return await this.#sendSnapshotFile(file, this.#encodeRecord(null), fileState.writeSnapshot);
    }
    if (jsonState === null) return;
    const state = encodeState(await jsonState.snapshot());
    if (state.lostValue !== null) throw createLossError(state.lostValue);
    this.#warnAboutState(state);
    if (file !== undefined) {
      return await this.#sendSnapshotFile(file, this.#encodeRecord(state.json), null);
    }
    // Programs without this client can read a bare state.
    const isBare = this.#requests.isEmpty &&
      !(state.json.includes(SNAPSHOT_KEY) && isSnapshotRecord(JSON.parse(state.json)));
    const snapshot = isBare ? state.json : this.#encodeRecord(state.json);
    this.#child.stdin.write(`{"snapshot":${snapshot}}\n`);
  }

  #encodeRecord(stateJson: string | null): string {
    const state = stateJson === null ? "" : `,"state":${stateJson}`;
    return `${SNAPSHOT_MAGIC}1,"calls":${JSON.stringify(this.#requests.rows())}${state}}`;
  }

  async #sendSnapshotFile(
    path: string,
    record: string,
    writeState: FileStateOptions["writeSnapshot"] | null,
  ): Promise<void> {
    const file = await open(path, "w");
    // Writes are chained, so that they keep their order and their errors if they aren't awaited.
    let written = writeAll(file, `${record}\n`);
    try {
      await written;
      await writeState?.((chunk) => written = written.then(() => writeAll(file, chunk)));
      await written;
    } finally {
      await file.close();
    }
    this.#child.stdin.write('{"snapshot-written":true}\n');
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

function toMessage({ sender, seq, self = false, text, base64, position }: DeliverLine): Message {
  const bytes = text === undefined
    ? Uint8Array.from(Buffer.from(base64!, "base64"))
    : new TextEncoder().encode(text);
  const message: Message = {
    type: "deliver",
    sender,
    seq,
    self,
    text: text ?? new TextDecoder().decode(bytes),
    bytes,
  };
  return position === undefined ? message : { ...message, position };
}

/** Converts any other line to an event with the same fields. An `error` line becomes a warning. */
function toEvent({ event, ...fields }: OtherLine): GroupEvent {
  return { type: event === "error" ? "warning" : event, ...fields } as GroupEvent;
}

// The rest of this file implements "Calls of the clients" in docs/PROTOCOL.md, as the Python and Go
// clients do.

const CALL_PREFIX = "\0mpcomm-call:";
const CALL_HEADER = new RegExp(`^${CALL_PREFIX}([ -~]{0,255})\0`);
const REQUEST_ID = /^[ -~]{1,255}$/;

/** All programs of a group must remember the same number of IDs, or their states diverge. */
const MAX_REQUEST_IDS = 100_000;

/** Beyond this total, the oldest results are dropped. Their IDs stay. */
const MAX_RESULT_BYTES = 16 * 2 ** 20;

const SNAPSHOT_KEY = "mpcomm-snapshot";
const SNAPSHOT_MAGIC = `{"${SNAPSHOT_KEY}":`;
const CHUNK_BYTES = 2 ** 20;

/** A request ID, and the digest of the request that it was used for. */
interface RequestKey {
  readonly id: string;
  readonly digest: string;
}

/** What became of a request. Without any field, it was applied with an unknown result. */
interface Outcome {
  readonly result?: unknown;
  readonly error?: string;
  readonly isIdReused?: true;
}

type RequestRow = readonly [id: string, digest: string, outcomeJson: string];

/** A snapshot with its request IDs. Without `state`, the state follows it in the file. */
interface SnapshotRecord {
  readonly [SNAPSHOT_KEY]?: unknown;
  readonly calls: readonly RequestRow[];
  readonly state?: unknown;
}

/** The latest request IDs, oldest first. It is part of the replicated state. */
class RequestTable {
  readonly #digests = new Map<string, string>();
  readonly #outcomes = new Map<string, string>();
  #outcomeBytes = 0;
  // These iterators follow the maps. A new one would have to skip all deleted entries first.
  readonly #oldestIds = this.#digests.keys();
  readonly #oldestOutcomeIds = this.#outcomes.keys();

  constructor(rows: readonly RequestRow[]) {
    for (const [id, digest, outcomeJson] of rows) this.add({ id, digest }, outcomeJson);
  }

  get isEmpty(): boolean {
    return this.#digests.size === 0;
  }

  has(id: string): boolean {
    return this.#digests.has(id);
  }

  add({ id, digest }: RequestKey, outcomeJson: string): void {
    this.#digests.set(id, digest);
    if (this.#digests.size > MAX_REQUEST_IDS) {
      const oldest = this.#oldestIds.next().value!;
      this.#digests.delete(oldest);
      this.#dropOutcome(oldest);
    }
    const length = Buffer.byteLength(outcomeJson);
    if (length === 0 || length > MAX_RESULT_BYTES) return;
    this.#outcomes.set(id, outcomeJson);
    this.#outcomeBytes += length;
    while (this.#outcomeBytes > MAX_RESULT_BYTES) {
      this.#dropOutcome(this.#oldestOutcomeIds.next().value!);
    }
  }

  outcome({ id, digest }: RequestKey): Outcome {
    if (this.has(id) && this.#digests.get(id) !== digest) return { isIdReused: true };
    return JSON.parse(this.#outcomes.get(id) ?? "{}");
  }

  rows(): RequestRow[] {
    return Array.from(this.#digests, ([id, digest]) => [id, digest, this.#outcomes.get(id) ?? ""]);
  }

  #dropOutcome(id: string): void {
    this.#outcomeBytes -= Buffer.byteLength(this.#outcomes.get(id) ?? "");
    this.#outcomes.delete(id);
  }
}

/**
 * Returns the line that multicasts a message. It gets an envelope if it has an ID, or if it would
 * be mistaken for one that has an envelope.
 */
function encodeMulticast(message: string | Uint8Array, id: string): string {
  const isText = typeof message === "string";
  if (!isText && !(message instanceof Uint8Array)) {
    throw new TypeError("A message must be a string or a Uint8Array");
  }
  const start = isText ? message : String.fromCharCode(...message.subarray(0, CALL_PREFIX.length));
  const header = id !== "" || start.startsWith(CALL_PREFIX) ? `${CALL_PREFIX}${id}\0` : "";
  const length = header.length + (isText ? Buffer.byteLength(message) : message.length);
  if (length > MAX_MESSAGE_BYTES) {
    throw new RangeError(`A message must not exceed ${MAX_MESSAGE_BYTES} bytes, got ${length}`);
  }
  const multicast = isText
    ? header + message
    : { base64: Buffer.concat([Buffer.from(header), message]).toString("base64") };
  return JSON.stringify({ multicast });
}

/** Returns the message without its envelope, and its request ID if it has one. */
function openEnvelope(
  message: Message,
): { readonly message: Message; readonly key: RequestKey | null } {
  // The header is ASCII, so it has the same length in the text and in the bytes. Decoding drops a
  // byte order mark, so the first byte must be checked as well.
  const header = message.bytes[0] === 0 ? CALL_HEADER.exec(message.text) : null;
  if (header === null) return { message, key: null };
  const text = message.text.slice(header[0].length);
  const bytes = message.bytes.slice(header[0].length);
  const key = header[1] ? { id: header[1], digest: digestOf(bytes) } : null;
  return { message: { ...message, text, bytes }, key };
}

function digestOf(request: string | Uint8Array): string {
  return createHash("sha256").update(request).digest("hex").slice(0, 16);
}

/** Returns the outcome as JSON, or an empty string if JSON would lose a part of it. */
function encodeOutcome({ result = null, error }: Outcome): string {
  if (error !== undefined) return JSON.stringify({ error });
  let problem: string;
  try {
    const { json, lostValue } = encodeState(result);
    if (lostValue === null) return `{"result":${json}}`;
    problem = `it contains ${lostValue.description}`;
  } catch (error) {
    problem = String(error);
  }
  process.stderr.write(
    `mpcomm: warning: the result of a call with an ID must be a JSON value: ${problem}\n`,
  );
  return "";
}

function resultOf(outcome: Outcome): unknown {
  if ("result" in outcome) return outcome.result;
  if (outcome.error !== undefined) throw new CallError(outcome.error);
  if (outcome.isIdReused) {
    throw new CallError("This ID was used for a different request", "id-reused");
  }
  throw new CallError("The request was applied, but its result is unknown", "result-unknown");
}

function isSnapshotRecord(snapshot: unknown): snapshot is SnapshotRecord {
  return typeof snapshot === "object" && snapshot !== null && SNAPSHOT_KEY in snapshot;
}

function checkFormat(record: SnapshotRecord): SnapshotRecord {
  const format = record[SNAPSHOT_KEY];
  if (format !== 1) {
    throw new Error(`The snapshot has format ${format}, but this client reads format 1`);
  }
  if (!Array.isArray(record.calls)) throw new Error("The snapshot has no list of calls");
  return record;
}

/** Reads the first line of a snapshot file. `length` is the offset of what follows it. */
async function readSnapshotRecord(
  file: FileHandle,
  path: string,
): Promise<{ readonly record: SnapshotRecord; readonly length: number }> {
  const parts: Buffer[] = [];
  for await (const chunk of readChunks(file, 0)) {
    if (
      parts.length === 0 && chunk.toString("latin1", 0, SNAPSHOT_MAGIC.length) !== SNAPSHOT_MAGIC
    ) {
      break;
    }
    const end = chunk.indexOf("\n");
    parts.push(end === -1 ? chunk : chunk.subarray(0, end));
    if (end === -1) continue;
    const line = Buffer.concat(parts);
    return { record: checkFormat(JSON.parse(line.toString())), length: line.length + 1 };
  }
  throw new Error(`${path} wasn't written by an mpcomm client`);
}

async function* readChunks(file: FileHandle, offset: number): AsyncGenerator<Buffer> {
  for (;;) {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const { bytesRead } = await file.read(chunk, 0, CHUNK_BYTES, offset);
    if (bytesRead === 0) return;
    offset += bytesRead;
    yield chunk.subarray(0, bytesRead);
  }
}

async function writeAll(file: FileHandle, chunk: Uint8Array | string): Promise<void> {
  let bytes = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
  while (bytes.length > 0) bytes = bytes.subarray((await file.write(bytes)).bytesWritten);
}
