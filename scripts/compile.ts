/**
 * Makes the one executable, `dist/mpcomm`.
 *
 * It is a self-extracting file that contains this Deno. Windows has no shell for that, so there
 * `deno compile` makes `dist/mpcomm.exe`. The old executable is replaced only after the new one has
 * run.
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

  --kind KIND            self-extracting, or compiled by deno compile, which downloads its runtime
                         (auto: compiled on Windows, self-extracting elsewhere)
  --entry FILE           the program (main.ts)
  --out FILE             the executable (dist/mpcomm; on Windows, .exe is added)
  --wait-seconds NUMBER  how long deno compile may take, its download included (600)
`;

const KINDS = ["auto", "compiled", "self-extracting"] as const;

/** What to make. */
interface Job {
  readonly kind: "compiled" | "self-extracting";
  readonly entry: string;
  readonly out: string;
  readonly waitMs: number;
}

/** Returns the job that the command line describes, or `null` if it asks for help. */
export function parseJob(args: readonly string[], os: string = Deno.build.os): Job | null {
  const root = fileURLToPath(new URL("..", import.meta.url));
  const text = { type: "string" } as const;
  const values = readOptions(args, {
    kind: { ...text, default: "auto" },
    entry: text,
    out: text,
    "wait-seconds": { ...text, default: "600" },
    help: { type: "boolean" },
  });
  if (values.help) return null;
  const kind = KINDS.find((known) => known === values.kind);
  if (kind === undefined) throw new UsageError(`--kind must be one of ${KINDS.join(", ")}`);
  const isWindows = os === "windows";
  if (isWindows && kind === "self-extracting") {
    throw new UsageError("--kind self-extracting needs a POSIX shell, which Windows lacks");
  }
  const out = values.out === undefined ? join(root, "dist", "mpcomm") : resolve(values.out);
  return {
    kind: isWindows || kind === "compiled" ? "compiled" : "self-extracting",
    entry: values.entry === undefined ? MAIN : resolve(values.entry),
    out: isWindows && !/\.exe$/i.test(out) ? `${out}.exe` : out,
    waitMs: waitMillis(values["wait-seconds"]),
  };
}

/** Makes the executable and returns one line about it. */
async function make(job: Job): Promise<string> {
  return await inWorkFolder(dirname(job.out), ".compile-", async (work) => {
    const product = join(work, Deno.build.os === "windows" ? "mpcomm.exe" : "mpcomm");
    const main = await bundleProgram(join(work, "program"), job.entry);
    if (job.kind === "compiled") await denoCompile(main, product, job.waitMs);
    else await makeSelfExtracting(dirname(main), product);
    await tryExecutable(product, job.entry === MAIN ? config.version : undefined);
    const { size } = await Deno.stat(product);
    await Deno.rename(product, job.out);
    return `${job.out}: ${job.kind}, ${(size / 1e6).toFixed(1)} MB`;
  });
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
  await Deno.chmod(product, 0o755);
}

/** Does what `args` ask, and returns the exit code. */
export async function compile(args: readonly string[]): Promise<number> {
  const job = parseJob(args);
  process.stdout.write(job === null ? HELP : `${await make(job)}\n`);
  return 0;
}

if (import.meta.main) process.exitCode = await runScript("compile", () => compile(Deno.args));
