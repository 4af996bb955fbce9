/**
 * Generates the Python and Go clients that are single files to copy, from the packages in `clients`.
 * It needs gofmt.
 *
 * ```sh
 * deno run -A scripts/single_file_clients.ts
 * ```
 */

import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";

const ROOT = new URL("../", import.meta.url);

export const PYTHON_FILE = new URL("examples/14_store/mpcomm.py", ROOT);
export const GO_FILE = new URL("examples/15_counter/mpcomm.go", ROOT);

/** Each comes after those that it imports. */
const PYTHON_MODULES = [
  "_errors",
  "_wire",
  "_state",
  "_json_values",
  "_checker",
  "_archive",
  "_calls",
  "_reads",
  "_group",
];
const PYTHON_IMPORT = /^(?:import \w+|from [\w.]+ import (?:\([^)]*\)|.*))\n/gm;
const PYTHON_DOCSTRING = /^"""([^]*?)\n?"""\n/;

const GO_IMPORTS = /^import \(([^)]*)\)\n/m;
/** A comment, a literal or an identifier. */
const GO_TOKEN = /\/\/.*|`[^`]*`|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\w+/g;

/** The released file imports these, so no program declares their names. */
const RELEASED_GO_IMPORTS = new Set(
  "atomic bufio bytes context errors exec fmt hex io json os regexp sha256 strings sync utf8"
    .split(" "),
);

function notice(source: string): string {
  return `Code generated from ${source} by scripts/single_file_clients.ts. DO NOT EDIT.`;
}

function read(path: string): string {
  return readFileSync(new URL(path, ROOT), "utf8");
}

export function pythonClient(): string {
  const sources = ["__init__", ...PYTHON_MODULES]
    .map((name) => read(`clients/python/src/mpcomm/${name}.py`));
  const imports = sources.flatMap((source) => source.match(PYTHON_IMPORT) ?? [])
    .filter((line) => !line.startsWith("from ."));
  const [init, ...modules] = sources.map((source) => source.replace(PYTHON_IMPORT, ""));
  // Sorting puts `from __future__` first.
  const head = init!.replace(PYTHON_DOCSTRING, `$&\n${[...new Set(imports)].sort().join("")}`);
  const bodies = modules.map((module) =>
    module.replace(PYTHON_DOCSTRING, (_, text: string) => `${text.replace(/^/gm, "# ")}\n`)
  );
  return `# ${notice("clients/python")}\n${[head, ...bodies].join("\n\n")}`
    .replace(/ +$/gm, "").replace(/\n{4,}/g, "\n\n\n");
}

/** The file shares `package main` with a program, so its private names and imports get a prefix. */
export function goClient(): string {
  const sources = readdirSync(new URL("clients/go", ROOT)).sort()
    .filter((name) => /(?<!_test)\.go$/.test(name))
    .map((name) => read(`clients/go/${name}`).split(GO_IMPORTS));
  const code = sources.map(([, , body]) => body).join("");
  const names = new Set(privateGoNames(code));
  const paths = new Set(sources.flatMap(([, block]) => block!.match(/[\w/]+/g)!));
  const imports = [...paths].map((path) => {
    const name = path.split("/").at(-1)!;
    if (RELEASED_GO_IMPORTS.has(name)) return `"${path}"`;
    names.add(name);
    return `${name} "${path}"`;
  });
  const input = [
    `// ${notice("clients/go")}`,
    "// A client of `mpcomm member` to copy into your program. Start reading at State and Join.",
    "package main",
    `import (\n${imports.join("\n")}\n)`,
    code,
  ].join("\n\n").replace(
    GO_TOKEN,
    (token) => names.has(token) ? `mpcomm${token[0]!.toUpperCase()}${token.slice(1)}` : token,
  );
  return execFileSync("gofmt", { input, encoding: "utf8" });
}

function privateGoNames(code: string): string[] {
  const single = code.match(/(?<=^(?:const|func|type|var) )[a-z]\w*/gm) ?? [];
  const groups = code.match(/^(?:const|type|var) \($[^]*?^\)/gm) ?? [];
  return [...single, ...groups.flatMap((group) => group.match(/(?<=^\t)[a-z]\w*/gm) ?? [])];
}

if (import.meta.main) {
  writeFileSync(PYTHON_FILE, pythonClient());
  writeFileSync(GO_FILE, goClient());
}
