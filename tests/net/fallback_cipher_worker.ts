/** Modifies records as on a system without OpenSSL. A worker has its own modules. */

import { seal } from "../../src/codec/encryption/aead.ts";
import { loadWasmSodium } from "../../src/codec/encryption/aead_implementations.ts";
import { assertModifiedRecordsAreRejected } from "./stream_pair.ts";

Deno.dlopen = () => {
  throw new Error("no such library");
};

await assertModifiedRecordsAreRejected();
// After this much traffic, WebAssembly takes over the small records from node:crypto.
for (let i = 0; i < 1000; i++) seal(new Uint8Array(32), i, new Uint8Array(0), new Uint8Array(1));
await loadWasmSodium();
await assertModifiedRecordsAreRejected();
self.postMessage("done");
