/**
 * The Deno of another platform, as stored in its package.
 *
 * A release embeds the package's original archive. The runtime thus keeps the signature that macOS
 * requires, and the build is reproducible, because nothing depends on the local zlib.
 */

import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import { type PackedPart, shortHash } from "../packed_part.ts";
import { executableKind } from "./executable_kind.ts";
import { fetchPackage } from "./npm_package.ts";
import type { Platform } from "./platforms.ts";
import { findInTar } from "./tar.ts";

/** Where packages have the executable. */
const ENTRY = "package/deno";

/**
 * Returns the Deno of `platform`: the package's own archive, as compressed by its makers, and where
 * in it the executable is.
 *
 * Throws an `Error` with a one-line message if the package is unavailable, or its content is for
 * another machine or version.
 */
export async function fetchRuntime({ runtime, kind }: Platform): Promise<PackedPart> {
  const gzip = await fetchPackage(runtime);
  const tar = gunzipSync(gzip);
  const { offsetBytes, sizeBytes } = findInTar(tar, ENTRY);
  const deno = new Uint8Array(tar.subarray(offsetBytes, offsetBytes + sizeBytes));
  const name = `The Deno in ${runtime.package}@${runtime.version}`;
  const found = executableKind(deno);
  if (found !== kind) throw new Error(`${name} is for another machine: ${found}, not ${kind}`);
  // How it identifies itself to servers.
  if (!Buffer.from(deno.buffer).includes(`Deno/${runtime.version}`)) {
    throw new Error(`${name} is of another version`);
  }
  return { gzip, skipBytes: offsetBytes, sizeBytes, hash: await shortHash(deno) };
}
