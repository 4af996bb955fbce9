/** Tests of the live page, in a browser. */

import assert from "node:assert/strict";
import { DELIVER } from "../../../src/history/journal.ts";
import type { LiveEvents } from "../../../src/report/live_message.ts";
import type { RunSummary } from "../../../src/report/run_event.ts";
import { RunningProcess } from "../../cli/processes.ts";
import { assertAccessible } from "./accessibility.ts";
import { assertOnFirstScreen, browserTest, PHONE, PROJECTOR } from "./browser.ts";
import { finishedRun, LivePage } from "./live_feed.ts";

/** The texts that the live page showed, in order and without repeats. */
interface Seen {
  readonly statuses: string[];
  readonly diagrams: string[];
  readonly processes: string[];
  readonly orders: string[];
}

/** Records the page's texts whenever they change. */
const WATCH = `
  globalThis.seen = { statuses: [], diagrams: [], processes: [], orders: [] };
  const note = (texts, selector, attribute) => {
    const element = document.querySelector(selector);
    const text = attribute ? element?.getAttribute(attribute) : element?.textContent;
    if (text && texts.at(-1) !== text) texts.push(text);
  };
  const look = () => {
    note(seen.statuses, ".live-status");
    note(seen.diagrams, "#live-diagram [aria-label^='Space-time']", "aria-label");
    note(seen.processes, ".live-processes tbody");
    note(seen.orders, ".live-orders");
  };
  new MutationObserver(look).observe(document, {
    subtree: true, childList: true, characterData: true, attributes: true,
  });
`;

browserTest(
  "the live page follows a lab from the first registration to the report",
  async (browser) => {
    await using lab = RunningProcess.start([
      "lab",
      "--live",
      "--json",
      "--peers",
      "3",
      "--messages",
      "40",
      "--interval",
      "20-40ms",
      "--order",
      "none,lamport",
    ]);
    const { url } = await lab.event("live");
    const page = await browser.open("data:text/html,<p>waits</p>");
    await using _watch = await page.addInitScript({ content: WATCH });
    await page.goto(String(url));
    await page.locator("#verdict").waitFor();
    const { statuses, diagrams, processes, orders }: Seen = await page.evaluate("seen");

    const isInOrder = (wanted: readonly string[], all: readonly string[]) =>
      assert.deepEqual(all.filter((each) => wanted.includes(each)), wanted, all.join("\n"));
    isInOrder(
      [
        "Connecting ...",
        "Waiting for processes: 0 of 3 registered",
        "Running none",
        "Running lamport",
      ],
      statuses,
    );
    assert.ok(processes.some((text) => /registered/.test(text)));
    assert.ok(processes.some((text) => /p0us-east-1.*p1us-west-2.*p2sa-east-1/.test(text)));
    assert.ok(orders.some((text) => /none.* of 360 delivered.*lamportwaiting/.test(text)));
    assert.ok(orders.some((text) => /nonefinished\d+ of 120no order promised.*lamport/.test(text)));
    for (const order of ["none", "lamport"]) {
      const labels = diagrams.filter((label) =>
        label.includes(`run with ${order}: 3 lanes (p0, p1`)
      );
      assert.ok(labels.length > 0, `there is a diagram of ${order}: ${diagrams.join("\n")}`);
    }

    // The report has replaced the live page.
    assert.equal(await page.locator(".live").count(), 0);
    const headlines = await page.locator("h2").allInnerTexts();
    for (const headline of ["Verdict", "Space-time diagram", "Delivery matrix", "Reproduce this"]) {
      assert.ok(headlines.includes(headline), headlines.join(", "));
    }
    assert.match(
      await page.locator("#verdict").innerText(),
      /none\s+lamport[^]*total order\s+✗ violated/,
    );
    assert.match(await page.title(), /^3 processes, 40 messages each - mpcomm$/);
    assert.equal((await lab.end()).code, 0);
    // The report no longer needs the server.
    await page.getByRole("tab", { name: "lamport" }).click();
    await page.locator("#diagram").getByText("lamport", { exact: true }).waitFor();
    assert.deepEqual(
      [...new Set(browser.requests.map((request) => request.replace(String(url), "")))],
      ["", "events"],
    );
  },
);

/** Sends the start of a run of ada and ben to the page. */
function beginRun(live: LivePage): void {
  const processes = ["ada", "ben"].map((name) => ({ name, region: null }));
  live.publish(
    { type: "begin", orders: ["fifo"], expectedProcesses: 2, messagesPerPeer: 9, senders: null },
    { type: "order", order: "fifo", processes, messages: 18, maxEvents: 100 },
  );
}

browserTest("the live diagram grows as events arrive", async (browser) => {
  await using live = await LivePage.open();
  const page = await browser.open(live.url);
  beginRun(live);
  for (let seq = 1; seq <= 3; seq++) {
    const event = { kind: [0], sender: [0], seq: [seq], time: [null], at: [10 * seq] };
    live.publish({ type: "events", process: 0, ...event });
    await page.locator(`#live-diagram [aria-label*="(ada (0), ben (1)), ${seq} multicast"]`)
      .waitFor();
  }
});

