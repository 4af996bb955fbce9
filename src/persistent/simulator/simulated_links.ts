/**
 * The delivery connections of a coordinator's process, as its host keeps them.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import type { LinkEnd, MemberId, Message } from "../protocol/messages.ts";
import type { OpenWords } from "../protocol/participant.ts";
import { callParticipant, type Refusal } from "./call_participant.ts";
import { USUAL_SIGN_MS } from "./persistent_bounds.ts";
import type { PersistentWorld } from "./persistent_world.ts";
import type { ConnectionEnd, DeliveryAnswer, DeliveryConnection } from "./simulated_connection.ts";

/** When to give up an attempt to connect, in the usual times between two heartbeats. */
const CONNECT_TIMEOUT_SIGNS = 5;

/** A delivery connection, and whom it serves. */
export interface ServedLink {
  readonly link: number;
  readonly id: MemberId;
  readonly session: string;
}

/** The process that has the connections. */
export interface LinksHost {
  /** The number of its machine. */
  readonly coordinator: number;
  /** Does something as soon as the process runs. */
  awake(action: () => void): void;
  /** The participant has answered, or acknowledges. */
  heard(served: ServedLink, answer: Exclude<DeliveryAnswer, { type: "refused" }>): void;
  /** The connection couldn't be made; `isGone` if its process is known to have exited. */
  failed(served: ServedLink, isGone: boolean): void;
  /** It has ended. */
  closed(served: ServedLink): void;
}

interface KeptLink extends ServedLink {
  readonly connection: DeliveryConnection;
  /** Whether the participant has answered. */
  isOpened: boolean;
}

/** The connections. */
export class SimulatedLinks {
  readonly #world: PersistentWorld;
  readonly #host: LinksHost;
  readonly #links = new Map<number, KeptLink>();

  constructor(world: PersistentWorld, host: LinksHost) {
    this.#world = world;
    this.#host = host;
  }

  /** How many are open. */
  get open(): number {
    return this.#links.values().filter(({ isOpened }) => isOpened).toArray().length;
  }

  /** Whether a connection is open, or being opened. */
  has(link: number): boolean {
    return this.#links.has(link);
  }

  /** Calls a participant. */
  connect(link: number, address: Address, words: OpenWords): void {
    const host = this.#host;
    let isDecided = false;
    let isGone = false;
    const fail = () => {
      isDecided = true;
      host.failed(served, isGone);
    };
    const end: ConnectionEnd<DeliveryAnswer> = {
      receive: (answer) =>
        host.awake(() => {
          if (!this.#links.has(link)) return; // Given up, or closed.
          if (answer.type === "refused") return void (isGone = true);
          served.isOpened = isDecided = true;
          host.heard(served, answer);
        }),
      closed: () =>
        host.awake(() => {
          if (!this.#links.delete(link)) return; // Given up, or closed.
          if (isDecided) host.closed(served);
          else fail();
        }),
    };
    // A real host asks the kernel, which is never wrong.
    const { isProofOfExit = (refusal) => refusal === "absent" } = this.#world.options.makers!;
    const onRefused = (refusal: Refusal) => isGone = isProofOfExit(refusal);
    const connection = callParticipant(this.#world, host.coordinator, address, end, onRefused);
    const served = { link, id: words.id, session: words.session, connection, isOpened: false };
    this.#links.set(link, served);
    connection.call({ type: "open", ...words });
    const { signOfLifeMs = USUAL_SIGN_MS } = this.#world.options;
    this.#world.time.after(CONNECT_TIMEOUT_SIGNS * signOfLifeMs, () =>
      host.awake(() => {
        if (isDecided) return;
        connection.hangUp();
        this.#links.delete(link);
        fail();
      }));
  }

  /** Sends messages. */
  deliver(link: number, messages: readonly Message[]): void {
    this.#links.get(link)?.connection.call({ type: "deliver", messages });
  }

  /** Says why, and ends a connection. Returns it, unless it had ended before. */
  close(link: number, why: LinkEnd): ServedLink | undefined {
    const served = this.#links.get(link);
    this.#links.delete(link);
    served?.connection.call({ type: "end", why });
    served?.connection.hangUp();
    return served;
  }

  /** Ends all without a word. Unless that `isClean`, what is in flight is lost. */
  end(isClean: boolean): void {
    for (const { connection } of this.#links.values()) {
      if (isClean) connection.hangUp();
      else connection.break();
    }
  }
}
