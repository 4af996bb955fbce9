/** Tests of the space-time diagram, in a browser. */

import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import type { Order } from "../../../src/base/process.ts";
import { propertyTitle } from "../../../src/base/property_title.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import {
  buildMulticastReport,
  buildRunReport,
} from "../../../src/multicast/cli/multicast_report.ts";
import { buildRunSummary } from "../../../src/multicast/cli/summarize_run.ts";
import { NetworkRecorder } from "../../../src/multicast/simulator/network_recorder.ts";
import { simulateOrder } from "../../../src/multicast/simulator/order_simulation.ts";
import { EventIndex } from "../../../src/report/model/event_index.ts";
import { findInitialViolation } from "../../../src/report/model/violation_events.ts";
import { unpackLog } from "../../../src/report/packed_log.ts";
import type {
  MulticastRunReport,
  ReportData,
  ReportedVerdict,
} from "../../../src/report/report_data.ts";
import { type Faults, NO_FAULTS } from "../../../src/simulation/simulator/faults.ts";
import { browserTest, hasPainted } from "./browser.ts";
import { simulatedReport } from "./simulated_report.ts";

const PROCESSES = 4;
const MESSAGES = 30;

/** A run of four processes, with all that happened to its messages. */
function simulated(order: Order, faults: Partial<Faults>): Promise<MulticastRunReport> {
  const options = {
    seed: 1,
    order,
    processes: PROCESSES,
    messages: MESSAGES,
    payloadBytes: 20,
    intervalMinMs: 20,
    intervalMaxMs: 60,
    maxDatagramBytes: 1200,
    links: null,
    faults: { ...NO_FAULTS, delayMinMs: 10, delayMeanMs: 60, ...faults },
    faultPeriodMs: 1000,
    livenessMs: 60_000,
  };
  const recorder = new NetworkRecorder(options);
  const { run } = simulateOrder(options, recorder);
  const checkResult = checkRun(run);
  const all = Array.from({ length: PROCESSES }, (_, process) => process);
  return buildRunReport({
    run,
    checkResult,
    delays: null,
    trace: recorder.trace(),
    summary: buildRunSummary({
      order,
      peers: PROCESSES,
      messagesPerPeer: MESSAGES,
      latencyOf: "last-delivery",
      measuresRate: false,
    }, checkResult),
    names: all.map((process) => `p${process}`),
    regions: all.map(() => null),
  });
}

const orders = [
  await simulated("none", {}),
  await simulated("lamport", {
    lossRate: 0.1,
    duplicateRate: 0.1,
    partitions: 1,
    pauses: 1,
    clogs: 1,
  }),
];
const report: ReportData = buildMulticastReport(orders, {
  version: "1.2.3",
  command: null,
  facts: [],
});
const TOTAL = orders[0]!.log!.total.toLocaleString("en-US");

const isViolated = ({ outcome }: ReportedVerdict) => outcome === "violated";

/** The violation that comes first in the run without an order. */
const first = findInitialViolation(
  new EventIndex(await unpackLog(orders[0]!.log!), PROCESSES),
  orders[0]!.verdicts,
)!;

/** The diagram's status line, and the details of the selection. */
const status = (page: Page) => page.locator(".diagram-status").innerText();
const details = (page: Page) => page.locator(".diagram-details").innerText();
const plot = (page: Page) => page.locator(".diagram-plot");

/** Waits until a text of the diagram matches. */
async function awaitText(page: Page, selector: string, pattern: RegExp): Promise<string> {
  const part = page.locator(selector).filter({ hasText: pattern });
  await part.waitFor();
  return await part.innerText();
}

/** Returns the plot's pixels as comparable text, after pending repaints. */
async function pixels(page: Page): Promise<string> {
  await hasPainted(page);
  return await page.evaluate(
    `document.querySelector(".diagram-plot canvas").toDataURL()`,
  ) as string;
}

/**
 * Moves the mouse along the second half of a lane until it is over an event, and returns the
 * tooltip.
 */
