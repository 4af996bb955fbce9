/**
 * Opens pages in a headless browser. All tests share one Chromium.
 *
 * ```ts ignore
 * browserTest("the page shows the verdict", async (browser) => {
 *   const page = await browser.openReport(data);
 *   assert.match(await page.locator("#verdict").innerText(), /violated/);
 * });
 * ```
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Locator, Page } from "playwright-core";
import { CHROMIUM_ARGS, findChromium } from "../../../scripts/chromium.ts";
import { loadReportAssets } from "../../../src/report/cli/report_assets.ts";
import { renderReportHtml } from "../../../src/report/html_report.ts";
import type { ReportData } from "../../../src/report/report_data.ts";
import { HAS_PERMISSIONS, ioTest } from "../../permissions.ts";
import { BOUND_MS } from "../../waiter.ts";

export interface PageOptions {
  readonly width?: number;
  readonly height?: number;
  readonly theme?: "light" | "dark";
  readonly reducedMotion?: "reduce" | "no-preference";
}

/** Waits for pending repaints, which also update the diagram's text. */
export async function hasPainted(page: Page): Promise<void> {
  await page.evaluate(
    "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))",
  );
}

/** The screens that every page must suit. */
export const PROJECTOR = { width: 1280, height: 720 } as const;
export const PHONE = { width: 390, height: 844 } as const;

/** Asserts that the page isn't scrolled or too wide, and that all of the elements are on screen. */
export async function assertOnFirstScreen(page: Page, ...elements: Locator[]): Promise<void> {
  await hasPainted(page);
  const { width, height } = page.viewportSize()!;
  assert.equal(await page.evaluate("scrollY"), 0);
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), width);
  for (const element of elements) {
    const box = (await element.boundingBox())!;
    const isInside = box.x >= 0 && box.x + box.width <= width && box.y + box.height <= height;
    assert.ok(isInside, `${element} is at ${JSON.stringify(box)} on ${width} x ${height}`);
  }
}

/**
 * The browser, with a folder for the files that it opens. Any console error or warning fails the
 * test. The tests reuse one page, because each new page takes a process.
 */
export class TestBrowser implements AsyncDisposable {
  readonly #browser: Browser;
  readonly #folder: string;
  readonly #errors: string[] = [];
  readonly #requests: string[] = [];
  #files = 0;
  #page: Page | null = null;

  private constructor(browser: Browser, folder: string) {
    this.#browser = browser;
    this.#folder = folder;
  }

  static async launch(executablePath: string): Promise<TestBrowser> {
    // Playwright reads the environment as it loads.
    const { chromium } = await import("playwright-core");
    const browser = await chromium.launch({ executablePath, args: [...CHROMIUM_ARGS] });
    return new TestBrowser(browser, await Deno.makeTempDir({ prefix: "mpcomm-browser-" }));
  }

  /** The URLs that pages requested since the test started, excluding the opened file. */
  get requests(): readonly string[] {
    return this.#requests;
  }

  /** Writes a page to a new file, and returns its URL. */
  async saveHtml(html: string): Promise<string> {
    const file = join(this.#folder, `${this.#files++}.html`);
    await Deno.writeTextFile(file, html);
    return pathToFileURL(file).href;
  }

  /** Opens a report from a file, and waits until it is rendered. */
  async openReport(data: ReportData, options: PageOptions = {}): Promise<Page> {
    const html = renderReportHtml(data, await loadReportAssets());
    const page = await this.open(await this.saveHtml(html), options);
    await page.locator("main").waitFor();
    await hasPainted(page);
    return page;
  }

  async open(
    address: string,
    { width = 1280, height = 800, theme = "light", reducedMotion = "no-preference" }: PageOptions =
      {},
  ): Promise<Page> {
    const page = await this.#emptyPage();
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme: theme, reducedMotion });
    await page.goto(address);
    return page;
  }

  /** Returns the shared page, creating it if necessary. */
  async #emptyPage(): Promise<Page> {
    if (this.#page?.isClosed() === false) return this.#page;
    const page = await this.#browser.newPage();
    page.setDefaultTimeout(BOUND_MS);
    // Pages must also work in browsers from before 2026. This doesn't reach their workers.
    await page.addInitScript(`for (const { prototype } of [Map, WeakMap]) {
      delete prototype.getOrInsert;
      delete prototype.getOrInsertComputed;
    }`);
    page.on("console", (message) => {
      if (["error", "warning"].includes(message.type())) this.#errors.push(message.text());
    });
    page.on("pageerror", (error) => this.#errors.push(error.stack ?? error.message));
    page.on("request", (request) => {
      if (!/^(about|file|data|blob):/.test(request.url())) this.#requests.push(request.url());
    });
    this.#page = page;
    return page;
  }

  /** Ends a test, and asserts that the page logged no errors. */
  async endTest(): Promise<void> {
    if (this.#page?.isClosed() === false) {
      await this.#page.mouse.move(0, 0);
      await this.#page.goto("about:blank");
    }
    const errors = this.#errors.splice(0);
    this.#requests.length = 0;
    assert.deepEqual(errors, [], "the page logged errors");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
    await Deno.remove(this.#folder, { recursive: true });
  }
}

const executable = HAS_PERMISSIONS ? await findChromium() : null;
const skipped = executable === null ? " (skipped: there is no Chromium)" : "";

/** Launched by the first test that needs it. A `beforeAll` would also run for all other tests. */
let browser: TestBrowser | null = null;

Deno.test.afterAll(() => browser?.[Symbol.asyncDispose]());

/** Defines a test that needs a browser. Without one, it is skipped and its name says so. */
export function browserTest(
  name: string,
  test: (browser: TestBrowser, t: Deno.TestContext) => Promise<void>,
): void {
  ioTest({
    name: `${name}${skipped}`,
    ignore: executable === null,
    // The connection to the browser outlives a test.
    sanitizeOps: false,
    sanitizeResources: false,
    async fn(t) {
      browser ??= await TestBrowser.launch(executable!);
      try {
        await test(browser, t);
      } finally {
        await browser.endTest();
      }
    },
  });
}
