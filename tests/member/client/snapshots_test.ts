/**
 * What the module `mpcomm` does with snapshots that JSON doesn't preserve, and with a member that fails.
 * A shell script stands in for the member.
 */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { type GroupEvent, type GroupOptions, joinGroup } from "mpcomm";
import { writeSnapshotFile } from "../../../src/member/client/snapshot_format.ts";
import { writeExecutable } from "../../executable_file.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { inTime } from "../../waiter.ts";

/** Asks for two snapshots, and delivers each answer's length. */
const ASKING = `#!/bin/sh
echo '{"event":"listening","name":"ada"}'
for seq in 1 2; do
  echo '{"event":"snapshot-wanted"}'
  read -r line || break
  echo '{"event":"deliver","sender":"ada","seq":'$seq',"text":"'\${#line}'"}'
done
echo '{"event":"left"}'
`;

/** The events of a program whose state is `first` at the beginning, and `later` from then on. */
async function eventsWith(later: unknown, first: unknown = []): Promise<GroupEvent[]> {
  using folder = new TemporaryFolder();
  writeExecutable(`${folder}/mpcomm`, ASKING);
  const states = [first];
  await using group = await joinGroup({
    executable: `${folder}/mpcomm`,
    snapshot: () => states.length > 0 ? states.pop() : later,
    restore() {},
  });
  return await Array.fromAsync(group);
}

function warningsOf(events: readonly GroupEvent[]): string[] {
  return events.filter((event) => event.type === "warning").map(({ reason }) => reason);
}

class Job {
  readonly id = 1;
}

testWith("a POSIX shell")("a value that JSON changes is sent, with one warning", async () => {
  const changed: readonly (readonly [unknown, string])[] = [
    [new Date(0), "Date"],
    [new Job(), "Job"],
    [/a/, "RegExp"],
    [NaN, "NaN"],
    [() => {}, "a function"],
    [Symbol(), "a symbol"],
  ];
  for (const [value, what] of changed) {
    const events = await eventsWith([{ x: value }, { y: value }]);
    assert.equal(events.filter(({ type }) => type === "deliver").length, 2);
    assert.equal(warningsOf(events).length, 1);
    assert.ok(warningsOf(events)[0].includes(`${what} at state[0].x`));
  }
  assert.match(warningsOf(await eventsWith([1, undefined]))[0], /undefined at state\[1\],/);
  assert.match(warningsOf(await eventsWith(1, Infinity))[0], /Infinity at state,/);
  assert.equal(warningsOf(await eventsWith([new Job(), new Date(0)])).length, 2);
});

testWith("a POSIX shell")(
  "JSON values, and objects with their own toJSON, pass without a warning",
  async () => {
    const own = Object.assign(new Job(), { x: new Set([1]), toJSON: () => [1] });
    const state = {
      a: [null, true, -0.5, ""],
      b: Object.create(null),
      c: undefined,
      own,
      toJSON: "a key",
    };
    assert.deepEqual((await eventsWith(state)).map(({ type }) => type), ["deliver", "deliver"]);
  },
);

testWith("a POSIX shell")(
  "isReady follows the events, and a failed leave rejects beside a running loop",
  async () => {
    using folder = new TemporaryFolder();
    writeExecutable(
      `${folder}/mpcomm`,
      `#!/bin/sh
echo '{"event":"listening","name":"ada"}'
echo '{"event":"ready","start":"first"}'
echo '{"event":"cut-off","from":["ben"],"reason":"unreachable"}'
echo '{"event":"ready","start":"joined"}'
echo '{"event":"not-ready","reason":"differs"}'
read -r line
printf 'mpcomm member: warning: \\n1 message is lost\\n' >&2
exit 1
`,
    );
    const group = await joinGroup({ executable: `${folder}/mpcomm`, fromNowOn: true });
    const seen = [group.isReady];
    const hasSeenAll = Promise.withResolvers<void>();
    const loop = (async () => {
      for await (const _event of group) if (seen.push(group.isReady) === 5) hasSeenAll.resolve();
    })();
    await inTime(hasSeenAll.promise, "fifth event");
    assert.deepEqual(seen, [false, true, false, true, false]);
    const message = "1 message is lost";
    await Promise.all([loop, group.leave()].map((each) => assert.rejects(each, { message })));
  },
);

/** Delivers four messages, asks for a snapshot, and hands that back. */
const RESTORING = `#!/bin/sh
echo '{"event":"listening","name":"ada"}'
for n in 1 2 3 4; do
  echo '{"event":"deliver","sender":"ada","seq":'$n',"text":"","position":'$n'}'
done
echo '{"event":"snapshot-wanted"}'
read -r line
echo '{"event":"restore","own":4,'"\${line#?}"
echo '{"event":"left"}'
`;

async function warningsWith<State>(options: GroupOptions<State>): Promise<string[]> {
  using folder = new TemporaryFolder();
  writeExecutable(`${folder}/mpcomm`, RESTORING);
  await using group = await joinGroup({ ...options, executable: `${folder}/mpcomm` });
  return warningsOf(await Array.fromAsync(group));
}

testWith("a POSIX shell")("one snapshot is taken early, unless there is no history", async () => {
  using folder = new TemporaryFolder();
  writeExecutable(`${folder}/mpcomm`, RESTORING.replace(/^.*(wanted|line).*\n/gm, ""));
  for (const [fromNowOn, expected] of [[false, [0, 1]], [true, [0]]] as const) {
    let count = 0;
    const countsAtSnapshots: number[] = [];
    await using group = await joinGroup({
      executable: `${folder}/mpcomm`,
      fromNowOn: fromNowOn as false,
      snapshot: () => countsAtSnapshots.push(count),
      restore: () => assert.fail("the member has sent no snapshot"),
    });
    for await (const { type } of group) if (type === "deliver") count++;
    assert.deepEqual(countsAtSnapshots, expected);
  }
});

testWith("a POSIX shell")("a state of null is restored as null", async () => {
  let owner: string | null = "ada";
  await warningsWith({
    apply: () => owner = null,
    snapshot: () => owner,
    restore: (saved) => owner = saved,
  });
  assert.equal(owner, null);
});

testWith("a POSIX shell")(
  "a loop that stops at ready, or never starts, reports its position",
  async () => {
    for (const position of [0, 5]) {
      using folder = new TemporaryFolder();
      const delivery = `echo '{"event":"deliver","sender":"b","seq":1,"text":"","position":5}'`;
      writeExecutable(
        `${folder}/mpcomm`,
        `#!/bin/sh
echo '{"event":"listening","name":"ada"}'
${position > 0 ? delivery : ""}
echo '{"event":"ready","start":"first"}'
echo '{"event":"applied-wanted"}'
read -r line
echo "$MPCOMM_PROGRAM_FEATURES $line" >"$0.answer"
echo '{"event":"left"}'
`,
      );
      execFileSync("mkfifo", [`${folder}/mpcomm.answer`]);
      await using group = await joinGroup({ executable: `${folder}/mpcomm`, fromNowOn: true });
      if (position > 0) {
        for await (const { type } of group) if (type === "ready") break;
      }
      assert.equal(
        await Deno.readTextFile(`${folder}/mpcomm.answer`),
        `applied {"applied":${position}}\n`,
      );
    }
  },
);

testWith("POSIX files")("a program's snapshot file is private from the start", async () => {
  using folder = new TemporaryFolder();
  await writeSnapshotFile(`${folder}/snapshot`, ["{}"], null);
  assert.equal(Deno.statSync(`${folder}/snapshot`).mode! & 0o777, 0o600);
});
