/** Browser tests of what a report of ordered multicast shows without scrolling or clicking. */

import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { DELIVER, MULTICAST } from "../../../src/history/journal.ts";
import type { DeliveredRounds } from "../../../src/report/event_columns.ts";
import { unpackLog, unpackMatrix } from "../../../src/report/packed_log.ts";
import { assertAccessible } from "./accessibility.ts";
import { assertOnFirstScreen, browserTest, hasPainted, PHONE, PROJECTOR } from "./browser.ts";
import { simulatedReport } from "./simulated_report.ts";

/** The interesting pair is neither first nor in order. */
const report = await simulatedReport({
  orders: ["sequencer", "fifo", "lamport", "none"],
  processes: 6,
  messages: 12,
});
const [, fifo, lamport, none] = report.runs;

/** Keeps the texts of each canvas's last frame in its `texts` property. */
const RECORD_TEXTS = `{
  const { fillText, clearRect } = CanvasRenderingContext2D.prototype;
  CanvasRenderingContext2D.prototype.clearRect = function (...args) {
    this.canvas.texts = [];
    clearRect.apply(this, args);
  };
  CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
    this.canvas.texts?.push({ text, x, y });
    fillText.call(this, text, x, y);
  };
}`;

interface PaintedText {
  readonly text: string;
  readonly x: number;
  readonly y: number;
}

/** Returns the texts on the first canvas that matches, which is repainted by changing the theme. */
async function paintedTexts(page: Page, selector: string): Promise<PaintedText[]> {
  await page.evaluate(RECORD_TEXTS);
  await page.locator("button.theme").dispatchEvent("click");
  await hasPainted(page);
  return await page.evaluate(`document.querySelector("${selector}").texts`);
}

browserTest("the first screen shows readable matrices of none and lamport", async (browser) => {
  const [{ sender, seq }] = await unpackMatrix(none!.matrix!, 6) as [DeliveredRounds];
  for (const screen of [PROJECTOR, PHONE]) {
    const page = await browser.openReport(report, screen);
    const matrices = await page.locator("#matrix canvas").all();
    await assertOnFirstScreen(page, page.locator("#matrix .lead"), ...matrices);
    assert.deepEqual(await page.locator("#matrix h3").allInnerTexts(), [
      `none ${none!.summary.roundsOutOfOrder} of 72 rounds out of order (no order promised)`,
      "lamport all 72 rounds in order",
    ]);
    assert.match(
      await page.locator("#matrix .lead").innerText(),
      /^[^.]+: with none the rows differ, and with lamport they agree\.$/,
    );
    assert.equal(await page.locator(".violation-banner").count(), 0);

    const range = page.locator(".matrix-range");
    const count = Number(/^Showing rounds 1 to (\d+) of 72$/.exec(await range.innerText())![1]);
    const names = (await paintedTexts(page, "#matrix canvas")).map(({ text }) => text);
    assert.deepEqual(
      names.slice(0, count),
      Array.from({ length: count }, (_, round) => `${sender[round]}:${seq[round]}`),
    );
    await page.getByLabel("Later rounds").click();
    await range.getByText(`Showing rounds ${count + 1} to ${2 * count} of 72`).waitFor();
    await page.locator("#matrix").getByLabel("Whole run").click();
    await range.getByText("Showing all 72 rounds").waitFor();
  }
});

browserTest("the matrices of a larger group fit on the first screen too", async (browser) => {
  for (const processes of [12, 20]) {
    const large = await simulatedReport({ orders: ["none", "lamport"], processes, messages: 2 });
    const page = await browser.openReport(large, PROJECTOR);
    await assertOnFirstScreen(page, ...await page.locator("#matrix canvas").all());
  }
});

browserTest(
  "a violated promise comes before the matrices, whichever run has it",
  async (browser) => {
    const verdicts = fifo!.verdicts.map((verdict) =>
      verdict.property === "total" ? { ...verdict, isPromised: true } : verdict
    );
    const { sentence, violatingDeliveries } = verdicts.find(({ property }) =>
      property === "total"
    )!;
    const runs = [none!, { ...fifo!, verdicts }];
    for (const screen of [PHONE, PROJECTOR]) {
      const page = await browser.openReport({ ...report, runs }, screen);
      const banner = page.locator(".violation-banner");
      assert.equal(await banner.innerText(), `✗ Total order was violated with fifo: ${sentence}.`);
      const lanes = violatingDeliveries.map(({ process }) =>
        page.locator(".diagram-name").nth(process)
      );
      await assertOnFirstScreen(page, banner, ...lanes);
      assert.match(await page.locator(".diagram-details").innerText(), /opens where total order/);
      assert.deepEqual(
        (await page.locator("h2").allInnerTexts()).slice(0, 3),
        ["Space-time diagram", "Delivery matrix", "Verdict"],
      );
    }
  },
);

