/** The files with which `CopyDetector` marks a data directory. */

import { lstatSync } from "node:fs";
import { join } from "node:path";
import { renameFile, syncFolderSync, writeDurably } from "../../../os/durable_file.ts";
import type { SentinelFolder } from "../../protocol/durable/copy_detector.ts";

export function openSentinelFolder(folder: string): SentinelFolder {
  const pathOf = (name: string) => join(folder, name);
  return {
    listFiles: () =>
      [...Deno.readDirSync(folder)].filter(({ isFile }) => isFile).map(({ name }) => name),
    has: (name) => lstatSync(pathOf(name), { throwIfNoEntry: false }) !== undefined,
    hasContent: (name, text) => hasContent(pathOf(name), text),
    identify: (name) => identifyFile(pathOf(name)),
    write: (name, text) => writeDurably(pathOf(name), text),
    rename: (from, to) => renameFile(pathOf(from), pathOf(to)),
    remove: (name) => Deno.removeSync(pathOf(name)),
    sync: () => syncFolderSync(folder),
  };
}

/** Device numbers change between boots, so they aren't part of a file's identity. */
function identifyFile(path: string): string {
  try {
    const { ino, birthtime } = Deno.statSync(path);
    return `${ino}:${birthtime?.getTime() ?? ""}`;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "";
    throw error;
  }
}

function hasContent(path: string, text: string): boolean {
  return Deno.statSync(path).size === text.length && Deno.readTextFileSync(path) === text;
}