/** The message that reports deliveries, such as "0:1", of one process. */
function deliveries(process: number, messages: readonly string[]): LiveEvents {
  const ids = messages.map((message) => message.split(":").map(Number));
  return {
    type: "events",
    process,
    kind: ids.map(() => DELIVER),
    sender: ids.map(([sender]) => sender!),
    seq: ids.map(([, seq]) => seq!),
    time: ids.map(() => null),
    at: ids.map(() => 10),
  };
}

browserTest("the live matrix grows, and disorder is never shown as a success", async (browser) => {
  await using live = await LivePage.open();
  const page = await browser.open(live.url, PROJECTOR);
  const processes = ["ada", "ben"].map((name) => ({ name, region: null }));
  const run = { type: "order", processes, messages: 100, maxEvents: 1000 } as const;
  const matrix = (label: string) => page.locator(`#live-matrices canvas[aria-label="${label}"]`);
  const orders = ["none", "fifo", "lamport"];
  live.publish(
    { type: "begin", orders, expectedProcesses: 2, messagesPerPeer: 50, senders: null },
    { ...run, order: "none" },
    deliveries(0, ["0:1", "1:1"]),
  );
  await matrix("none: all 2 rounds in order so far").waitFor();
  live.publish(deliveries(1, ["1:1", "0:1", "1:2"]));
  await matrix("none: 2 of 3 rounds out of order so far").waitFor();

  live.publish({ type: "verdict", run: finishedRun("none", 2, 100), problems: [] });
  const none = matrix("none: 99 of 100 rounds out of order (no order promised)");
  await none.waitFor();
  const [noneRow, fifoRow] = await page.locator(".live-orders tbody").all();
  assert.match(await noneRow!.innerText(), /99 of 100\s+no order promised/);
  assert.equal(await noneRow!.locator(".holds").count(), 0);

  const fifo = finishedRun("fifo", 2, 100);
  const fifoVerdict: RunSummary = {
    ...fifo,
    promised: [...fifo.promised, "fifo"],
    properties: { ...fifo.properties, fifo: "holds" },
  };
  const messages = Array.from({ length: 60 }, (_, i) => `0:${i + 1}`);
  live.publish(
    { ...run, order: "fifo" },
    { type: "verdict", run: fifoVerdict, problems: [] },
    { ...run, order: "lamport" },
    deliveries(0, messages),
  );
  const lamport = matrix("lamport: all 60 rounds in order so far");
  await lamport.waitFor();
  assert.match(await fifoRow!.innerText(), /✓ FIFO order\s+violated, but not promised: causal/);
  for (const screen of [PROJECTOR, PHONE]) {
    await page.setViewportSize(screen);
    await assertOnFirstScreen(page, none, lamport);
    const { width } = (await lamport.boundingBox())!;
    await lamport.hover({ position: { x: width - 10, y: 20 } });
    await page.getByText("lamport, round 60, in order: ada delivered 0:60").waitFor();
    await page.mouse.move(0, 0);
  }
});

/**
 * How many pixels between the first two lanes have the colour of the first process, once they are
 * painted.
 */
const INK_BETWEEN_LANES = `new Promise((done) => requestAnimationFrame(() =>
  requestAnimationFrame(() => {
    const canvas = document.querySelector(".diagram-plot canvas");
    const ratio = canvas.width / canvas.clientWidth;
    const [top, bottom] = [...document.querySelectorAll(".diagram-names li")]
      .map((name) => name.offsetTop * ratio);
    const height = bottom - top - 40 * ratio;
    const copy = new OffscreenCanvas(canvas.width, height).getContext("2d");
    copy.drawImage(canvas, 0, -top - 20 * ratio);
    const { data } = copy.getImageData(0, 0, canvas.width, height);
    done(data.filter((blue, i) => i % 4 === 2 && blue - data[i - 2] > 60).length);
  })))`;

browserTest("messages in transit are shown while a run grows", async (browser) => {
  await using live = await LivePage.open();
  const page = await browser.open(live.url);
  beginRun(live);
  live.publish(
    { type: "events", process: 0, kind: [0], sender: [0], seq: [1], time: [null], at: [10] },
  );
  await page.getByText("in transit, not received yet").waitFor();
  const ink: number = await page.evaluate(INK_BETWEEN_LANES);
  assert.ok(ink > 0, "a line leaves the multicast");
});

/**
 * Sends ten processes with long names and many messages, with three runs finished and the fourth in
 * progress.
 */
