/** Which programs the TypeScript client warns, and that its checks never fail. */

import assert from "node:assert/strict";
import { Snapshots } from "../../../src/member/client/snapshots.ts";

/** A program that keeps one value, which `load` makes from a snapshot. */
async function start(load = (saved) => saved, digest?: () => string) {
  const program = { state: [] as unknown };
  const snapshots = await Snapshots.create({
    jsonState: { snapshot: () => program.state, restore: (saved) => program.state = load(saved) },
    fileState: null,
    digest,
  });
  const restore = (snapshot: unknown) => snapshots.restore({ event: "restore", snapshot, own: 0 });
  return { program, snapshots, checker: snapshots.checker, restore };
}

function nested(depth: number): unknown {
  let value: unknown = 1;
  for (let i = 0; i < depth; i++) value = [value];
  return value;
}

Deno.test("a snapshot whose content JSON drops is named once, and isn't saved", async () => {
  const lost: readonly (readonly [unknown, string])[] = [
    [new Set([1]), "Set"],
    [new Map(), "Map"],
    [new Uint8Array(1), "Uint8Array"],
    [1n, "BigInt"],
    [{ toJSON: () => new Set() }, "Set"],
  ];
  for (const [value, what] of lost) {
    const { program, snapshots, checker } = await start();
    program.state = { jobs: [0, { x: value }] };
    await checker.checkEarly();
    assert.equal(await snapshots.save({ calls: [] }, undefined), null);
    const [warning, ...others] = checker.takeWarnings();
    assert.ok(warning.includes(`${what} at state.jobs[1].x,`), warning);
    assert.deepEqual(others, []);
  }
});

Deno.test("the state after a restore is compared as replicas are", async () => {
  const cases: readonly (readonly [unknown, unknown, string | null])[] = [
    [{ a: 1, b: [2] }, { b: [2], a: 1 }, null],
    [{ a: null, b: [] }, { a: [], b: {} }, null],
    [{ a: 1 }, { a: 1, quotas: {} }, null],
    [{ a: [1, 2] }, { a: [2, 1] }, "state.a[0] has changed"],
    [{ a: { constructor: 1 } }, { a: {} }, "state.a.constructor is missing"],
    [[1], [1, null], "state[1] is there although it wasn't saved"],
  ];
  for (const [saved, restored, difference] of cases) {
    const { checker, restore } = await start(() => restored);
    await restore(saved);
    assert.deepEqual(
      checker.takeWarnings().map((warning) => /snapshot, (.*?)\. /.exec(warning)![1]),
      difference === null ? [] : [difference],
    );
  }
});

Deno.test("a restore may change its argument", async () => {
  const { checker, restore } = await start((saved) => saved.splice(0));
  await restore([1]);
  assert.deepEqual(checker.takeWarnings(), []);
});

Deno.test("one value that a restore has converted back doesn't vouch for others of its type", async () => {
  const { checker, restore } = await start((saved) => saved.map((text) => new Date(text)));
  await restore([new Date(0).toJSON()]);
  await checker.checkEarly();
  assert.match(checker.takeWarnings().join(), /Date at state\[0\].* every such value/);
});

Deno.test("a cycle, deep nesting or a getter that throws doesn't fail a check", async () => {
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const throwing = {
    get field() {
      throw Object.create(null);
    },
  };
  for (const state of [cycle, nested(3000), nested(100_000), throwing, undefined]) {
    const { checker, restore } = await start(() => state);
    await restore(nested(100_000));
    await restore(nested(3001));
    await checker.checkEarly();
    assert.ok(checker.takeWarnings().length <= 1);
  }
});

Deno.test("an invalid digest is ignored, with one warning", async () => {
  for (const digest of [() => "", () => "x".repeat(257), () => assert.fail("not now")]) {
    const { checker } = await start(undefined, digest);
    assert.deepEqual([await checker.digest(), await checker.digest()], [undefined, undefined]);
    assert.match(checker.takeWarnings().join("\n"), /^.* without digest.*$/);
  }
});
