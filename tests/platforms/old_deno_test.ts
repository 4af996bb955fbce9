/** The tasks under a real old Deno, which comes from the npm registry. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import config from "../../deno.json" with { type: "json" };
import { runCommand } from "../../scripts/command.ts";
import { fetchPackage } from "../../scripts/release/npm_package.ts";
import { findInTar } from "../../scripts/release/tar.ts";
import { denoDir } from "../deno_dir.ts";
import { writeExecutable } from "../executable_file.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

/** Deno 2.3 is the first that reads the lock file, and so runs any of mpcomm's code. */
const OLD_DENO = {
  package: "@deno/linux-x64-glibc",
  version: "2.3.7",
  integrity:
    "sha512-wqu/aa5mm4dzHg1Fre9834MySs2aMW5YmVMrQS4b2cvB/h7au0EyERYKmKLUVtNuyqJJrcIG30rUDF7YeOo5UQ==",
};

ioTest("under an old Deno for Linux x86-64, every task names the version needed", {
  ignore: Deno.build.target !== "x86_64-unknown-linux-gnu",
}, async () => {
  using folder = new TemporaryFolder();
  const tar = gunzipSync(await fetchPackage(OLD_DENO));
  const { offsetBytes, sizeBytes } = findInTar(tar, "package/deno");
  writeExecutable(`${folder}/deno`, tar.subarray(offsetBytes, offsetBytes + sizeBytes));
  // It shares only the packages, because another version would reset the other caches.
  Deno.symlinkSync(`${await denoDir()}/npm`, `${folder}/npm`);
  const options = { cwd: ROOT, env: { DENO_DIR: `${folder}` } };
  for (const task of Object.keys(config.tasks)) {
    const { success, stderr } = await runCommand(`${folder}/deno`, ["task", "-q", task], options);
    assert.match(stderr, /^\w+: needs Deno 2\.9 or newer, and this is 2\.3\.7: .*\n$/);
    assert.ok(!success, task);
  }
});
