/** Encodes a replica's state: a length-prefixed msgpack header, then the snapshot, then the log. */

import { sumBy } from "../../base/sum.ts";
import { HEADER_BYTES, readFrameLength, writeFrameLength } from "../../codec/framing.ts";
import { decodeValue, encodeValue } from "../../codec/msgpack.ts";
import { array, boolean, integer, nullable, record, text } from "../../codec/validation.ts";
import type { StateCodec } from "../protocol/program_group.ts";
import type { LogPosition, ReplicaState, SenderCounts } from "../protocol/replica_log.ts";

/** A sanity limit, far above the number of senders in any real group. */
const MAX_SENDERS = 10_000_000;

const count = integer(0, Number.MAX_SAFE_INTEGER);
const id = integer(1, 2 ** 32 - 1);
const digest = integer(-(2 ** 31), 2 ** 31 - 1);
const name = text(1, 64);

/**
 * All fields except the snapshot's content and the log. `isKept` is whether the state includes a
 * log. The field names are part of the wire format.
 */
const checkHeader = record({
  position: count,
  digest: array(digest, 2),
  senders: array(record<SenderCounts>({ id, name, seq: count, own: count }), MAX_SENDERS),
  names: array(record({ id, name }), MAX_SENDERS),
  snapshot: nullable(record({ isJson: boolean, bytes: count })),
  isKept: boolean,
});

export const stateCodec: StateCodec = {
  encode({ snapshot, from: { position, digest, senders }, log, names }) {
    const encodedHeader = encodeValue({
      position,
      digest,
      senders,
      names: Array.from(names, ([id, name]) => ({ id, name })),
      snapshot: snapshot && { isJson: snapshot.isJson, bytes: snapshot.content.length },
      isKept: log !== null,
    });
    const parts = [encodedHeader, snapshot?.content ?? EMPTY, log ?? EMPTY];
    const bytes = new Uint8Array(HEADER_BYTES + sumBy(parts, (part) => part.length));
    writeFrameLength(bytes, encodedHeader.length);
    let offset = HEADER_BYTES;
    for (const part of parts) {
      bytes.set(part, offset);
      offset += part.length;
    }
    return bytes;
  },
  decode(bytes) {
    try {
      const snapshotStart = HEADER_BYTES + readFrameLength(bytes);
      const { position, digest: [a = 0, b = 0], senders, names, snapshot, isKept } = checkHeader(
        decodeValue(bytes.subarray(HEADER_BYTES, snapshotStart)),
        "state",
      );
      const snapshotEnd = snapshotStart + (snapshot?.bytes ?? 0);
      if (snapshotEnd > bytes.length) return null;
      const from: LogPosition = { position, digest: [a, b], senders };
      return {
        snapshot: snapshot &&
          { isJson: snapshot.isJson, content: bytes.slice(snapshotStart, snapshotEnd) },
        from,
        log: isKept ? bytes.subarray(snapshotEnd) : null,
        names: new Map(names.map(({ id, name }) => [id, name])),
      } satisfies ReplicaState;
    } catch {
      return null;
    }
  },
};

const EMPTY = new Uint8Array(0);
