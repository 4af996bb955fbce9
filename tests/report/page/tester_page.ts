/** Browser tests of a test run's report. */

import assert from "node:assert/strict";
import { loadReportAssets } from "../../../src/report/cli/report_assets.ts";
import { REPORT_FORMAT } from "../../../src/report/report_data.ts";
import { renderClassIndex } from "../../../src/tester/report/class_index.ts";
import { forgetfulReport, STDERR_LINE } from "../../tester/report/forgetful_report.ts";
import { assertAccessible } from "./accessibility.ts";
import { assertOnFirstScreen, browserTest, PHONE, PROJECTOR } from "./browser.ts";
import { simulatedReport } from "./simulated_report.ts";

const report = {
  format: REPORT_FORMAT,
  title: "broadcast: ./node",
  provenance: { version: "0", command: "mpcomm test broadcast -- ./node", facts: [] },
  summary: ["Wrong: validity was violated."],
  runs: [],
  ring: null,
  gossip: null,
  persistent: null,
  testRun: forgetfulReport().testRun,
} as const;

const INDEX = { title: "Grades", csvFile: "grades.csv", version: "0", hasPage: () => true };

browserTest(
  "the page of socket programs has the matrix above the packets, and nothing about requests",
  async (browser) => {
    const testRun = {
      ...report.testRun,
      hasPackets: true,
      requests: [],
      statsText: ["Not checked."],
    };
    const { runs } = await simulatedReport({ orders: ["none"], processes: 3, messages: 2 });
    const page = await browser.openReport({ ...report, runs, testRun }, PROJECTOR);
    await assertOnFirstScreen(page, page.locator("#matrix canvas"));
    const topOf = async (section: string) => (await page.locator(section).boundingBox())!.y;
    assert.ok(await topOf("#matrix") < await topOf("#messages"));
    assert.match(await page.locator("#properties").innerText(), /Not checked/);
    assert.match(await page.locator("#messages").innerText(), /Packets and stderr/);
    assert.doesNotMatch(
      await page.locator("body").innerText(),
      /client request|requests and answers|Latency/,
    );
  },
);

browserTest("a student's page opens at both logs, and links to the class", async (browser) => {
  const details = [
    "Typed:",
    ...Array(40).fill("  at peer0: plum"),
    "Expected: one order.",
    ...["peer1's log had:", "  kiwi", "  <b>apple", "  plum"],
    ...["peer0's log had:", "  <b>apple", "  kiwi", "  plum"],
  ];
  const sentence = 'peer1\'s log has "kiwi" before "apple"';
  const findings = report.testRun.findings.map((each) =>
    each.property === report.testRun.reason ? { ...each, sentence, details } : each
  );
  const testRun = { ...report.testRun, hasPackets: true, findings };
  for (const screen of [PHONE, PROJECTOR]) {
    const page = await browser.openReport({ ...report, testRun, classIndex: "index.html" }, screen);
    const marks = page.locator("#verdict mark");
    const texts = (await marks.allTextContents()).map((text) => text.trim());
    assert.deepEqual(texts, ["kiwi", "<b>apple", "<b>apple", "kiwi"]);
    await assertOnFirstScreen(page, ...await marks.all(), page.locator('a[href="index.html"]'));
    await assertAccessible(page);
  }
  const page = await browser.openReport({ ...report, testRun }, PROJECTOR);
  assert.equal(await page.locator('header a:not([href^="#"])').count(), 0);
});

browserTest("a JSON program's wrong order opens at the matrix", async (browser) => {
  const { runs: [run] } = await simulatedReport({ orders: ["none"], processes: 3, messages: 5 });
  const verdicts = run.verdicts.map((verdict) => ({ ...verdict, isPromised: true }));
  const testRun = { ...report.testRun, reason: "total" };
  const page = await browser.openReport(
    { ...report, runs: [{ ...run, verdicts }], testRun },
    PROJECTOR,
  );
  await assertOnFirstScreen(page, page.locator("#matrix canvas"));
});

