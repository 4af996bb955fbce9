/** The logs of the classroom peers: Python's `str()` of a list of pairs. */

import assert from "node:assert/strict";
import { type ParsedLog, parseLog } from "../../src/history/parse_log.ts";
import { ProcessNumbering } from "../../src/history/process_numbering.ts";

/** Parses a log that arrives in chunks of this size. Deliveries are written as SENDER:SEQ. */
async function read(
  text: string,
  chunkBytes = 3,
): Promise<ParsedLog & { readonly deliveries: string[] }> {
  const bytes = new TextEncoder().encode(text);
  const chunks = Array.from(
    { length: Math.ceil(bytes.length / chunkBytes) },
    (_, i) => bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes),
  );
  const numbering = new ProcessNumbering();
  const log = await parseLog(ReadableStream.from(chunks), "logfile0.log", numbering, "logfile0");
  const deliveries = log.parts.flatMap(({ journals }) => journals).flatMap((journal) => {
    const { sender, seq } = journal.columns();
    return Array.from(sender, (process, i) => `${numbering.keyOf(process)}:${seq[i]}`);
  });
  return { ...log, deliveries };
}

const LAYOUTS: Readonly<Record<string, string>> = {
  "the original": "[(0, 0), (1, 0), (0, 1)]",
  "lists of lists": "[[0,0],[1,0],[0,1]]\n",
  "a tuple of tuples": "((0, 0), (1, 0), (0, 1))",
  "quoted values": `[('0', '0'), ("1", 0), (b'0', 1)]`,
  "longer tuples": `[(0, 0, 'a), (9, 9'), (1, 0, {'k': [1, 2]}, 3.5), (0, 1, "it's \\" é")]`,
  "pprint's lines": "\r\n[(0, 0),\r\n (1, 0),\r\n (0,\r\n  1),\r\n]\r\n",
  "one tuple per line": "(0, 0)\r(1, 0)\r(0, 1)\r",
  "one list per line": "[0, 0]\n[1, 0]\n[0, 1]\n",
  "several lists": "[]\n[(0, 0), (1, 0)][(0, 1)]\n",
  "strings": "['0:0', '(1, 0)', 'Message 1 from process 0']",
  "the stop message": "[(0, 0), (1, 0), (0, 1), (-1, -1)]",
};

for (const [layout, text] of Object.entries(LAYOUTS)) {
  Deno.test(`a list of pairs is read: ${layout}`, async () => {
    const { deliveries, problems, parts } = await read(text);
    assert.deepEqual([deliveries, problems], [["0:0", "1:0", "0:1"], []]);
    assert.equal(parts[0]!.hasGaps, false);
  });
}

Deno.test("senders may have names", async () => {
  assert.deepEqual((await read("[('ada', 1), ('bén', 1)]")).deliveries, ["ada:1", "bén:1"]);
});

Deno.test("an empty list is a log without deliveries", async () => {
  const { parts, problems, deliveries } = await read("[]\n");
  assert.deepEqual([parts.length, problems, deliveries], [1, [], []]);
});

Deno.test("a list that is cut off anywhere is damaged, and keeps only its whole pairs", async () => {
  const text = "[(0, 10), (1, 10), ('0', 11)]";
  const all = ["0:10", "1:10", "0:11"];
  for (let length = 1; length < text.length; length++) {
    const start = text.slice(0, length);
    const { deliveries, unreadableCount, parts } = await read(start);
    assert.equal(unreadableCount, 1, start);
    assert.deepEqual(deliveries, all.slice(0, start.split(")").length - 1), start);
    assert.ok(parts.every(({ hasGaps }) => hasGaps), start);
  }
});

const DAMAGE: readonly (readonly [text: string, line: number, reason: RegExp])[] = [
  ["[(0, 0),\r\n 5]", 2, /Expected a pair/],
  ["[(0, 0), ...]", 1, /Expected a pair/],
  ["[(0, 0)]\rDone", 2, /Expected a pair/],
  ["[(0, 0), 'hello']", 1, /not a string/],
  ["[(0, 0), (1,)]", 1, /a sender and its message number/],
  ["[(0, 0), (1, 2.5)]", 1, /a sender and its message number/],
  ["[(0, 0), (1, 'x')]", 1, /"seq" is "x"/],
  ["[(0, 0), (1, 0]]", 1, /Mismatched/],
  ["[(0, 0), ('1, 0)]\n", 1, /isn't closed/],
  ["[(0, 0)]\n[(1, 0), (0, 0)]", 2, /several runs/],
  [`[(0, 0), (${"(".repeat(70_000)}`, 1, /too long/],
];

Deno.test("what isn't a pair is reported with its line, and leaves a gap", async () => {
  for (const [text, line, reason] of DAMAGE) {
    const { deliveries, problems, parts } = await read(text, 1000);
    assert.deepEqual([deliveries, problems.map(({ line }) => line)], [["0:0"], [line]], text);
    assert.match(problems[0]!.reason, reason);
    assert.ok(parts[0]!.hasGaps, text);
  }
});

Deno.test("a list whose text ends in a brace isn't taken for JSON", async () => {
  assert.deepEqual((await read("[(0, 0, {}), (1, 0, {}")).deliveries, ["0:0"]);
});

Deno.test("a list of numbers isn't a pair, and a logger's prefix isn't a list", async () => {
  assert.equal((await read("[0, 1]\n")).unreadableCount, 1);
  assert.equal((await read("[0, 1, 0, 1]\n")).unreadableCount, 1);
  assert.deepEqual((await read('(7, main) {"sender":0,"seq":1}\n')).deliveries, ["0:1"]);
});

Deno.test("a list may be far longer than a line of JSON", async () => {
  const pairs = Array.from({ length: 200_000 }, (_, i) => `(${i % 4}, ${i >> 2})`);
  const { deliveries, problems } = await read(`[${pairs.join(", ")}]`, 65_536);
  assert.deepEqual([deliveries.length, deliveries.at(-1), problems], [200_000, "3:49999", []]);
});

Deno.test("a table may have empty rows above its header", async () => {
  const { deliveries, problems } = await read(",,\rsender,seq\r0,1\r,,\r");
  assert.deepEqual([deliveries, problems], [["0:1"], []]);
});
