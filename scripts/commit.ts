/** Which commit the tree is at. */

import { type Outcome, runCommand } from "./command.ts";

/**
 * Describes the commit that the folder `root` is at: `0123456789ab`, or `0123456789ab with changes`
 * if tracked files differ from it.
 *
 * Returns an empty text without git, or if `root` isn't the top of a repository: the commit would
 * be another project's. `env` is for tests.
 */
export async function describeCommit(
  root: string,
  env: Record<string, string> = {},
): Promise<string> {
  const place = await git(root, "rev-parse --show-prefix --short=12 HEAD", env);
  const [prefix = "", commit = ""] = place.split("\n");
  if (prefix !== "" || !/^[0-9a-f]{12,}$/.test(commit)) return "";
  const changes = await git(
    root,
    "--no-optional-locks status --porcelain --untracked-files=no",
    env,
  );
  return changes === "" ? commit : `${commit} with changes`;
}

/**
 * The day of the commit that the folder `root` is at, in ISO 8601: that of its last change, in
 * local time there. Empty if there is no commit to describe.
 */
export async function commitDay(root: string, env: Record<string, string> = {}): Promise<string> {
  if (await describeCommit(root, env) === "") return "";
  const day = (await git(root, "show --no-patch --format=%cs HEAD", env)).trim();
  return /^\d{4}-\d\d-\d\d$/.test(day) ? day : "";
}

/** Git's output, or an empty text if it fails or is missing. */
async function git(
  root: string,
  words: string,
  env: Record<string, string>,
): Promise<string> {
  let outcome: Outcome;
  try {
    outcome = await runCommand("git", ["-C", root, ...words.split(" ")], { env });
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "";
    throw error;
  }
  return outcome.success ? outcome.stdout : "";
}
