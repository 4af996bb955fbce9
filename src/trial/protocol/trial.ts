/**
 * A trial: everything around the copies of somebody's program. It is their network, their clients and
 * their services, and says when they are to crash.
 *
 * A host calls `start` once, `take` for each line that a node prints, and `tick` after that and at the
 * `deadline`, until `isOver`. What it is to do leaves through a {@linkcode TrialOutbox}.
 *
 * | phase | what happens | until |
 * |---|---|---|
 * | `init`, `set-up` | nodes are told who they are | all have answered |
 * | `load` | requests and faults; times count from here | the time is over |
 * | `drain` | the network has healed | clients have their answers, or no more patience |
 * | `settle` | nodes are asked what they have, again and again | the verdict can't improve |
 *
 * @module
 */

import { DueQueue } from "../../core/protocol/due_queue.ts";
import type { FaultPlan } from "../../core/protocol/fault_plan.ts";
import { briefText } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { Random } from "../../core/protocol/random.ts";
import type { Complaint } from "./answers.ts";
import { Clients } from "./clients.ts";
import { type Message, nodeName } from "./messages.ts";
import type { Link } from "./network.ts";
import { Post, type PostOutbox } from "./post.ts";
import { Settling, type Standing } from "./settling.ts";
import type { Delivery, TrialRecord, Trouble } from "./trial_record.ts";
import type { Workload } from "./workloads/workload.ts";
import { createWorkload, type WorkloadSettings } from "./workloads/workloads.ts";

/** What a trial is to be. */
export interface TrialSettings extends WorkloadSettings {
  readonly seed: number;
  /** At least one for each node. */
  readonly clients: number;
  /** Errands a second, of all clients together, at random moments. */
  readonly rate: number;
  /** How long clients ask. All that is planned is over by then. */
  readonly timeMs: Millis;
  readonly plan: FaultPlan;
  /** How long an answer may take; twice that for `init`, since programs take time to start. */
  readonly timeoutMs: Millis;
  /** How long after the faults nodes may still differ. */
  readonly settleMs: Millis;
  /** Whether unanswered requests count against the program, so that they are worth waiting for. */
  readonly awaitsAll: boolean;
  /** The longest delay of a link. */
  readonly delayMs: Millis;
  /** Nodes have the first numbers, and services the next. */
  linkOf(from: number, to: number): Link;
  /** How the verdict would be if the trial ended now. */
  standingOf(record: TrialRecord): Standing;
}

/** What a trial wants from its host. It never calls back. */
export interface TrialOutbox extends PostOutbox {
  /** Starts a node's process, kills it, stops it, or lets it continue. */
  control(node: number, action: "start" | "kill" | "stop" | "continue"): void;
}

/** How far a trial is. */
export type Phase = "init" | "set-up" | "load" | "drain" | "settle" | "over";

/** The random streams of a seed. */
const Stream = { moments: 0, errands: 1, services: 2 } as const;

/** How long a client waits before it goes on, besides some round trips. */
const PATIENCE_MS = 1000;
const PATIENCE_DELAYS = 10;

/** So many nodes start within twice the timeout. */
const NODES_AT_ONCE = 5;

/** How many characters of answers are kept before clients stop asking. */
const ANSWERS_MAX = 2 ** 28;
/** How many deliveries, and messages for clients that answer nothing, are no flood yet. */
const UNASKED_MAX = 100_000;

/** A trial. */
export class Trial {
  readonly #settings: TrialSettings;
  readonly #outbox: TrialOutbox;
  readonly #workload: Workload;
  readonly #post: Post;
  readonly #clients: Clients;
  readonly #deliveries: Delivery[] = [];
  readonly #moments: Random;
  /** What is planned, by the time since `#beganAt`. */
  readonly #plans = new DueQueue<() => void>();
  /** How many stops last now, by node. */
  readonly #stops: number[];
  #phase: Phase = "init";
  /** On the host's clock; all other times count from it. It is 0 before the load. */
  #beganAt: Millis = 0;
  #now: Millis = 0;
  #nextErrandAt: Millis = Infinity;
  /** When a node that owes an answer to its set-up counts as silent. */
  #setUpEndsAt: Millis = Infinity;
  /** Until when the drain waits for answers that no client waits for any more. */
  #drainEndsAt: Millis = Infinity;
  #healedAt: Millis;
  #settling: Settling | null = null;
  #answerCharacters = 0;
  #unasked = 0;
  #trouble: Trouble | null = null;

