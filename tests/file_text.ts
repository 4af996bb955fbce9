/**
 * Waits for what a program writes to a file:
 *
 * ```ts
 * import { untilFile } from "./file_text.ts";
 *
 * const path = await Deno.makeTempFile();
 * void Deno.writeTextFile(path, "ready");
 * await untilFile(path, (text) => text === "ready");
 * ```
 */

import { inTime } from "./waiter.ts";

/** Resolves when the file has such a text. */
export async function untilFile(path: string, isSuch: (text: string) => boolean): Promise<void> {
  using watcher = Deno.watchFs(path);
  let text = "";
  const look = async () => {
    text = await Deno.readTextFile(path);
    return isSuch(text);
  };
  const wait = async () => {
    if (await look()) return;
    for await (const _ of watcher) if (await look()) return;
  };
  await inTime(wait(), () => `other text in ${path} than ${text}`);
}
