/** Runs an executable that was just built. */

import { tmpdir } from "node:os";
import { dirname, resolve } from "node:path";
import { reason, runCommand } from "./command.ts";
import { inWorkFolder } from "./work_folder.ts";

const PREFIX = "mpcomm-try-";

/**
 * Runs `executable --version` with a new cache. It may choose between two places: the temporary folder,
 * which may be mounted noexec, and its own folder, which others may be allowed to write to.
 *
 * @param version What it must print, unless it is a program other than mpcomm.
 * @throws {Error} in one line, if it fails.
 */
export async function tryExecutable(executable: string, version?: string): Promise<void> {
  await inWorkFolder(tmpdir(), PREFIX, async (temporary) => {
    await inWorkFolder(dirname(resolve(executable)), PREFIX, async (beside) => {
      await checkVersion(executable, { XDG_CACHE_HOME: temporary, TMPDIR: beside }, version);
    });
  });
}

async function checkVersion(
  executable: string,
  env: Record<string, string>,
  version?: string,
): Promise<void> {
  const outcome = await runCommand(executable, ["--version"], { env })
    .catch((error: Error) => ({ success: false, stdout: "", stderr: error.message }));
  if (!outcome.success) throw new Error(`The executable doesn't run: ${reason(outcome.stderr)}`);
  if (version !== undefined && !outcome.stdout.startsWith(`mpcomm ${version}`)) {
    throw new Error(`The executable prints ${JSON.stringify(outcome.stdout)} as its version`);
  }
}
