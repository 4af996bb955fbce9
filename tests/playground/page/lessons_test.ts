/** Follows each lesson's instructions, and each challenge's hint. */

import assert from "node:assert/strict";
import { CHALLENGES } from "../../../src/playground/model/challenges.ts";
import { LESSONS } from "../../../src/playground/model/lessons.ts";
import { browserTest } from "../../report/page/browser.ts";
import { simulateCommand } from "../command_line.ts";
import { Visitor } from "./visitor.ts";

type Move = (visitor: Visitor) => Promise<unknown>;

const play: Move = (visitor) => visitor.play();
const press = (name: string): Move => (visitor) => visitor.press(name);
const act = (machine: number, action: string): Move => (visitor) => visitor.act(machine, action);
const multicast = (machine: number) => act(machine, "Multicast");
const sees = (machine: number, pattern: RegExp): Move => async (visitor) =>
  assert.match(await visitor.card(machine), pattern);
const seesLogs = (...logs: string[]): Move => async (visitor) =>
  assert.deepEqual(await visitor.logs(), logs);
const seesEverywhere = (log: string) => seesLogs(log, log, log);
const stepUntil = (machine: number, pattern: RegExp): Move => async (visitor) => {
  while (!pattern.test(await visitor.card(machine))) {
    assert.doesNotMatch(await visitor.text(".narration"), /run is over/);
    await visitor.press("Step ▸");
  }
};

/** For each task: the moves that it asks for, and then what the next task's text claims. */
const WALKTHROUGHS: Record<string, Move[][]> = {
  disorder: [[multicast(0), multicast(2)], [play, seesLogs("0:1 2:1", "0:1 2:1", "2:1 0:1")]],
  fifo: [
    [multicast(0), play, seesLogs("0:1 0:2", "0:2 0:1", "0:1 0:2")],
    [press("fifo")],
    [play, sees(1, /0:2\s+waiting for an earlier message of p0/)],
    [play, seesEverywhere("0:1 0:2")],
  ],
  causal: [
    [play],
    [multicast(1), play, seesLogs("0:1 1:1", "0:1 1:1", "1:1 0:1")],
    [press("causal")],
    [play, sees(2, /1:1\s+waiting for 0:1, which must come first/)],
    [play, seesEverywhere("0:1 1:1")],
  ],
  timestamps: [
    [multicast(0), sees(0, /clock: 1\b.*0:1 t=1/s)],
    [play, sees(1, /clock: 2\b/)],
    [multicast(1), sees(1, /1:1 t=3/), play, seesEverywhere("0:1 1:1")],
  ],
  ties: [[multicast(2), multicast(1)], [play, seesEverywhere("1:1 2:1")]],
  waiting: [
    [multicast(2), play, sees(2, /queue:\s+2:1 t=1\s+waiting for p0 to pass time 1$/)],
    [play, seesEverywhere("0:1 2:1")],
    [press("Deliver without waiting"), seesLogs("0:1 2:1", "0:1 2:1", "2:1 0:1")],
  ],
  crash: [
    [act(2, "Crash"), multicast(0), play],
    [play, sees(0, /view 2: p0 p1\n/)],
    [act(2, "Restart"), play, sees(2, /^p3/), seesEverywhere("0:1")],
  ],
  partition: [
    [act(2, "Cut its links"), multicast(0), multicast(2), play, seesLogs("0:1", "0:1", "")],
    [act(2, "Heal its links"), play, seesEverywhere("0:1 2:1")],
  ],
};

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
    assert.equal(WALKTHROUGHS[id].length, tasks.length - 1);
    for (const [i, moves] of WALKTHROUGHS[id].entries()) {
      assert.equal((await visitor.text(".guide p")).split("\n")[1], tasks[i].text);
      for (const move of moves) await move(visitor);
    }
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
  },
);
