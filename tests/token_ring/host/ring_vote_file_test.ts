import assert from "node:assert/strict";
import { userInfo } from "node:os";
import {
  defaultVotePath,
  RingVoteFile,
  VoteFileError,
} from "../../../src/token_ring/host/ring_vote_file.ts";
import { identifyRing } from "../../../src/token_ring/host/ring_machines.ts";
import type { VoteFileOwner } from "../../../src/token_ring/host/vote_file_format.ts";
import { VoteFileLock } from "../../../src/token_ring/host/vote_file_lock.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { HAS_PERMISSIONS, ioTest } from "../../permissions.ts";
import { denoDir } from "../../deno_dir.ts";

/** Node a, whose file has these lines. */
async function ownerOf(...lines: string[]): Promise<VoteFileOwner> {
  const machines = lines.map((line) => {
    const [name, port] = line.split(" ") as [string, string];
    return { name, address: { host: "10.0.0.1", port: Number(port) } };
  });
  const { ring, list } = await identifyRing(machines, 1500);
  const self = machines.findIndex(({ name }) => name === "a");
  const bound = `10.0.0.1:${machines[self]!.address.port}`;
  return { ring, list, machines, bound, node: "a", self, leaseMs: 1500 };
}

const OWNER = await ownerOf("b 2", "a 1", "c 3");
const FIVE = await ownerOf("a 1", "d 4", "b 2", "c 3", "e 5");
const THREE_LINES = ["a 10.0.0.1:1", "b 10.0.0.1:2", "c 10.0.0.1:3"];

/** Where a node's votes are: in a folder that isn't there yet. */
class VotePlace extends TemporaryFolder {
  readonly path: string = `${this}/deep/vote.json`;

  /** Where a node's file is if this is the usual place. */
  usualPath({ list, node }: VoteFileOwner): string {
    return `${this}/deep/${list}-${node}.json`;
  }