browserTest(
  "a test run's page opens at the violation, with stderr beside it as text",
  async (browser) => {
    const page = await browser.openReport(report, PHONE);
    const chosen = page.locator(".tester-row.chosen");
    await assertOnFirstScreen(page, page.locator(".violation-banner"), chosen);
    await browser.openReport(report, PROJECTOR);
    await assertOnFirstScreen(page, page.locator(".violation-banner"), chosen);
    assert.match(await chosen.innerText(), /✗ validity was violated: /);
    assert.match(await page.locator('[data-property="validity"]').innerText(), /violated/);
    assert.match(await page.locator("#verdict").innerText(), /were cut off from each other/);
    await page.getByRole("button", { name: /Next step/ }).click();
    assert.match(await chosen.innerText(), /✗ c\d asks n\d \{"type":"broadcast"/);
    const view = await page.locator(".tester-view").boundingBox();
    const row = await chosen.boundingBox();
    assert.ok(row!.y > view!.y && row!.y < view!.y + view!.height);
    assert.match(await page.locator(".tester-sheet").innerText(), /sends to n0 \(cut off\)/);
    const remark = page.locator(".tester-row.stderr .tester-event");
    assert.equal(await remark.innerText(), `n1: ${STDERR_LINE}`);
    assert.ok(
      (await remark.boundingBox())!.x > (await chosen.locator(".tester-event").boundingBox())!.x,
    );
    assert.ok(await page.locator(".tester-row").count() < 100, "only those in view exist");
    assert.ok(await page.locator("#cost .plot [aria-label=dot] path").count() > 50);
  },
);

browserTest(
  "a test run's diagram steps through the violation, and can be filtered",
  async (browser) => {
    const page = await browser.openReport(report, { width: 400 });
    const detail = page.locator("#messages .tester-text");
    for (let i = 0; i < 4; i++) await page.getByRole("button", { name: /Next step/ }).click();
    assert.match(await detail.innerText(), /n0 answers c0\n.*"messages":\[/);
    await page.getByLabel("Containing").fill('"message":1');
    await page.getByLabel("requests and answers").uncheck();
    await page.locator(".tester-row.send").first().click();
    assert.match(
      await detail.innerText(),
      /it arrives after 5\.0 ms\n\{"type":"once","message":1\}/,
    );
    await page.locator(".tester-view").press("ArrowDown");
    await page.locator(".tester-view").press("ArrowDown");
    assert.match(await detail.innerText(), /receives from n\d after 5\.0 ms/);
    assert.equal(await page.evaluate("document.documentElement.scrollWidth > innerWidth"), false);
    await assertAccessible(page);
  },
);

browserTest(
  "a class's index is accessible on a phone, where its table scrolls",
  async (browser) => {
    const columns = ["echo", "broadcast", "g-counter", "unique-ids", "lin-kv", "kafka"];
    const result = {
      verdict: "inconclusive",
      reason: "too slow",
      page: null,
      checks: new Map(),
      warnings: [],
    } as const;
    const students = [{ name: "ada", results: new Map(columns.map((column) => [column, result])) }];
    const html = renderClassIndex(
      { ...INDEX, columns, students },
      (await loadReportAssets()).style,
    );
    await assertAccessible(await browser.open(await browser.saveHtml(html), PHONE));
  },
);

browserTest("long names neither break in a class's table nor widen the page", async (browser) => {
  const columns = Array.from({ length: 12 }, (_, i) => `test ${i}`);
  const result = {
    verdict: "inconclusive",
    reason: "slow",
    page: null,
    checks: new Map(),
    warnings: [],
  } as const;
  const results = new Map(columns.map((column) => [column, result]));
  const names = ["Anne-Marie Schmidt-Leutheusser", "ada.lovelace@cs.example.org", "x".repeat(200)];
  const students = names.map((name) => ({ name, results }));
  const html = renderClassIndex(
    { ...INDEX, columns, students },
    (await loadReportAssets()).style,
  );
  for (const screen of [PROJECTOR, PHONE]) {
    const page = await browser.open(await browser.saveHtml(html), screen);
    const lineCounts = await page.evaluate<number[]>(
      `[...document.querySelectorAll(".grades bdi")].map((name) => {
      const range = new Range();
      range.selectNodeContents(name);
      return range.getClientRects().length;
    })`,
    );
    assert.deepEqual(lineCounts.map((count) => count > 1), [false, false, true]);
    await assertOnFirstScreen(page);
  }
});

browserTest("lanes with long names show their numbers", async (browser) => {
  const lanes = ["participant0", "participant1", "participant2"];
  const page = await browser.openReport(
    { ...report, testRun: { ...report.testRun, lanes } },
    PHONE,
  );
  const areVisible = await page.evaluate(
    `[...document.querySelectorAll(".tester-names b")].map((name) => {
    const range = new Range();
    range.selectNode(name.lastChild);
    return /\\d$/.test(range) && range.getBoundingClientRect().right <= name.getBoundingClientRect().right;
  })`,
  );
  assert.deepEqual(areVisible, [true, true, true]);
});
