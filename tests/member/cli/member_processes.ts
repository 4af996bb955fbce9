/** Real `mpcomm member` processes, and the operator's commands for them. */

import assert from "node:assert/strict";
import {
  type Ending,
  type PrintedEvent,
  RunningProcess,
  runToEnd,
  type StartOptions,
} from "../../cli/processes.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { poll } from "../../waiter.ts";

/** A member's row in the event of `member status`. */
export interface StatusRow {
  readonly name: string;
  readonly state: string;
  readonly position: number | null;
  readonly sequencer?: string;
  readonly waitingFor: readonly string[];
  readonly reason: string | null;
}

/** The result of `member status`. */
export interface Status {
  readonly code: number;
  readonly health: string;
  readonly waitingFor: readonly string[];
  readonly members: readonly StatusRow[];
  readonly slow?: readonly string[];
  readonly replicas?: readonly { readonly state: string }[];
  readonly roster?: readonly { readonly name: string; readonly voter: boolean }[];
}

/** The processes of one test, which are killed at its end. */
export class Members implements AsyncDisposable {
  readonly #started: RunningProcess[] = [];
  readonly #stateHome = new TemporaryFolder();
  #group: readonly string[];
  #isOver = false;

  /** @param group The options that name the group. */
  constructor(group: readonly string[] = []) {
    this.#group = group;
  }

  /** Starts a manager, which all later members and commands use. */
  async startManager(host: string, options: StartOptions = {}): Promise<RunningProcess> {
    const manager = RunningProcess.start(["manager", "--listen", `${host}:0`, "--json"], options);
    this.#started.push(manager);
    const { address } = await manager.event("listening");
    this.#group = ["--manager", String(address), "--group", "g", ...this.#group];
    return manager;
  }

  /** Starts a member whose program sends nothing by itself. */
  start(name: string, words: readonly string[] = [], options: StartOptions = {}): RunningProcess {
    const args = ["member", ...this.#group, "--name", name, ...words];
    const env = { XDG_STATE_HOME: `${this.#stateHome}`, ...options.env };
    const member = RunningProcess.start(args, { ...options, env });
    this.#started.push(member);
    return member;
  }

  /** Runs `member status`. */
  async status(options: StartOptions = {}): Promise<Status> {
    const { code, events, stderr } = await this.run("status", ["--json"], options);
    const event = events.find(({ event }) => event === "status");
    assert.ok(event !== undefined, stderr);
    return { ...event, code } as unknown as Status;
  }

  /** Repeats `member status` until it satisfies the test. */
  untilStatus(test: (status: Status) => boolean, options: StartOptions = {}): Promise<Status> {
    let last: Status | undefined;
    return poll(() => `such status: ${JSON.stringify(last)}`, async () => {
      last = await this.status(options);
      return (test(last) || this.#isOver) && last;
    });
  }

  /** Runs an operator's command. */
  run(verb: string, words: readonly string[], options: StartOptions = {}): Promise<Ending> {
    return runToEnd(this.commandLine(verb, words), options);
  }

  /** The arguments of an operator's command. */
  commandLine(verb: string, words: readonly string[]): string[] {
    return ["member", verb, ...words, ...this.#group];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#started.map(crash));
    this.#stateHome[Symbol.dispose]();
  }
}

/** Kills a process with SIGKILL. */
export async function crash(process: RunningProcess): Promise<void> {
  process.kill("SIGKILL");
  await process.end();
}

/** Resolves when the member's latest view has exactly these names, given as one letter each. */
export async function untilView(member: RunningProcess, names: string): Promise<void> {
  const namesIn = (view?: PrintedEvent) => (view?.members as string[] | undefined)?.toSorted();
  await member.prints(() => namesIn(member.events("view").at(-1))?.join("") === names);
}

/** Multicasts a text without waiting for it. */
export function send(member: RunningProcess, text: string): Promise<void> {
  return member.type(`${JSON.stringify({ multicast: text })}\n`);
}

/** Resolves when the member has delivered the text. */
export async function untilDelivered(member: RunningProcess, text: string): Promise<void> {
  await member.event("deliver", (event) => event.text === text);
}

/** Multicasts a text, and resolves when the member has delivered it. */
export async function put(member: RunningProcess, text: string): Promise<void> {
  await send(member, text);
  await untilDelivered(member, text);
}

/** The texts that the member has delivered. */
export function delivered(member: RunningProcess): unknown[] {
  return member.events("deliver").map(({ text }) => text);
}
