/** The `deno install` line of docs/install.md. It asks the npm registry for packages. */

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort } from "../free_ports.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

function readLine(): string {
  const lines = Deno.readTextFileSync(`${ROOT}docs/install.md`).match(/^deno install -g .*$/gm);
  assert.equal(lines?.length, 1);
  return lines[0];
}

/** Types `line` in the clone, and then `use` in another project. */
async function installAndUse(line: string, use: string) {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/deno.json`, '{ "imports": { "@optique/core": "./none.ts" } }');
  const env = {
    DENO_INSTALL_ROOT: `${folder}/root`,
    PATH: `${folder}/root/bin:${dirname(Deno.execPath())}:${Deno.env.get("PATH")}`,
  };
  const type = async (script: string, cwd: string) => {
    const output = await new Deno.Command("sh", { args: ["-c", script], env, cwd }).output();
    const [stdout, stderr] = [output.stdout, output.stderr].map((it) =>
      new TextDecoder().decode(it)
    );
    return { code: output.code, stdout, stderr };
  };
  const installed = await type(line, ROOT);
  assert.equal(installed.code, 0, installed.stderr);
  return await type(use, `${folder}`);
}

ioTest("the line in docs/install.md installs a command that works in any folder", async () => {
  const lock = "mpcomm tokenring --machines m --name a --state s lock -- echo ran";
  const result = await installAndUse(readLine(), `echo a 127.0.0.1:${freePort()} >m && ${lock}`);
  assert.deepEqual(result, { code: 0, stdout: "ran\n", stderr: "" });
});

ioTest("the installed command writes reports and the playground", async () => {
  const { code, stdout, stderr } = await installAndUse(
    readLine(),
    "mpcomm simulate order --seed 1 --report a.html >&2 && mpcomm playground --out b.html >&2 && " +
      "grep -l '^<script>' a.html b.html",
  );
  assert.deepEqual([code, stdout], [0, "a.html\nb.html\n"], stderr);
});

ioTest("installed without the configuration, it says so", async () => {
  const line = readLine().replace(" --config deno.json", "");
  const { code, stderr } = await installAndUse(line, "mpcomm lab");
  assert.match(stderr, /^mpcomm: [^\n]*--config[^\n]*deno\.json[^\n]*\n$/);
  assert.equal(code, 2);
});
