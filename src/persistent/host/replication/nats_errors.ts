/**
 * Explains the errors of the NATS client and servers in terms of their cause.
 *
 * @module
 */

import { JetStreamApiError } from "@nats-io/jetstream";
import { errors } from "@nats-io/transport-node";
import { TransientError } from "../../../core/host/transient_error.ts";

/** The servers can't be used as they are, so the command ends instead of waiting. If the cause is
 * transient, a later start may succeed. */
export class Unusable extends Error {}

/** JetStream's number for an error, if it has one. */
export function codeOf(error: unknown): number | undefined {
  return error instanceof JetStreamApiError ? error.code : undefined;
}

/** Why a connection failed, in one line. */
export function connectError(error: Error): Error {
  if (error instanceof errors.AuthorizationError) {
    return new Unusable("the server refuses the user, password or token");
  }
  const isTls = /certificate|\btls\b|UnknownIssuer/i.test(error.message);
  // A server that ends during the handshake is unreachable, like one that ends before it.
  if (!isTls || /socket disconnected|handshake eof/.test(error.message)) {
    return new Error(`no NATS server answers (${error.message.split("\n")[0] || "refused"})`);
  }
  // Deno gives this message for an unknown authority, but also for a certificate that has expired or
  // isn't valid yet, as when the clock is behind after a boot.
  if (/unable to verify the first certificate/.test(error.message)) {
    const reason = `TLS fails: ${explain(error)} (check its dates, NATS_CA and the clock)`;
    return new Unusable(reason, { cause: new TransientError(error.message) });
  }
  return new Unusable(`TLS fails: ${explain(error)}`);
}

/** The library says that JetStream isn't enabled whenever nobody takes a request. */
export function explain(error: unknown): string {
  if (error instanceof errors.TimeoutError) return "the servers don't answer";
  const { name, message, cause } = error as Error;
  const refusal = [error, cause].find((one) => one instanceof errors.PermissionViolationError);
  if (refusal !== undefined) {
    return `the NATS login lacks the permission for a ${refusal.operation} on ${refusal.subject}`;
  }
  const isLeaderless = name === "JetStreamNotEnabled" ||
    error instanceof errors.RequestError && error.isNoResponders() ||
    /temporarily unavailable/.test(message);
  if (isLeaderless) {
    return "the servers have no leader for the stream: half of them are away, or it was deleted";
  }
  const isFull = /insufficient (?:storage )?resources|resource limits exceeded|maximum bytes/;
  if (isFull.test(message)) {
    return "the servers are full: give JetStream more room (max_file_store)";
  }
  return /no suitable peers/.test(message)
    ? "fewer than that run with JetStream in this cluster, and have room"
    : message.split("\n")[0]!;
}