browserTest("the diagram of lamport shows every timestamp without a click", async (browser) => {
  const small = await simulatedReport({ orders: ["lamport"], processes: 3, messages: 3 });
  const page = await browser.openReport(small, PROJECTOR);
  assert.ok(await page.getByText("Bold numbers are Lamport timestamps").isVisible());
  const { kind, process, sender, seq, time } = await unpackLog(small.runs[0]!.log!);
  const timestampOf = (event: number) =>
    time.find((_, e) =>
      kind[e] === MULTICAST && sender[e] === sender[event] && seq[e] === seq[event]
    );
  const expected = [0, 1, 2].map((lane) =>
    [...kind.keys()].filter((e) => process[e] === lane && [MULTICAST, DELIVER].includes(kind[e]!))
      .map((event) => String(timestampOf(event)))
  );
  const numbers = (await paintedTexts(page, ".diagram-plot canvas"))
    .filter(({ text }) => /^\d+$/.test(text)).sort((a, b) => a.y - b.y || a.x - b.x);
  const lanes = [...Map.groupBy(numbers, ({ y }) => y).values()];
  assert.deepEqual(lanes.map((lane) => lane.map(({ text }) => text)), expected);

  await browser.openReport({ ...report, runs: [none!, lamport!] });
  assert.ok(await page.getByText("Bold numbers are Lamport timestamps").isHidden());
});

/** Returns the names of messages on the diagram: for each lane that has any, from left to right. */
async function labelledLanes(page: Page): Promise<string[][]> {
  const labels = (await paintedTexts(page, ".diagram-plot canvas"))
    .filter(({ text }) => /^\d+:\d+$/.test(text)).sort((a, b) => a.y - b.y || a.x - b.x);
  const lanes = [...Map.groupBy(labels, ({ y }) => y).values()];
  return lanes.map((lane) => lane.map(({ text }) => text));
}

async function labelledMessages(page: Page): Promise<Set<string>> {
  return new Set((await labelledLanes(page)).flat());
}

browserTest("the diagram opens on the two messages that prove a violation", async (browser) => {
  const excerpt = await simulatedReport({ orders: ["none"], processes: 6, messages: 20 });
  for (
    const [property, run] of [["total", excerpt.runs[0]!], ["causal", fifo!], [
      "fifo",
      none!,
    ]] as const
  ) {
    const verdicts = run.verdicts.map((verdict) => ({
      ...verdict,
      isRequired: verdict.property === property,
    }));
    const { violatingDeliveries } = verdicts.find(({ isRequired }) => isRequired)!;
    const pair = new Set(violatingDeliveries.map(({ message }) => message));
    assert.equal(pair.size, 2, property);
    const runs = [{ ...run, verdicts }];
    for (const screen of [PROJECTOR, { ...PHONE, theme: "dark" }] as const) {
      const page = await browser.openReport({ ...report, runs }, screen);
      assert.ok(await page.getByLabel(`Dim all but ${[...pair].join(" and ")}`).isChecked());
      await assertAccessible(page);
      const lanes = await labelledLanes(page);
      assert.deepEqual(new Set(lanes.flat()), pair);
      for (
        const deliveries of Map.groupBy(violatingDeliveries, ({ process }) => process).values()
      ) {
        const order = deliveries.map(({ message }) => message).join();
        assert.ok(lanes.some((lane) => lane.join().includes(order)), `a lane has ${order}`);
      }
    }
  }
});

browserTest("the dimmed messages come back, and so does the proof", async (browser) => {
  const large = await simulatedReport({ orders: ["none", "lamport"], processes: 6, messages: 20 });
  const page = await browser.openReport(large, PROJECTOR);
  const checkbox = page.getByLabel("Dim all but");
  const pair = await labelledMessages(page);
  assert.equal(pair.size, 2);
  const waysBack = [
    checkbox,
    page.getByRole("button", { name: "Next ▶" }),
    page.getByRole("button", { name: "Show everything" }),
    page.getByLabel("Show the whole run"),
  ];
  for (const control of waysBack) {
    await control.click();
    assert.ok(!await checkbox.isChecked(), `${control}`);
    assert.ok((await labelledMessages(page)).size > 2, `${control}`);
    await page.locator(".diagram-plot").press("End");
    await page.locator(".diagram-plot").press("Enter");
    await checkbox.check();
    assert.deepEqual(await labelledMessages(page), pair);
  }
  await page.locator(".diagram-plot").press("Enter");
  assert.ok(!await checkbox.isChecked(), "a selection dims other events");
  await checkbox.check();
  await page.locator(".diagram-filter summary").click();
  await page.getByLabel(/^Messages/).fill("2:20");
  assert.deepEqual(await labelledMessages(page), new Set(["2:20"]));

  await page.getByRole("tab", { name: "lamport" }).click();
  assert.ok(await checkbox.isHidden(), "there is nothing to prove");
  assert.ok((await labelledMessages(page)).size > 2);
  await page.getByRole("tab", { name: "none" }).click();
  assert.deepEqual(await labelledMessages(page), pair);
});
