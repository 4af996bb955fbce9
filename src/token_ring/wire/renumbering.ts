/**
 * Translates the node numbers in a message for a list that has the same machines in a different
 * order.
 */

import type { ProcessId } from "../../base/process.ts";
import type { RingMessage, RingView } from "../protocol/messages.ts";

export class Renumbering {
  readonly #numbers: readonly ProcessId[];
  /** Caches the last view, since most tokens carry the same one. */
  #view: RingView | null = null;
  #renumbered: RingView | null = null;

  /** @param numbers Each node's number in the target list. */
  constructor(numbers: readonly ProcessId[]) {
    this.#numbers = numbers;
  }

  node(node: ProcessId): ProcessId {
    return this.#numbers[node]!;
  }

  /** Returns the message with the target list's numbers. */
  message(message: RingMessage): RingMessage {
    switch (message.type) {
      case "token": {
        const { token } = message;
        const waiting = token.waiting.map((node) => this.node(node));
        return { ...message, token: { ...token, waiting, view: this.#renumberView(token.view) } };
      }
      case "renew":
        return { ...message, view: this.#renumberView(message.view) };
      case "hello":
      case "want":
        return { ...message, next: this.#next(message.next) };
      case "promise": {
        const { candidate, next } = message;
        const renumberedCandidate = candidate === undefined
          ? {}
          : { candidate: this.node(candidate) };
        return { ...message, ...renumberedCandidate, next: this.#next(next) };
      }
      case "ack":
      case "leave":
      case "support":
      case "propose":
      case "refuse":
      case "query":
      case "report":
        return message;
    }
  }

  #next(next: ProcessId | null): ProcessId | null {
    return next === null ? null : this.node(next);
  }

  #renumberView(view: RingView): RingView {
    if (this.#view === view) return this.#renumbered!;
    const members = view.members.map(({ node, incarnation, next }) => ({
      node: this.node(node),
      incarnation,
      next: this.#next(next),
    }));
    this.#view = view;
    return this.#renumbered = { number: view.number, members };
  }
}
