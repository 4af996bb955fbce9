/** Builds the release file for Linux on arm64, and runs it under QEMU. */

import assert from "node:assert/strict";
import { release } from "../../scripts/release.ts";
import { effort } from "../effort.ts";
import { writeExecutable } from "../executable_file.ts";
import { canRun, testWith } from "../requirements.ts";
import { unpackBuiltProgram } from "../scripts/built_program.ts";
import { runHere } from "../scripts/run_here.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { checkDurableGroup, checkLab, Workspace } from "./smoke.ts";

const SYSROOT = "/usr/aarch64-linux-gnu";

/**
 * Has the kernel pass to QEMU every file whose ELF header names the machine AArch64, so that mpcomm
 * can start its children. The rule exists only in a private user namespace.
 */
const REGISTER_QEMU = String.raw`rules=/proc/sys/fs/binfmt_misc
mount -t binfmt_misc binfmt_misc $rules
printf ':aarch64:M:18:%s::%s:' '\xb7\x00' "$(command -v qemu-aarch64)" >$rules/register
export QEMU_LD_PREFIX=${SYSROOT} QEMU_CPU=cortex-a72
exec "$@"`;
const EMULATED = [
  "unshare",
  "--map-root-user",
  "--mount",
  "sh",
  "-ec",
  REGISTER_QEMU,
  "sh",
] as const;

const qemuTest = testWith(
  "qemu-user, libc6-arm64-cross, libgcc-s1-arm64-cross and the user namespaces of Linux 6.7",
  canRun(
    ...EMULATED,
    `${SYSROOT}/lib/ld-linux-aarch64.so.1`,
    "--list",
    `${SYSROOT}/lib/libgcc_s.so.1`,
  ),
);

qemuTest("under QEMU, the arm64 release file runs", async (t) => {
  using folder = new TemporaryFolder();
  writeExecutable(`${folder}/uname`, "#!/bin/sh\necho Linux aarch64\n"); // For the launcher's check.
  await using space = new Workspace([
    ...EMULATED,
    "env",
    `PATH=${folder}:${Deno.env.get("PATH")}`,
    `XDG_CACHE_HOME=${folder}/cache`,
    `${folder}/release/mpcomm-linux-arm64`,
  ]);
  const args = ["--platform", "linux-arm64", "--out", `${folder}/release`];
  const program = unpackBuiltProgram(`${folder}/program`);
  const { code, stdout, stderr } = await runHere("release", () => release(args, program));
  assert.equal(code, 0, stdout + stderr);
  await t.step("a lab", () => checkLab(space));
  // Each emulated start takes seconds of CPU time, so the campaign `large` runs this.
  if (effort(1) > 1) await t.step("a durable group", () => checkDurableGroup(space));
});
