/** Follows each lesson's instructions, and each challenge's hint. */

import assert from "node:assert/strict";
import { CHALLENGES } from "../../../src/playground/model/challenges.ts";
import { LESSONS } from "../../../src/playground/model/lessons.ts";
import { assertAccessible } from "../../report/page/accessibility.ts";
import { assertOnFirstScreen, browserTest } from "../../report/page/browser.ts";
import { simulateCommand } from "../command_line.ts";
import { SMALL_PHONE, Visitor } from "./visitor.ts";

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

const seesTexts = (selector: string, ...texts: string[]): Move => async ({ page }) =>
  assert.deepEqual(await page.locator(selector).allTextContents(), texts);
const seesBalances = (...balances: number[]) => seesTexts(".balance", ...balances.map(String));
const seesIn = (selector: string, pattern: RegExp): Move => async (visitor) =>
  assert.match(await visitor.text(selector), pattern);
const seesLine = (pattern: RegExp) => seesIn("#code [aria-current]", pattern);
const seesNoStatus = seesTexts(".narration", "");
const seesNoLease: Move = async (visitor) =>
  assert.doesNotMatch(await visitor.text("main"), /\blease|epoch|promise|fencing/);
const seesHigherFence = (later: number, earlier: number): Move => async (visitor) => {
  const fences = (await visitor.logs()).map((log) => Number(log.replace(/\D/g, "")));
  assert.ok(0 < fences[earlier] && fences[earlier] < fences[later], fences.join());
};
const seesTree = (kind: string, edges: string): Move => async ({ page }) => {
  const paths = await page.locator(`.tree .${kind}`).all();
  const labels = await Promise.all(paths.map((path) => path.getAttribute("aria-label")));
  assert.equal(labels.join(" ").replaceAll(" infected ", ">"), edges);
};
/** Asserts which of the stored messages lie in the shaded td. */
const seesShaded = (...flags: boolean[]): Move => async ({ page }) => {
  const td = (await page.locator("#space-time .td").boundingBox())!;
  const circles = await page.locator("#space-time .input").all();
  const boxes = await Promise.all(circles.map((circle) => circle.boundingBox()));
  const places = boxes.map((box) => box!.x).sort((a, b) => a - b);
  assert.deepEqual(places.map((x) => td.x < x && x < td.x + td.width), flags);
};
/** Asserts that one card and the pseudocode highlight a variable, and nothing else. */
const seesHighlighted = (machine: number, variable: string): Move => async ({ page }) => {
  assert.equal(await page.locator(".cards mark").count(), 1);
  const card = page.locator(".cards article").nth(machine);
  const lines = await page.locator("#code [aria-current]").allInnerTexts();
  assert.ok(lines.length > 0);
  const texts = [await card.locator("mark").innerText(), ...lines];
  assert.deepEqual(texts.filter((text) => !text.includes(variable)), []);
  await assertAccessible(page);
};
/** Asserts which cards mention a store. */
const seesStores = (...flags: boolean[]): Move => async ({ page }) => {
  const queues = await page.locator(".cards .queue").allInnerTexts();
  assert.deepEqual(queues.map((text) => /store/i.test(text)), flags);
};

const IN_ORDER = "deposit 100 add 10 %";
const SWAPPED = "add 10 % deposit 100";

