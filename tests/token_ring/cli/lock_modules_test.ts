/** `lock -- COMMAND` runs once for each critical section, so it loads little. */

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { BUNDLE_FLAGS } from "../../../src/os/self_command.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { unpackBuiltProgram } from "../../scripts/built_program.ts";
import { Ring } from "./rings.ts";

/** A static import or re-export that isn't only of types. */
const IMPORT = /^(?:import|export) (?!type )[^;]*? from "(\.[^"]+)";$/gm;

/** The modules of Node.js that take 10 ms or more to load. */
const SLOW_MODULE = /^node:(?:process|module)$|^ext:deno_node\/(?:fs|net|zlib)\.[jt]s$/;

/** Each costs about 0.2 ms. Without merged chunks, there are over 130. */
const MAX_MODULES = 75;

/** Returns the names of the source files that loading this file of `src/token_ring` loads. */
function loadedBy(path: string): string[] {
  const urls = new Set([new URL(`../../../src/token_ring/${path}`, import.meta.url).href]);
  for (const url of urls) {
    for (const [, specifier] of Deno.readTextFileSync(new URL(url)).matchAll(IMPORT)) {
      urls.add(new URL(specifier!, url).href);
    }
  }
  return Array.from(urls, (url) => url.split("/").at(-1)!);
}

ioTest("lock spawns its guard before it loads the ring's client", () => {
  const loaded = loadedBy("cli/run_tokenring_lock.ts");
  assert.ok(loaded.includes("guard_connection.ts"));
  assert.ok(!loaded.includes("ring_client.ts"));
});

ioTest("the client of a running node doesn't load the node's protocol", () => {
  const loaded = loadedBy("cli/lock_connector.ts");
  assert.ok(loaded.includes("ring_client.ts"));
  assert.ok(!loaded.includes("token_ring.ts"));
  assert.ok(loadedBy("host/ring_node.ts").includes("token_ring.ts"));
});

testWith("Linux")("the built lock and its guard load few modules, and no slow ones", async () => {
  await using ring = Ring.of("a");
  await ring.startAll();
  const main = unpackBuiltProgram(`${ring.folder}/program`);
  const { success } = await new Deno.Command(Deno.execPath(), {
    args: ["run", ...BUNDLE_FLAGS, main, ...ring.words("a", "lock", "--", "true")],
    env: { DENO_DIR: `${ring.folder}/deno` },
    stderr: "inherit",
  }).output();
  assert.ok(success);
  // Deno's code cache lists all that both processes have loaded, its own modules too.
  using cache = new DatabaseSync(`${ring.folder}/deno/v8_code_cache_v2`);
  const loaded = cache.prepare("SELECT specifier FROM codecache").all()
    .map(({ specifier }) => String(specifier));
  assert.ok(loaded.some((name) => name.includes("guard_process")));
  assert.deepEqual(loaded.filter((name) => SLOW_MODULE.test(name)), []);
  const count = loaded.filter((name) => name.startsWith("file:")).length;
  assert.ok(count <= MAX_MODULES, `${count} modules: see START_UP_STEPS in scripts/bundle.ts`);
});
