/** The version and commit of this build. */

import config from "../../deno.json" with { type: "json" };

/** The version in deno.json, such as `0.2.0`. */
export const VERSION: string = config.version;

/**
 * `scripts/program_bundle.ts` replaces this placeholder with the commit's date and hash, or with ""
 * if they are unknown.
 */
const COMMIT_STAMP: string = "@MPCOMM_COMMIT@";

/** An ISO 8601 date followed by a space. */
const DATE_PATTERN = /^\d{4}-\d\d-\d\d(?= )/;

/**
 * The commit date, or "" if unknown. The build date isn't used, so that builds are reproducible.
 */
export const COMMIT_DATE: string = DATE_PATTERN.exec(COMMIT_STAMP)?.[0] ?? "";

const COMMIT = COMMIT_STAMP.replace(DATE_PATTERN, "").trimStart();

/** The version and commit for reports and logs, such as `0.2.0 (commit 0123456789ab)`. */
export const BUILD_DESCRIPTION: string = withNotes(VERSION, [describeCommit(COMMIT)]);

/**
 * The version and commit as one token, such as `0.2.0+0123456789ab`. It identifies the build in
 * which a seed reproduces its run.
 */
export const SEED_VERSION: string = [VERSION, COMMIT.startsWith("@") ? "source" : COMMIT]
  .filter((part) => part !== "").join("+").replaceAll(" ", "-");

/** Returns the output of `mpcomm --version`. */
export function versionLine(commit = COMMIT, denoVersion = Deno.version.deno): string {
  return withNotes(`mpcomm ${VERSION}`, [describeCommit(commit), `Deno ${denoVersion}`]);
}

function describeCommit(commit: string): string {
  return commit.startsWith("@") ? "from source" : commit && `commit ${commit}`;
}

/** Appends the non-empty notes in parentheses. */
function withNotes(text: string, notes: readonly string[]): string {
  const joined = notes.filter((note) => note !== "").join(", ");
  return joined === "" ? text : `${text} (${joined})`;
}
