import assert from "node:assert/strict";
import { processShape } from "../../../src/report/model/shapes.ts";

Deno.test("eight processes have eight shapes of about the same size", () => {
  const all = Array.from({ length: 8 }, (_, process) => processShape(process));
  const outlines = all.map((shape) =>
    shape.map(([x, y]) => `${x.toFixed(2)} ${y.toFixed(2)}`).sort().join()
  );
  assert.equal(new Set(outlines).size, 8);
  for (const shape of all) {
    const reach = Math.max(...shape.map(([x, y]) => Math.hypot(x, y)));
    assert.ok(reach >= 1 && reach < 1.51, String(reach));
  }
  assert.equal(processShape(9), processShape(1));
});
