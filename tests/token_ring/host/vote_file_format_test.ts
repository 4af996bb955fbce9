/** Opens state files of format 1. Those in `format_1` were written by node a of mpcomm 0.2.0. */

import assert from "node:assert/strict";
import { identifyRing, toMachineLines } from "../../../src/token_ring/host/ring_machines.ts";
import { RingVoteFile, type VoteFileOwner } from "../../../src/token_ring/host/ring_vote_file.ts";
import { earlierLists } from "../../../src/token_ring/protocol/state_file.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** The first fencing number of epoch 3. All files are from earlier epochs. */
const EPOCH_3_FENCE = 3_000_000_001;

function machinesOf(names: string) {
  return [...names].map((name) => (
    { name, address: { host: "127.0.0.1", port: 23401 + "abcde".indexOf(name) } }
  ));
}

function linesOf(names: string): string[] {
  return toMachineLines(machinesOf(names));
}

function readFixture(name: string) {
  return JSON.parse(Deno.readTextFileSync(new URL(`format_1/${name}.json`, import.meta.url)));
}

/**
 * Opens the files as node a with these machines, at the default path. Also checks that the file
 * that replaces them keeps the same state.
 */
async function open(names: string, ...files): Promise<RingVoteFile> {
  using folder = new TemporaryFolder();
  for (const file of files) {
    Deno.writeTextFileSync(`${folder}/${file.ring}-a.json`, JSON.stringify(file));
  }
  const owner = await ownerOf(names);
  const path = `${folder}/${owner.list}-a.json`;
  const first = await RingVoteFile.openDefault(owner, path);
  assert.equal(Array.from(Deno.readDirSync(`${folder}`)).length, 1);
  const second = await RingVoteFile.openDefault(owner, path);
  const stateOf = ({ vote, fenceLimit, listState }) => ({ vote, fenceLimit, listState });
  assert.deepEqual(stateOf(second), stateOf(first));
  return first;
}

async function ownerOf(names: string): Promise<VoteFileOwner> {
  const { ring, list } = await identifyRing(machinesOf(names), 1500);
  const self = names.indexOf("a");
  const boundAddress = "127.0.0.1:23401";
  return { ring, list, lines: linesOf(names), boundAddress, node: "a", self, leaseMs: 1500 };
}

/** Asserts that the node continues in its ring, without waiting for all machines. */
function assertInRing({ listState }: RingVoteFile): void {
  assert.deepEqual([listState.list, listState.previous], [linesOf("abc"), []]);
  assert.ok(listState.start !== null && listState.hasTakenPart);
}

function assertVoted(file: RingVoteFile, candidate: number): void {
  assert.deepEqual(file.vote, { epoch: 2, candidate });
  assert.ok(file.fenceLimit + 1 >= EPOCH_3_FENCE, `${file.fenceLimit}`);
}

for (const [name, quarantineMs] of [["running", 4000], ["stopped", 0]] as const) {
  ioTest(`the file of a ${name} node keeps its vote, its quarantine and its ring`, async () => {
    const file = await open("bac", readFixture(name));
    assertVoted(file, 2);
    assertInRing(file);
    assert.deepEqual([file.quarantineMs, file.warning], [quarantineMs, null]);
  });
}

ioTest("a node that joined a running ring stays in it, although it has never voted", async () => {
  assertInRing(await open("bac", readFixture("late")));
});

ioTest("a node that has only answered a query isn't in a ring yet", async () => {
  const contents = readFixture("late");
  contents.lists.reportedIn = "current";
  const { listState } = await open("bac", contents);
  assert.deepEqual([listState.start, listState.hasTakenPart], [null, false]);
});

ioTest("a list that was never used is forgotten", async () => {
  const { listState } = await open("a", readFixture("unstarted"));
  assert.deepEqual([earlierLists(listState, linesOf("a")), listState.hasTakenPart], [[], false]);
});

ioTest("with other machines, the file's list becomes an earlier one", async () => {
  const file = await open("ab", readFixture("stopped"));
  assertVoted(file, 0);
  assert.deepEqual(earlierLists(file.listState, linesOf("ab")), [linesOf("abc")]);
  assert.equal(file.listState.longestLeaseMs, 4000);
});

ioTest("an unfinished change keeps its earlier list, with that list's lease", async () => {
  const file = await open("adbce", readFixture("changing"));
  assertVoted(file, 0);
  const { start, previous, longestLeaseMs, floor } = file.listState;
  assert.deepEqual([start, previous, longestLeaseMs, floor], [null, [linesOf("abc")], 4000, 3]);
  assert.equal(file.quarantineMs, 1500);
});

ioTest("a ring that the node was waiting for becomes an earlier list", async () => {
  const file = await open("bac", readFixture("rival"));
  assertVoted(file, 2);
  assert.equal(file.listState.start, null);
  assert.deepEqual(earlierLists(file.listState, linesOf("abc")), [linesOf("c")]);
});

for (const fields of [["lists"], ["lists", "machines"]]) {
  const readEarlyFixture = () => {
    const contents = readFixture("running");
    for (const field of fields) delete contents[field];
    return contents;
  };

  ioTest(`a file without ${fields.join(" and ")} keeps its vote and its ring`, async () => {
    const file = await open("bac", readEarlyFixture());
    assertVoted(file, 2);
    assertInRing(file);
    assert.deepEqual([file.quarantineMs, file.warning], [4000, null]);
  });

  ioTest(`with other machines, a file without ${fields.join(" and ")} gets a warning`, async () => {
    using folder = new TemporaryFolder();
    Deno.writeTextFileSync(`${folder}/a.json`, JSON.stringify(readEarlyFixture()));
    const file = await RingVoteFile.open(`${folder}/a.json`, await ownerOf("ab"));
    assertVoted(file, 0);
    assert.equal(file.quarantineMs, 4000);
    assert.match(file.warning!, /make sure that none of that ring's nodes is still running/);
  });
}

ioTest("a file without lists is found after the machines were reordered", async () => {
  const file = await open("abc", { ...readFixture("running"), lists: undefined });
  assertVoted(file, 0);
  assertInRing(file);
});

ioTest("of several files, the highest vote counts, and all lists are earlier ones", async () => {
  const changed = readFixture("changing");
  changed.epoch = 5;
  changed.lists = { ...changed.lists, previous: [], isUsed: true };
  const file = await open("ab", readFixture("stopped"), changed);
  assert.equal(file.vote.epoch, 5);
  assert.deepEqual(file.listState.previous.toSorted(), [linesOf("abc"), linesOf("abcde")]);
});
