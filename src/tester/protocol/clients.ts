/**
 * The clients of a test run. Each client is attached to one node, reaches that node without delay,
 * and runs one operation at a time.
 *
 * A client that times out continues with its next operation, so that a lost message doesn't block
 * the client for the rest of the run. A late reply still counts.
 */

import { DueQueue } from "../../base/due_queue.ts";
import { briefJson } from "../../base/json_text.ts";
import type { Millis } from "../../base/process.ts";
import type { Body, Rules } from "./messages.ts";
import { classifyReply, type Diagnostic, findExtraField, validateReply } from "./replies.ts";
import type { Delivery, Request } from "./run_record.ts";
import type {
  ClientOperation,
  OperationSteps,
  RequestBody,
  Workload,
} from "./workloads/workload.ts";

/** `set-up` requests aren't checked and must succeed. `final` requests read the converged state. */
export type RequestPurpose = "set-up" | "load" | "final";

/** How many operations may be queued for a node's clients. */
const MAX_BACKLOG = 16;

interface Task {
  readonly steps: OperationSteps;
  readonly purpose: RequestPurpose;
  readonly timeoutMs: Millis;
}

interface PendingRequest {
  readonly request: Request;
  readonly purpose: RequestPurpose;
}

interface Client {
  readonly name: string;
  readonly node: number;
  /** The requests that have no reply yet, by `msg_id`. */
  readonly pending: Map<number, PendingRequest>;
  /** The `msg_id` of the latest request, which the current task is waiting for. */
  lastId: number;
  /** Replies up to this `msg_id` are no longer expected, but still count if they arrive. */
  abandonedUpTo: number;
  task: Task | null;
}

export interface ClientContext {
  readonly workload: Workload;
  readonly rules: Rules;
  readonly deliveries: readonly Delivery[];
  send(client: string, node: number, body: Body): void;
}

/** All clients. Times are relative to the start of the load phase. */
export class Clients {
  readonly requests: Request[] = [];
  /** The number of operations dropped because no client was free. */
  skipped = 0;
  readonly #context: ClientContext;
  readonly #byName = new Map<string, Client>();
  readonly #byNode: Client[][];
  readonly #backlogs: { readonly operation: ClientOperation; readonly timeoutMs: Millis }[][];
  /** The clients' timeouts, each with the `msg_id` that it applies to. */
  readonly #timeouts = new DueQueue<readonly [Client, number]>();
  readonly #repliedTypes = new Set<string>();
  #busyCount = 0;

  /** Requires at least as many clients as nodes. */
  constructor(nodes: number, clients: number, context: ClientContext) {
    this.#context = context;
    this.#byNode = Array.from({ length: nodes }, () => []);
    this.#backlogs = Array.from({ length: nodes }, () => []);
    for (let number = 0; number < clients; number++) {
      const name = `c${number}`;
      const node = number % nodes;
      const client = { name, node, pending: new Map(), lastId: 0, abandonedUpTo: 0, task: null };
      this.#byName.set(name, client);
      this.#byNode[node]!.push(client);
    }
  }

  /** The next time at which a client may time out. */
  get deadline(): Millis {
    return this.#timeouts.nextDueAt;
  }

  /** Whether all clients are idle, with no operation in progress. */
  get areIdle(): boolean {
    return this.#busyCount === 0;
  }

  /** Whether any expected reply is outstanding. */
  get hasOutstanding(): boolean {
    return !this.#outstanding().next().done;
  }

