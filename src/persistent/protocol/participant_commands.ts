/** The outcomes of a participant's commands, and the sequence of requests that `join` makes. */

import type { Millis } from "../../base/process.ts";
import { type ErrorReply, type MemberStatus, OUTCOME_UNKNOWN } from "./messages.ts";

/**
 * The maximum time that the coordinator needs to detect that another process with this ID has died.
 * `join` keeps retrying for this long.
 */
const ID_CONFLICT_TIMEOUT_MS: Millis = 5000;
const ID_CONFLICT_RETRY_MS: Millis = 250;

/**
 * The result of a command: either the coordinator has stored the command, or the command failed for
 * `reason`.
 */
export type CommandOutcome =
  | { readonly ok: true; readonly seq: number }
  | {
    readonly ok: false;
    readonly reason: string;
    /** The member's status according to the coordinator. Named after the reply's wire field. */
    readonly standing?: MemberStatus | undefined;
    /** The `code` of the coordinator's error, if it has one. */
    readonly code?: string;
  };

export function refusalOutcome({ reason, standing, code }: ErrorReply): CommandOutcome {
  return { ok: false, reason, standing, ...(code === undefined ? {} : { code }) };
}

/** A `join` in progress. It reconnects, and registers if the coordinator doesn't know the member. */
export class JoinSequence {
  readonly #deadline: Millis;
  #command: "join" | "register" = "join";

  constructor(now: Millis) {
    this.#deadline = now + ID_CONFLICT_TIMEOUT_MS;
  }

  /** The command to run next. */
  get command(): "join" | "register" {
    return this.#command;
  }

  /** Handles a failure. Returns the delay before the next command, or null if `join` has failed. */
  failed({ standing, code }: CommandOutcome & { readonly ok: false }, now: Millis): Millis | null {
    const wasRegistering = this.#command === "register";
    this.#command = !wasRegistering && standing === "unknown" ? "register" : "join";
    if (this.#command === "register") return 0;
    // A new request is right whether or not this one has taken effect.
    if (code === OUTCOME_UNKNOWN) return 0;
    if (wasRegistering || standing !== "online" || now > this.#deadline) return null;
    // The coordinator may not have detected yet that this member's previous process has died.
    return ID_CONFLICT_RETRY_MS;
  }
}
