import assert from "node:assert/strict";
import { userInfo } from "node:os";
import {
  defaultVotePath,
  RingVoteFile,
  VoteFileError,
  type VoteFileOwner,
} from "../../../src/token_ring/host/ring_vote_file.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { HAS_PERMISSIONS, ioTest } from "../../permissions.ts";
import { denoDir } from "../../deno_dir.ts";

const OWNER = {
  ...{ ring: "0123456789abcdef", list: "00112233aabbccdd", node: "a", self: 1, leaseMs: 1500 },
};

/** Where a node's votes are: in a folder that isn't there yet. */
class VotePlace extends TemporaryFolder {
  readonly path: string = `${this}/deep/vote.json`;
}

ioTest("the first process of a node has voted for nobody, and owes nobody anything", async () => {
  using place = new VotePlace();
  const file = await RingVoteFile.open(place.path, OWNER);
  assert.deepEqual(file.vote, { epoch: 0, candidate: 0 });
  assert.equal(file.quarantineMs, 0);
});

ioTest("a vote outlives the process that cast it, killed or not", async () => {
  using place = new VotePlace();
  const first = await RingVoteFile.open(place.path, OWNER);
  first.store({ epoch: 3, candidate: 2 });
  assert.deepEqual(first.vote, { epoch: 3, candidate: 2 });
  const second = await RingVoteFile.open(place.path, OWNER);
  assert.deepEqual(second.vote, { epoch: 3, candidate: 2 });
  second.end(0);
  assert.deepEqual((await RingVoteFile.open(place.path, OWNER)).vote, { epoch: 3, candidate: 2 });
});

ioTest("after a process without a goodbye, support may still run for a whole lease", async () => {
  using place = new VotePlace();
  await RingVoteFile.open(place.path, OWNER);
  assert.equal((await RingVoteFile.open(place.path, OWNER)).quarantineMs, 1500);
});

ioTest("after a goodbye, it is over when its end is past by the machine's clock", async () => {
  using place = new VotePlace();
  let uptime = 1000;
  const open = (leaseMs = 1500) =>
    RingVoteFile.open(place.path, { ...OWNER, leaseMs }, () => uptime);
  (await open()).end(700); // Over at 1001.7 at the latest: the clock counts whole seconds.
  uptime = 1001;
  assert.equal((await open()).quarantineMs, 1500);

  (await open()).end(700);
  uptime = 1004;
  assert.equal((await open()).quarantineMs, 0);

  // Its own process says nothing of an end: that of one before doesn't count any more.
  assert.equal((await open()).quarantineMs, 1500);

  (await open()).end(-5000); // Over long ago.
  uptime = 1005;
  assert.equal((await open()).quarantineMs, 0);
});

ioTest(
  "a machine that was started again counts from 0: nothing is over that may last",
  async () => {
    using place = new VotePlace();
    let uptime = 1000;
    const open = () => RingVoteFile.open(place.path, OWNER, () => uptime);
    (await open()).end(700);
    uptime = 5;
    assert.equal((await open()).quarantineMs, 1500);
  },
);

ioTest(
  "who promised for longer than the next process would is waited for, though that is killed too",
  async () => {
    using place = new VotePlace();
    const open = (leaseMs: number) => RingVoteFile.open(place.path, { ...OWNER, leaseMs });
    await open(9000);
    assert.equal((await open(1500)).quarantineMs, 9000);
    assert.equal((await open(1500)).quarantineMs, 9000);
    assert.equal((await open(20_000)).quarantineMs, 20_000);
  },
);

ioTest("the file of another node or ring is refused, and left as it is", async () => {
  using place = new VotePlace();
  (await RingVoteFile.open(place.path, OWNER)).store({ epoch: 7, candidate: 1 });
  const before = await Deno.readTextFile(place.path);
  await assert.rejects(
    RingVoteFile.open(place.path, { ...OWNER, node: "b" }),
    new VoteFileError(`${place.path}: it belongs to node a`),
  );
  await assert.rejects(
    RingVoteFile.open(place.path, { ...OWNER, ring: "fedcba9876543210", list: "ffeeddccbbaa9988" }),
    /vote\.json: it belongs to a in a ring of other machines, or at other addresses; name another file/,
  );
  assert.equal(await Deno.readTextFile(place.path), before);
});

ioTest("a damaged file is refused, whatever is missing in it", async () => {
  using place = new VotePlace();
  (await RingVoteFile.open(place.path, OWNER)).store({ epoch: 7, candidate: 1 });
  const contents = JSON.parse(await Deno.readTextFile(place.path));
  const damaged: string[] = ["", "\n", "null", "[]", "7", '{"', "\u0000", " ".repeat(5000)];
  for (const field of ["format", "ring", "node", "epoch", "candidate", "leaseMs"]) {
    damaged.push(JSON.stringify({ ...contents, [field]: undefined }));
    damaged.push(JSON.stringify({ ...contents, [field]: -1 }));
  }
  for (const text of damaged) {
    await Deno.writeTextFile(place.path, text);
    await assert.rejects(RingVoteFile.open(place.path, OWNER), VoteFileError, text);
    assert.equal(await Deno.readTextFile(place.path), text);
  }
});

