/**
 * The configuration of a replicated store's stream and bucket: which streams belong to a group, and
 * which settings are safe.
 *
 * The rules cover every field of `StreamConfig` in nats-server's `server/stream.go`, from 2.9 to
 * 2.15. A field that a later server adds is accepted only with its zero value.
 *
 * While a setting is unsafe, writes fail as if the servers were down, so the protocol needs no
 * extra state. Exiting would make an operator restart every coordinator, and resetting the setting
 * would overrule the operator.
 */

import { MAX_ENTRY_BYTES } from "../../../persistent/protocol/replication/limits.ts";

/** Marks mpcomm's streams and buckets, and records their format. */
export const STREAM_DESCRIPTION = "A part of an mpcomm coordinator's store, format 1";

/** The size of the largest entry with its headers. */
export const MAX_PUBLICATION_BYTES = MAX_ENTRY_BYTES + 128;

/** Compacting a full stream takes about 30 entries, plus one for every two members. */
const MAX_SPARE_ENTRIES = 256;

/** The lowest `max_msgs` that leaves enough spare entries for a small group. */
const MIN_SAFE_MAX_MSGS = 128;

/** The two parts of a store. On the servers, a bucket is implemented as a stream too. */
export const STORE_PARTS = ["stream", "bucket"] as const;
export type StorePart = (typeof STORE_PARTS)[number];

/** A stream's configuration as the servers report it, including fields that the client doesn't know. */
export type StreamSettings = Readonly<Record<string, unknown>>;

export function entrySubject(group: string): string {
  return `mpcomm.${group}.entries`;
}

/** Returns the name of the NATS stream that implements a part. */
export function streamName(group: string, part: StorePart): string {
  return part === "stream" ? group : `KV_${group}`;
}

function partSubject(group: string, part: StorePart): string {
  return part === "stream" ? entrySubject(group) : `$KV.${group}.>`;
}

/**
 * Returns why the stream that has a part's name doesn't belong to this group, or null if it does.
 * The name alone proves nothing: the bucket of the group `shop` and the stream of the group
 * `KV_shop` have the same name.
 */
export function describeIfForeign(
  group: string,
  part: StorePart,
  settings: StreamSettings,
): string | null {
  const hasSubject = (subject: string) =>
    Array.isArray(settings.subjects) && settings.subjects.includes(subject);
  const subject = partSubject(group, part);
  const partName = `the ${part} ${group}`;
  const advice = "end the URL with another /NAME";
  if (settings.description !== STREAM_DESCRIPTION) {
    const remedy = hasSubject(entrySubject(group))
      ? `, or set its description back to "${STREAM_DESCRIPTION}" if that was edited`
      : "";
    return `${partName} belongs to another program, or another version of mpcomm: ${advice}${remedy}`;
  }
  if (hasSubject(subject)) return null;
  const otherGroup = part === "stream" ? group.replace(/^KV_/, "") : `KV_${group}`;
  const otherPart = part === "stream" ? "bucket" : "stream";
  return hasSubject(partSubject(otherGroup, otherPart))
    ? `${partName} would have the same name in NATS as the ${otherPart} of the group ${otherGroup}: ${advice}`
    : `${partName} doesn't have the subject ${subject}: set subjects back to that, or ${advice}`;
}

/** The inputs of a rule besides the value of its field. */
interface RuleContext {
  readonly group: string;
  readonly part: StorePart;
  readonly settings: StreamSettings;
  /** The number of servers that store the group's entries. */
  readonly streamReplicas: number;
}

/** Returns why a value is unsafe and how to fix it, or null if it is safe. */
type Rule = (value: unknown, context: RuleContext) => string | null;

/** The advice for settings that the servers refuse to change. */
const RECREATE_ADVICE = "NATS can't undo that, so back the store up and restore it with --fresh";

const ACCEPT_ANY: Rule = () => null;

/** Returns a rule that accepts only the zero value. */
function mustBeUnset(consequence: string, remedy = "remove it"): Rule {
  return (value) => isZero(value) ? null : `${consequence}: ${remedy}`;
}

