/**
 * What goes with the executables: the licenses, and the man page, completions and playground as the
 * program itself writes them.
 */

import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { BUNDLE_FLAGS } from "../../src/os/self_command.ts";
import { runCommand } from "../command.ts";
import { licensesOfProgram } from "../program_bundle.ts";
import { inWorkFolder } from "../work_folder.ts";

/**
 * Each file, by path in the release, and how to get its text from the bundled program's main
 * module.
 */
export const DOCUMENTS: Readonly<Record<string, (main: string) => Promise<string>>> = {
  "LICENSE": () => Deno.readTextFile(new URL("../../LICENSE", import.meta.url)),
  "THIRD_PARTY_LICENSES": (main) => licensesOfProgram(dirname(main)),
  "mpcomm.1": (main) => printed(main, ["man"]),
  "completions/mpcomm.bash": (main) => printed(main, ["completion", "bash"]),
  "completions/_mpcomm": (main) => printed(main, ["completion", "zsh"]),
  "completions/mpcomm.fish": (main) => printed(main, ["completion", "fish"]),
  "playground.html": playgroundPage,
};

/**
 * Writes the document `path` below `folder`, for the bundled program with the main module `main`.
 * Throws an `Error` with a one-line message if that fails.
 */
export async function writeDocument(path: string, main: string, folder: string): Promise<void> {
  const text = await DOCUMENTS[path]!(main);
  const target = join(folder, path);
  await Deno.mkdir(dirname(target), { recursive: true });
  await Deno.writeTextFile(target, text);
}

async function playgroundPage(main: string): Promise<string> {
  return await inWorkFolder(tmpdir(), "mpcomm-playground-", async (folder) => {
    const file = join(folder, "playground.html");
    await printed(main, ["playground", "--out", file]);
    return await Deno.readTextFile(file);
  });
}

async function printed(main: string, words: readonly string[]): Promise<string> {
  const args = ["run", ...BUNDLE_FLAGS, main, ...words];
  const { success, stdout, stderr } = await runCommand(Deno.execPath(), args);
  if (!success || stdout === "") {
    throw new Error(`"mpcomm ${words.join(" ")}" failed: ${stderr.split("\n")[0]}`);
  }
  return stdout;
}
