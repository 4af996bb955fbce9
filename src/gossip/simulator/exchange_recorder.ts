/**
 * Records the anti-entropy of one simulated process, for `checkers/exchanges.ts` and
 * `checkers/schedule.ts`.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type {
  ExchangeAction,
  ExchangeLog,
  ExchangeMessage,
  ExchangeStep,
} from "../history/exchange_steps.ts";
import type { GossipNode } from "../protocol/gossip_node.ts";
import type { GossipMessage, Rumor } from "../protocol/messages.ts";

/** The anti-entropy log of one process. */
export class ExchangeRecorder implements ExchangeLog {
  readonly node: ProcessId;
  readonly steps: ExchangeStep[] = [];
  readonly #time: { readonly nowMs: Millis };
  readonly #clock: { readonly now: Millis };
  /** The messages sent while a digest or a supply is being handled; null at other times. */
  #replies: ExchangeMessage[] | null = null;
  #heard = 0;
  #wasHot = false;

  constructor(node: ProcessId, time: { readonly nowMs: Millis }, clock: { readonly now: Millis }) {
    this.node = node;
    this.#time = time;
    this.#clock = clock;
  }

  add(action: ExchangeAction): void {
    this.steps.push(Object.assign(action, { at: this.#time.nowMs, localAt: this.#clock.now }));
  }

  /** Records that the process has received a rumor. */
  heard(rumor: Rumor): void {
    this.#heard++;
    this.add({ step: "heard", rumor });
  }

  /** Records an outgoing message, if it belongs to anti-entropy. */
  sent(to: string, message: GossipMessage): void {
    if (message.type !== "digest" && message.type !== "supply") return;
    if (this.#replies === null) this.add({ step: "opened", sent: { to, message } });
    else this.#replies.push({ to, message });
  }

  /** Passes a message to the process, and records it if it belongs to anti-entropy. */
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

  /** Records whether the process stopped spreading rumors in this turn. */
  turnEnded(gossip: GossipNode): void {
    const isHot = gossip.hotCount > 0;
    if (this.#wasHot && !isHot) this.add({ step: "cooled" });
    this.#wasHot = isHot;
  }
}
