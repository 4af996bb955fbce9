/**
 * Kills processes of a group and starts them again, 200 times under load, and judges the logs:
 * `lab_churn.ts [KILLS]`. Half of that happens in each total order, since a run has at most 200
 * processes.
 */

import assert from "node:assert/strict";
import { mpcommWords } from "../../cli/mpcomm.ts";
import { assertClean, type Ending, runsOf } from "../../cli/processes.ts";

const KILLS = 200;
const PEERS = 5;
const ORDERS = ["lamport", "sequencer"];

/**
 * So often a process is killed, and then started again: on a busy machine that takes a while, and the
 * others need a majority.
 */
const EVERY_MS = 2000;
const AGAIN_MS = 500;

/** How many joins at the beginning and at the end are compared. */
const COMPARED = 10;

/** How many times longer the last joins may take, and the least time that counts. */
const SLOWER = 3;
const SLOW_MS = 500;

const kills = Math.ceil(Number(Deno.args[0] ?? KILLS) / ORDERS.length);

/** One after the other, each process is killed and started again. */
function planned(delayMs: number): string {
  return Array.from({ length: kills }, (_, i) => `${i % PEERS}@${(i + 1) * EVERY_MS + delayMs}ms`)
    .join(",");
}

/** How long it took from when each process was there to the view that it is in. */
function joinsOf(events: Ending["events"], order: string): number[] {
  const own = events.filter((event) => event.order === order);
  return own.filter(({ event }) => event === "restart").map(({ process, atMs }) => {
    const view = own.find(({ event, joined }) =>
      event === "view" && (joined as number[]).includes(process as number)
    );
    assert.ok(view !== undefined, `${order}: process ${process} didn't join`);
    return (view.atMs as number) - (atMs as number);
  });
}

function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)]!;
}

function say(line: string): void {
  Deno.stdout.writeSync(new TextEncoder().encode(`${line}\n`));
}

const [command, ...words] = mpcommWords();
const args = [
  "lab",
  "--json",
  "--peers",
  `${PEERS}`,
  "--order",
  ORDERS.join(","),
  "--topology",
  "lan",
  "--interval",
  "20-40ms",
  "--crash",
  planned(0),
  "--restart",
  planned(AGAIN_MS),
  "--timeout",
  "30m",
];
const { code, stdout } = await new Deno.Command(command, {
  args: [...words, ...args],
  stdin: "null",
  stderr: "inherit",
}).output();
const lines = new TextDecoder().decode(stdout).trimEnd().split("\n");
const events = lines.map((line) => JSON.parse(line));
assert.equal(code, 0);
for (const run of runsOf({ events })) {
  assertClean(run, run.rounds);
  const joins = joinsOf(events, run.order);
  const [first, last] = [joins.slice(0, COMPARED), joins.slice(-COMPARED)].map(medianOf);
  say(
    `${run.order}: ${joins.length} processes were killed and came back, and ${run.rounds} messages ` +
      "were delivered in the same order everywhere. Median of the first joins: " +
      `${first} ms, of the last: ${last} ms`,
  );
  assert.ok(last! <= Math.max(SLOW_MS, SLOWER * first!), "the last joins take longer");
}
