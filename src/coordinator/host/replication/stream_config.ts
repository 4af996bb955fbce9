/**
 * The configuration of a replicated store's stream and bucket: which streams belong to a group, and
 * which settings are safe.
 *
 * The rules cover every field of `StreamConfig` in nats-server's `server/stream.go`, from 2.9 to
 * 2.15. A field that a later server adds is accepted only with its zero value.
 */

import { MAX_ENTRY_BYTES } from "../../../persistent/protocol/replication/limits.ts";

/** Marks mpcomm's streams and buckets, and records their format. */
export const DESCRIPTION = "A part of an mpcomm coordinator's store, format 1";

/** The size of the largest entry with its headers. */
export const MAX_PUBLICATION_BYTES = MAX_ENTRY_BYTES + 128;

/** A full stream is compacted after about 30 entries, and one more for every two members. */
const SPARE_ENTRIES_MAX = 256;

/** The lowest `max_msgs` that leaves enough spare entries for a small group. */
const MAX_MSGS_MIN = 128;

/** The two parts of a store. To the servers, a bucket is a stream too. */
export const PARTS = ["stream", "bucket"] as const;
export type Part = (typeof PARTS)[number];

/** A stream's configuration as the servers report it, including fields that the client doesn't know. */
export type Settings = Readonly<Record<string, unknown>>;

export function entrySubject(group: string): string {
  return `mpcomm.${group}.entries`;
}

/** Returns the name of the stream behind a part. */
export function streamName(group: string, part: Part): string {
  return part === "stream" ? group : `KV_${group}`;
}

function partSubject(group: string, part: Part): string {
  return part === "stream" ? entrySubject(group) : `$KV.${group}.>`;
}

/**
 * Returns why a stream with a part's name isn't that part, or null if it is. The name alone proves
 * nothing: the bucket of the group `shop` and the stream of the group `KV_shop` have the same name.
 */
export function whyForeign(group: string, part: Part, settings: Settings): string | null {
  const hasSubject = (subject: string) =>
    Array.isArray(settings.subjects) && settings.subjects.includes(subject);
  const subject = partSubject(group, part);
  const what = `the ${part} ${group}`;
  const advice = "end the URL with another /NAME";
  if (settings.description !== DESCRIPTION) {
    const undo = hasSubject(entrySubject(group))
      ? `, or set its description back to "${DESCRIPTION}" if that was edited`
      : "";
    return `${what} belongs to another program, or another version of mpcomm: ${advice}${undo}`;
  }
  if (hasSubject(subject)) return null;
  const other = part === "stream" ? group.replace(/^KV_/, "") : `KV_${group}`;
  const otherPart = part === "stream" ? "bucket" : "stream";
  return hasSubject(partSubject(other, otherPart))
    ? `${what} would have the same name in NATS as the ${otherPart} of the group ${other}: ${advice}`
    : `${what} doesn't have the subject ${subject}: set subjects back to that, or ${advice}`;
}

/** The inputs of a rule besides the value of its field. */
interface Context {
  readonly group: string;
  readonly part: Part;
  readonly settings: Settings;
  /** The number of servers that have the group's entries. */
  readonly streamReplicas: number;
}

/** Returns why a value is unsafe and how to fix it, or null if it is safe. */
type Rule = (value: unknown, context: Context) => string | null;

/** For the settings that the servers refuse to change. */
const RECREATE = "NATS can't undo that, so back the store up and restore it with --fresh";

const ANY: Rule = () => null;

/** Accepts only the zero value. */
function unset(harm: string, undo = "remove it"): Rule {
  return (value) => isZero(value) ? null : `${harm}: ${undo}`;
}

/** Accepts only the listed values, and the zero value that stands for the first. */
function oneOf(safe: readonly string[], harm: string, undo = `set it to ${safe[0]}`): Rule {
  return (value) => isZero(value) || safe.includes(value as string) ? null : `${harm}: ${undo}`;
}

function onlyFor(part: Part, rule: Rule): Rule {
  return (value, context) => context.part === part ? rule(value, context) : null;
}

/** With `discard: new`, a stream at its limit is merely full. */
const SIZE_LIMIT: Rule = (value, { part, settings }) => {
  if (!isLimit(value)) return null;
  if (settings.discard !== "new") {
    return "a limit by which it drops messages: set it to -1, or discard to new";
  }
  return part === "bucket" && settings.max_msgs_per_subject !== 1
    ? "which old checkpoints would use up: set it to -1, or max_msgs_per_subject to 1"
    : null;
};

