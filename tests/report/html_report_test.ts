import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { ORDERS } from "../../src/base/process.ts";
import { loadReportAssets } from "../../src/report/cli/report_assets.ts";
import { renderReportHtml } from "../../src/report/html_report.ts";
import type { ReportData } from "../../src/report/report_data.ts";
import { ioTest } from "../permissions.ts";
import { simulatedReport } from "./page/simulated_report.ts";

const HOSTILE = "</script><script>alert(1)</script><!--";

const EMPTY: ReportData = {
  format: 1,
  title: HOSTILE,
  provenance: { version: "1.2.3", command: null, facts: [] },
  summary: [HOSTILE],
  runs: [],
  ring: null,
  gossip: null,
  persistent: null,
};

/** Returns the content of all elements with a tag. */
function contents(html: string, tag: string): string[] {
  const pattern = new RegExp(`<${tag}\\b[^>]*>(.*?)</${tag}>`, "gs");
  return [...html.matchAll(pattern)].map(([, content]) => content!);
}

ioTest("no text in a report can close its data element or start a script", async () => {
  const html = renderReportHtml(EMPTY, await loadReportAssets());
  assert.ok(!html.includes("alert(1)</script>"));
  const [data, script, ...others] = contents(html, "script");
  assert.deepEqual(JSON.parse(data!), EMPTY);
  assert.ok(script!.length > 10_000);
  assert.deepEqual(others, []);
  assert.ok(contents(html, "noscript")[0]!.includes("&#60;/script&#62;"));
});

ioTest("only the page's own script may run, and nothing may be loaded", async () => {
  const html = renderReportHtml(EMPTY, await loadReportAssets());
  const policy = html.match(/Content-Security-Policy" content="([^"]*)"/)![1]!.split("; ");
  const hash = createHash("sha256").update(contents(html, "script")[1]!).digest("base64");
  assert.ok(policy.includes("default-src 'none'"));
  assert.ok(policy.includes(`script-src 'sha256-${hash}'`));
  assert.ok(!policy.some((rule) => rule.startsWith("connect-src")));
});

ioTest("a report of five orders, 6 processes and 50 messages each is below 2 MB", async () => {
  const report = await simulatedReport({ orders: ORDERS, processes: 6, messages: 50 });
  assert.equal(report.runs.length, 5);
  const html = renderReportHtml(report, await loadReportAssets());
  assert.ok(html.length < 2e6, `${html.length} bytes`);
  // The table is available without scripts.
  assert.match(contents(html, "noscript")[0]!, /rounds out of order +\d+/);
});
