/**
 * Browser tests of the token ring, gossip and persistent multicast sections, all on one page and
 * from real simulations.
 */

import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { epidemicRow } from "../../../src/gossip/cli/epidemic_runner.ts";
import { GOSSIP_REPORTER } from "../../../src/gossip/cli/gossip_campaign.ts";
import { checkGossipRun } from "../../../src/gossip/cli/gossip_run.ts";
import type { GossipReport } from "../../../src/gossip/report/gossip_report.ts";
import type { GossipSwarmReport } from "../../../src/gossip/report/gossip_swarm_report.ts";
import { EpidemicTrials } from "../../../src/gossip/simulator/epidemic_trials.ts";
import { GOSSIP_BUGS } from "../../../src/gossip/simulator/gossip_bugs.ts";
import { GossipSimulation } from "../../../src/gossip/simulator/gossip_simulation.ts";
import { drawGossipRun } from "../../../src/gossip/simulator/gossip_swarm.ts";
import { PERSISTENT_REPORTER } from "../../../src/persistent/cli/persistent_campaign.ts";
import { findPersistentViolations } from "../../../src/persistent/cli/persistent_run.ts";
import type { PersistentReport } from "../../../src/persistent/report/persistent_report.ts";
import { PERSISTENT_BUGS } from "../../../src/persistent/simulator/persistent_bugs.ts";
import { PersistentSimulation } from "../../../src/persistent/simulator/persistent_simulation.ts";
import { drawPersistentRun } from "../../../src/persistent/simulator/persistent_swarm.ts";
import { createReportData, type ReportData } from "../../../src/report/report_data.ts";
import type { SimulatedRunReport } from "../../../src/report/simulated_run.ts";
import { RING_REPORTER } from "../../../src/token_ring/cli/ring_campaign.ts";
import { findRingViolations } from "../../../src/token_ring/cli/ring_run.ts";
import type { RingReport } from "../../../src/token_ring/report/ring_report.ts";
import { RING_BUGS } from "../../../src/token_ring/simulator/ring_bugs.ts";
import { RingSimulation } from "../../../src/token_ring/simulator/ring_simulation.ts";
import { drawRingRun } from "../../../src/token_ring/simulator/ring_swarm.ts";
import { finish } from "../../simulation/simulator/simulator_tests.ts";
import { assertAccessible } from "./accessibility.ts";
import { assertOnFirstScreen, browserTest, PHONE, PROJECTOR } from "./browser.ts";

const CAMPAIGN = { seed: 1, runs: 3, failedRuns: 1, counts: [["token hops", 1234]] } as const;

/**
 * Returns the first seed's report part that matches. Searching keeps the test valid if the meaning
 * of seeds changes.
 */
function firstOf<P>(part: (seed: number) => P, fits: (part: P) => boolean): P {
  for (let seed = 1; seed <= 200; seed++) {
    const made = part(seed);
    if (fits(made)) return made;
  }
  throw new Error("No seed draws such a run");
}

/** Whether a run violates a property. */
function violates(world: SimulatedRunReport | null, property: string): boolean {
  return world!.run.properties.some((one) => one.property === property && one.sentence !== null);
}

/** A ring with a planted bug. */
function ringPart(bug: string, seed: number) {
  const options = { ...drawRingRun(seed), makeRing: RING_BUGS.get(bug)!.makeRing };
  const result = finish(new RingSimulation(options));
  const verdict = { violations: findRingViolations(result), optionalViolations: [] };
  return RING_REPORTER.createPart(
    { options, result, verdict, elapsedMs: 1, coverageHits: [] },
    CAMPAIGN,
  );
}

function persistentPart(seed: number, bug: string | null) {
  const makers = bug === null ? {} : { makers: PERSISTENT_BUGS.get(bug)!.makers };
  const options = { ...drawPersistentRun(seed), ...makers };
  const result = finish(new PersistentSimulation(options));
  const verdict = { violations: findPersistentViolations(result), optionalViolations: [] };
  return PERSISTENT_REPORTER.createPart(
    { options, result, verdict, elapsedMs: 1, coverageHits: [] },
    CAMPAIGN,
  );
}

