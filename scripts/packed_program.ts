/** The program's modules as one part of a self-extracting file: a script that writes them. */

import { join } from "node:path";
import { pack, type PackedPart } from "./packed_part.ts";

/** The main module's name. It is unpacked last. */
export const MAIN_MODULE = "mpcomm.js";

/** A program in a self-extracting file. */
export interface PackedProgram extends PackedPart {
  /** Its number of modules. */
  readonly moduleCount: number;
}

/** Packs all modules of `folder`. */
export async function packProgram(folder: string): Promise<PackedProgram> {
  const names = (await Array.fromAsync(Deno.readDir(folder), ({ name }) => name))
    .filter((name) => name !== MAIN_MODULE).sort();
  const modules = await Promise.all(
    [...names, MAIN_MODULE].map(async (
      name,
    ) => [name, await Deno.readTextFile(join(folder, name))]),
  );
  const unpack = await Deno.readTextFile(new URL("unpack.js", import.meta.url));
  const script = `const MODULES = ${JSON.stringify(modules)};\n${unpack}`;
  return { ...await pack(new TextEncoder().encode(script)), moduleCount: modules.length };
}
