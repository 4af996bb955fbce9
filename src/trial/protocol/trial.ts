/**
 * A trial: everything around the copies of somebody's program. It is their network, their clients and
 * their services, and says when they are to crash.
 *
 * A host calls `start` once, `take` for each line that a node prints, and `tick` after that and at the
 * `deadline`, until `isOver`. What it is to do leaves through a {@linkcode TrialOutbox}.
 *
 * | phase | what happens | until |
 * |---|---|---|
 * | `start` | nodes are told who they are | all have answered |
 * | `load` | requests and faults; times count from here | the time is over |
 * | `drain` | the network has healed | clients have their answers, or no more patience |
 * | `settle` | nodes are asked what they have, again and again | the verdict can't improve |
 *
 * @module
 */

import { DueQueue } from "../../core/protocol/due_queue.ts";
import type { FaultPlan } from "../../core/protocol/fault_plan.ts";
import { briefText, sortedText } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { Random } from "../../core/protocol/random.ts";
import type { Complaint } from "./answers.ts";
import { Clients } from "./clients.ts";
import { APPLICATION, type Message, nodeName } from "./messages.ts";
import type { Link } from "./network.ts";
import { type NodeAction, NodeLives, type Silence } from "./node_lives.ts";
import { Post, type PostOutbox } from "./post.ts";
import { Settling, type Standing } from "./settling.ts";
import type { Delivery, TrialRecord, Trouble } from "./trial_record.ts";
import type { Errand, Workload } from "./workloads/workload.ts";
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
  /** How long an answer may take; longer for `init`, since programs take time to start. */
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
  control(node: number, action: NodeAction): void;
}

/** How far a trial is. */
export type Phase = "start" | "load" | "drain" | "settle" | "over";

/** The random streams of a seed. */
const Stream = { moments: 0, errands: 1, services: 2 } as const;

/** How long a client waits before it goes on, besides some round trips. */
const PATIENCE_MS = 1000;
const PATIENCE_DELAYS = 10;

/** How many characters of answers are kept before clients stop asking. */
const ANSWERS_MAX = 2 ** 28;
/** How many messages for clients are no flood yet, beyond all answers and deliveries. */
const UNASKED_MAX = 100_000;
/** No message that clients multicast is nearly as long. */
const DELIVERED_LENGTH_MAX = 200;

const NETWORK_FLOOD: Complaint = {
  sentence: "floods the network: hundreds of thousands of messages, or 256 MiB, are on their way",
  advice: "Pass a message on only when it is new, and wait for a while before sending it again",
};

/** A trial. */
export class Trial {
  readonly #settings: TrialSettings;
  readonly #workload: Workload;
  readonly #post: Post;
  readonly #clients: Clients;
  readonly #nodes: NodeLives;
  readonly #deliveries: Delivery[] = [];
  readonly #moments: Random;
  /** What is planned. */
  readonly #plans = new DueQueue<() => void>();
  #phase: Phase = "start";
  /** On the host's clock. All other times count from it, or before the load from the start. */
  #beganAt: Millis | null = null;
  #now: Millis = 0;
  #nextErrandAt: Millis = Infinity;
  /** Until when the drain waits for answers that no client waits for any more. */
  #drainEndsAt: Millis = Infinity;
  #healedAt: Millis;
  #settling: Settling | null = null;
  #answerCharacters = 0;
  #unasked = 0;
  #trouble: Trouble | null = null;