const RULES: Readonly<Record<string, Rule>> = {
  // Checked by `whyForeign`.
  name: ANY,
  description: ANY,

  // Settings that delete or lose messages.
  retention: oneOf(
    ["limits"],
    "so it keeps messages only for consumers",
    "set it to limits, or if NATS refuses that, restore a backup with --fresh",
  ),
  max_age: unset("a limit by which it drops messages", "set it to 0"),
  max_msgs: (value, context) =>
    context.part === "bucket" && isLimit(value)
      ? "which may drop or refuse a checkpoint: set it to -1"
      : SIZE_LIMIT(value, context),
  max_bytes: SIZE_LIMIT,
  discard: oneOf(["new", "old"], "which mpcomm doesn't know"), // It only matters with a limit.
  // All entries have one subject. The bucket only needs its latest value.
  max_msgs_per_subject: onlyFor(
    "stream",
    (value) => isLimit(value) ? "a limit by which it drops messages: set it to -1" : null,
  ),
  storage: oneOf(["file"], "so a restart of the servers loses it", RECREATE),
  persist_mode: oneOf(["default"], "so messages are confirmed before they are written", RECREATE),
  // 2.10 purges the stream at every restart until its first entry is above this number, even for 1.
  first_seq: unset("so a server may purge it when it restarts", "set it to 0"),
  allow_rollup_hdrs: onlyFor(
    "stream", // Every bucket has it.
    unset("so one publication can delete all entries", "set it to false"),
  ),
  template_owner: unset("so it is deleted with that template", RECREATE),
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
      ? `so it takes messages of other programs: set it to ${partSubject(group, part)}`
      : null,
  mirror: unset("so it takes another stream's messages", RECREATE),
  sources: unset("so it takes other streams' messages"),
  subject_transform: unset("so messages are stored under other subjects"),
  subject_delete_marker_ttl: unset("so the servers add messages of their own", "set it to 0"),
  allow_msg_schedules: unset("so the servers can add and delete messages", RECREATE),

  // Settings that refuse calls.
  max_msg_size: (value) =>
    isLimit(value) && value < MAX_PUBLICATION_BYTES
      ? `so a large message would block all others: set it to -1, or to ${MAX_PUBLICATION_BYTES} or more`
      : null,
  discard_new_per_subject: unset("so it refuses further writes", "set it to false"),
  no_ack: unset("so no write is confirmed", "set it to false"),
  sealed: unset("so nothing can be written", RECREATE),
  allow_msg_counter: unset("so it only takes counters", RECREATE),
  deny_purge: onlyFor("stream", unset("so it would grow until the servers are full", RECREATE)),
  allow_direct: onlyFor(
    "stream", // The bucket is read through its leader.
    (value) => value === true ? null : "so entries can't be read: set it to true",
  ),

  // It only matters when the servers are full: see `whyStuckWhenFull`.
  deny_delete: ANY,

  // These apply to calls, headers and consumers that mpcomm doesn't use.
  duplicate_window: ANY,
  allow_msg_ttl: ANY,
  allow_atomic: ANY,
  allow_batched: ANY,
  max_consumers: ANY,
  consumer_limits: ANY,
  mirror_direct: ANY, // It has no effect without `mirror`.

  // These don't change what is stored.
  compression: oneOf(["none", "s2"], "which mpcomm doesn't know"),
  republish: ANY,
  placement: ANY,
  metadata: ANY,
};

const UNKNOWN: Rule = unset("a setting that this version of mpcomm doesn't know to be safe");

/**
 * Lists every unsafe setting of a part and how to fix it. Returns null if all are safe.
 *
 * @param streamReplicas `num_replicas` of the group's stream.
 */
export function whyUnsafe(
  group: string,
  part: Part,
  settings: Settings,
  streamReplicas: number,
): string | null {
  const context: Context = { group, part, settings, streamReplicas };
  const findings = Object.entries({ allow_direct: false, ...settings }).flatMap(
    ([field, value]) => {
      const finding = (Object.hasOwn(RULES, field) ? RULES[field]! : UNKNOWN)(value, context);
      return finding === null ? [] : [`${field} ${JSON.stringify(value).slice(0, 80)}, ${finding}`];
    },
  );
  return findings.length === 0 ? null : `the ${part} ${group} has ${findings.join("; and ")}`;
}

/**
 * Returns how many of a stream's `max_msgs` are reserved for entries without messages. The leader's
 * padding can't serve that purpose, since it has many bytes but few entries.
 */
export function spareEntries(maxMessages: number): number {
  return Math.min(Math.floor(maxMessages / 2), SPARE_ENTRIES_MAX);
}

/** Lists the safe settings with which a group's stream can't recover from being full. */
export function whyStuckWhenFull(group: string, settings: Settings): string[] {
  const { deny_delete: deniesDelete, max_msgs: maxMessages } = settings;
  const reasons: string[] = [];
  if (deniesDelete === true) {
    reasons.push(
      `the stream ${group} has deny_delete true, so the group stops if the servers get full: ` +
        "to remove that setting, back the store up and restore it with --fresh",
    );
  }
  if (isLimit(maxMessages) && maxMessages < MAX_MSGS_MIN) {
    reasons.push(
      `the stream ${group} has max_msgs ${maxMessages}, so the group may stop when it is full: ` +
        `set it to -1, or to ${MAX_MSGS_MIN} or more`,
    );
  }
  return reasons;
}

/** Both 0 and -1 mean no limit. */
function isLimit(value: unknown): value is number {
  return typeof value === "number" && value > 0;
}

/** Whether a value is the JSON form of a Go zero value. */
function isZero(value: unknown): boolean {
  return !value || typeof value === "object" && Object.values(value).every(isZero);
}