ioTest("what can't be read or written is told in one line", async () => {
  using place = new VotePlace();
  await Deno.mkdir(place.path, { recursive: true });
  await assert.rejects(RingVoteFile.open(place.path, OWNER), VoteFileError);
  await Deno.writeTextFile(`${place.path}/file`, "");
  await assert.rejects(RingVoteFile.open(`${place.path}/file/vote.json`, OWNER), VoteFileError);
});

ioTest("a draft that a loss of power has left doesn't count", async () => {
  using place = new VotePlace();
  (await RingVoteFile.open(place.path, OWNER)).store({ epoch: 7, candidate: 1 });
  await Deno.writeTextFile(place.path.replace("vote.json", ".vote.json.new"), "{");
  assert.equal((await RingVoteFile.open(place.path, OWNER)).vote.epoch, 7);
});

/** What `b6ae84b` writes: its field `ring` is the list. */
function releasedFile(ring: string, epoch: number, candidate: number): string {
  const rest = { leaseMs: 1500, supportsUntilSeconds: 0 };
  return JSON.stringify({
    format: "mpcomm token ring 1",
    ring,
    node: "a",
    epoch,
    candidate,
    ...rest,
  });
}

/** The same machines in another sequence. */
const REORDERED = { ...OWNER, list: "99887766554433aa", self: 0 };

ioTest("a vote counts in another sequence of the machines, but for nobody there", async () => {
  using place = new VotePlace();
  (await RingVoteFile.open(place.path, OWNER)).store({ epoch: 7, candidate: 2 });
  const reordered = await RingVoteFile.open(place.path, REORDERED);
  assert.deepEqual(reordered.vote, { epoch: 7, candidate: REORDERED.self });
  assert.equal(reordered.quarantineMs, 1500);
});

ioTest(
  "a file of b6ae84b opens, whether the machines were put in another sequence or not",
  async () => {
    using place = new VotePlace();
    await Deno.mkdir(`${place}/deep`);
    await Deno.writeTextFile(place.path, releasedFile(OWNER.list, 5, 2));
    assert.deepEqual((await RingVoteFile.open(place.path, OWNER)).vote, { epoch: 5, candidate: 2 });
    await Deno.writeTextFile(place.path, releasedFile(OWNER.list, 5, 2));
    assert.equal((await RingVoteFile.open(place.path, REORDERED)).vote.epoch, 5);
  },
);

ioTest("in the usual place a vote is found by its ring, and there is one file for it", async () => {
  using place = new VotePlace();
  const folder = `${place}/deep`;
  const open = (owner: VoteFileOwner) =>
    RingVoteFile.openUsual(owner, `${folder}/${owner.list}-${owner.node}.json`);
  const files = () => Array.from(Deno.readDirSync(folder), ({ name }) => name).sort();
  (await open(OWNER)).store({ epoch: 7, candidate: 2 });
  assert.deepEqual(files(), [`${OWNER.list}-a.json`]);
  const reordered = await open(REORDERED);
  assert.deepEqual([reordered.vote.epoch, reordered.quarantineMs], [7, 1500]);
  assert.deepEqual(files(), [`${REORDERED.list}-a.json`]);

  // The same node name in other rings, and other nodes.
  const other = { ...OWNER, ring: "aaaaaaaaaaaaaaaa", list: "bbbbbbbbbbbbbbbb" };
  assert.equal((await open(other)).vote.epoch, 0);
  assert.equal((await open({ ...OWNER, node: "b-a" })).vote.epoch, 0);
  assert.equal(files().length, 3);

  // It may be for this ring, in a sequence that nobody knows any more.
  await Deno.writeTextFile(
    `${folder}/0123456701234567-a.json`,
    releasedFile("0123456701234567", 9, 0),
  );
  assert.equal((await open(OWNER)).vote.epoch, 9);
  assert.equal(files().length, 4);
});

ioTest("the usual place is below the folder for the state of programs", () => {
  const path = defaultVotePath("0123", "a:b");
  assert.ok(path === null || /mpcomm.tokenring.0123-a%3Ab\.json$/.test(path), String(path));
});

ioTest("root keeps out of another user's home, unless the node's vote is there", {
  ignore: !HAS_PERMISSIONS || Deno.uid() !== 0,
}, async () => {
  using home = new TemporaryFolder();
  Deno.chownSync(`${home}`, 61234, 61234);
  const module = import.meta.resolve("../../../src/token_ring/host/ring_vote_file.ts");
  const code = `console.log((await import("${module}")).defaultVotePath("0123", "a"))`;
  const find = async () => {
    const env = { HOME: `${home}`, XDG_STATE_HOME: "", DENO_DIR: await denoDir() };
    const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["eval", code], env })
      .output();
    return new TextDecoder().decode(stdout).trim();
  };
  const tail = ".local/state/mpcomm/tokenring";
  assert.equal(await find(), `${userInfo().homedir}/${tail}/0123-a.json`);
  Deno.mkdirSync(`${home}/${tail}`, { recursive: true });
  Deno.writeTextFileSync(`${home}/${tail}/0123-a.json`, "");
  assert.equal(await find(), `${home}/${tail}/0123-a.json`);
});