async function pointAtEvent(page: Page, lane: number): Promise<string> {
  await plot(page).scrollIntoViewIfNeeded();
  const name = (await page.locator(".diagram-names li").nth(lane).boundingBox())!;
  const box = (await plot(page).boundingBox())!;
  const y = await page.locator(".diagram-names li").nth(lane).evaluate(
    (item: { offsetTop: number }) => item.offsetTop,
  );
  assert.ok(name.x < box.x, "names stand left of the plot");
  const tip = page.locator(".diagram-tip");
  for (let x = box.width / 2; x < box.width; x += 5) {
    await page.mouse.move(box.x + x, box.y + y);
    await hasPainted(page);
    if (await tip.isVisible()) return await tip.innerText();
  }
  throw new Error("there is no event on the lane");
}

browserTest(
  "the diagram opens at the first violation, and highlights causes and effects",
  async (browser) => {
    const page = await browser.openReport(report);
    const total = orders[0]!.verdicts.find(({ property }) => property === "total")!;
    assert.equal(total.outcome, "violated", "the run must have disorder");
    const label = await plot(page).getAttribute("aria-label");
    assert.match(
      label!,
      /run with none: 4 lanes \(p0, p1, p2, p3\), 120 multicasts, 480 deliveries/,
    );
    assert.deepEqual(await page.locator(".diagram-names li").allInnerTexts(), [
      "p0",
      "p1",
      "p2",
      "p3",
    ]);
    assert.match(await status(page), new RegExp(`^Events [\\d,]+ to [\\d,]+ of ${TOTAL} shown\\.`));
    const { property, sentence } = first.verdict;
    const opening = `The diagram opens where ${
      propertyTitle(property)
    } was violated (not promised): ${sentence}.`;
    assert.ok((await details(page)).startsWith(opening));

    await page.getByLabel("Dim all but").uncheck();
    const before = await pixels(page);
    const tip = await pointAtEvent(page, 1);
    await page.mouse.down();
    await page.mouse.up();
    const text = await awaitText(page, ".diagram-details", /Causal past: /);
    assert.ok(text.startsWith(`${tip}.`), `${text} is about ${tip}`);
    const [past, future, concurrent] = [...text.matchAll(/(?:past|future|concurrent): ([\d,]+)/g)]
      .map(([, count]) => Number(count!.replace(",", "")));
    assert.equal(past! + future! + concurrent! + 1, orders[0]!.log!.total);
    assert.ok(past! > 0 && future! > 0);
    const lit = await pixels(page);
    assert.notEqual(lit, before);

    await plot(page).press("Escape");
    await page.mouse.move(0, 0);
    await awaitText(page, ".diagram-details", /^The diagram opens /);
    assert.equal(await pixels(page), before);

    // A witness of the verdict brings its event into view.
    await page.getByLabel("Show the whole run").click();
    await page.locator("#verdict [data-property=total] .witness").first().click();
    const [{ process, position, message }] = total.violatingDeliveries as [
      typeof total.violatingDeliveries[0],
    ];
    const witness = await awaitText(page, ".diagram-details", /Violates total/);
    assert.match(
      witness,
      new RegExp(`^p${process} delivered ${message} \\(round ${position + 1},`),
    );
    assert.ok(witness.endsWith(`Violates total order: ${total.sentence}.`));
    const { y } = (await plot(page).boundingBox())!;
    assert.ok(y > 0 && y < 800, "the diagram is on the screen");
  },
);

browserTest(
  "steps lead to the opening violation, and follow the selection",
  async (browser) => {
    const page = await browser.openReport(report);
    const present = page.locator(".steps [aria-current=step]");
    const before = await pixels(page);
    for (let i = 0; i < 6; i++) await page.getByRole("button", { name: "Next ▶" }).click();
    assert.match(await present.innerText(), /✗ \w+ order does not hold \(not promised\): /);
    assert.notEqual(await pixels(page), before);

    const tip = await pointAtEvent(page, 2);
    await page.mouse.down();
    await page.mouse.up();
    const [, message] = / (\d:\d+) /.exec(tip)!;
    assert.match(await present.innerText(), new RegExp(`p2 .*${message}`));
    await page.keyboard.press(".");
    await awaitText(page, ".diagram-details", /^The diagram opens /);
  },
);

