/** What a virtual network needs from the machine, and the advice if something is missing. */

import { isAbsolute } from "node:path";
import { CommandError, DEFAULT_PATH, findCommand } from "../../../os/find_command.ts";
import { tryToRead } from "../../../os/open_files.ts";

/** Paths of executables. A program's own PATH may not contain them. */
export interface NetworkTools {
  readonly unshare: string;
  readonly nsenter: string;
}

/** Returns a file's trimmed text, or null if it can't be read. */
type ReadSetting = (path: string) => string | null;

/** The kernel settings that forbid user namespaces. */
const RESTRICTIONS = [
  { name: "user.max_user_namespaces", forbidding: "0", allowing: "10000" },
  { name: "kernel.unprivileged_userns_clone", forbidding: "0", allowing: "1" },
  // Ubuntu 24.04 allows the namespace, but denies the use of capabilities in it.
  { name: "kernel.apparmor_restrict_unprivileged_userns", forbidding: "1", allowing: "0" },
] as const;

const KNOWN_CAUSES = [
  { pattern: /unrecognized option/, advice: "install util-linux 2.35 or later" },
  { pattern: /veth.*not supported/, advice: "run sudo modprobe veth" },
  { pattern: /not implemented/, advice: "it needs Linux 5.12 or later (in WSL, run wsl --update)" },
  { pattern: /Too many open files/, advice: "raise the limit with ulimit -n" },
  { pattern: /No such file.*\/etc\/hosts/, advice: "run sudo touch /etc/hosts" },
] as const;

/** Docker's default profiles forbid user namespaces, mounts and a new /proc. */
const DOCKER_OPTIONS = "--security-opt seccomp=unconfined --security-opt apparmor=unconfined " +
  "--security-opt systempaths=unconfined (untested), or else --privileged";

const CONTAINER_MARKERS = ["/.dockerenv", "/run/.containerenv"];

/** @throws {Error} with one line of advice, on another system or if a tool is missing. */
export async function findNetworkTools(
  os: string = Deno.build.os,
  searchPath?: string,
): Promise<NetworkTools> {
  if (os === "windows") throw unsupported("it needs Linux", "run mpcomm in WSL 2 (wsl --install)");
  if (os !== "linux") {
    throw unsupported("it needs Linux", `use a virtual machine, or docker run ${DOCKER_OPTIONS}`);
  }
  return {
    unshare: await findTool("unshare", searchPath),
    nsenter: await findTool("nsenter", searchPath),
  };
}

/** Returns the error for a step of the set-up that failed, with one line of advice. */
export function setUpError(cause: string, read: ReadSetting = readSetting): Error {
  return unsupported(cause, adviseOn(cause, read));
}

function adviseOn(cause: string, read: ReadSetting): string {
  // WSL 2 has "microsoft" in lower case.
  if (read("/proc/sys/kernel/osrelease")?.endsWith("-Microsoft")) {
    return "convert this WSL 1 distribution with wsl --set-version NAME 2";
  }
  const known = KNOWN_CAUSES.find(({ pattern }) => pattern.test(cause));
  if (known !== undefined) return known.advice;
  const remedies = RESTRICTIONS
    .filter(({ name, forbidding }) => read(`/proc/sys/${name.replace(".", "/")}`) === forbidding)
    .map(({ name, allowing }) => `run sudo sysctl -w ${name}=${allowing}`);
  const isDenied = /not permitted|denied|read-only/i.test(cause);
  if (isDenied && CONTAINER_MARKERS.some((path) => read(path) !== null)) {
    const outside = remedies.map((remedy) => `${remedy} outside it`);
    return [`start this container with ${DOCKER_OPTIONS}`, ...outside].join(", and ");
  }
  if (remedies.length > 0) return remedies.join(", and ");
  if (/No space left/.test(cause)) return "raise the limits in /proc/sys/user/max_*_namespaces";
  return "it needs a Linux that allows unprivileged user namespaces";
}

/** Ignores relative folders of the PATH, because the current folder may be a student's. */
async function findTool(
  name: string,
  searchPath = Deno.env.get("PATH") ?? DEFAULT_PATH,
): Promise<string> {
  try {
    return await findCommand(
      name,
      searchPath.split(":").filter(isAbsolute).join(":") || DEFAULT_PATH,
    );
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw unsupported(`${name} isn't on the PATH`, "install util-linux");
  }
}

function unsupported(cause: string, advice: string): Error {
  return new Error(`Cannot create a private network (${cause}): ${advice}`);
}

function readSetting(path: string): string | null {
  return tryToRead(() => Deno.readTextFileSync(path).trim());
}
