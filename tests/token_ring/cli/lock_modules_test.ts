/** `lock -- COMMAND` runs once for each critical section, so it loads little. */

import assert from "node:assert/strict";
import { ioTest } from "../../permissions.ts";

/** A static import or re-export that isn't only of types. */
const IMPORT = /^(?:import|export) (?!type )[^;]*? from "(\.[^"]+)";$/gm;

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
