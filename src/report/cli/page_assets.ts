/**
 * Provides a page's script and style. A bundled program contains them. From the sources, they come
 * from `scripts/page.ts`, which builds them on demand and caches them.
 */

import { fileURLToPath } from "node:url";
import { programOutput } from "../../os/subprocess.ts";

/** What `scripts/program_bundle.ts` replaces with the assets of the page that it names. */
type Placeholder = `@MPCOMM_PAGE:${string}@`;

/**
 * Returns a function that loads a page's assets once. That function throws an `Error` with a
 * one-line message if they can't be built.
 */
export function pageLoader<Assets extends object>(
  embedded: Assets | Placeholder,
): () => Promise<Assets> {
  if (typeof embedded !== "string") return () => Promise.resolve(embedded);
  const name = embedded.slice(embedded.indexOf(":") + 1, -1);
  let built: Assets | undefined;
  return async () => built ??= await buildFromSources<Assets>(name);
}

async function buildFromSources<Assets>(name: string): Promise<Assets> {
  if (Deno.build.standalone || !import.meta.url.endsWith(".ts")) {
    throw new Error(`This build has no ${name} page: build mpcomm with 'deno task compile'`);
  }
  const { success, code, stdout, stderr } = await programOutput(Deno.execPath(), {
    args: ["run", "--quiet", "--allow-all", "scripts/page.ts", "--print", name],
    cwd: fileURLToPath(new URL("../../../", import.meta.url)),
    env: { NO_COLOR: "1" },
  });
  const decoder = new TextDecoder();
  if (success) return JSON.parse(decoder.decode(stdout));
  const reason = /^(?:page|error): (.*)/m.exec(decoder.decode(stderr))?.[1] ?? `exit code ${code}`;
  throw new Error(
    `Cannot build the ${name} page, whose first build needs the npm registry: ${reason}`,
  );
}
