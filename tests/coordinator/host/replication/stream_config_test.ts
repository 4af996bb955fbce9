import assert from "node:assert/strict";
import {
  describeIfForeign,
  describeUnsafeSettings,
  type StorePart,
  STREAM_DESCRIPTION,
} from "../../../../src/coordinator/host/replication/stream_config.ts";

const COMMON = {
  description: STREAM_DESCRIPTION,
  retention: "limits",
  max_consumers: -1,
  max_msgs: -1,
  max_bytes: -1,
  max_age: 0,
  max_msg_size: -1,
  discard: "new",
  storage: "file",
  num_replicas: 3,
  duplicate_window: 120e9,
  compression: "none",
  sealed: false,
  consumer_limits: {},
};

/** What the servers report for a new store of this group. */
function settingsOf(group: string, part: StorePart) {
  return part === "stream"
    ? { ...COMMON, subjects: [`mpcomm.${group}.entries`], allow_direct: true }
    : { ...COMMON, subjects: [`$KV.${group}.>`], max_msgs_per_subject: 1, allow_rollup_hdrs: true };
}

function check(part: StorePart, changes: object): string | null {
  return describeUnsafeSettings("g", part, { ...settingsOf("g", part), ...changes }, 3);
}

const BOTH: StorePart[] = ["stream", "bucket"];

Deno.test("an unsafe setting of a stream or bucket is refused by name", () => {
  const unsafe: [StorePart[], object][] = [
    [BOTH, { retention: "interest" }],
    [BOTH, { retention: "workqueue" }],
    [BOTH, { max_age: 1e9 }],
    [BOTH, { max_msgs: 10, discard: "old" }],
    [BOTH, { max_bytes: 1e9, discard: "old" }],
    [BOTH, { max_msg_size: 2 ** 20 - 1 }],
    [BOTH, { storage: "memory" }],
    [BOTH, { persist_mode: "async" }],
    [BOTH, { first_seq: 1 }],
    [BOTH, { template_owner: "t" }],
    [BOTH, { subjects: ["mpcomm.g.entries", "$KV.g.>"] }],
    [BOTH, { mirror: { name: "m" } }],
    [BOTH, { sources: [{ name: "s" }] }],
    [BOTH, { subject_transform: { src: ">", dest: "x.>" } }],
    [BOTH, { subject_delete_marker_ttl: 1e9 }],
    [BOTH, { allow_msg_schedules: true }],
    [BOTH, { allow_msg_counter: true }],
    [BOTH, { discard_new_per_subject: true }],
    [BOTH, { no_ack: true }],
    [BOTH, { sealed: true }],
    [BOTH, { compression: "lossy" }],
    [BOTH, { of_a_later_server: { on: true } }],
    [BOTH, { constructor: 1 }],
    [["stream"], { max_msgs_per_subject: 1000 }],
    [["stream"], { allow_rollup_hdrs: true }],
    [["stream"], { deny_purge: true }],
    [["stream"], { allow_direct: false }],
    [["bucket"], { max_msgs: 1 }],
    [["bucket"], { num_replicas: 1 }],
    [["bucket"], { max_bytes: 1e6, max_msgs_per_subject: 64 }],
  ];
  for (const [parts, changes] of unsafe) {
    for (const part of BOTH) {
      const reason = check(part, changes);
      const [field] = Object.keys(changes);
      if (parts.includes(part)) assert.match(reason!, new RegExp(`^the ${part} g has ${field} `));
      else if (field !== "max_bytes") assert.equal(reason, null);
    }
  }
  assert.match(check("stream", { max_age: 1, no_ack: true })!, /max_age 1, .*no_ack true, /);
});

Deno.test("settings that keep every message are accepted", () => {
  const safe = [
    {},
    { max_bytes: 1e9 },
    { discard: "old" },
    { max_msg_size: 2 ** 20 },
    { compression: "s2", persist_mode: "default" },
    { metadata: { "_nats.ver": "2.12.0" }, placement: { tags: ["ssd"] } },
    { republish: { src: ">", dest: "audit.>" } },
    { deny_delete: true, allow_msg_ttl: true, allow_atomic: true, allow_batched: true },
    { max_consumers: 1, consumer_limits: { max_ack_pending: 1 }, mirror_direct: true },
    { later_flag: false, later_list: [], later_limits: { bytes: 0 }, later_mode: "", mirror: null },
  ];
  for (const part of BOTH) for (const changes of safe) assert.equal(check(part, changes), null);
});

Deno.test("a stream belongs to a group only with its description and its subject", () => {
  for (const part of BOTH) {
    assert.equal(describeIfForeign("KV_shop", part, settingsOf("KV_shop", part)), null);
    const own = settingsOf("shop", part);
    assert.match(describeIfForeign("shop", part, { ...own, description: "" })!, /another program/);
    assert.match(describeIfForeign("shop", part, { ...own, subjects: undefined })!, /the subject/);
  }
  assert.match(
    describeIfForeign("KV_shop", "stream", settingsOf("shop", "bucket"))!,
    /as the bucket of the group shop/,
  );
  assert.match(
    describeIfForeign("shop", "bucket", settingsOf("KV_shop", "stream"))!,
    /as the stream of the group KV_shop/,
  );
});
