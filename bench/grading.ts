/**
 * Measures `mpcomm test sockets --grade` with a class of 30 for each assignment. Half of the
 * students hand in right variants of the tests' solutions, and half wrong ones. The benchmark fails
 * if a verdict isn't the expected one. The CPU time is that of the whole machine.
 *
 * `deno run -A bench/grading.ts [ASSIGNMENT,...] [EXECUTABLE] [BUSY]`, by default all assignments
 * with `dist/mpcomm`. The programs of the first BUSY students also busy-wait in a thread. Needs
 * Python 3 and openssl.
 */

import { cpSync } from "node:fs";
import { cpus } from "node:os";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { sumBy } from "../src/base/sum.ts";
import { commandLine } from "../src/os/shell_quote.ts";
import type { Assignment } from "../tests/tester/cli/sockets/variants/assignment.ts";
import { complain, table } from "./peers/output.ts";

const pathOf = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));
const [
  names = "tokenring,gossip,random-gossip,chat,persistent,multicast",
  executable = pathOf("../dist/mpcomm"),
  busy = "0",
] = Deno.args;

const TESTS = "../tests/tester/cli/sockets";
const STUDENTS = 30;

const BUSY_WAITER = `import runpy, sys, threading
def spin():
    while True:
        pass
threading.Thread(target=spin, daemon=True).start()
del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")
`;

interface Student {
  readonly name: string;
  readonly traits: string;
  readonly verdict: "right" | "wrong";
}

interface GradeEvent {
  readonly name: string;
  readonly verdict: string;
  readonly sentence: string | null;
  readonly repeats?: number;
}

function enroll({ variants }: Assignment): Student[] {
  const decided = Object.entries(variants).filter(([, v]) => !v.unchecked && !v.inconclusive);
  return Array.from({ length: STUDENTS }, (_, i) => {
    const isWrong = i % 2 === 1;
    const choices = decided.filter(([, { fails }]) => isWrong === (fails !== undefined));
    const [traits] = choices[Math.floor(i / 2) % choices.length]!;
    return { name: `student${i}`, traits, verdict: isWrong ? "wrong" : "right" };
  });
}

function writeClass(folder: string, name: string, assignment: Assignment): Student[] {
  const students = enroll(assignment);
  const lines = students.map((student, i) => {
    cpSync(pathOf(`${TESTS}/solutions`), `${folder}/${student.name}`, { recursive: true });
    Deno.writeTextFileSync(`${folder}/${student.name}/busy.py`, BUSY_WAITER);
    const program = `${i < Number(busy) ? "busy.py " : ""}${name.replace("random-", "")}.py`;
    const roles = Object.entries(assignment.roles).flatMap(([role, args]) => [
      "--role",
      `${role}=/usr/bin/python3 -E -B ${program} ${args} ${student.traits}`,
    ]);
    return `${student.name} ${student.name} ${commandLine(roles)}\n`;
  });
  Deno.writeTextFileSync(`${folder}/class.txt`, lines.join(""));
  return students;
}

function cpuSeconds(): number {
  return sumBy(cpus(), ({ times }) => times.user + times.nice + times.sys + times.irq) / 1000;
}

/** Returns a row of the table. */
async function measure(folder: string, name: string): Promise<string[]> {
  const module = await import(`${TESTS}/variants/${name.replace("-", "_")}.ts`);
  const students = writeClass(folder, name, Object.values<Assignment>(module)[0]!);
  const args = `test sockets --assignment ${name} --grade class.txt --report pages --json`;
  const startedAt = performance.now();
  const earlierCpuSeconds = cpuSeconds();
  const { stdout, stderr } = await new Deno.Command(resolve(executable), {
    args: args.split(" "),
    cwd: folder,
  }).output();
  const figures = [(performance.now() - startedAt) / 1000, cpuSeconds() - earlierCpuSeconds];
  const grades = new TextDecoder().decode(stdout).split("\n")
    .filter((line) => line.startsWith('{"event":"grade"'))
    .map((line): GradeEvent => JSON.parse(line));
  if (grades.length < STUDENTS) throw new Error(new TextDecoder().decode(stderr));
  const surprises = grades.flatMap(({ name: student, verdict, sentence }) => {
    const { traits, verdict: expected } = students.find(({ name }) => name === student)!;
    return verdict === expected ? [] : `${name} "${traits}" is ${verdict}: ${sentence}`;
  });
  for (const line of surprises) complain(line);
  if (surprises.length > 0) Deno.exitCode = 1;
  figures.push(sumBy(grades, ({ repeats = 0 }) => repeats), STUDENTS - surprises.length);
  return [name, ...figures.map((figure) => figure.toFixed(0))];
}

const rows: string[][] = [];
for (const name of names.split(",")) {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-bench-" });
  try {
    rows.push(await measure(folder, name));
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
table(["assignment", "time, s", "CPU time, s", "repeats", "expected verdicts"], rows);
