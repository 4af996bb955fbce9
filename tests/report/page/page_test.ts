/**
 * Browser tests of a report's page.
 *
 * The other browser tests are imported here, because starting a browser costs as much as five
 * tests.
 */

import assert from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import type { RunPath } from "../../../src/base/path_state.ts";
import { propertyTitle } from "../../../src/base/property_title.ts";
import { buildMulticastReport } from "../../../src/multicast/cli/multicast_report.ts";
import { describeOverload } from "../../../src/report/overload_text.ts";
import { unpackMatrix } from "../../../src/report/packed_log.ts";
import { MatrixGeometry } from "../../../src/report/page/matrix/matrix_geometry.ts";
import type { ReportData, ReportedVerdict } from "../../../src/report/report_data.ts";
import { REPORTED_PROPERTIES, type RunSummary } from "../../../src/report/run_event.ts";
import { assertAccessible } from "./accessibility.ts";
import { assertOnFirstScreen, browserTest, hasPainted, PHONE } from "./browser.ts";
import "./coinciding_events.ts";
import "./diagram_page.ts";
import "./first_screen_page.ts";
import "./group_page.ts";
import "./history_page.ts";
import "./live_page.ts";
import "./simulated_page.ts";
import "./tester_page.ts";
import { simulatedReport } from "./simulated_report.ts";

const report = await simulatedReport({
  orders: ["none", "causal", "lamport"],
  processes: 4,
  messages: 25,
});
const [none, causal, lamport] = report.runs;

/**
 * A report in which `none` is checked for total order and has undelivered messages, and `lamport`
 * didn't finish.
 */
function checkedReport(): ReportData {
  const demanded = none!.verdicts.map((verdict) =>
    verdict.property === "total" ? { ...verdict, isRequired: true } : verdict
  );
  const liveness: ReportedVerdict = {
    property: "liveness",
    outcome: "violated",
    isPromised: true,
    sentence: "p2 never ended",
    reason: null,
    violatingDeliveries: [],
  };
  return {
    ...report,
    runs: [
      { ...none!, verdicts: demanded, latency: { ...none!.latency!, lastCount: 60 } },
      causal!,
      { ...lamport!, verdicts: [...lamport!.verdicts, liveness] },
    ],
  };
}

/** The cells of a row of the verdict's table. */
async function row(page: Page, name: string): Promise<string[]> {
  const cells = page.locator("#verdict tr", {
    has: page.getByRole("rowheader", { name, exact: true }),
  })
    .locator("td");
  return (await cells.allInnerTexts()).map((text) => text.trim());
}

/** The name of the chosen order. */
async function chosen(page: Page): Promise<string> {
  return await page.getByRole("tab", { selected: true }).innerText();
}

/** The dimensions of a scrolling box. */
interface Box {
  scrollWidth: number;
  clientWidth: number;
  scrollLeft: number;
}

function boxOf(locator: Locator): Promise<Box> {
  return locator.evaluate(({ scrollWidth, clientWidth, scrollLeft }: Box) => ({
    scrollWidth,
    clientWidth,
    scrollLeft,
  }));
}

/** Returns the horizontal extents of elements, from left to right. */
async function boxes(locator: Locator): Promise<{ left: number; right: number }[]> {
  const all = await Promise.all((await locator.all()).map((one) => one.boundingBox()));
  return all.map((box) => ({ left: box!.x, right: box!.x + box!.width }))
    .sort((a, b) => a.left - b.left);
}

/** Whether the page is wider than the screen, once the charts have their final width. */
async function isTooWide(page: Page): Promise<boolean> {
  await hasPainted(page);
  return await page.evaluate("document.documentElement.scrollWidth > innerWidth") as boolean;
}

