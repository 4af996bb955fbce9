/**
 * Formats and parses the marker lines in a participant's log. Marker lines start with `#`, and
 * unrecognized `#` lines are ignored. Their wording is part of the on-disk format.
 *
 * ```text
 * # store STORE after SEQ for ID
 * # epochs ID@SEQ ID@SEQ
 * # deregistered
 * # restored: the store lost all messages after SEQ, at least up to SEQ
 * # deleted: the store lost messages SEQ to SEQ
 * # replaced: another store begins; later messages of the earlier one won't come
 * ```
 *
 * The last one means that the store was replaced, so no more messages will arrive from the old
 * store.
 */

import type { LogMarker, LossMarker } from "../../persistent/protocol/log_state.ts";
import { describeRange } from "../../persistent/protocol/messages.ts";

export type { LossMarker };

const STORE_PATTERN = /^# store (\S+) after (\d{1,15}) for (\S+)$/;
const EPOCHS_PATTERN = /^# epochs((?: [!-~]{1,24}@\d{1,15}){0,128})$/;
const RESTORED_PATTERN =
  /^# restored: the store lost all messages after (\d{1,15})(?:, at least up to (\d{1,15}))?$/;
const DELETED_PATTERN = /^# deleted: the store lost messages (\d{1,15}) to (\d{1,15})$/;
const REPLACED_LINE =
  "# replaced: another store begins; later messages of the earlier one won't come";

/** Formats a marker, including the line break. */
export function formatMarkerLine(marker: LogMarker): string {
  switch (marker.type) {
    case "store":
      return `# store ${marker.store} after ${marker.after} for ${marker.id}\n`;
    case "epochs":
      return `# epochs${marker.epochs.map(({ id, after }) => ` ${id}@${after}`).join("")}\n`;
    case "deregistered":
      return "# deregistered\n";
    case "replaced":
      return `${REPLACED_LINE}\n`;
    case "restored": {
      const upToClause = marker.upTo > marker.after ? `, at least up to ${marker.upTo}` : "";
      return `# restored: the store lost all messages after ${marker.after}${upToClause}\n`;
    }
    case "deleted":
      return `# deleted: the store lost messages ${marker.first} to ${marker.last}\n`;
  }
}

/**
 * Parses a line that starts with `#`, without its line break. Returns null if it isn't a known
 * marker.
 */
export function parseMarkerLine(line: string): LogMarker | null {
  if (line === "# deregistered") return { type: "deregistered" };
  if (line === REPLACED_LINE) return { type: "replaced" };
  let match: RegExpExecArray | null;
  if ((match = STORE_PATTERN.exec(line)) !== null) {
    return { type: "store", store: match[1]!, after: Number(match[2]), id: match[3]! };
  }
  if ((match = EPOCHS_PATTERN.exec(line)) !== null) {
    const epochs = [...match[1]!.matchAll(/ (\S+)@(\d+)/g)]
      .map(([, id, after]) => ({ id: id!, after: Number(after) }));
    return { type: "epochs", epochs };
  }
  if ((match = RESTORED_PATTERN.exec(line)) !== null) {
    return { type: "restored", after: Number(match[1]), upTo: Number(match[2] ?? match[1]) };
  }
  if ((match = DELETED_PATTERN.exec(line)) !== null) {
    return { type: "deleted", first: Number(match[1]), last: Number(match[2]) };
  }
  return null;
}

/**
 * Whether a line that failed to parse looks like a marker that determines where the log resumes.
 */
export function isDamagedMarker(line: string): boolean {
  return /^# (?:store \S+ after \d|epochs \S+@\d|deregistered\S)/.test(line);
}

/** Describes a loss for the user. */
export function describeLoss(loss: LossMarker): string {
  if (loss.type === "deleted") {
    const [verb, pronoun] = loss.first === loss.last ? ["was", "it"] : ["were", "them"];
    return `${describeRange(loss.first, loss.last)} ${verb} deleted from the coordinator's store ` +
      `before this member got ${pronoun}`;
  }
  const { after, upTo } = loss;
  const endDescription = after === 0 ? "has no messages" : `ends at message ${after}`;
  const lostRangeClause = upTo > after ? `, including ${describeRange(after + 1, upTo)}` : "";
  return `the coordinator's store was restored from an older copy, which ${endDescription}: messages sent after ` +
    `that copy are lost${lostRangeClause}, and their sequence numbers will be reused`;
}
