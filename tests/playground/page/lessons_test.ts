/** Follows each lesson's instructions, and each challenge's hint. */

import assert from "node:assert/strict";
import { CHALLENGES } from "../../../src/playground/model/challenges.ts";
import { LESSONS } from "../../../src/playground/model/lessons.ts";
import { browserTest } from "../../report/page/browser.ts";
import { simulateCommand } from "../command_line.ts";
import { Visitor } from "./visitor.ts";

type Move = (visitor: Visitor) => Promise<unknown>;

const press = (name: string): Move => (visitor) => visitor.press(name);
const act = (machine: number, action: string): Move => (visitor) => visitor.act(machine, action);
const multicast = (machine: number) => act(machine, "Multicast");
const sees = (machine: number, pattern: RegExp): Move => async (visitor) =>
  assert.match(await visitor.card(machine), pattern);
const seesLogs = (...logs: string[]): Move => async (visitor) =>
  assert.deepEqual(await visitor.logs(), logs);
const seesEverywhere = (log: string) => seesLogs(log, log, log);
const seesInFlight = (text: string): Move => async (visitor) =>
  assert.ok((await visitor.text(".flights")).includes(text));
const stepUntil = (machine: number, pattern: RegExp): Move => async (visitor) => {
  while (!pattern.test(await visitor.card(machine))) {
    assert.doesNotMatch(await visitor.text(".narration"), /run is over/);
    await visitor.press("Step ▸");
  }
};

