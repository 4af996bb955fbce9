/**
 * A coordinator and participants for a test. They run in the test's own process, unless the test
 * needs to kill, stop or inspect them as processes.
 */

import assert from "node:assert/strict";
import { type Address, formatAddress } from "../../../src/base/address.ts";
import { Authenticator } from "../../../src/net/authenticator.ts";
import { cipherFromSecretLine, readSecretLine } from "../../../src/net/secret_file.ts";
import { CoordinatorClient } from "../../../src/persistent/host/coordinator_client.ts";
import type { Request } from "../../../src/persistent/protocol/messages.ts";
import type { CoordinatorStatus } from "../../../src/persistent/wire/persistent_messages.ts";
import { ask, Programs } from "../../cli/nodes.ts";
import { type PrintedEvent, type Program, RunningProcess } from "../../cli/processes.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { ownAuthenticator } from "../../own_secret.ts";
import { BOUND_MS, poll } from "../../waiter.ts";

/** A line of a participant's log. */
export interface LoggedMessage {
  readonly seq: number;
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly sender: string;
  readonly text: string;
}

/** A request without its ID. */
export type RequestFields = Request extends infer R ? R extends Request ? Omit<R, "request"> : never
  : never;

/** A persistent multicast on this machine. */
export class PersistentGroup extends Programs {
  /** The coordinator's address. */
  readonly address: Address = { host: "127.0.0.1", port: freePort() };
  /** The addresses of all coordinators. */
  readonly addresses: readonly Address[] = [this.address];
  /** The value of `--secret-file`; null for the default. */
  secretFile: string | null = null;
  readonly #tdSeconds: number;
  #authenticator = ownAuthenticator();
  #coordinator!: Program;

  /** Starts a coordinator with an empty store. */
  static async start(tdSeconds = 3600): Promise<PersistentGroup> {
    return await new PersistentGroup(tdSeconds).#begin(startHere);
  }

  /** Like `start`, with a coordinator that can be killed. */
  static async startWithProcess(tdSeconds = 3600): Promise<PersistentGroup> {
    return await new PersistentGroup(tdSeconds).#begin(RunningProcess.start);
  }

  /** Like `start`, without encryption, so that a test can read and write the wire format. */
  static async startOpen(start = startHere, tdSeconds = 3600): Promise<PersistentGroup> {
    const group = new PersistentGroup(tdSeconds);
    group.makeOpen();
    return await group.#begin(start);
  }

  /** Like `start`, with a secret file of its own. */
  static async startClosed(): Promise<PersistentGroup> {
    const group = new PersistentGroup(3600);
    await group.makeSecret();
    return await group.#begin(RunningProcess.start);
  }

