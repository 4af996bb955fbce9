/**
 * The platforms of a release, and the Deno of each.
 *
 * `runtimes.json` pins each Deno by SHA-512: the newest one available for the platform, up to the
 * tested version. To change a pin, enter the version and the output of `npm view PACKAGE@VERSION
 * dist.integrity`.
 */

import type { ExecutableKind } from "./executable_kind.ts";
import type { PinnedPackage } from "./npm_package.ts";
import runtimes from "./runtimes.json" with { type: "json" };

/** A platform that has a self-extracting executable. */
export interface Platform {
  /** Its name on the command line. */
  readonly name: string;
  /** The executable's file in the release. */
  readonly executable: string;
  /** What `uname -sm` says there. */
  readonly system: string;
  /** Its name in Deno. */
  readonly target: string;
  /** Its executables' kind. */
  readonly kind: ExecutableKind;
  /** The package that holds its Deno. */
  readonly runtime: PinnedPackage;
}

/** All of them. */
export const PLATFORMS: readonly Platform[] = [
  {
    name: "linux-x86_64",
    executable: "mpcomm-linux-x86_64",
    system: "Linux x86_64",
    target: "x86_64-unknown-linux-gnu",
    kind: "ELF x86_64",
    runtime: runtimes["linux-x86_64"],
  },
  {
    name: "linux-arm64",
    executable: "mpcomm-linux-arm64",
    system: "Linux aarch64",
    target: "aarch64-unknown-linux-gnu",
    kind: "ELF arm64",
    runtime: runtimes["linux-arm64"],
  },
  {
    name: "macos-x86_64",
    executable: "mpcomm-macos-x86_64",
    system: "Darwin x86_64",
    target: "x86_64-apple-darwin",
    kind: "Mach-O x86_64",
    runtime: runtimes["macos-x86_64"],
  },
  {
    name: "macos-arm64",
    executable: "mpcomm-macos-arm64",
    system: "Darwin arm64",
    target: "aarch64-apple-darwin",
    kind: "Mach-O arm64, signed",
    runtime: runtimes["macos-arm64"],
  },
];

/** The platform whose executable only `deno compile` can make, since it has no shell. */
export const WINDOWS = {
  name: "windows-x86_64",
  executable: "mpcomm-windows-x86_64.exe",
  /** Its name in Deno. */
  target: "x86_64-pc-windows-msvc",
};

/** The executables that a release may have. */
export const EXECUTABLES: readonly string[] = [...PLATFORMS, WINDOWS]
  .map(({ executable }) => executable);
