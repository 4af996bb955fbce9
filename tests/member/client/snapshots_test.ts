/**
 * What the module `mpcomm` does with snapshots that JSON doesn't preserve, and with a member that fails.
 * A shell script stands in for the member.
 */

import assert from "node:assert/strict";
import { type GroupEvent, joinGroup } from "mpcomm";
import { writeExecutable } from "../../executable_file.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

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

testWith("a POSIX shell")(
  "a later snapshot is refused if JSON would lose a value in it",
  async () => {
    const lost: readonly (readonly [unknown, string])[] = [
      [new Set([1]), "is an instance of Set"],
      [new Map(), "is an instance of Map"],
      [new Uint8Array(1), "is an instance of Uint8Array"],
      [/a/, "is an instance of RegExp"],
      [NaN, "is NaN"],
      [-Infinity, "is -Infinity"],
      [() => {}, "is a function"],
      [Symbol(), "is a symbol"],
      [{ toJSON: () => new Set() }, "is an instance of Set"],
    ];
    for (const [value, what] of lost) {
      const message = `snapshot must return a JSON value, but state.jobs[1].x ${what}`;
      await assert.rejects(eventsWith({ jobs: [0, { x: value }] }), { name: "TypeError", message });
    }
    await assert.rejects(eventsWith([1, undefined]), /state\[1\] is undefined$/);
    await assert.rejects(eventsWith(Object.assign(new Job(), { x: new Set() })), /state.x is an/);
    await assert.rejects(eventsWith({ x: 1n }), /BigInt/);
  },
);

testWith("a POSIX shell")(
  "a value that only changes its type is sent, with one warning",
  async () => {
    const changed = [[new Date(0), "Date"], [new Job(), "Job"], [undefined, "undefined"]] as const;
    for (const [value, what] of changed) {
      const events = await eventsWith([{ x: value }]);
      assert.equal(events.filter(({ type }) => type === "deliver").length, 2);
      assert.equal(warningsOf(events).length, 1);
      assert.ok(warningsOf(events)[0]!.includes(`${what} at state[0].x`));
    }
    assert.match(warningsOf(await eventsWith(1, Infinity))[0]!, /Infinity at state,/);
  },
);

testWith("a POSIX shell")(
  "JSON values, and objects with their own toJSON, pass without a warning",
  async () => {
    const own = Object.assign(new Job(), { x: new Set([1]), toJSON: () => [1] });
    const state = { a: [null, true, -0.5, ""], b: Object.create(null), own, toJSON: "a key" };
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
read -r line
printf 'mpcomm member: warning: \\n1 message is lost\\n' >&2
exit 1
`,
    );
    const group = await joinGroup({ executable: `${folder}/mpcomm`, fromNowOn: true });
    const seen = [group.isReady];
    const hasSeenAll = Promise.withResolvers<void>();
    const loop = (async () => {
      for await (const _event of group) if (seen.push(group.isReady) === 4) hasSeenAll.resolve();
    })();
    await hasSeenAll.promise;
    assert.deepEqual(seen, [false, true, false, true]);
    const message = "1 message is lost";
    await Promise.all([loop, group.leave()].map((each) => assert.rejects(each, { message })));
  },
);