/** What each task's text claims, and then what the conclusion does. */
const CLAIMS: Record<string, Move[][]> = {
  disorder: [
    [seesBalances(1000, 1000, 1000)],
    [seesInFlight("deposit 100"), seesInFlight("add 10 %"), seesTexts(".balance.wrong")],
    [seesLogs(IN_ORDER, IN_ORDER, SWAPPED), seesTexts(".balance.wrong", "1210", "1210", "1200")],
    [seesEverywhere("")],
    [seesBalances(1210, 1210, 1210), seesIn("#cost", /copies sent: 4\s+acks: 8/)],
  ],
  fifo: [
    [seesLogs("deposit 100", "", ""), seesInFlight("delayed"), seesNoStatus],
    [seesBalances(1210, 1200, 1210)],
    [],
    [seesInFlight("add 10 % n=2"), sees(1, /next: p0=1/)],
    [sees(1, /n=2\s+waiting for an earlier message of p0/), seesLine(/^on DATA.*p1$/s)],
    [seesInFlight("resent"), seesIn("#space-time .legend", /resent/)],
    [seesEverywhere(IN_ORDER), seesIn(".narration", /released add 10 %/)],
    [seesEverywhere(IN_ORDER)],
  ],
  causal: [
    [],
    [seesLogs("question", "question", "")],
    [seesLogs("question answer", "question answer", "answer question")],
    [],
    [
      sees(1, /1,1,0/),
      sees(2, /0,0,0.*answer \[1,1,0\]\s+waiting for question, which must come first/s),
    ],
    [seesEverywhere("question answer")],
  ],
  timestamps: [
    [],
    [sees(0, /clock: 1\b.*question t=1/s), seesLine(/^to multicast m.*p0$/s)],
    [sees(1, /clock: 2\b/), seesInFlight("ack t=2"), seesLine(/send ACK.*p1$/s)],
    [sees(1, /heard: p0=1 p2=0.*question t=1\s+answer t=3/s)],
    [seesEverywhere("question answer")],
  ],
  ties: [
    [],
    [sees(1, /deposit 100 t=1/), sees(2, /add 10 % t=1/)],
    [seesEverywhere(IN_ORDER), seesIn("#cost", /latency: 2\d\d ms/)],
  ],
  waiting: [
    [],
    [sees(2, /queue:\s+add 10 % t=1\s*$/), seesLine(/^on ACK.*p2$/s)],
    [sees(2, /waiting for p0 to reach time 1$/), seesInFlight("deposit 100 t=1")],
    [sees(2, /clock: 1\s+heard: p0=0 p1=3/), seesEverywhere("")],
    [
      sees(2, /p0=1 p1=3.*waiting for an ack from p0$/s),
      seesLogs("", "", "deposit 100"),
      seesHighlighted(2, "heard"),
    ],
    [sees(2, /waiting for an ack from p0$/)],
    [seesEverywhere(IN_ORDER)],
    [seesLogs("deposit 100", "", "add 10 %"), seesIn("#code p", /departs from the code/)],
    [seesBalances(1210, 1210, 1200)],
  ],
  crash: [
    [],
    [sees(0, /heard: p1=2 p2=0/), seesEverywhere("")],
    [seesTexts("#space-time .label-timer", "timeout", "timeout"), seesEverywhere("")],
    [
      sees(0, /view 2: p0 p1\n.*empty\s*$/s),
      seesBalances(1100, 1100, 1000),
      seesTexts("#code [aria-current]"),
    ],
    [sees(2, /^p3.*empty\s*$/s), seesBalances(1100, 1100, 1100)],
  ],
  partition: [
    [],
    [seesTexts("#space-time .label-cut", "cut")],
    [sees(0, /view 2: p0 p1\n/), seesTexts(".label-arrow", "vote?", "vote")],
    [sees(2, /can't reach a majority/), seesBalances(1100, 1100, 1000)],
    [seesEverywhere(IN_ORDER)],
  ],
  sequencer: [
    [seesIn(".machine", /sequencer/)],
    [sees(1, /deposit 100/), sees(2, /add 10 %/)],
    [sees(2, /waiting for deposit 100/), seesLine(/^on ORDER.*p2$/s)],
    [seesEverywhere(IN_ORDER), seesIn("#cost", /order messages: 4/)],
    [],
  ],
  ring: [
    [seesTexts(".machine em", "token", "", ""), seesNoLease],
    [seesTexts(".machine em", "token", "", ""), seesNoLease],
    [seesTexts(".machine em", "", "", "lock"), seesNoLease],
    [
      seesIn("#code h2", /with leases/),
      seesTexts("#space-time .label-timer", "promise", "promise"),
    ],
    [sees(0, /promise: 0\.\d+ s/), sees(2, /still using the lock/)],
    [seesTexts(".machine em", "token", "", "crashed"), seesTexts(".label-arrow", "vote?", "vote")],
    [sees(0, /epoch: 2.*using the lock/s), seesHigherFence(0, 2)],
  ],
  rumor: [
    [seesTree("push", ""), seesNoStatus],
    [seesTree("push", "p0>p3 p3>p2")],
    [seesTree("push", "p0>p3 p3>p2 p0>p6 p6>p1 p3>p5")],
    [seesTree("repair", "")],
    [seesTree("push", "p0>p3 p3>p2 p0>p6 p6>p1 p3>p5"), seesTree("repair", "p6>p4")],
  ],
  td: [
    [sees(2, /td: 1000 ms/), seesStores(false, false, true)],
    [seesLogs("#1 p0", "", "#1 p0"), seesShaded(true)],
    [seesEverywhere("#1 p0")],
    [sees(1, /td: 0\.00 s/), seesShaded(false, false, true)],
    [
      seesLogs("#1 p0 #2 p0 #3 p0", "#1 p0 #2 #3 p0", "#1 p0 #2 p0 #3 p0"),
      seesTexts(".flagged", "#2"),
    ],
  ],
};

const PANEL_SELECTORS = {
  map: ".map",
  logs: "#logs",
  inside: "#inside",
  code: "#code",
  cost: "#cost",
  checkers: "#checkers",
  settings: "#settings",
};

/** Asserts that exactly these panels are shown, on one screen with the diagram and the controls. */
async function assertShowsOnly(visitor: Visitor, panels: readonly string[]) {
  const { page } = visitor;
  for (const [panel, selector] of Object.entries(PANEL_SELECTORS)) {
    assert.equal(await page.locator(selector).isVisible(), panels.includes(panel), panel);
  }
  await assertOnFirstScreen(page, page.locator(".stage"), page.locator("#space-time"));
  const status = page.locator(".narration");
  assert.ok(await status.evaluate((line) => line.scrollHeight <= line.clientHeight));
  await visitor.assertLabelsAreClear();
  assert.equal(await page.locator(".primary:visible").count(), 1);
}

/** Makes the next move: on the map if the lesson offers that, and otherwise with Continue. */
async function followPrompt(visitor: Visitor) {
  const [, machine, action] = /p(\d) and choose "(.+)"/.exec(await visitor.text(".prompt")) ?? [];
  if (machine === undefined) await visitor.play("Continue");
  else await visitor.act(Number(machine), action);
}

const SOLUTIONS: Record<string, Move[]> = {
  "break-total": [multicast(0), multicast(1)],
  "break-causal": [
    (visitor) => visitor.actOnLink("p0 and p2", "Slow down"),
    multicast(0),
    stepUntil(1, /1,0,0/),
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

browserTest("each lesson shows what it says", async (browser, t) => {
  const visitor = await Visitor.open(browser, LESSONS[0].id, { reducedMotion: "no-preference" });
  await visitor.fastForward();
  for (const [index, { id, title, tasks, conclusion }] of LESSONS.entries()) {
    await t.step(title, async () => {
      if (index > 0) await visitor.follow(id);
      await visitor.choose("Speed", "10");
      // The cost appears only with a text about it.
      const alwaysShown = [...tasks, conclusion].flatMap(({ panels }) => panels)
        .filter((panel) => panel !== "cost");
      for (const [i, { text, panels, prediction, moves }] of tasks.entries()) {
        assert.ok((await visitor.text(".guide p")).includes(text), text);
        for (const claim of CLAIMS[id][i]) await claim(visitor);
        await assertShowsOnly(visitor, [...alwaysShown, ...panels]);
        if (prediction) await visitor.press(prediction.answer);
        for (const _ of moves) await followPrompt(visitor);
        await seesTexts(".guide .right", ...prediction ? ["As you predicted. "] : [])(visitor);
      }
      await assertShowsOnly(visitor, [...alwaysShown, ...conclusion.panels]);
      for (const claim of CLAIMS[id][tasks.length]) await claim(visitor);
      assert.equal(await visitor.text(".guide strong"), `Lesson ${index + 1}: ${title} ✓`);
    });
  }
});

browserTest(
  "Continue and wrong predictions lead through all lessons on a phone",
  async (browser) => {
    const visitor = await Visitor.open(browser, "", { ...SMALL_PHONE, theme: "dark" });
    const button = visitor.page.locator(".continue");
    const place = await button.boundingBox();
    const pressEnter = async () => {
      assert.ok(await visitor.hasFocus(".continue"));
      await visitor.page.keyboard.press("Enter");
      await visitor.settle();
    };
    await button.focus();
    for (const { title, tasks, conclusion } of LESSONS) {
      await visitor.waitForTitle(title);
      for (const { panels, prediction, moves } of tasks) {
        await assertShowsOnly(visitor, panels);
        assert.deepEqual(await button.boundingBox(), place);
        if (prediction) {
          await visitor.press(prediction.choices.find((each) => each !== prediction.answer)!);
        }
        for (const _ of moves) await pressEnter();
        assert.equal(await visitor.page.locator(".guide .wrong").count(), prediction ? 1 : 0);
      }
      await assertShowsOnly(visitor, conclusion.panels);
      assert.match(await visitor.text(".guide strong"), /✓/);
      await pressEnter();
    }
    await visitor.waitForTitle(CHALLENGES[0].title);
    await assertAccessible(visitor.page);
    assert.ok(await visitor.hasFocus(".guide p"));
  },
);

browserTest(
  "Continue waits for a prediction, plays, and skips to the next stop",
  async (browser) => {
    const visitor = await Visitor.open(
      browser,
      "order?lesson=disorder&workload=off&send=0,2@600ms",
      {
        reducedMotion: "no-preference",
      },
    );
    const { page } = visitor;
    await assertAccessible(page);
    await page.locator(".continue").press("Enter");
    assert.ok(await visitor.hasFocus(".choices button"));
    await page.keyboard.press("Enter");
    await visitor.settle();
    // The animation's clock stops, so that only skipping advances the run.
    await page.evaluate(`{
    const request = requestAnimationFrame;
    void (requestAnimationFrame = (callback) => request(() => callback(0)));
  }`);
    await visitor.press("Continue");
    assert.equal(await visitor.text(".play"), "Pause");
    await visitor.press("Skip");
    assert.match(await visitor.text(".guide strong"), /\(3\//);
    assert.equal(await visitor.text(".play"), "Play");
  },
);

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

      assert.equal(await visitor.page.locator(".primary:visible").count(), 1);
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
    await visitor.seek("end");
    assert.equal(await position(), "2/7");
    await followPrompt(visitor);
    await visitor.press("Undo");
    assert.equal(await position(), "1/7");
    await visitor.seek("end");
    await visitor.press("Continue");
    await visitor.page.reload();
    await visitor.settle();
    assert.equal(await position(), "3/7");
    await visitor.seek("end");
    await visitor.press("Step ▸");
    assert.match(await visitor.text(".notice"), /waits for you. Will p1 deliver/);
  },
);

browserTest("after going back in time, Continue returns to the next move", async (browser) => {
  const visitor = await Visitor.open(browser, "disorder");
  await visitor.press("Continue");
  const address = visitor.page.url();
  await visitor.press("◂ Back");
  await visitor.press("Continue");
  assert.equal(await visitor.text(".clock"), "0.600 s");
  assert.equal(visitor.page.url(), address);
});

browserTest(
  "Previous returns to each earlier explanation, and keeps the focus",
  async (browser) => {
    const visitor = await Visitor.open(browser, "fifo");
    const { page } = visitor;
    const previous = page.getByRole("button", { name: "Previous" });
    const readScreen =
      async () => [await visitor.text(".guide p"), await visitor.text(".clock"), page.url()];
    const screens: string[][] = [];
    for (const { moves } of LESSONS.find(({ id }) => id === "fifo")!.tasks.slice(0, 3)) {
      screens.push(await readScreen());
      for (const _ of moves) await visitor.press("Continue");
    }
    await assertAccessible(page);
    await previous.focus();
    for (const screen of screens.toReversed()) {
      assert.ok(await visitor.hasFocus(".previous"));
      await page.keyboard.press("Enter");
      await visitor.settle();
      assert.deepEqual(await readScreen(), screen);
    }
    assert.ok(await previous.isHidden());
    assert.ok(await visitor.hasFocus(".continue"));
    await visitor.press("Continue");
    await visitor.press("Continue");
    assert.deepEqual(await readScreen(), screens[1]);
  },
);

browserTest("the leases from before a fault are hidden again before it", async (browser) => {
  const visitor = await Visitor.open(
    browser,
    "tokenring?seed=15&workload=off&send=2@1400ms&crash=2@2s",
  );
  const leases = visitor.page.locator("#space-time :is(.timer, .control)");
  await visitor.seek(2000);
  assert.ok(await leases.count() > 0);
  await visitor.seek(1999);
  assert.equal(await leases.count(), 0);
});

browserTest("a finished lesson's run can be explored with all panels", async (browser) => {
  const visitor = await Visitor.open(
    browser,
    "order?lesson=ties&order=lamport&workload=off&send=2@600ms,1@600ms",
  );
  const traceHash = await visitor.text("#trace-hash");
  await visitor.press("deposit 100");
  await visitor.seek("end");
  await visitor.page.getByRole("link", { name: "Explore" }).click();
  await visitor.page.locator("#checkers").waitFor();
  await visitor.settle();
  assert.equal(await visitor.text("#trace-hash"), traceHash);
});
