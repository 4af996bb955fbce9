/**
 * Decides which files a graded program sees: its submission, the system and the toolchains.
 * `sockets/switch/mounts.ts` mounts them.
 */

import { existsSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { ownVariable } from "../../os/environment.ts";
import { tryToRead } from "../../os/open_files.ts";
import { isBelow, isVisible, type Sandbox } from "./sandbox.ts";
import { findToolchains, findUnpackedMpcomm } from "./toolchains.ts";

/** What the grader tells a submission's tester. All paths are absolute. */
export interface SandboxRequest {
  readonly visible: readonly string[];
  /** Only the visible paths and the PATH's toolchains below these remain visible. */
  readonly hidden: readonly string[];
  /** The paths that its line names, with their links. They make nothing visible. */
  readonly named: readonly string[];
}

/** A path without links, and the links that led to it, each with its target. */
interface Resolved {
  readonly path: string;
  readonly links: readonly (readonly [string, string])[];
}

const SYSTEM_FOLDERS = ["/usr", "/etc", "/bin", "/sbin", "/lib", "/lib64", "/nix/store"];

/** Followed by a number: a variable holds at most 128 KiB, so a request may need several. */
const REQUEST_VARIABLE = "MPCOMM_SANDBOX_";

/** The limit of path_resolution(7). */
const MAX_LINKS = 40;

export function encodeRequest(request: SandboxRequest): Record<string, string> {
  const parts = JSON.stringify(request).match(/.{1,30000}/gsu)!;
  return Object.fromEntries(parts.map((part, index) => [REQUEST_VARIABLE + index, part]));
}

/** Returns null unless this process tests a submission whose programs must be isolated. */
export function receivedRequest(): SandboxRequest | null {
  let text = "";
  for (let index = 0, part; (part = ownVariable(REQUEST_VARIABLE + index)); index++) text += part;
  return text === "" ? null : JSON.parse(text);
}

/** @param commands Those of the run. A student may have chosen them, or what their paths lead to. */
export function planSandbox(
  request: SandboxRequest,
  temporaryFolder: string,
  commands: readonly (readonly string[])[],
): Sandbox {
  const { visible, hidden } = request;
  const runFolder = Deno.realPathSync(temporaryFolder);
  const ownFolders = ["HOME", "TMPDIR", "XDG_CACHE_HOME"].map((name) => Deno.env.get(name) ?? "");
  const empty = ["/tmp", "/var/tmp", "/run", "/dev/shm", ...ownFolders].filter(isAbsolute)
    .map(followLinks).filter(({ path }) => path !== "/" && path !== "/dev/null");
  const emptyFolders = [...new Set(empty.map(({ path }) => path))].sort();
  const words = commands.flat().flatMap((word) => [word, ...word.split(/[\s"';:=]+/)]);
  const named = resolveExisting([...request.named, ...words.map((word) => resolve(word))]);
  // A link in a submission may lead to a classmate's files, or to any others.
  const classFolders = hidden.filter((path) => path !== "/" && !emptyFolders.includes(path));
  const programs = named.flatMap(({ path, links }) => [path, ...links.map(([link]) => link)])
    .filter((path) => !isBelow(path, classFolders));
  const toolchains = resolveExisting([...findToolchains(programs), ...findUnpackedMpcomm(words)])
    .filter(({ path, links }) => path !== "/" && !links.some(([link]) => isBelow(link, visible)));
  const system = resolveExisting(SYSTEM_FOLDERS);
  // Of two rules for one path, the later one counts.
  const rules = new Map<string, boolean>([
    ...toolchains.map(({ path }) => [path, true] as const),
    ...emptyFolders.map((path) => [path, false] as const),
    ...visible.map((path) => [path, true] as const),
    ...hidden.map((path) => [path, false] as const),
    [runFolder, false],
    ...system.map(({ path }) => [path, true] as const),
  ]);
  const view = { rules, runFolder };
  const reachable = [...system, ...toolchains, ...named].filter(({ path }) =>
    isVisible(view, path)
  );
  const links = new Map([...empty, ...reachable].flatMap(({ links }) => links));
  return { ...view, links, emptyFolders };
}

function resolveExisting(paths: readonly string[]): Resolved[] {
  return [...new Set(paths)].filter(existsSync).map(followLinks);
}

/** Like realpath(3), but the path needn't exist. */
function followLinks(absolutePath: string): Resolved {
  const links: [string, string][] = [];
  const names = absolutePath.split("/");
  let path = "/";
  while (names.length > 0) {
    const next = join(path, names.shift()!);
    const target = links.length < MAX_LINKS ? tryToRead(() => Deno.readLinkSync(next)) : null;
    if (target === null) {
      path = next;
      continue;
    }
    links.push([next, target]);
    names.unshift(...target.split("/"));
    if (isAbsolute(target)) path = "/";
  }
  return { path, links };
}
