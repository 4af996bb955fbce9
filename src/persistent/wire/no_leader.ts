/**
 * The error that a replicated coordinator returns for `status` while there is no working leader.
 *
 * The error has the code `no_leader`. Older participants ignore the code and look for a form of the
 * word "lead" in the reason, and older coordinators send only the reason. The texts in this file
 * are therefore part of the wire format.
 */

import type { ErrorReply } from "../protocol/messages.ts";

const NO_LEADER_CODE = "no_leader";
const NO_LEADER_PATTERN = /\blead(?:s|er|ing)?\b/i;
const MAX_REASON_LENGTH = 1000;

/** The error reasons, or the constant parts of them. Each must match `NO_LEADER_PATTERN`. */
export const NO_LEADER_TEXTS = {
  noLeader: "No coordinator leads at the moment",
  storeUnavailable: "The leading coordinator waits for its store",
  misaddressed: "The leader's address leads to another coordinator",
  /** How connection errors refer to the leader. */
  leaderRole: "leading coordinator",
} as const;

export function noLeaderReply(reason: string): ErrorReply {
  return {
    type: "error",
    request: "",
    reason: reason.slice(0, MAX_REASON_LENGTH),
    code: NO_LEADER_CODE,
  };
}

/** Whether an error in reply to `status` means that there is no working leader. */
export function isNoLeaderReply(reply: ErrorReply): boolean {
  if (reply.code !== undefined) return reply.code === NO_LEADER_CODE;
  return reply.request === "" && NO_LEADER_PATTERN.test(reply.reason);
}
