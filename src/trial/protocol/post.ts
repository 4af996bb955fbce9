/**
 * Brings the messages of a trial to those whom they name: nodes, services and clients. Times are on
 * the host's clock.
 *
 * @module
 */

import { briefText } from "../../core/protocol/json_text.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Random } from "../../core/protocol/random.ts";
import type { Complaint } from "./answers.ts";
import { APPLICATION, type Body, type Message, nodeName, SERVICES } from "./messages.ts";
import { type Link, Network, type Parcel } from "./network.ts";
import { createServices, type Service } from "./services.ts";
import type { Fate, Flight } from "./trial_record.ts";

/** Where messages leave. */
export interface PostOutbox {
  /** Writes a line to a node; it has no line break yet. */
  write(node: number, line: string): void;
  /** Is told of each message when its way has ended; null if nobody wants to know. */
  readonly observe: ((flight: Flight) => void) | null;
}

/** Who there is. */
export interface PostSurroundings {
  readonly nodes: number;
  /** For the services. */
  readonly random: Random;
  readonly outbox: PostOutbox;
  linkOf(from: number, to: number): Link;
  isClient(name: string): boolean;
  /** Takes what a node tells a client, or the application. */
  hear(node: number, message: Message): void;
}

/** How many messages may wait for a node that starts. */
const HELD_MAX = 10_000;

/** All who have a name, and the ways between them. */
export class Post {
  readonly network: Network;
  /** The nodes that have no process now. */
  readonly dead = new Set<number>();
  /** What waits for the nodes that aren't set up yet. A program with a thread for each message would
   * otherwise answer a peer before it has learned its own name. */
  readonly #held = new Map<number, Parcel[]>();
  readonly #around: PostSurroundings;
  /** Of the nodes, then of the services. */
  readonly #names: readonly string[];
  readonly #numbers: ReadonlyMap<string, number>;
  readonly #services: readonly Service[];
  #ids = 0;
  #ranks = 0;

  constructor(surroundings: PostSurroundings) {
    const { nodes, linkOf, random } = surroundings;
    const services = createServices(random);
    this.network = new Network(nodes, linkOf, this.#arrive);
    this.#around = surroundings;
    this.#names = [...Array.from({ length: nodes }, (_, node) => nodeName(node)), ...SERVICES];
    this.#numbers = new Map(this.#names.map((name, number) => [name, number]));
    this.#services = SERVICES.map((name) => services[name]);
  }

  /** Complains if a message names somebody who doesn't exist. */
  misaddressed({ src, dest, body }: Message): Complaint | null {
    const { isClient } = this.#around;
    if (!this.#numbers.has(src) && !isClient(src)) {
      return {
        sentence: `sent ${briefText(body)} with "src": ${briefText(src)}`,
        advice: `"src" is the node's own name: keep the "node_id" that came with init`,
      };
    }
    if (this.#numbers.has(dest) || isClient(dest) || dest === APPLICATION) return null;
    return {
      sentence: `sent ${briefText(body)} to ${briefText(dest)}, but nobody has this name`,
      advice: `"dest" is one of the "node_ids" that came with init, the "src" of a request, ` +
        `${APPLICATION} for a delivery, or a service: ${SERVICES.join(", ")}`,
    };
  }

  /** Notes that a node has got a new process, or has lost it. */
  setAlive(node: number, isAlive: boolean, now: Millis): void {
    this.dead[isAlive ? "delete" : "add"](node);
    if (isAlive) this.#held.set(node, []);
    else this.open(node, now);
  }

  /** Writes a client's request to its node. */
  ask(client: string, node: number, body: Body, now: Millis): void {
    const dest = this.#names[node]!;
    const line = JSON.stringify({ id: this.#ids++, src: client, dest, body });
    this.#around.outbox.write(node, line);
    this.#observeLocal(client, { dest, body, line }, now);
  }

  /** Takes a node's message. */
  send(node: number, message: Message, now: Millis): void {
    const to = this.#numbers.get(message.dest);
    if (to === undefined) return this.#tellClient(node, message, now);
    // It may need an answer to finish its set-up.
    if (this.#held.size > 0) this.open(node, now);
    this.#post(node, to, message, now);
  }

  /** Lets a node that has started have its messages. */
  open(node: number, now: Millis): void {
    const parcels = this.#held.get(node) ?? [];
    this.#held.delete(node);
    for (const parcel of parcels) this.#arrive(parcel, "arrived", now);
  }

  #post(from: number, to: number, message: Message, sentAt: Millis): void {
    this.network.send({ from, to, message, sentAt, sentRank: this.#ranks++, isDuplicate: false });
  }

  #tellClient(node: number, message: Message, now: Millis): void {
    this.#observeLocal(this.#names[node]!, message, now);
    this.#around.hear(node, message);
  }

  #observeLocal(from: string, message: Omit<Message, "src" | "hasId">, now: Millis): void {
    this.#around.outbox.observe?.({
      from,
      to: message.dest,
      body: message.body,
      length: message.line.length,
      sentAt: now,
      endedAt: now,
      sentRank: this.#ranks,
      endedRank: this.#ranks++,
      fate: "arrived",
      isDuplicate: false,
    });
  }

  readonly #arrive = (parcel: Parcel, itsFate: Fate, now: Millis): void => {
    const { from, to, message, sentAt, sentRank, isDuplicate } = parcel;
    const held = itsFate === "arrived" ? this.#held.get(to) : undefined;
    if (held !== undefined && held.length < HELD_MAX) return void held.push(parcel);
    const isDeaf = held !== undefined || this.dead.has(to);
    const fate = itsFate === "arrived" && isDeaf ? "unheard" : itsFate;
    this.#around.outbox.observe?.({
      from: this.#names[from]!,
      to: this.#names[to]!,
      body: message.body,
      length: message.line.length,
      sentAt,
      endedAt: now,
      fate,
      isDuplicate,
      sentRank,
      endedRank: this.#ranks++,
    });
    if (fate !== "arrived") return;
    if (to >= this.#around.nodes) return this.#serve(parcel, now);
    if (message.dest !== this.#names[to]) return this.#tellClient(to, message, now);
    // Maelstrom gives each message an id, and some programs insist on one.
    const { line, hasId } = message;
    this.#around.outbox.write(to, hasId ? line : `{"id":${this.#ids++},${line.slice(1)}`);
  };

  /** The answer goes back the way that the request came, and on to its `src` if that is a client. */
  #serve({ from, to, message: request }: Parcel, now: Millis): void {
    const { nodes, isClient } = this.#around;
    const src = this.#names[to]!;
const dest = isClient(request.src) ? request.src : this.#names[from]!;
    const answer = this.#services[to - nodes]!(request.body, dest);
    const body = { ...answer, in_reply_to: request.body.msg_id ?? null };
    const line = JSON.stringify({ src, dest, body });
    this.#post(to, from, { src, dest, body, line, hasId: false }, now);
  }
}
