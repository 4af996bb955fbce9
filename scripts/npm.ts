/**
 * Makes what `package.json` gives to others, in `dist/npm`: the program, the command that starts it,
 * and the module `mpcomm`.
 *
 * npm runs this as `prepare`, before it packs the package.
 *
 * ```text
 * mpcomm                the command, npm.sh
 * program/              the program's modules
 * group.js, group.d.ts  what `import "mpcomm"` means: src/member/client/group.ts, and its types
 * LICENSES              those of the packages in the program
 * ```
 *
 * The command is a shell script that `exec`s Deno. A JavaScript launcher would work in any Windows
 * shell, but doubles the start-up time and intercepts signals.
 *
 * Deno reads `package.json` too. A `deno` entry in `dependencies` would replace the Deno that runs
 * the tasks, so it is an optional dependency, which npm installs anyway. `nodeModulesDir` is `none`
 * in `deno.json`, or Deno would look for packages in `node_modules`.
 */

import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import config from "../deno.json" with { type: "json" };
import { BUNDLE_FLAGS } from "../src/os/self_command.ts";
import { bundle } from "./bundle.ts";
import { runScript } from "./command_line.ts";
import { describeCommit } from "./commit.ts";
import { bundleProgram, licensesOfProgram } from "./program_bundle.ts";
import { fill, readTemplate } from "./shell_template.ts";
import { inWorkFolder } from "./work_folder.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));

/** The module that other people's programs import. */
const LIBRARY = join(ROOT, "src", "member", "client", "group.ts");

/** Makes the files in the folder `target`, out of the sources of `commit`. */
async function makeFiles(target: string, commit: string): Promise<void> {
  const program = join(target, "program");
  await Promise.all([
    bundleProgram(program),
    bundle(LIBRARY, join(target, "group.js"), { types: true }),
  ]);
  await Deno.writeTextFile(join(target, "LICENSES"), await licensesOfProgram(program));
  const values = {
    VERSION: config.version,
    COMMIT: commit || "unknown",
    FLAGS: BUNDLE_FLAGS.join(" "),
  };
  const command = fill(await readTemplate("npm.sh"), values);
  await Deno.writeTextFile(join(target, "mpcomm"), command, { mode: 0o755 });
}

/** Whether the files in `target` were made out of exactly `commit`. */
async function areOf(commit: string, target: string): Promise<boolean> {
  const command = await Deno.readTextFile(join(target, "mpcomm")).catch(() => ""); // Or none are there.
  return /^[0-9a-f]+$/.test(commit) && command.includes(`commit ${commit}.`);
}

/** Makes them, and returns the exit code. */
async function main(): Promise<number> {
  const dist = join(ROOT, "dist");
  const target = join(dist, "npm");
  const commit = await describeCommit(ROOT);
  // For a git URL, npm runs `prepare` twice in the same clone.
  if (await areOf(commit, target)) return 0;
  await inWorkFolder(dist, ".npm-", async (work) => {
    const made = join(work, "npm");
    await Deno.mkdir(made);
    await makeFiles(made, commit);
    await Deno.remove(target, { recursive: true }).catch(() => {}); // Usually it isn't there.
    await Deno.rename(made, target);
  });
  return 0;
}

if (import.meta.main) process.exitCode = await runScript("npm", main);
