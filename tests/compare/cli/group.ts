/** A group of processes that run beside a test, and what its runs must be like. */

import assert from "node:assert/strict";
import { formatAddress } from "../../../src/base/address.ts";
import { type Order, ORDERS } from "../../../src/base/process.ts";
import { Registration } from "../../../src/manager/host/manager_client.ts";
import { ManagerServer } from "../../../src/manager/host/manager_server.ts";
import { promised } from "../../../src/multicast/checkers/check_run.ts";
import type { RunSummary } from "../../../src/report/run_event.ts";
import {
  assertClean,
  type Ending,
  type Program,
  RunningProcess,
  runsOf,
} from "../../cli/processes.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { OPEN, ownSecret } from "../../own_secret.ts";
import type { DatagramTap } from "./datagram_tap.ts";

/**
 * A manager and its peers, which are named p0, p1 and so on. They run in the test's own process, as
 * does what they are compared by: a test starts real processes only for whom it kills or stops.
 */
export class Group implements AsyncDisposable {
  readonly #running: AsyncDisposableStack;
  readonly #secretArgs: readonly string[];
  readonly manager: ManagerServer;
  readonly peers: readonly Program[];

  /**
   * Starts as many peers as there are lists of further arguments. Returns when all are
   * registered.
   */
  static async start(...peerArgs: readonly (readonly string[])[]): Promise<Group> {
    return await Group.#start(false, peerArgs);
  }

  /** Like `start`, without encryption, so that a test can read and write the wire format. */
  static async startOpen(...peerArgs: readonly (readonly string[])[]): Promise<Group> {
    return await Group.#start(true, peerArgs);
  }

  static async #start(isOpen: boolean, peerArgs: readonly (readonly string[])[]): Promise<Group> {
    await using running = new AsyncDisposableStack();
    const secretArgs = isOpen ? OPEN : [];
    const manager = await ManagerServer.listen(
      { host: "127.0.0.1", port: 0 },
      isOpen ? {} : ownSecret(),
    );
    running.defer(() => manager.close());
    const peers = peerArgs.map((args, p) =>
      running.use(startHere([...peerWords(manager), "--name", `p${p}`, ...secretArgs, ...args]))
    );
    await Promise.all(peers.map((peer) => peer.event("listening")));
    return new Group(running.move(), manager, peers, secretArgs);
  }

  private constructor(
    running: AsyncDisposableStack,
    manager: ManagerServer,
    peers: readonly Program[],
    secretArgs: readonly string[],
  ) {
    this.#secretArgs = secretArgs;
    this.#running = running;
    this.manager = manager;
    this.peers = peers;
  }

  /** The manager's address. */
  get address(): string {
    return formatAddress(this.manager.address);
  }

  /** Starts one more peer. */
  join(...args: string[]): Program {
    return this.#running.use(startHere([...peerWords(this.manager), ...this.#secretArgs, ...args]));
  }

  /** Registers a peer that isn't there any more. */
  async registerDead(name: string): Promise<void> {
    const nowhere = { host: "127.0.0.1", port: freePort() };
    const registrant = { name, udp: nowhere, control: nowhere, region: null };
    const registration = await Registration.open(this.manager.address, registrant, ownSecret());
    this.#running.defer(() => registration.close());
  }

  /** Starts one more peer as a process of its own. */
  startPeer(...args: string[]): RunningProcess {
    const words = [...peerWords(this.manager), ...this.#secretArgs, ...args];
    return this.#running.use(RunningProcess.start(words));
  }

  /** Lets a comparison server run to its end. */
  async compare(...args: string[]): Promise<Ending> {
    return await runHere([
      "compare",
      "--manager",
      this.address,
      "--json",
      ...this.#secretArgs,
      ...args,
    ]);
  }

  /** Asserts that a comparison's one run keeps all that its order promises, in all rounds. */
  async comparesCleanly(rounds: number, ...args: string[]): Promise<void> {
    const ending = await this.compare(...args);
    assertClean(runsOf(ending)[0], rounds);
    assert.equal(ending.code, 0);
  }

  /** Starts a comparison server. */
  startCompareHere(...args: string[]): Program {
    return this.#running.use(
      startHere(["compare", "--manager", this.address, "--json", ...this.#secretArgs, ...args]),
    );
  }

  /** Starts a comparison server as a process of its own. */
  startCompare(...args: string[]): RunningProcess {
    return this.#running.use(
      RunningProcess.start([
        "compare",
        "--manager",
        this.address,
        "--json",
        ...this.#secretArgs,
        ...args,
      ]),
    );
  }

  /** Ends all processes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#running.disposeAsync();
  }
}

/** So many peers without arguments of their own, for {@linkcode Group.start}. */
export function plain(peers: number): string[][] {
  return Array.from({ length: peers }, () => []);
}

/** Resolves when all take part in a run and multicast, one of them behind a tap. */
export async function inMidRun(
  peers: readonly Pick<RunningProcess, "event">[],
  tap: DatagramTap,
): Promise<void> {
  await Promise.all(peers.map((peer) => peer.event("started")));
  // Far more than a handshake takes.
  await tap.more(100);
}

/** Starts a manager as a process of its own, on any port. */
export function startManager(): RunningProcess {
  return RunningProcess.start(["manager", "--listen", "127.0.0.1:0", "--json"]);
}

/** The address at which a manager or a peer is ready. */
export async function addressOf(server: Pick<RunningProcess, "event">): Promise<string> {
  return (await server.event("listening")).address as string;
}

function peerWords({ address }: ManagerServer): string[] {
  return ["peer", "--manager", formatAddress(address), "--json"];
}

/** The keys of a run event, in an order that other programs rely on. */
export const RUN_KEYS = [
  "event",
  "order",
  "peers",
  "messagesPerPeer",
  "messages",
  "rounds",
  "roundsOutOfOrder",
  "lost",
  "duplicated",
  "properties",
  "promised",
  "latencyMs",
  "latencyOf",
  "ownLatencyMs",
  "datagrams",
  "bytes",
  "witness",
];

/** What depends on the machine, or on what happened. */
const UNUSUAL = ["overflowed", "paths", "slowest", "busyRates", "overload"];

/** The keys of a run that each one has. */
export function standardKeys(run: RunSummary): string[] {
  return Object.keys(run).filter((key) => !UNUSUAL.includes(key));
}

/** The runs by order, each with all messages and nothing broken that is promised. */
export function cleanRuns(
  ending: Pick<Ending, "events">,
  messages: number,
): Record<Order, RunSummary> {
  const runs = runsOf(ending);
  assert.deepEqual(runs.map(({ order }) => order), ORDERS);
  for (const run of runs) {
    assertClean(run, messages);
    assert.equal(run.messages, messages);
    assert.deepEqual(run.promised, promised(run.order).filter((each) => each !== "views"));
  }
  return Object.fromEntries(runs.map((run) => [run.order, run])) as Record<Order, RunSummary>;
}

/** Asserts that a run which was cut short broke nothing, whatever can't be checked. */
export function assertNothingViolated(run: RunSummary | undefined): asserts run is RunSummary {
  assert.ok(run !== undefined, "there is no such run");
  assert.ok(!Object.values(run.properties).includes("violated"), JSON.stringify(run));
}
