/** Scripted classes on two cores, with a processor that is shared equally among runnable threads. */

import assert from "node:assert/strict";
import { sumBy } from "../../../src/base/sum.ts";
import { AdmissionControl } from "../../../src/tester/protocol/admission_control.ts";

const CORES = 2;
const MIB = 2 ** 20;

interface Program {
  /** How many threads want a core, by the second of the run. */
  threads?(second: number): number;
  bytes?(second: number): number;
  isWrong?: boolean;
  /** It fails if it ever gets less than this share of a core for each thread. */
  needs?: number;
}

const SLEEPER: Program = {};
const SPINNER: Program = { threads: () => 4 };
const JVM: Program = { threads: (second) => second < 3 ? 6 : 0.02 };

function times(count: number, program: Program): Program[] {
  return Array.from({ length: count }, () => ({ ...program }));
}

/** Each run takes 40 s. */
function grade(programs: Program[], { foreign = 0, maxJobs = Infinity, memory = Infinity } = {}) {
  const control = new AdmissionControl(programs, { cores: CORES, minJobs: 1, maxJobs });
  const runs = new Map<Program, { age: number; hasFailed: boolean }>();
  const stats = { seconds: 0, wrong: 0, repeats: 0, rounds: 0, jobs: 0, bytes: 0, graded: 0 };
  const threadsOf = (program) => program.threads?.(runs.get(program)!.age) ?? 0.02;
  const bytesOf = (program) => program.bytes?.(runs.get(program)!.age) ?? 200 * MIB;
  const end = (program) => {
    const { hasFailed } = runs.get(program)!;
    const repeats = control.handleEnd(program, hasFailed ? 1 / 3 : Infinity);
    runs.delete(program);
    if (repeats === null) return void stats.repeats++;
    stats.graded++;
    stats.wrong += Number(hasFailed);
    stats.rounds = repeats + 1;
  };
  for (; stats.graded < programs.length; stats.seconds++) {
    assert.ok(stats.seconds < 10_000, "the grading must end");
    for (let program; (program = control.admit(1000 * stats.seconds));) {
      runs.set(program, { age: 0, hasFailed: program.isWrong ?? false });
    }
    const share = Math.min(1, CORES / (foreign + sumBy(runs.keys(), threadsOf)));
    const bytes = sumBy(runs.keys(), bytesOf);
    stats.jobs = Math.max(stats.jobs, runs.size);
    stats.bytes = Math.max(stats.bytes, bytes);
    const aborted = control.handleSample((program) => {
      const threads = threadsOf(program);
      // A thread that mostly sleeps does the same work, and waits longer for it.
      const runnable = threads < 1 ? threads / share : threads;
      return { running: runnable * share, runnable, residentBytes: bytesOf(program) };
    }, memory - bytes);
    for (const [program, run] of runs) {
      run.hasFailed ||= threadsOf(program) >= 1 && share < (program.needs ?? 0);
      if (++run.age === 40 || aborted.includes(program)) end(program);
    }
  }
  return stats;
}

Deno.test("programs that mostly sleep overlap, and their failures stand", () => {
  const stats = grade([...times(15, SLEEPER), ...times(15, { isWrong: true })]);
  assert.deepEqual([stats.wrong, stats.repeats], [15, 0]);
  assert.ok(stats.seconds <= 100, `${stats.seconds} s`);
});

Deno.test("a start that loads the cores by itself is no reason for a repeat", () => {
  const stats = grade(times(30, { ...JVM, isWrong: true }));
  assert.deepEqual([stats.wrong, stats.repeats], [30, 0]);
  assert.ok(stats.seconds <= 200, `${stats.seconds} s`);
});

Deno.test("programs that busy-wait share the cores, within a limit", () => {
  const stats = grade(times(30, SPINNER));
  assert.deepEqual([stats.jobs, stats.repeats], [3, 0]);
});

Deno.test("a right program that others starved is repeated, and passes", () => {
  const stats = grade([...times(2, SPINNER), ...times(5, { ...JVM, needs: 0.3 })]);
  assert.deepEqual([stats.wrong, stats.repeats, stats.rounds], [0, 5, 2]);
});

Deno.test("programs that load the machine only later are shed, and finally run alone", () => {
  const stats = grade(times(30, { threads: (second) => second < 20 ? 0.02 : 4, needs: 0.5 }));
  assert.deepEqual([stats.wrong, stats.rounds], [0, 3]);
});

Deno.test("a storm of threads is aborted, and the other tests go on", () => {
  const stats = grade([...times(10, SLEEPER), { threads: () => 100, isWrong: true }]);
  assert.deepEqual([stats.wrong, stats.repeats], [1, 1]);
});

Deno.test("on a machine that others keep busy, failures are repeated once, and not in series", () => {
  const wrong = { threads: (second) => second === 0 ? 1 : 0.02, isWrong: true };
  const stats = grade([...times(15, SLEEPER), ...times(15, wrong)], { foreign: 10 });
  assert.deepEqual([stats.wrong, stats.repeats, stats.rounds], [15, 15, 2]);
  assert.ok(stats.seconds <= 300, `${stats.seconds} s`);
});

Deno.test("--jobs is a limit, and a test that ran alone is never repeated", () => {
  assert.equal(grade(times(30, SLEEPER), { maxJobs: 5 }).jobs, 5);
  const stats = grade(times(3, { ...SPINNER, isWrong: true }), { maxJobs: 1, foreign: 10 });
  assert.deepEqual([stats.jobs, stats.repeats], [1, 0]);
});

Deno.test("the tests stay within the memory, also if they grow later", () => {
  const memory = 2048 * MIB;
  for (const bytes of [() => 500 * MIB, (second) => (100 + 15 * second) * MIB]) {
    const stats = grade(times(30, { bytes }), { memory });
    assert.ok(stats.jobs > 1 && stats.bytes <= memory, JSON.stringify(stats));
  }
  assert.equal(grade(times(2, SLEEPER), { memory: 0 }).jobs, 1);
});
