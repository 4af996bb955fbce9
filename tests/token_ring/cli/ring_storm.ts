/**
 * A stress test: many processes compete for one lock while nodes are killed, paused and restarted.
 * The oracle is a second lock, flock(1), which must never be contended.
 */

import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { Random } from "../../../src/base/random.ts";
import { pause } from "../../../src/os/pause.ts";
import type { RunningProcess } from "../../cli/processes.ts";
import { Ring } from "./rings.ts";

const NAMES = ["a", "b", "c", "d", "e"];

/** The exit codes for a lost lock and for a killed process. */
export const EXIT_LOST = 76;
const KILLED = 137;

/** flock's exit code if its lock is taken. */
export const VIOLATED = 99;

/**
 * How long a command holds the lock, normally and at most, in seconds. The maximum is longer than a
 * lease, which has to be extended.
 */
const SECTION_SECONDS = 0.01;
const LONGEST_SECTION_SECONDS = 3;

/**
 * Runs a command `times` times at each node, all concurrently. Only the commands and their guards
 * are separate processes, so that a thousand of them finish quickly.
 *
 * @returns How many commands succeeded.
 * @throws {AssertionError} if one fails, if two run at a time, or if a fencing number doesn't
 * increase.
 */
export async function lockAtOnce(times: number, names = NAMES): Promise<number> {
  await using ring = Ring.of(...names);
  await ring.startAll();
  await Promise.all(names.map(async (name) => {
    for (let i = 0; i < times; i++) {
      const { code, stderr } = await ring.runLockedHere(name, [], section(ring));
      assert.deepEqual({ code, stderr }, { code: 0, stderr: "" });
    }
  }));
  const fences = fencesOf(ring);
  assertIncreasing(fences);
  assert.equal(fences.length, names.length * times);
  return fences.length;
}

/** The sets of nodes that a fault may affect together. A majority always remains. */
const STRUCK = [["a", "b"], ["c", "d", "e"]];

/** Two commands wait at each node, so that one often runs the temporary node for the other. */
const WORKERS = [...NAMES, ...NAMES];

/**
 * Runs commands while nodes and clients are killed or paused for longer than their leases, and
 * nodes are restarted. Most commands are short, and some longer than a lease.
 *
 * @throws {AssertionError} if two commands run at a time, if a fencing number doesn't increase, if
 * a command ran twice or never ran although its exit code says so, if a node doesn't restart, or if
 * a request is never served.
 */
export async function storm(rounds: number, seed: number, onFault: (what: string) => void) {
  await using ring = Ring.withLease("1500ms", ...NAMES);
  Deno.writeTextFileSync(`${ring.folder}/fences`, "");
  const random = new Random(seed);
  const nodes = new Map(NAMES.map((name) => [name, ring.startProcess(name, "--start")]));
  const locks = new Map<string, RunningProcess>();
  let round = 0;
  // Counts of commands that succeeded, lost the lock or were killed, and of faults of nodes and of
  // clients.
  const counts = { sections: 0, lost: 0, kills: 0, stops: 0, lockKills: 0, lockStops: 0 };
  const workers = WORKERS.map(async (name) => {
    while (round < rounds) {
      const id = crypto.randomUUID();
      const lock = startSection(ring, name, sectionSeconds(random), id);
      locks.set(name, lock);
      const { code, stderr } = await lock.end();
      assert.notEqual(code, VIOLATED, "two have the lock at a time");
      assert.ok([0, EXIT_LOST, KILLED].includes(code), `${code}: ${stderr}`);
      const times = linesOf(ring).filter((line) => line.endsWith(id)).length;
      assert.ok(times === 1 || (code === KILLED && times === 0), `ran ${times} times: ${stderr}`);
      if (code === 0) counts.sections++;
      else if (code === EXIT_LOST) counts.lost++;
    }
  });
  const faults = STRUCK.map(async (names) => {
    while (round < rounds) {
      round++;
      await pause(300 + random.below(1500));
      const name = names[random.below(names.length)]!;
      const node = nodes.get(name)!;
      const lock = locks.get(name)!;
      const fault = random.below(4);
      onFault(
        `${round}: ${fault < 2 ? "kill -9" : "stop"} ${fault % 2 === 0 ? "" : "lock of "}${name}`,
      );
      if (fault === 0) {
        counts.kills++;
        node.kill("SIGKILL");
        await node.end();
        await pause(random.below(2000));
        const again = ring.startProcess(name);
        nodes.set(name, again);
        await again.event("listening");
      } else if (fault === 1) {
        counts.lockKills++;
        lock.kill("SIGKILL");
      } else if (fault === 2) {
        counts.stops++;
        await stopFor(node, 500 + random.below(4000));
      } else {
        counts.lockStops++;
        await stopFor(lock, 500 + random.below(4000));
      }
    }
  });
  await Promise.all([...workers, ...faults]);
  // With all nodes alive, every request must be served.
  const last = await Promise.all(NAMES.map((name) => startSection(ring, name).end()));
  for (const { code, stderr } of last) assert.equal(code, 0, stderr);
  assertIncreasing(fencesOf(ring));
  return counts;
}

async function stopFor(node: RunningProcess, ms: number): Promise<void> {
  node.kill("SIGSTOP");
  await pause(ms);
  node.kill("SIGCONT");
}

/** One in four is long. */
function sectionSeconds(random: Random): number {
  const longest = random.below(4) === 0 ? LONGEST_SECTION_SECONDS : 0.2;
  return SECTION_SECONDS + longest * random.float();
}

/** Starts a command under both locks. */
export function startSection(
  ring: Ring,
  name: string,
  seconds?: number,
  id?: string,
): RunningProcess {
  return ring.lock(name, [], section(ring, seconds, id));
}

/** A command that records its fencing number, and also takes the second lock. */
function section({ folder }: Ring, seconds = SECTION_SECONDS, id = ""): string[] {
  const oracle = `flock -n -E ${VIOLATED} "${folder}/oracle" sleep ${seconds.toFixed(3)}`;
  // Record it first, since a command that is terminated immediately has also run.
  return ["sh", "-c", `echo "$MPCOMM_FENCE ${id}" >>"${folder}/fences"; exec ${oracle}`];
}

export function linesOf({ folder }: Ring): string[] {
  return Deno.readTextFileSync(`${folder}/fences`).trim().split("\n");
}

export function fencesOf(ring: Ring): number[] {
  return linesOf(ring).map((line) => parseInt(line));
}

export function assertIncreasing(fences: readonly number[]): void {
  for (const [i, fence] of fences.entries()) {
    assert.ok(i === 0 || fence > fences[i - 1]!, `${fences[i - 1]} and then ${fence}`);
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      times: { type: "string", default: "200" },
      rounds: { type: "string", default: "200" },
      seed: { type: "string" },
    },
  });
  const seed = Number(values.seed ?? Date.now() % 1_000_000);
  const say = (line: string) => Deno.stdout.writeSync(new TextEncoder().encode(`${line}\n`));
  const sections = await lockAtOnce(Number(values.times));
  say(`${sections} sections at ${NAMES.length} nodes: none in another's way, all in order`);
  say(`now ${values.rounds} faults, --seed ${seed}`);
  const result = await storm(Number(values.rounds), seed, say);
  say(
    "no overlapping holders, no lock lost by a command that never ran, and all requests served: " +
      `${JSON.stringify(result)}`,
  );
}
