/**
 * Preloaded into every test module. If a module calls `Deno.exit(0)` while it loads, `deno test`
 * skips all of its tests and reports success.
 */

Deno.exit = (code?: number): never => {
  throw new Error(`a test module called Deno.exit(${code ?? ""})`);
};
