/** A folder for the PATH, with an `mpcomm` in it that starts the program under test. */

import { mpcommWords } from "../../cli/mpcomm.ts";
import { writeExecutable } from "../../executable_file.ts";

/** A folder for the PATH, which is removed on disposal. */
export class ProgramFolder implements AsyncDisposable {
  /** Its absolute path. */
  readonly path: string;

  /** Creates the folder with an `mpcomm`, and a `deno` for running other programs. */
  static async create(): Promise<ProgramFolder> {
    const path = await Deno.makeTempDir({ prefix: "mpcomm-programs-" });
    const folder = new ProgramFolder(path);
    const words = mpcommWords().map(quoteForShell).join(" ");
    folder.add("mpcomm", `exec ${words} "$@"`);
    await Deno.symlink(Deno.execPath(), `${path}/deno`);
    return folder;
  }

  private constructor(path: string) {
    this.path = path;
  }

  /** Adds a program: a script of `sh`. */
  add(name: string, script: string): void {
    writeExecutable(`${this.path}/${name}`, `#!/bin/sh\n${script}\n`);
  }

  /** A PATH that starts with this folder. */
  get searchPath(): string {
    return `${this.path}:${Deno.env.get("PATH")}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.path, { recursive: true });
  }
}

/** Quotes a word for `sh`. */
export function quoteForShell(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
