/** The bundled program of `dist/mpcomm`, for tests that would otherwise bundle it again. */

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { MAIN_MODULE } from "../../scripts/packed_program.ts";
import { buildIfStale } from "../cli/mpcomm.ts";
import { contentOf, takeApart } from "./self_extracted.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

/** Writes its modules into the new folder `target`, and returns the path of the main one. */
export function unpackBuiltProgram(target: string): string {
  const { program } = takeApart(Deno.readFileSync(buildIfStale(ROOT)));
  const [, modules] = /^const MODULES = (.*?);\n/s.exec(contentOf(program).toString())!;
  Deno.mkdirSync(target);
  for (const [name, text] of JSON.parse(modules)) Deno.writeTextFileSync(join(target, name), text);
  return join(target, MAIN_MODULE);
}
