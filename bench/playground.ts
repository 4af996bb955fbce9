/**
 * How large and how fast the playground is, in Chromium without a GPU. Each run opens a new page.
 * Exits with 1 if a median misses its target. An action simulates the past again, so it takes longer
 * the later it comes.
 *
 * `deno run -A bench/playground.ts [RUNS]`
 */

import process from "node:process";
import { pathToFileURL } from "node:url";
import { type Browser, chromium, type Page } from "playwright-core";
import { CHROMIUM_ARGS, findChromium } from "../scripts/chromium.ts";
import { renderPlaygroundHtml } from "../src/playground/cli/playground_html.ts";

/** A display of 60 Hz measures as slightly less, so the frame rate may be one short. */
const TARGETS = { bytes: 1_500_000, firstPictureMs: 1000, actionMs: 100, framesPerSecond: 59 };

const SCENARIOS = [
  "order",
  "order?peers=6&order=lamport",
  "order?peers=6&order=lamport&compare=sequencer",
  "tokenring?peers=6",
  "gossip?peers=6",
  "persistent?peers=6",
];

const PLAYBACK_MS = 4000;
const ACTION_COUNT = 6;

/** In the page: `painted(condition)` resolves to the time of the first paint after it is true. */
const PAGE_HELPERS = `
globalThis.painted = (condition) => new Promise((resolve) => {
  const observer = new MutationObserver(() => {
    if (!condition()) return;
    observer.disconnect();
    requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
  });
  observer.observe(document, { childList: true, subtree: true });
});
globalThis.firstPicture = painted(() => document.querySelector(".machine strong") !== null);`;

/** Counts only the frames that show a new moment of the run. */
const MEASURE_FRAME_RATE = `new Promise((resolve) => {
  const clock = document.querySelector(".clock");
  let startedAt, shown, frames = 0;
  requestAnimationFrame(function count(now) {
    if (startedAt !== undefined && clock.textContent !== shown) frames++;
    startedAt ??= now;
    shown = clock.textContent;
    if (now - startedAt < ${PLAYBACK_MS}) requestAnimationFrame(count);
    else resolve(1000 * frames / (now - startedAt));
  });
})`;

/** Clicks the open menu's Pause or Resume, and waits until the map shows that. */
const MEASURE_ACTION = `(async () => {
  const isPaused = () => document.querySelector(".machine .paused") !== null;
  const wasPaused = isPaused();
  const buttons = [...document.querySelectorAll(".menu button")];
  const shownAt = painted(() => isPaused() !== wasPaused);
  const clickedAt = performance.now();
  buttons.find(({ textContent }) => /Pause|Resume/.test(textContent)).click();
  return await shownAt - clickedAt;
})()`;

interface Measurement {
  readonly firstPictureMs: number;
  readonly framesPerSecond: number;
  readonly actionsMs: readonly number[];
}

async function measure(browser: Browser, address: string): Promise<Measurement> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  await page.addInitScript(PAGE_HELPERS);
  await page.goto(address);
  const firstPictureMs = await page.evaluate<number>("firstPicture");
  // Late in the run, there are long logs, and a long past to simulate again after an action.
  const slider = page.locator(".time-controls input:enabled");
  await slider.fill(String(Math.round(0.6 * Number(await slider.getAttribute("max")))));
  await page.getByRole("button", { name: "Play" }).click();
  const framesPerSecond = await page.evaluate<number>(MEASURE_FRAME_RATE);
  const actionsMs = await measureActions(page);
  await page.close();
  return { firstPictureMs, framesPerSecond, actionsMs };
}

async function measureActions(page: Page): Promise<number[]> {
  const actionsMs: number[] = [];
  for (let i = 0; i < ACTION_COUNT; i++) {
    await page.locator(".machine").first().click();
    await page.waitForTimeout(300); // A visitor reads the menu.
    actionsMs.push(await page.evaluate<number>(MEASURE_ACTION));
  }
  return actionsMs;
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

function report(
  name: string,
  values: readonly number[],
  meetsTarget: (value: number) => boolean,
): void {
  const isMet = meetsTarget(median(values));
  const range = `${Math.min(...values).toFixed(0)} to ${Math.max(...values).toFixed(0)}`;
  process.stdout.write(
    `  ${name}: ${median(values).toFixed(0)} (${range})${isMet ? "" : " MISSED"}\n`,
  );
  if (!isMet) process.exitCode = 1;
}

async function main(): Promise<void> {
  const runCount = Number(Deno.args[0] ?? 5);
  if (!Number.isInteger(runCount) || runCount < 1) throw new Error("RUNS must be 1 or more");
  const executablePath = await findChromium();
  if (executablePath === null) throw new Error("There is no Chromium on this machine");
  await using browser = await chromium.launch({ executablePath, args: [...CHROMIUM_ARGS] });
  const file = await Deno.makeTempFile({ prefix: "mpcomm-playground-", suffix: ".html" });
  try {
    await Deno.writeTextFile(file, await renderPlaygroundHtml());
    report("bytes", [(await Deno.stat(file)).size], (bytes) => bytes < TARGETS.bytes);
    for (const scenario of SCENARIOS) {
      const runs: Measurement[] = [];
      for (let i = 0; i < runCount; i++) {
        runs.push(await measure(browser, `${pathToFileURL(file)}#${scenario}`));
      }
      process.stdout.write(`${scenario}\n`);
      report(
        "first picture, ms",
        runs.map((run) => run.firstPictureMs),
        (ms) => ms <= TARGETS.firstPictureMs,
      );
      report("action, ms", runs.flatMap((run) => run.actionsMs), (ms) => ms <= TARGETS.actionMs);
      report(
        "frames a second",
        runs.map((run) => run.framesPerSecond),
        (rate) => rate >= TARGETS.framesPerSecond,
      );
    }
  } finally {
    await Deno.remove(file);
  }
}

if (import.meta.main) await main();
