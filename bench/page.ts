/**
 * How fast a report is: how long a browser takes until it is drawn, and how long frames take while the
 * diagram is moved and zoomed. Prints medians, and the worst of all runs.
 *
 * `deno run -A bench/page.ts [RUNS]`
 */

import { join } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { type Browser, chromium, type Page } from "playwright-core";
import { CHROMIUM_ARGS, findChromium } from "../scripts/chromium.ts";
import { runCommand } from "../scripts/command.ts";
import { selfCommand } from "../src/os/self_command.ts";

const CASES = [
  { name: "6 peers, 50 messages, five orders", args: "--peers 6 --messages 50" },
  {
    name: "6 peers, 280 messages, two orders",
    args: "--peers 6 --messages 280 --interval 1-3ms --order none,lamport",
  },
] as const;

/** In the page, before its own script: notes when the last part was there and two frames painted. */
const WATCH_DRAWING = `globalThis.drawn = new Promise((resolve) => {
  const observer = new MutationObserver(() => {
    if (document.querySelector("main section#made") === null) return;
    observer.disconnect();
    requestAnimationFrame(() => requestAnimationFrame(() => resolve(performance.now())));
  });
  observer.observe(document, { childList: true, subtree: true });
})`;

/** Notes how long frames take from now on. */
const WATCH_FRAMES = `{
  globalThis.frames = [];
  let last = performance.now();
  const step = (now) => {
    frames.push(now - last);
    last = now;
    requestAnimationFrame(step);
  };
  requestAnimationFrame(step);
}`;

/** What was measured of one page, in milliseconds. */
interface Measured {
  readonly drawn: number;
  readonly moving: readonly number[];
  readonly zooming: readonly number[];
}

async function measure(browser: Browser, file: string): Promise<Measured> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  await page.addInitScript(WATCH_DRAWING);
  await page.goto(pathToFileURL(file).href);
  const drawn = await page.evaluate<number>("drawn");
  await page.locator("#diagram").scrollIntoViewIfNeeded();
  await page.evaluate(WATCH_FRAMES);
  const moving = await move(page);
  await page.getByRole("button", { name: "Whole run" }).first().click();
  await page.waitForTimeout(300); // Full detail is back when the diagram has come to rest.
  const zooming = await zoom(page);
  await page.close();
  return { drawn, moving, zooming };
}

/** Drags the diagram along the run, eight times. */
async function move(page: Page): Promise<number[]> {
  const { x, y } = await middle(page);
  await page.evaluate("frames.length = 0");
  for (let i = 0; i < 8; i++) {
    await page.mouse.move(x + 300, y);
    await page.mouse.down();
    for (let step = 0; step < 20; step++) await page.mouse.move(x + 300 - 30 * step, y);
    await page.mouse.up();
  }
  return await page.evaluate<number[]>("frames");
}

/** Turns the wheel to and fro, all of the run in the window. */
async function zoom(page: Page): Promise<number[]> {
  const { x, y } = await middle(page);
  await page.mouse.move(x, y);
  await page.evaluate("frames.length = 0");
  for (let i = 0; i < 40; i++) await page.mouse.wheel(0, i % 2 === 0 ? -40 : 30);
  return await page.evaluate<number[]>("frames");
}

async function middle(page: Page): Promise<{ x: number; y: number }> {
  const box = await page.locator("#diagram canvas").first().boundingBox();
  if (box === null) throw new Error("There is no diagram");
  return { x: box.x + box.width / 2, y: box.y + box.height / 2 };
}

function quantile(values: readonly number[], share: number): string {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.ceil(share * sorted.length) - 1]?.toFixed(0) ?? "-";
}

async function main(): Promise<number> {
  const runs = Number(Deno.args[0] ?? 5);
  const executablePath = await findChromium();
  if (!(Number.isInteger(runs) && runs > 0) || executablePath === null) {
    write("Usage: deno run -A bench/page.ts [RUNS], on a machine that has Chromium");
    return 2;
  }
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-bench-" });
  const browser = await chromium.launch({ executablePath, args: [...CHROMIUM_ARGS] });
  write(
    "| report | KB | time to draw, ms | frame while dragging, p50 / p95 | while zooming the whole run |",
  );
  write("| --- | --- | --- | --- | --- |");
  for (const [i, { name, args }] of CASES.entries()) {
    const file = join(folder, `${i}.html`);
    const self = selfCommand(["lab", ...args.split(" "), "--seed", "7", "--report", file]);
    const made = await runCommand(self.command, self.args);
    if (!made.success) throw new Error(made.stderr);
    const measured: Measured[] = [];
    for (let run = 0; run < runs; run++) measured.push(await measure(browser, file));
    const drawn = measured.map((each) => each.drawn);
    const moving = measured.flatMap((each) => each.moving);
    const zooming = measured.flatMap((each) => each.zooming);
    write(
      `| ${name} | ${Math.round((await Deno.stat(file)).size / 1000)} | ` +
        `${quantile(drawn, 0.5)} (at most ${quantile(drawn, 1)}) | ` +
        `${quantile(moving, 0.5)} / ${quantile(moving, 0.95)} | ` +
        `${quantile(zooming, 0.5)} / ${quantile(zooming, 0.95)} |`,
    );
  }
  await browser.close();
  await Deno.remove(folder, { recursive: true });
  return 0;
}

function write(line: string): void {
  process.stdout.write(`${line}\n`);
}

if (import.meta.main) process.exitCode = await main();