browserTest(
  "one violation leads to the next, each with its lane on the screen",
  async (browser) => {
    const height = 420;
    const page = await browser.openReport(report, { width: 390, height });
    const names = page.locator(".diagram-name");
    const areCut = await names.evaluateAll((all: { scrollWidth: number; clientWidth: number }[]) =>
      all.map((name) => name.scrollWidth > name.clientWidth)
    );
    assert.deepEqual(areCut, [false, false, false, false], "names are readable on a phone");

    // From the one on which the diagram opens.
    await page.getByLabel("Show the next example of a violation").dispatchEvent("click");
    const opening = await awaitText(page, ".diagram-details", /Violates /);
    assert.ok(opening.includes(first.verdict.sentence!));
    const tip = new Set<string>();
    for (let text = opening; !tip.has(text); text = await details(page)) {
      tip.add(text);
      assert.match(text, /Violates /);
      const lane = page.locator(".diagram-names li").filter({ hasText: text.slice(0, 2) });
      const { y } = (await lane.boundingBox())!;
      assert.ok(y > 0 && y < height, `${text} is at ${y}`);
      await page.getByLabel("Show the next example of a violation").dispatchEvent("click");
      await hasPainted(page);
    }
    const broken = orders[0]!.verdicts.filter(isViolated);
    for (const { sentence } of broken) {
      assert.ok([...tip].some((text) => text.includes(sentence!)));
    }
  },
);

browserTest("the diagram can be used with the keyboard alone", async (browser) => {
  const page = await browser.openReport(report);
  await plot(page).focus();
  const window = page.getByRole("scrollbar");
  await page.keyboard.press("Home");
  await awaitText(page, ".diagram-status", /^Events 1 to /);
  const atStart = Number(await window.getAttribute("aria-valuenow"));
  await page.keyboard.press("End");
  await awaitText(page, ".diagram-status", new RegExp(` to ${TOTAL} of ${TOTAL} shown`));
  assert.ok(Number(await window.getAttribute("aria-valuenow")) > atStart);
  const count = async () => {
    const [first, last] = [...(await status(page)).matchAll(/\d[\d,]*/g)].map(([number]) =>
      Number(number.replace(",", ""))
    );
    return last! - first! + 1;
  };
  const many = await count();
  await page.keyboard.press("+");
  await page.keyboard.press("+");
  await hasPainted(page);
  assert.ok(await count() < many / 1.5, "zoomed in");

  await page.keyboard.press("Enter");
  const first = await awaitText(page, ".diagram-details", /Causal past/);
  await page.keyboard.press("ArrowLeft");
  const earlier = await details(page);
  assert.notEqual(earlier, first);
  assert.equal(earlier.split(" ")[0], first.split(" ")[0], "along the lane");
  await page.keyboard.press("ArrowRight");
  assert.equal(await details(page), first);
  const [lane] = first.split(" ");
  const name = /\d:\d+/.exec(first)![0];
  await page.keyboard.press(lane === "p0" ? "ArrowDown" : "ArrowUp");
  const across = await details(page);
  assert.notEqual(across.split(" ")[0], lane, "to another lane");
  assert.equal(/\d:\d+/.exec(across)![0], name, "along the message");

  await window.focus();
  await page.keyboard.press("PageUp");
  await hasPainted(page);
  assert.doesNotMatch(await status(page), new RegExp(` to ${TOTAL} of`));
});

browserTest(
  "processes and messages can be filtered, and the status says what is hidden",
  async (browser) => {
    const page = await browser.openReport(report);
    await page.locator(".diagram-filter summary").click();
    const box = (await page.getByLabel("p2", { exact: true }).boundingBox())!;
    assert.ok(box.width >= 24 && box.height >= 24, "there is room for a finger");
    await page.getByLabel("p2", { exact: true }).uncheck();
    assert.equal(await page.locator(".diagram-names li").count(), 3);
    await awaitText(
      page,
      ".diagram-status",
      /only 3 of 4 processes, and hides \d+ of these events/,
    );
    const messages = page.getByLabel(/^Messages/);
    await messages.fill("0:1-3");
    await awaitText(page, ".diagram-status", /only 3 of 4 processes and only the messages 0:1-3/);
    await messages.fill("9:1");
    await awaitText(page, "#diagram-filter-error", /No such process: 9/);
    await messages.fill("0:31");
    await awaitText(page, "#diagram-filter-error", /No such message: 0:31/);
    assert.equal(await messages.getAttribute("aria-invalid"), "true");

    // An event that is selected elsewhere is shown, even if it was hidden.
    const total = orders[0]!.verdicts.find(({ property }) => property === "total")!;
    await messages.fill("3:30");
    await page.getByRole("button", { name: "None", exact: true }).click();
    assert.equal(await page.locator(".diagram-names li").count(), 0);
    await page.locator("#verdict [data-property=total] .witness").first().click();
    assert.deepEqual(
      await page.locator(".diagram-names li").allInnerTexts(),
      [...new Set(total.violatingDeliveries.map(({ process }) => `p${process}`))].sort(),
    );
    assert.equal(await messages.inputValue(), "");
  },
);

