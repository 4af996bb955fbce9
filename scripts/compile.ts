/**
 * Makes the one executable, `dist/mpcomm`.
 *
 * If the runtime archive of `deno compile` is available (cached, named by `DENORT_BIN`, or
 * downloaded in time), that makes it. Otherwise it is a self-extracting file, which needs only this
 * Deno. It replaces the old executable only after the new one has run, and prints which it is, its size, and why.
 *
 * ```sh
 * deno task compile --help
 * ```
 */

import { dirname, join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import config from "../deno.json" with { type: "json" };
import { BUNDLE_FLAGS } from "../src/os/self_command.ts";
import { runCommand } from "./command.ts";
import { readOptions, runScript, UsageError, waitMillis } from "./command_line.ts";
import { denoCompile } from "./deno_compile.ts";
import { pack } from "./packed_part.ts";
import { packProgram } from "./packed_program.ts";
import { bundleProgram, MAIN } from "./program_bundle.ts";
import { selfExtracting } from "./self_extracting.ts";
import { tryExecutable } from "./try_executable.ts";
import { inWorkFolder } from "./work_folder.ts";

const HELP = `Makes the executable.

  --kind KIND            auto, compiled or self-extracting (auto)
  --entry FILE           the program (main.ts)
  --out FILE             the executable (dist/mpcomm)
  --wait-seconds NUMBER  how long deno compile may take, its download included (30)
`;

const KINDS = ["auto", "compiled", "self-extracting"] as const;

/** What to make. */
interface Job {
  readonly kind: typeof KINDS[number];
  readonly entry: string;
  readonly out: string;
  readonly waitMs: number;
}

/** Returns the job that the command line describes, or `null` if it asks for help. */
function parseJob(args: readonly string[]): Job | null {
  const root = fileURLToPath(new URL("..", import.meta.url));
  const text = { type: "string" } as const;
  const values = readOptions(args, {
    kind: { ...text, default: "auto" },
    entry: text,
    out: text,
    "wait-seconds": { ...text, default: "30" },
    help: { type: "boolean" },
  });
  if (values.help) return null;
  const kind = KINDS.find((known) => known === values.kind);
  if (kind === undefined) throw new UsageError(`--kind must be one of ${KINDS.join(", ")}`);
  return {
    kind,
    entry: values.entry === undefined ? MAIN : resolve(values.entry),
    out: values.out === undefined ? join(root, "dist", "mpcomm") : resolve(values.out),
    waitMs: waitMillis(values["wait-seconds"]),
  };
}

/** Makes the executable and returns one line about it. */
async function make(job: Job): Promise<string> {
  return await inWorkFolder(dirname(job.out), ".compile-", async (work) => {
    const product = join(work, "mpcomm");
    const main = await bundleProgram(join(work, "program"), job.entry);
    const made = await makeKind(job, main, product);
    await Deno.chmod(product, 0o755);
    await tryExecutable(product, job.entry === MAIN ? config.version : undefined);
    const { size } = await Deno.stat(product);
    await Deno.rename(product, job.out);
    return `${job.out}: ${made}, ${(size / 1e6).toFixed(1)} MB`;
  });
}

/**
 * Makes `product` from the bundled program, whose main module is `main`, and says which kind it
 * is and why.
 */
async function makeKind(job: Job, main: string, product: string): Promise<string> {
  if (job.kind === "self-extracting") {
    await makeSelfExtracting(dirname(main), product);
    return "self-extracting, as asked for";
  }
  const obstacle = await denoCompile(main, product, job.waitMs);
  if (obstacle === null) return "made by deno compile";
  if (job.kind === "compiled") throw new Error(`deno compile failed: ${obstacle}`);
  await makeSelfExtracting(dirname(main), product);
  return `self-extracting, because deno compile is not possible here (${obstacle})`;
}

async function makeSelfExtracting(modules: string, product: string): Promise<void> {
  const system = await runCommand("uname", ["-sm"]);
  const bytes = await selfExtracting({
    version: config.version,
    system: system.stdout.trim(),
    flags: BUNDLE_FLAGS,
    program: await packProgram(modules),
    runtime: await pack(await Deno.readFile(Deno.execPath())),
  });
  await Deno.writeFile(product, bytes);
}

/** Does what `args` ask, and returns the exit code. */
export async function compile(args: readonly string[]): Promise<number> {
  const job = parseJob(args);
  process.stdout.write(job === null ? HELP : `${await make(job)}\n`);
  return 0;
}

if (import.meta.main) process.exitCode = await runScript("compile", () => compile(Deno.args));
