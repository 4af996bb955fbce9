/** Every row of the tables in docs/failures.md has a test. */

import assert from "node:assert/strict";
import { ioTest } from "../permissions.ts";

const SPLIT = "member/protocol/split_brain_test.ts";
const RESTART = "member/protocol/rolling_restart_test.ts";

/** For each row, by its section and its first cell: the file of its test, and a part of the test's name. */
const TESTS: Record<string, readonly [file: string, name: string]> = {
  "Groups of programs: a member crashes": [
    "member/cli/store_test.ts",
    "continues without a killed replica",
  ],
  "Groups of programs: a firewall drops or rejects, or a proxy dies": [
    SPLIT,
    "speed up the majority",
  ],
  "Groups of programs: one of two members crashes": [SPLIT, "restarted at the same address"],
  "Groups of programs: most members crash together on the survivors' machine": [
    SPLIT,
    "was in contact up to",
  ],
  "Groups of programs: most members are unreachable": [SPLIT, "all suspect each other wait"],
  "Groups of programs: most members die while the others are out of contact": [
    SPLIT,
    "doesn't undo what",
  ],
  "Groups of programs: a member starts under the name of an unreachable one": [
    SPLIT,
    "a replacement waits",
  ],
  "Groups of programs: all members stop": [RESTART, "get the bootstrap event"],
  "Groups of programs: a member leaves during a state transfer": [
    RESTART,
    "stays until the joiner has",
  ],
  "Groups of programs: a member leaves while it is cut off": [
    RESTART,
    "fails if the member is cut off",
  ],
  "Groups of programs: the machines file changes": [
    RESTART,
    "a rolling restart from the members file",
  ],
  "Groups of programs: two groups of one name exist, and one has delivered nothing": [
    SPLIT,
    "joins the first",
  ],
  "Groups of programs: two groups of one name have both delivered": [SPLIT, "the smaller stops"],
  "Groups of programs: a member returns under its host name at a new address": [
    "app/cli/host_names_namespaces_test.ts",
    "rejoins under its host name at a new address",
  ],
  "Groups of programs: the manager is down": [
    "member/host/readiness_test.ts",
    "started before its manager joins later",
  ],
  "Groups of programs: the manager restarts and can't reach the group": [
    "member/cli/manager_namespaces_test.ts",
    "prevents a second group",
  ],
  "Groups of programs: a joiner's program loads slowly": [
    "member/host/readiness_test.ts",
    "doesn't wait for a joiner's program",
  ],
  "Groups of programs: a program gives no snapshots": [
    "member/host/readiness_test.ts",
    "gives no snapshots warns",
  ],
  "Token rings: the holder crashes": [
    "token_ring/cli/tokenring_faults_test.ts",
    "kill -9 of the holder",
  ],
  "Token rings: a firewall drops or rejects, in one direction or both": [
    "token_ring/cli/tokenring_namespaces_test.ts",
    "rejects all input",
  ],
  "Token rings: an outage shorter than half a lease less a round trip": [
    "token_ring/protocol/ring_regions_test.ts",
    "a job survives half a lease",
  ],
  "Token rings: most machines are unreachable": [
    "token_ring/cli/tokenring_test.ts",
    "a minority reports no quorum",
  ],
  "Token rings: all nodes stop": [
    "token_ring/protocol/ring_start_test.ts",
    "whose nodes all exited",
  ],
  "Token rings: a node returns under its host name at a new address": [
    "token_ring/cli/tokenring_namespaces_test.ts",
    "has a new IP address",
  ],
  "Token rings: the machines file changes": [
    "token_ring/host/ring_changes_test.ts",
    "in a rolling change",
  ],
  "Token rings: most machines are gone permanently": [
    "token_ring/host/ring_changes_test.ts",
    "declared dead",
  ],
  "Gossip: a firewall rejects between some nodes": [
    "gossip/cli/gossip_changes_namespaces_test.ts",
    "only unreachable nodes reported down",
  ],
  "Gossip: a node returns under its host name at a new address": [
    "gossip/cli/gossip_changes_namespaces_test.ts",
    "host name has a new IP address",
  ],
};

function read(path: string): Promise<string> {
  return Deno.readTextFile(new URL(path, import.meta.url));
}

ioTest("each failure in the tables of what survives what has a test", async () => {
  const sections = (await read("../../docs/failures.md")).split(/^## /m);
  const rows = sections.flatMap((section) => {
    const [heading, ...lines] = section.split("\n");
    const body = lines.filter((line) => line.startsWith("|")).slice(2);
    return body.map((line) => `${heading}: ${line.split("|")[1]!.trim()}`);
  });
  assert.deepEqual(rows, Object.keys(TESTS));
  for (const [file, name] of Object.values(TESTS)) {
    assert.ok((await read(`../${file}`)).includes(name), `${file} has no test "${name}"`);
  }
});
