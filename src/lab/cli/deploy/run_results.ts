/**
 * Folders with the results of runs on other machines.
 *
 * @module
 */

import { collect } from "../../host/child_output.ts";
import { startProgram } from "../../../core/host/subprocess.ts";

/**
 * Creates the folder for the results of a run. It gets its final name when it is complete.
 *
 * @param write Writes the files into the folder that it is given.
 * @returns The path of the folder.
 */
export async function keepResults(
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
    // Somebody else is fetching the same results, and was quicker.
    if ((error as NodeJS.ErrnoException).code !== "ENOTEMPTY") throw error;
  }
  return folder;
}

/**
 * Unpacks a tar archive.
 *
 * @throws {Error} with a message of one line, if the archive is incomplete or the disk is full.
 */
export async function unpack(archive: AsyncIterable<Uint8Array>, folder: string): Promise<void> {
  const tar = startProgram("tar", {
    args: ["-xof", "-"],
    cwd: folder,
    stdin: "piped",
    stdout: "null",
    stderr: "piped",
  });
  const complaints = collect(tar.stderr);
  const broken = await ReadableStream.from(archive).pipeTo(tar.stdin).then(() => null, (e) => e);
  if (!(await tar.status).success) throw new Error((await complaints).split("\n")[0]);
  if (broken !== null) throw broken;
}
