import assert from "node:assert/strict";
import { userInfo } from "node:os";
import { identifyRing, toMachineLines } from "../../../src/token_ring/host/ring_machines.ts";
import {
  defaultVotePath,
  RingVoteFile,
  VoteFileError,
  type VoteFileOwner,
} from "../../../src/token_ring/host/ring_vote_file.ts";
import { VoteFileLock } from "../../../src/token_ring/host/vote_file_lock.ts";
import { earlierLists, NEW_LIST_STATE } from "../../../src/token_ring/protocol/state_file.ts";
import { denoDir } from "../../deno_dir.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** Node a, whose file has these lines. */
async function makeOwner(...lines: string[]): Promise<VoteFileOwner> {
  const machines = lines.map((line) => {
    const [name, port] = line.split(" ") as [string, string];
    return { name, address: { host: "10.0.0.1", port: Number(port) } };
  });
  const { ring, list } = await identifyRing(machines, 1500);
  const self = machines.findIndex(({ name }) => name === "a");
  const boundAddress = `10.0.0.1:${machines[self]!.address.port}`;
  return {
    ring,
    list,
    lines: toMachineLines(machines),
    boundAddress,
    node: "a",
    self,
    leaseMs: 1500,
  };
}

const OWNER = await makeOwner("b 2", "a 1", "c 3");
const FIVE = await makeOwner("a 1", "d 4", "b 2", "c 3", "e 5");
const THREE_LINES = ["a 10.0.0.1:1", "b 10.0.0.1:2", "c 10.0.0.1:3"];

/** A folder for state files that doesn't exist yet. */
class StateFolder extends TemporaryFolder {
  readonly path: string = `${this}/deep/vote.json`;

  /** Returns a node's default path below this folder. */
  defaultPath({ list, node }: VoteFileOwner): string {
    return `${this}/deep/${list}-${node}.json`;
  }

  async openDefault(owner: VoteFileOwner): Promise<RingVoteFile> {
    return await RingVoteFile.openDefault(owner, this.defaultPath(owner));
  }
}

ioTest("a node's first process has no vote and no quarantine", async () => {
  using state = new StateFolder();
  const file = await RingVoteFile.open(state.path, OWNER);
  assert.deepEqual(file.vote, { epoch: 0, candidate: 0 });
  assert.equal(file.quarantineMs, 0);
});

ioTest("a vote outlives the process that cast it, killed or not", async () => {
  using state = new StateFolder();
  const first = await RingVoteFile.open(state.path, OWNER);
  first.store({ epoch: 3, candidate: 2 });
  assert.deepEqual(first.vote, { epoch: 3, candidate: 2 });
  const second = await RingVoteFile.open(state.path, OWNER);
  assert.deepEqual(second.vote, { epoch: 3, candidate: 2 });
  second.recordExit(0);
  assert.deepEqual((await RingVoteFile.open(state.path, OWNER)).vote, { epoch: 3, candidate: 2 });
});

ioTest("after a crash, support may still last for a whole lease", async () => {
  using state = new StateFolder();
  await RingVoteFile.open(state.path, OWNER);
  assert.equal((await RingVoteFile.open(state.path, OWNER)).quarantineMs, 1500);
});

ioTest(
  "after a clean exit, the quarantine ends when the uptime passes the support's expiry",
  async () => {
    using state = new StateFolder();
    let uptime = 1000;
    const open = (leaseMs = 1500) =>
      RingVoteFile.open(state.path, { ...OWNER, leaseMs }, () => uptime);
    (await open()).recordExit(700); // Over at 1001.7 at the latest: the clock counts whole seconds.
    uptime = 1001;
    assert.equal((await open()).quarantineMs, 1500);

    (await open()).recordExit(700);
    uptime = 1004;
    assert.equal((await open()).quarantineMs, 0);

    // This process has recorded no exit, and the earlier one's no longer counts.
    assert.equal((await open()).quarantineMs, 1500);

    (await open()).recordExit(-5000); // Over long ago.
    uptime = 1005;
    assert.equal((await open()).quarantineMs, 0);
  },
);

ioTest(
  "after a reboot resets the uptime, a quarantine never ends early",
  async () => {
    using state = new StateFolder();
    let uptime = 1000;
    const open = () => RingVoteFile.open(state.path, OWNER, () => uptime);
    (await open()).recordExit(700);
    uptime = 5;
    assert.equal((await open()).quarantineMs, 1500);
  },
);