  /** An outstanding request of a type that no node has ever replied to, or null. */
  get ignoredRequest(): Request | null {
    return this.#outstanding().find(({ body }) => !this.#repliedTypes.has(body.type)) ?? null;
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** Sends a set-up request, which the node must reply to. */
  setUp(node: number, body: RequestBody, now: Millis): void {
    this.#sendRequest(this.#byNode[node]![0]!, body, "set-up", now);
  }

  /** Assigns an operation to one of a node's clients, or queues it until a client is free. */
  add(node: number, operation: ClientOperation, timeoutMs: Millis, now: Millis): void {
    const clients = this.#byNode[node]!;
    const idleClient = this.#context.workload.isSequential
      ? clients[0]!.task === null ? clients[0] : undefined
      : clients.find(({ task }) => task === null);
    const backlog = this.#backlogs[node]!;
    if (idleClient !== undefined) {
      this.#startOperation(idleClient, operation, "load", timeoutMs, now);
    } else if (backlog.length < MAX_BACKLOG) {
      backlog.push({ operation, timeoutMs });
    } else this.skipped++;
  }

  /** Starts a final operation on a node's first client. */
  addFinal(node: number, operation: ClientOperation, timeoutMs: Millis, now: Millis): void {
    this.#startOperation(this.#byNode[node]![0]!, operation, "final", timeoutMs, now);
  }

  /** Drops the operations that haven't started. */
  dropBacklogs(): void {
    for (const backlog of this.#backlogs) this.skipped += backlog.splice(0).length;
  }

  /** Abandons the requests to a node that has been killed, and records when. */
  handleCrash(node: number, now: Millis): void {
    for (const request of this.#outstanding()) if (request.node === node) request.crashedAt = now;
    this.abandon(node);
  }

  /** Cancels the operations of a node's clients, and stops expecting replies to their requests. */
  abandon(node: number): void {
    this.#backlogs[node] = [];
    for (const client of this.#byNode[node]!) {
      this.#finishTask(client);
      client.abandonedUpTo = client.lastId;
      for (const [id, { purpose }] of client.pending) {
        if (purpose === "set-up") client.pending.delete(id);
      }
    }
  }

  /**
   * Handles a message for a client.
   *
   * @returns The request if this is its first reply, a diagnostic if the reply is malformed, or
   * null if the message is ignored.
   */
  handleReply(name: string, reply: Body, now: Millis): Request | Diagnostic | null {
    const client = this.#byName.get(name);
    if (client === undefined) return null;
    const id = reply.in_reply_to as number;
    const pending = client.pending.get(id);
    if (pending === undefined) {
      const diagnostic = checkUnmatchedReply(client, reply);
      return diagnostic &&
        this.#handleMalformedReply(client.pending.get(client.lastId)!, diagnostic);
    }
    const { request, purpose } = pending;
    const { workload, rules } = this.#context;
    const diagnostic = validateReply(request.body, reply, workload, purpose !== "set-up");
    if (diagnostic !== null) {
      if (this.#handleMalformedReply(pending, diagnostic) !== null) return diagnostic;
      client.pending.delete(id);
      this.#repliedTypes.add(request.body.type);
      if (client.lastId === id) this.#advance(client, null, now);
      return null;
    }
    const extraField = rules === "maelstrom"
      ? findExtraField(request.body, reply, workload)
      : undefined;
    if (extraField !== undefined) request.extraField = extraField;
    client.pending.delete(id);
    this.#repliedTypes.add(request.body.type);
    request.outcome = classifyReply(request.body, reply, workload);
    request.answer = reply;
    request.answeredAt = now;
    if (client.lastId === id) {
      this.#advance(client, reply.type === "error" ? null : reply, now);
    }
    return request;
  }

  /** Advances the clients that have timed out. */
  tick(now: Millis): void {
    while (this.#timeouts.nextDueAt <= now) {
      const [client, id] = this.#timeouts.pop()!;
      if (client.lastId === id) this.#advance(client, null, now);
    }
  }

  /**
   * Returns the diagnostic if it ends the run. Under Maelstrom's rules, the request's outcome just
   * remains unknown.
   */
  #handleMalformedReply(
    { request, purpose }: PendingRequest,
    diagnostic: Diagnostic,
  ): Diagnostic | null {
    if (this.#context.rules === "mpcomm" || purpose === "set-up") return diagnostic;
    request.malformedAnswer ??= diagnostic;
    return null;
  }

  *#outstanding(): Generator<Request> {
    for (const { pending, abandonedUpTo } of this.#byName.values()) {
      for (const [id, { request }] of pending) if (id > abandonedUpTo) yield request;
    }
  }

  #startOperation(
    client: Client,
    operation: ClientOperation,
    purpose: RequestPurpose,
    timeoutMs: Millis,
    now: Millis,
  ): void {
    if (client.task === null) this.#busyCount++;
    client.task = { steps: operation(client.name, client.node), purpose, timeoutMs };
    this.#advance(client, null, now);
  }

  #advance(client: Client, reply: Body | null, now: Millis): void {
    const { task } = client;
    if (task === null) return;
    const step = task.steps.next(reply);
    if (!step.done) {
      this.requests.push(this.#sendRequest(client, step.value, task.purpose, now));
      this.#timeouts.push(now + task.timeoutMs, [client, client.lastId]);
      return;
    }
    this.#finishTask(client);
    const next = this.#backlogs[client.node]!.shift();
    if (next !== undefined) {
      this.#startOperation(client, next.operation, "load", next.timeoutMs, now);
    }
  }

  #finishTask(client: Client): void {
    if (client.task !== null) this.#busyCount--;
    client.task = null;
  }

  #sendRequest(client: Client, body: RequestBody, purpose: RequestPurpose, now: Millis): Request {
    const { name, node } = client;
    const id = ++client.lastId;
    const request: Request = {
      client: name,
      node,
      id,
      body,
      requestedAt: now,
      isFinal: purpose === "final",
      deliveriesBefore: this.#context.deliveries.length,
      outcome: "unknown",
      answer: null,
      answeredAt: Infinity,
    };
    client.pending.set(id, { request, purpose });
    this.#context.send(name, node, { ...body, msg_id: id });
    return request;
  }
}

/**
 * Returns a diagnostic if a message looks like the awaited reply but refers to no request. A second
 * reply to the same request is allowed, because the network may have duplicated the request.
 */
function checkUnmatchedReply(
  { pending, lastId }: Client,
  reply: Body,
): Diagnostic | null {
  const type = pending.get(lastId)?.request.body.type;
  const id = reply.in_reply_to;
  const isKnown = typeof id === "number" && id >= 1 && id <= lastId;
  if (type === undefined || reply.type !== `${type}_ok` || isKnown) return null;
  return {
    sentence: `answered ${type} with ${briefJson(reply, 160)}, which doesn't identify a request`,
    advice: `The body of an answer needs "in_reply_to" with the "msg_id" of its request: ${lastId}`,
  };
}