function gossipPart(seed: number, bug: string | null) {
  const makeNode = bug === null ? {} : { makeNode: GOSSIP_BUGS.get(bug)!.makeNode };
  const options = { ...drawGossipRun(seed), ...makeNode };
  const result = finish(new GossipSimulation(options));
  const verdict = checkGossipRun(options, result);
  return GOSSIP_REPORTER.createPart(
    { options, result, verdict, elapsedMs: 1, coverageHits: [] },
    CAMPAIGN,
  )
    .gossip!;
}

const report = makeReport();

/** Only the ring has a planted bug, so that there is a violation to show. */
function makeReport(): ReportData {
  const ring = firstOf((seed) => ringPart("start-twice", seed), (part) => {
    const { requests } = part.ring as RingReport;
    return violates(part.ring!, "fencing") && !violates(part.ring!, "served") &&
      requests.total > 50 && requests.total < 500 && requests.items.some((use) =>
        use.grantedAt === use.requestedAt
      );
  });
  const persistent = firstOf((seed) => persistentPart(seed, null), (part) => {
    const { messages, later } = part.persistent as PersistentReport;
    return messages.length > 20 && later > 0;
  });
  const { swarm } = firstOf((seed) => gossipPart(seed, null), (part) => {
    const { nodes, rumors } = part.swarm as GossipSwarmReport;
    return nodes.length === 5 && rumors.length > 5;
  });
  return createReportData({
    title: "Three kinds of runs",
    provenance: { version: "1.2.3", command: "mpcomm simulate tokenring --seed 1", facts: [] },
    summary: [],
    ...ring,
    ...persistent,
    gossip: { epidemic: epidemics(), swarm },
  });
}

/** Results compared with a paper's, one of which deviates too far. */
function epidemics() {
  const nodes = 100;
  const rows = [1, 2, 9].map((k) => {
    const trials = new EpidemicTrials(
      { nodes, fanout: 1, mode: "push", reaction: "feedback", stop: "counter", k },
      20,
      1,
    );
    trials.advance(Infinity);
    return epidemicRow(k, nodes, trials, {
      paper: { residue: 0.9, traffic: 1.5, tLast: 12 },
      deviations: {
        residue: { deviation: -0.25, verdict: "beyond" },
        traffic: { deviation: 0, verdict: "within" },
        tLast: { deviation: 0.5, verdict: "undecided" },
      },
    });
  });
  return { nodes, tables: [{ title: "push, feedback, counter", rows }], summary: "So near." };
}

/** Opens the table below a chart, and returns its rows. */
async function tableOf(page: Page, title: RegExp): Promise<string[]> {
  const figure = page.locator("figure", { has: page.getByRole("heading", { name: title }) });
  await figure.locator("summary").click();
  await figure.locator("tbody tr").first().waitFor();
  return await figure.locator("tbody tr").allInnerTexts();
}

/** Returns the bounding box of each text in a plot, excluding tooltips. */
const TEXT_BOXES = `(plot) => Array.from(plot.querySelectorAll("text"))
  .filter((text) => text.childElementCount === 0 && text.textContent !== "")
  .map((text) => {
    const { left, right, top, bottom } = text.getBoundingClientRect();
    return { name: text.textContent, left, right, top, bottom };
  })`;

interface TextBox {
  readonly name: string;
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
}

/** Returns the texts in a section's plots that overlap others. */
async function overlapping(page: Page, section: string): Promise<string[]> {
  const plots = await page.evaluate(
    `Array.from(document.querySelectorAll("${section} .plot svg"), ${TEXT_BOXES})`,
  ) as TextBox[][];
  assert.ok(plots.every((boxes) => boxes.length > 5));
  return plots.flatMap((boxes) =>
    boxes.flatMap((one, i) =>
      boxes.slice(i + 1).filter((other) => overlaps(one, other))
        .map(({ name }) => `${one.name} / ${name}`)
    )
  );
}