/**
 * Returns a rule that accepts only the listed values, and the zero value, which stands for the
 * first listed value.
 */
function oneOf(
  safeValues: readonly string[],
  consequence: string,
  remedy = `set it to ${safeValues[0]}`,
): Rule {
  return (value) =>
    isZero(value) || safeValues.includes(value as string) ? null : `${consequence}: ${remedy}`;
}

function onlyFor(part: StorePart, rule: Rule): Rule {
  return (value, context) => context.part === part ? rule(value, context) : null;
}

/**
 * A size limit is safe with `discard: new`, because a stream at its limit then refuses writes
 * instead of dropping messages.
 */
const SIZE_LIMIT_RULE: Rule = (value, { part, settings }) => {
  if (!isLimit(value)) return null;
  if (settings.discard !== "new") {
    return "a limit that makes it drop messages: set it to -1, or discard to new";
  }
  return part === "bucket" && settings.max_msgs_per_subject !== 1
    ? "which old checkpoints would use up: set it to -1, or max_msgs_per_subject to 1"
    : null;
};

const RULES: Readonly<Record<string, Rule>> = {
  // Checked by `describeIfForeign`.
  name: ACCEPT_ANY,
  description: ACCEPT_ANY,

  // Settings that delete or lose messages.
  retention: oneOf(
    ["limits"],
    "so it keeps messages only for consumers",
    "set it to limits, or if NATS refuses that, back the store up and restore it with --fresh",
  ),
  max_age: mustBeUnset("a limit that makes it drop messages", "set it to 0"),
  max_msgs: (value, context) =>
    context.part === "bucket" && isLimit(value)
      ? "which may drop or refuse a checkpoint: set it to -1"
      : SIZE_LIMIT_RULE(value, context),
  max_bytes: SIZE_LIMIT_RULE,
  discard: oneOf(["new", "old"], "which mpcomm doesn't know"), // Only matters with a size limit.
  // All entries have the same subject. The bucket only needs the latest value of each key.
  max_msgs_per_subject: onlyFor(
    "stream",
    (value) => isLimit(value) ? "a limit that makes it drop messages: set it to -1" : null,
  ),
  storage: oneOf(["file"], "so a restart of the servers loses it", RECREATE_ADVICE),
  persist_mode: oneOf(
    ["default"],
    "so messages are confirmed before they are written",
    RECREATE_ADVICE,
  ),
  // NATS 2.10 purges the stream at every restart until the stream's first entry is above
  // `first_seq`, even if `first_seq` is 1.
  first_seq: mustBeUnset("so a server may purge it when it restarts", "set it to 0"),
  allow_rollup_hdrs: onlyFor(
    "stream", // Every bucket has this setting.
    mustBeUnset("so one publication can delete all entries", "set it to false"),
  ),
  template_owner: mustBeUnset("so it is deleted with that template", RECREATE_ADVICE),
  // The stream's own replica count is reported as part of the acknowledgement's durability.
  num_replicas: onlyFor(
    "bucket",
    (value, { streamReplicas }) =>
      Number(value) < Math.min(streamReplicas, 3)
        ? `so it doesn't survive the failures that the stream does: set it to ${streamReplicas}`
        : null,
  ),

  // Settings that add or move messages. An entry's index must be its sequence number in the stream.
  subjects: (value, { group, part }) =>
    (value as readonly string[]).length > 1
      ? `so it accepts messages from other programs: set it to ${partSubject(group, part)}`
      : null,
  mirror: mustBeUnset("so it copies another stream's messages", RECREATE_ADVICE),
  sources: mustBeUnset("so it copies other streams' messages"),
  subject_transform: mustBeUnset("so messages are stored under other subjects"),
  subject_delete_marker_ttl: mustBeUnset("so the servers add messages of their own", "set it to 0"),
  allow_msg_schedules: mustBeUnset("so the servers can add and delete messages", RECREATE_ADVICE),

  // Settings that make the servers refuse calls.
  max_msg_size: (value) =>
    isLimit(value) && value < MAX_PUBLICATION_BYTES
      ? `so a large message would block all others: set it to -1, or to ${MAX_PUBLICATION_BYTES} or more`
      : null,
  discard_new_per_subject: mustBeUnset("so it refuses further writes", "set it to false"),
  no_ack: mustBeUnset("so no write is confirmed", "set it to false"),
  sealed: mustBeUnset("so nothing can be written", RECREATE_ADVICE),
  allow_msg_counter: mustBeUnset("so it only accepts counters", RECREATE_ADVICE),
  deny_purge: onlyFor(
    "stream",
    mustBeUnset("so it would grow until the servers are full", RECREATE_ADVICE),
  ),
  allow_direct: onlyFor(
    "stream", // The bucket is read through its leader.
    (value) => value === true ? null : "so entries can't be read: set it to true",
  ),

  // Only matters when the servers are full: see `describeFullStreamRisks`.
  deny_delete: ACCEPT_ANY,

  // These apply to calls, headers and consumers that mpcomm doesn't use.
  duplicate_window: ACCEPT_ANY,
  allow_msg_ttl: ACCEPT_ANY,
  allow_atomic: ACCEPT_ANY,
  allow_batched: ACCEPT_ANY,
  max_consumers: ACCEPT_ANY,
  consumer_limits: ACCEPT_ANY,
  mirror_direct: ACCEPT_ANY, // Has no effect without `mirror`.

  // These don't change what is stored.
  compression: oneOf(["none", "s2"], "which mpcomm doesn't know"),
  republish: ACCEPT_ANY,
  placement: ACCEPT_ANY,
  metadata: ACCEPT_ANY,
};

