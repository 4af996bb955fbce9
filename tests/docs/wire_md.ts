/** What the pages in docs/wire say, for tests: their examples and their limits. */

import assert from "node:assert/strict";
import chat from "../../docs/wire/chat.md" with { type: "text" };
import closedGroups from "../../docs/wire/closed-groups.md" with { type: "text" };
import control from "../../docs/wire/control.md" with { type: "text" };
import durable from "../../docs/wire/durable.md" with { type: "text" };
import frames from "../../docs/wire/frames.md" with { type: "text" };
import gossip from "../../docs/wire/gossip.md" with { type: "text" };
import multicast from "../../docs/wire/multicast.md" with { type: "text" };
import persistent from "../../docs/wire/persistent.md" with { type: "text" };
import programs from "../../docs/wire/programs.md" with { type: "text" };
import tokenRing from "../../docs/wire/token-ring.md" with { type: "text" };
import views from "../../docs/wire/views.md" with { type: "text" };
import closedGroupVectors from "./vectors/closed-groups.txt" with { type: "text" };
import gossipVectors from "./vectors/gossip.txt" with { type: "text" };
import multicastVectors from "./vectors/multicast.txt" with { type: "text" };
import persistentVectors from "./vectors/persistent.txt" with { type: "text" };
import programVectors from "./vectors/programs.txt" with { type: "text" };
import tokenRingVectors from "./vectors/token-ring.txt" with { type: "text" };
import viewVectors from "./vectors/views.txt" with { type: "text" };

/** All pages, one after the other. */
export const PAGES: string = [
  chat,
  closedGroups,
  control,
  durable,
  frames,
  gossip,
  multicast,
  persistent,
  programs,
  tokenRing,
  views,
].join("\n");

/** The files of test vectors that the pages link to, one after the other. */
const VECTORS = [
  closedGroupVectors,
  gossipVectors,
  multicastVectors,
  persistentVectors,
  programVectors,
  tokenRingVectors,
  viewVectors,
].join("\n");

/** The name and text of each block behind `<!-- example: NAME -->`, and of each vector. */
const NAMED_BLOCKS = [
  ...PAGES.matchAll(/<!-- example: (\w+) -->\n\n```\n([^`]*)```\n/g),
  ...VECTORS.matchAll(/^\[(\w+)\]\n((?:(?!\[).*\n)*)/gm),
];

/** How many examples the pages and the vectors begin, whether well-formed or not. */
export const EXAMPLE_COUNT = `${PAGES}\n${VECTORS}`.match(/<!-- example|^\[\w+\]$/gm)!.length;

/** The examples and test vectors by name. */
export const examples: ReadonlyMap<string, string> = new Map(
  NAMED_BLOCKS.map(([, name, block]) => [name!, block!]),
);

/** The bytes of an example in hexadecimal; `#` begins a comment. */
export function exampleBytes(name: string): Uint8Array {
  const block = examples.get(name);
  assert.ok(block !== undefined, `a page has an example named ${name}`);
  return Uint8Array.fromHex(block.replaceAll(/#.*|\s/g, ""));
}

/** An example that is a line of text, in which `·` stands for a space at its end. */
export function exampleLine(name: string): string {
  const block = examples.get(name);
  assert.ok(block !== undefined, `a page has an example named ${name}`);
  return block.replace(/\n$/, "").replaceAll("·", " ");
}

/** A number in a page's table of limits. */
export function limit(label: string): number {
  const sections = PAGES.split(/^#+ /m).filter((section) => section.startsWith("Limits\n"));
  const row = sections.join("").split("\n").find((line) => line.split("|")[1]?.trim() === label);
  assert.ok(row !== undefined, `a page has a limit on ${label}`);
  const cell = row.split("|")[2]!.trim();
  const power = /^2\^(\d+)( - 1)?$/.exec(cell);
  if (power !== null) return 2 ** Number(power[1]) - (power[2] === undefined ? 0 : 1);
  return Number(cell.replaceAll(",", "").replace(/ (bytes|ms)$/, ""));
}
