/**
 * The clients of a trial. Each belongs to one node, reaches it without delay, and does one errand at
 * a time.
 *
 * A client that has waited for a while goes on with its next errand, so that a lost message doesn't
 * take it out of the trial. The answer still counts, whenever it comes.
 *
 * @module
 */

import { DueQueue } from "../../core/protocol/due_queue.ts";
import { briefText } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { type Complaint, complaintAbout, outcomeOf } from "./answers.ts";
import type { Body } from "./messages.ts";
import type { Delivery, Request } from "./trial_record.ts";
import type { Errand, Question, Steps, Workload } from "./workloads/workload.ts";

/** `set-up` isn't judged, and must succeed. `final` sees how things have settled. */
export type Purpose = "set-up" | "load" | "final";

/** How many errands may wait for a node's clients. */
const BACKLOG_MAX = 16;

interface Task {
  readonly steps: Steps;
  readonly purpose: Purpose;
  readonly patienceMs: Millis;
}

interface Client {
  readonly name: string;
  readonly node: number;
  /** What has no answer yet, by `msg_id`. */
  readonly open: Map<number, { readonly request: Request; readonly purpose: Purpose }>;
  /** The `msg_id` of its latest request: with a task, the one that it waits for. */
  asked: number;
  /** Up to this `msg_id`, nobody waits for an answer, though one still counts. */
  abandoned: number;
  task: Task | null;
}

/** Where the clients are. */
export interface ClientSurroundings {
  readonly workload: Workload;
  readonly deliveries: readonly Delivery[];
  send(client: string, node: number, body: Body): void;
}

/** All clients. Times count from the beginning of the requests. */
export class Clients {
  readonly requests: Request[] = [];
  /** How many errands found no client. */
  skipped = 0;
  readonly #surroundings: ClientSurroundings;
  readonly #byName = new Map<string, Client>();
  readonly #byNode: Client[][];
  readonly #backlogs: { readonly errand: Errand; readonly patienceMs: Millis }[][];
  /** Until when clients wait, with the `msg_id` that they wait for. */
  readonly #waits = new DueQueue<readonly [Client, number]>();
  readonly #answeredTypes = new Set<string>();
  #busy = 0;

  /** There are at least as many clients as nodes. */
  constructor(nodes: number, clients: number, surroundings: ClientSurroundings) {
    this.#surroundings = surroundings;
    this.#byNode = Array.from({ length: nodes }, () => []);
    this.#backlogs = Array.from({ length: nodes }, () => []);
    for (let number = 0; number < clients; number++) {
const name = `c${number}`;
const node = number % nodes;
      const client = { name, node, open: new Map(), asked: 0, abandoned: 0, task: null };
      this.#byName.set(name, client);
      this.#byNode[node]!.push(client);
    }
  }

  /** When a client may lose its patience next. */
  get deadline(): Millis {
    return this.#waits.nextDue;
  }

  /** Whether no client waits for anything. */
  get areIdle(): boolean {
    return this.#busy === 0;
  }

  /** Whether a node still owes an answer. */
  get areOwed(): boolean {
    return !this.#owed().next().done;
  }

