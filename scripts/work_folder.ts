/** The folder where a script builds what it then moves into place. */

import { join } from "node:path";

/** Signals that would end the script, each with its exit code. */
const SIGNALS: readonly (readonly [Deno.Signal, code: number])[] = [
  ["SIGINT", 130],
  ["SIGTERM", 143],
  ...(Deno.build.os === "windows" ? [] : [["SIGHUP", 129] as const]),
];

/** No script runs longer: anything older belongs to one that was killed. */
const ABANDONED_MS = 24 * 3600 * 1000;

/**
 * Calls `work` with a new folder in `place`, whose name begins with `prefix`.
 *
 * It is beside the target, so that the last step is a rename: no one ever starts half a file. It is
 * removed at the end, even after a signal; one left behind by a killed script is removed when a day
 * old.
 */
export async function inWorkFolder<T>(
  place: string,
  prefix: string,
  work: (folder: string) => Promise<T>,
): Promise<T> {
  await Deno.mkdir(place, { recursive: true });
  await removeAbandoned(place, prefix);
  const folder = await Deno.makeTempDir({ dir: place, prefix });
  const handlers = SIGNALS.map(([signal, code]) => {
    const stop = () => {
      removeNow(folder);
      Deno.exit(code);
    };
    Deno.addSignalListener(signal, stop);
    return [signal, stop] as const;
  });
  try {
    return await work(folder);
  } finally {
    for (const [signal, stop] of handlers) Deno.removeSignalListener(signal, stop);
    await Deno.remove(folder, { recursive: true });
  }
}

/** A child that hasn't yet noticed the signal may still be writing: then check again. */
function removeNow(folder: string): void {
  for (let attempt = 0; attempt < 10; attempt++) {
    try {
      return Deno.removeSync(folder, { recursive: true });
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return;
    }
  }
}

async function removeAbandoned(place: string, prefix: string): Promise<void> {
  for await (const { name } of Deno.readDir(place)) {
    if (!name.startsWith(prefix)) continue;
    const path = join(place, name);
    const { mtime } = await Deno.stat(path).catch(() => ({ mtime: null }));
    const isOld = mtime !== null && Date.now() - mtime.getTime() > ABANDONED_MS;
    // Another script may be faster.
    if (isOld) await Deno.remove(path, { recursive: true }).catch(() => {});
  }
}