browserTest(
  "verdicts are shown side by side, and their witnesses link to the event",
  async (browser) => {
    const page = await browser.openReport(checkedReport());
    assert.ok((none?.summary.roundsOutOfOrder ?? 0) > 0, "the run must have disorder");

    assert.deepEqual(
      await page.locator("#verdict thead th").allInnerTexts(),
      ["none", "causal", "lamport"],
    );
    assert.deepEqual(
      await row(page, "rounds out of order"),
      report.runs.map(({ summary }) =>
        `${summary.roundsOutOfOrder}${summary.order === "lamport" ? "" : " allowed"}`
      ),
    );
    const signs = { holds: "✓ holds", violated: "✗ violated", inconclusive: "? inconclusive" };
    for (const property of REPORTED_PROPERTIES) {
      assert.deepEqual(
        await row(page, propertyTitle(property)),
        report.runs.map(({ summary }) =>
          signs[summary.properties[property]] +
          (summary.promised.includes(property)
            ? " promised"
            : summary.order === "none" && property === "total"
            ? " checked"
            : summary.properties[property] === "violated"
            ? " not promised"
            : "")
        ),
      );
    }
    assert.deepEqual(await row(page, "liveness"), ["–", "–", "✗ violated promised"]);
    const finding = (property: string) => page.locator(`#verdict [data-property=${property}]`);
    assert.match(await finding("total").first().innerText(), /violated \(checked\): /);
    assert.match(await finding("liveness").innerText(), /\(promised\): p2 never ended\.$/);
    const distribution = page.locator("#latency figure", { hasText: "to the last delivery" });
    const left = "Only messages delivered by all processes are counted: 60 of 100 with none.";
    assert.ok((await distribution.innerText()).includes(left));
    assert.match(await distribution.innerHTML(), /% of messages delivered by all processes/);
    assert.ok(
      (await page.locator("#made").innerText()).includes("This command repeats the experiment"),
    );
    for (const sentence of report.summary) await page.getByText(sentence).waitFor();

    // Use the second run, because the first is selected initially.
    const total = causal!.verdicts.find(({ property }) => property === "total")!;
    assert.equal(total.outcome, "violated");
    const [{ process, position, message }] = total.violatingDeliveries as [
      typeof total.violatingDeliveries[0],
    ];
    assert.equal(await chosen(page), "none");
    const witnesses = page.locator("#verdict [data-property=total] .witness");
    assert.equal(await witnesses.nth(1).innerText(), `${total.sentence}.`);
    await witnesses.nth(1).press("Enter");
    assert.equal(await chosen(page), "causal");
    assert.equal(
      await page.locator("#matrix [role=status]").innerText(),
      `causal, round ${position + 1}, out of order: p${process} delivered ${message}`,
    );
    assert.deepEqual(browser.requests, []);
  },
);

browserTest("an order can be selected, and its matrix read, with the keyboard", async (browser) => {
  const page = await browser.openReport(report);
  const matrices = page.locator("#matrix canvas");
  const status = page.locator("#matrix [role=status]");
  const first = matrices.nth(0);
  const second = matrices.nth(1);
  assert.match(
    (await first.getAttribute("aria-label"))!,
    /^none: \d+ of 100 rounds out of order \(no order promised\)$/,
  );
  assert.equal(await second.getAttribute("aria-label"), "lamport: all 100 rounds in order");
  assert.equal(
    await page.locator("#matrix .keys li").nth(1).innerText(),
    "p0",
    "colours are named",
  );

  await second.focus();
  for (const key of ["ArrowDown", "ArrowRight", "ArrowRight"]) await page.keyboard.press(key);
  assert.match(await status.innerText(), /^lamport, round 3, in order: p1 delivered \d:\d+$/);
  await page.keyboard.press("Enter");
  assert.equal(await chosen(page), "lamport");
  assert.equal(await matrices.count(), 2, "what was beside it stays");

  await page.getByRole("tab", { selected: true }).focus();
  await page.keyboard.press("ArrowLeft");
  assert.equal(await chosen(page), "causal");
  assert.match((await first.getAttribute("aria-label"))!, /^causal: /);
  await page.getByLabel("Compare with").selectOption("nothing");
  assert.equal(await matrices.count(), 1);

  await page.getByLabel("Wider columns").click();
  const box = page.locator("#matrix .matrix-box");
  const { scrollWidth, clientWidth } = await boxOf(box);
  assert.ok(scrollWidth > 1.5 * clientWidth);
  await first.focus();
  await page.keyboard.press("End");
  assert.match(await status.innerText(), /round 100,/);
  assert.ok((await boxOf(box)).scrollLeft > scrollWidth / 3, "the end came into view");
});