  protected constructor(tdSeconds: number) {
    super();
    this.#tdSeconds = tdSeconds;
    // The participants disconnect from it.
    this.defer(async () => await this.#coordinator?.[Symbol.asyncDispose]());
  }

  /** Opens the group for all processes that start from now on. */
  makeOpen(): void {
    this.secretFile = "none";
    this.#authenticator = new Authenticator();
  }

  /** Gives the group its own secret file, for all processes that start from now on. */
  async makeSecret(): Promise<void> {
    this.secretFile = `${this.folder}/group.key`;
    const { stdout } = await runHere(["secret"]);
    await Deno.writeTextFile(this.secretFile, stdout, { mode: 0o600 });
    const cipher = cipherFromSecretLine(await readSecretLine(this.secretFile));
    this.#authenticator = new Authenticator(cipher, ({ reason }) => assert.fail(reason));
  }

  /** The coordinator that runs, or ran last. */
  get coordinator(): Program {
    return this.#coordinator;
  }

  /** The coordinator's address, or those of all, as it is written. */
  get place(): string {
    return this.addresses.map(formatAddress).join(",");
  }

  /** Kills the coordinator's process. */
  async killCoordinator(): Promise<void> {
    assert.ok(this.#coordinator instanceof RunningProcess, "only a process can be killed");
    this.#coordinator.kill("SIGKILL");
    await this.#coordinator.end();
  }

  /** Starts the coordinator's process again, at the same address and with the same store. */
  async restartCoordinator(): Promise<void> {
    await this.#begin(RunningProcess.start);
  }

  /**
   * Returns the arguments that start a participant. Its log is named after its ID unless `args`
   * override that.
   */
  words(id: string, ...args: string[]): string[] {
    const log = args.includes("--log") ? [] : ["--log", this.logPath(id)];
    return ["participant", "--id", id, "--coordinator", this.place, ...log, ...this.key, ...args];
  }

  /** Starts a participant. */
  start(id: string, ...args: string[]): Program {
    return this.run(this.words(id, "--json", ...args));
  }

  /** Starts a participant as a separate process. */
  startProcess(id: string, ...args: string[]): RunningProcess {
    return this.runProcess(this.words(id, "--json", ...args));
  }

  /** Starts participants that register, and waits until they are connected. */
  async startAll(...ids: string[]): Promise<Program[]> {
    return await registered(ids.map((id) => this.start(id, "--exec", "register")));
  }

  /** The same with processes. */
  async startProcesses(...ids: string[]): Promise<RunningProcess[]> {
    return await registered(ids.map((id) => this.startProcess(id, "--exec", "register")));
  }

  /** Returns the path of a participant's log. */
  logPath(id: string): string {
    return `${this.folder}/${id}.log`;
  }

  /** Returns the contents of a participant's log. */
  log(id: string): LoggedMessage[] {
    return Deno.readTextFileSync(this.logPath(id)).split("\n").slice(0, -1)
      .filter((line) => !line.startsWith("#"))
      .map((line) => {
        const [seq, time, sender, text] = line.split("\t");
        return { seq: Number(seq), at: Date.parse(time!), sender: sender!, text: text! };
      });
  }

  /** The texts in a participant's log. */
  texts(id: string): string[] {
    return this.log(id).map(({ text }) => text);
  }

  /** Returns the coordinator's status. */
  async status(): Promise<CoordinatorStatus> {
    return await new CoordinatorClient(this.addresses, this.#authenticator).status({
      timeoutMs: BOUND_MS,
    });
  }

  /**
   * Resolves when the coordinator's status satisfies a condition. This polls, so for a long wait,
   * first wait for the participants' output.
   */
  async settled(holds: (status: CoordinatorStatus) => boolean): Promise<CoordinatorStatus> {
    let status: CoordinatorStatus | undefined;
    return await poll(
      () => `such status: ${JSON.stringify(status)}`,
      async () => holds(status = await this.status()) && status,
    );
  }

  /** Resolves when all these have acknowledged everything. */
  async caughtUp(...ids: string[]): Promise<void> {
    await this.settled(({ members }) =>
      ids.every((id) => members.some((one) => one.id === id && one.connected && one.backlog === 0))
    );
  }

  protected get key(): string[] {
    return this.secretFile === null ? [] : ["--secret-file", this.secretFile];
  }

  /** Starts the coordinator. */
  async #begin(start: (args: readonly string[]) => Program): Promise<this> {
    this.#coordinator = start([
      "coordinator",
      "--listen",
      this.place,
      "--td",
      String(this.#tdSeconds),
      "--store",
      `${this.folder}/messages.db`,
      "--json",
      "--quiet",
      ...this.key,
    ]);
    await this.#coordinator.event("listening");
    return this;
  }
}

/**
 * Runs commands on a participant in order, all of which must succeed. Returns the last response.
 */
export async function runCommands(
  participant: Program,
  ...commands: string[]
): Promise<PrintedEvent> {
  let answer: PrintedEvent;
  for (const command of commands) {
    answer = await ask(participant, command);
    assert.equal(answer.event, "ok", JSON.stringify(answer));
  }
  return answer!;
}

/** Resolves when a participant has printed this text of a message. */
export async function got(participant: Program, text: string): Promise<void> {
  await participant.event("message", (event) => event.text === text);
}

/** Resolves when these have registered and are connected. */
async function registered<P extends Program>(participants: P[]): Promise<P[]> {
  // Either event may come first.
  await Promise.all(participants.map((participant) => participant.event("ok")));
  await Promise.all(participants.map((participant) => participant.event("connected")));
  return participants;
}
