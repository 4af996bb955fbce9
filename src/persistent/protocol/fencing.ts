/**
 * Fencing tokens, which keep a request that its client has given up from taking effect after a later one.
 *
 * On each new connection, a client sends its first request with an empty token. The coordinator doesn't
 * carry that out, but issues a new token for the member, and from then on refuses all others. So
 * whatever is still under way on earlier connections is dead before the new one has any effect.
 *
 * A client that is refused, and still waits, repeats its request with the current token. So several
 * processes can send for one member. It also makes forgetting a token safe: nothing is stored, and a
 * restart or a new leader fences off all earlier requests.
 *
 * @module
 */

import { PERSISTENT_LANDMARKS } from "./landmarks.ts";
import { MAX_MEMBERS, type MemberId, type Reply, type Request } from "./messages.ts";

/** Asks for a new token. */
const NO_TOKEN = "";

/** Those that aren't members have tokens too, such as for `register`. */
const TOKENS_KEPT = 4 * MAX_MEMBERS;

/** The coordinator's side: the current token of each member. */
export class FencingTokens {
  readonly #epoch: string;
  /** The most recently issued last. */
  readonly #tokens = new Map<MemberId, string>();
  #issued = 0;

  /** @param epoch No other run of any coordinator has this ID. */
  constructor(epoch: string) {
    this.#epoch = epoch;
  }

  /** Null if a request may be carried out; otherwise the token to repeat it with. */
  check({ id, token }: Request): string | null {
    if (token === undefined) return null; // Its client doesn't use tokens.
    const current = this.#tokens.get(id);
    if (token === current) return null;
    if (token !== NO_TOKEN) PERSISTENT_LANDMARKS.fenced.pass();
    return token === NO_TOKEN || current === undefined ? this.#issue(id) : current;
  }

  #issue(id: MemberId): string {
    const token = `${this.#epoch}/${(++this.#issued).toString(36)}`;
    this.#tokens.delete(id);
    this.#tokens.set(id, token);
    if (this.#tokens.size > TOKENS_KEPT) this.#tokens.delete(this.#tokens.keys().next().value!);
    return token;
  }
}

/** A client's side of one connection. */
export class ConnectionFence {
  /** Null if the coordinator doesn't know tokens. */
  #token: string | null = NO_TOKEN;

  /** Whether the first answer has come. Until then, only one request may be sent. */
  get isEstablished(): boolean {
    return this.#token !== NO_TOKEN;
  }

  /** The request as it is sent. */
  stamp(request: Request): Request {
    return this.#token === null ? request : { ...request, token: this.#token };
  }

  /** Takes an answer. If it says to repeat the request, so do the answers to all that were sent since. */
  mustRepeat(reply: Reply): boolean {
    if (reply.type === "error" && reply.token !== undefined) {
      this.#token = reply.token;
      return true;
    }
    if (this.#token === NO_TOKEN) this.#token = null;
    return false;
  }
}
