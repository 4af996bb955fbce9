/**
 * Runs the examples and compares what they print with their `output.txt`. Where that should change, in
 * the example's folder: `sh run.sh >output.txt`.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { masked, MEASURED, type Varying } from "../../cli/masked_output.ts";
import { mpcommWords } from "../../cli/mpcomm.ts";
import { writeExecutable } from "../../executable_file.ts";
import { HAS_PERMISSIONS, ioTest, NO_PERMISSIONS } from "../../permissions.ts";
import { has } from "../../requirements.ts";
import { quoteForShell } from "./program_folder.ts";

export const EXAMPLES = new URL("../../../examples/", import.meta.url);

const LAB_HERE = fileURLToPath(new URL("lab_here.ts", import.meta.url));

/** The examples of each test file, so that the files run in parallel. */
export const SHARES = {
  multicast: ["01_see_disorder", "02_total_order", "03_five_orders", "04_chat", "09_answer_first"],
  simulator: ["08_find_a_bug", "12_epidemics", "13_pictures"],
  members: ["05_persistent", "07_gossip"],
  cron: ["06_cron_lock"],
  ring: ["10_tokenring", "11_fenced_resource"],
  programs: ["14_store", "15_counter"],
  tester: ["16_test", "20_sockets"],
  replicated: ["17_replicated"],
  durable: ["18_durable_store", "19_election", "21_job_queue"],
} as const;

/** The names of all examples, in order. */
export const NAMES: readonly string[] = Object.values(SHARES).flat().sort();

/** What the scripts need besides a shell's standard tools. */
const NEEDS: Readonly<Record<string, readonly string[]>> = {
  "14_store": ["python3"],
  "15_counter": ["go", "curl"],
  "16_test": ["python3"],
  "17_replicated": ["/usr/sbin/nats-server"],
  "18_durable_store": ["python3", "curl", "pgrep"],
  "19_election": ["python3", "pgrep"],
  "20_sockets": ["python3"],
  "21_job_queue": ["python3"],
};

/** The scripts' exit codes, where they aren't 0. */
const EXIT_CODES: Readonly<Record<string, number>> = {
  "08_find_a_bug": 3,
  "16_test": 3,
  "20_sockets": 3,
};

/** What differs from run to run in the examples. */
export const VARIES: Varying = [
  ...MEASURED,
  // The number of messages lost without retransmission.
  [/(?<=^rounds +)\d+(?=(?: +\d+){4}$)/, "most"],
  [/(?<=^lost +)[1-9]\d*(?=(?: +\d+){4}$)/, "some"],
  [/(?<=^Without coordination .* of )\d+(?= rounds: \d+ deliver(?:y is|ies are) missing)/, "most"],
  [/(?:1 delivery is|[1-9]\d* deliveries are)(?= missing)/, "some"],
  [/[1-9]\d*(?= of 100 (?:with none|messages that everybody))/, "some"],
  // Whether the NATS server can sync.
  [/(?<=^Acknowledged messages are )(?:on disk )?(at 2 or more of 3 servers).*/, "$1"],
  // Fencing numbers.
  [/(?<=\bfence )\d+/g, "#"],
  [/(?<=^ada is refused: .* after )\d+/, "#"],
  // When a program under test failed, and with which numbers.
  [
    /(?<=^ben, echo: echo correctness was violated: )n\d was asked to echo "Please echo [1-9]\d*", .*/,
    "...",
  ],
  [/(?<=^Grading \d tests, )\d+/, "#"],
  [/(?<=^cem, sockets: total order was violated: ).*/, "..."],
  [/(?<=^ben, .* was violated: )n\d showed .*(?=, unless one is counted twice)/, "..."],
  [/(?<=^ben, .* The network duplicated )[1-9][\d,]* messages?/, "some"],
  // Requests to a replica that was killed, and to one that was cut off on a busy machine.
  [/\d+ without an answer, \d+ failed/, "some without an answer"],
];

/** What `test sockets` warns about on a busy machine. */
const LOAD_WARNINGS = /^.*: warning: .*(?:couldn't keep up|full receive buffers).*\n/gm;

/** Where the scripts find their tools. */
const TOOLS = "/usr/bin:/bin";

/** Why an example can't run here, if so. */
function hindrance(name: string): string | null {
  if (!HAS_PERMISSIONS) return NO_PERMISSIONS;
  if (Deno.build.os === "windows") return "there is no sh";
  if (name === "20_sockets" && !has("user namespaces")) return "there are no user namespaces";
  const isThere = (command: string) =>
    new Deno.Command("sh", { args: ["-c", `command -v ${command}`], env: { PATH: TOOLS } })
      .outputSync().success;
  const missing = NEEDS[name]?.find((command) => !isThere(command));
  return missing === undefined ? null : `there is no ${missing}`;
}

/** What an example prints. */
export function outputOf(name: string): string {
  return Deno.readTextFileSync(new URL(`${name}/output.txt`, EXAMPLES));
}

/** How to run an example: the first one as the README says. */
function commandsFor(name: string): string {
  if (name !== NAMES[0]) return `cd ${name}\nsh run.sh\n`;
  const readme = Deno.readTextFileSync(new URL("README.md", EXAMPLES));
  const [commands, ...others] = [...readme.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, text]) =>
    text
  );
  assert.equal(others.length, 0);
  return commands!;
}

/** What a script left behind. */
interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * The command that starts the program for an example. An example that only runs a lab keeps the
 * lab's processes in one process: they behave the same, and tests/lab/cli/lab_test.ts covers real
 * ones.
 */
function wordsFor(name: string): readonly string[] {
  const script = Deno.readTextFileSync(new URL(`${name}/run.sh`, EXAMPLES));
  const isLab = /^mpcomm lab /m.test(script);
  return isLab ? [Deno.execPath(), "run", "--quiet", "--allow-all", LAB_HERE] : mpcommWords();
}

/** Runs an example as its reader does: on the PATH is an `mpcomm`, and otherwise the system's tools. */
async function runScript(name: string): Promise<Outcome> {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-examples-" });
  try {
    const words = wordsFor(name).map(quoteForShell).join(" ");
    writeExecutable(`${folder}/mpcomm`, `#!/bin/sh\nexec ${words} "$@"\n`);
    const { code, stdout, stderr } = await new Deno.Command("sh", {
      args: ["-ec", commandsFor(name)],
      cwd: EXAMPLES,
      env: {
        PATH: `${folder}:${TOOLS}`,
        TMPDIR: folder,
      },
    }).output();
    const left = [...Deno.readDirSync(folder)].map((entry) => entry.name).sort();
    assert.deepEqual(left, ["mpcomm"], "all else has to be taken away");
    const decoder = new TextDecoder();
    return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** Declares a test for each example of a shard. */
export function testExamples(share: keyof typeof SHARES): void {
  for (const name of SHARES[share]) testExample(name);
}

function testExample(name: string): void {
  const reason = hindrance(name);
  const skipped = reason === null ? "" : ` (skipped: ${reason})`;
  ioTest({
    name: `the example ${name} prints what it says${skipped}`,
    ignore: reason !== null,
    async fn() {
      const { code, stdout, stderr } = await runScript(name);
      assert.equal(stderr.replace(LOAD_WARNINGS, ""), "");
      assert.equal(code, EXIT_CODES[name] ?? 0);
      assert.deepEqual(masked(stdout, VARIES), masked(outputOf(name), VARIES));
    },
  });
}
