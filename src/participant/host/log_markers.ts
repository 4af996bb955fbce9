/**
 * Formats and parses the marker lines in a participant's log. Marker lines start with `#`, and
 * unrecognized `#` lines are ignored. Their wording is part of the on-disk format.
 *
 * ```text
 * # store STORE after SEQ for ID
 * # abandoned ID@SEQ ID@SEQ
 * # epochs ID@SEQ ID@SEQ
 * # deregistered
 * # restored: the store lost all messages after SEQ, at least up to SEQ
 * # deleted: the store lost messages SEQ to SEQ
 * ```
 *
 * A checkpoint repeats the state that the lines before it imply, so any reader may ignore it. It is
 * a single line, so that a crash can't leave a part of that state:
 *
 * ```text
 * # checkpoint STORE after SEQ for ID at MS abandoned ID@SEQ epochs ID@SEQ ID@SEQ member
 * ```
 */

import type { LogMarker, LogState, LossMarker } from "../../persistent/protocol/log_state.ts";
import { describeRange, type MemberId } from "../../persistent/protocol/messages.ts";
import type { Epoch } from "../../persistent/protocol/store_history.ts";

const STORE_PATTERN = /^# store (\S+) after (\d{1,15}) for (\S+)$/;
const EPOCHS_PATTERN = /^# (epochs|abandoned)((?: [!-~]{1,24}@\d{1,15}){0,128})$/;
const RESTORED_PATTERN =
  /^# restored: the store lost all messages after (\d{1,15})(?:, at least up to (\d{1,15}))?$/;
const DELETED_PATTERN = /^# deleted: the store lost messages (\d{1,15}) to (\d{1,15})$/;
const CHECKPOINT_PATTERN =
  /^# checkpoint (\S+) after (\d{1,15}) for (\S+)(?: at (\d{1,16}))?(?: abandoned((?: [!-~]{1,24}@\d{1,15}){0,128}))?(?: epochs((?: [!-~]{1,24}@\d{1,15}){0,128}))? (member|deregistered)$/;

/** Formats a marker, including the line break. */
export function formatMarkerLine(marker: LogMarker): string {
  switch (marker.type) {
    case "store":
      return `# store ${marker.store} after ${marker.after} for ${marker.id}\n`;
    case "epochs":
    case "abandoned":
      return `# ${marker.type}${formatEpochs(marker.epochs)}\n`;
    case "deregistered":
      return "# deregistered\n";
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
  let match: RegExpExecArray | null;
  if ((match = STORE_PATTERN.exec(line)) !== null) {
    return { type: "store", store: match[1]!, after: Number(match[2]), id: match[3]! };
  }
  if ((match = EPOCHS_PATTERN.exec(line)) !== null) {
    return { type: match[1] as "epochs" | "abandoned", epochs: parseEpochs(match[2]!) };
  }
  if ((match = RESTORED_PATTERN.exec(line)) !== null) {
    return { type: "restored", after: Number(match[1]), upTo: Number(match[2] ?? match[1]) };
  }
  if ((match = DELETED_PATTERN.exec(line)) !== null) {
    return { type: "deleted", first: Number(match[1]), last: Number(match[2]) };
  }
  return null;
}

/** Formats a checkpoint, including the line break. */
export function formatCheckpointLine(state: LogState, id: MemberId): string {
  const at = state.at === undefined ? "" : ` at ${state.at}`;
  const abandoned = state.abandoned === undefined
    ? ""
    : ` abandoned${formatEpochs(state.abandoned)}`;
  const epochs = state.epochs === undefined ? "" : ` epochs${formatEpochs(state.epochs)}`;
  const status = state.isMember ? "member" : "deregistered";
  const head = `# checkpoint ${state.store} after ${state.logged} for ${id}`;
  return `${head}${at}${abandoned}${epochs} ${status}\n`;
}

/** Parses a line without its line break. Returns null if it isn't an intact checkpoint. */
export function parseCheckpointLine(line: string): { id: MemberId; state: LogState } | null {
  const [, store, logged, id, at, abandoned, epochs, status] = CHECKPOINT_PATTERN.exec(line) ?? [];
  if (store === undefined || id === undefined) return null;
  const state = {
    store,
    logged: Number(logged),
    isMember: status === "member",
    ...(at === undefined ? {} : { at: Number(at) }),
    ...(abandoned === undefined ? {} : { abandoned: parseEpochs(abandoned) }),
    ...(epochs === undefined ? {} : { epochs: parseEpochs(epochs) }),
  };
  return { id, state };
}

function formatEpochs(epochs: readonly Epoch[]): string {
  return epochs.map(({ id, after }) => ` ${id}@${after}`).join("");
}

function parseEpochs(text: string): Epoch[] {
  return [...text.matchAll(/ (\S+)@(\d+)/g)]
    .map(([, id, after]) => ({ id: id!, after: Number(after) }));
}

/**
 * Whether a line that failed to parse looks like a marker that determines where the log resumes.
 */
export function isDamagedMarker(line: string): boolean {
  return /^# (?:store \S+ after \d|(?:epochs|abandoned) \S+@\d|deregistered\S)/.test(line);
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
