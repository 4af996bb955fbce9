import assert from "node:assert/strict";
import { dirname } from "node:path";
import { readStart } from "../../scripts/shell_template.ts";
import { PEER_FLAGS } from "../../src/os/self_command.ts";
import { effort } from "../effort.ts";
import { writeExecutable } from "../executable_file.ts";
import { HAS_PERMISSIONS, ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { Archive, archiveBytes, WHOLE } from "./archive.ts";

/** A program that prints its arguments, one in brackets a line. */
const ECHO = `printf '[%s]\\n' "$@"\n`;

const REMEDY = "set XDG_CACHE_HOME or TMPDIR to a folder that no other user can change";
const FOLDER_REMEDY =
  "set XDG_CACHE_HOME to a writable folder that has 150 MB free and lets programs run";

/** Whether a command is there and does what it is told. */
async function succeeds(command: string, args: readonly string[]): Promise<boolean> {
  if (!HAS_PERMISSIONS) return false;
  const output = new Deno.Command(command, { args: [...args] }).output();
  return await output.then(({ success }) => success, () => false);
}

/** Where the first gzip stream begins. */
function lengthOfHead(bytes: Uint8Array): number {
  const at = bytes.findIndex((byte, i) => byte === 0x1f && bytes[i + 1] === 0x8b);
  assert.ok(at > 0);
  return at;
}

ioTest("a first start unpacks and runs, with the arguments as they were", async () => {
  await using archive = await Archive.make(ECHO);
  const args = ["lab", "two words", "", "--", "--help", "-n", "a\nb", "*", "$HOME", "'\""];
  const result = await archive.run(args);
  assert.deepEqual(result, {
    code: 0,
    stdout: args.map((arg) => `[${arg}]\n`).join(""),
    stderr: "",
  });
  assert.deepEqual(archive.unpacked(), WHOLE);
});

ioTest("later starts don't unpack: they find what is there without PATH", async () => {
  await using archive = await Archive.make(ECHO);
  assert.equal((await archive.run(["first"])).stdout, "[first]\n");
  const env = { PATH: "/nonexistent" };
  assert.deepEqual(await archive.run(["later"], { env }), {
    code: 0,
    stdout: "[later]\n",
    stderr: "",
  });
});

ioTest("the program's exit code is the executable's", async () => {
  await using archive = await Archive.make(`exit "$1"\n`);
  for (const code of ["0", "1", "3", "130"]) {
    assert.equal((await archive.run([code])).code, Number(code));
  }
});

ioTest("the program reads what the executable is given, from the first start on", async () => {
  await using archive = await Archive.make(`cat\n`);
  for (const start of ["first", "later"]) {
    const child = archive.command([], { stdin: "piped" }).spawn();
    const writer = child.stdin.getWriter();
    await writer.write(new TextEncoder().encode(`${start}\n`));
    await writer.close();
    const { stdout } = await child.output();
    assert.equal(new TextDecoder().decode(stdout), `${start}\n`);
  }
});

ioTest("signals reach the program: it is the process that was started", async () => {
  await using archive = await Archive.make(`trap 'exit 7' TERM\necho $$\nread -r line\n`);
  const child = archive.command([], { stdin: "piped" }).spawn();
  const reader = child.stdout.getReader();
  const { value } = await reader.read();
  assert.equal(new TextDecoder().decode(value), `${child.pid}\n`);
  child.kill("SIGTERM");
  assert.equal((await child.status).code, 7);
  await reader.cancel();
  await child.stdin.close().catch(() => {}); // The reader may have gone first.
  await child.stderr.cancel();
});

ioTest("the program's environment is the caller's, the update check switched off", async () => {
  await using archive = await Archive.make(`env\n`);
  // Names that the head uses, exported by the caller.
  const env = { new: "1", attempt: "2", trial: "3", mpcomm: "4", flaw: "5" };
  const { stdout } = await archive.run([], { env });
  const expected = { ...Deno.env.toObject(), ...env, DENO_NO_UPDATE_CHECK: "1" };
  const lines = new Set(stdout.split("\n"));
  for (
    const name of [...Object.keys(env), "PATH", "DENO_NO_UPDATE_CHECK"]
  ) {
    assert.ok(lines.has(`${name}=${expected[name as keyof typeof expected]}`), name);
  }
  assert.ok(!/^mpcomm_/m.test(stdout), "the head's variables stay its own");
});

ioTest("the program is told which file was started, by a path from the root", async () => {
  await using archive = await Archive.make(`echo "$MPCOMM_EXECUTABLE"\n`);
  const { folder, path } = archive;
  await Deno.symlink("mpcomm", `${folder}/link`);
  const env = { PATH: `${folder}:${Deno.env.get("PATH")}`, PWD: "/not/here" };
  const forms = [
    [path, [], path],
    ["./mpcomm", [], path],
    ["sh", ["mpcomm"], path],
    ["sh", ["-c", "exec mpcomm"], path],
    ["sh", ["-c", `cd / && exec "${folder.slice(1)}/link"`], `${folder}/link`],
  ] as const;
  for (const start of ["first", "later"]) {
    for (const [file, args, told] of forms) {
      const { stdout, stderr } = await archive.run(args, { file, env, cwd: folder });
      assert.equal(stderr, "", `${start}: ${file} ${args}`);
      assert.equal(stdout, `${told}\n`);
    }
  }
});

ioTest("ten first starts at once all run, and leave one copy", async () => {
  for (let repetition = 0; repetition < effort(1); repetition++) {
    await using archive = await Archive.make(ECHO);
    const starts = Array.from({ length: 10 }, (_, i) => archive.run([String(i)]));
    const results = await Promise.all(starts);
    assert.deepEqual(
      results,
      results.map((_, i) => ({ code: 0, stdout: `[${i}]\n`, stderr: "" })),
    );
    assert.deepEqual(archive.unpacked(), WHOLE);
  }
});

ioTest("it starts through a link, through PATH, as an argument of sh, and read-only", async () => {
  await using archive = await Archive.make(ECHO);
  const bin = `${archive.folder}/my bin`;
  await Deno.mkdir(bin);
  await Deno.symlink("../mpcomm", `${bin}/link`);
  await Deno.chmod(archive.path, 0o555);
  const forms = [
    [`${bin}/link`, []],
    ["sh", [archive.path]],
    ["sh", ["-c", `PATH="${bin}:$PATH" && link "$@"`, "sh"]],
    ["sh", ["-c", `cd "${archive.folder}" && ./mpcomm "$@"`, "sh"]],
    ["sh", ["-c", `cd "${archive.folder}" && sh mpcomm "$@"`, "sh"]],
  ] as const;
  for (const [file, args] of forms) {
    const result = await archive.run([...args, "a b"], { file });
    assert.deepEqual(result, { code: 0, stdout: "[a b]\n", stderr: "" }, `${file} ${args}`);
    await Deno.remove(archive.cache, { recursive: true });
  }
});

ioTest("a truncated file says so in one line and leaves nothing", async () => {
  await using archive = await Archive.make(ECHO);
  const bytes = await Deno.readFile(archive.path);
  const headLength = lengthOfHead(bytes);
  for (const length of [headLength, headLength + 20, bytes.length >> 1, bytes.length - 1]) {
    writeExecutable(archive.path, bytes.subarray(0, length));
    assert.deepEqual(await archive.run(["x"]), {
      code: 1,
      stdout: "",
      stderr: `mpcomm: ${archive.path} is truncated, copy it again\n`,
    });
    assert.deepEqual(archive.unpacked(), []);
  }
  for (const length of [20, headLength >> 1, headLength - 2]) {
    writeExecutable(archive.path, bytes.subarray(0, length));
    const { code, stdout, stderr } = await archive.run(["x"]);
    assert.ok(code !== 0 && stdout === "" && stderr !== "", `cut in the head at ${length}`);
    assert.deepEqual(archive.unpacked(), []);
  }
});

ioTest("a damaged file says so in one line and leaves no part that isn't whole", async () => {
  await using archive = await Archive.make(ECHO);
  const bytes = await Deno.readFile(archive.path);
  const headLength = lengthOfHead(bytes);
  const places = [headLength, headLength + 15, headLength + 60, bytes.length >> 1];
  for (const place of [...places, bytes.length - 10, bytes.length - 1]) {
    const damaged = bytes.slice();
    damaged[place]! ^= 0x55;
    writeExecutable(archive.path, damaged);
    assert.deepEqual(await archive.run(["x"]), {
      code: 1,
      stdout: "",
      stderr: `mpcomm: ${archive.path} is damaged, copy it again\n`,
    }, `byte ${place}`);
    assert.ok(!archive.unpacked().includes("mpcomm.js"), `byte ${place}`);
    assert.ok(archive.unpacked().every((name) => WHOLE.includes(name)), `byte ${place}`);
    await Deno.remove(archive.cache, { recursive: true });
  }
  writeExecutable(archive.path, bytes);
  assert.equal((await archive.run(["whole"])).stdout, "[whole]\n");
});

ioTest("a full disk is reported in one line, and the next start unpacks again", async () => {
  await using archive = await Archive.make(ECHO);
  // Writing beyond the limit fails as it does on a full disk, and any user can set it.
  const args = ["-c", `ulimit -f 100 && exec "$0"`, archive.path];
  const { code, stdout, stderr } = await archive.run(args, { file: "sh" });
  assert.equal(code, 1);
  assert.equal(stdout, "");
  assert.match(stderr, /^mpcomm: cannot unpack into [^\n]*the cache\/mpcomm: [^\n]+\n$/);
  assert.deepEqual(archive.unpacked(), []);
  assert.equal((await archive.run(["later"])).stdout, "[later]\n");
  assert.deepEqual(archive.unpacked(), WHOLE);
});

ioTest("what a killed start or a crash of the machine left is not trusted", async () => {
  await using archive = await Archive.make(ECHO);
  await archive.run();
  const paths: string[] = [];
  for (const hash of Deno.readDirSync(`${archive.cache}/mpcomm`)) {
    for (const { name } of Deno.readDirSync(`${archive.cache}/mpcomm/${hash.name}`)) {
      paths.push(`${archive.cache}/mpcomm/${hash.name}/${name}`);
    }
  }
  assert.equal(paths.length, WHOLE.length);
  for (const path of paths) {
    const whole = await Deno.readFile(path);
    // A crash can leave a name without content, where the others are on disk before the main module; a
    // killed start only ever leaves a name of its own, and who cleans up may leave nothing.
    for (const left of path.endsWith("other.js") ? ["half"] : ["", "half"]) {
      await Deno.remove(path);
      await Deno.writeTextFile(left === "" ? path : `${path}.new.1.0`, left, { mode: 0o700 });
      assert.deepEqual(await archive.run(["x"]), { code: 0, stdout: "[x]\n", stderr: "" });
      assert.deepEqual(await Deno.readFile(path), whole);
    }
    await Deno.remove(`${path}.new.1.0`);
  }
});

ioTest("without a home it unpacks where only this user can, and trusts nothing else", async () => {
  await using archive = await Archive.make(ECHO);
  const { stdout } = await new Deno.Command("id", { args: ["-u"] }).output();
  const folder = `${archive.folder}/mpcomm-${new TextDecoder().decode(stdout).trim()}`;
  const file = `${archive.folder}/file`;
  await Deno.writeTextFile(file, "");
  // No home at all, relative ones, and one that can't be written to.
  for (
    const env of [
      { XDG_CACHE_HOME: "", HOME: "" },
      { XDG_CACHE_HOME: "relative", HOME: "relative" },
      { XDG_CACHE_HOME: file, HOME: file },
    ]
  ) {
    for (const start of ["first", "later"]) {
      const result = await archive.run([start], { env, cwd: archive.folder });
      assert.deepEqual(result, { code: 0, stdout: `[${start}]\n`, stderr: "" });
    }
    assert.deepEqual(archive.unpacked(folder), WHOLE);
    assert.equal((await Deno.stat(folder)).mode! & 0o777, 0o700);
    await Deno.remove(folder, { recursive: true });
  }
  const env = { XDG_CACHE_HOME: "", HOME: "" };
  const refused = {
    code: 1,
    stdout: "",
    stderr: `mpcomm: cannot make ${folder} for this user alone; ${FOLDER_REMEDY}\n`,
  };
  await Deno.mkdir(folder);
  await Deno.chmod(folder, 0o777);
  const stderr = refused.stderr.replace(FOLDER_REMEDY, REMEDY);
  assert.deepEqual(await archive.run([], { env }), { ...refused, stderr }, "open to everybody");
  await Deno.chmod(folder, 0o700);
  await Deno.rename(folder, `${folder}-elsewhere`);
  await Deno.symlink(`${folder}-elsewhere`, folder);
  assert.deepEqual(await archive.run([], { env }), refused, "a link");
});

ioTest("XDG_CACHE_HOME comes before HOME", async () => {
  await using archive = await Archive.make(ECHO);
  const home = `${archive.folder}/home`;
  await archive.run([], { env: { HOME: home } });
  assert.deepEqual(archive.unpacked(`${home}/.cache/mpcomm`), []);
  await archive.run([], { env: { HOME: home, XDG_CACHE_HOME: "" } });
  assert.deepEqual(archive.unpacked(`${home}/.cache/mpcomm`), WHOLE);
});

ioTest(
  "a cache from which nothing may be started is passed over, and named if there is no other",
  {
    ignore: !await succeeds("unshare", [
      "-rm",
      "mount",
      "-t",
      "tmpfs",
      "-o",
      "noexec",
      "none",
      "/mnt",
    ]),
  },
  async () => {
    await using archive = await Archive.make(ECHO);
    const { folder, path } = archive;
    const inNamespace = (script: string, env: Record<string, string>) =>
      archive.run(["-rm", "sh", "-c", `${script} && exec "$1" x`, "sh", path], {
        file: "unshare",
        env,
      });
    const mount = (place: string) => `mount -t tmpfs -o noexec none '${place}'`;
    await Deno.mkdir(`${folder}/home`);
    await Deno.mkdir(`${folder}/temporary`);
    const env = { XDG_CACHE_HOME: `${folder}/home`, TMPDIR: `${folder}/temporary` };
    const one = await inNamespace(mount(`${folder}/home`), env);
    assert.deepEqual(one, { code: 0, stdout: "[x]\n", stderr: "" });
    await Deno.remove(`${folder}/temporary`, { recursive: true });
    await Deno.mkdir(`${folder}/temporary`);
    const both = `${mount(`${folder}/home`)} && ${mount(`${folder}/temporary`)}`;
    const { code, stdout, stderr } = await inNamespace(both, env);
    assert.deepEqual([code, stdout], [1, ""]);
    const why = "cannot unpack into [^\n]*: its file system doesn't let programs run \\(noexec\\)";
    assert.match(stderr, new RegExp(`^mpcomm: ${why}; ${why}; ${FOLDER_REMEDY}\n$`));
  },
);

ioTest("a tool that the first start lacks is named in one line", async () => {
  await using archive = await Archive.make(ECHO);
  const bin = `${archive.folder}/bin`;
  await Deno.mkdir(bin);
  const missing = (tool: string) => ({
    code: 1,
    stdout: "",
    stderr:
      `mpcomm: ${tool} is missing, and the first start needs it: install it, or correct PATH\n`,
  });
  const env = { PATH: bin };
  assert.deepEqual(await archive.run(["x"], { env }), missing("id"), "an empty PATH");
  const tools = ["id", "ls", "uname", "wc", "tail", "head", "gzip", "mkdir", "find", "rm"];
  for (const tool of [...tools, "chmod", "ln", "mv", "cat"]) {
    const found = await new Deno.Command("sh", { args: ["-c", `command -v ${tool}`] }).output();
    await Deno.symlink(new TextDecoder().decode(found.stdout).trim(), `${bin}/${tool}`);
  }
  for (const tool of ["uname", "gzip", "mv", "cat"]) {
    await Deno.rename(`${bin}/${tool}`, `${bin}/no-${tool}`);
    assert.deepEqual(await archive.run(["x"], { env }), missing(tool));
    assert.deepEqual(archive.unpacked(), []);
    await Deno.rename(`${bin}/no-${tool}`, `${bin}/${tool}`);
  }
  const whole = { code: 0, stdout: "[x]\n", stderr: "" };
  assert.deepEqual(await archive.run(["x"], { env }), whole, "it wants nothing else");
});

ioTest("a system without the libc that the runtime wants is told which", {
  ignore: Deno.build.os !== "linux",
}, async () => {
  await using archive = await Archive.make(ECHO);
  const bytes = await archiveBytes(ECHO, undefined, "/no/such/loader");
  writeExecutable(archive.path, bytes);
  const { code, stdout, stderr } = await archive.run();
  assert.deepEqual([code, stdout], [1, ""]);
  assert.match(stderr, /^mpcomm: cannot start its runtime: it needs glibc 2\.27 or newer: .*\n$/);
  assert.ok(!archive.unpacked().includes("mpcomm"));
});

ioTest("a runtime that fails is reported with the cause and a remedy", {
  ignore: Deno.build.os !== "linux",
}, async () => {
  await using archive = await Archive.make(ECHO);
  using folder = new TemporaryFolder();
  writeExecutable(archive.path, await archiveBytes(ECHO, undefined, `${folder}/loader`));
  for (
    const [failure, message] of [
      ["echo 'Error loading .npmrc: Not a directory'; exit 1", /HOME is .*: set it to a folder/],
      ["kill -KILL $$", /was killed \(check the free memory/],
      ["ulimit -c 0; kill -SYS $$", /died of SIGSYS: check .* sandbox/],
      ["echo 'loading shared libraries: libm.so.6: No such file'; exit 127", /libm.so.6: install/],
      ["echo 'x: Operation not permitted'; exit 126", /refuses to run programs .*XDG_CACHE_HOME/],
      ["[ $2 = --version ] || { echo 'Fatal process out of memory'; exit 133; }", /ulimit -v/],
    ] as const
  ) {
    writeExecutable(`${folder}/loader`, `#!/bin/sh\n${failure}\n`);
    const { code, stderr } = await archive.run();
    assert.match(stderr, message);
    assert.deepEqual([code, stderr.split("\n").length], [1, 2]);
  }
});

ioTest("a file for another system says so", async () => {
  await using archive = await Archive.make(ECHO);
  writeExecutable(archive.path, await archiveBytes(ECHO, "Plan9 vax"));
  const { code, stderr } = await archive.run();
  assert.equal(code, 1);
  assert.match(stderr, /^mpcomm: .* is made for Plan9 vax, this is .*\n$/);
  assert.deepEqual(archive.unpacked(), []);
});

ioTest("two versions share the runtime", async () => {
  await using archive = await Archive.make(ECHO);
  await archive.run();
  writeExecutable(archive.path, await archiveBytes("echo second"));
  assert.equal((await archive.run()).stdout, "second\n");
  assert.deepEqual(archive.unpacked(), [...WHOLE, ...WHOLE.slice(1)].sort());
});

ioTest("the same input gives the same bytes, another program others", async () => {
  assert.deepEqual(await archiveBytes(ECHO), await archiveBytes(ECHO));
  assert.notDeepEqual(await archiveBytes(ECHO), await archiveBytes(`${ECHO}#`));
});

Deno.test("words that the shell would read as syntax are refused", async () => {
  await assert.rejects(archiveBytes(ECHO, "Linux $(id)"), {
    name: "TypeError",
    message: 'Not a plain word for the shell head: "$(id)"',
  });
});

ioTest("a backup runs with a lower priority, and a coordinator doesn't", async () => {
  await using archive = await Archive.make(`ps -o nice= -p $$\n`);
  const niceness = async (...words: string[]) => parseInt((await archive.run(words)).stdout);
  const usual = await niceness();
  assert.equal(await niceness("coordinator", "c.conf"), usual);
  assert.equal(await niceness("coordinator", "backup", "b.db"), Math.min(19, usual + 5));
});

ioTest("a backup runs even if its priority can't be lowered", async () => {
  await using archive = await Archive.make(ECHO);
  const env = { PATH: `${archive.folder}:${Deno.env.get("PATH")}` };
  // BusyBox's nice gives up if setpriority is denied, and a system call filter of systemd kills it.
  for (const failure of ["echo denied >&2; exit 1", "kill -KILL $$"]) {
    writeExecutable(`${archive.folder}/nice`, `#!/bin/sh\n${failure}\n`);
    assert.deepEqual(await archive.run(["coordinator", "backup", "b.db"], { env }), {
      code: 0,
      stdout: "[coordinator]\n[backup]\n[b.db]\n",
      stderr: "",
    });
  }
});

ioTest(
  "participants, coordinators and copies of a store get a small heap, judge a large one",
  async () => {
    const start = await readStart();
    for (
      const [line, flags] of [
        ["participant a.conf --exec join", /no-turbofan/],
        ["peer --name a", new RegExp(`^${PEER_FLAGS.join(" ")}$`)],
        ["chat ada", /no-maglev/],
        ["manager", /no-maglev/],
        ["coordinator c.conf", /max-semi-space-size/],
        ["coordinator backup b.db", /pretenuring/],
        ["judge history.edn", /max-old-space-size/],
        ["participant a.conf msend --stdin", /^$/],
        ["participant --help", /^$/],
        ["coordinator status --watch", /^$/],
        ["lab participant", /^$/],
      ] as const
    ) {
      const args = ["-c", `${start}\nmpcomm_tune ${line}; printf %s "$mpcomm_tuning"`];
      const { stdout } = await new Deno.Command("sh", { args }).output();
      assert.match(new TextDecoder().decode(stdout), flags);
    }
  },
);

ioTest("lock and the status commands are compiled eagerly, into a cache of their own", async () => {
  const start = await readStart();
  using folder = new TemporaryFolder();
  for (
    const [line, cache, expected] of [
      ["tokenring ada lock -- ls --help", folder, /\/eager --no-lazy,/],
      ["tokenring ada status", folder, /\/eager --no-lazy,/],
      ["member status --group a", folder, /\/eager --no-lazy,/],
      ["coordinator status", folder, /\/eager --no-lazy,/],
      ["coordinator status", "/dev/null/deno", /\/deno $/],
      ["tokenring ada --start", folder, /(?<!eager) $/],
      ["tokenring --name status --start", folder, /(?<!eager) $/],
      ["tokenring ada --state status --start", folder, /(?<!eager) $/],
      ["tokenring --start -- ada", folder, /(?<!eager) $/],
      ["coordinator status --watch", folder, /(?<!eager) $/],
    ] as const
  ) {
    const script = `${start}\nmpcomm_tune ${line}; printf %s "$DENO_DIR $DENO_V8_FLAGS"`;
    const env = { DENO_DIR: String(cache), DENO_V8_FLAGS: "" };
    const { stdout } = await new Deno.Command("sh", { args: ["-c", script], env }).output();
    assert.match(new TextDecoder().decode(stdout), expected, line);
  }
});

ioTest(
  "Deno gets none of the user's runtime variables, except those for certificates",
  async () => {
    await using archive = await Archive.make(`env\n`);
    const runtime = {
      NODE_OPTIONS: "--require x",
      DENO_V8_FLAGS: "",
      DENO_DIR: "/d",
      DENO_NOT_INVENTED_YET: "it's $(exit 1) *",
      OTEL_DENO: "true",
      COMPLETE: "bash",
    };
    const kept = { DENO_CERT: "/ca", NODE_EXTRA_CA_CERTS: "/ca", TEXT: "a NODE_X=1 DENO_$(exit)=" };
    const { stdout } = await archive.run([], { env: { ...runtime, ...kept } });
    const lines = stdout.split("\n");
    for (const [name, value] of Object.entries(runtime)) {
      assert.ok(!lines.includes(`${name}=${value}`), name);
      assert.ok(lines.includes(`MPCOMM_USER_${name}=${value}`), name);
    }
    for (const [name, value] of Object.entries(kept)) assert.ok(lines.includes(`${name}=${value}`));
    assert.ok(lines.includes(`DENO_DIR=${Deno.realPathSync(archive.cache)}/mpcomm/deno`));
  },
);

/** Starts an archive once, lets `spoil` change its cache, and returns which cache the next start uses. */
async function cacheAfter(spoil: (paths: Record<string, string>) => void): Promise<string> {
  await using archive = await Archive.make(`echo "$program"\n`);
  const main = (await archive.run()).stdout.trim();
  const cache = `${archive.cache}/mpcomm`;
  spoil({ parent: archive.cache, cache, program: dirname(main), main, deno: `${cache}/deno` });
  const { stdout, stderr } = await archive.run();
  assert.equal(stderr, "");
  return /\/mpcomm-\d+\/\w+\/mpcomm\.js/.test(stdout) ? "temporary" : "home";
}

const PARTS = ["parent", "cache", "program", "main", "deno"];

ioTest("a cache that others can write to isn't used", async () => {
  for (const part of PARTS) {
    assert.equal(
      await cacheAfter((paths) => Deno.chmodSync(paths[part], 0o707)),
      "temporary",
      part,
    );
  }
  assert.equal(await cacheAfter(({ cache }) => Deno.chmodSync(cache, 0o1777)), "temporary");
  assert.equal(await cacheAfter(({ parent }) => Deno.chmodSync(parent, 0o1777)), "home");
});

ioTest("a link in a cache's path is followed, and what it leads to is checked", async () => {
  for (const [mode, expected] of [[0o755, "home"], [0o777, "temporary"]] as const) {
    const used = await cacheAfter(({ parent, cache }) => {
      Deno.mkdirSync(`${parent}/elsewhere`);
      Deno.chmodSync(`${parent}/elsewhere`, mode);
      Deno.renameSync(cache, `${parent}/elsewhere/moved`);
      Deno.symlinkSync("elsewhere/moved", cache);
    });
    assert.equal(used, expected);
  }
});

const IS_ROOT = HAS_PERMISSIONS && Deno.uid() === 0;
const OTHER = 61234;

ioTest("root doesn't use a cache that another user or group can change", {
  ignore: !IS_ROOT,
}, async () => {
  for (const part of PARTS) {
    const used = await cacheAfter((paths) => Deno.chownSync(paths[part], OTHER, null));
    assert.equal(used, "temporary", part);
  }
  for (const [group, expected] of [[0, "home"], [OTHER, "temporary"]] as const) {
    const used = await cacheAfter(({ parent }) => {
      Deno.chownSync(parent, null, group);
      Deno.chmodSync(parent, 0o775);
    });
    assert.equal(used, expected);
  }
});

ioTest("root leaves nothing in another user's home", { ignore: !IS_ROOT }, async () => {
  await using archive = await Archive.make(ECHO);
  const home = `${archive.folder}/home`;
  Deno.mkdirSync(home);
  Deno.chownSync(home, OTHER, OTHER);
  const result = await archive.run(["x"], { env: { HOME: home, XDG_CACHE_HOME: "" } });
  assert.deepEqual(result, { code: 0, stdout: "[x]\n", stderr: "" });
  assert.deepEqual([...Deno.readDirSync(home)], []);
});

ioTest("a temporary folder with the setgid bit is used", async () => {
  await using archive = await Archive.make(ECHO);
  Deno.chmodSync(archive.folder, 0o3777);
  const result = await archive.run(["x"], { env: { HOME: "", XDG_CACHE_HOME: "" } });
  assert.deepEqual(result, { code: 0, stdout: "[x]\n", stderr: "" });
});

const WITH_MOUNTS = {
  ignore: !IS_ROOT || !await succeeds("unshare", ["-m", "setpriv", `--reuid=${OTHER}`, "true"]),
};

/**
 * Runs `script` as root, with a new /tmp that has the mount `options`. It finds the executable, which
 * prints its cache, and an empty `home` in /mnt; `user COMMAND` runs a command as another user.
 */
async function withTmp(options: string, script: string) {
  await using archive = await Archive.make(`echo "\${program%/*/*}"\n`);
  const setup = `exec 3<"$1" && mount -t tmpfs -o mode=755 none /mnt && cd /mnt &&
    cat <&3 >mpcomm && chmod 755 mpcomm && mkdir -m 755 home &&
    mount -t tmpfs -o ${options} none /tmp || exit 99
    user() { setpriv --reuid=${OTHER} --regid=${OTHER} --clear-groups "$@"; }`;
  return await archive.run(["-m", "sh", "-c", `${setup}\n${script}`, "sh", archive.path], {
    file: "unshare",
    env: { HOME: "/mnt/home", XDG_CACHE_HOME: "", TMPDIR: "" },
  });
}

const IN_HOME = "/mnt/home/.cache/mpcomm";
const IN_TMP = `/tmp/mpcomm-${OTHER}`;
const SHARED_HOME = `chown ${OTHER}:0 home && chmod 775 home && chgrp ${OTHER + 1} home`;

for (
  const [what, options, setup, cache] of [
    ["/tmp without the sticky bit", "mode=777", ":", IN_TMP],
    ["/tmp with the setgid bit", "mode=2777", ":", IN_TMP],
    ["only folders that everybody can write to", "mode=777", "chmod 777 home", IN_HOME],
    ["a shared home and a noexec /tmp", "noexec", SHARED_HOME, IN_HOME],
    ["a shared home and a secure /tmp", "mode=1777", SHARED_HOME, IN_TMP],
    [
      "TMPDIR without the sticky bit",
      "ro",
      "mkdir -m 777 t && TMPDIR=/mnt/t",
      `/mnt/t/mpcomm-${OTHER}`,
    ],
    ["a cache that root has unpacked", "ro", "./mpcomm >/dev/null && chmod -R a+rX home", IN_HOME],
  ]
) {
  ioTest(`a user other than root can start with ${what}`, WITH_MOUNTS, async () => {
    const result = await withTmp(options, `${setup} && user ./mpcomm && user ./mpcomm`);
    assert.deepEqual(result, { code: 0, stdout: `${cache}\n`.repeat(2), stderr: "" });
  });
}

ioTest(
  "the last resort is never root's, nor a folder that isn't private",
  WITH_MOUNTS,
  async () => {
    for (
      const script of [
        "chmod 777 home && ./mpcomm",
        `mkdir -m 777 ${IN_TMP} && user ./mpcomm`,
        `user mkdir -m 770 ${IN_TMP} && user ./mpcomm`,
        `user mkdir -m 700 /tmp/real && user ln -s real ${IN_TMP} && user ./mpcomm`,
      ]
    ) {
      const { code, stdout, stderr } = await withTmp("mode=777", script);
      assert.deepEqual([code, stdout], [1, ""], script);
      assert.ok(stderr.endsWith(`; ${REMEDY}\n`), stderr);
    }
  },
);

ioTest("each folder that can't be written is named with its cause", WITH_MOUNTS, async () => {
  const { stderr } = await withTmp("ro", "LC_ALL=C user ./mpcomm");
  assert.equal(
    stderr,
    `mpcomm: cannot unpack into ${IN_HOME}: Permission denied; ` +
      `cannot make ${IN_TMP}: Read-only file system; ${FOLDER_REMEDY}\n`,
  );
});

ioTest("a new executable can be tried although TMPDIR is noexec", WITH_MOUNTS, async () => {
  await using archive = await Archive.make(`echo mpcomm 1.2.3\n`);
  const module = new URL("../../scripts/try_executable.ts", import.meta.url);
  const code = `import { tryExecutable } from "${module}";
    await tryExecutable(Deno.args[0], "1.2.3");`;
  const script = `mount -t tmpfs -o noexec none /mnt && TMPDIR=/mnt exec "$@"`;
  const words = ["-m", "sh", "-c", script, "sh", Deno.execPath(), "eval", code, archive.path];
  const result = await archive.run(words, { file: "unshare", env: { DENO_DIR: "/mnt/deno" } });
  assert.deepEqual(result, { code: 0, stdout: "", stderr: "" });
  assert.deepEqual(Array.from(Deno.readDirSync(archive.folder), ({ name }) => name), ["mpcomm"]);
});
