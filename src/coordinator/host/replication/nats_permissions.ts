/**
 * Tests a login's permissions before a store is deleted or created. NATS has no way to list
 * permissions, so each test is a request that the servers reject after checking the permission.
 */

import { headers, type NatsConnection } from "@nats-io/transport-node";
import type { Millis } from "../../../base/process.ts";
import { waitAtMost } from "../../../os/pause.ts";
import { TransientError } from "../../../os/transient_error.ts";
import { describeNatsError, findPermissionError, UnusableStoreError } from "./nats_errors.ts";
import { entrySubject, STORE_PARTS, streamName } from "./stream_config.ts";

/** How long to wait for rejections after the connected server has checked the permissions. */
const REPLY_WAIT_MS: Millis = 500;

/**
 * This timeout is long because a request that has timed out no longer receives the permission
 * error. A connection to a silent server closes well before the timeout expires.
 */
const REQUEST_TIMEOUT_MS: Millis = 30_000;

/** @throws {UnusableStoreError} if the login isn't allowed to create and write a group's store. */
export async function requireWriteAccess(connection: NatsConnection, group: string): Promise<void> {
  await requirePublishAccess(connection, [
    ...STORE_PARTS.map((part) => `$JS.API.STREAM.CREATE.${streamName(group, part)}`),
    entrySubject(group),
    `$KV.${group}.checkpoint`,
    `$KV.${group}.latest`,
  ]);
}

/**
 * @throws {UnusableStoreError} if the login isn't allowed to delete both parts of a group's store.
 */
export async function requireDeleteAccess(
  connection: NatsConnection,
  group: string,
): Promise<void> {
  const subjects = STORE_PARTS.map((part) => `$JS.API.STREAM.DELETE.${streamName(group, part)}`);
  await requirePublishAccess(connection, subjects);
}

/** @throws {UnusableStoreError} if the login isn't allowed to subscribe to the subject. */
export async function requireSubscribeAccess(
  connection: NatsConnection,
  subject: string,
): Promise<void> {
  const failures: unknown[] = [];
  const subscription = connection.subscribe(subject, {
    callback: (error) => void (error !== null && failures.push(error)),
  });
  await connection.flush();
  subscription.unsubscribe();
  throwIfForbidden(failures);
}

/**
 * Sends a harmless request to each subject: the API rejects a body that isn't JSON, and a stream
 * rejects a message that is addressed to another stream.
 */
async function requirePublishAccess(
  connection: NatsConnection,
  subjects: readonly string[],
): Promise<void> {
  const options = { headers: headers(), timeout: REQUEST_TIMEOUT_MS };
  options.headers.set("Nats-Expected-Stream", "no such stream");
  const failures: unknown[] = [];
  const replies = Promise.all(
    subjects.map((subject) =>
      connection.request(subject, "permission test", options).catch((error) => failures.push(error))
    ),
  );
  await connection.flush();
  await waitAtMost(REPLY_WAIT_MS, replies);
  throwIfForbidden(failures);
}

function throwIfForbidden(failures: readonly unknown[]): void {
  const permissionFailure = failures.find(findPermissionError);
  if (permissionFailure === undefined) return;
  throw new UnusableStoreError(describeNatsError(permissionFailure), {
    cause: new TransientError("The servers can reload their permissions"),
  });
}