  /** A request of a type that no node has ever answered; null if there is none. */
  get ignored(): Request | null {
    return this.#owed().find(({ body }) => !this.#answeredTypes.has(body.type)) ?? null;
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** Asks a node something that it must answer. */
  setUp(node: number, question: Question, now: Millis): void {
    this.#ask(this.#byNode[node]![0]!, question, "set-up", now);
  }

  /** Gives an errand to a client of a node, as soon as one is free. */
  add(node: number, errand: Errand, patienceMs: Millis, now: Millis): void {
    const own = this.#byNode[node]!;
    const free = this.#surroundings.workload.isInTurn
      ? own[0]!.task === null ? own[0] : undefined
      : own.find(({ task }) => task === null);
    const backlog = this.#backlogs[node]!;
    if (free !== undefined) this.#begin(free, errand, "load", patienceMs, now);
    else if (backlog.length < BACKLOG_MAX) backlog.push({ errand, patienceMs });
    else this.skipped++;
  }

  /** Has the first client of a node do a final errand. */
  addFinal(node: number, errand: Errand, patienceMs: Millis, now: Millis): void {
    this.#begin(this.#byNode[node]![0]!, errand, "final", patienceMs, now);
  }

  /** Drops the errands that haven't begun. */
  dropBacklogs(): void {
    for (const backlog of this.#backlogs) this.skipped += backlog.splice(0).length;
  }

  /** Makes the clients of a node stop what they do, and expect nothing of what they have asked. */
  abandon(node: number): void {
    this.#backlogs[node] = [];
    for (const client of this.#byNode[node]!) {
      this.#finish(client);
      client.abandoned = client.asked;
      for (const [id, { purpose }] of client.open) if (purpose === "set-up") client.open.delete(id);
    }
  }

  /**
   * Takes a message for a client.
   *
   * @returns The request that it is the first to answer, or what is wrong with it as an answer; null if
   *   it is none.
   */
  answer(name: string, answer: Body, now: Millis): Request | Complaint | null {
    const client = this.#byName.get(name);
    if (client === undefined) return null;
    const id = answer.in_reply_to as number;
    const open = client.open.get(id);
    if (open === undefined) return misdirected(client, answer);
    const { request, purpose } = open;
    const { workload } = this.#surroundings;
    const complaint = complaintAbout(request.body, answer, workload, purpose !== "set-up");
    if (complaint !== null) return complaint;
    client.open.delete(id);
    this.#answeredTypes.add(request.body.type);
    request.outcome = outcomeOf(request.body, answer, workload);
    request.answer = answer;
    request.answeredAt = now;
    if (client.asked === id) this.#goOn(client, answer.type === "error" ? null : answer, now);
    return request;
  }

  /** Lets those go on who have waited long enough. */
  tick(now: Millis): void {
    while (this.#waits.nextDue <= now) {
      const [client, id] = this.#waits.pop()!;
      if (client.asked === id) this.#goOn(client, null, now);
    }
  }

  *#owed(): Generator<Request> {
    for (const { open, abandoned } of this.#byName.values()) {
      for (const [id, { request }] of open) if (id > abandoned) yield request;
    }
  }

  #begin(client: Client, errand: Errand, purpose: Purpose, patienceMs: Millis, now: Millis): void {
    if (client.task === null) this.#busy++;
    client.task = { steps: errand(client.name, client.node), purpose, patienceMs };
    this.#goOn(client, null, now);
  }

  #goOn(client: Client, answer: Body | null, now: Millis): void {
    const { task } = client;
    if (task === null) return;
    const step = task.steps.next(answer);
    if (!step.done) {
      this.requests.push(this.#ask(client, step.value, task.purpose, now));
      this.#waits.push(now + task.patienceMs, [client, client.asked]);
      return;
    }
    this.#finish(client);
    const next = this.#backlogs[client.node]!.shift();
    if (next !== undefined) this.#begin(client, next.errand, "load", next.patienceMs, now);
  }

  #finish(client: Client): void {
    if (client.task !== null) this.#busy--;
    client.task = null;
  }

  #ask(client: Client, body: Question, purpose: Purpose, now: Millis): Request {
    const { name, node } = client;
    const id = ++client.asked;
    const request: Request = {
      client: name,
      node,
      id,
      body,
      askedAt: now,
      isFinal: purpose === "final",
      deliveriesBefore: this.#surroundings.deliveries.length,
      outcome: "unknown",
      answer: null,
      answeredAt: Infinity,
    };
    client.open.set(id, { request, purpose });
    this.#surroundings.send(name, node, { ...body, msg_id: id });
    return request;
  }
}

/** Complains if a message looks like the answer that a client waits for, but names no request. A second
 * answer to the same request is no mistake: the network may have doubled it on its way. */
function misdirected({ open, asked }: Client, answer: Body): Complaint | null {
  const type = open.get(asked)?.request.body.type;
  const id = answer.in_reply_to;
  const isKnown = typeof id === "number" && id >= 1 && id <= asked;
  if (type === undefined || answer.type !== `${type}_ok` || isKnown) return null;
  return {
    sentence: `answered ${type} with ${briefText(answer, 160)}, which names no request`,
    advice: `The body of an answer needs "in_reply_to" with the "msg_id" of its request: ${asked}`,
  };
}