ioTest(
  "a longer earlier lease is waited out, even if the next process is killed too",
  async () => {
    using state = new StateFolder();
    const open = (leaseMs: number) => RingVoteFile.open(state.path, { ...OWNER, leaseMs });
    await open(9000);
    assert.equal((await open(1500)).quarantineMs, 9000);
    assert.equal((await open(1500)).quarantineMs, 9000);
    assert.equal((await open(20_000)).quarantineMs, 20_000);
  },
);

ioTest("the file of another node is refused, and left as it is", async () => {
  using state = new StateFolder();
  (await RingVoteFile.open(state.path, OWNER)).store({ epoch: 7, candidate: 1 });
  const before = await Deno.readTextFile(state.path);
  await assert.rejects(
    RingVoteFile.open(state.path, { ...OWNER, node: "b" }),
    new VoteFileError(`${state.path}: it belongs to node a`),
  );
  assert.equal(await Deno.readTextFile(state.path), before);
});

ioTest("a damaged file is refused, whatever is missing in it", async () => {
  using state = new StateFolder();
  (await RingVoteFile.open(state.path, OWNER)).store({ epoch: 7, candidate: 1 });
  const contents = JSON.parse(await Deno.readTextFile(state.path));
  const damaged: string[] = ["", "\n", "null", "[]", "7", '{"', "\u0000", " ".repeat(5000)];
  for (
    const field of [
      "format",
      "ring",
      "node",
      "epoch",
      "candidate",
      "leaseMs",
      "fenceLimit",
      "listState",
    ]
  ) {
    damaged.push(JSON.stringify({ ...contents, [field]: undefined }));
    damaged.push(JSON.stringify({ ...contents, [field]: -1 }));
  }
  for (const text of damaged) {
    await Deno.writeTextFile(state.path, text);
    await assert.rejects(RingVoteFile.open(state.path, OWNER), VoteFileError, text);
    assert.equal(await Deno.readTextFile(state.path), text);
  }
});

ioTest("read and write errors are reported in one line", async () => {
  using state = new StateFolder();
  await Deno.mkdir(state.path, { recursive: true });
  await assert.rejects(RingVoteFile.open(state.path, OWNER), VoteFileError);
  await Deno.writeTextFile(`${state.path}/file`, "");
  await assert.rejects(RingVoteFile.open(`${state.path}/file/vote.json`, OWNER), VoteFileError);
});

ioTest("a draft left by a power failure is ignored", async () => {
  using state = new StateFolder();
  (await RingVoteFile.open(state.path, OWNER)).store({ epoch: 7, candidate: 1 });
  await Deno.writeTextFile(state.path.replace("vote.json", ".vote.json.new"), "{");
  assert.equal((await RingVoteFile.open(state.path, OWNER)).vote.epoch, 7);
});

/** The same machines in another order. */
const REORDERED = await makeOwner("a 1", "c 3", "b 2");

ioTest("a vote is kept when the machines are reordered, but for no candidate", async () => {
  using state = new StateFolder();
  (await RingVoteFile.open(state.path, OWNER)).store({ epoch: 7, candidate: 2 });
  const reordered = await RingVoteFile.open(state.path, REORDERED);
  assert.deepEqual(reordered.vote, { epoch: 7, candidate: REORDERED.self });
  assert.equal(reordered.quarantineMs, 1500);
});

ioTest("at the default path a vote is found by its ring, and kept in one file", async () => {
  using state = new StateFolder();
  const folder = `${state}/deep`;
  const open = (owner: VoteFileOwner) =>
    RingVoteFile.openDefault(owner, `${folder}/${owner.list}-${owner.node}.json`);
  const files = () => Array.from(Deno.readDirSync(folder), ({ name }) => name).sort();
  (await open(OWNER)).store({ epoch: 7, candidate: 2 });
  assert.deepEqual(files(), [`${OWNER.list}-a.json`]);
  const reordered = await open(REORDERED);
  assert.deepEqual([reordered.vote.epoch, reordered.quarantineMs], [7, 1500]);
  assert.deepEqual(files(), [`${REORDERED.list}-a.json`]);

  // The same node name in other rings, and other nodes.
  const other = await makeOwner("a 11", "b 12", "c 13");
  assert.equal((await open(other)).vote.epoch, 0);
  assert.equal((await open({ ...OWNER, node: "b-a" })).vote.epoch, 0);
  assert.equal(files().length, 3);
});

