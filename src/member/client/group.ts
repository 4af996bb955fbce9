/**
 * Takes part in a group: all its members read the same messages in the same order. So they have the same
 * state, and those that crash get it again when they come back.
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
 * The member is a process of its own, `mpcomm member`, so it answers the others while this program is
 * busy.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";

/** How to take part in a group; `mpcomm member --help` says more. */
export type GroupOptions<State> = MemberOptions & (StateOptions<State> | NoStateOptions);

interface MemberOptions {
  /** The address of the group manager, where members find each other, such as `127.0.0.1:5678`. */
  readonly manager?: string;
  /** The group's name, the same for all its members. */
  readonly group?: string;
  /** Instead of a manager: the path of a file with the names and UDP addresses of all members. */
  readonly members?: string;
  /** This member's name, unique in the group. It needs one only if there is a file of members. */
  readonly name?: string;
  /** The order of messages, the same for all members.
   *
   * @default {"lamport"} */
  readonly order?: "lamport" | "sequencer" | "causal" | "fifo";
  /** How long a member may be silent before the others remove it from the group.
   *
   * @default {"1s"} */
  readonly failureTimeout?: string;
  /** An alias of `failureTimeout`, which takes precedence. */
  readonly patience?: string;
  /** The UDP address where this member receives. */
  readonly listen?: string;
  /** The UDP address where others reach it, if that is another one. */
  readonly advertise?: string;
  /** When this member may start the group with an empty state: `always`; `first`, unless the group is
   * known to have run before; or `never`. Otherwise it fails before anything is delivered.
   *
   * @default {"always"} */
  readonly bootstrap?: "always" | "first" | "never";
  /** Declares an unreachable earlier process of this name dead, instead of waiting for it. If that
   * process is alive, the group can split.
   *
   * @default {false} */
  readonly replace?: boolean;
  /** The path of the group's secret: only those who have it can take part. */
  readonly secretFile?: string;
  /** The path of the mpcomm to start; by default the one that this module came with. */
  readonly executable?: string;
}

/** For programs with a state that consists of what was delivered. Both functions are called between two
 * events, when the program asks for the next one. */
interface StateOptions<State> {
  /** Returns the state as a JSON value. It is for joiners, so that they needn't get all earlier
   * messages.
   *
   * Every result is checked. What JSON would lose, such as a `Set` or `NaN`, throws a `TypeError` in
   * the loop over the events. What only changes its type, such as a `Date`, causes one `warning`. */
  readonly snapshot: () => State | Promise<State>;
  /** Takes over a state that `snapshot` has returned, in this program or another one.
   *
   * @param own How many messages of this program are in it: they won't be delivered. */
  readonly restore: (state: State, own: number) => unknown;
  readonly fromNowOn?: false;
}

/** For programs without one. */
interface NoStateOptions {
  /** Get only what is multicast after this member has come. */
  readonly fromNowOn: true;
}

/** Where a member's state comes from: `joined`, from a running group; `first`, it is empty, and no
 * earlier run of the group is known; `after-loss`, it is empty, although the group has run before. */
export type GroupStart = "joined" | "first" | "after-loss";

/** Why a member waits. Later versions may have more reasons. */
export type WaitReason = "unreachable" | "name-conflict" | "outdated" | "admission";

/** What happens in a group. Later versions may have more types. */
export type GroupEvent =
  /** A message, in the same place for all members, its sender included. */
  | {
    readonly type: "deliver";
    /** The name of the member that has sent it. */
    readonly sender: string;
    /** Its number among the messages of that member, from 1. */
    readonly seq: number;
    /** Whether this program has sent it: then `seq` is what `multicast` returned. */
    readonly self: boolean;
    /** What it says, as text and as bytes. */
    readonly text: string;
    readonly bytes: Uint8Array;
  }
  /** These are the members from here on. Whoever has departed said so (`left`), has crashed (`ended`), or
   * couldn't be reached (`silent`). */
  | {
    readonly type: "view";
    readonly number: number;
    readonly members: readonly string[];
    readonly joined: readonly string[];
    readonly departed: readonly { readonly name: string; readonly why: string }[];
  }
  /** This program is in the group and has caught up. It comes again after each `cut-off`. */
  | { readonly type: "ready"; readonly start: GroupStart }
  /** Too many can't be reached: nothing is delivered until the next view. */
  | { readonly type: "cut-off"; readonly from: readonly string[]; readonly reason: WaitReason }
  /** This program isn't in the group, because these may be and don't answer. Those in `answered` do. */
  | {
    readonly type: "waiting";
    readonly for: readonly string[];
    readonly answered?: readonly string[];
    readonly reason: WaitReason;
  }
  /** Something is wrong that people should know of. */
  | { readonly type: "warning"; readonly reason: string };

