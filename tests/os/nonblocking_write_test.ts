import assert from "node:assert/strict";
import { ATOMIC_WRITE_BYTES, tryWrite } from "../../src/os/nonblocking_write.ts";
import { ioTest } from "../permissions.ts";

const MODULE = import.meta.resolve("../../src/os/nonblocking_write.ts");

ioTest(
  "a full pipe refuses a write instead of blocking, and has all that it accepted",
  async () => {
    // The pipe is only read after the child has exited. Where the system can't write to pipes without
    // blocking, the count is 0.
    const script = `
    import { tryWrite } from "${MODULE}";
    const line = new TextEncoder().encode("x".repeat(999) + "\\n");
    let count = 0;
    while (tryWrite(1, line) === line.length) count++;
    console.error(count);`;
    const child = new Deno.Command(Deno.execPath(), {
      args: ["eval", script],
      env: { NO_COLOR: "1" },
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const count = Number(await new Response(child.stderr).text());
    assert.equal((await child.status).code, 0);
    assert.equal(await new Response(child.stdout).text(), `${"x".repeat(999)}\n`.repeat(count));
  },
);

Deno.test("nothing is written to an invalid descriptor, or of a text that is too long", () => {
  assert.equal(tryWrite(-1, new Uint8Array(1)), 0);
  assert.equal(tryWrite(1, new Uint8Array(ATOMIC_WRITE_BYTES + 1)), 0);
});
