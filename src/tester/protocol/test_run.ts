/**
 * A test run: the environment in which the copies of a user's program run. It acts as their
 * network, clients and services, and decides when they crash.
 *
 * A host calls `start` once. Until `isOver`, the host then calls `handleMessage` for each line that
 * a node prints, and `tick` after those calls and at the `deadline`. All side effects go through a
 * {@linkcode TestRunOutbox}.
 *
 * | phase | what happens | until |
 * |---|---|---|
 * | `start` | nodes receive `init` | all have replied |
 * | `load` | requests and faults; times count from here | `timeMs` has passed |
 * | `drain` | the network has healed | clients have their replies, or time out |
 * | `settle` | the nodes' state is polled | the verdict can't improve |
 */

import { DueQueue } from "../../base/due_queue.ts";
import type { FaultPlan } from "../../base/fault_plan.ts";
import { briefJson, canonicalJson } from "../../base/json_text.ts";
import type { Millis } from "../../base/process.ts";
import { Random } from "../../base/random.ts";
import { Clients } from "./clients.ts";
import { ConvergencePoller, type InterimVerdict } from "./convergence.ts";
import { APPLICATION_ADDRESS, type Message, nodeName } from "./messages.ts";
import type { Link } from "./network.ts";
import { type NodeAction, NodeLifecycle, type SetUpTimeout } from "./node_lifecycle.ts";
import type { Diagnostic } from "./replies.ts";
import { Router, type RouterOutbox } from "./router.ts";
import type { Delivery, NodeError, RunRecord } from "./run_record.ts";
import type { ClientOperation, Workload } from "./workloads/workload.ts";
import { createWorkload, type WorkloadSettings } from "./workloads/workloads.ts";

export interface TestRunSettings extends WorkloadSettings {
  readonly seed: number;
  /** The number of clients: at least one for each node. */
  readonly clients: number;
  /** Operations per second over all clients, at random times. */
  readonly rate: number;
  /** The length of the load phase. All planned faults are over by then. */
  readonly timeMs: Millis;
  readonly plan: FaultPlan;
  /**
   * How long a reply may take. `init` has a longer timeout, because programs take time to start.
   */
  readonly timeoutMs: Millis;
  /** How long nodes may still differ after the faults have ended. */
  readonly settleMs: Millis;
  /** How long nodes keep running after the faults have ended, even if they converge sooner. */
  readonly minSettleMs?: Millis;
  /**
   * Whether requests without a reply count against the program. If so, the run waits for all
   * replies.
   */
  readonly awaitsAllReplies: boolean;
  /** The longest delay of a link. */
  readonly delayMs: Millis;
  /** Returns the link between two endpoints. The nodes are numbered first, then the services. */
  linkOf(from: number, to: number): Link;
  /** Returns the verdict if the run ended now. */
  interimVerdict(record: RunRecord): InterimVerdict;
}

/** The effects that a test run needs from its host. The host must not call back into the run. */
export interface TestRunOutbox extends RouterOutbox {
  /** Starts, kills, pauses or resumes a node's process. */
  control(node: number, action: NodeAction): void;
}

export type Phase = "start" | "load" | "drain" | "settle" | "over";

/** Random stream ids. */
const Stream = { arrivals: 0, operations: 1, services: 2 } as const;

/** A client times out after this long plus `CLIENT_TIMEOUT_DELAYS` link delays. */
const CLIENT_TIMEOUT_MS = 1000;
const CLIENT_TIMEOUT_DELAYS = 10;

/** Clients stop sending requests once the stored replies reach this many characters. */
const MAX_REPLY_CHARS = 2 ** 28;
/**
 * How many unsolicited messages to clients are tolerated, in addition to the expected replies and
 * deliveries.
 */
const MAX_UNSOLICITED_MESSAGES = 100_000;
/**
 * The maximum length of a delivered message. All messages that clients multicast are far shorter.
 */
const MAX_DELIVERED_LENGTH = 200;

/**
 * The load is checked at this time, and whenever the time has doubled, which keeps the total cost
 * linear. A check blocks the network, so none is made beyond this number of requests.
 */
const FIRST_CHECK_MS = 1000;
const MAX_CHECKED_REQUESTS = 5000;

const NETWORK_FLOOD: Diagnostic = {
  sentence: "floods the network: hundreds of thousands of messages, or 256 MiB, are in flight",
  advice: "Forward a message only when it is new, and wait before retransmitting it",
};

