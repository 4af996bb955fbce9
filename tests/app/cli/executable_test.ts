import assert from "node:assert/strict";
import { VERSION } from "../../../src/cli/version.ts";
import { buildIfStale, IS_FROM_SOURCE } from "../../cli/mpcomm.ts";
import { RunningProcess, runToEnd } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

ioTest("the executable prints its version, its commit and its Deno version", async () => {
  const { code, stdout, stderr } = await runToEnd(["--version"]);
  assert.equal(stderr, "");
  const origin = IS_FROM_SOURCE ? "from source, " : "(commit [0-9a-f]{12,}( with changes)?, )?";
  const version = `mpcomm ${RegExp.escape(VERSION)} \\(${origin}Deno \\d+\\.\\d+\\.\\d+\\)`;
  assert.match(stdout, new RegExp(`^${version}\n$`));
  assert.equal(code, 0);
});

testWith("POSIX files")(
  "tests rebuild the executable if it is missing or older than a source",
  () => {
    using root = new TemporaryFolder();
    const tasks = { compile: "cat src/a.ts >dist/mpcomm && echo built >>builds" };
    for (const folder of ["src", "scripts"]) Deno.mkdirSync(`${root}/${folder}`);
    for (const file of ["main.ts", "src/a.ts"]) Deno.writeTextFileSync(`${root}/${file}`, "first");
    Deno.writeTextFileSync(`${root}/deno.json`, JSON.stringify({ tasks, lock: false }));
    Deno.writeTextFileSync(`${root}/deno.lock`, "");
    const build = () => Deno.readTextFileSync(buildIfStale(`${root}`));
    assert.deepEqual([build(), build()], ["first", "first"]);
    assert.equal(Deno.readTextFileSync(`${root}/builds`), "built\n");

    const later = new Date(Date.now() + 60_000);
    Deno.writeTextFileSync(`${root}/src/a.ts`, "second");
    Deno.utimeSync(`${root}/src/a.ts`, later, later);
    assert.equal(build(), "second");

    Deno.removeSync(`${root}/src/a.ts`);
    // Within one tick of the file system's clock, the folder would be no newer than the build.
    Deno.utimeSync(`${root}/src`, later, later);
    assert.throws(build, /deno task compile failed/);
  },
);

ioTest("the executable includes what it needs to serve metrics", async () => {
  const words = ["manager", "--listen", "127.0.0.1:0", "--json", "--metrics", "127.0.0.1:0"];
  await using manager = RunningProcess.start(words);
  await manager.event("listening");
  const { url } = await manager.event("metrics");
  const text = await (await fetch(String(url))).text();
  assert.match(text, /^mpcomm_manager_members 0$/m);
  if (Deno.build.os === "linux") assert.match(text, /^process_open_fds [1-9]\d*$/m);
  assert.match(text, /^process_resident_memory_bytes [1-9]\d+$/m);
});
