/**
 * Where somebody sits who reads a page: a folder that is empty at first, a machine that nobody else
 * uses, and `mpcomm` on the PATH.
 */

import { ProgramFolder } from "../app/cli/program_folder.ts";
import { Machines } from "../cli/network_namespaces.ts";
import type { Place } from "./session.ts";

/** Makes such a place, which goes away with `owned`. */
export async function makeDesk(owned: AsyncDisposableStack): Promise<Place> {
  const programs = owned.use(await ProgramFolder.create());
  const machines = owned.use(await Machines.create(1));
  return {
    folder: await makeFolder(owned),
    env: {
      PATH: programs.searchPath,
      HOME: await makeFolder(owned),
      XDG_CACHE_HOME: cacheFolder(),
      NO_COLOR: "1",
      TERM: "xterm",
    },
    prefix: machines.all[0]!.prefix,
  };
}

/** Makes an empty folder, which goes away with `owned`. */
export async function makeFolder(owned: AsyncDisposableStack): Promise<string> {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-page-" });
  owned.defer(async () => await Deno.remove(folder, { recursive: true }));
  return folder;
}

/** Where this user's mpcomm was unpacked, so that it isn't for every page. */
function cacheFolder(): string {
  return Deno.env.get("XDG_CACHE_HOME") ?? `${Deno.env.get("HOME")}/.cache`;
}
