/** Makes each node of a group send numbered messages all the time, also while it is stopping. */

import assert from "node:assert/strict";
import { pause } from "../../src/os/pause.ts";
import type { RunningProcess } from "../cli/processes.ts";
import { poll } from "../waiter.ts";
import type { ProcessHistory } from "./delivery_checks.ts";
import { Service } from "./rolling_upgrade.ts";

/** How often a process gets new messages, and its deliveries are read. */
const INTERVAL_MS = 50;

/** The maximum number of unacknowledged messages of one process. */
const WINDOW = 10;

/** The number of new messages from each process that count as progress. */
const MESSAGES_PER_STEP = 30;

/** A process that sends the messages on its stdin. */
export interface Endpoint {
  readonly process: RunningProcess;
  /** Resolves when it has joined the group. */
  ready(): Promise<unknown>;
  /** Returns the line that sends a text. */
  request(text: string): string;
  /** Returns the texts that it has delivered. This is called regularly, from its start on. */
  delivered(): readonly string[];
  /** Counts its acknowledged messages. By default, delivering an own message acknowledges it. */
  acknowledged?(): number;
}

export class MessageLoad implements Disposable {
  /** A service for each node. */
  readonly services: readonly Service[];
  readonly #senders: Sender[] = [];

  constructor(names: readonly string[], start: (name: string) => Endpoint) {
    this.services = names.map((name) =>
      new Service(name, async () => {
        const endpoint = start(name);
        const sender = new Sender(`${name}#${this.#senders.length + 1}`, endpoint);
        this.#senders.push(sender);
        await endpoint.ready();
        sender.isSending = true;
        return endpoint.process;
      })
    );
  }

  /** The histories of all processes, in the order in which they started. */
  get histories(): readonly ProcessHistory[] {
    return this.#senders;
  }

  /** Resolves when each node has delivered new messages from every node. */
  async makeProgress(): Promise<string> {
    await this.#untilDelivered(MESSAGES_PER_STEP);
    const total = this.#senders.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
    return `${total} messages acknowledged`;
  }

  /** Stops sending, and resolves when each node has delivered every node's last message. */
  async finish(): Promise<void> {
    this[Symbol.dispose]();
    await this.#untilDelivered(0);
  }

  [Symbol.dispose](): void {
    for (const sender of this.#senders) sender.isSending = false;
  }

  async #untilDelivered(furtherCount: number): Promise<void> {
    const senders = this.services.map(({ process }) =>
      this.#senders.find(({ endpoint }) => endpoint.process === process)!
    );
    const texts = senders.map(({ name, sent }) => `${name} ${sent + furtherCount}`);
    for (const receiver of senders) {
      for (const text of texts) {
        const { process } = receiver.endpoint;
        await poll(() => `delivery of ${text} at ${receiver.name}: ${process.stderr}`, () => {
          for (const sender of senders) sender.assertRunning();
          return receiver.delivered.includes(text);
        }, INTERVAL_MS);
      }
    }
  }
}

/** Drives one process until it exits, and records its history. */
class Sender implements ProcessHistory {
  readonly name: string;
  readonly endpoint: Endpoint;
  isSending = false;
  sent = 0;
  acknowledged = 0;
  delivered: readonly string[] = [];
  #failure: unknown = null;

  constructor(name: string, endpoint: Endpoint) {
    this.name = name;
    this.endpoint = endpoint;
    this.#run().catch((error) => this.#failure = error);
  }

  get isRunning(): boolean {
    return !this.endpoint.process.hasEnded;
  }

  assertRunning(): void {
    assert.ifError(this.#failure);
    assert.ok(this.isRunning, `${this.name} has exited: ${this.endpoint.process.stderr}`);
  }

  async #run(): Promise<void> {
    while (this.isRunning) {
      let lines = "";
      while (this.isSending && this.sent < this.acknowledged + WINDOW) {
        lines += `${this.endpoint.request(`${this.name} ${++this.sent}`)}\n`;
      }
      if (lines !== "") this.endpoint.process.type(lines).catch(() => {}); // It may be exiting.
      await pause(INTERVAL_MS);
      this.#record();
    }
  }

  #record(): void {
    this.delivered = this.endpoint.delivered();
    const own = this.delivered.filter((text) => text.startsWith(`${this.name} `));
    // A delivery still counts if a restored snapshot lacks the message.
    this.acknowledged = this.endpoint.acknowledged?.() ?? Math.max(this.acknowledged, own.length);
  }
}
