/** `scripts/compile.ts` with a small program of its own. */

import assert from "node:assert/strict";
import { basename, dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { compile, parseJob } from "../../scripts/compile.ts";
import { denoCompile } from "../../scripts/deno_compile.ts";
import { bundleProgram } from "../../scripts/program_bundle.ts";
import { VERSION } from "../../src/cli/version.ts";
import { commandLine } from "../../src/os/shell_quote.ts";
import { denoDir } from "../deno_dir.ts";
import { writeExecutable } from "../executable_file.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { BOUND_MS } from "../waiter.ts";
import { unpackBuiltProgram } from "./built_program.ts";
import { filesBelow } from "./files_below.ts";
import { type Result, runHere } from "./run_here.ts";

const ROOT = new URL("../../", import.meta.url);

/** A program that imports what mpcomm does: a package, a module of Deno, JSON. */
const PROGRAM = `
import { DatabaseSync } from "node:sqlite";
import { selfCommand } from "${new URL("src/os/self_command.ts", ROOT)}";
import { VERSION } from "${new URL("src/cli/version.ts", ROOT)}";
const [verb, ...rest] = Deno.args;
if (verb === "say") {
  const { message } = await import("@optique/core");
  const packages = typeof message === "function" && typeof DatabaseSync === "function";
  console.log(JSON.stringify({ rest, VERSION, packages }));
} else if (verb === "again") {
  const { command, args } = selfCommand(["say", ...rest]);
  const { code } = await new Deno.Command(command, { args, cwd: "/" }).spawn().status;
  Deno.exit(code);
} else if (verb === "wait") {
  Deno.addSignalListener("SIGTERM", () => Deno.exit(143));
  console.log("ready");
  await Deno.stdin.read(new Uint8Array(1)); // A listener alone keeps no program running.
} else if (verb === "permissions") {
  const names = ["net", "read", "write", "run", "env", "sys", "ffi", "import"] as const;
  console.log(names.filter((name) => Deno.permissions.querySync({ name }).state === "granted").join());
} else if (verb !== "--version") {
  Deno.exit(Number(verb));
}
`;

/** Runs the script as `deno task compile` does. */
async function compileTask(args: string[], env = {}, denoFlags: string[] = []) {
  const script = fileURLToPath(new URL("scripts/compile.ts", ROOT));
  const config = fileURLToPath(new URL("deno.json", ROOT));
  const flags = ["run", "--quiet", "--no-check", "--no-prompt", "--config", config, "-A"];
  return await run(Deno.execPath(), [...flags, ...denoFlags, script, ...args], env);
}

async function run(command: string, args: string[], env: Record<string, string> = {}) {
  const output = await new Deno.Command(command, { args, env, stdin: "null" }).output();
  const decoder = new TextDecoder();
  const { code } = output;
  return { code, stdout: decoder.decode(output.stdout), stderr: decoder.decode(output.stderr) };
}

/**
 * A folder with the program in it, removed in the end. Its `runtime` is a script that starts Deno,
 * and stands in for it: the set-up has already compressed the real 100 MB, for `dist/mpcomm`.
 */
async function programFolder() {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm compile " });
  const entry = `${folder}/program.ts`;
  await Deno.writeTextFile(entry, PROGRAM);
  const runtime = `${folder}/runtime`;
  writeExecutable(runtime, `#!/bin/sh\nexec ${commandLine([Deno.execPath()])} "$@"\n`);
  return {
    folder,
    entry,
    runtime,
    [Symbol.asyncDispose]: () => Deno.remove(folder, { recursive: true }),
  };
}

ioTest("a self-extracting executable runs, and starts itself again", async (t) => {
  await using place = await programFolder();
  const out = `${place.folder}/my dist/program`;
  const env = { XDG_CACHE_HOME: `${place.folder}/the cache` };

  await t.step("it says its kind and size, and leaves nothing beside it", async () => {
    // As on a machine that is online, deno compile would find a runtime.
    // And as on a cluster with small home folders, the package cache is a symbolic link.
    Deno.mkdirSync(`${place.folder}/deno`);
    Deno.symlinkSync(`${await denoDir()}/npm`, `${place.folder}/deno/npm`);
    const stub = `${place.folder}/stub.js`;
    Deno.writeTextFileSync(stub, `Deno.execPath = () => ${JSON.stringify(place.runtime)};`);
    const made = await compileTask(["--entry", place.entry, "--out", out], {
      DENO_DIR: `${place.folder}/deno`,
      DENORT_BIN: "/bin/cat",
    }, ["--preload", stub]);
    assert.equal(made.stderr, "");
    assert.match(made.stdout, /program: self-extracting, \d+\.\d MB\n$/);
    assert.deepEqual(Array.from(Deno.readDirSync(`${place.folder}/my dist`), (e) => e.name), [
      "program",
    ]);
  });

  const said = (rest: string[]) => `${JSON.stringify({ rest, VERSION, packages: true })}\n`;
  await t.step("its packages, arguments and version are the program's", async () => {
    const args = ["a b", "", "--", "--help"];
    assert.deepEqual(await run(out, ["say", ...args], env), {
      code: 0,
      stdout: said(args),
      stderr: "",
    });
  });

  await t.step("it starts a copy of itself", async () => {
    assert.deepEqual(await run(out, ["again", "x y"], env), {
      code: 0,
      stdout: said(["x y"]),
      stderr: "",
    });
  });

  await t.step("it has all permissions", async () => {
    const { stdout } = await run(out, ["permissions"], env);
    assert.equal(stdout, "net,read,write,run,env,sys,ffi,import\n");
  });

  await t.step("exit codes and signals pass", async () => {
    assert.equal((await run(out, ["3"], env)).code, 3);
    const pipes = { stdin: "piped", stdout: "piped" } as const;
    const child = new Deno.Command(out, { args: ["wait"], env, ...pipes }).spawn();
    const reader = child.stdout.getReader();
    await reader.read();
    child.kill("SIGTERM");
    assert.equal((await child.status).code, 143);
    await reader.cancel();
    await child.stdin.close().catch(() => {}); // The reader may have gone first.
  });

  const main = await bundleProgram(`${place.folder}/bundle`, place.entry);
  await t.step(
    "its program names no folder of the machine that made it, and is the same if made again",
    async () => {
      const modules = Array.from(Deno.readDirSync(dirname(main)), ({ name }) => name).sort();
      assert.ok(modules.length >= 2, "what import() names is a module of its own");
      const cache = pathToFileURL(`${env.XDG_CACHE_HOME}/`);
      const unpacked = (await Array.fromAsync(filesBelow(cache))).filter((it) => it.endsWith(".js"))
        .sort();
      assert.deepEqual(unpacked.map((path) => basename(path)), modules);
      const read = (path: string) => Deno.readTextFile(path);
      const texts = await Promise.all(modules.map((name) => read(join(dirname(main), name))));
      assert.ok(texts.join("").includes("npm:@optique/core"), "the package is in the bundle");
      assert.ok(!/\/\.cache|registry\.\w+\.org/.test(texts.join("")));
      const others = await Promise.all(
        unpacked.map((path) => read(join(env.XDG_CACHE_HOME, path))),
      );
      assert.deepEqual(others, texts);
    },
  );

  await t.step("with a runtime archive at hand, deno compile makes one of it, too", async () => {
    const product = `${place.folder}/product`;
    // Any executable serves as the runtime as long as the product isn't started.
    const runtime = "/bin/cat";
    const env = { DENORT_BIN: runtime };
    await denoCompile(main, product, BOUND_MS, { env });
    assert.ok((await Deno.stat(product)).size > (await Deno.stat(runtime)).size);
  });
});

ioTest("only the system and --kind decide the kind, and Windows gets an .exe", () => {
  const plan = (os: string, ...args: string[]) => {
    const { kind, out } = parseJob(args, os)!;
    return `${kind} ${basename(out)}`;
  };
  assert.equal(plan("linux"), "self-extracting mpcomm");
  assert.equal(plan("darwin", "--kind", "auto"), "self-extracting mpcomm");
  assert.equal(plan("linux", "--kind", "compiled"), "compiled mpcomm");
  assert.equal(plan("windows"), "compiled mpcomm.exe");
  assert.equal(plan("windows", "--out", "a.EXE"), "compiled a.EXE");
  assert.throws(() => plan("windows", "--kind", "self-extracting"), /needs a POSIX shell/);
});

ioTest("a start of mpcomm loads neither what only CommonJS needs, nor a segmenter", async () => {
  using folder = new TemporaryFolder();
  unpackBuiltProgram(join(String(folder), "program"));
  for await (const path of filesBelow(pathToFileURL(`${folder}/`))) {
    const text = await Deno.readTextFile(join(String(folder), path));
    assert.doesNotMatch(text, /"node:module"|^var \w+ = new Intl\.Segmenter/m, path);
  }
});

ioTest("the executable measures the width of ASCII without the segmenter", async () => {
  using folder = new TemporaryFolder();
  unpackBuiltProgram(join(String(folder), "program"));
  const functions: string[] = [];
  for await (const path of filesBelow(pathToFileURL(`${folder}/`))) {
    const text = await Deno.readTextFile(join(String(folder), path));
    functions.push(...text.match(/^function getDisplayWidth\d*\([^]*?^\}/gm) ?? []);
  }
  assert.notEqual(functions.length, 0);
  for (const source of functions) assert.match(source, /return stripped\.length;/);
});

ioTest("without a runtime archive, deno compile's reason is told in a line", async () => {
  await using place = await programFolder();
  const program = `${place.folder}/bundle.js`;
  await Deno.writeTextFile(program, "");
  const env = { DENORT_BIN: "/no/such/denort" };
  const compiling = denoCompile(program, `${place.folder}/product`, BOUND_MS, { env });
  await assert.rejects(compiling, /failed: Could not find denort at '\/no\/such\/denort': .*$/);
});

ioTest("a network that never answers does not hold up deno compile", async () => {
  await using place = await programFolder();
  const program = `${place.folder}/bundle.js`;
  await Deno.writeTextFile(program, "");
  // A proxy that takes the connection, and then says nothing.
  using silent = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = silent.addr as Deno.NetAddr;
  const proxy = `http://127.0.0.1:${port}`;
  const env = {
    DENO_DIR: `${place.folder}/deno`,
    HTTPS_PROXY: proxy,
    https_proxy: proxy,
    NO_PROXY: "",
  };
  const compiling = denoCompile(program, `${place.folder}/product`, 2_000, { env });
  await assert.rejects(compiling, /failed: not done after 2 s$/);
});

ioTest("what cannot be made is told in a line that names it", async (t) => {
  await using place = await programFolder();
  const cases: [args: string[], code: number, named: RegExp][] = [
    [["--kind", "tarball"], 2, /--kind must be one of auto, compiled, self-extracting/],
    [["--wait-seconds", "soon"], 2, /--wait-seconds must be a positive number/],
    [["--nope"], 2, /--nope/],
    [["--entry", `${place.folder}/nothing.ts`], 1, /nothing\.ts: No such file/],
    [["--entry", `${place.folder}/lost.ts`], 1, /lost\.ts: Module not found .*elsewhere\.ts/],
    [["--entry", `${place.folder}/broken.ts`], 1, /broken\.ts: /],
    [
      ["--kind", "self-extracting", "--entry", `${place.folder}/throws.ts`],
      1,
      /doesn't run: .*no start/,
    ],
  ];
  await Deno.writeTextFile(`${place.folder}/lost.ts`, `import "./elsewhere.ts";`);
  await Deno.writeTextFile(`${place.folder}/broken.ts`, `const = 1;`);
  await Deno.writeTextFile(`${place.folder}/throws.ts`, `throw new Error("no start");`);
  const out = `${place.folder}/out/program`;
  await Deno.mkdir(dirname(out));
  await Deno.writeTextFile(out, "the last good build");
  const results: Result[] = [];
  const { execPath } = Deno;
  using stack = new DisposableStack();
  stack.defer(() => Deno.execPath = execPath);
  Deno.execPath = () => place.runtime;
  for (const [args] of cases) {
    const all = ["--out", out, ...args];
    // The first one as users start it; what is behind that is the same for all.
    const isFirst = results.length === 0;
    results.push(await (isFirst ? compileTask(all) : runHere("compile", () => compile(all))));
  }
  for (const [i, [args, code, named]] of cases.entries()) {
    await t.step(args.join(" "), () => {
      const result = results[i]!;
      assert.equal(result.code, code);
      assert.match(result.stderr, /^compile: [^\n]+\n$/);
      assert.match(result.stderr, named);
      assert.equal(result.stdout, "");
    });
  }
  assert.deepEqual(Array.from(Deno.readDirSync(dirname(out)), ({ name }) => name), ["program"]);
  assert.equal(await Deno.readTextFile(out), "the last good build");
});