/** This program's place in a group, and all that happens there, for one `for await` at a time.
 *
 * Read it as long as you are in the group: the others wait for a program that doesn't. The loop ends when
 * this member has left, and throws an `Error` if it can't go on. */
export interface Group extends AsyncIterable<GroupEvent>, AsyncDisposable {
  /** This member's name. */
  readonly name: string;
  /** Whether the loop has reached a `ready` event, and the member hasn't been cut off or begun to leave
   * since. */
  readonly isReady: boolean;
  /** Sends a message of up to 1,000,000 bytes to all members, and returns its number, the `seq` of its
   * delivery: only then has it taken effect. If too much is waiting to be sent, this waits, too. */
  multicast(message: string | Uint8Array): Promise<number>;
  /** Leaves the group once everything sent before is delivered. Rejects if a message stays undelivered,
   * or if the only copy of the state couldn't be handed to a joiner. */
  leave(): Promise<void>;
}

/** Joins a group, or begins it.
 *
 * Throws an `Error` in one line if an option is wrong. If the manager can't be reached, the member warns on
 * stderr and keeps trying; without `listen`, this waits for it. */
export async function joinGroup<State>(options: GroupOptions<State>): Promise<Group> {
  const { executable, fromNowOn, replace, ...others } = Object(options) as GroupOptions<State>;
  const { snapshot, restore, patience, ...named } = others as
    & Partial<StateOptions<State>>
    & MemberOptions;
  const hasState = snapshot !== undefined && restore !== undefined;
  if (!hasState && !fromNowOn) {
    throw new TypeError("joinGroup needs snapshot and restore, or fromNowOn: true");
  }
  const state = hasState ? { snapshot, restore, first: firstJsonOf(await snapshot()) } : null;
  const failureTimeout = named.failureTimeout ?? patience;
  const args = Object.entries({ ...named, failureTimeout }).flatMap(([name, value]) => {
    const option = NAMED[name as keyof typeof NAMED];
    if (option === undefined) throw new TypeError(`joinGroup has no option ${name}`);
    return value === undefined ? [] : [option, String(value)];
  });
  if (fromNowOn) args.push("--from-now-on");
  if (replace) args.push("--replace");
  const [command, ...words] = programCommand(executable);
  const child = spawn(command, [...words, "member", "--quiet", ...args], {
    env: memberVariables(),
  });
  return await new Member(child, state).begin();
}

/** How `mpcomm member` calls the options that it takes as they are. */
const NAMED: Readonly<
  Record<Exclude<keyof MemberOptions, "executable" | "replace" | "patience">, string>
> = {
  manager: "--manager",
  group: "--group",
  members: "--members",
  name: "--name",
  order: "--order",
  // Older executables don't accept --failure-timeout.
  failureTimeout: "--patience",
  listen: "--listen",
  advertise: "--advertise",
  bootstrap: "--bootstrap",
  secretFile: "--secret-file",
};

/** A value in a state that doesn't survive JSON unchanged. */
interface Flaw {
  /** Such as `an instance of Set` or `NaN`. */
  readonly what: string;
  /** Such as `state.jobs[0].workers`. */
  readonly path: string;
}

/** A state as JSON, and the first flaw of each kind in it. */
interface StateJson {
  readonly json: string;
  /** A value that can't be recovered from the JSON. */
  loss: Flaw | null;
  /** A loss of the whole content of a `Map`, a `Set` or a typed array. */
  collection: Flaw | null;
  /** A value that is in the JSON with another type. */
  change: Flaw | null;
}

/** The initial state. It is never sent, so a placeholder such as `Infinity` only causes a warning. An
 * empty `Map` is refused now, since it would lose its entries later. */
