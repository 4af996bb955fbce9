/**
 * Builds the executables that are compared, each with its own `deno task compile`. Builds of
 * commits are kept in `dist/commits`.
 */

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { UsageError } from "../../scripts/command_line.ts";
import { missing } from "../peers/measurement.ts";
import { CommandError, type Workspace } from "./workspace.ts";

/** The commit of the last release. */
export const LAST_RELEASE = "7c652b424";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** A build may have to download its dependencies. */
const TIMEOUT = { timeoutMs: 300_000 };

/** An executable, ready to be measured. */
export interface Build {
  /** "today", or a short commit ID. */
  readonly name: string;
  readonly executable: string;
}

/**
 * Returns the short ID of the commit that a git revision names.
 *
 * @throws {UsageError} if there is no such commit. The message says how to fetch the history.
 */
export async function resolveCommit(workspace: Workspace, revision: string): Promise<string> {
  const args = ["rev-parse", "--verify", "--short=8", "--end-of-options", `${revision}^{commit}`];
  try {
    return (await workspace.run("git", ["-C", ROOT, ...args], TIMEOUT)).trim();
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) {
      throw new UsageError(`building ${revision} needs git, which isn't installed`);
    }
    if (!(error instanceof CommandError)) throw error;
    throw new UsageError(
      `${revision} is not a commit of this repository (${error.message}). In a shallow clone, ` +
        `run "git fetch --unshallow". Instead of a copy without history, use "git clone".`,
    );
  }
}

/** Builds the working tree, uncommitted changes included. */
export function buildWorkingTree(workspace: Workspace): Promise<Build> {
  return compile(workspace, "today", ROOT, join(workspace.folder, "today"));
}

/** Builds a commit from an exported copy, unless this version of Deno has built it before. */
export async function buildCommit(workspace: Workspace, commit: string): Promise<Build> {
  const folder = join(ROOT, "dist", "commits", `${commit}-deno-${Deno.version.deno}`);
  const executable = join(folder, "start");
  if ((await missing([], [executable])).length === 0) {
    return await unpack(workspace, commit, executable);
  }
  await resolveCommit(workspace, commit);
  const source = join(workspace.folder, commit);
  const archive = `${source}.tar`;
  await Deno.mkdir(source);
  await workspace.run("git", ["-C", ROOT, "archive", "--output", archive, commit], TIMEOUT);
  await workspace.run("tar", ["-xf", archive, "-C", source], TIMEOUT);
  return await compile(workspace, commit, source, folder);
}

/** Whether a build knows a subcommand, such as "simulate order". */
export async function hasCommand(
  workspace: Workspace,
  build: Build,
  command: string,
): Promise<boolean> {
  try {
    await workspace.run(build.executable, [...command.split(" "), "--help"], TIMEOUT);
    return true;
  } catch (error) {
    if (error instanceof CommandError && error.code === 2) return false;
    throw error;
  }
}

async function compile(
  workspace: Workspace,
  name: string,
  source: string,
  folder: string,
): Promise<Build> {
  const product = join(folder, "mpcomm");
  const executable = join(folder, "start");
  // This kind contains the Deno that is running, so both builds get the same runtime, offline too.
  const task = ["task", "--quiet", "compile", "--kind", "self-extracting", "--out", product];
  try {
    await workspace.run(Deno.execPath(), task, { ...TIMEOUT, cwd: source });
    await Deno.writeTextFile(executable, START_SCRIPT, { mode: 0o755 });
  } catch (error) {
    throw new Error(`building ${name} failed: ${(error as Error).message}`);
  }
  return await unpack(workspace, name, executable);
}

/** Starts an executable once, because the first start unpacks it. */
export async function unpack(
  workspace: Workspace,
  name: string,
  executable: string,
): Promise<Build> {
  await workspace.run(executable, ["--version"], TIMEOUT);
  return { name, executable };
}

/** Starts the executable beside it with a cache of its own, so that the user's cache stays clean. */
const START_SCRIPT = `#!/bin/sh
export XDG_CACHE_HOME="\${0%/*}/cache"
exec "\${0%/*}/mpcomm" "$@"
`;
