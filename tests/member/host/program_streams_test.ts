import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { openStreams } from "../../../src/member/host/program_streams.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { poll } from "../../waiter.ts";

testWith("Unix sockets")(
  "a program at a Unix socket keeps reading after closing its output",
  async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/member`;
    const opening = openStreams(path, new AbortController().signal);
    const program = connect({ path, allowHalfOpen: true });
    program.end("hello");
    const { input, output } = (await opening)!;
    let said = "";
    input.on("data", (bytes) => said += bytes);
    await once(input, "end");
    assert.equal(said, "hello");
    output.end("goodbye");
    assert.equal(await text(program), "goodbye");
    assert.ok(!existsSync(path));
  },
);

testWith("Unix sockets")("stopping before a program connects opens nothing", async () => {
  using folder = new TemporaryFolder();
  const stop = new AbortController();
  const opening = openStreams(`${folder}/member`, stop.signal);
  stop.abort();
  assert.equal(await opening, null);
  assert.equal(await openStreams(`${folder}/member`, stop.signal), null);
});

testWith("Unix sockets")(
  "of two programs that connect at the same time, one is refused",
  async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/member`;
    const opening = openStreams(path, new AbortController().signal);
    const programs = [1, 2].map(() => connect({ path }).resume());
    const { output } = (await opening)!;
    await Promise.race(programs.map((program) => once(program, "close")));
    output.end();
    await Promise.all(programs.map((program) => program.closed || once(program, "close")));
  },
);

testWith("Unix sockets")(
  "the socket of a member that was killed is taken over, and that of a living one isn't",
  async () => {
    using folder = new TemporaryFolder();
    // Nearly as long as the path of a socket may be.
    const path = `${folder}/member`.padEnd(103, "r");
    const { signal } = new AbortController();
    const code =
      `Deno.listen({ transport: "unix", path: "${path}" }); Deno.kill(Deno.pid, "SIGKILL")`;
    await new Deno.Command(Deno.execPath(), { args: ["eval", code] }).output();
    assert.ok(existsSync(path));
    const opening = openStreams(path, signal);
    const program = await poll(
      `socket at ${path}`,
      () => Deno.connect({ transport: "unix", path }).catch(() => null),
    );
    program.close();
    (await opening)!.output.destroy();

    using living = Deno.listen({ transport: "unix", path });
    await assert.rejects(openStreams(path, signal), /there is already a file with this name/);
    assert.equal(Deno.readDirSync(`${folder}`).toArray().length, 1);
    assert.equal(living.addr.path, path);
  },
);

testWith("Unix sockets")("a path that is taken is named", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/notes.txt`;
  await Deno.writeTextFile(path, "mine");
  await assert.rejects(openStreams(path, new AbortController().signal), {
    message: `Can't listen at ${path}: there is already a file with this name`,
  });
  assert.equal(await Deno.readTextFile(path), "mine");
});
