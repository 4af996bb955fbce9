/** The files that the programs of a graded run see. All paths are absolute, and have no links. */

import { dirname } from "node:path";

export interface FileView {
  /** Whether each of these paths is visible. The nearest rule decides for all others. */
  readonly rules: ReadonlyMap<string, boolean>;
  /** The run's temporary folder. It is mounted separately, since programs write to it. */
  readonly runFolder: string;
}

export interface Sandbox extends FileView {
  /** The symbolic links on the way to visible files, with their targets. */
  readonly links: ReadonlyMap<string, string>;
  /** Writable folders that start with nothing but the visible files. Parents come first. */
  readonly emptyFolders: readonly string[];
}

export function isVisible({ rules, runFolder }: FileView, path: string): boolean {
  // The folders of other runs come and go, so they have no rules.
  if (path.startsWith(`${dirname(runFolder)}/mpcomm-nodes-`)) return false;
  return rules.get(ancestry(path).find((each) => rules.has(each)) ?? "") ?? false;
}

/** Returns a path and all folders above it, the nearest first. */
export function ancestry(path: string): string[] {
  return path === "/" ? [path] : [path, ...ancestry(dirname(path))];
}

/** Whether a path is one of the others, or inside one. */
export function isBelow(path: string, folders: readonly string[]): boolean {
  return ancestry(path).some((each) => folders.includes(each));
}

/** Whether a path is visible, or is on the way to a visible one. */
export function isListed(sandbox: Sandbox, path: string): boolean {
  return isVisible(sandbox, path) || sandbox.links.has(path) ||
    sandbox.rules.entries().some(([each, isShown]) => isShown && each.startsWith(`${path}/`));
}
