/**
 * Routes the messages of a test run to nodes, services and clients. Times are on the host's clock.
 *
 * Messages between nodes are forwarded verbatim. Serializing them again would round 64-bit numbers,
 * and double the cost.
 */

import { briefJson } from "../../base/json_text.ts";
import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import { APPLICATION_ADDRESS, type Body, type Message, nodeName, SERVICES } from "./messages.ts";
import { JSON_MESSAGES, type Link, Network, type Packet } from "./network.ts";
import type { Diagnostic } from "./replies.ts";
import type { Flight, FlightOutcome } from "./run_record.ts";
import { createServices, type Service } from "./services.ts";

export interface RouterOutbox {
  /** Writes a line to a node. The line doesn't include its newline. */
  write(node: number, line: string): void;
  /** Called for each message when it arrives or is dropped; null if messages aren't recorded. */
  readonly observe: ((flight: Flight) => void) | null;
}

export interface RouterContext {
  readonly nodes: number;
  /** The random source of the services. */
  readonly random: Random;
  readonly outbox: RouterOutbox;
  linkOf(from: number, to: number): Link;
  isClient(name: string): boolean;
  /** Receives a node's message to a client or to the application. */
  onClientMessage(node: number, message: Message): void;
}

/** How many messages may be held for a node that is starting. */
const MAX_HELD_MESSAGES = 10_000;

export class Router {
  readonly network: Network;
  /** The nodes that currently have no process. */
  readonly deadNodes = new Set<number>();
  /**
   * The messages held for nodes that aren't set up yet. A program with a thread for each message
   * might otherwise reply to a peer before the program has learned its node's name.
   */
  readonly #heldPackets = new Map<number, Packet[]>();
  readonly #context: RouterContext;
  /** The names of the nodes, followed by those of the services. */
  readonly #names: readonly string[];
  readonly #addressesByName: ReadonlyMap<string, number>;
  readonly #services: readonly Service[];
  #nextId = 0;
  #nextRank = 0;

  constructor(context: RouterContext) {
    const { nodes, linkOf, random } = context;
    const services = createServices(random);
    this.network = new Network(nodes, linkOf, this.#handleArrival, JSON_MESSAGES);
    this.#context = context;
    this.#names = [...Array.from({ length: nodes }, (_, node) => nodeName(node)), ...SERVICES];
    this.#addressesByName = new Map(this.#names.map((name, number) => [name, number]));
    this.#services = SERVICES.map((name) => services[name]);
  }

  /** Returns a diagnostic if a message's source or destination doesn't exist. */
  validateAddresses({ src, dest, body }: Message): Diagnostic | null {
    const { isClient } = this.#context;
    if (!this.#addressesByName.has(src) && !isClient(src)) {
      return {
        sentence: `sent ${briefJson(body)} with "src": ${briefJson(src)}`,
        advice: '"src" must be the node\'s own name: keep the "node_id" from the init message',
      };
    }
    if (this.#addressesByName.has(dest) || isClient(dest) || dest === APPLICATION_ADDRESS) {
      return null;
    }
    return {
      sentence: `sent ${briefJson(body)} to ${briefJson(dest)}, which is not a known name`,
      advice:
        '"dest" must be one of the "node_ids" from the init message, the "src" of a request, ' +
        `${APPLICATION_ADDRESS} for a delivery, or a service: ${SERVICES.join(", ")}`,
    };
  }

  /** Records that a node's process has started or died. */
  setAlive(node: number, isAlive: boolean, now: Millis): void {
    this.deadNodes[isAlive ? "delete" : "add"](node);
    if (isAlive) this.#heldPackets.set(node, []);
    else this.releaseHeld(node, now);
  }

  /** Writes a client's request to its node. */
  sendRequest(client: string, node: number, body: Body, now: Millis): void {
    const dest = this.#names[node]!;
    const line = JSON.stringify({ id: this.#nextId++, src: client, dest, body });
    this.#context.outbox.write(node, line);
    this.#observeLocal(client, { dest, body, line }, now);
  }

  /** Routes a node's message. */
  send(node: number, message: Message, now: Millis): void {
    const to = this.#addressesByName.get(message.dest);
    if (to === undefined) return this.#sendToClient(node, message, now);
    // Release the node's held messages, because it may need a reply to finish its set-up.
    if (this.#heldPackets.size > 0) this.releaseHeld(node, now);
    this.#transmit(node, to, message, now);
  }

  /** Releases the messages held for a node. */
  releaseHeld(node: number, now: Millis): void {
    const packets = this.#heldPackets.get(node) ?? [];
    this.#heldPackets.delete(node);
    for (const packet of packets) this.#handleArrival(packet, "arrived", now);
  }

  #transmit(from: number, to: number, message: Message, sentAt: Millis): void {
    this.network.send({
      from,
      to,
      message,
      sentAt,
      sentRank: this.#nextRank++,
      isDuplicate: false,
    });
  }

  #sendToClient(node: number, message: Message, now: Millis): void {
    this.#observeLocal(this.#names[node]!, message, now);
    this.#context.onClientMessage(node, message);
  }

  #observeLocal(from: string, message: Omit<Message, "src" | "hasId">, now: Millis): void {
    this.#context.outbox.observe?.({
      from,
      to: message.dest,
      body: message.body,
      length: message.line.length,
      sentAt: now,
      endedAt: now,
      sentRank: this.#nextRank,
      endedRank: this.#nextRank++,
      outcome: "arrived",
      isDuplicate: false,
    });
  }

  readonly #handleArrival = (packet: Packet, networkOutcome: FlightOutcome, now: Millis): void => {
    const { from, to, message, sentAt, sentRank, isDuplicate } = packet;
    const heldPackets = networkOutcome === "arrived" ? this.#heldPackets.get(to) : undefined;
    if (heldPackets !== undefined && heldPackets.length < MAX_HELD_MESSAGES) {
      return void heldPackets.push(packet);
    }
    const isUnreachable = heldPackets !== undefined || this.deadNodes.has(to);
    const outcome = networkOutcome === "arrived" && isUnreachable ? "unheard" : networkOutcome;
    this.#context.outbox.observe?.({
      from: this.#names[from]!,
      to: this.#names[to]!,
      body: message.body,
      length: message.line.length,
      sentAt,
      endedAt: now,
      outcome,
      isDuplicate,
      sentRank,
      endedRank: this.#nextRank++,
    });
    if (outcome !== "arrived") return;
    if (to >= this.#context.nodes) return this.#callService(packet, now);
    if (message.dest !== this.#names[to]) return this.#sendToClient(to, message, now);
    // Maelstrom gives each message an id, and some programs require one.
    const { line, hasId } = message;
    this.#context.outbox.write(to, hasId ? line : `{"id":${this.#nextId++},${line.slice(1)}`);
  };

  /**
   * Replies to a request to a service. The reply returns along the request's route, and is then
   * forwarded to the request's `src` if that is a client.
   */
  #callService({ from, to, message: request }: Packet, now: Millis): void {
    const { nodes, isClient } = this.#context;
    const src = this.#names[to]!;
    const dest = isClient(request.src) ? request.src : this.#names[from]!;
    const reply = this.#services[to - nodes]!(request.body, dest);
    const body = { ...reply, in_reply_to: request.body.msg_id ?? null };
    const line = JSON.stringify({ src, dest, body });
    this.#transmit(to, from, { src, dest, body, line, hasId: false }, now);
  }
}
