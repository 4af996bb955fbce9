import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { cpSync } from "node:fs";
import { dirname, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { gunzipSync } from "node:zlib";
import config from "../../deno.json" with { type: "json" };
import { commitDay, describeCommit } from "../../scripts/commit.ts";
import { packProgram } from "../../scripts/packed_program.ts";
import { release } from "../../scripts/release.ts";
import { type Platform, PLATFORMS } from "../../scripts/release/platforms.ts";
import { renderPlaygroundHtml } from "../../src/playground/cli/playground_html.ts";
import { denoDir } from "../deno_dir.ts";
import { effort } from "../effort.ts";
import { writeExecutable } from "../executable_file.ts";
import { HAS_PERMISSIONS, ioTest } from "../permissions.ts";
import { unpackBuiltProgram } from "./built_program.ts";
import { filesBelow } from "./files_below.ts";
import { type Result, runHere } from "./run_here.ts";
import { beginningOf, contentOf, takeApart } from "./self_extracted.ts";

const ROOT = new URL("../../", import.meta.url);

/** What goes with the executables, and the words that print it. */
const PRINTED: Readonly<Record<string, string>> = {
  "completions/_mpcomm": "completion zsh",
  "completions/mpcomm.bash": "completion bash",
  "completions/mpcomm.fish": "completion fish",
  "mpcomm.1": "man",
};
const DOCUMENTS = ["LICENSE", "THIRD_PARTY_LICENSES", "playground.html", ...Object.keys(PRINTED)];

/** How executables begin, in hexadecimal: four bytes, and where the machine is and which. */
const BEGINNINGS: Readonly<Record<string, readonly [magic: string, at: number, machine: string]>> =
  {
    "linux-x86_64": ["7f454c46", 18, "3e00"],
    "linux-arm64": ["7f454c46", 18, "b700"],
    "macos-x86_64": ["cffaedfe", 4, "07000001"],
    "macos-arm64": ["cffaedfe", 4, "0c000001"],
  };

/** What git says of the tree; no text where it says nothing. */
const COMMIT = HAS_PERMISSIONS ? await describeCommit(fileURLToPath(ROOT)) : "";
const DAY = HAS_PERMISSIONS ? await commitDay(fileURLToPath(ROOT)) : "";

type RunOptions = Omit<Deno.CommandOptions, "args">;

async function run(
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<Result> {
  const words: Deno.CommandOptions = { ...options, args: [...args], stdin: "null" };
  const { code, ...output } = await new Deno.Command(command, words).output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(output.stdout), stderr: decoder.decode(output.stderr) };
}

/** Runs the script as `deno task release` does. */
async function releaseTask(args: readonly string[], env = {}): Promise<Result> {
  const script = fileURLToPath(new URL("scripts/release.ts", ROOT));
  const settings = ["--config", fileURLToPath(new URL("deno.json", ROOT)), "--no-check"];
  const flags = ["run", "--quiet", "--no-prompt", ...settings, "-A"];
  return await run(Deno.execPath(), [...flags, script, ...args], { env });
}

/**
 * Makes a release of the bundled program `main`. It runs in a process of its own, because all
 * modules of one `deno test` share an environment.
 */
async function releaseBundle(main: string, args: readonly string[], env = {}): Promise<Result> {
  const script = `import { release } from "${new URL("scripts/release.ts", ROOT)}";
    Deno.exit(await release(Deno.args, ${JSON.stringify(main)}));`;
  return await run(Deno.execPath(), ["eval", script, "--", ...args], { env });
}

function hashOf(bytes: Uint8Array, algorithm = "sha256"): string {
  const encoding = algorithm === "sha512" ? "base64" : "hex";
  return createHash(algorithm).update(bytes).digest(encoding);
}

/** This machine, as `uname -sm` says it. */
const SYSTEM = HAS_PERMISSIONS ? (await run("uname", ["-sm"])).stdout.trim() : "";

/** A release, made into a folder. */
class Made implements AsyncDisposable {
  readonly folder = Deno.makeTempDirSync({ prefix: "mpcomm release " });
  readonly out = `${this.folder}/out`;

  /** The paths of all files of the release, sorted. */
  async files(): Promise<string[]> {
    return (await Array.fromAsync(filesBelow(pathToFileURL(`${this.out}/`)))).toSorted();
  }

  /** Fails unless `sha256sum` agrees with the checksums, and they are for all files but themselves. */
  async assertSums(): Promise<void> {
    const checked = await run("sha256sum", ["-c", "--quiet", "SHA256SUMS"], { cwd: this.out });
    assert.deepEqual(checked, { code: 0, stdout: "", stderr: "" });
    const lines = (await Deno.readTextFile(`${this.out}/SHA256SUMS`)).trimEnd().split("\n");
    const named = lines.map((line) => line.slice(66));
    assert.deepEqual(named, (await this.files()).filter((file) => file !== "SHA256SUMS"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.folder, { recursive: true });
  }
}

/**
 * Checks an executable's bytes, and returns the program in it. What isn't looked at is as it was
 * pinned.
 */
async function look({ name, system, runtime: pin }: Platform, path: string) {
  const { head, program, runtime } = takeApart(await Deno.readFile(path));
  assert.ok(head.startsWith("#!/bin/sh\n") && head.includes(`for ${system}.\n`));
  assert.ok(hashOf(contentOf(program)).startsWith(program.hash));
  assert.equal(`sha512-${hashOf(runtime.stream, "sha512")}`, pin.integrity);
  const [magic, at, machine] = BEGINNINGS[name]!;
  const { name: entry, sizeBytes, hex } = beginningOf(runtime);
  assert.deepEqual([entry, sizeBytes], ["package/deno", runtime.sizeBytes]);
  assert.ok(hex.startsWith(magic) && hex.slice(2 * at).startsWith(machine), hex);
  return contentOf(program).toString();
}

/** Starts an executable: elsewhere it says where it belongs, here its version. */
async function start({ system, runtime }: Platform, path: string, cache: string): Promise<void> {
  // What others unpacked into the usual temporary folder would do as well.
  const env = { XDG_CACHE_HOME: cache, TMPDIR: dirname(cache) };
  const result = await run(path, ["--version"], { env });
  if (system !== SYSTEM) {
    const stderr = `mpcomm: ${path} is made for ${system}, this is ${SYSTEM}: ` +
      "use the file for this system\n";
    assert.deepEqual(result, { code: 1, stdout: "", stderr });
    return;
  }
  assert.equal(result.stderr, "");
  const commit = COMMIT === "" ? "" : `commit ${COMMIT}, `;
  assert.equal(result.stdout, `mpcomm ${config.version} (${commit}Deno ${runtime.version})\n`);
  const unpacked = (await Array.fromAsync(filesBelow(pathToFileURL(`${cache}/mpcomm/`))))
    .filter((path) => /^[0-9a-f]{32}\//.test(path)); // The rest is what Deno keeps for itself.
  const [deno, ...others] = unpacked.filter((path) => !path.endsWith(".js"));
  assert.deepEqual(others, []);
  assert.ok(hashOf(await Deno.readFile(`${cache}/mpcomm/${deno}`)).startsWith(deno!.slice(0, 32)));
}

/** Copies what the program is made of into the folder `copy`, and bundles it there into `modules`. */
async function bundleCopy(copy: string, modules: string): Promise<void> {
  await Deno.mkdir(copy);
  for (const name of ["deno.json", "deno.lock", "main.ts", "src", "scripts"]) {
    const { code } = await run("cp", ["-R", fileURLToPath(new URL(name, ROOT)), copy]);
    assert.equal(code, 0);
  }
  // `npm_test.ts` checks that the pages are the same when they are built in another folder.
  // Without the tests' configuration, Deno would rewrite the lock file, and so outdate the cache.
  for (const path of ["dist/cache", "tests/deno.json"]) {
    cpSync(new URL(path, ROOT), `${copy}/${path}`, { recursive: true });
  }
  const script = pathToFileURL(`${copy}/scripts/program_bundle.ts`).href;
  await (await import(script)).bundleProgram(modules);
}

/** By default this machine's platform alone: each is a hundred megabytes. */
const TRIED = PLATFORMS.toSorted((a, b) =>
  Number(b.system === SYSTEM) - Number(a.system === SYSTEM)
)
  .slice(0, effort(1));

ioTest("a release has an executable for each platform, and what goes with them", async (t) => {
  await using made = new Made();
  const { folder, out } = made;
  const options = TRIED.flatMap(({ name }) => ["--platform", name]);
  const { code, stdout, stderr } = await releaseTask([...options, "--out", out]);
  assert.match(stdout, /^\d+ files in /m, stderr);
  const pathOf = ({ name }: Platform) => `${out}/mpcomm-${name}`;

  await t.step("it says what it made, with checksums, and leaves nothing else", async () => {
    const files = ["SHA256SUMS", ...DOCUMENTS, ...TRIED.map(({ name }) => `mpcomm-${name}`)];
    assert.deepEqual(await made.files(), files.toSorted(), stderr);
    for (const file of files) assert.match(stdout, new RegExp(`^${file}(: .*)?$`, "m"));
    assert.deepEqual([code, stderr], [0, ""]);
    await made.assertSums();
  });

  await t.step("it has mpcomm's license, and those of the bundled packages", async () => {
    assert.match(await Deno.readTextFile(`${out}/LICENSE`), /^MIT License\n\n.* mpcomm authors/);
    assert.match(await Deno.readTextFile(`${out}/THIRD_PARTY_LICENSES`), /msgpackr@/);
  });

  const programs = new Set<string>();
  for (const platform of TRIED) {
    await t.step({
      name: `${platform.name}: the same program, the Deno that was pinned, and it starts or not`,
      fn: async () => {
        programs.add(await look(platform, pathOf(platform)));
        await start(platform, pathOf(platform), `${folder}/cache`);
      },
    });
  }

  await t.step("the program is one, and mpcomm, and tells nothing of where it was made", () => {
    assert.equal(programs.size, 1);
    for (const program of programs) {
      assert.ok(program.includes("Simulate ordered multicast"));
      assert.ok(!program.includes(fileURLToPath(ROOT)), "it names a folder");
    }
  });

  await t.step(
    "the man page is of the program's version, and of the day of its sources",
    async () => {
      const [title] = (await Deno.readTextFile(`${out}/mpcomm.1`)).split("\n", 1);
      assert.equal(title, `.TH MPCOMM 1 "${DAY}" "mpcomm ${config.version}" "User Commands"`);
    },
  );

  const here = TRIED.find(({ system }) => system === SYSTEM);
  await t.step({
    name: "man page and completions are what the program prints",
    ignore: here === undefined,
    fn: async () => {
      const env = { XDG_CACHE_HOME: `${folder}/cache`, TMPDIR: folder };
      for (const [path, words] of Object.entries(PRINTED)) {
        const { code, stdout } = await run(pathOf(here!), words.split(" "), { env });
        assert.equal(code, 0);
        assert.equal(await Deno.readTextFile(`${out}/${path}`), stdout, path);
      }
    },
  });

  await t.step("it has the playground, and the executable writes the same page", async () => {
    const pageHash = hashOf(Buffer.from(await renderPlaygroundHtml()));
    assert.equal(hashOf(await Deno.readFile(`${out}/playground.html`)), pageHash);
    if (here === undefined) return;
    const env = { XDG_CACHE_HOME: `${folder}/cache`, TMPDIR: folder };
    await run(pathOf(here), ["playground", "--out", `${folder}/page.html`], { env });
    assert.equal(hashOf(await Deno.readFile(`${folder}/page.html`)), pageHash);
  });

  const copy = `${folder}/copy`;
  const modules = `${copy}/modules`;
  await bundleCopy(copy, modules);
  await t.step("the program bundled in another folder is the same", async () => {
    const { moduleCount, gzip } = await packProgram(modules);
    assert.ok(moduleCount > 100);
    // The copy is in no repository, so it has no commit.
    const [released] = programs;
    const expected = released.replace(`${DAY} ${COMMIT}`.trim(), "");
    assert.equal(hashOf(gunzipSync(gzip)), hashOf(Buffer.from(expected)));
  });

  await t.step(
    "a Deno that isn't the pinned one is refused, and nothing is left of before",
    async () => {
      const [other] = TRIED;
      await Deno.writeTextFile(`${out}/notes`, "the user's own");
      writeExecutable(`${folder}/npm`, "#!/bin/sh\necho bad >bad.tgz\n");
      const env = {
        PATH: `${folder}:${Deno.env.get("PATH")}`,
        XDG_CACHE_HOME: `${folder}/cache`,
        TMPDIR: folder,
        DENO_DIR: await denoDir(),
      };
      const args = ["--platform", other!.name, "--out", relative(Deno.cwd(), out)];
      const second = await releaseBundle(`${modules}/mpcomm.js`, args, env);
      const { package: name, version } = other!.runtime;
      assert.equal(
        second.stderr,
        `release: mpcomm-${other!.name} is missing. ${name}@${version} is not the one that was ` +
          `pinned: it has sha512-${hashOf(new TextEncoder().encode("bad\n"), "sha512")}\n`,
      );
      assert.equal(second.code, 1);
      // What wasn't made this time is gone, and what is somebody else's is there.
      const files = ["SHA256SUMS", ...DOCUMENTS, "notes"];
      assert.deepEqual(await made.files(), files.toSorted());
      await Deno.remove(`${out}/notes`);
      await made.assertSums();
    },
  );
});

ioTest("a release fails if the runtime for Windows is unavailable", async () => {
  await using made = new Made();
  const args = ["--platform", "windows-x86_64", "--out", made.out];
  const main = unpackBuiltProgram(`${made.folder}/program`);
  const { code, stderr } = await releaseBundle(main, args, { DENORT_BIN: "/no/such/denort" });
  assert.match(stderr, /^release: mpcomm-windows-x86_64\.exe is missing\. deno compile[^\n]*\n$/);
  assert.equal(code, 1);
});

ioTest("what a release is told wrongly is said in a line", async () => {
  const cases: [args: string[], named: RegExp][] = [
    [["--platform", "amiga"], /--platform must be one of linux-x86_64, .*, windows-x86_64$/m],
    [["--wait-seconds", "0"], /--wait-seconds must be a positive number/],
    [["stray"], /stray/],
  ];
  for (const [args, named] of cases) {
    // The last one as users start it; what is behind that is the same for all.
    const isLast = args === cases.at(-1)![0];
    const result = isLast ? releaseTask(args) : runHere("release", () => release(args));
    const { code, stdout, stderr } = await result;
    assert.deepEqual([code, stdout], [2, ""]);
    assert.match(stderr, /^release: [^\n]+\n$/);
    assert.match(stderr, named);
  }
});
