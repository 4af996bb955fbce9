/**
 * Tells the other processes of a group about deaths that only this one knows of: those that its kernel
 * proves, and that of the predecessor which it was told to replace.
 *
 * @module
 */

import type { Door } from "../../core/host/door.ts";
import { formatAddress } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Contact } from "../protocol/standing/standing_news.ts";
import type { MemberRequest } from "../wire/member_requests.ts";
import { askMember, type MemberAnswer } from "./member_client.ts";

/** Short, because a late notice might meet a new process with the same name and address. */
const TIMEOUT_MS: Millis = 1000;

/** Options of {@linkcode DeathNotices}. */
export interface DeathNoticesOptions {
  /** The hash of the group's title and settings. */
  readonly terms: number;
  readonly door: Door | undefined;
  /** Ends all requests. */
  readonly signal: AbortSignal;
}

/** The notices of one process. Each call makes one attempt, so callers repeat it with fresh facts. */
export class DeathNotices {
  readonly #options: DeathNoticesOptions;
  /** The requests in progress, by type and address. */
  readonly #pending = new Map<string, Promise<MemberAnswer>>();

  constructor(options: DeathNoticesOptions) {
    this.#options = options;
  }

  /** Tells these that the local kernel has proved the exit of the `dead`. */
  sendProofs(dead: readonly Contact[], to: readonly Contact[]): void {
    if (dead.length === 0) return;
    const processes = dead.map(({ name, host, port, id }) => ({
      name,
      address: { host, port },
      id,
    }));
    const request = { type: "exited", terms: this.#options.terms, processes } as const;
    for (const contact of to) this.#send(contact, request);
  }

  /** Asks these to declare the unreachable process of this name dead. */
  sendRemoval(name: string, to: readonly Contact[]): void {
    const request = { type: "remove", terms: this.#options.terms, name } as const;
    for (const contact of to) this.#send(contact, request);
  }

  /** Resolves when no request is in progress. */
  async settled(): Promise<void> {
    await Promise.all(this.#pending.values());
  }

  /** Does nothing if such a request to this address is still in progress. */
  #send({ host, port }: Contact, request: MemberRequest): void {
    const key = `${request.type} ${formatAddress({ host, port })}`;
    if (this.#pending.has(key)) return;
    const { door, signal } = this.#options;
    const answer = askMember({ host, port }, request, { door, signal, timeoutMs: TIMEOUT_MS })
      .finally(() => this.#pending.delete(key));
    this.#pending.set(key, answer);
  }
}
