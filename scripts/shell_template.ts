/** The shell scripts that start the bundled program, with `@PLACEHOLDERS@` in them. */

import { CERTIFICATE_VARIABLES, RUNTIME_VARIABLES } from "../src/os/runtime_variables.ts";
import { CHECK_FOLDER_SCRIPT } from "../src/os/secure_folder.ts";

/** Reads the template `name`, with what all of them share in its place. */
export async function readTemplate(name: string): Promise<string> {
  const start = await readStart();
  return (await readScript(name)).replace("@START@\n", () => start);
}

/** Reads what all templates share. */
export async function readStart(): Promise<string> {
  return fill(await readScript("start.sh"), {
    SECURE_FOLDER: CHECK_FOLDER_SCRIPT,
    RUNTIME_VARIABLES: RUNTIME_VARIABLES.join(" | "),
    CERTIFICATE_VARIABLES: CERTIFICATE_VARIABLES.join(" | "),
  });
}

/** An editor on Windows may have saved the script with CRLF, which no shell accepts. */
async function readScript(name: string): Promise<string> {
  return (await Deno.readTextFile(new URL(name, import.meta.url))).replaceAll("\r\n", "\n");
}

/** Fills in all placeholders. Throws a `TypeError` if there is no value for one. */
export function fill(template: string, values: Record<string, string | number>): string {
  return template.replaceAll(/@([A-Z_]+)@/g, (_, name: string) => {
    const value = values[name];
    if (value === undefined) throw new TypeError(`No value for @${name}@ in the shell script`);
    return String(value);
  });
}

/** Throws a `TypeError` if the shell would change a word; no one needs such words here. */
export function assertPlainWord(word: string): void {
  if (!/^[\w=,.:\/-]+$/.test(word)) {
    throw new TypeError(`Not a plain word for the shell head: ${JSON.stringify(word)}`);
  }
}
