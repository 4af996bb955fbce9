import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { fetchPackage, type PinnedPackage } from "../../../scripts/release/npm_package.ts";
import { writeExecutable } from "../../executable_file.ts";
import { ioTest } from "../../permissions.ts";

const CONTENT = "an archive\n";

/** A pin of `content`. */
function pinOf(content: string): PinnedPackage {
  const integrity = `sha512-${createHash("sha512").update(content).digest("base64")}`;
  return { package: "@deno/a-machine", version: "1.2.3", integrity };
}

/** A folder with an `npm` of its own, which `script` says what to do, and an empty cache. */
class FakeNpm implements AsyncDisposable {
  readonly folder = Deno.makeTempDirSync({ prefix: "mpcomm npm " });
  readonly cached = `${this.folder}/cache/mpcomm-release/deno-a-machine-1.2.3.tgz`;
  readonly env: Record<string, string> = {
    PATH: `${this.folder}:${Deno.env.get("PATH")}`,
    XDG_CACHE_HOME: `${this.folder}/cache`,
  };

  constructor(script: string) {
    writeExecutable(`${this.folder}/npm`, `#!/bin/sh\necho "$*" >>"$0.calls"\n${script}\n`);
  }

  /** Fetches the archive of a pin of `content`, as text. */
  async fetch(content: string): Promise<string> {
    return new TextDecoder().decode(await fetchPackage(pinOf(content), this.env));
  }

  /** What it was called with. */
  calls(): string[] {
    return Deno.readTextFileSync(`${this.folder}/npm.calls`).trimEnd().split("\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.folder, { recursive: true });
  }
}

/** An `npm pack` that gives `content`; it runs in the folder that the archive is wanted in. */
const giving = (content: string) => `printf %s '${content}' >deno-a-machine-1.2.3.tgz`;

ioTest("npm is asked once, and then the cache", async () => {
  await using npm = new FakeNpm(giving(CONTENT));
  for (let i = 0; i < 3; i++) assert.equal(await npm.fetch(CONTENT), CONTENT);
  assert.equal(npm.calls().length, 1);
  assert.match(npm.calls()[0]!, /^pack .* @deno\/a-machine@1\.2\.3$/);
});

ioTest("a damaged cache is not trusted, and is rebuilt", async () => {
  await using npm = new FakeNpm(giving(CONTENT));
  await npm.fetch(CONTENT);
  for (const damaged of ["", CONTENT.slice(1), `${CONTENT}\n`]) {
    await Deno.writeTextFile(npm.cached, damaged);
    assert.equal(await npm.fetch(CONTENT), CONTENT);
    assert.equal(await Deno.readTextFile(npm.cached), CONTENT);
  }
  assert.equal(npm.calls().length, 4);
});

ioTest("another package under the same name is refused, and not kept", async () => {
  await using npm = new FakeNpm(giving("an archivE\n"));
  await assert.rejects(npm.fetch(CONTENT), {
    message: "@deno/a-machine@1.2.3 is not the one that was pinned: " +
      `it has ${pinOf("an archivE\n").integrity}`,
  });
  assert.throws(() => Deno.statSync(npm.cached), Deno.errors.NotFound);
});

ioTest("a cache that cannot be written costs nothing but time", async () => {
  await using npm = new FakeNpm(giving(CONTENT));
  await Deno.writeTextFile(`${npm.folder}/cache`, "not a folder");
  for (let i = 0; i < 2; i++) assert.equal(await npm.fetch(CONTENT), CONTENT);
  assert.equal(npm.calls().length, 2);
});

ioTest("what npm complains about is told in a line", async () => {
  const said = [
    "npm error code E404",
    "npm error 404 No match found for version 1.2.3",
    "npm error",
  ];
  await using npm = new FakeNpm(`printf '%s\n' '${said.join("' '")}' >&2; exit 1`);
  await assert.rejects(npm.fetch(CONTENT), {
    message: "Cannot fetch @deno/a-machine@1.2.3: 404 No match found for version 1.2.3",
  });
  await Deno.writeTextFile(`${npm.folder}/npm`, "#!/bin/sh\n");
  await assert.rejects(npm.fetch(CONTENT), {
    message: "Cannot fetch @deno/a-machine@1.2.3: npm wrote no file",
  });
  npm.env.PATH = "/nonexistent";
  await assert.rejects(npm.fetch(CONTENT), { message: "There is no npm on the PATH" });
});
