/** Every row of the table in docs/failures.md has a test. */

import assert from "node:assert/strict";
import { ioTest } from "../permissions.ts";

const SPLIT = "member/protocol/split_brain_test.ts";
const RESTART = "member/protocol/rolling_restart_test.ts";

/** For each row, by its first two cells: the file of its test, and a part of the test's name. */
const TESTS: Record<string, readonly [file: string, name: string]> = {
  "a group: a member crashes": ["member/cli/store_test.ts", "continues without a killed replica"],
  "a group: a firewall drops or rejects, or a proxy dies": [SPLIT, "speed up the majority"],
  "a group: one of two members crashes": [SPLIT, "restarted at the same address"],
  "a group: most members crash together on the survivors' machine": [SPLIT, "was in contact up to"],
  "a group: most members are unreachable": [SPLIT, "all suspect each other wait"],
  "a group: most members die while the others are out of contact": [SPLIT, "doesn't undo what"],
  "a group: a member starts under the name of an unreachable one": [SPLIT, "a replacement waits"],
  "a group: all members stop": [RESTART, "get the bootstrap event"],
  "a group: a member leaves during a state transfer": [RESTART, "stays until the joiner has"],
  "a group: a member leaves while it is cut off": [RESTART, "fails if the member is cut off"],
  "a group: the members file changes": [RESTART, "a rolling restart from the members file"],
  "a group: two groups of one name exist, and one has delivered nothing": [
    SPLIT,
    "joins the first",
  ],
  "a group: two groups of one name have both delivered": [SPLIT, "the smaller stops"],
  "a group: a member returns under its host name at a new address": [
    "app/cli/host_names_namespaces_test.ts",
    "rejoins under its host name at a new address",
  ],
  "a group: the manager is down": [
    "member/host/readiness_test.ts",
    "started before its manager joins later",
  ],
  "a group: the manager restarts and can't reach the group": [
    "member/cli/manager_namespaces_test.ts",
    "prevents a second group",
  ],
  "a group: a joiner's program loads slowly": [
    "member/host/readiness_test.ts",
    "doesn't wait for a joiner's program",
  ],
  "a group: a program gives no snapshots": [
    "member/host/readiness_test.ts",
    "gives no snapshots warns",
  ],
  "a ring: the holder crashes": [
    "token_ring/cli/tokenring_faults_test.ts",
    "kill -9 of the holder",
  ],
  "a ring: a firewall drops or rejects, in one direction or both": [
    "token_ring/cli/tokenring_namespaces_test.ts",
    "rejects all input",
  ],
  "a ring: most machines are unreachable": [
    "token_ring/cli/tokenring_test.ts",
    "a minority reports no quorum",
  ],
  "a ring: all nodes stop": ["token_ring/protocol/ring_start_test.ts", "whose nodes all exited"],
  "a ring: a node returns under its host name at a new address": [
    "token_ring/cli/tokenring_namespaces_test.ts",
    "has a new IP address",
  ],
  "a ring: the machines file changes": [
    "token_ring/host/ring_changes_test.ts",
    "in a rolling change",
  ],
  "a ring: most machines are gone permanently": [
    "token_ring/host/ring_changes_test.ts",
    "declared dead",
  ],
  "gossip: a firewall rejects between some nodes": [
    "gossip/cli/gossip_changes_namespaces_test.ts",
    "only unreachable nodes reported down",
  ],
  "gossip: a node returns under its host name at a new address": [
    "gossip/cli/gossip_changes_namespaces_test.ts",
    "host name has a new IP address",
  ],
};

function read(path: string): Promise<string> {
  return Deno.readTextFile(new URL(path, import.meta.url));
}

ioTest("each failure in the table of what survives what has a test", async () => {
  const [table] = (await read("../../docs/failures.md")).match(/(^\|.*\n)+/m)!;
  const rows = table.trim().split("\n").slice(2).map((line) =>
    line.split("|").slice(1, 3).map((cell) => cell.trim()).join(": ")
  );
  assert.deepEqual(rows, Object.keys(TESTS));
  for (const [file, name] of Object.values(TESTS)) {
    assert.ok((await read(`../${file}`)).includes(name), `${file} has no test "${name}"`);
  }
});
