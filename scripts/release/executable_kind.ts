/** What an executable is for, from its first bytes. */

/** Format and machine; macOS on arm64 runs only signed executables. */
export type ExecutableKind = "ELF x86_64" | "ELF arm64" | "Mach-O x86_64" | "Mach-O arm64, signed";

/** The first four bytes, read as a little-endian number. */
const ELF = 0x464c457f;
const MACH_O_64 = 0xfeedfacf;

const ELF_MACHINES: Readonly<Record<number, string>> = { 62: "x86_64", 183: "arm64" };
const MACH_O_MACHINES: Readonly<Record<number, string>> = {
  0x01000007: "x86_64",
  0x0100000c: "arm64",
};

/** Where a 64-bit Mach-O file has its number of load commands, and the first of them. */
const COMMAND_COUNT = 16;
const FIRST_COMMAND = 32;

/** The load command that locates the signature. */
const CODE_SIGNATURE = 0x1d;

/**
 * Returns what `bytes` are: an {@linkcode ExecutableKind} for a release's platforms, or another
 * text that says what is wrong.
 */
export function executableKind(bytes: Uint8Array<ArrayBuffer>): string {
  if (bytes.length < FIRST_COMMAND) return "no executable";
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const magic = view.getUint32(0, true);
  if (magic === ELF) return `ELF ${ELF_MACHINES[view.getUint16(18, true)] ?? "of another machine"}`;
  if (magic !== MACH_O_64) return "no executable";
  const machine = MACH_O_MACHINES[view.getUint32(4, true)] ?? "of another machine";
  if (machine !== "arm64") return `Mach-O ${machine}`;
  return `Mach-O arm64, ${hasSignature(view) ? "signed" : "unsigned"}`;
}

/** Whether one of the load commands, each with its kind and length, names a signature. */
function hasSignature(view: DataView): boolean {
  let at = FIRST_COMMAND;
  for (let left = view.getUint32(COMMAND_COUNT, true); left > 0; left--) {
    if (at + 8 > view.byteLength) return false;
    if (view.getUint32(at, true) === CODE_SIGNATURE) return true;
    at += view.getUint32(at + 4, true);
  }
  return false;
}
