/**
 * Which of a group's coordinators to ask: the one that last answered, and when it doesn't, the next.
 *
 * @module
 */

import { NotLetIn } from "../../core/host/door.ts";
import { briefly } from "../../core/host/tcp_errors.ts";
import { type Address, formatAddress } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";

/** The coordinator of a group, or several, of which each takes any request. */
export type Coordinators = Address | readonly Address[];

/** How long one of several coordinators may be silent: a stopped process still accepts connections.
 * With less, a busy one would be left too soon. */
const SILENCE_MS: Millis = 3000;

/** A coordinator was reached, but the request remains unanswered. */
export class NoAnswer extends Error {
  constructor(address: Address, readonly why: string) {
    super(`No answer from the coordinator at ${formatAddress(address)} (${why})`);
  }
}

/** The answer makes no sense: another attempt at this address would be no better. */
export class Misunderstanding extends Error {
  constructor(address: Address, why: string) {
    super(`${formatAddress(address)} isn't a coordinator, or runs another version: ${why}`);
  }
}

/** A coordinator says that none of them leads, and why. */
export class NoLeader extends Error {}

/** The coordinators, and whose turn it is. Clients that share it learn from each other. */
export class CoordinatorChoice {
  readonly addresses: readonly Address[];
  #current: Address;

  /** Takes a choice as it is. */
  static of(coordinators: Coordinators | CoordinatorChoice): CoordinatorChoice {
    if (coordinators instanceof CoordinatorChoice) return coordinators;
    return new CoordinatorChoice("host" in coordinators ? [coordinators] : coordinators);
  }

  private constructor(addresses: readonly Address[]) {
    if (addresses[0] === undefined) throw new RangeError("There must be a coordinator");
    this.addresses = addresses;
    this.#current = addresses[0];
  }

  /** All of them, in the order in which to try them now. */
  get round(): readonly Address[] {
    const first = this.addresses.indexOf(this.#current);
    return [...this.addresses.slice(first), ...this.addresses.slice(0, first)];
  }

  /** How long to wait for each, so that all get their turn within the patience. Infinity if there is
   * no other one to go to. */
  silenceMs(patienceMs: Millis): Millis {
    const count = this.addresses.length;
    return count === 1 ? Infinity : Math.ceil(Math.min(SILENCE_MS, patienceMs / count));
  }

  /** This one has answered. */
  stayWith(address: Address): void {
    this.#current = address;
  }

  /** This one hasn't. */
  leave(address: Address): void {
    if (address === this.#current) this.#current = this.round[1] ?? address;
  }
}

/** What went wrong last at each coordinator that was tried for a request. */
export class Failures {
  readonly #addresses: readonly Address[];
  readonly #errors = new Map<Address, Error>();

  constructor({ addresses }: CoordinatorChoice) {
    this.#addresses = addresses;
  }

  /** Whether none of the addresses is a coordinator's. */
  get isHopeless(): boolean {
    return this.#addresses.every((each) => this.#errors.get(each) instanceof Misunderstanding);
  }

  /** All in one line. */
  get error(): Error {
    const errors = [...this.#errors.values()];
    if (this.#addresses.length === 1) return errors[0]!;
    const told = errors.find((error) => error instanceof NoLeader);
    if (told !== undefined) return told;
    const tried = this.#addresses.flatMap((address) => {
      const error = this.#errors.get(address);
      return error === undefined ? [] : [`${formatAddress(address)} (${inBrief(error)})`];
    });
    return new Error(`No coordinator answers at ${tried.join(", ")}`);
  }

  add(address: Address, error: Error): void {
    // The last attempt has little time left: it mustn't hide what a coordinator has explained.
    if (this.#errors.get(address) instanceof NoLeader && error instanceof NoAnswer) return;
    this.#errors.set(address, error);
  }

  /** There was an answer. */
  clear(): void {
    this.#errors.clear();
  }
}

function inBrief(error: Error): string {
  if (error instanceof NoAnswer) return error.why;
  if (error instanceof Misunderstanding) return "no coordinator, or another version";
  if (error.cause instanceof NotLetIn) return `doesn't let us in: ${error.cause.message}`;
  return briefly(error.cause ?? error);
}