/** Whether two boxes overlap by more than the padding around letters. */
function overlaps(one: TextBox, other: TextBox): boolean {
  return Math.min(one.right, other.right) - Math.max(one.left, other.left) > 1 &&
    Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > 3;
}

/** Returns the time window that a timeline shows. */
function windowOf(page: Page, section: string): Promise<string> {
  return page.locator(`${section} .window output`).innerText();
}

browserTest("three kinds of runs are shown on one page", async (browser) => {
  const page = await browser.openReport(report);
  await page.locator("#persistent .plot svg").first().waitFor();

  // The verdict has the description of each violation.
  const ring = page.locator("#ring");
  assert.match(await ring.innerText(), /\d violations\n/);
  const fencing = ring.locator("tr[data-property=fencing]");
  assert.match(await fencing.innerText(), /✗ violated[^]*fencing number [\d,]+ at [\d.]+ s/);
  assert.match(await ring.locator("tr[data-property=served]").innerText(), /✓ holds/);
  assert.match(await ring.innerText(), /token hops\s*1,234/);
  assert.match(await page.locator("#persistent").innerText(), /No violations\n/);

  // A timeline opens at the violation, and can be panned and zoomed with buttons and keys.
  assert.match(await ring.locator(".plot").first().innerText(), /✗ fencing number monotonicity/);
  const opened = await windowOf(page, "#ring");
  assert.deepEqual(await overlapping(page, "#ring"), []);
  assert.match(opened, /^[\d.]+ s to [\d.]+ s of [\d.]+ s$/);
  await ring.getByRole("button", { name: "Zoom in" }).click();
  const zoomed = await windowOf(page, "#ring");
  assert.notEqual(zoomed, opened);
  await ring.locator(".plot").first().press("ArrowRight");
  assert.notEqual(await windowOf(page, "#ring"), zoomed);
  const moved = await windowOf(page, "#ring");
  const box = (await ring.locator(".plot").first().boundingBox())!;
  await page.mouse.move(box.x + 500, box.y + 60);
  await page.mouse.down();
  await page.mouse.move(box.x + 600, box.y + 60, { steps: 4 });
  await page.mouse.up();
  assert.notEqual(await windowOf(page, "#ring"), moved);
  await ring.locator(".plot").first().press("0");
  assert.match(await windowOf(page, "#ring"), /^the whole run, /);
  assert.deepEqual(await overlapping(page, "#ring"), []);

  // Fencing numbers are explained, and so are zeros, which a logarithmic scale can't show.
  assert.match(await ring.innerText(), /must have a higher fencing number.*starts from the time/);
  assert.match(
    await ring.innerText(),
    /\d of \d+ took less than 0\.01 ms, and are drawn at ≤ 0\.01/,
  );

  // Each chart has a table of the same data.
  const { requests, nodes } = report.ring as RingReport;
  const grants = requests.items.filter(({ grantedAt }) => grantedAt !== null);
  assert.equal((await tableOf(page, /Fencing numbers/)).length, grants.length);
  assert.equal((await tableOf(page, /Waiting time for the lock/)).length, nodes.length);

  // Epidemics: the results beside the paper's, and a curve for each k.
  const gossip = page.locator("#gossip");
  const rows = await gossip.locator("table.data").first().locator("tbody tr").allInnerTexts();
  assert.equal(rows.length, 3);
  assert.match(rows[0]!, /^1\t.*0\.9\t-25\.0 % ✗\t.*0\.0 % ✓\t.*\+0\.5 \?/);
  const log = gossip.locator("figure", { hasText: "Nodes that haven't heard it yet" });
  assert.match(await log.innerText(), /unless that is 0.*k = 9 \(↓\), all nodes heard it/);
  const fills = await page.evaluate(
    'Array.from(document.querySelectorAll("#gossip .plot svg text"))' +
      '.filter((text) => text.textContent.startsWith("k = "))' +
      ".map((text) => getComputedStyle(text).fill === getComputedStyle(document.body).color)",
  );
  assert.deepEqual(fills, [true, true, true], "they are as dark as other letters");
  const ticks = await log.locator("svg [aria-label='y-axis tick label'] text").allTextContents();
  assert.ok(
    ticks.filter((tick) => tick !== "").every((tick) => /^[\d.]+ %$/.test(tick)),
    `${ticks}`,
  );

  // The selected rumor is described.
  const { rumors } = (report.gossip as GossipReport).swarm!;
  const rumor = gossip.locator("select").first();
  assert.equal(await rumor.locator("option").count(), 1 + rumors.length);
  await rumor.selectOption("2");
  assert.match(
    await gossip.locator("output.chosen").innerText(),
    /^Heard by \d of 4 other nodes: /,
  );

  // Clicking a message lists its deliveries.
  const persistent = page.locator("#persistent");
  const { messages, members } = report.persistent as PersistentReport;
  await persistent.locator(".plot .clickable").last().dispatchEvent("click");
  assert.equal(await persistent.locator(".chosen tbody tr").count(), members.length);
  await persistent.locator("select").first().selectOption("0");
  assert.match(await persistent.innerText(), /will get the messages that it[^]*will never get/);
  const deliveryRows = await persistent.locator(".chosen tbody tr").allInnerTexts();
  const got = deliveryRows.filter((text) => /immediate|later/.test(text));
  assert.equal(got.length, messages[0]!.deliveries.length);
  assert.deepEqual(browser.requests, []);
});

