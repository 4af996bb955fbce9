import assert from "node:assert/strict";
import type { Member, View } from "../../../../src/multicast/protocol/views/view.ts";
import { listDepartures } from "../../../../src/multicast/protocol/views/view_sync_outbox.ts";

function member(id: number, incarnation = 0): Member {
  return { id, incarnation, name: `p${id}`, host: "host", port: 1000 + id };
}

Deno.test("a rejoining process is reported as silent, although its former incarnation has ended", () => {
  const members = [0, 1, 2, 3, 4].map((id) => member(id));
  const view: View = { group: 1, number: 1, members, joiners: [] };
  const next = {
    members: [member(0), member(1, 1)],
    joiners: [1],
    left: [4],
    cut: [0, 0, 0, 0, 0],
    time: 0,
  };
  const departures = listDepartures(view, next, { hasCrashed: () => true }, [member(2, 1)]);
  assert.deepEqual(
    departures.map(({ member, why }) => [member.id, why]),
    [[1, "silent"], [2, "silent"], [3, "ended"], [4, "left"]],
  );
});