  constructor(settings: TrialSettings, outbox: TrialOutbox) {
    const { nodes, seed } = settings;
    this.#settings = settings;
    this.#outbox = outbox;
    this.#workload = createWorkload(settings, new Random([seed, Stream.errands]));
    this.#moments = new Random([seed, Stream.moments]);
    this.#post = new Post(nodes, settings.linkOf, new Random([seed, Stream.services]), outbox);
    this.#clients = new Clients(nodes, settings.clients, {
      workload: this.#workload,
      deliveries: this.#deliveries,
      send: (client, node, body) => this.#post.ask(client, node, body, this.#beganAt + this.#now),
    });
    this.#stops = new Array(nodes).fill(0);
    this.#healedAt = settings.timeMs;
  }

  get phase(): Phase {
    return this.#phase;
  }

  get isOver(): boolean {
    return this.#phase === "over";
  }

  /** When the load began, on the host's clock; 0 if it hasn't. */
  get beganAt(): Millis {
    return this.#beganAt;
  }

  /** When `tick` has something to do, on the host's clock. */
  get deadline(): Millis {
    const own = Math.min(
      ...[this.#plans.nextDue, this.#nextErrandAt, this.#setUpEndsAt, this.#drainEndsAt],
      ...[this.#clients.deadline, this.#settling?.deadline ?? Infinity],
    );
    return Math.min(this.#beganAt + own, this.#post.network.deadline);
  }

  /** What has happened so far. */
  get record(): TrialRecord {
    const { nodes, plan } = this.#settings;
    const { requests, skipped } = this.#clients;
    return {
      nodes,
      plan,
      requests,
      skipped,
      deliveries: this.#deliveries,
      traffic: this.#post.network.traffic,
      healedAt: this.#healedAt,
      endedAt: this.#now,
      isFull: this.#answerCharacters > ANSWERS_MAX,
      trouble: this.#trouble,
    };
  }

  /** Starts all nodes. The host's clock shows 0. */
  start(): void {
    for (const node of this.#nodes()) this.#startNode(node);
  }

  /** Takes a line of a node. */
  take(node: number, message: Message, hostNow: Millis): void {
    if (this.isOver) return;
    this.#setTime(hostNow);
    const complaint = this.#post.misaddressed(message, (name) => this.#clients.has(name));
    if (complaint !== null) return this.#complain(node, "output", complaint);
    if (!this.#post.send(node, message, hostNow)) this.#hear(node, message);
    else if (this.#post.network.isFlooded) this.#complain(node, "excess", NETWORK_FLOOD);
  }

  /** Does what is due. */
  tick(hostNow: Millis): void {
    if (this.isOver) return;
    const now = this.#setTime(hostNow);
    // In the order of their times, even if the host is late: the seed says what happens.
    while (Math.min(this.#plans.nextDue, this.#nextErrandAt) <= now) {
      if (this.#plans.nextDue <= this.#nextErrandAt) this.#plans.pop()!();
      else this.#addErrand();
    }
    this.#post.network.tick(hostNow);
    this.#clients.tick(now);
    this.#watchSetUp();
    if (this.#phase === "drain") this.#drain();
    if (this.#phase === "settle" && this.#settling!.tick(now)) this.end(null, hostNow);
  }

  /** Ends the trial: because of some trouble, or without. */
  end(trouble: Trouble | null, hostNow: Millis): void {
    if (this.isOver) return;
    this.#setTime(hostNow);
    this.#phase = "over";
    this.#trouble = trouble;
    this.#post.network.close(hostNow);
  }

  #setTime(hostNow: Millis): Millis {
    return this.#now = hostNow - this.#beganAt;
  }

  #nodes(): number[] {
    return [...this.#stops.keys()];
  }

  #living(): number[] {
    return this.#nodes().filter((node) => !this.#post.dead.has(node));
  }

  #complain(node: number, kind: Trouble["kind"], { sentence, advice }: Complaint): void {
    const trouble = { kind, node, sentence: `${nodeName(node)} ${sentence}`, advice };
    this.end(trouble, this.#beganAt + this.#now);
  }

  /** Takes what a node tells a client, or the application. */
  #hear(node: number, { dest, body, line }: Message): void {
    const isDelivery = body.type === "deliver" && this.#settings.workload === "multicast";
    if (isDelivery && body.message === undefined) {
      const sentence = `delivered nothing: ${briefText(body)}`;
      return this.#complain(node, "output", { sentence, advice: DELIVERY_ADVICE });
    }
    if (isDelivery) this.#deliveries.push({ node, message: body.message, at: this.#now });
    const heard = !isDelivery && this.#clients.has(dest) &&
      this.#clients.answer(dest, body, this.#now);
    if (typeof heard === "object") return this.#complain(node, "output", heard);
    if (heard || isDelivery) this.#answerCharacters += line.length;
    if (heard && this.#setUpEndsAt < Infinity && this.#beganAt === 0) this.#allowSetUp();
    const expected = this.#clients.requests.length * this.#settings.nodes;
    if (!heard && ++this.#unasked > UNASKED_MAX + expected) {
      const sentence = `floods ${dest} with messages that nobody asked for, such as ${
        briefText(body)
      }`;
      this.#complain(node, "excess", { sentence, advice: "Look for a loop that prints" });
    }
  }

  #startNode(node: number): void {
    this.#post.setAlive(node, true, this.#beganAt + this.#now);
    this.#outbox.control(node, "start");
    const names = this.#nodes().map(nodeName);
    this.#clients.setUp(node, { type: "init", node_id: names[node], node_ids: names }, this.#now);
    this.#allowSetUp();
  }

  #setUp(node: number): void {
    const { setUp } = this.#workload;
    if (setUp !== undefined) this.#clients.setUp(node, setUp, this.#now);
  }

  /** Many nodes on few cores start slowly: they get more time, and it counts from the latest answer. */
  #allowSetUp(): void {
    this.#setUpEndsAt = this.#now + this.#setUpMs;
  }

  get #setUpMs(): Millis {
    const { timeoutMs, nodes } = this.#settings;
    return 2 * timeoutMs * Math.max(1, nodes / NODES_AT_ONCE);
  }

  #watchSetUp(): void {
    if (this.#setUpEndsAt === Infinity) return;
    const owing = this.#nodes().find((node) => this.#clients.setUpOwedBy(node) !== null);
    if (owing === undefined) {
      if (this.#phase === "init") {
        this.#phase = "set-up";
        for (const node of this.#nodes()) this.#setUp(node);
        return this.#watchSetUp();
      }
      this.#setUpEndsAt = Infinity;
      if (this.#phase === "set-up") this.#beginLoad();
    } else if (this.#stops[owing]! > 0) this.#allowSetUp();
    else if (this.#now >= this.#setUpEndsAt) {
      this.#giveUp(owing, this.#clients.setUpOwedBy(owing)!.body.type, this.#setUpMs);
    }
  }

  #giveUp(node: number, type: string, waitedMs: Millis): void {
    this.#complain(node, "silence", {
      sentence: `didn't answer ${type} within ${waitedMs / 1000} s`,
      advice:
        `Print a line with "type": "${type}_ok" and "in_reply_to" for it, and flush stdout. ` +
        "If it is only slow, allow more with --timeout",
    });
  }

  #beginLoad(): void {
    const { plan: { crashes, restarts, stops, cuts }, timeMs } = this.#settings;
    const { network } = this.#post;
    this.#phase = "load";
    this.#beganAt = this.#now;
    this.#now = 0;
    network.isFaulty = true;
    for (const { process, fromMs, untilMs } of stops) {
      this.#plans.push(fromMs, () => this.#stop(process, 1));
      this.#plans.push(untilMs, () => this.#stop(process, -1));
    }
    for (const { process, atMs } of crashes) this.#plans.push(atMs, () => this.#crash(process));
    for (const { process, atMs } of restarts) {
      this.#plans.push(atMs, () => {
        this.#startNode(process);
        this.#setUp(process);
      });
    }
    for (const cut of cuts) {
      this.#plans.push(cut.fromMs, () => network.cuts.add(cut));
      this.#plans.push(cut.untilMs, () => network.cuts.delete(cut));
    }
    this.#plans.push(timeMs, () => this.#heal());
    // The first one at once, so that even the shortest trial has one.
    if (this.#settings.rate > 0) this.#nextErrandAt = 0;
  }

  #stop(node: number, by: 1 | -1): void {
    const before = this.#stops[node]!;
    const after = this.#stops[node] = Math.max(0, before + by);
    if (before > 0 !== after > 0) this.#outbox.control(node, after > 0 ? "stop" : "continue");
  }

  #crash(node: number): void {
    this.#stops[node] = 0;
    this.#post.setAlive(node, false, this.#beganAt + this.#now);
    this.#clients.abandon(node);
    this.#outbox.control(node, "kill");
  }

  #addErrand(): void {
    const { nodes, rate } = this.#settings;
    const [node, errand] = [this.#moments.below(nodes), this.#workload.draw()];
    this.#nextErrandAt += this.#moments.exponential(1000 / rate);
    if (this.#answerCharacters > ANSWERS_MAX) return;
    if (this.#post.dead.has(node) || this.#clients.setUpOwedBy(node) !== null) return;
    const patienceMs = this.#workload.isInTurn ? Infinity : this.#patienceMs;
    this.#clients.add(node, errand, patienceMs, this.#now);
  }

  get #patienceMs(): Millis {
    const { timeoutMs, delayMs } = this.#settings;
    return Math.min(timeoutMs, PATIENCE_MS + PATIENCE_DELAYS * delayMs);
  }

  #heal(): void {
    this.#phase = "drain";
    this.#nextErrandAt = Infinity;
    this.#post.network.isFaulty = false;
    this.#clients.dropBacklogs();
    this.#drainEndsAt = this.#now + this.#settings.timeoutMs;
  }

  #drain(): void {
    if (this.#setUpEndsAt < Infinity) return this.#prolongDrain();
    const isLate = this.#now >= this.#drainEndsAt;
    if (!isLate && !this.#clients.areIdle) return;
    const ignored = this.#clients.ignored(this.#post.dead);
    const mayCount = ignored !== null || this.#settings.awaitsAll && this.#clients.areOwed;
    if (!isLate && mayCount) return;
    this.#drainEndsAt = Infinity;
    // Where messages were lost, a program may rightly still be waiting for them.
    const { messages, lost, cut } = this.#post.network.traffic;
    const isExcused = messages > 0 && lost + cut + this.#settings.plan.crashes.length > 0;
    if (ignored !== null && !isExcused) {
      return this.#giveUp(ignored.node, ignored.body.type, this.#settings.timeoutMs);
    }
    const { final } = this.#workload;
    if (final === undefined) return this.end(null, this.#beganAt + this.#now);
    this.#phase = "settle";
    const { settleMs, delayMs, timeoutMs, standingOf } = this.#settings;
    for (const node of this.#nodes()) this.#clients.abandon(node);
    this.#settling = new Settling({
      endsAt: this.#healedAt + settleMs,
      delayMs,
      ask: () => {
        for (const node of this.#living()) {
          this.#clients.addFinal(node, final, timeoutMs, this.#now);
        }
      },
      hasAnswers: () => this.#clients.areIdle,
      standing: () => standingOf(this.record),
    });
  }

  /** A node that was started again is still on its way up: the faults aren't over before it is. */
  #prolongDrain(): void {
    this.#healedAt = this.#now;
    this.#drainEndsAt = this.#now + this.#settings.timeoutMs;
  }
}

const DELIVERY_ADVICE = `"deliver" needs a field "message" with what was multicast`;

const NETWORK_FLOOD: Complaint = {
  sentence: "floods the network: hundreds of thousands of messages, or 256 MiB, are on their way",
  advice: "Pass a message on only when it is new, and wait for a while before sending it again",
};