browserTest(
  "a matrix cell has its sender's colour, and a click selects it",
  async (browser) => {
    const page = await browser.openReport(report);
    await page.locator("#matrix").getByLabel("Whole run").click();
    const canvas = page.locator("#matrix canvas").first();
    const { width } = (await canvas.boundingBox())!;
    const geometry = new MatrixGeometry({
      processes: 4,
      columns: 100,
      gutter: 44,
      width,
      minColumnWidth: 0,
      scrollLeft: 0,
    });
    await hasPainted(page);
    const colors = await Promise.all([0, 1, 2, 3].map((sender) =>
      page.evaluate(
        `getComputedStyle(document.documentElement).getPropertyValue("--s${sender}").trim()`,
      )
    ));
    const rounds = await unpackMatrix(none!.matrix!, 4);
    const cells = [0, 1, 2, 3].flatMap((process) =>
      [0, 33, 98].map((column) => ({ process, column }))
    )
      .map(({ process, column }) => ({
        process,
        column,
        x: Math.floor(geometry.left(column + 0.5)),
        y: geometry.top(process) + 3, // Above the cell's text.
        sender: rounds[process]!.sender[column]!,
        seq: rounds[process]!.seq[column]!,
      }));
    assert.deepEqual(await pixelsAt(page, cells), cells.map(({ sender }) => colors[sender]));
    for (const { process, column, x, y, sender, seq } of cells) {
      await canvas.click({ position: { x, y } });
      assert.match(
        await page.locator("#matrix [role=status]").innerText(),
        new RegExp(`round ${column + 1}, .*: p${process} delivered ${sender}:${seq}$`),
      );
    }

    // All conflicting cells are outlined, although only one is selected.
    await page.locator("#verdict [data-property=total] .witness").first().click();
    await hasPainted(page);
    const { violatingDeliveries } = none!.verdicts.find(({ property }) => property === "total")!;
    const others = violatingDeliveries.slice(2).map(({ process, position }) => ({
      x: Math.floor(geometry.left(position)),
      y: Math.floor(geometry.top(process) + geometry.rowHeight / 2),
    }));
    assert.equal(others.length, 2);
    assert.deepEqual(await pixelsAt(page, others), ["#b3141f", "#b3141f"]);
  },
);

/** The colours at places of the first matrix, as `#rrggbb`. */
async function pixelsAt(
  page: Page,
  points: readonly { readonly x: number; readonly y: number }[],
): Promise<unknown> {
  const list = JSON.stringify(points.map(({ x, y }) => [x, y]));
  return await page.evaluate(`(() => {
    const canvas = document.querySelector("#matrix canvas");
    const copy = new OffscreenCanvas(canvas.width, canvas.height)
      .getContext("2d", { willReadFrequently: true });
    copy.drawImage(canvas, 0, 0);
    const { data } = copy.getImageData(0, 0, canvas.width, canvas.height);
    return ${list}.map(([x, y]) => {
      const at = 4 * (y * canvas.width + x);
      const parts = Array.from(data.slice(at, at + 3), (part) => part.toString(16).padStart(2, "0"));
      return "#" + parts.join("");
    });
  })()`);
}

