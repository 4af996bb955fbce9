/** The interface between a program and its member, independent of the encoding. */

import type { Snapshot } from "../protocol/replica_log.ts";

/** The maximum size of a request. Snapshots can be large. */
export const MAX_REQUEST_BYTES = 256 * 2 ** 20;

/** A program's digest of its state. Null turns the comparison off; undefined leaves it to the member. */
export type OwnDigest = string | null | undefined;

export interface RequestHandler {
  /** Multicasts a message. The caller must not modify `content` afterwards. */
  multicast(isText: boolean, content: Uint8Array): void;
  /** Handles the program's reply to `snapshot-wanted`; null if it has written the offered file. */
  snapshot(snapshot: Snapshot | null, digest?: unknown): void;
  /** Handles the program's reply to `applied-wanted`. */
  applied(position: unknown): void;
  /** Requests a linearizable read, which a `readable` event answers. */
  read(): void;
  leave(): void;
  /**
   * Handles an invalid request.
   *
   * @param intent The kind of request that was intended, if recognizable. A rejected message still
   * uses up a sequence number, and a rejected snapshot is requested again.
   */
  rejectRequest(reason: string, intent?: "message" | "snapshot"): void;
}

/** An event for a program, in its JSON form. */
export interface ChannelEvent {
  readonly event: string;
  readonly position?: number;
  readonly count?: number;
  readonly from?: unknown;
  readonly to?: unknown;
}

/** Decodes requests and encodes events. */
export interface Channel {
  /** Decodes input from the program. The caller must not modify `bytes` afterwards. */
  receive(bytes: Uint8Array): void;
  /** Signals the end of the input from the program. */
  end(): void;
  /**
   * Encodes a delivered message. `isSelf` is true if this program sent it. Only a durable group has
   * positions.
   */
  deliver(
    sender: string,
    seq: number,
    isText: boolean,
    content: Uint8Array,
    isSelf: boolean,
    position?: number,
  ): void;
  /** Encodes a `restore` event. The state includes this program's first `ownCount` messages. */
  restore(snapshot: Snapshot | null, ownCount: number, position?: number): void;
  writeEvent(event: ChannelEvent): void;
  readonly bufferedBytes: number;
  /** Removes and returns the buffered output. */
  takeOutput(): Uint8Array;
}

/** The valid requests, for error messages. */
export const VALID_REQUESTS =
  '{"multicast":"TEXT"}, {"read":true}, {"snapshot":STATE} or {"leave":true}';
