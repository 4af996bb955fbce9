/**
 * Tests that need what not every system has. Elsewhere they are ignored, and their names say why:
 *
 * ```ts ignore
 * testWith("POSIX signals")("a stopped member is left out", async () => {});
 * ```
 */

import { HAS_PERMISSIONS, ioTest } from "./permissions.ts";

const isPosix = () => Deno.build.os !== "windows";

const REQUIREMENTS = {
  /** Also process groups. On Windows, any signal to another process kills it. */
  "POSIX signals": isPosix,
  /** Modes, symbolic links, FIFOs, /dev, any character in a name, and replacing an open file. */
  "POSIX files": isPosix,
  "a POSIX shell": isPosix,
  /** A socket on `[::]` also serves IPv4. */
  "dual-stack sockets": isPosix,
  "Unix sockets": isPosix,
  /** The test runs a command of `UNSUPPORTED_ON_WINDOWS`. */
  "a Unix-only command": isPosix,
  /** /proc, /dev/full, GNU's tools, or a loopback address other than 127.0.0.1. */
  "Linux": () => Deno.build.os === "linux",
  /** From util-linux's `script`. That of BSD has no such option. */
  "a pseudo-terminal": () => canRun("script", "--version"),
  /** Four to seven at once. On Windows each takes two of Deno's threads, of which a core has four. */
  "threads for many processes": () => isPosix() || navigator.hardwareConcurrency >= 4,
  "Linux with ps": () => Deno.build.os === "linux" && canRun("ps", "--version"),
  /** In which this user may mount, as `test sockets` does. */
  "user namespaces": () =>
    canRun("unshare", "--map-current-user", "--net", "--pid", "--fork", "--mount-proc", "true"),
  "root": () => Deno.uid() === 0,
};

export type Requirement = keyof typeof REQUIREMENTS;

/** Whether this system meets the requirement. */
export function has(requirement: Requirement): boolean {
  return HAS_PERMISSIONS && REQUIREMENTS[requirement]();
}

/** `ioTest` for a test with a requirement: one of those above, or one that the caller has checked. */
export function testWith(requirement: Requirement): Deno.DenoTest;
export function testWith(requirement: string, isMet: boolean): Deno.DenoTest;
export function testWith(requirement: string, isMet = has(requirement as Requirement)) {
  if (isMet || !HAS_PERMISSIONS) return ioTest;
  return (test: string | Deno.TestDefinition) => {
    const name = typeof test === "string" ? test : test.name;
    Deno.test.ignore(`${name} (skipped: it needs ${requirement})`, () => {});
  };
}

/** Whether this command is installed, and succeeds. */
export function canRun(command: string, ...args: string[]): boolean {
  if (!HAS_PERMISSIONS) return false;
  try {
    return new Deno.Command(command, { args, stdin: "null" }).outputSync().success;
  } catch {
    return false;
  }
}
