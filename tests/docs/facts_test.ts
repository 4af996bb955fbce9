/** Facts that pages repeat are those of the program. */

import assert from "node:assert/strict";
import { PLATFORMS } from "../../scripts/release/platforms.ts";
import { ORDERS } from "../../src/base/process.ts";
import { CHAT_COMMANDS } from "../../src/chat/cli/chat_input.ts";
import { parseTopology } from "../../src/cli/topology_file.ts";
import { latencyLowerBound } from "../../src/multicast/report/latency_report.ts";
import { AWS_2020 } from "../../src/net/emulation/topologies.ts";
import type { Topology } from "../../src/net/emulation/topology.ts";
import { ioTest } from "../permissions.ts";
import { numbersBeside, readPage } from "./page.ts";
import { FENCE } from "./transcript.ts";
import { readPages } from "./typed_pages.ts";

async function textOf(path: string): Promise<string> {
  return await Deno.readTextFile(new URL(`../../${path}`, import.meta.url));
}

/** The cells of the table whose head begins with `first`, row by row, without the head. */
function tableOf(markdown: string, first: string): string[][] {
  const lines = markdown.split("\n");
  const head = lines.findIndex((line) => line.startsWith(`| ${first} `));
  const end = lines.findIndex((line, i) => i > head && !line.startsWith("|"));
  return lines.slice(head + 2, end).map((line) =>
    line.split("|").slice(1, -1).map((cell) => cell.trim())
  );
}

ioTest("the table in docs/orders.md has a row for each order", async () => {
  const rows = tableOf(await textOf("docs/orders.md"), "order");
  const names = rows.map(([order]) => order!.replaceAll("`", ""));
  assert.deepEqual(names.toSorted(), ORDERS.toSorted());
});

ioTest("the files in docs/install.md are those of a release, by what uname says", async () => {
  const rows = tableOf(await textOf("docs/install.md"), "machine (`uname -sm`)");
  const listed = rows.map(([machine, file]) => [machine!.replace(/ \(.*\)$/, ""), file]);
  assert.deepEqual(listed, [
    ...PLATFORMS.map(({ name, system }) => [system, `\`mpcomm-${name}\``]),
    ["Windows", "`mpcomm-windows-x86_64.exe`"],
  ]);
});

ioTest("docs/install.md says which Deno a release has", async () => {
  const page = await textOf("docs/install.md");
  const [, version, platform, elsewhere] = /([\d.]+) on (\w+ \w+), ([\d.]+) elsewhere/.exec(page)!;
  for (const { system, runtime } of PLATFORMS) {
    assert.equal(system === platform ? version : elsewhere, runtime.version, system);
  }
});

ioTest("docs/chat.md lists what can be typed into a chat", async () => {
  const [, ...rows] = tableOf(await textOf("docs/chat.md"), "you type");
  const commands = rows.map(([written]) => written!.replaceAll("`", ""));
  assert.deepEqual(
    commands.toSorted(),
    CHAT_COMMANDS.usages.map((each) => `/${each}`).sort(),
  );
});

ioTest(
  "the fencing numbers in a page's transcripts grow by one with each grant",
  async () => {
    let checked = 0;
    for (const [path, sections] of await readPages()) {
      const shown = sections.flatMap(({ steps }) => steps)
        .flatMap((step) => step.type === "transcript" ? step.text.match(FENCE) ?? [] : []);
      assert.deepEqual(shown.map(Number), shown.map((_, i) => Number(shown[0]) + i), path);
      checked += shown.length;
    }
    assert.ok(checked > 0);
  },
);

/** The medians that a page shows, in milliseconds. */
function mediansOf(output: string): number[] {
  const row = /^latency p50 +(.*)$/m.exec(output)![1]!;
  return [...row.matchAll(/[\d.]+(?= ms)/g)].map(([ms]) => Number(ms));
}

/** How long the last process waits for a datagram of each of `senders`, without jitter. */
function waysOf({ regions, link }: Topology, senders: number, peers: number): number[] {
  const all = regions.slice(0, peers);
  return all.slice(0, senders).map((from) => Math.max(...all.map((to) => link(from, to).delayMs)));
}

ioTest("latencies on the pages lie just above what their links allow", async () => {
  const [readme, lesson] = [await textOf("README.md"), await textOf("docs/lesson/handout.md")];
  const outputs = [readme, lesson].flatMap((page) =>
    readPage(page).flatMap(({ steps }) => steps)
      .flatMap((step) => step.type === "output" && /^latency/m.test(step.text) ? [step.text] : [])
  );
  const cities = readPage(lesson).flatMap(({ steps }) => steps)
    .find((step) => step.type === "file" && step.name === "cities.txt")!;
  assert.ok(cities.type === "file");
  const three = await parseTopology(cities.text, cities.name);
  const cases = [
    { topology: AWS_2020, peers: 6, senders: 6 },
    { topology: AWS_2020, peers: 3, senders: 3 },
    { topology: three, peers: 3, senders: 1 },
  ];
  assert.equal(outputs.length, cases.length);
  for (const [i, { topology, peers, senders }] of cases.entries()) {
    const [none, ...others] = mediansOf(outputs[i]!);
    const ways = waysOf(topology, senders, peers).sort((a, b) => a - b);
    const [low, high] = [ways[(senders - 1) >> 1]!, ways[senders >> 1]!];
    assert.ok(none! > low * 0.95 && none! < high * 1.1 + 3, `${none} ms, links: ${ways} ms`);
    for (const ms of others) assert.ok(ms > none! * 0.95 && ms < none! * 4, `${ms} ms`);
  }
  const [lamport] = mediansOf(outputs[2]!).slice(-1);
  const delays = three.regions.map((a) =>
    three.regions.map((b) => a === b ? null : three.link(a, b).delayMs)
  );
  const floor = latencyLowerBound(delays, [0])!;
  const answers = await textOf("docs/lesson/answers.md");
  assert.equal(numbersBeside(answers, /must wait for Warsaw/).at(-1), floor, "answer 9");
  assert.ok(lamport! >= floor && lamport! < floor * 1.1, `${lamport} ms above ${floor} ms`);
  const paris = [1, 0, 2].map((a) => [1, 0, 2].map((b) => delays[a]![b]!));
  const answer = numbersBeside(answers, /must also hear from Warsaw/).at(-1);
  assert.equal(answer, latencyLowerBound(paris, [0]), "answer 11");
});
