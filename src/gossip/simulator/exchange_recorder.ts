/**
 * Records the anti-entropy of one simulated process, for `checkers/exchanges.ts` and
 * `checkers/schedule.ts`.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type {
  ExchangeAction,
  ExchangeLog,
  ExchangeMessage,
  ExchangeStep,
} from "../history/exchange_steps.ts";
import type { GossipNode } from "../protocol/gossip_node.ts";
import type { GossipMessage, Rumor } from "../protocol/messages.ts";

/** The log of one process. */
export class ExchangeRecorder implements ExchangeLog {
  readonly node: ProcessId;
  readonly steps: ExchangeStep[] = [];
  readonly #time: { readonly nowMs: Millis };
  readonly #clock: { readonly now: Millis };
  /** What it has sent while handling a digest or a supply; null at other times. */
  #replies: ExchangeMessage[] | null = null;
  #heard = 0;
  #wasHot = false;

  constructor(node: ProcessId, time: { readonly nowMs: Millis }, clock: { readonly now: Millis }) {
    this.node = node;
    this.#time = time;
    this.#clock = clock;
  }

  /** Adds a step. */
  add(action: ExchangeAction): void {
    this.steps.push(Object.assign(action, { at: this.#time.nowMs, localAt: this.#clock.now }));
  }

  /** The process has heard a rumor. */
  heard(rumor: Rumor): void {
    this.#heard++;
    this.add({ step: "heard", rumor });
  }

  /** The process sends a message of any type. */
  sent(to: string, message: GossipMessage): void {
    if (message.type !== "digest" && message.type !== "supply") return;
    if (this.#replies === null) this.add({ step: "opened", sent: { to, message } });
    else this.#replies.push({ to, message });
  }

  /** Passes a message of any type to the process. */
  deliver(message: GossipMessage, gossip: GossipNode, now: Millis): void {
    if (message.type !== "digest" && message.type !== "supply") return gossip.receive(message, now);
    const from = message.from.address;
    const heardBefore = this.#heard;
    const sent: ExchangeMessage[] = this.#replies = [];
    gossip.receive(message, now);
    this.#replies = null;
    if (message.type === "digest") {
      this.add({ step: "digest", from, message, kept: gossip.rumors, sent });
    } else this.add({ step: "supply", from, message, isAnyNew: this.#heard > heardBefore, sent });
  }

  /** The process has ended a turn. */
  turnEnded(gossip: GossipNode): void {
    const isHot = gossip.hotCount > 0;
    if (this.#wasHot && !isHot) this.add({ step: "cooled" });
    this.#wasHot = isHot;
  }
}
