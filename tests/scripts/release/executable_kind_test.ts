import assert from "node:assert/strict";
import { executableKind } from "../../../scripts/release/executable_kind.ts";
import { ioTest } from "../../permissions.ts";

/** The first bytes of a file: given 32-bit numbers by where they are. */
function bytes(numbers: Readonly<Record<number, number>>): Uint8Array<ArrayBuffer> {
  const view = new DataView(new ArrayBuffer(64));
  for (const [at, number] of Object.entries(numbers)) view.setUint32(Number(at), number, true);
  return new Uint8Array(view.buffer);
}

/** What begins a 64-bit Mach-O file for arm64. */
const MACH_O_ARM64 = { 0: 0xfeedfacf, 4: 0x0100000c };

Deno.test("format, machine and signature are read", () => {
  const cases: [Uint8Array<ArrayBuffer>, string][] = [
    [bytes({ 0: 0x464c457f, 18: 62 }), "ELF x86_64"],
    [bytes({ 0: 0x464c457f, 18: 183 }), "ELF arm64"],
    [bytes({ 0: 0x464c457f, 18: 40 }), "ELF of another machine"],
    [bytes({ 0: 0xfeedfacf, 4: 0x01000007 }), "Mach-O x86_64"],
    [bytes({ 0: 0xfeedfacf, 4: 0x01000012 }), "Mach-O of another machine"],
    [bytes({ ...MACH_O_ARM64, 16: 2, 32: 0x19, 36: 16, 48: 0x1d }), "Mach-O arm64, signed"],
    [bytes({ ...MACH_O_ARM64, 16: 2, 32: 0x19, 36: 16, 48: 0x1e }), "Mach-O arm64, unsigned"],
    [bytes({ ...MACH_O_ARM64, 16: 9, 32: 0x19, 36: 1000 }), "Mach-O arm64, unsigned"],
    [bytes({ 0: 0x21_2f_23 }), "no executable"],
    [new Uint8Array(3), "no executable"],
  ];
  for (const [file, kind] of cases) assert.equal(executableKind(file), kind);
});

ioTest("this Deno is for this machine", async () => {
  const machine = { x86_64: "x86_64", aarch64: "arm64" }[Deno.build.arch];
  const kind = executableKind(await Deno.readFile(Deno.execPath()));
  assert.ok(kind.startsWith(`${Deno.build.os === "linux" ? "ELF" : "Mach-O"} ${machine}`), kind);
});