function firstJsonOf(state: unknown): StateJson {
  const result = jsonOf(state);
  if (result.collection !== null) throw lossError(result.collection);
  return result;
}

function lossError({ what, path }: Flaw): TypeError {
  return new TypeError(`snapshot must return a JSON value, but ${path} is ${what}`);
}

/** Encodes a state and checks every value in it. A second pass costs less than a replacer function
 * would, and `JSON.stringify` has by then thrown at any cycle or `BigInt`. */
function jsonOf(state: unknown): StateJson {
  const json = JSON.stringify(state);
  if (json === undefined) throw new TypeError("snapshot must return something that JSON can say");
  const result: StateJson = { json, loss: null, collection: null, change: null };
  const keys: (string | number)[] = [];

  function note(kind: "loss" | "collection" | "change", what: string): void {
    if (result[kind] !== null) return;
    const steps = keys.map((key) => typeof key === "number" ? `[${key}]` : `.${key}`);
    result[kind] = { what, path: `state${steps.join("")}` };
  }

  function visitChild(key: string | number, value: unknown): void {
    if (typeof value === "string" || Number.isFinite(value)) return;
    keys.push(key);
    visit(value);
    keys.pop();
  }

  function visit(value: unknown): void {
    const toJSON = (value as { readonly toJSON?: unknown } | null | undefined)?.toJSON;
    if (typeof toJSON !== "function") return visitValue(value);
    // A program's own `toJSON` says what it wants saved; that of a `Date` is easily overlooked.
    if (isBuiltIn(value)) note("change", describe(value));
    visitValue(toJSON.call(value, String(keys.at(-1) ?? "")));
  }

  function visitValue(value: unknown): void {
    if (value === null || typeof value === "string" || typeof value === "boolean") return;
    if (Number.isFinite(value)) return;
    // A property that is left out reads as undefined again; an element becomes null.
    if (value === undefined) {
      return note(typeof keys.at(-1) === "string" ? "change" : "loss", "undefined");
    }
    if (Array.isArray(value)) {
      for (let i = 0; i < value.length; i++) visitChild(i, value[i]);
      return;
    }
    if (value instanceof Map || value instanceof Set || ArrayBuffer.isView(value)) {
      note("collection", describe(value));
    }
    if (typeof value !== "object") return note("loss", describe(value));
    const prototype = Object.getPrototypeOf(value);
    if (prototype !== Object.prototype && prototype !== null) {
      if (isBuiltIn(value)) return note("loss", describe(value));
      note("change", describe(value));
    }
    for (const key of Object.keys(value)) visitChild(key, value[key as keyof typeof value]);
  }

  visit(state);
  return result;
}

/** Whether it keeps its content elsewhere than in properties, as `Set`, `Date` and `RegExp` do. */
function isBuiltIn(value: unknown): boolean {
  return typeof value === "object" && Object.prototype.toString.call(value) !== "[object Object]";
}

function describe(value: unknown): string {
  if (typeof value === "number") return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  return `an instance of ${value?.constructor?.name || "a class"}`;
}

/** The words that start mpcomm: `executable`, or the program that this module belongs to. */
function programCommand(executable?: string): [command: string, ...args: string[]] {
  const path = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));
  if (executable !== undefined) return [executable];
  // In the npm package, where this is JavaScript, the command lies beside it.
  if (import.meta.url.endsWith(".js")) return [path("mpcomm")];
  const words = [
    "run",
    "--quiet",
    "--allow-all",
    "--config",
    path("../../../deno.json"),
  ];
  return [process.execPath, ...words, path("../../../main.ts")];
}

/** The variables that would change the Deno that runs the member, as in
 * `core/host/runtime_variables.ts`. The source tree needs DENO_DIR for its packages. */
const RUNTIME_VARIABLE = /^(?:(?:DENO|NODE|OTEL)_.*|COMPLETE|SSLKEYLOGFILE)$/;

function memberVariables(): NodeJS.ProcessEnv {
  const isKept = (name: string) => name === "DENO_DIR" || !RUNTIME_VARIABLE.test(name);
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => isKept(name)));
}

/** A state, and the one that the program had when it joined, as JSON. */
interface ProgramState<State> extends Pick<StateOptions<State>, "snapshot" | "restore"> {
  readonly first: StateJson;
}

