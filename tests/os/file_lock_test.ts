import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { tryLockPath } from "../../src/os/file_lock.ts";
import { asWindows } from "../as_windows.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

for (const [where, pretend] of [["here", () => null], ["as on Windows", asWindows]] as const) {
  ioTest(`a file or folder has one holder by any path, and no trace remains, ${where}`, () => {
    using _system = pretend();
    using folder = new TemporaryFolder();
    Deno.writeTextFileSync(`${folder}/a`, "text");
    for (const name of ["a", "", "a", ""]) {
      using lock = tryLockPath(`${folder}/${name}`);
      assert.notEqual(lock, null);
      assert.equal(tryLockPath(`${folder}/./${name}`), null);
      assert.equal(tryLockPath(`${folder}/${name}`), null);
      assert.equal(Deno.readTextFileSync(`${folder}/a`), "text");
    }
    assert.deepEqual(readdirSync(`${folder}`), ["a"]);
  });

  ioTest(`a lock outlasts a replacement, and a failed one, ${where}`, () => {
    using _system = pretend();
    using folder = new TemporaryFolder();
    for (const name of ["a", "b", "c"]) Deno.writeTextFileSync(`${folder}/${name}`, name);
    using lock = tryLockPath(`${folder}/a`)!;
    lock.replace(Deno.openSync(`${folder}/b`), `${folder}/b`);
    using other = Deno.openSync(`${folder}/c`);
    assert.throws(() => lock.replace(other, `${folder}/missing`), Deno.errors.NotFound);
    assert.equal(tryLockPath(`${folder}/a`), null);
    assert.equal(Deno.readTextFileSync(`${folder}/a`), "b");
  });
}

ioTest("on Windows, a leftover lock file is removed, but not a user's file of that name", () => {
  using _system = asWindows();
  using folder = new TemporaryFolder();
  for (const [name, text] of [["a", ""], ["b", "mine"]]) {
    for (const suffix of ["", "-lock"]) Deno.writeTextFileSync(`${folder}/${name}${suffix}`, text!);
    tryLockPath(`${folder}/${name}`)!.release();
  }
  assert.deepEqual(readdirSync(`${folder}`).sort(), ["a", "b", "b-lock"]);
});

testWith("POSIX files")("a lock and the flock of earlier releases exclude each other", () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/a`, "");
  for (const path of [`${folder}`, `${folder}/a`]) {
    using released = Deno.openSync(path);
    const lock = tryLockPath(path)!;
    assert.equal(released.tryLockSync(true), false);
    lock.release();
    assert.equal(released.tryLockSync(true), true);
    assert.equal(tryLockPath(path), null);
  }
});