browserTest("latency and cost are plotted, and available as tables", async (browser) => {
  const page = await browser.openReport(report);
  const charts = page.locator("#latency figure");
  assert.deepEqual(await charts.locator("h3").allInnerTexts(), [
    "Time from multicast to the last delivery",
    "Time from multicast to the sender's own delivery",
    "Datagrams per message",
    "Bytes per message",
    "Latency from sender to receiver",
  ]);
  await charts.locator("svg[class^=plot]").nth(4).waitFor();
  const label = await charts.first().locator("[role=img]").first()
    .getAttribute("aria-label");
  assert.match(label!, /all acknowledgements received: 20\.0 ms/);
  assert.match(
    await charts.nth(1).innerText(),
    /none and causal coincide: .* Times below 0\.01 ms are drawn at ≤ 0\.01\./,
  );
  await charts.nth(1).getByText("≤ 0.01", { exact: true }).waitFor();
  const pairsPlot = charts.nth(4).locator("svg[class^=plot]");
  const colors = await pairsPlot.locator("circle").evaluateAll((dots) =>
    dots.map((dot) =>
      (dot as unknown as { getAttribute(name: string): string }).getAttribute("fill")
    )
  );
  assert.equal(new Set(colors).size, report.runs.length, "a colour for each order");
  const numbers = await boxes(pairsPlot.locator("[aria-label='x-axis tick label'] text"));
  numbers.slice(1).forEach((box, i) =>
    assert.ok(numbers[i]!.right + 4 <= box.left, `numbers ${i} and ${i + 1} of the axis`)
  );
  const { height } = (await charts.nth(4).getByText("As a table").boundingBox())!;
  assert.ok(height >= 24, "there is room for a finger");
  await charts.nth(4).getByText("As a table").click();
  const pairs = lamport!.latency!.pairs.length * report.runs.length;
  const rows = charts.nth(4).locator("tbody tr");
  await rows.first().waitFor(); // The table is built on demand.
  assert.equal(await rows.count(), pairs);
  for (const chart of [0, 2]) await charts.nth(chart).getByText("As a table").click();
  await assertAccessible(page);
});

browserTest(
  "the table of paths starts open if the processes ran at full speed",
  async (browser) => {
    const path: RunPath = {
      from: 0,
      to: 2,
      roundTripMs: 73.5,
      bytesPerSecond: 12_345_678,
      lostRate: 0.01,
      datagramBytes: 1400,
      limitedBy: "receiver",
    };
    const open = async (more: Partial<RunSummary>) => {
      const summary = { ...causal!.summary, paths: [path], ...more };
      const runs = [{ ...none!, latency: null }, { ...causal!, summary }];
      return await browser.openReport({ ...report, runs }, { width: 400 });
    };
    const page = await open({ deliveredPerSecond: 5000 });
    assert.deepEqual(
      await page.getByRole("row", { name: "p0 → p2" }).locator("th, td").allInnerTexts(),
      ["p0 → p2", "receiver", "12.3 MB/s", "73.5 ms", "1 %", "1,400 B"],
    );
    assert.ok(!await isTooWide(page));
    const paced = await open({});
    assert.equal(await paced.getByRole("rowheader", { name: "p0 → p2" }).count(), 0);
    await paced.getByText("From each process to each other").click();
    await paced.getByRole("rowheader", { name: "p0 → p2" }).waitFor();
  },
);

browserTest("long names leave room for the plot of pairs on a phone", async (browser) => {
  const long = "from-the-laboratory-with-a-very-long-name-in-heidelberg";
  const nameOf = (name: string) => name === "p0" ? name : `${name}-${long}`;
  const runs = report.runs.map((order) => ({
    ...order,
    latency: {
      ...order.latency!,
      pairs: order.latency!.pairs.map((pair) => ({
        ...pair,
        from: nameOf(pair.from),
        to: nameOf(pair.to),
      })),
    },
  }));
  const page = await browser.openReport({ ...report, runs }, { width: 375 });
  const plot = page.locator("#latency figure").last().locator("svg[class^=plot]");
  await plot.waitFor();
  const dots = await boxes(plot.locator("circle"));
  assert.ok(dots.length > 0 && dots.every(({ right }) => right < 375), "all are on the screen");
  const names = plot.locator("[aria-label='y-axis tick label'] text");
  const one = (await names.allTextContents()).find((text) => !text.startsWith("p0 "))!;
  assert.match(one, /p\d[^ ]*….* → /);
  assert.ok(one.includes(long), "the full name is available as a tooltip");
  assert.ok((await boxes(names)).every(({ left }) => left >= 0));
});

browserTest(
  "an overload is explained once, and mentioned above the latency charts",
  async (browser) => {
    const summary = {
      ...lamport!.summary,
      overload: { busyRate: 0.98, latenessMs: 310, delayMs: 0 },
    };
    const overloaded = buildMulticastReport([none!, { ...lamport!, summary }], report.provenance);
    const page = await browser.openReport(overloaded);
    const [warning] = describeOverload([summary]);
    const countWarnings = (text: string) => text.split(warning).length - 1;
    assert.equal(countWarnings(await page.locator("main").innerText()), 1);
    assert.match(await page.locator("#latency .caution").innerText(), /lamport/);
    const withoutScripts = (await page.locator("noscript").textContent())!;
    assert.equal(countWarnings(withoutScripts.replaceAll("&#39;", "'")), 1);
    await assertAccessible(page);
  },
);

