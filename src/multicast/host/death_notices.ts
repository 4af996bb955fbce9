/**
 * Notifies the other processes of a group about dead processes that only this process knows of:
 * those whose exit the local kernel has proved, and those that it declares dead.
 */

import { formatAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { Contact } from "../protocol/discovery/named_group_events.ts";
import type { MemberRequest } from "../wire/member_requests.ts";
import { type MemberResult, sendMemberRequest } from "./member_client.ts";

/**
 * The timeout is short, because a late notice might be applied to a new process with the same name
 * and address.
 */
const REQUEST_TIMEOUT_MS: Millis = 1000;

export interface DeathNoticesOptions {
  /** The hash of the group's title and settings. */
  readonly settingsHash: number;
  readonly authenticator: Authenticator | undefined;
  /** Cancels all requests. */
  readonly signal: AbortSignal;
}

/**
 * Sends notices about dead processes. Each call makes one attempt, so that callers retry with
 * up-to-date information.
 */
export class DeathNotices {
  readonly #options: DeathNoticesOptions;
  /** The requests in flight, by subject and address. */
  readonly #pendingRequests = new Map<string, Promise<MemberResult>>();

  constructor(options: DeathNoticesOptions) {
    this.#options = options;
  }

  /** Notifies the recipients that the local kernel has proved the exit of the `dead` processes. */
  sendProofs(dead: readonly Contact[], recipients: readonly Contact[]): void {
    if (dead.length === 0) return;
    const processes = dead.map(({ name, host, port, id }) => ({
      name,
      address: { host, port },
      id,
    }));
    const request = { type: "exited", terms: this.#options.settingsHash, processes } as const;
    for (const contact of recipients) this.#send(contact, request);
  }

  /** Asks the recipients to declare the processes with this name dead, except for `replacement`. */
  sendRemoval(name: string, replacement: number | undefined, recipients: readonly Contact[]): void {
    const request = {
      type: "remove",
      terms: this.#options.settingsHash,
      name,
      ...(replacement !== undefined && { replacement }),
    } as const;
    for (const contact of recipients) this.#send(contact, request);
  }

  /** Resolves when no request is in flight. */
  async untilIdle(): Promise<void> {
    await Promise.all(this.#pendingRequests.values());
  }

  /**
   * Sends the request, unless a request on the same subject to the same address is still in flight.
   */
  #send({ host, port }: Contact, request: MemberRequest): void {
    const subject = request.type === "remove" ? `remove ${request.name}` : request.type;
    const key = `${subject} ${formatAddress({ host, port })}`;
    if (this.#pendingRequests.has(key)) return;
    const { authenticator, signal } = this.#options;
    const reply = sendMemberRequest({ host, port }, request, {
      authenticator,
      signal,
      timeoutMs: REQUEST_TIMEOUT_MS,
    })
      .finally(() => this.#pendingRequests.delete(key));
    this.#pendingRequests.set(key, reply);
  }
}