/** Whether all of an element is on the screen. */
async function isOnScreen(page: Page, selector: string): Promise<boolean> {
  return await page.evaluate(`(() => {
    const { top, bottom } = document.querySelector("${selector}").getBoundingClientRect();
    return top >= 0 && bottom <= innerHeight;
  })()`) as boolean;
}

browserTest(
  "the description of a violation links to its message in the timeline",
  async (browser) => {
    const page = await browser.openReport({
      ...report,
      ...firstOf(
        (seed) => persistentPart(seed, "seconds-instead-of-milliseconds"),
        (part) => violates(part.persistent!, "forbidden"),
      ),
      gossip: firstOf(
        (seed) => gossipPart(seed, "forgets-seen"),
        (part) => violates(part.swarm, "once"),
      ),
    });
    const persistent = page.locator("#persistent");
    const marks = persistent.locator("figure").first();
    assert.match(await marks.innerText(), /✗ delivery only to eligible members/);
    const forbidden = persistent.getByRole("button", { name: /got message .* shouldn't get/ })
      .first();
    const [, message] = /got message (\d+),/.exec(await forbidden.innerText())!;
    await forbidden.click();
    const chosen = await persistent.locator(".chosen").innerText();
    assert.ok(chosen.includes(`when message ${message} was stored`), chosen);
    assert.ok(await isOnScreen(page, "#persistent figure .plot"));

    const gossip = page.locator("#gossip");
    const sentence = gossip.getByRole("button", { name: /^Node \d+ heard rumor .* again/ });
    const [, rumor, node] = / rumor (\d+) of node (\d+) /.exec(await sentence.innerText())!;
    await sentence.click();
    const timeline = gossip.locator("figure", { hasText: "Uptime and faults" });
    const selected = await gossip.locator("select option:checked").first().innerText();
    assert.ok(selected.startsWith(`n${node}'s rumor ${rumor}`), selected);
    assert.match(await timeline.innerText(), /✗ at-most-once delivery/);
    assert.ok(await isOnScreen(page, "#gossip .window ~ .plot"));
  },
);

browserTest("the first screen of each kind of run shows its violation", async (browser) => {
  const { title, provenance, ring } = report;
  const persistent = firstOf(
    (seed) => persistentPart(seed, "seconds-instead-of-milliseconds"),
    (part) => violates(part.persistent!, "forbidden"),
  );
  const gossip = firstOf(
    (seed) => gossipPart(seed, "forgets-seen"),
    (part) => violates(part.swarm, "once"),
  );
  const summary = ["The run with seed 1 violated a promised property."];
  for (const part of [{ ring }, persistent, { gossip }]) {
    for (const screen of [PROJECTOR, PHONE]) {
      const data = createReportData({ title, provenance, summary, ...part });
      const page = await browser.openReport(data, screen);
      const banner = page.locator(".violation-banner");
      const [, property] = /✗ (.+?) was violated: /.exec(await banner.innerText())!;
      const label = page.locator(".plot").first().getByText(`✗ ${property}`);
      await assertOnFirstScreen(page, banner, label);
    }
  }
});

browserTest("a run is stepped through by buttons, keys and a slider", async (browser) => {
  const page = await browser.openReport(report);
  const ring = page.locator("#ring");
  const steps = ring.getByRole("group", { name: "Step by step" });
  const slider = steps.getByRole("slider");
  const place = async () => Number(await slider.inputValue());
  const present = () => steps.locator("[aria-current=step]").innerText();
  const opened = await place();
  assert.match(await present(), /was violated: /, "it opens at the violation");

  await steps.getByRole("button", { name: "Next" }).click();
  assert.equal(await place(), opened + 1);
  assert.equal(await ring.locator(".present").count(), 3, "each picture shows the moment");
  await ring.locator(".plot").first().press(",");
  assert.equal(await place(), opened);
  await steps.getByRole("button", { name: "Violation" }).click();
  const [, violation] = /(✗ [a-z -]+ was violated: .+)$/.exec(await present())!;
  assert.ok((await steps.getByRole("status").innerText()).endsWith(violation!));

  await slider.press("Home");
  assert.equal(await place(), 0);
  const all = await slider.getAttribute("max");
  await steps.getByLabel("Show").selectOption("1");
  assert.ok(Number(await slider.getAttribute("max")) < Number(all));

  // The description of a violation also moves the stepper there.
  await ring.locator("tr[data-property=fencing]").getByRole("button").click();
  assert.match(await present(), /✗ fencing number monotonicity was violated/);
});

browserTest("a member that delivered a message twice is listed twice", async (browser) => {
  const persistent = report.persistent as PersistentReport;
  const [message, ...others] = persistent.messages;
  const [member, at] = message!.deliveries[0]!;
  const twice = { ...message!, deliveries: [...message!.deliveries, [member, at + 1000] as const] };
  const page = await browser.openReport({
    ...report,
    persistent: { ...persistent, messages: [twice, ...others] } as PersistentReport,
  });
  await page.locator("#persistent select").first().selectOption("0");
  const deliveryRows = await page.locator("#persistent .chosen tbody tr").allInnerTexts();
  const name = persistent.members[member]!;
  assert.equal(
    deliveryRows.filter((row) => row.startsWith(`${name}\t`)).length,
    2,
    deliveryRows.join("\n"),
  );
});

browserTest("the charts fit a phone in the dark theme", async (browser) => {
  // This ring has many simultaneous events.
  const crowded = { ...report, ...ringPart("no-lease", 15) };
  const page = await browser.openReport(crowded, { width: 375, theme: "dark" });
  await page.locator("#persistent .plot svg").first().waitFor();
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 375);
  assert.deepEqual(await overlapping(page, "#ring"), []);
  const sizes = await page.evaluate(
    "Array.from(document.querySelectorAll('.plot svg text'), " +
      "(text) => parseFloat(getComputedStyle(text).fontSize))",
  ) as number[];
  assert.ok(sizes.length > 50);
  assert.ok(Math.min(...sizes) >= 12);
  await page.locator("#persistent select").first().selectOption("0");
  await assertAccessible(page);
});

browserTest("each kind of run says how many faults it leaves out", async (browser) => {
  const page = await browser.openReport({
    ...report,
    ring: { ...report.ring!, faultsOmitted: 11 },
    gossip: { epidemic: null, swarm: { ...report.gossip!.swarm!, faultsOmitted: 12 } },
    persistent: { ...report.persistent!, faultsOmitted: 13 },
  });
  for (const count of [11, 12, 13]) {
    await page.getByText(`${count} more faults are not shown.`).waitFor({ state: "attached" });
  }
});