export class TestRun {
  readonly #settings: TestRunSettings;
  readonly #workload: Workload;
  readonly #router: Router;
  readonly #clients: Clients;
  readonly #nodes: NodeLifecycle;
  readonly #deliveries: Delivery[] = [];
  readonly #arrivalRandom: Random;
  /** The planned faults, and the end of the load phase. */
  readonly #schedule = new DueQueue<() => void>();
  #phase: Phase = "start";
  /**
   * The start of the load phase, on the host's clock. All other times are relative to it or, before
   * the load phase, to the start of the run.
   */
  #loadStartedAt: Millis | null = null;
  #now: Millis = 0;
  #nextOperationAt: Millis = Infinity;
  /** When the drain phase stops waiting for replies to requests that have already timed out. */
  #drainEndsAt: Millis = Infinity;
  #nextCheckAt: Millis = FIRST_CHECK_MS;
  #healedAt: Millis;
  #poller: ConvergencePoller | null = null;
  #replyCharacters = 0;
  #unsolicitedCount = 0;
  /** Whether a node has called a service that may answer with old values, before settling. */
  #usesStaleStore = false;
  #nodeError: NodeError | null = null;

  constructor(settings: TestRunSettings, outbox: TestRunOutbox) {
    const { nodes, seed, timeoutMs, linkOf } = settings;
    this.#settings = settings;
    this.#workload = createWorkload(settings, new Random([seed, Stream.operations]));
    this.#arrivalRandom = new Random([seed, Stream.arrivals]);
    this.#router = new Router({
      nodes,
      linkOf,
      outbox,
      random: new Random([seed, Stream.services]),
      isClient: (name) => this.#clients.has(name),
      onClientMessage: (node, message) => this.#handleClientMessage(node, message),
    });
    this.#clients = new Clients(nodes, settings.clients, {
      workload: this.#workload,
      rules: settings.rules ?? "mpcomm",
      deliveries: this.#deliveries,
      send: (client, node, body) => this.#router.sendRequest(client, node, body, this.#hostNow),
    });
    this.#nodes = new NodeLifecycle({
      nodes,
      timeoutMs,
      setUp: this.#workload.setUp,
      router: this.#router,
      clients: this.#clients,
      control: (node, action) => outbox.control(node, action),
      now: () => this.#now,
      hostNow: () => this.#hostNow,
    });
    this.#healedAt = settings.timeMs;
  }

  get phase(): Phase {
    return this.#phase;
  }

  get isOver(): boolean {
    return this.#phase === "over";
  }

  /** When the load phase started, on the host's clock; null if it hasn't. */
  get loadStartedAt(): Millis | null {
    return this.#loadStartedAt;
  }

  /** When `tick` next has work to do, on the host's clock. */
  get deadline(): Millis {
    const nextDue = Math.min(
      this.#schedule.nextDueAt,
      this.#nextOperationAt,
      this.#drainEndsAt,
      this.#nodes.deadline,
      this.#clients.deadline,
      this.#poller?.deadline ?? Infinity,
    );
    return Math.min((this.#loadStartedAt ?? 0) + nextDue, this.#router.network.deadline);
  }

  /** The history so far. */
  get record(): RunRecord {
    const { nodes, plan, delayMs } = this.#settings;
    const { requests, skipped } = this.#clients;
    return {
      nodes,
      plan,
      delayMs,
      requests,
      skipped,
      deliveries: this.#deliveries,
      traffic: this.#router.network.traffic,
      healedAt: this.#healedAt,
      endedAt: this.#now,
      hitReplyLimit: this.#replyCharacters > MAX_REPLY_CHARS,
      isReadOnce: this.#isReadOnce,
      nodeError: this.#nodeError,
    };
  }

  /** Starts all nodes. The host's clock must read 0. */
  start(): void {
    for (const node of this.#nodes.allNodes) this.#nodes.start(node);
  }

  /** Handles a message that a node printed. */
  handleMessage(node: number, message: Message, hostNow: Millis): void {
    if (this.isOver) return;
    this.#setTime(hostNow);
    const diagnostic = this.#router.validateAddresses(message);
    if (diagnostic !== null) return this.#fail(node, "output", diagnostic);
    if (this.#phase !== "settle" && (message.dest === "seq-kv" || message.dest === "lww-kv")) {
      this.#usesStaleStore = true;
    }
    this.#router.send(node, message, hostNow);
    if (this.#router.network.isFlooded) this.#fail(node, "excess", NETWORK_FLOOD);
  }

  /** Runs the work that is due. */
  tick(hostNow: Millis): void {
    if (this.isOver) return;
    this.#setTime(hostNow);
    if (this.#phase === "start" && this.#nodes.areReady) this.#startLoad();
    // Run these in time order even if the host is late, so that the seed determines what happens.
    while (Math.min(this.#schedule.nextDueAt, this.#nextOperationAt) <= this.#now) {
      if (this.#schedule.nextDueAt <= this.#nextOperationAt) this.#schedule.pop()!();
      else this.#addOperation();
    }
    this.#router.network.tick(hostNow);
    if (this.#phase === "load" && this.#now >= this.#nextCheckAt) this.#checkLoad();
    if (this.isOver) return;
    this.#clients.tick(this.#now);
    const { expiredSetUp } = this.#nodes;
    if (expiredSetUp !== null) this.#failOnTimeout(expiredSetUp);
    if (this.#phase === "drain") this.#drain();
    if (this.#phase === "settle" && this.#poller?.tick(this.#now)) this.#endSettling();
  }

  /** Ends the run, normally or because of a node error. */
  end(nodeError: NodeError | null, hostNow: Millis): void {
    if (this.isOver) return;
    this.#setTime(hostNow);
    this.#phase = "over";
    this.#nodeError = nodeError;
    this.#router.network.close(hostNow);
  }

  /**
   * Maelstrom reads a set or a counter once, after a pause. Reading until the nodes converge would
   * hide stale reads from a store, because each one brings its node closer to the latest state.
   */
  get #isReadOnce(): boolean {
    const { rules, workload } = this.#settings;
    return rules === "maelstrom" && workload !== "kafka" && this.#usesStaleStore;
  }

  get #hostNow(): Millis {
    return (this.#loadStartedAt ?? 0) + this.#now;
  }

  #setTime(hostNow: Millis): void {
    this.#now = hostNow - (this.#loadStartedAt ?? 0);
  }

  #fail(node: number, kind: NodeError["kind"], { sentence, advice }: Diagnostic): void {
    this.end({ kind, node, sentence: `${nodeName(node)} ${sentence}`, advice }, this.#hostNow);
  }

  #failOnTimeout({ node, type, waitedMs }: SetUpTimeout): void {
    this.#fail(node, "silence", {
      sentence: `didn't answer ${type} within ${waitedMs / 1000} s`,
      advice:
        `Reply with a line that has "type": "${type}_ok" and "in_reply_to", and flush stdout. If ` +
        "the program is just slow, increase --timeout",
    });
  }

  /** Handles a node's message to a client or to the application. */
  #handleClientMessage(node: number, message: Message): void {
    const { dest, body, line } = message;
    const isDelivery = dest === APPLICATION_ADDRESS || body.type === "deliver";
    if (isDelivery && this.#settings.workload === "multicast") {
      return this.#handleDelivery(node, message);
    }
    const result = this.#clients.handleReply(dest, body, this.#now);
    if (result === null) return this.#countUnsolicited(node, message);
    if ("advice" in result) return this.#fail(node, "output", result);
    this.#replyCharacters += line.length;
    this.#nodes.handleReply(result.node, result.body.type);
  }

  #handleDelivery(node: number, message: Message): void {
    const { body } = message;
    const isMalformed = body.type !== "deliver" || body.message === undefined;
    if (isMalformed || canonicalJson(body.message).length > MAX_DELIVERED_LENGTH) {
      return this.#fail(node, "output", {
        sentence: `reported a delivery with ${briefJson(body)}`,
        advice: 'A delivery needs "type": "deliver", and "message" with the multicast message, ' +
          "unchanged",
      });
    }
    this.#deliveries.push({ node, message: body.message, at: this.#now });
    this.#countUnsolicited(node, message);
  }

  #countUnsolicited(node: number, { dest, body }: Message): void {
    const expected = this.#clients.requests.length * this.#settings.nodes;
    if (++this.#unsolicitedCount <= MAX_UNSOLICITED_MESSAGES + expected) return;
    this.#fail(node, "excess", {
      sentence: `floods ${dest} with unsolicited messages, such as ${briefJson(body)}`,
      advice: "Look for a loop that keeps printing messages",
    });
  }

  #startLoad(): void {
    const { plan: { crashes, restarts, stops, cuts }, timeMs } = this.#settings;
    const schedule = this.#schedule;
    const nodes = this.#nodes;
    const { network } = this.#router;
    this.#phase = "load";
    this.#loadStartedAt = this.#now;
    this.#now = 0;
    network.isFaulty = true;
    for (const { process, fromMs, untilMs } of stops) {
      schedule.push(fromMs, () => nodes.changePauseCount(process, 1));
      schedule.push(untilMs, () => nodes.changePauseCount(process, -1));
    }
    for (const { process, atMs } of crashes) schedule.push(atMs, () => nodes.crash(process));
    for (const { process, atMs } of restarts) schedule.push(atMs, () => nodes.start(process));
    for (const cut of cuts) {
      schedule.push(cut.fromMs, () => network.startPartition(cut));
      schedule.push(cut.untilMs, () => network.heal(cut, this.#hostNow));
    }
    schedule.push(timeMs, () => this.#endLoad());
    // Start the first operation immediately, so that even the shortest run has one.
    if (this.#settings.rate > 0) this.#nextOperationAt = 0;
  }

  #addOperation(): void {
    const { nodes, rate, timeoutMs, delayMs } = this.#settings;
    const node = this.#arrivalRandom.below(nodes);
    const operation = this.#workload.draw();
    this.#nextOperationAt += this.#arrivalRandom.exponential(1000 / rate);
    if (this.#replyCharacters > MAX_REPLY_CHARS || !this.#nodes.isReady(node)) return;
    const clientTimeoutMs = this.#workload.isSequential
      ? Infinity
      : Math.min(timeoutMs, CLIENT_TIMEOUT_MS + CLIENT_TIMEOUT_DELAYS * delayMs);
    this.#clients.add(node, operation, clientTimeoutMs, this.#now);
  }

  /** Ends the run at a violation that nothing can undo. */
  #checkLoad(): void {
    this.#nextCheckAt = 2 * this.#now;
    if (this.#clients.requests.length > MAX_CHECKED_REQUESTS) return;
    if (this.#settings.interimVerdict(this.record) === "wrong") this.end(null, this.#hostNow);
  }

  #endLoad(): void {
    this.#phase = "drain";
    this.#nextOperationAt = Infinity;
    this.#router.network.isFaulty = false;
    this.#clients.dropBacklogs();
    this.#resetDrainDeadline();
  }

  #resetDrainDeadline(): void {
    this.#healedAt = this.#now;
    this.#drainEndsAt = this.#now + this.#settings.timeoutMs;
  }

  #drain(): void {
    // The faults aren't over until every restarted node is up.
    if (!this.#nodes.areReady) return this.#resetDrainDeadline();
    const { awaitsAllReplies, plan, timeoutMs } = this.#settings;
    const isPastDeadline = this.#now >= this.#drainEndsAt;
    if (!isPastDeadline && !this.#clients.areIdle) return;
    const { ignoredRequest, hasOutstanding } = this.#clients;
    if (!isPastDeadline && (ignoredRequest !== null || awaitsAllReplies && hasOutstanding)) return;
    this.#drainEndsAt = Infinity;
    // If messages were lost, a correct program may still be waiting for them.
    const { messages, lost, cut } = this.#router.network.traffic;
    const mayHaveLostMessages = messages > 0 && lost + cut + plan.crashes.length > 0;
    const { finalOperation } = this.#workload;
    if (ignoredRequest !== null && !mayHaveLostMessages) {
      this.#failOnTimeout({
        node: ignoredRequest.node,
        type: ignoredRequest.body.type,
        waitedMs: timeoutMs,
      });
    } else if (finalOperation === undefined) this.end(null, this.#hostNow);
    else this.#startSettling(finalOperation);
  }

  #endSettling(): void {
    const endsAt = this.#healedAt + (this.#settings.minSettleMs ?? 0);
    const end = () => this.end(null, this.#hostNow);
    this.#poller = null;
    if (this.#now < endsAt) this.#schedule.push(endsAt, end);
    else end();
  }

  #startSettling(finalOperation: ClientOperation): void {
    const { settleMs, delayMs, timeoutMs, interimVerdict } = this.#settings;
    const liveNodes = this.#nodes.allNodes.filter((node) => this.#nodes.isReady(node));
    this.#phase = "settle";
    for (const node of liveNodes) this.#clients.abandon(node);
    this.#poller = new ConvergencePoller({
      endsAt: this.#healedAt + settleMs,
      delayMs,
      isReadOnce: this.#isReadOnce,
      startRound: () =>
        liveNodes.forEach((node) =>
          this.#clients.addFinal(node, finalOperation, timeoutMs, this.#now)
        ),
      isQuiet: () => this.#router.network.deadline === Infinity,
      isRoundComplete: () => this.#clients.areIdle,
      interimVerdict: () => interimVerdict(this.record),
    }, this.#now);
  }
}
