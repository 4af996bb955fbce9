/**
 * Translates the numbers of nodes in a message for a list that has the same machines in another
 * sequence.
 *
 * @module
 */

import type { ProcessId } from "../../core/protocol/process.ts";
import type { RingMessage, RingView } from "../protocol/messages.ts";

/** Gives nodes the numbers that they have in another list. */
export class Renumbering {
  readonly #numbers: readonly ProcessId[];
  /** The last view, since most tokens have the same one. */
  #view: RingView | null = null;
  #renumbered: RingView | null = null;

  /** @param numbers The number of each node in that list. */
  constructor(numbers: readonly ProcessId[]) {
    this.#numbers = numbers;
  }

  /** The number of a node in that list. */
  node(node: ProcessId): ProcessId {
    return this.#numbers[node]!;
  }

  /** The message with the numbers of that list. */
  message(message: RingMessage): RingMessage {
    switch (message.type) {
      case "token": {
        const { token } = message;
        const waiting = token.waiting.map((node) => this.node(node));
        return { ...message, token: { ...token, waiting, view: this.#viewOf(token.view) } };
      }
      case "renew":
        return { ...message, view: this.#viewOf(message.view) };
      case "hello":
      case "want":
        return { ...message, next: this.#next(message.next) };
      case "promise": {
        const { candidate, next } = message;
        const isFor = candidate === undefined ? {} : { candidate: this.node(candidate) };
        return { ...message, ...isFor, next: this.#next(next) };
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

  #viewOf(view: RingView): RingView {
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
