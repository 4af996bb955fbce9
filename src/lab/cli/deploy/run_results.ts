/** Stores the results of remote runs in local folders. */

import { startProgram } from "../../../os/subprocess.ts";
import { collect } from "../../host/child_output.ts";

/**
 * Creates the results folder of a run, renaming it into place once it is complete.
 *
 * @param write Writes the files into the given folder.
 * @returns The path of the folder.
 */
export async function saveResults(
  parent: string,
  id: string,
  write: (folder: string) => Promise<void>,
): Promise<string> {
  const folder = `${parent}/${id}`;
  const part = `${parent}/.${id}.${crypto.randomUUID()}`;
  await Deno.mkdir(part, { recursive: true });
  try {
    await write(part);
    await Deno.remove(folder, { recursive: true }).catch((error) => {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    });
    await Deno.rename(part, folder);
  } catch (error) {
    await Deno.remove(part, { recursive: true });
    // A concurrent fetch of the same results finished first.
    if ((error as NodeJS.ErrnoException).code !== "ENOTEMPTY") throw error;
  }
  return folder;
}

/**
 * Unpacks a tar archive.
 *
 * @throws {Error} with a one-line message, if the archive is incomplete or the disk is full.
 */
export async function unpack(archive: AsyncIterable<Uint8Array>, folder: string): Promise<void> {
  const tar = startProgram("tar", {
    args: ["-xof", "-"],
    cwd: folder,
    stdin: "piped",
    stdout: "null",
    stderr: "piped",
  });
  const stderr = collect(tar.stderr);
  const pipeError = await ReadableStream.from(archive).pipeTo(tar.stdin).then(() => null, (e) => e);
  if (!(await tar.status).success) throw new Error((await stderr).split("\n")[0]);
  if (pipeError !== null) throw pipeError;
}
