/** Classifies the errors of JetStream calls, and describes their causes. */

import { JetStreamApiCodes, JetStreamApiError } from "@nats-io/jetstream";
import { errors, type PermissionViolationError } from "@nats-io/transport-node";

/**
 * The servers can't be used in their current configuration, so the command exits instead of
 * waiting. If the cause is transient, a later start may succeed.
 */
export class UnusableStoreError extends Error {}

/** Returns JetStream's error code, if the error has one. */
export function apiErrorCode(error: unknown): number | undefined {
  return error instanceof JetStreamApiError ? error.code : undefined;
}

/** Whether the servers have JetStream, but the login's account doesn't. */
export function isAccountWithoutJetStream(error: unknown): boolean {
  return [error, (error as Error).cause]
    .some((candidate) =>
      apiErrorCode(candidate) === JetStreamApiCodes.JetStreamNotEnabledForAccount
    );
}

/** Whether a write was refused because of a server, account or stream limit. */
export function isStorageFullError(error: unknown): boolean {
  return /insufficient (?:storage )?resources|resource limits exceeded|maximum \w+ exceeded/
    .test((error as Error).message);
}

/** Returns the permission violation that caused an error, if any. */
export function findPermissionError(error: unknown): PermissionViolationError | undefined {
  return [error, (error as Error).cause]
    .find((candidate) => candidate instanceof errors.PermissionViolationError);
}

/**
 * Describes an error for the user. The library's own message is misleading: it claims that
 * JetStream isn't enabled whenever a request has no responder.
 */
export function describeNatsError(error: unknown): string {
  if (error instanceof errors.TimeoutError) return "the servers don't answer";
  const { name, message } = error as Error;
  const permissionError = findPermissionError(error);
  if (permissionError !== undefined) {
    // Each attempt has a new random inbox, which would make the same warning look like a new one.
    const subject = permissionError.subject.replace(/^_INBOX\..*/, "_INBOX.>");
    return `the NATS login lacks the permission for a ${permissionError.operation} on ${subject}`;
  }
  if (isAccountWithoutJetStream(error)) {
    return "JetStream isn't enabled for the login's account: enable it, or use another account";
  }
  const isLeaderless = name === "JetStreamNotEnabled" ||
    error instanceof errors.RequestError && error.isNoResponders() ||
    /temporarily unavailable/.test(message);
  if (isLeaderless) {
    return "the servers have no leader for the stream: half of them are away, " +
      "or beyond their max_file_store, or it was deleted";
  }
  if (/resource limits exceeded for account/.test(message)) {
    return "the servers are full for this account: raise its JetStream limit (max_file)";
  }
  if (/maximum (?:bytes|messages) exceeded/.test(message)) {
    return "the servers are full for this stream: raise its max_bytes or max_msgs";
  }
  if (/insufficient (?:storage )?resources|resource limits exceeded/.test(message)) {
    return "the servers are full: give JetStream more room (max_file_store)";
  }
  return /no suitable peers/.test(message)
    ? "fewer than that run with JetStream in this cluster, and have room"
    : message.split("\n")[0]!;
}
