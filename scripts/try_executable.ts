/**
 * Runs an executable that was just built.
 *
 * @module
 */

import { tmpdir } from "node:os";
import { reason, runCommand } from "./command.ts";
import { inWorkFolder } from "./work_folder.ts";

/** Long enough to unpack on a busy machine. */
const LIMIT_MS = 120_000;

/**
 * Runs `executable --version` with a new cache in the temporary folder. It doesn't use the output
 * folder for that, which others may be allowed to write to.
 *
 * @param version What it must print, unless it is a program other than mpcomm.
 * @throws {Error} in one line, if it fails.
 */
export async function tryExecutable(executable: string, version?: string): Promise<void> {
  await inWorkFolder(tmpdir(), "mpcomm-try-", async (cache) => {
    const env = { XDG_CACHE_HOME: cache, TMPDIR: cache };
    const outcome = await runCommand(executable, ["--version"], { env, limitMs: LIMIT_MS })
      .catch((error: Error) => ({
        success: false,
        timedOut: false,
        stdout: "",
        stderr: error.message,
      }));
    if (!outcome.success) {
      const why = outcome.timedOut ? `not done after ${LIMIT_MS / 1000} s` : reason(outcome.stderr);
      throw new Error(`The executable doesn't run: ${why}`);
    }
    if (version !== undefined && !outcome.stdout.startsWith(`mpcomm ${version}`)) {
      throw new Error(`The executable prints ${JSON.stringify(outcome.stdout)} as its version`);
    }
  });
}