browserTest("both themes, and a phone", async (browser) => {
  const background = (page: Page) =>
    page.evaluate("getComputedStyle(document.documentElement).backgroundColor");
  const page = await browser.openReport(report, { theme: "dark" });
  const dark = await background(page);
  await page.getByRole("button", { name: "Light theme" }).click();
  const light = await background(page);
  assert.notEqual(light, dark);
  await page.emulateMedia({ colorScheme: "light" });
  await page.getByRole("button", { name: "Dark theme" }).click();
  assert.equal(await background(page), dark, "the button counts, and not the system");

  assert.equal(await isTooWide(page), false);
  await page.setViewportSize({ width: 375, height: 800 });
  assert.equal(await isTooWide(page), false, "on a phone");
});

browserTest("the verdict on five orders fits projectors and phones", async (browser) => {
  const runs = [none!, causal!, lamport!, lamport!, causal!].map((order, i) => ({
    ...order,
    summary: { ...order.summary, order: ["none", "fifo", "causal", "lamport", "sequencer"][i]! },
  }));
  const page = await browser.openReport({ ...report, runs }, { width: 1024, height: 768 });
  const box = page.locator("#verdict .scroll");
  for (const width of [1024, 390, 375]) {
    await page.setViewportSize({ width, height: 800 });
    const { scrollWidth, clientWidth } = await boxOf(box);
    assert.ok(scrollWidth <= clientWidth, `at ${width}, ${scrollWidth} of ${clientWidth}`);
  }
  assert.ok(await page.getByText("✓ holds, ✗ violated, ? inconclusive; * promised").isVisible());

  await page.setViewportSize({ width: 250, height: 800 });
  const { x } = (await page.getByRole("rowheader", { name: "causal" }).boundingBox())!;
  await box.evaluate((box: Box) => {
    box.scrollLeft = 1000;
  });
  assert.ok((await boxOf(box)).scrollLeft > 10);
  const after = await page.getByRole("rowheader", { name: "causal" }).boundingBox();
  assert.equal(after!.x, x, "names of rows stay in view");
});

browserTest(
  "names that look like scripts are text; without logs there is no matrix",
  async (browser) => {
    const title = "</script><script>alert(1)</script>";
    const page = await browser.openReport({
      ...report,
      title,
      runs: [{ ...none!, log: null, matrix: null, latency: null }],
      provenance: {
        version: "1.2.3",
        command: `mpcomm lab --name '${title}'`,
        facts: [[title, title]],
      },
    });
    assert.equal(await page.locator("h1").innerText(), title);
    assert.equal(await page.title(), `${title} - mpcomm`);
    assert.equal(await page.locator("#made code").innerText(), `mpcomm lab --name '${title}'`);
    assert.equal(await page.locator("#made dd").last().innerText(), title);
    assert.equal(await page.locator("#matrix").count(), 0);
    assert.equal(await page.getByRole("tab").count(), 0);
    assert.equal(await page.locator("#verdict button.witness").count(), 0);
    assert.deepEqual(browser.requests, []);
  },
);

browserTest("a report without charts shows its violation above its events", async (browser) => {
  const summary = ["The run with seed 1 violated a promised property."];
  const listedRun = {
    violations: [{ property: "one-sequence", sentence: "a and b differ" }],
    events: [["0.027 s", `a starts at ${"a".repeat(80)}.example`]],
  } as const;
  const page = await browser.openReport({ ...report, runs: [], summary, listedRun }, PHONE);
  assert.deepEqual(
    await page.locator("#verdict p").allInnerTexts(),
    ["✗ Split-brain prevention was violated: a and b differ.", ...summary],
  );
  assert.match(await page.locator("#events tbody").innerText(), /^0\.027 s\s+a starts at /);
  await assertOnFirstScreen(page, page.locator(".violation-banner"), page.locator("#events td"));
  await assertAccessible(page);
});
