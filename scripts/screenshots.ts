/**
 * Regenerates the README's pictures: the playground, and reports of runs on this machine.
 *
 * ```sh
 * deno run -A scripts/screenshots.ts
 * ```
 */

import { join } from "node:path";
import process from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";
import { type Browser, chromium, type Page } from "playwright-core";
import { selfCommand } from "../src/os/self_command.ts";
import { renderPlaygroundHtml } from "../src/playground/cli/playground_html.ts";
import { CHROMIUM_ARGS, findChromium } from "./chromium.ts";
import { reason, runCommand } from "./command.ts";

/** Their folder. */
const FOLDER = fileURLToPath(new URL("../docs/images", import.meta.url));

/** The margin at both sides, in pixels. Sections have their own padding at the top and bottom. */
const MARGIN = 12;

/** A report to take pictures of. */
interface Subject {
  /**
   * Its arguments, without `--report`. Exit code 3 is accepted too: the page then shows a
   * violation.
   */
  readonly args: readonly string[];
  readonly width: number;
  /** The parts of the page, and their picture files. */
  readonly pictures: readonly (readonly [part: string, file: string])[];
  /** Prepares the page. */
  prepare?(page: Page): Promise<void>;
}

const SUBJECTS: readonly Subject[] = [
  {
    args: ["lab", "--seed", "7", "--order", "none,lamport"],
    width: 1100,
    pictures: [["#matrix", "matrix.png"]],
    async prepare(page) {
      // Buttons and hints on how to click are of no use in a picture.
      await page.addStyleTag({ content: "#matrix :is(.group, .matrix-status) { display: none }" });
    },
  },
  {
    args: [
      ...["simulate", "order", "--order", "causal", "--bug", "dependencies-ignored"],
      ...["--swarm", "--seed", "1", "--shrink"],
    ],
    width: 1100,
    pictures: [["#diagram", "diagram.png"]],
  },
];

/** Makes all pictures; returns the exit code. */
async function main(): Promise<number> {
  const executablePath = await findChromium();
  if (executablePath === null) {
    process.stderr.write("screenshots: there is no Chromium on this machine\n");
    return 1;
  }
  await Deno.mkdir(FOLDER, { recursive: true });
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-screenshots-" });
  const browser = await chromium.launch({ executablePath, args: [...CHROMIUM_ARGS] });
  try {
    await takePlayground(browser, join(folder, "playground.html"));
    for (const subject of SUBJECTS) await take(subject, browser, join(folder, "report.html"));
  } finally {
    await browser.close();
    await Deno.remove(folder, { recursive: true });
  }
  return 0;
}

async function takePlayground(browser: Browser, file: string): Promise<void> {
  await Deno.writeTextFile(file, await renderPlaygroundHtml());
  const page = await browser.newPage({
    viewport: { width: 1280, height: 720 },
    colorScheme: "light",
    reducedMotion: "reduce",
  });
  await page.goto(`${pathToFileURL(file)}#waiting`);
  // The picture shows the answer to the lesson's first question.
  const settled = page.locator("main:not([aria-busy=true])");
  await settled.waitFor();
  while (!await page.locator(".choices").isVisible()) {
    await page.getByRole("button", { name: "Continue" }).click();
    await settled.waitFor();
  }
  await page.getByRole("button", { name: "No", exact: true }).click();
  await settled.waitFor();
  await page.mouse.move(0, 0);
  const clip = { x: 26, y: 0, width: 1228, height: 720 };
  await page.screenshot({ path: join(FOLDER, "playground.png"), clip });
  process.stdout.write("docs/images/playground.png\n");
  await page.close();
}

async function take(subject: Subject, browser: Browser, file: string): Promise<void> {
  const { command, args } = selfCommand([...subject.args, "--report", file]);
  const made = await runCommand(command, args);
  if (await Deno.stat(file).catch(() => null) === null) throw new Error(reason(made.stderr));
  const page = await browser.newPage({
    viewport: { width: subject.width, height: 900 },
    colorScheme: "light",
  });
  await page.goto(pathToFileURL(file).href);
  await page.locator("main").waitFor();
  await subject.prepare?.(page);
  for (const [part, name] of subject.pictures) {
    await page.screenshot({
      path: join(FOLDER, name),
      animations: "disabled",
      fullPage: true,
      clip: await frameOf(page, part),
    });
    process.stdout.write(`docs/images/${name}\n`);
  }
  await page.close();
  await Deno.remove(file);
}

/** A part's frame on its page, with some margin. */
async function frameOf(page: Page, part: string) {
  const box = await page.locator(part).boundingBox();
  if (box === null) throw new Error(`The page has no ${part} to be seen`);
  const scrolled = await page.evaluate<number>("scrollY");
  return {
    x: box.x - MARGIN,
    y: box.y + scrolled,
    width: box.width + 2 * MARGIN,
    height: box.height,
  };
}

if (import.meta.main) process.exitCode = await main();
