/**
 * What the module `mpcomm` does with snapshots that JSON doesn't preserve, and with a member that fails.
 * A shell script stands in for the member.
 */

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { setImmediate } from "node:timers/promises";
import { type GroupEvent, type GroupOptions, joinGroup } from "mpcomm";
import { writeExecutable } from "../../executable_file.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { envelope } from "./mock_member.ts";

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

testWith("a POSIX shell")(
  "a value that JSON changes passes only if restore converts it back",
  async () => {
    const conversions: [unknown, (saved) => unknown][] = [
      [new Job(), (saved) => Object.assign(new Job(), saved)],
      [Buffer.from("a"), (saved) => Buffer.from(saved)],
      [new URL("file:///a"), (saved) => new URL(saved)],
      [Infinity, (saved) => saved ?? Infinity],
    ];
    for (const [value, convert] of conversions) {
      let list: unknown[] = [];
      const program = { apply: () => list.push(value), snapshot: () => list };
      assert.deepEqual(
        await warningsWith({ ...program, restore: (saved) => list = saved.map(convert) }),
        [],
      );
      assert.deepEqual(list.splice(0), [value, value, value, value]);
      await assert.rejects(
        warningsWith({ ...program, restore: (saved) => list = saved }),
        /snapshot, state\[0\] was/,
      );
    }
  },
);

testWith("a POSIX shell")("an asynchronous restore must convert values back too", async () => {
  let dates: Date[] = [];
  const run = (convert: (saved: Date) => Date) =>
    warningsWith({
      apply: () => dates.push(new Date(0)),
      snapshot: () => dates,
      restore: async (saved) => dates = await setImmediate(saved.map(convert)),
    });
  assert.deepEqual(await run((saved) => new Date(saved)), []);
  await assert.rejects(run((saved) => saved), /state\[0\] was an instance of Date/);
});

testWith("a POSIX shell")("a Map's number keys must come back as numbers", async () => {
  const { fromEntries } = Object;
  let balances = new Map<unknown, number>();
  const toJSON = () => Object.fromEntries(balances);
  for (const encode of [toJSON, () => ({ toJSON })]) {
    const run = (key: unknown, convert: (key: string) => unknown) => {
      balances.clear();
      return warningsWith({
        apply: () => balances.set(key, (balances.get(key) ?? 0) + 100),
        snapshot: () => ({ balances: encode() }),
        restore(saved) {
          const entries = Object.entries<number>(saved.balances);
          balances = new Map(entries.map(([key, value]) => [convert(key), value]));
        },
      });
    };
    await assert.rejects(run(7, String), /state.balances was .* number keys/);
    assert.deepEqual(await run("7", String), []);
    assert.deepEqual(await run(7, Number), []);
    assert.deepEqual([...balances], [[7, 400]]);
  }
  assert.equal(Object.fromEntries, fromEntries);
});

testWith("a POSIX shell")("no trial destroys #private fields", async () => {
  class Account {
    #balance = 0;
    deposit(): number {
      return this.#balance += 100;
    }
  }
  class Savings extends Account {}
  let state = { count: 0, account: new Savings() };
  const balances: number[] = [];
  const warnings = await warningsWith({
    apply: () => state.count = balances.push(state.account.deposit()),
    snapshot: () => state,
    restore: ({ count }) => state = { count, account: new Savings() },
  });
  assert.deepEqual(balances, [100, 200, 300, 400]);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /Savings at state.account.*#private/);
});

testWith("a POSIX shell")("trials go back only with data or trialRestores", async () => {
  const cases = [[{}, false], [{ data: "unused" }, true], [{ trialRestores: true }, true]] as const;
  for (const [options, goesBack] of cases) {
    let count = 0;
    let hasGoneBack = false;
    await warningsWith({
      ...options,
      apply: () => count++,
      snapshot: () => count,
      restore(saved) {
        hasGoneBack ||= saved < count;
        count = saved;
      },
    });
    assert.equal(hasGoneBack, goesBack);
  }
});

testWith("a POSIX shell")("a timestamp doesn't excuse the loss of another field", async () => {
  let count = 0;
  const warnings = warningsWith({
    apply: () => count++,
    snapshot: () => ({ at: performance.now(), count }),
    restore: () => count = 0,
  });
  await assert.rejects(warnings, /state.count was 4/);
});

testWith("a POSIX shell")("leave doesn't send a paused call that has been delivered", async () => {
  using folder = new TemporaryFolder();
  const events = [
    { event: "listening", name: "ada" },
    { event: "ready", start: "first" },
    { event: "pause" },
    { event: "deliver", sender: "ben", seq: 1, text: envelope("x", "add") },
  ];
  writeExecutable(
    `${folder}/mpcomm`,
    `#!/bin/sh
cat <<'END'
${events.map((event) => JSON.stringify(event)).join("\n")}
END
cat >"$0.input"
echo '{"event":"left"}'
`,
  );
  const isApplying = Promise.withResolvers<void>();
  const result = Promise.withResolvers<number>();
  const group = await joinGroup({
    executable: `${folder}/mpcomm`,
    apply() {
      isApplying.resolve();
      return result.promise;
    },
    snapshot: () => 0,
    restore() {},
  });
  await isApplying.promise;
  const outcomes = Promise.all([group.call("add", { id: "x" }), group.leave()]);
  result.resolve(1);
  assert.deepEqual(await outcomes, [1, undefined]);
  assert.doesNotMatch(Deno.readTextFileSync(`${folder}/mpcomm.input`), /multicast/);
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

testWith("a POSIX shell")("concurrent code never sees the earlier state of a trial", async () => {
  for (const finishRestore of [() => undefined, () => setImmediate()]) {
    let count = 0;
    const seen: number[] = [];
    const watch = async () => {
      for (let i = 0; i < 100; i++) await seen.push(count);
    };
    await warningsWith({
      data: "unused",
      apply() {
        count++;
        watch();
      },
      snapshot: () => count,
      restore(saved) {
        count = saved;
        return finishRestore()?.then(watch);
      },
    });
    assert.deepEqual(seen, seen.toSorted());
  }
});

testWith("a POSIX shell")("a program that skips by position keeps running", async () => {
  let stored = 2;
  const restored: number[] = [];
  const warnings = await warningsWith({
    data: "unused",
    apply: ({ position }) => stored = Math.max(stored, position!),
    snapshot: () => stored,
    restore(saved) {
      restored.push(saved);
      stored = Math.max(stored, saved);
    },
  });
  assert.equal(restored[0], 4, "there is no trial while it skips");
  assert.match(warnings.join(), /trialRestores: false/);
});

testWith("a POSIX shell")("a snapshot with a timestamp only causes a warning", async () => {
  const warnings = await warningsWith({
    snapshot: () => ({ at: performance.now() }),
    restore() {},
  });
  assert.match(warnings.join(), /changes without a message.*state\.at/);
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
        `applied,expired {"applied":${position}}\n`,
      );
    }
  },
);