const UNKNOWN_SETTING_RULE: Rule = mustBeUnset(
  "a setting that this version of mpcomm doesn't know to be safe",
);

/**
 * Lists every unsafe setting of a part and how to fix it. Returns null if all are safe.
 *
 * @param streamReplicas `num_replicas` of the group's stream.
 */
export function describeUnsafeSettings(
  group: string,
  part: StorePart,
  settings: StreamSettings,
  streamReplicas: number,
): string | null {
  const context: RuleContext = { group, part, settings, streamReplicas };
  const problems = Object.entries({ allow_direct: false, ...settings }).flatMap(
    ([field, value]) => {
      const problem = (Object.hasOwn(RULES, field) ? RULES[field]! : UNKNOWN_SETTING_RULE)(
        value,
        context,
      );
      return problem === null ? [] : [`${field} ${JSON.stringify(value).slice(0, 80)}, ${problem}`];
    },
  );
  return problems.length === 0 ? null : `the ${part} ${group} has ${problems.join("; and ")}`;
}

/**
 * Returns how many of a stream's `max_msgs` slots are reserved for entries without messages. The
 * leader's padding can't serve as this reserve, since padding takes up many bytes but few entries.
 */
export function spareEntryCount(maxMessages: number): number {
  return Math.min(Math.floor(maxMessages / 2), MAX_SPARE_ENTRIES);
}

/** Returns a warning for each setting that is safe, but keeps a full stream from recovering. */
export function describeFullStreamRisks(group: string, settings: StreamSettings): string[] {
  const { deny_delete: deniesDelete, max_msgs: maxMessages } = settings;
  const warnings: string[] = [];
  if (deniesDelete === true) {
    warnings.push(
      `the stream ${group} has deny_delete true, so the group stops if the servers get full: ` +
        "to remove that setting, back the store up and restore it with --fresh",
    );
  }
  if (isLimit(maxMessages) && maxMessages < MIN_SAFE_MAX_MSGS) {
    warnings.push(
      `the stream ${group} has max_msgs ${maxMessages}, so the group may stop when it is full: ` +
        `set it to -1, or to ${MIN_SAFE_MAX_MSGS} or more`,
    );
  }
  return warnings;
}

/** Both 0 and -1 mean no limit. */
function isLimit(value: unknown): value is number {
  return typeof value === "number" && value > 0;
}

/** Whether a value is the JSON form of a Go zero value. */
function isZero(value: unknown): boolean {
  return !value || typeof value === "object" && Object.values(value).every(isZero);
}