/** What `mpcomm member` says: see docs/programs.md. */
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

/** What the program wants to send. */
interface Request {
  readonly line: string;
  readonly resolve: (seq: number) => void;
  readonly reject: (reason: Error) => void;
}

const MESSAGE_BYTES_MAX = 1_000_000;

/** So much is read ahead of the program, in characters; more if it waits for what comes behind that. */
const AHEAD = 2 ** 20;

/** The same until the program is ready: the member reports readiness once the catch-up has been read. */
const AHEAD_UNREADY = 2 ** 16;

const HAS_LEFT = "This member has left the group";

class Member<State> implements Group {
  name = "";
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #state: ProgramState<State> | null;
  /** What the program reads, from `#next` on; and what has come since it began with that. */
  #lines: Line[] = [];
  #next = 0;
  #later: Line[] = [];
  #laterLength = 0;
  #unfinishedLine = "";
  /** Lets the program look again. */
  #wake = () => {};
  /** What it wants to send, in its order. */
  readonly #requests = new Set<Request>();
  #sent = 0;
  #isPaused = false;
  /** Whether it sends nothing more. */
  #isLeaving = false;
  #hasLeft = false;
  #isReady = false;
  #hasWarnedOfState = false;
  /** Whether nothing more comes. */
  #isOver = false;
  #failure: Error | null = null;
  /** Whether the program knows of the failure. */
  #isTold = false;

