import assert from "node:assert/strict";
import { Gathering } from "../../../../src/multicast/protocol/standing/gathering.ts";

/** A process that asks to be let in. */
function stranger(id: number) {
  return { id, name: `p${id}`, host: "10.0.0.1", port: id, life: 0 };
}

Deno.test("whoever asks without end isn't remembered without end, unlike those who go on asking", () => {
  const gathering = new Gathering({ isStatic: false, isCareful: true }, 0);
  const [gone, here] = [stranger(1), stranger(2)];
  gathering.note(gone, 5);
  for (let id = 3; id < 5000; id++) {
    gathering.note(here, 5);
    gathering.note(stranger(id), 1);
  }
  assert.ok(gathering.isOutdated(4, [here]));
  assert.ok(!gathering.isOutdated(4, [gone]));
});
