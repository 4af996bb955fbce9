/** Keeps what commands store between runs out of the developer's home. */

import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/**
 * Points `XDG_STATE_HOME` and `XDG_CONFIG_HOME`, for this process and its children, to a folder that
 * is removed at the end.
 */
export function useTemporaryStateHome(): void {
  // Test modules that share a process share its environment too.
  const path = join(tmpdir(), `mpcomm-state-${Deno.pid}`);
  Deno.env.set("XDG_STATE_HOME", path);
  Deno.env.set("XDG_CONFIG_HOME", join(path, "config"));
  globalThis.addEventListener("unload", () => rmSync(path, { recursive: true, force: true }));
}
