import assert from "node:assert/strict";
import { computeMachineId } from "../../../src/peer/host/machine_id.ts";

Deno.test("a machine's ID is stable, and has 32 hexadecimal digits", async () => {
  const id = await computeMachineId();
  assert.match(id, /^[0-9a-f]{32}$/);
  assert.equal(await computeMachineId(), id);
});