/** Stores what a node has after it has taken part in its ring. */
function takePart(file: RingVoteFile, { lines }: VoteFileOwner): void {
  const start = { stateIds: [1], absent: [], floor: 0, fenceLimit: 0 };
  file.storeListState({ ...NEW_LIST_STATE, list: lines, stateId: 1, start, hasTakenPart: true });
  file.store({ epoch: 7, candidate: 2 });
  file.storeFenceLimit(50_000);
}

ioTest("with other machines, a node remembers its vote, its fences and its list", async () => {
  const changes = [
    FIVE,
    await makeOwner("b 2", "a 1"),
    await makeOwner("a 1"),
    await makeOwner("a 11", "b 2", "c 3"),
    { ...await makeOwner("a 11", "b 12", "c 13"), boundAddress: OWNER.boundAddress },
  ];
  for (const owner of changes) {
    for (const isDefault of [true, false]) {
      using state = new StateFolder();
      const open = (owner: VoteFileOwner) =>
        isDefault ? state.openDefault(owner) : RingVoteFile.open(state.path, owner);
      takePart(await open(OWNER), OWNER);
      await open(owner);
      const changed = await open(owner);
      const { vote, fenceLimit, listState, quarantineMs } = changed;
      assert.deepEqual([vote.epoch, fenceLimit, quarantineMs], [7, 50_000, 1500]);
      assert.deepEqual(earlierLists(listState, owner.lines), [THREE_LINES]);
      takePart(changed, owner);
      assert.deepEqual(earlierLists((await open(owner)).listState, owner.lines), []);
      assert.deepEqual(earlierLists((await open(OWNER)).listState, OWNER.lines), [owner.lines]);
    }
  }
});

ioTest("a list that the node has never used is forgotten", async () => {
  using state = new StateFolder();
  takePart(await state.openDefault(OWNER), OWNER);
  await state.openDefault(await makeOwner("a 1", "x 8", "y 9"));
  const findEarlier = async (owner: VoteFileOwner) =>
    earlierLists((await state.openDefault(owner)).listState, owner.lines);
  assert.deepEqual(await findEarlier(FIVE), [THREE_LINES]);
  assert.deepEqual(await findEarlier(OWNER), []);
});

ioTest("a ring at other addresses is a separate one", async () => {
  using state = new StateFolder();
  takePart(await state.openDefault(OWNER), OWNER);
  const other = await state.openDefault(await makeOwner("a 11", "b 12", "c 13"));
  assert.deepEqual([other.listState, other.quarantineMs], [NEW_LIST_STATE, 0]);
  other.store({ epoch: 30, candidate: 0 });
  assert.deepEqual((await state.openDefault(OWNER)).vote, { epoch: 7, candidate: 2 });
});

ioTest("a renamed node waits for the list of the node that had its address", async () => {
  using state = new StateFolder();
  takePart(await state.openDefault(OWNER), OWNER);
  const machines = [{ name: "z", address: { host: "10.0.0.1", port: 1 } }];
  const lines = toMachineLines(machines);
  const renamed = { ...OWNER, ...await identifyRing(machines, 1500), lines, node: "z", self: 0 };
  assert.deepEqual((await state.openDefault(renamed)).listState.list, THREE_LINES);
});

ioTest(
  "a node that returns to its former addresses continues above the numbers since",
  async () => {
    using state = new StateFolder();
    takePart(await state.openDefault(OWNER), OWNER);
    const moved = { ...await makeOwner("a 11", "b 12", "c 13"), boundAddress: "10.0.0.1:11" };
    (await state.openDefault(moved)).storeFenceLimit(2 ** 52);
    assert.equal((await state.openDefault(OWNER)).fenceLimit, 2 ** 52);
  },
);

ioTest("the file of a node that still runs with its previous list isn't taken over", async () => {
  using state = new StateFolder();
  await state.openDefault(OWNER);
  const moved = await makeOwner("a 11", "b 2", "c 3");
  {
    using _running = new VoteFileLock(state.defaultPath(OWNER), "a");
    await assert.rejects(state.openDefault(moved), /a is already running at another address/);
  }
  await state.openDefault(moved);
});

ioTest("the default path is below the XDG state folder", () => {
  const path = defaultVotePath("0123", "a:b");
  assert.ok(/mpcomm.tokenring.0123-a%3Ab\.json$/.test(path), path);
});

testWith("root")(
  "root keeps out of another user's home, unless the node's vote is there",
  async () => {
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
  },
);
