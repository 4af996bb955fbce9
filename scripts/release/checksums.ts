/** The list of checksums for `sha256sum -c` and `shasum -a 256 -c`. */

import { join } from "node:path";

/** Returns the list for the files `paths` of `folder`, sorted by path, one a line. */
export async function checksums(folder: string, paths: readonly string[]): Promise<string> {
  const lines: string[] = [];
  for (const path of paths.toSorted()) {
    const bytes = await Deno.readFile(join(folder, path));
    const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
    lines.push(`${hash}  ${path}\n`);
  }
  return lines.join("");
}
