/**
 * Makes a release, `dist/release/`: an executable for each platform, their checksums, the licenses,
 * the man page, the completions and the playground.
 *
 * The executables are self-extracting, each with its platform's Deno, from that platform's npm
 * package; the one for Windows is made by `deno compile`. Anything that can't be made is named,
 * the rest is made, and the exit code is 1.
 *
 * ```sh
 * deno task release --help
 * ```
 */

import { resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { readOptions, runScript, UsageError, waitMillis } from "./command_line.ts";
import { makeRelease, type ReleaseJob } from "./release/make_release.ts";
import { PLATFORMS, WINDOWS } from "./release/platforms.ts";

const NAMES: readonly string[] = [...PLATFORMS, WINDOWS].map(({ name }) => name);

const HELP = `Makes a release: an executable for each platform, checksums, man page, completions
and playground.html.

  --platform NAME        only this one; may be repeated: ${NAMES[0]},
                         ${NAMES.slice(1, 4).join(", ")}, ${NAMES[4]} (all)
  --out DIR              the folder (dist/release)
  --wait-seconds NUMBER  how long deno compile may take for Windows, its download included (600)
`;

/** Returns the job that the command line describes, or `null` if it asks for help. */
function parseJob(args: readonly string[]): ReleaseJob | null {
  const text = { type: "string" } as const;
  const values = readOptions(args, {
    platform: { ...text, multiple: true },
    out: text,
    "wait-seconds": { ...text, default: "600" },
    help: { type: "boolean" },
  });
  if (values.help) return null;
  const unknown = values.platform?.find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw new UsageError(`--platform must be one of ${NAMES.join(", ")}`);
  return {
    platforms: values.platform ?? NAMES,
    out: resolve(values.out ?? fileURLToPath(new URL("../dist/release", import.meta.url))),
    waitMs: waitMillis(values["wait-seconds"]),
  };
}

/**
 * Does what `args` ask, and returns the exit code. `program` is the program's main module, if
 * already bundled.
 */
export async function release(args: readonly string[], program?: string): Promise<number> {
  const job = parseJob(args);
  if (job !== null) return await makeRelease(job, program) === 0 ? 0 : 1;
  process.stdout.write(HELP);
  return 0;
}

if (import.meta.main) process.exitCode = await runScript("release", () => release(Deno.args));