browserTest(
  "filtered messages come into view, in the plot and in the overview",
  async (browser) => {
    const page = await browser.openReport(report);
    const strip = () =>
      page.evaluate(`document.querySelector(".diagram-overview canvas").toDataURL()`);
    await plot(page).focus();
    await page.keyboard.press("Home");
    await hasPainted(page);
    const whole = await strip();
    await page.locator(".diagram-filter summary").click();
    await page.getByLabel(/^Messages/).fill("2:30");
    const text = await awaitText(page, ".diagram-status", /only the messages 2:30, and hides/);
    const [first, last, , hidden] = [...text.replace("2:30", "").matchAll(/\d[\d,]*/g)]
      .map(([number]) => Number(number.replace(",", "")));
    assert.ok(hidden! < last! - first! + 1, text);
    assert.notEqual(await strip(), whole);
    await page.getByLabel(/^Messages/).fill("");
    await hasPainted(page);
    assert.equal(await strip(), whole);
  },
);

browserTest("faults have their symbols; axes and themes change the plot", async (browser) => {
  const page = await browser.openReport(report);
  await page.getByRole("tab", { name: "lamport" }).click();
  await page.getByLabel("Show the whole run").click();
  const legend = (await page.locator(".diagram-legend li").allInnerTexts()).join("; ");
  for (
    const sign of [
      "held back",
      "retransmitted",
      "duplicated",
      "lost",
      "cut",
      "paused",
      "partition",
      "slow links",
      "healed",
      "causal past",
      "causal future",
    ]
  ) assert.match(legend, new RegExp(sign));
  assert.doesNotMatch(legend, /crashed|violates|not delivered/);
  assert.match(legend, /arrived, but not accepted/);
  assert.match(legend, /causal past of the selected event, according to messages alone/);
  await page.getByText("Faults (3)").click();
  const faults = await page.locator(".diagram-faults li").allInnerTexts();
  assert.match(faults.join("; "), /p\d paused from .* ms to .* ms/);
  assert.match(faults.at(-1)!, /The network healed at/);

  const inOrder = await pixels(page);
  const time = page.getByRole("button", { name: "Real time" });
  await time.click();
  assert.equal(await time.getAttribute("aria-pressed"), "true");
  assert.ok(await page.locator(".diagram-faults li").first().isVisible(), "the list stays open");
  const inTime = await pixels(page);
  assert.ok(inTime !== inOrder);
  await page.getByRole("button", { name: "Dark theme" }).click();
  assert.ok(await pixels(page) !== inTime);
  await page.getByRole("tab", { name: "none" }).click();
  assert.equal(
    await time.getAttribute("aria-pressed"),
    "true",
    "the axis is kept when comparing runs",
  );
});

browserTest("an event's details stay in view on a laptop", async (browser) => {
  const page = await browser.openReport(report, { width: 1366, height: 650 });
  const last = page.locator(".diagram-names li").last();
  await page.evaluate(`scrollBy(0, ${(await last.boundingBox())!.y - 620})`);
  const box = (await plot(page).boundingBox())!;
  const { y: laneY } = (await last.boundingBox())!;
  for (let x = 5; !(await page.locator(".diagram-tip").isVisible()); x += 10) {
    await page.mouse.move(box.x + x, laneY + 10);
    await hasPainted(page);
  }
  await page.mouse.down();
  await page.mouse.up();
  await awaitText(page, ".diagram-details", /Causal past: /);
  const { y, height } = (await page.locator(".diagram-details").boundingBox())!;
  assert.ok(y > 0 && y + height <= 651, `from ${y} to ${y + height}`);
  const lane = (await last.boundingBox())!;
  assert.ok(lane.y > 0 && lane.y + 20 < y, `the event is above it: ${lane.y}, ${y}`);
});

