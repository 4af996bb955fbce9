/**
 * Proof from the local kernel that another process has exited. Unlike a refused connection, this
 * evidence can't come from a firewall, a NAT or a proxy.
 *
 * A running process sends its identity to its peers. The identity includes the scope in which its
 * PID is valid, and peers in the same scope can later query the kernel about the process. On Linux
 * the scope consists of the boot ID, the PID namespace and the time namespace, which shifts the
 * start times in /proc. On macOS the scope is the boot session, and on Windows the boot time and the
 * host name. Other systems provide no identity.
 */

import type { ProcessIdentity } from "../codec/process_identity.ts";
import { libc } from "./libc.ts";
import { tryToRead } from "./open_files.ts";
import { bootTime, creationTimeMs } from "./windows_processes.ts";

/** The index of `starttime` among the fields after the name: see proc_pid_stat(5). */
const START_TIME_FIELD = 19;

let cachedIdentity: ProcessIdentity | null | undefined;

/** This process's identity; null if the system doesn't provide one. */
export function ownIdentity(): ProcessIdentity | null {
  if (cachedIdentity !== undefined) return cachedIdentity;
  try {
    if (Deno.build.os === "windows") cachedIdentity = windowsIdentity();
    else cachedIdentity = Deno.build.os === "darwin" ? darwinIdentity() : linuxIdentity();
  } catch {
    cachedIdentity = null; // No /proc, or no permission.
  }
  return cachedIdentity;
}

/** Whether the local kernel proves that the process has exited. False if unknown. */
export function hasExited(identity: ProcessIdentity): boolean {
  return processState(identity) === "exited";
}

/**
 * Queries the local kernel about a process. A stopped process counts as running. So does a process
 * whose PID is in use but hidden in /proc.
 */
export function processState(identity: ProcessIdentity): "running" | "exited" | "unknown" {
  if (identity.scope !== ownIdentity()?.scope) return "unknown";
  if (Deno.build.os === "windows") {
    const createdAt = creationTimeMs(identity.pid);
    return createdAt === "hidden" || createdAt === identity.startTicks ? "running" : "exited";
  }
  try {
    Deno.kill(identity.pid, 0);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "exited";
    // Otherwise the process exists and belongs to another user.
  }
  if (identity.startTicks === 0) return "running";
  // A missing entry proves nothing: hidepid hides other users' processes.
  const stat = readStat(identity.pid);
  if (stat === null) return "running";
  return stat.isZombie || stat.startTicks !== identity.startTicks ? "exited" : "running";
}

/**
 * Returns the boot ID, which is the first word of a scope, or null if the system doesn't provide
 * one.
 */
export function ownBootId(): string | null {
  // Windows doesn't promise that its boot time is constant, so another one doesn't prove a reboot.
  if (Deno.build.os === "windows") return null;
  return ownIdentity()?.scope.split(" ")[0] ?? null;
}

/** Whether the process started on another machine, or on this one before it rebooted. */
export function isFromOtherBoot({ scope }: ProcessIdentity): boolean {
  const bootId = ownBootId();
  return bootId !== null && scope.split(" ")[0] !== bootId;
}

function linuxIdentity(): ProcessIdentity {
  const bootId = Deno.readTextFileSync("/proc/sys/kernel/random/boot_id").trim();
  if (bootId === "") throw new Error("The boot ID is hidden");
  const scope = [bootId, Deno.readLinkSync("/proc/self/ns/pid"), timeNamespace()].join(" ");
  // Several PIDs on the NSpid line mean that /proc belongs to an outer PID namespace, where our
  // PIDs refer to other processes.
  const isProcInOwnNamespace = /^NSpid:\s+\d+$/m.test(Deno.readTextFileSync("/proc/self/status"));
  const startTicks = isProcInOwnNamespace ? readStat(Deno.pid)?.startTicks ?? 0 : 0;
  return { scope: isProcInOwnNamespace ? scope : `${scope} outer`, pid: Deno.pid, startTicks };
}

function timeNamespace(): string {
  try {
    return Deno.readLinkSync("/proc/self/ns/time");
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "time:none"; // Before Linux 5.6.
    throw error;
  }
}

/**
 * Returns the identity on macOS. It has no start time, so a process whose PID has been reused
 * counts as running, which errs on the safe side.
 */
function darwinIdentity(): ProcessIdentity | null {
  const name = new TextEncoder().encode("kern.bootsessionuuid\0");
  const value = new Uint8Array(64);
  const size = new BigUint64Array([BigInt(value.length)]);
  if (libc("sysctlbyname")(name, value, size, null, 0n) !== 0) return null;
  const bootId = /^[0-9A-F-]{36}/i.exec(new TextDecoder().decode(value));
  return bootId === null ? null : { scope: bootId[0], pid: Deno.pid, startTicks: 0 };
}

/** The host name separates containers, which share the boot time but don't see each other. */
function windowsIdentity(): ProcessIdentity | null {
  const bootedAt = bootTime();
  const startTicks = creationTimeMs(Deno.pid);
  if (bootedAt === null || typeof startTicks !== "number") return null;
  return { scope: `${bootedAt} ${Deno.hostname().slice(0, 64)}`, pid: Deno.pid, startTicks };
}

/** Null if /proc doesn't show the process. */
function readStat(pid: number): { isZombie: boolean; startTicks: number } | null {
  const stat = tryToRead(() => Deno.readTextFileSync(`/proc/${pid}/stat`));
  if (stat === null) return null;
  // The process name before these fields may contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const startTicks = Number(fields[START_TIME_FIELD]);
  if (!Number.isSafeInteger(startTicks)) return null;
  return { isZombie: fields[0] === "Z" || fields[0] === "X", startTicks };
}
