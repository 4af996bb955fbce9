/** Telling a `restore` that forgets a field from one that migrates it, or never takes it back. */

import assert from "node:assert/strict";
import { MAX_TRIAL_BYTES } from "../../../src/member/client/program_state.ts";
import { Snapshots } from "../../../src/member/client/snapshots.ts";

interface Restart<Field> {
  readonly initial: Field;
  readonly saved: Field;
  /** The field's value after the next message. */
  readonly later: Field;
  readonly load?: (old: Field, saved: Field, version: number) => Field;
  readonly savedVersion?: number;
  readonly text?: string;
  readonly hasDigest?: boolean;
}

/** Restores a snapshot in a new program, which forgets a field by default, and applies a message. */
async function restart<Field>(options: Restart<Field>) {
  const { load = (old) => old, savedVersion = 2, text = "saved" } = options;
  const state = { version: 2, text: "", field: options.initial };
  function restore(snapshot: unknown): void {
    const saved = snapshot as typeof state;
    state.text = saved.text;
    state.field = load(state.field, saved.field, saved.version);
  }
  const { checker } = await Snapshots.create({
    jsonState: { snapshot: () => state, restore },
    fileState: null,
    digest: options.hasDigest ? () => JSON.stringify(state) : undefined,
    trialRestores: undefined,
    isDurable: true,
  });
  const saved = { version: savedVersion, text, field: options.saved };
  const json = JSON.stringify(saved);
  await checker.checkRestore({ json, digest: undefined }, json.length, 0, () => restore(saved));
  state.field = options.later;
  checker.countMessage();
  return { checker, state };
}

const COUNTER = { initial: 0, saved: 50, later: 1 };

const FORGOTTEN: Record<string, Restart<unknown>> = {
  "a counter": COUNTER,
  "a counter, despite a digest": { ...COUNTER, hasDigest: true },
  "an object": { initial: {}, saved: { a: 1 }, later: { b: 1 } },
  "a list": { initial: [], saved: [1], later: [2] },
  "a nested field": { initial: [{ a: null }], saved: [{ a: "x" }], later: [{ a: "y" }] },
};

for (const [name, options] of Object.entries(FORGOTTEN)) {
  Deno.test(`a restore is refused at the first early check if it forgets ${name}`, async () => {
    const { checker } = await restart(options);
    await assert.rejects(checker.checkEarly(0), /restore ignores state\.field/);
  });
}

Deno.test("a large state with a forgotten field gives no snapshot", async () => {
  const { checker } = await restart({ ...COUNTER, text: "x".repeat(MAX_TRIAL_BYTES) });
  await assert.rejects(checker.checkedCopy(0), /restore ignores state\.field/);
});

const maximum = (old: number, saved: number) => Math.max(old, saved);

const CORRECT: Record<string, Restart<number>> = {
  "never takes a counter back": { ...COUNTER, later: 51, load: maximum },
  "starts such a counter higher than before": { initial: 99, saved: 50, later: 100, load: maximum },
  "resets a field of an older version": {
    ...COUNTER,
    savedVersion: 1,
    load: (old, saved, version) => version === 1 ? old : saved,
  },
};

for (const [name, options] of Object.entries(CORRECT)) {
  Deno.test(`a program keeps running if it ${name}`, async () => {
    const { checker, state } = await restart(options);
    await checker.checkEarly(0);
    await checker.checkedCopy(0);
    assert.deepEqual(state, { version: 2, text: "saved", field: options.later });
  });
}