  constructor(child: ChildProcessWithoutNullStreams, state: ProgramState<State> | null) {
    this.#child = child;
    this.#state = state;
    let complaint = "";
    let unfinished = "";
    child.on("error", ({ message }) => complaint = `Can't start mpcomm: ${message}`);
    child.on("close", (code, signal) => {
      const reason = (complaint + unfinished).trim();
      this.#end(reason || `mpcomm member has ended: ${signal ?? `exit code ${code}`}`);
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      const lines = (unfinished + text).split("\n");
      unfinished = lines.pop()!;
      for (const line of lines) {
        // Warnings are for those who run this program.
        if (line.includes(" warning: ")) process.stderr.write(`${line}\n`);
        else complaint += `${line}\n`;
      }
    });
    child.stdout.setEncoding("utf8").on("data", (text: string) => this.#receive(text));
    child.stdin.on("drain", () => this.#send());
    child.stdin.on("error", () => {}); // It has ended, which "close" tells.
    if (state !== null) this.#warnOfState(state.first);
  }

  get isReady(): boolean {
    return this.#isReady && !this.#isLeaving;
  }

  /** Waits until it looks for its group. */
  async begin(): Promise<this> {
    while (this.name === "" && !this.#isOver) await this.#news();
    this.#throwFailure();
    return this;
  }

  async multicast(message: string | Uint8Array): Promise<number> {
    const isText = typeof message === "string";
    if (!isText && !(message instanceof Uint8Array)) {
      throw new TypeError("A message is a string or a Uint8Array");
    }
    const length = isText ? Buffer.byteLength(message) : message.length;
    if (length > MESSAGE_BYTES_MAX) {
      throw new RangeError(`A message has at most ${MESSAGE_BYTES_MAX} bytes, not ${length}`);
    }
    const multicast = isText ? message : { base64: Buffer.from(message).toString("base64") };
    if (this.#isLeaving) throw this.#failure ?? new Error(HAS_LEFT);
    return await new Promise((resolve, reject) => {
      this.#requests.add({ line: JSON.stringify({ multicast }), resolve, reject });
      this.#send();
    });
  }

  async leave(): Promise<void> {
    const wasTold = this.#isTold;
    this.#isLeaving = true;
    this.#send();
    this.#child.stdin.end();
    this.#child.stdout.resume();
    if (!this.#isOver) await new Promise((resolve) => this.#child.once("close", resolve));
    if (!wasTold) this.#throwFailure();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<GroupEvent> {
    for (;;) {
      while (this.#next < this.#lines.length) {
        const line = this.#lines[this.#next]!;
        // If one of these two throws, the next loop tries it again: the program can't go on without.
        if (line.event === "restore") await this.#restore(line);
        else if (line.event === "snapshot-wanted") await this.#giveSnapshot();
        else if (line.event === "ready") this.#isReady = true;
        else if (line.event === "cut-off") this.#isReady = false;
        this.#next++;
        if (line.event === "deliver") yield deliveryOf(line);
        else if (line.event !== "restore" && line.event !== "snapshot-wanted") yield eventOf(line);
      }
      this.#lines = this.#later;
      this.#next = 0;
      this.#later = [];
      this.#laterLength = 0;
      this.#child.stdout.resume();
      if (this.#lines.length > 0) continue;
      this.#throwFailure();
      if (this.#isOver) return;
      await this.#news();
    }
  }

  #news(): Promise<void> {
    return new Promise((resolve) => this.#wake = resolve);
  }

  #throwFailure(): void {
    if (this.#failure === null) return;
    this.#isTold = true;
    throw this.#failure;
  }

  #receive(text: string): void {
    const lines = text.split("\n");
    lines[0] = this.#unfinishedLine + lines[0];
    this.#unfinishedLine = lines.pop()!;
    try {
      for (const line of lines) this.#hear(JSON.parse(line));
    } catch {
      this.#end("The program that was started isn't mpcomm");
      this.#child.kill();
    }
    this.#laterLength += text.length;
    const isWaiting = this.#requests.size > 0 || this.#isLeaving;
    const isAhead = this.#laterLength > (this.#isReady ? AHEAD : AHEAD_UNREADY);
    if (isAhead && !isWaiting) this.#child.stdout.pause();
    this.#wake();
  }

  #hear(line: Line): void {
    if (line.event === "listening") this.name = line.name;
    else if (line.event === "left") this.#isLeaving = this.#hasLeft = true;
    else if (line.event === "pause") this.#isPaused = true;
    else if (line.event === "resume") {
      this.#isPaused = false;
      this.#send();
    } else this.#later.push(line);
  }

  /** Sends what the program wants to send, as far as there is room. */
  #send(): void {
    const { stdin, stdout } = this.#child;
    for (const request of this.#requests) {
      if (!this.#isLeaving && (this.#isPaused || stdin.writableNeedDrain)) {
        stdout.resume(); // Room is announced there.
        return;
      }
      this.#requests.delete(request);
      if (stdin.writableCorked === 0) {
        stdin.cork(); // What is sent at once goes together.
        process.nextTick(() => stdin.uncork());
      }
      stdin.write(`${request.line}\n`);
      request.resolve(++this.#sent);
    }
  }

  async #restore({ snapshot, own }: RestoreLine): Promise<void> {
    if (this.#state === null) return;
    const { restore, first } = this.#state;
    if (snapshot === undefined) throw new Error("Other programs of this group have a binary state");
    await restore(snapshot === null ? JSON.parse(first.json) : snapshot as State, own);
  }

  async #giveSnapshot(): Promise<void> {
    if (this.#state === null) return;
    const state = jsonOf(await this.#state.snapshot());
    if (state.loss !== null) throw lossError(state.loss);
    this.#warnOfState(state);
    this.#child.stdin.write(`{"snapshot":${state.json}}\n`);
  }

  /** Warns once: the program's `restore` may well convert such values back. */
  #warnOfState({ loss, change }: StateJson): void {
    const flaw = loss ?? change;
    if (flaw === null || this.#hasWarnedOfState) return;
    this.#hasWarnedOfState = true;
    const reason = `the snapshot has ${flaw.what} at ${flaw.path}, which JSON doesn't preserve: ` +
      "restore will get something else";
    process.stderr.write(`mpcomm: warning: ${reason}\n`);
    this.#later.push({ event: "warning", reason });
  }

  #end(reason: string): void {
    if (!this.#hasLeft) this.#failure ??= new Error(reason);
    for (const { reject } of this.#requests) reject(this.#failure ?? new Error(HAS_LEFT));
    this.#isOver = true;
    this.#isLeaving = true;
    this.#wake();
  }
}

function deliveryOf({ sender, seq, self = false, text, base64 }: DeliverLine): GroupEvent {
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

/** All other lines have the fields of their event. */
function eventOf({ event, ...fields }: OtherLine): GroupEvent {
  return { type: event === "error" ? "warning" : event, ...fields } as GroupEvent;
}