function publishLargeExperiment(live: LivePage): void {
  const orders = ["none", "fifo", "causal", "lamport", "sequencer"];
  const processes = Array.from({ length: 10 }, (_, process) => ({
    name: `a-long-name-of-process-${process}`,
    region: "ap-southeast-1",
  }));
  const run = { type: "order", processes, messages: 100_000 } as const;
  live.publish({
    type: "begin",
    orders,
    expectedProcesses: 10,
    messagesPerPeer: 10_000,
    senders: null,
  });
  for (const order of orders.slice(0, 3)) {
    live.publish({ ...run, order, maxEvents: 20_000 });
    live.publish({ type: "verdict", run: finishedRun(order, 10, 100_000), problems: [] });
  }
  const clockOf = (process: number) => Math.floor(process / 5);
  live.publish(
    { ...run, order: "lamport", maxEvents: 0 },
    ...processes.map((_, process) =>
      ({ type: "joined", process, region: "eu-west-1", clock: clockOf(process) }) as const
    ),
    {
      type: "progress",
      multicast: processes.map((_, process) => 9000 + process),
      delivered: processes.map((_, process) => 98_000 + process),
      slowest: 9,
    },
  );
}

/** Whether a table is fully visible, and whether its row names stay visible when it is scrolled. */
const VISIBLE = `(selector) => {
  const table = document.querySelector(selector);
  const box = table.parentElement;
  box.scrollLeft = 10_000;
  const name = table.querySelector("tbody th").getBoundingClientRect();
  const { left, right } = box.getBoundingClientRect();
  const cells = [...table.querySelectorAll("th, td")];
  return {
    isWhole: box.scrollWidth <= box.clientWidth && cells.every((cell) =>
      cell.scrollWidth <= cell.clientWidth || cell.title !== ""),
    isNamed: name.left >= left - 1 && name.right <= right && box.scrollWidth > box.clientWidth,
    isWithin: document.documentElement.scrollWidth <= innerWidth,
  };
}`;

browserTest("a default lab fits on a projector's screen", async (browser) => {
  await using live = await LivePage.open();
  const page = await browser.open(live.url);
  const processes = Array.from({ length: 12 }, (_, i) => ({ name: `p${i}`, region: "eu-west-1" }));
  const orders = ["none", "fifo", "causal", "lamport", "sequencer"];
  live.publish({
    type: "begin",
    orders,
    expectedProcesses: 12,
    messagesPerPeer: 50,
    senders: null,
  });
  for (const order of orders) {
    live.publish(
      { type: "order", order, processes, messages: 600, maxEvents: 20_000 },
      deliveries(0, ["0:1"]),
    );
    if (order !== "sequencer") {
      live.publish({ type: "verdict", run: finishedRun(order, 12, 600), problems: [] });
    }
  }
  for (const [width, height] of [[1280, 720], [1024, 768]] as const) {
    await page.setViewportSize({ width, height });
    await page.reload();
    await page.locator("[aria-label*='run with sequencer: 12 lanes']").waitFor();
    for (const last of [".live-orders tbody", ".live-processes tr", ".matrix canvas"]) {
      const { y, height: own } = (await page.locator(last).last().boundingBox())!;
      assert.ok(y + Math.max(own, 18) <= height, `${last} ends at ${y + own} of ${height}`);
    }
  }
});

browserTest("the live page fits every width, and mentions its limitations", async (browser) => {
  await using live = await LivePage.open();
  const page = await browser.open(live.url);
  publishLargeExperiment(live);
  await page.getByText("98,009", { exact: true }).waitFor();
  assert.equal(await page.locator("h1").innerText(), "10 processes, 10,000 messages each");
  assert.equal(
    await page.getByRole("status").first().innerText(),
    "Running lamport; a-long-name-of-process-9 is the slowest",
  );
  const widths = [375, 600, 800, 1024, 1100, 1199, 1200, 1280, 1366, 1600, 1920];
  for (const width of widths) {
    await page.setViewportSize({ width, height: 800 });
    for (const selector of [".live-orders", ".live-processes"]) {
      const { isWhole, isNamed, isWithin }: Record<string, boolean> = await page.evaluate(
        `(${VISIBLE})(${JSON.stringify(selector)})`,
      );
      assert.ok(isWithin, `at ${width} the page is wider than the window`);
      assert.ok(isWhole || isNamed, `${selector} is cut off at ${width}`);
      if (selector === ".live-orders") assert.ok(isWhole, `${selector} scrolls at ${width}`);
    }
  }

  const cells = await page.locator(".live-processes tbody tr:last-child > *").allInnerTexts();
  assert.deepEqual(cells.slice(1), ["eu-west-1", "9,009", "–", "98,009"]);
  assert.match(await page.locator(".live-orders").innerText(), /980,045 of 1,000,000 delivered/);
  const note = await page.locator("main").innerText();
  assert.match(note, /This run keeps no logs.*received messages aren't counted/);
  assert.match(note, /on several machines.*Where the clocks disagree/);
  await assertAccessible(page);

  live.publish({
    type: "begin",
    orders: ["none"],
    expectedProcesses: 3,
    messagesPerPeer: 1000,
    senders: 2,
  });
  await page.getByText("3 processes, 1,000 messages from each of the first 2").waitFor();
});