/** What each task's text claims, and then what the conclusion does. */
const CLAIMS: Record<string, Move[][]> = {
  disorder: [[], [], [seesLogs("0:1 2:1", "0:1 2:1", "2:1 0:1")]],
  fifo: [
    [seesLogs("0:1", "", "")],
    [seesLogs("0:1 0:2", "0:2 0:1", "0:1 0:2")],
    [],
    [sees(1, /0:2\s+waiting for an earlier message of p0/)],
    [seesEverywhere("0:1 0:2")],
  ],
  causal: [
    [],
    [seesLogs("0:1", "0:1", "")],
    [seesLogs("0:1 1:1", "0:1 1:1", "1:1 0:1")],
    [],
    [sees(2, /1:1\s+waiting for 0:1, which must come first/)],
    [seesEverywhere("0:1 1:1")],
  ],
  timestamps: [[], [sees(0, /clock: 1\b.*0:1 t=1/s)], [
    sees(1, /clock: 2\b/),
    seesInFlight("ack t=2"),
  ], [seesEverywhere("0:1 1:1")]],
  ties: [[], [sees(1, /1:1 t=1/), sees(2, /2:1 t=1/)], [seesEverywhere("1:1 2:1")]],
  waiting: [
    [],
    [sees(2, /queue:\s+2:1 t=1\s+waiting for p0 to pass time 1$/), seesInFlight("0:1 t=1")],
    [sees(2, /queue:\s+2:1 t=1\s+waiting for an ack from p0$/), seesLogs("", "", "0:1")],
    [seesEverywhere("0:1 2:1")],
    [seesLogs("0:1", "", "2:1"), seesInFlight("0:1 t=1")],
    [seesLogs("0:1 2:1", "0:1 2:1", "2:1 0:1")],
  ],
  crash: [
    [],
    [sees(0, /waiting for p2 to pass time 1$/)],
    [sees(0, /view 2: p0 p1\n.*empty\s*$/s), seesLogs("0:1", "0:1", "")],
    [sees(2, /^p3.*empty\s*$/s), seesEverywhere("0:1")],
  ],
  partition: [[], [sees(2, /can't reach a majority/), seesLogs("0:1", "0:1", "")], [
    seesEverywhere("0:1 2:1"),
  ]],
};

/** Does what the page asks for. */
async function followPrompt(visitor: Visitor) {
  const prompt = await visitor.text(".prompt");
  const name = /"(.+)"/.exec(prompt)?.[1];
  const machine = /^Click p(\d)/.exec(prompt)?.[1];
  if (name === undefined) await visitor.play();
  else if (machine === undefined) await visitor.press(name);
  else await visitor.act(Number(machine), name);
}

const SOLUTIONS: Record<string, Move[]> = {
  "break-total": [multicast(0), multicast(1)],
  "break-causal": [
    (visitor) => visitor.actOnLink("p0 and p2", "Slow down"),
    multicast(0),
    stepUntil(1, /1 0 0/),
    multicast(1),
  ],
  "deliver-twice": [
    multicast(0),
    stepUntil(2, /0:1/),
    press("Step ▸"),
    (visitor) => visitor.actOnLink("p0 and p2", "Drop the acknowledgement to p0"),
  ],
  "split-brain": [act(2, "Cut its links")],
  "two-holders": [
    act(0, "Request the lock"),
    stepUntil(0, /using the lock/),
    act(0, "Cut its links"),
    act(1, "Request the lock"),
  ],
};

for (const [index, { id, title, tasks }] of LESSONS.entries()) {
  browserTest(`the lesson "${title}" shows what it says`, async (browser) => {
    const visitor = await Visitor.open(browser, id);
    await visitor.choose("Speed", "10");
    for (const [i, { text, moves }] of tasks.entries()) {
      assert.ok((await visitor.text(".guide p")).includes(text), text);
      for (const claim of CLAIMS[id][i]) await claim(visitor);
      for (const _ of moves) await followPrompt(visitor);
    }
    for (const claim of CLAIMS[id][tasks.length]) await claim(visitor);
    assert.equal(await visitor.text(".guide strong"), `Lesson ${index + 1}: ${title} ✓`);
    await visitor.page.getByRole("link", { name: "Next" }).click();
    await visitor.page.locator(".guide", { hasText: (LESSONS[index + 1] ?? CHALLENGES[0]).title })
      .waitFor();
  });
}

for (const { id, title } of CHALLENGES) {
  browserTest(
    `the challenge "${title}" is solved by its hint, and not by waiting`,
    async (browser) => {
      const visitor = await Visitor.open(browser, id);
      await visitor.seek("end");
      assert.doesNotMatch(await visitor.text(".guide"), /Solved/);
      await visitor.press("Start over");
      await visitor.press("Hint");
      assert.match(await visitor.text(".guide p"), /Hint: /);
      for (const move of SOLUTIONS[id]) await move(visitor);
      await visitor.choose("Speed", "10");
      await visitor.play();
      assert.match(await visitor.text(".guide"), /Solved/);
      assert.doesNotMatch(await visitor.text(".narration"), /run is over/);
      assert.deepEqual(await simulateCommand(await visitor.text("#command")), {
        code: 3,
        traceHash: await visitor.text("#trace-hash"),
      });

      await visitor.press("Remove the bug");
      await visitor.seek("end");
      assert.equal(await visitor.page.locator("#checkers .violated.promised").count(), 0);
    },
  );
}

browserTest(
  "a challenge isn't solved by an order that doesn't promise the property",
  async (browser) => {
    const visitor = await Visitor.open(browser, "break-total");
    await visitor.press("none");
    for (const move of SOLUTIONS["break-total"]) await move(visitor);
    await visitor.seek("end");
    assert.match((await visitor.row("total order"))[0], /violated/);
    assert.doesNotMatch(await visitor.text(".guide"), /Solved/);
    await visitor.press("Back to the challenge");
    assert.match(await visitor.text(".guide"), /Solved/);
  },
);

browserTest(
  "a lesson survives early play, a wrong action, scrubbing, undo and a reload",
  async (browser) => {
    const visitor = await Visitor.open(browser, "fifo");
    const position = async () => /\((.*)\)/.exec(await visitor.text(".guide strong"))?.[1];
    await visitor.press("Play");
    assert.match(await visitor.text(".notice"), /waits for you. Click p0/);
    await visitor.act(1, "Crash");
    await visitor.seek("end");
    await visitor.press("Back to the lesson");
    assert.equal(await visitor.text(".clock"), "0.600 s");
    await followPrompt(visitor);
    await visitor.seek(5000);
    assert.equal(await position(), "2/4");
    await followPrompt(visitor);
    await visitor.press("Undo");
    assert.equal(await position(), "1/4");
    await visitor.press("fifo");
    await visitor.page.reload();
    await visitor.settle();
    assert.equal(await position(), "3/4");
  },
);
