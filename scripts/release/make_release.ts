/** Makes the files of a release, as many as possible. */

import { dirname, join } from "node:path";
import process from "node:process";
import config from "../../deno.json" with { type: "json" };
import { BUNDLE_FLAGS } from "../../src/os/self_command.ts";
import { denoCompile } from "../deno_compile.ts";
import { type PackedProgram, packProgram } from "../packed_program.ts";
import { bundleProgram } from "../program_bundle.ts";
import { selfExtracting } from "../self_extracting.ts";
import { tryExecutable } from "../try_executable.ts";
import { inWorkFolder } from "../work_folder.ts";
import { checksums } from "./checksums.ts";
import { DOCUMENTS, writeDocument } from "./documents.ts";
import { EXECUTABLES, type Platform, PLATFORMS, WINDOWS } from "./platforms.ts";
import { fetchRuntime } from "./runtime.ts";

/** What to make. */
export interface ReleaseJob {
  /** Names of platforms, all if none were given. */
  readonly platforms: readonly string[];
  /** The folder. */
  readonly out: string;
  /** How long deno compile may take for Windows. */
  readonly waitMs: number;
}

/**
 * Makes everything possible, reports it, and returns how many things failed. Bundles the program,
 * unless `program` is its main module.
 */
export async function makeRelease(job: ReleaseJob, program?: string): Promise<number> {
  return await inWorkFolder(job.out, ".release-", async (work) => {
    const main = program ?? await bundleProgram(join(work, ".program"));
    return await new Release(job, work, main).make();
  });
}

/** A release in progress. */
class Release {
  readonly #job: ReleaseJob;
  /** What is made here finally becomes the release. */
  readonly #work: string;
  /** The main module of the bundled program; not part of the release. */
  readonly #main: string;
  readonly #made: string[] = [];
  #failures = 0;

  constructor(job: ReleaseJob, work: string, main: string) {
    this.#job = job;
    this.#work = work;
    this.#main = main;
  }

  async make(): Promise<number> {
    const program = await packProgram(dirname(this.#main));
    for (const platform of PLATFORMS.filter(({ name }) => this.#job.platforms.includes(name))) {
      await this.#try(platform.executable, (path) => this.#executable(platform, program, path));
    }
    if (this.#job.platforms.includes(WINDOWS.name)) {
      await this.#try(WINDOWS.executable, (path) => this.#windows(path));
    }
    for (const path of Object.keys(DOCUMENTS)) {
      await this.#try(path, () => writeDocument(path, this.#main, this.#work));
    }
    await this.#try("SHA256SUMS", async (path) => {
      await Deno.writeTextFile(path, await checksums(this.#work, this.#made));
    });
    await this.#publish();
    return this.#failures;
  }

  async #executable(platform: Platform, program: PackedProgram, path: string): Promise<string> {
    const bytes = await selfExtracting({
      version: config.version,
      system: platform.system,
      flags: BUNDLE_FLAGS,
      program,
      runtime: await fetchRuntime(platform),
    });
    await Deno.writeFile(path, bytes);
    await Deno.chmod(path, 0o755);
    if (platform.target === Deno.build.target) await tryExecutable(path, config.version);
    const { version } = platform.runtime;
    const other = version === Deno.version.deno ? "" : ` (and not ${Deno.version.deno}, as here)`;
    return `Deno ${version}${other}, ${(bytes.length / 1e6).toFixed(1)} MB`;
  }

  async #windows(path: string): Promise<string> {
    const { target } = WINDOWS;
    await denoCompile(this.#main, path, this.#job.waitMs, { target });
    if (Deno.build.target === target) await tryExecutable(path, config.version);
    return "made by deno compile";
  }

  /** Makes the file `path` of the release, or says why not in a line. */
  async #try(path: string, make: (target: string) => Promise<string | void>): Promise<void> {
    try {
      this.#note(path, await make(join(this.#work, path)));
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      process.stderr.write(`release: ${path} is missing. ${error.message}\n`);
      this.#failures++;
    }
  }

  #note(path: string, remark: string | void): void {
    this.#made.push(path);
    say(remark ? `${path}: ${remark}` : path);
  }

  /**
   * Moves the results to their place, and removes what an earlier release left there: the
   * checksums would not cover it. Other files stay.
   */
  async #publish(): Promise<void> {
    for (const path of ["SHA256SUMS", ...EXECUTABLES, ...Object.keys(DOCUMENTS)]) {
      const target = join(this.#job.out, path);
      if (this.#made.includes(path)) {
        await Deno.mkdir(dirname(target), { recursive: true });
        await Deno.rename(join(this.#work, path), target);
      } else await Deno.remove(target).catch(() => {}); // Usually it isn't there.
    }
    say(`${this.#made.length} files in ${this.#job.out}`);
  }
}

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}
