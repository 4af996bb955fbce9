/**
 * Self-extracting files for tests: as `scripts/self_extracting.ts` makes them, but with a small
 * shell script in place of Deno, so that each costs milliseconds.
 */

import { pack, type PackedPart } from "../../scripts/packed_part.ts";
import { selfExtracting } from "../../scripts/self_extracting.ts";
import { writeExecutable } from "../executable_file.ts";
import { HAS_PERMISSIONS } from "../permissions.ts";

/** What the runtime does when it is asked for its version, and when it runs the program. */
const RUNTIME = `
[ "$1" = --version ] && exit 0
[ "$1 $2" = "run --flag" ] || exit 99
while case $2 in --*) ;; *) false ;; esac; do shift; done
program=$2
shift 2
. "$program"
`;

/** What a first start leaves: the runtime, and the program's two modules. */
export const WHOLE: readonly string[] = ["mpcomm", "mpcomm.js", "other.js"];

/** A shell script that writes the modules, the main one of which is `program`. */
function unpacking(program: string): string {
  return `cat >"$1/new.$$" <<'END OF PROGRAM'
${program}
END OF PROGRAM
: >"$1/other.js"
chmod 700 "$1/new.$$"
mv -f "$1/new.$$" "$1/mpcomm.js"
`;
}

/** A folder with a self-extracting file and an empty cache. */
export class Archive implements AsyncDisposable {
  /** The folder of it all. */
  readonly folder: string;
  /** The self-extracting file. */
  readonly path: string;
  /** The cache, which does not exist yet. */
  readonly cache: string;

  private constructor(folder: string) {
    this.folder = folder;
    this.path = `${folder}/mpcomm`;
    this.cache = `${folder}/the cache`;
  }

  /** Makes one whose program is the shell script `program`. */
  static async make(program: string): Promise<Archive> {
    const archive = new Archive(await Deno.makeTempDir({ prefix: "mpcomm archive " }));
    writeExecutable(archive.path, await archiveBytes(program));
    return archive;
  }

  /** The command that starts it, or another `file`, with the cache of this folder. */
  command(args: readonly string[] = [], options: CommandOptions = {}): Deno.Command {
    const { file = this.path, env = {}, ...rest } = options;
    const own = { XDG_CACHE_HOME: this.cache, TMPDIR: this.folder };
    return new Deno.Command(file, {
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
      ...rest,
      args: [...args],
      env: { ...own, ...env },
    });
  }

  /** Starts it and returns how it ended. */
  async run(args: readonly string[] = [], options: CommandOptions = {}): Promise<Result> {
    const { code, stdout, stderr } = await this.command(args, options).output();
    const decoder = new TextDecoder();
    return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
  }

  /** The names of the unpacked files, `hash/` left out, in alphabetical order. */
  unpacked(cache = `${this.cache}/mpcomm`): string[] {
    const names: string[] = [];
    for (const hash of entries(cache)) {
      names.push(...entries(`${cache}/${hash}`));
    }
    return names.sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.folder, { recursive: true });
  }
}

/** Options of {@linkcode Archive.command}. */
export interface CommandOptions extends Omit<Deno.CommandOptions, "args"> {
  /** What to start in place of the file. */
  readonly file?: string;
}

/** How a start ended. */
export interface Result {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * The bytes of a self-extracting file whose program is the shell script `program`, and whose runtime
 * wants `interpreter`.
 */
export async function archiveBytes(
  program: string,
  system = SYSTEM,
  interpreter = "/bin/sh",
): Promise<Uint8Array<ArrayBuffer>> {
  return await selfExtracting({
    version: "1.2.3",
    system,
    flags: ["--flag"],
    program: { ...await pack(new TextEncoder().encode(unpacking(program))), moduleCount: 2 },
    runtime: await (runtimes[interpreter] ??= packRuntime(interpreter)),
  });
}

/** This machine, as `uname -sm` says it. */
const SYSTEM = HAS_PERMISSIONS ? systemName() : "";

/** Runtimes by what interprets them: each is packed once. */
const runtimes: Record<string, Promise<PackedPart>> = {};

async function packRuntime(interpreter: string): Promise<PackedPart> {
  // Bytes that don't compress, behind the last command, give the runtime a size.
  const ballast = Uint8Array.from(
    { length: 300_000 },
    (_, i) => 33 + (i * i * 2_654_435_761 >>> 7) % 90,
  );
  return await packWithin(
    new Uint8Array([
      ...new TextEncoder().encode(`#!${interpreter}${RUNTIME}exit\n#`),
      ...ballast,
    ]),
  );
}

/** Compresses `part` with something before and behind it, as it is in a package. */
async function packWithin(part: Uint8Array): Promise<PackedPart> {
  const [before, behind] = [512, 1500].map((length) => new Uint8Array(length).fill(7)) as [
    Uint8Array,
    Uint8Array,
  ];
  const stream = await pack(new Uint8Array([...before, ...part, ...behind]));
  return { ...stream, skipBytes: before.length, sizeBytes: part.length };
}

function systemName(): string {
  const { stdout } = new Deno.Command("uname", { args: ["-sm"] }).outputSync();
  return new TextDecoder().decode(stdout).trim();
}

function entries(folder: string): string[] {
  try {
    return Array.from(Deno.readDirSync(folder), ({ name }) => name);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return [];
    throw error;
  }
}