  async openUsual(owner: VoteFileOwner): Promise<RingVoteFile> {
    return await RingVoteFile.openUsual(owner, this.usualPath(owner));
  }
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

ioTest("the file of another node is refused, and left as it is", async () => {
  using place = new VotePlace();
  (await RingVoteFile.open(place.path, OWNER)).store({ epoch: 7, candidate: 1 });
  const before = await Deno.readTextFile(place.path);
  await assert.rejects(
    RingVoteFile.open(place.path, { ...OWNER, node: "b" }),
    new VoteFileError(`${place.path}: it belongs to node a`),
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
const REORDERED = await ownerOf("a 1", "c 3", "b 2");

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
  const other = await ownerOf("a 11", "b 12", "c 13");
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

ioTest("with other machines, a node remembers its vote and its previous list", async () => {
  const changes = [
    FIVE,
    await ownerOf("b 2", "a 1"),
    await ownerOf("a 1"),
    await ownerOf("a 11", "b 2", "c 3"),
    { ...await ownerOf("a 11", "b 12", "c 13"), bound: OWNER.bound },
  ];
  for (const owner of changes) {
    for (const isUsual of [true, false]) {
      using place = new VotePlace();
      const open = (owner: VoteFileOwner) =>
        isUsual ? place.openUsual(owner) : RingVoteFile.open(place.path, owner);
      const first = await open(OWNER);
      first.storeList(0, false);
      first.store({ epoch: 7, candidate: 2 });
      await open(owner);
      const { vote, lists, quarantineMs } = await open(owner);
      assert.deepEqual([vote.epoch, lists.floor, quarantineMs], [7, 8, 1500]);
      assert.deepEqual(lists.previous, [THREE_LINES]);
      assert.ok(lists.own.includes(THREE_LINES[0]!));
      (await open(owner)).storeList(20, true);
      const done = (await open(owner)).lists;
      assert.deepEqual([done.previous, done.floor], [[], 20]);
      const back = (await open(OWNER)).lists;
      assert.deepEqual([back.previous, back.floor], [[done.current], 20]);
    }
  }
});

ioTest("a list that the node has never used is forgotten", async () => {
  using place = new VotePlace();
  (await place.openUsual(OWNER)).storeList(0, false);
  await place.openUsual(await ownerOf("a 1", "x 8", "y 9"));
  assert.deepEqual((await place.openUsual(FIVE)).lists.previous, [THREE_LINES]);
  assert.deepEqual((await place.openUsual(OWNER)).lists.previous, []);
});

ioTest("a ring at other addresses is a separate one, whose numbers begin higher", async () => {
  using place = new VotePlace();
  const first = await place.openUsual(OWNER);
  first.storeList(0, false);
  first.store({ epoch: 7, candidate: 2 });
  const other = await place.openUsual(await ownerOf("a 11", "b 12", "c 13"));
  assert.deepEqual([other.lists.previous, other.lists.floor, other.quarantineMs], [[], 8, 0]);
  other.store({ epoch: 30, candidate: 0 });
  const again = await place.openUsual(OWNER);
  assert.deepEqual([again.vote, again.lists.floor], [{ epoch: 7, candidate: 2 }, 0]);
  assert.equal(again.otherFloor, 31);
});

ioTest("a renamed node continues above the numbers of the node that had its address", async () => {
  using place = new VotePlace();
  (await place.openUsual(OWNER)).store({ epoch: 7, candidate: 2 });
  const machines = OWNER.machines.map(({ name, address }) => ({ name: `${name}2`, address }));
  const { ring, list } = await identifyRing(machines, 1500);
  const renamed = await place.openUsual({ ...OWNER, ring, list, machines, node: "a2" });
  assert.equal(renamed.lists.floor, 8);
});

ioTest("of the files that ac5d6a40 has left for two lists, the later one counts", async () => {
  for (const latest of [OWNER, FIVE]) {
    using place = new VotePlace();
    await Deno.mkdir(`${place}/deep`);
    for (const owner of [OWNER, FIVE]) {
      const released = { ...JSON.parse(releasedFile(owner.list, 5, 2)), machines: owner.ring };
      await Deno.writeTextFile(place.usualPath(owner), JSON.stringify(released));
      if (owner !== latest) await Deno.utime(place.usualPath(owner), 1000, 1000);
    }
    const { previous, floor } = (await place.openUsual(FIVE)).lists;
    assert.deepEqual([previous, floor], latest === OWNER ? [[THREE_LINES], 6] : [[], 0]);
  }
});

ioTest(
  "a removed machine is switched only if it isn't running, and then waits for the new list",
  async () => {
    using place = new VotePlace();
    const b = { ...OWNER, node: "b", self: 0, bound: "10.0.0.1:2" };
    for (const owner of [OWNER, b]) {
      const file = await place.openUsual(owner);
      file.storeList(0, false);
      file.store({ epoch: owner === b ? 9 : 7, candidate: 0 });
    }
    const alone = await place.openUsual(await ownerOf("a 1"));
    {
      using _running = new VoteFileLock(place.usualPath(b), "b");
      assert.deepEqual(await alone.switchStopped(), []);
    }
    const [switched] = await alone.switchStopped();
    assert.deepEqual([switched!.own, switched!.floor, switched!.quarantineMs], [
      [THREE_LINES[1]],
      10,
      1500,
    ]);
    assert.deepEqual(await alone.switchStopped(), []);
    const again = await place.openUsual(b);
    assert.deepEqual([again.lists.previous, again.vote.epoch], [[alone.lists.current], 9]);
  },
);

ioTest("the file of a node that still runs with its previous list isn't taken over", async () => {
  using place = new VotePlace();
  await place.openUsual(OWNER);
  const moved = await ownerOf("a 11", "b 2", "c 3");
  {
    using _running = new VoteFileLock(place.usualPath(OWNER), "a");
    await assert.rejects(place.openUsual(moved), /a is already running at another address/);
  }
  await place.openUsual(moved);
});

ioTest(
  "a file of ac5d6a40 opens with other machines, and its list is found if they were added",
  async () => {
    const released = { ...JSON.parse(releasedFile(OWNER.list, 5, 2)), machines: OWNER.ring };
    for (const owner of [FIVE, await ownerOf("a 1", "b 2")]) {
      using place = new VotePlace();
      await Deno.mkdir(`${place}/deep`);
      await Deno.writeTextFile(place.usualPath(OWNER), JSON.stringify(released));
      const { lists, warning } = await place.openUsual(owner);
      assert.equal(lists.floor, 6);
      assert.deepEqual(lists.previous, owner === FIVE ? [THREE_LINES] : []);
      assert.equal(warning !== null, owner !== FIVE);
    }
  },
);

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
