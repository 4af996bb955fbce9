/**
 * Types what the pages say, and looks whether it does what they say. Each share of the pages has a
 * test file of its own, so that they are typed beside each other.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { whyNoNamespaces } from "../cli/network_namespaces.ts";
import { denoDir } from "../deno_dir.ts";
import { HAS_PERMISSIONS, ioTest } from "../permissions.ts";
import { canRun, has } from "../requirements.ts";
import { filesBelow } from "../scripts/files_below.ts";
import { makeDesk } from "./desk.ts";
import { NOT_RUN, PAGES_NOT_RUN } from "./exceptions.ts";
import { NEWCOMERS_SECTIONS } from "./newcomer.ts";
import { commandLines, readPage, type Section } from "./page.ts";

const ROOT = new URL("../../", import.meta.url);

const READ = fileURLToPath(new URL("read_share.ts", import.meta.url));

/** What a reader may type from. */
const PAGES = /^(?:[A-Z]+\.md|(?:docs|examples|bench)\/.*\.md)$/;

const SKIPPED = new Set([".git", "dist", "node_modules"]);

/** The shares, and which of all `PAGE#HEADING` belong to each. */
export const SHARES: Readonly<Record<string, RegExp>> = {
  lesson: /^docs\/(?:lesson\/handout|teaching)\.md#/,
  options: /^docs\/lesson\/options\.md#/,
  tester:
    /^docs\/(?:test|sockets|workloads|maelstrom|lesson\/exercise|reference\/(?:histories|run-logs))\.md#/,
  operation:
    /^docs\/(?:coordinator|networks|operation|replicated|reference\/(?:json|member-channel|stored-data))\.md#/,
  multicast:
    /^(?:README|docs\/(?:assignments|chat|deployment|logs|measuring|orders|topologies|trace))\.md#/,
  protocols:
    /^docs\/(?:backup|durable|failures|gossip|judge|lock|persistent|playground|programs|simulate|tokenring)\.md#/,
};

/** The sections of pages, by their paths. */
type Pages = ReadonlyMap<string, readonly Section[]>;

/** Reads all pages of the project. */
export async function readPages(): Promise<Pages> {
  const pages = new Map<string, Section[]>();
  for await (const path of filesBelow(ROOT, SKIPPED)) {
    if (!PAGES.test(path)) continue;
    const text = await Deno.readTextFile(new URL(path, ROOT));
    pages.set(path, readPage(text));
  }
  return pages;
}

/** Whether a section of a page has lines that can be typed, and that nobody else types. */
export function isTyped(path: string, section: Section): boolean {
  if (Object.hasOwn(PAGES_NOT_RUN, path)) return false;
  if (NEWCOMERS_SECTIONS.get(path) === section.heading) return false;
  return commandLines([section]).some(({ command }) =>
    !NOT_RUN.some(({ start }) => command.startsWith(start))
  );
}

/** The sections of a share, page by page. The variable PAGES, a pattern, narrows the pages. */
export function sectionsOf(share: string, pages: Pages): Pages {
  const found = new Map<string, readonly Section[]>();
  for (const [path, sections] of pages) {
    if (!new RegExp(Deno.env.get("PAGES") ?? "").test(path)) continue;
    const here = sections.filter((section) =>
      isTyped(path, section) && SHARES[share]!.test(`${path}#${section.heading}`)
    );
    if (here.length > 0) found.set(path, here);
  }
  return found;
}

/** The shares that have sections on the pages that PAGES matches. */
async function selectedShares(): Promise<string[]> {
  const pages = await readPages();
  return Object.keys(SHARES).filter((share) => sectionsOf(share, pages).size > 0);
}

/**
 * Makes a test of a share. It is skipped unless the `tools` that its pages run are installed, and if
 * PAGES matches only pages of other shares. It fails if PAGES matches no page that has commands.
 */
export async function typeShare(share: string, tools: readonly string[] = []): Promise<void> {
  const hasTools = tools.every((tool) => canRun(tool, "--version"));
  const shares = HAS_PERMISSIONS ? await selectedShares() : [];
  const isLeftOut = shares.length > 0 && !shares.includes(share);
  ioTest({
    name: `what the pages say can be typed as it stands: ${share}`,
    ignore: isLeftOut || await whyNoNamespaces() !== null || !has("a pseudo-terminal") || !hasTools,
    async fn() {
      assert.ok(shares.length > 0, "PAGES matches no page that has commands to type");
      await using owned = new AsyncDisposableStack();
      const place = await makeDesk(owned);
      const [command, ...args] = [...place.prefix, Deno.execPath(), "run", "--allow-all", READ];
      const { success, stdout, stderr } = await new Deno.Command(command!, {
        args: [...args, share, JSON.stringify(place)],
        env: { ...place.env, DENO_DIR: await denoDir(), TMPDIR: place.folder },
      }).output();
      const decoder = new TextDecoder();
      assert.ok(success, decoder.decode(stdout) + decoder.decode(stderr));
    },
  });
}
