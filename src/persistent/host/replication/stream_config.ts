/**
 * The configuration of a replicated store's stream and bucket, and which changes to it are safe.
 *
 * @module
 */

import { DiscardPolicy, type StreamInfo } from "@nats-io/jetstream";
import { Unusable } from "./nats_errors.ts";

/** Marks our streams and buckets, and says their format. */
export const DESCRIPTION = "A part of an mpcomm coordinator's store, format 1";

/** The subject of a group's entries. */
export function entrySubject(name: string): string {
  return `mpcomm.${name}.entries`;
}

/** @throws {Unusable} if a stream, or that of a bucket, is somebody else's, or would drop what is needed. */
export function refuseUnfit({ config }: StreamInfo, what: string): void {
  if (config.description !== DESCRIPTION) {
    throw new Unusable(
      `${what} belongs to another program, or another version of mpcomm: end the URL with another /NAME`,
    );
  }
  const isBucket = config.subjects.some((subject) => subject.startsWith("$KV."));
  const isLimited = config.max_msgs > 0 || config.max_bytes > 0;
  const drops = config.max_age > 0 || !isBucket && config.max_msgs_per_subject > 0 ||
    isLimited && config.discard === DiscardPolicy.Old;
  if (drops) throw new Unusable(`${what} has been given a limit by which it drops messages`);
  if (!isBucket && !config.allow_direct) throw new Unusable(`${what} needs allow_direct`);
}
