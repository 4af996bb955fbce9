/**
 * One replicated program, written with each of the three clients, as a process that a test controls.
 *
 * Its state is a count. Its `apply` refuses `refuse`, fails on `crash`, returns N characters for
 * `big N`, and replaces the state for `set JSON`. Any other text increments the count, and returns
 * `[count, text, position]`. It makes a call for each line of its input, and prints the outcome.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { ProgramFolder } from "../../app/cli/program_folder.ts";
import { Program } from "../../cli/processes.ts";
import { HAS_PERMISSIONS } from "../../permissions.ts";
import { EXAMPLE, PYTHON } from "../cli/stores.ts";

export const LANGUAGES = ["TypeScript", "Python", "Go"] as const;
export type Language = typeof LANGUAGES[number];

export type Outcome = { readonly result: unknown } | { readonly code: string };

function pathOf(relative: string): string {
  return fileURLToPath(new URL(relative, import.meta.url));
}

/** Whether the tools for a language are installed. */
export function isInstalled(language: Language): boolean {
  if (!HAS_PERMISSIONS) return false;
  const command = { TypeScript: "sh", Python: PYTHON, Go: "go" }[language];
  return new Deno.Command("sh", { args: ["-c", `command -v ${command}`] }).outputSync().success;
}

/** Returns the command that starts the replica. For Go, it builds it in the folder first. */
export async function prepare(language: Language, folder: ProgramFolder): Promise<string[]> {
  if (language === "Python") return [PYTHON, "-B", pathOf("replicas/replica.py")];
  if (language === "TypeScript") {
    const config = pathOf("../../../deno.json");
    return [Deno.execPath(), "run", "-qA", "--config", config, pathOf("replicas/replica.ts")];
  }
  Deno.copyFileSync(pathOf("replicas/replica.go"), `${folder.path}/replica.go`);
  Deno.copyFileSync(pathOf("../../../examples/15_counter/mpcomm.go"), `${folder.path}/mpcomm.go`);
  const args = ["build", "-o", "replica", "replica.go", "mpcomm.go"];
  const { stderr } = await new Deno.Command("go", { args, cwd: folder.path }).output();
  assert.equal(new TextDecoder().decode(stderr), "");
  return [`${folder.path}/replica`];
}

export interface ReplicaOptions {
  readonly name: string;
  readonly isDurable: boolean;
  /** Whether the program writes and reads the snapshot file itself. */
  readonly usesFiles: boolean;
}

export class Replica extends Program {
  #callCount = 0;

  /** Starts a replica. It finds `mpcomm` and `members.txt` in the folder. */
  constructor(
    [command, ...args]: readonly string[],
    folder: ProgramFolder,
    { name, isDurable, usesFiles }: ReplicaOptions,
  ) {
    const data = isDurable ? ["--data", `${name}.data`] : [];
    const child = new Deno.Command(command!, {
      args: [...args, "--members", "members.txt", "--name", name, ...data],
      cwd: folder.path,
      env: { PATH: folder.searchPath, PYTHONPATH: EXAMPLE, FILES: usesFiles ? "1" : "" },
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    super(name, child, "SIGKILL");
  }

  async call(request: string, id?: string, timeoutMs?: number): Promise<Outcome> {
    const tag = ++this.#callCount;
    await this.type(`${JSON.stringify({ tag, request, id, timeoutMs })}\n`);
    const findAnswer = () => this.events("answer").find((answer) => answer.tag === tag);
    await this.prints(() => findAnswer() !== undefined);
    return findAnswer()!.outcome as Outcome;
  }
}
