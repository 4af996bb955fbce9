/** Keeps what commands store between runs out of the developer's home. */

import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Test modules that share a process share its environment too. */
function temporaryStateHome(): string {
  return join(tmpdir(), `mpcomm-state-${Deno.pid}`);
}

/**
 * Points `XDG_STATE_HOME` and `XDG_CONFIG_HOME`, for this process and its children, to a folder that
 * is removed at the end.
 */
export function useTemporaryStateHome(): void {
  const path = temporaryStateHome();
  Deno.env.set("XDG_STATE_HOME", path);
  Deno.env.set("XDG_CONFIG_HOME", join(path, "config"));
  globalThis.addEventListener("unload", () => rmSync(path, { recursive: true, force: true }));
}

/** Removes the markers of an earlier test's group at this port, so that a new group may start there. */
export function removeRunMarkers(port: number | string): void {
  const folder = join(temporaryStateHome(), "mpcomm", "member");
  for (const name of existsSync(folder) ? readdirSync(folder) : []) {
    const path = join(folder, name);
    try {
      if (readFileSync(path, "utf8").includes(`:${port}"`)) rmSync(path);
    } catch {
      // Another test has renamed or removed the file.
    }
  }
}