  constructor(settings: TrialSettings, outbox: TrialOutbox) {
    const { nodes, seed, timeoutMs, linkOf } = settings;
    this.#settings = settings;
    this.#workload = createWorkload(settings, new Random([seed, Stream.errands]));
    this.#moments = new Random([seed, Stream.moments]);
    this.#post = new Post({
      nodes,
      linkOf,
      outbox,
      random: new Random([seed, Stream.services]),
      isClient: (name) => this.#clients.has(name),
      hear: (node, message) => this.#hear(node, message),
    });
    this.#clients = new Clients(nodes, settings.clients, {
      workload: this.#workload,
      deliveries: this.#deliveries,
      send: (client, node, body) => this.#post.ask(client, node, body, this.#hostNow),
    });
    this.#nodes = new NodeLives({
      nodes,
      timeoutMs,
      setUp: this.#workload.setUp,
      post: this.#post,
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

  /** When the load began, on the host's clock; null if it hasn't. */
  get beganAt(): Millis | null {
    return this.#beganAt;
  }

  /** When `tick` has something to do, on the host's clock. */
  get deadline(): Millis {
    const own = Math.min(
      this.#plans.nextDue,
      this.#nextErrandAt,
      this.#drainEndsAt,
      this.#nodes.deadline,
      this.#clients.deadline,
      this.#settling?.deadline ?? Infinity,
    );
    return Math.min((this.#beganAt ?? 0) + own, this.#post.network.deadline);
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
    for (const node of this.#nodes.all) this.#nodes.start(node);
  }

  /** Takes a line of a node. */
  take(node: number, message: Message, hostNow: Millis): void {
    if (this.isOver) return;
    this.#setTime(hostNow);
    const complaint = this.#post.misaddressed(message);
    if (complaint !== null) return this.#complain(node, "output", complaint);
    this.#post.send(node, message, hostNow);
    if (this.#post.network.isFlooded) this.#complain(node, "excess", NETWORK_FLOOD);
  }

  /** Does what is due. */
  tick(hostNow: Millis): void {
    if (this.isOver) return;
    this.#setTime(hostNow);
    if (this.#phase === "start" && this.#nodes.areReady) this.#beginLoad();
    // In the order of their times, even if the host is late: the seed says what happens.
    while (Math.min(this.#plans.nextDue, this.#nextErrandAt) <= this.#now) {
      if (this.#plans.nextDue <= this.#nextErrandAt) this.#plans.pop()!();
      else this.#addErrand();
    }
    this.#post.network.tick(hostNow);
    this.#clients.tick(this.#now);
    const { silence } = this.#nodes;
    if (silence !== null) this.#giveUp(silence);
    if (this.#phase === "drain") this.#drain();
    if (this.#phase === "settle" && this.#settling!.tick(this.#now)) this.end(null, hostNow);
  }

  /** Ends the trial: because of some trouble, or without. */
  end(trouble: Trouble | null, hostNow: Millis): void {
    if (this.isOver) return;
    this.#setTime(hostNow);
    this.#phase = "over";
    this.#trouble = trouble;
    this.#post.network.close(hostNow);
  }

  get #hostNow(): Millis {
    return (this.#beganAt ?? 0) + this.#now;
  }

  #setTime(hostNow: Millis): void {
    this.#now = hostNow - (this.#beganAt ?? 0);
  }

  #complain(node: number, kind: Trouble["kind"], { sentence, advice }: Complaint): void {
    this.end({ kind, node, sentence: `${nodeName(node)} ${sentence}`, advice }, this.#hostNow);
  }

  #giveUp({ node, type, waitedMs }: Silence): void {
    this.#complain(node, "silence", {
      sentence: `didn't answer ${type} within ${waitedMs / 1000} s`,
      advice:
        `Print a line with "type": "${type}_ok" and "in_reply_to" for it, and flush stdout. ` +
        "If it is only slow, allow more with --timeout",
    });
  }

  /** Takes what a node tells a client, or the application. */
  #hear(node: number, message: Message): void {
    const { dest, body, line } = message;
    const isDelivery = dest === APPLICATION || body.type === "deliver";
    if (isDelivery && this.#settings.workload === "multicast") {
      return this.#takeDelivery(node, message);
    }
    const answered = this.#clients.answer(dest, body, this.#now);
    if (answered === null) return this.#countUnasked(node, message);
    if ("advice" in answered) return this.#complain(node, "output", answered);
    this.#answerCharacters += line.length;
    this.#nodes.noteAnswer(answered.node, answered.body.type);
  }

  #takeDelivery(node: number, message: Message): void {
    const { body } = message;
    const isLacking = body.type !== "deliver" || body.message === undefined;
    if (isLacking || sortedText(body.message).length > DELIVERED_LENGTH_MAX) {
      return this.#complain(node, "output", {
        sentence: `told of a delivery with ${briefText(body)}`,
        advice:
          `A delivery needs "type": "deliver", and "message" with what was multicast, as it came`,
      });
    }
    this.#deliveries.push({ node, message: body.message, at: this.#now });
    this.#countUnasked(node, message);
  }

  #countUnasked(node: number, { dest, body }: Message): void {
    const expected = this.#clients.requests.length * this.#settings.nodes;
    if (++this.#unasked <= UNASKED_MAX + expected) return;
    this.#complain(node, "excess", {
      sentence: `floods ${dest} with messages that nobody asked for, such as ${briefText(body)}`,
      advice: "Look for a loop that prints",
    });
  }

  #beginLoad(): void {
    const { plan: { crashes, restarts, stops, cuts }, timeMs } = this.#settings;
    const plans = this.#plans;
