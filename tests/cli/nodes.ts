/**
 * Programs that run in a folder: in the test's process, or as real processes if the test kills,
 * stops or checks them.
 */

import assert from "node:assert/strict";
import { freePorts } from "../free_ports.ts";
import { type PrintedEvent, type Program, RunningProcess, type StartOptions } from "./processes.ts";
import { startHere, startUnread } from "./run_here.ts";

/** The programs and the folder last until the end of the test. */
export class Programs implements AsyncDisposable {
  readonly folder = Deno.makeTempDirSync({ prefix: "mpcomm-programs-" });
  readonly #here: Program[] = [];
  readonly #processes: RunningProcess[] = [];
  readonly #ends: (() => Promise<void>)[] = [];

  /** Starts one in the test's own process. */
  run(args: readonly string[]): Program {
    const program = startHere(args);
    this.#here.push(program);
    return program;
  }

  /** Starts one in the test's own process, whose output isn't read until `isRead` resolves. */
  runUnread(args: readonly string[], isRead: Promise<void>): Program {
    const program = startUnread(args, isRead);
    this.#here.push(program);
    return program;
  }

  /** Starts one as a real process. */
  runProcess(args: readonly string[], options?: StartOptions): RunningProcess {
    const process = RunningProcess.start(args, options);
    this.#processes.push(process);
    return process;
  }

  /** Registers an action for when all have exited. */
  defer(end: () => Promise<void>): void {
    this.#ends.push(end);
  }

  /**
   * Stops the programs that leave gracefully first, one by one, so that others are still there to
   * notice.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const program of this.#here) await program.stop();
    await Promise.all(this.#processes.map((process) => process[Symbol.asyncDispose]()));
    for (const end of this.#ends) await end();
    await Deno.remove(this.folder, { recursive: true });
  }
}

/** Nodes that find each other by a file with their names and addresses. */
export abstract class Nodes extends Programs {
  readonly file: string;
  readonly names: readonly string[];
  /** The nodes' addresses, in file order. */
  readonly addresses: readonly string[];

  /** Writes the file, by default with free ports of this machine. Starts no process. */
  constructor(
    names: readonly string[],
    addresses = freePorts(names.length).map((port) => `127.0.0.1:${port}`),
  ) {
    super();
    this.file = `${this.folder}/machines.txt`;
    this.names = names;
    this.addresses = addresses;
    Deno.writeTextFileSync(this.file, names.map((name, i) => `${name} ${addresses[i]}\n`).join(""));
  }

  /** The arguments that make a program a node. */
  abstract words(name: string, ...more: string[]): string[];

  /** The default options of the nodes. */
  protected abstract readonly defaults: readonly string[];

  /** The options with which a node finds the others. */
  protected abstract joining(i: number): string[];

  /** Resolves when each of these, which are all that run, knows all others. */
  abstract meet(nodes: readonly Program[]): Promise<void>;

  /** Starts a node. */
  start(name: string, ...more: string[]): Program {
    return this.run(this.words(name, ...this.defaults, ...more));
  }

  /** Starts a node that is a process. */
  startProcess(name: string, ...more: string[]): RunningProcess {
    return this.runProcess(this.words(name, ...this.defaults, ...more));
  }

  /** Starts all nodes, and waits until they know each other. */
  async startAll(): Promise<Program[]> {
    const nodes = this.names.map((name, i) => this.start(name, ...this.joining(i)));
    await this.meet(nodes);
    return nodes;
  }

  /** The same with processes. */
  async startProcesses(): Promise<RunningProcess[]> {
    const nodes = this.names.map((name, i) => this.startProcess(name, ...this.joining(i)));
    await this.meet(nodes);
    return nodes;
  }

  /** The same with a process as the first node. */
  async startWithProcess(): Promise<[RunningProcess, ...Program[]]> {
    const process = this.startProcess(this.names[0]!, ...this.joining(0));
    const nodes = this.names.slice(1).map((name, i) => this.start(name, ...this.joining(i + 1)));
    await this.meet([process, ...nodes]);
    return [process, ...nodes];
  }
}

/** The events that answer a command. */
const KINDS = ["ok", "error"] as const;

/** Sends a command and returns its single answer. */
export async function ask(program: Program, command: string): Promise<PrintedEvent> {
  const seen = KINDS.map((kind) => program.events(kind).length);
  const fresh = () => KINDS.flatMap((kind, i) => program.events(kind).slice(seen[i]));
  await program.type(`${command}\n`);
  await program.prints(() => fresh().length > 0);
  const [answer, ...others] = fresh();
  assert.deepEqual(others, [], `${command} is answered once`);
  assert.equal(answer!.command, command.split(" ")[0]);
  return answer!;
}