browserTest("process names and numbers are readable on a phone", async (browser) => {
  const names = ["alice", "laptop-42", "bob", "carol-in-frankfurt"];
  const processes = orders[0]!.processes.map((process, p) => ({ ...process, name: names[p]! }));
  const named: ReportData = { ...report, runs: [{ ...orders[0]!, processes }] };
  const page = await browser.openReport(named, { width: 390, height: 844 });
  const spans = page.locator(".diagram-names .diagram-label span");
  assert.equal(await spans.count(), 8);
  const areCut = await spans.evaluateAll((all: { scrollWidth: number; clientWidth: number }[]) =>
    all.map((span) => span.scrollWidth > span.clientWidth)
  );
  assert.deepEqual(areCut.flatMap((isCut, i) => isCut ? [i] : []), [6], "the longest name alone");
  assert.ok((await plot(page).boundingBox())!.width > 250, "there is room for the plot");
});

browserTest(
  "the page mentions disagreeing clocks, process numbers and omitted events",
  async (browser) => {
    const [none] = orders;
    const names = ["berlin", "p0", "p2", "p3"];
    const untimed: MulticastRunReport = {
      ...none!,
      summary: { ...none!.summary, latencyOf: "own-delivery" },
      processes: none!.processes.map((process, p) => ({ ...process, name: names[p]! })),
      // As if the rest of a longer run had been left out.
      log: { ...none!.log!, total: none!.log!.total + 1000 },
    };
    const page = await browser.openReport(
      { ...report, runs: [untimed] },
      { width: 375, height: 667 },
    );
    const order = page.getByRole("button", { name: "Order of events" });
    assert.equal(await order.getAttribute("aria-pressed"), "true", "clocks may not agree");
    assert.doesNotMatch(await status(page), /clocks/);
    await page.getByRole("button", { name: "Real time" }).click();
    assert.equal(await order.getAttribute("aria-pressed"), "false");
    await awaitText(page, ".diagram-status", /clocks may disagree/);
    assert.ok((await plot(page).boundingBox())!.width > 250, "there is room on a phone");

    // A number stands beside a name that isn't one.
    const lanes = await page.locator(".diagram-names li").allInnerTexts();
    assert.match(lanes[1]!, /^p0\s*\(1\)$/);
    assert.match((await page.locator("#matrix .keys").innerText())!, /berlin \(0\)\s+p0 \(1\)/);

    // A witness's details are on the screen with it, and count only the included part.
    await page.locator("#verdict .witness").first().click();
    await awaitText(
      page,
      ".diagram-details",
      /concurrent: [\d,]+ events, in this part of the run\./,
    );
    const { y, height } = (await page.locator(".diagram-details").boundingBox())!;
    assert.ok(y > 0 && y + height <= 668, `from ${y} to ${y + height}`);
    assert.match(
      (await plot(page).getAttribute("aria-label"))!,
      /deliveries in this part of the run/,
    );
  },
);

browserTest("a large run starts with an excerpt, which one click ends", async (browser) => {
  const large = await simulatedReport({ orders: ["none"], processes: 14, messages: 10 });
  const page = await browser.openReport(large);
  const note = page.locator(".diagram-excerpt");
  assert.match(
    await note.innerText(),
    /^This is an excerpt: 12 of 14 processes and 6 of 140 messages, around a violation\./,
  );
  assert.equal(await page.locator(".diagram-names li").count(), 12);
  assert.doesNotMatch(await status(page), /Only one in/, "all lines are drawn");

  // Another violation brings its own excerpt.
  const before = await pixels(page);
  const witnesses = page.locator("#verdict .findings .witness");
  for (const witness of await witnesses.all()) {
    await witness.click();
    await awaitText(page, ".diagram-details", /Violates /);
    assert.ok(await note.isVisible());
  }
  assert.ok(await pixels(page) !== before);

  await note.getByRole("button", { name: "Show everything" }).click();
  assert.equal(await page.locator(".diagram-names li").count(), 14);
  assert.ok(!await note.isVisible());
  await awaitText(page, ".diagram-status", /^Events 1 to ([\d,]+) of \1 shown\./);
});