const nodes = this.#nodes;
const { network } = this.#post;
    this.#phase = "load";
    this.#beganAt = this.#now;
    this.#now = 0;
    network.isFaulty = true;
    for (const { process, fromMs, untilMs } of stops) {
      plans.push(fromMs, () => nodes.stop(process, 1));
      plans.push(untilMs, () => nodes.stop(process, -1));
    }
    for (const { process, atMs } of crashes) plans.push(atMs, () => nodes.crash(process));
    for (const { process, atMs } of restarts) plans.push(atMs, () => nodes.start(process));
    for (const cut of cuts) {
      plans.push(cut.fromMs, () => network.cut(cut));
      plans.push(cut.untilMs, () => network.mend(cut, this.#hostNow));
    }
    plans.push(timeMs, () => this.#heal());
    // The first one at once, so that even the shortest trial has one.
    if (this.#settings.rate > 0) this.#nextErrandAt = 0;
  }

  #addErrand(): void {
    const { nodes, rate, timeoutMs, delayMs } = this.#settings;
const node = this.#moments.below(nodes);
const errand = this.#workload.draw();
    this.#nextErrandAt += this.#moments.exponential(1000 / rate);
    if (this.#answerCharacters > ANSWERS_MAX || !this.#nodes.isReady(node)) return;
    const patienceMs = this.#workload.isInTurn
      ? Infinity
      : Math.min(timeoutMs, PATIENCE_MS + PATIENCE_DELAYS * delayMs);
    this.#clients.add(node, errand, patienceMs, this.#now);
  }

  #heal(): void {
    this.#phase = "drain";
    this.#nextErrandAt = Infinity;
    this.#post.network.isFaulty = false;
    this.#clients.dropBacklogs();
    this.#beginDrain();
  }

  #beginDrain(): void {
    this.#healedAt = this.#now;
    this.#drainEndsAt = this.#now + this.#settings.timeoutMs;
  }

  #drain(): void {
    // The faults aren't over before a node that was started again is up.
    if (!this.#nodes.areReady) return this.#beginDrain();
    const { awaitsAll, plan, timeoutMs } = this.#settings;
    const isLate = this.#now >= this.#drainEndsAt;
    if (!isLate && !this.#clients.areIdle) return;
    const { ignored, areOwed } = this.#clients;
    if (!isLate && (ignored !== null || awaitsAll && areOwed)) return;
    this.#drainEndsAt = Infinity;
    // Where messages were lost, a program may rightly still be waiting for them.
    const { messages, lost, cut } = this.#post.network.traffic;
    const isExcused = messages > 0 && lost + cut + plan.crashes.length > 0;
    const { final } = this.#workload;
    if (ignored !== null && !isExcused) {
      this.#giveUp({ node: ignored.node, type: ignored.body.type, waitedMs: timeoutMs });
    } else if (final === undefined) this.end(null, this.#hostNow);
    else this.#settle(final);
  }

  #settle(final: Errand): void {
    const { settleMs, delayMs, timeoutMs, standingOf } = this.#settings;
    const living = this.#nodes.all.filter((node) => this.#nodes.isReady(node));
    this.#phase = "settle";
    for (const node of living) this.#clients.abandon(node);
    this.#settling = new Settling({
      endsAt: this.#healedAt + settleMs,
      delayMs,
      ask: () =>
        living.forEach((node) => this.#clients.addFinal(node, final, timeoutMs, this.#now)),
      isQuiet: () => this.#post.network.deadline === Infinity,
      hasAnswers: () => this.#clients.areIdle,
      standing: () => standingOf(this.record),
    }, this.#now);
  }
}
