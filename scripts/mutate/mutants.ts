/** Lists the mutants of source files. */

import { join } from "node:path";
import { reason, runCommand } from "../command.ts";
import { type Edit, type Kind, KINDS } from "./mutants_plugin.ts";

/** A source file with one change. */
export interface Mutant {
  /** Counts from 1 over all files and kinds, so it is the same as long as the files are. */
  readonly number: number;
  readonly file: string;
  readonly line: number;
  readonly kind: Kind;
  /** The code that is changed, on one line. */
  readonly code: string;
  /** The whole file, changed. */
  readonly text: string;
}

/** The mutants of `files`, which are relative to `copy`. Writes a lint configuration there. */
export async function findMutants(copy: string, files: readonly string[]): Promise<Mutant[]> {
  const config = join(copy, "mutants.json");
  const plugins = [import.meta.resolve("./mutants_plugin.ts")];
  await Deno.writeTextFile(config, JSON.stringify({ lint: { plugins, rules: { tags: [] } } }));
  const mutants: Mutant[] = [];
  for (const file of files) {
    const text = await Deno.readTextFile(join(copy, file));
    for (const { kind, start, end } of await findEdits(copy, config, file)) {
      const code = text.slice(start, end);
      mutants.push({
        number: mutants.length + 1,
        file,
        line: text.slice(0, start).split("\n").length,
        kind,
        code: code.replaceAll(/\s+/g, " "),
        text: text.slice(0, start) + replacement(kind, code) + text.slice(end),
      });
    }
  }
  return mutants;
}

async function findEdits(cwd: string, config: string, file: string): Promise<Edit[]> {
  const args = ["lint", "--json", "--config", config, file];
  const { stdout, stderr } = await runCommand(Deno.execPath(), args, { cwd });
  if (stdout === "") throw new Error(`can't parse ${file}: ${reason(stderr)}`);
  const { diagnostics, errors }: {
    diagnostics: { code: string; message: string }[];
    errors: { message: string }[];
  } = JSON.parse(stdout);
  if (errors.length > 0) throw new Error(`can't parse ${file}: ${reason(errors[0]!.message)}`);
  return diagnostics
    .filter(({ code }) => code === "mutate/mutants")
    .map(({ message }): Edit => JSON.parse(message))
    .sort((a, b) =>
      a.start - b.start || b.end - a.end || KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind)
    );
}

function replacement(kind: Kind, code: string): string {
  if (kind === "negate") return `!(${code})`;
  return kind === "statement" ? "{}" : kind;
}
