import assert from "node:assert/strict";
import config from "../../deno.json" with { type: "json" };
import { commitDay, describeCommit } from "../../scripts/commit.ts";
import { withCommit } from "../../scripts/program_bundle.ts";
import { versionLine } from "../../src/cli/version.ts";
import { canRun, testWith } from "../requirements.ts";

/** Runs git in `folder`, with nothing from the user's own configuration. */
async function git(folder: string, ...words: string[]): Promise<string> {
  const identity = ["-c", "user.name=A", "-c", "user.email=a@example.org"];
  const output = await new Deno.Command("git", {
    args: ["-C", folder, ...identity, ...words],
    env: { GIT_CONFIG_GLOBAL: "/dev/null", GIT_CONFIG_NOSYSTEM: "1" },
  }).output();
  assert.ok(output.success, new TextDecoder().decode(output.stderr));
  return new TextDecoder().decode(output.stdout).trim();
}

testWith("git", canRun("git", "--version"))(
  "a tree is described by its commit, and by whether it has changed since",
  async () => {
    const folder = await Deno.makeTempDir();
    try {
      assert.equal(await describeCommit(folder), "", "no repository");
      await git(folder, "init", "--quiet");
      assert.equal(await describeCommit(folder), "", "no commit");
      await Deno.mkdir(`${folder}/inner`);
      await Deno.writeTextFile(`${folder}/inner/file`, "one");
      await git(folder, "add", ".");
      await git(folder, "commit", "--quiet", "-m", "one");
      const commit = (await git(folder, "rev-parse", "HEAD")).slice(0, 12);
      assert.equal(await describeCommit(folder), commit);
      const day = await git(folder, "log", "-1", "--format=%cd", "--date=format:%Y-%m-%d");
      assert.match(day, /^\d{4}-\d\d-\d\d$/);
      assert.deepEqual([await commitDay(folder), await commitDay(`${folder}/inner`)], [day, ""]);
      assert.equal(await describeCommit(`${folder}/inner`), "", "somebody else's repository");
      await Deno.writeTextFile(`${folder}/notes`, "git doesn't know it");
      assert.equal(await describeCommit(folder), commit);
      await Deno.writeTextFile(`${folder}/inner/file`, "two");
      assert.equal(await describeCommit(folder), `${commit} with changes`);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
);

Deno.test("without git there is no commit to name", async () => {
  assert.equal(await describeCommit(".", { PATH: "/nonexistent" }), "");
  assert.equal(await commitDay(".", { PATH: "/nonexistent" }), "");
});

Deno.test("the commit has exactly one place in the program", () => {
  const place = ["@MPCOMM", "COMMIT@"].join("_");
  assert.deepEqual(withCommit(["a", `b "${place}" c`], "0123"), ["a", `b "0123" c`]);
  assert.throws(() => withCommit([""], "0123"), /has 0 places for the commit, and should have 1/);
  assert.throws(() => withCommit([place, place], "0123"), /has 2 places/);
});

Deno.test("the version names the commit, the sources, or neither", () => {
  const start = `mpcomm ${config.version}`;
  assert.equal(versionLine("0123456789ab", "2.9.6"), `${start} (commit 0123456789ab, Deno 2.9.6)`);
  assert.equal(
    versionLine("0123456789ab with changes", "2.9.6"),
    `${start} (commit 0123456789ab with changes, Deno 2.9.6)`,
  );
  assert.equal(versionLine("", "2.9.6"), `${start} (Deno 2.9.6)`);
  assert.equal(versionLine(), `${start} (from source, Deno ${Deno.version.deno})`);
});
