import assert from "node:assert/strict";
import { ActiveCoordinator } from "../../../src/coordinator/host/active_coordinator.ts";

Deno.test("a restore names the member that revealed it, though its turn comes later", async () => {
  const loss = { after: 0, upTo: 1 };
  const summary = { store: "old", lastSeq: 0, kept: 0, history: { restores: [loss] } };
  // A replicated core queues its input, and is due until it has started a turn for it.
  const core = { deadline: 0, deliveredCount: 0, linkOpened() {} };
  const events: unknown[] = [];
  const coordinator = new ActiveCoordinator({
    createCore: () => core,
    storeSummary: () => summary,
    now: () => 0,
    onEvent: (event) => events.push(event),
  } as never);
  coordinator.linkOpened(1, "ada", "session", 1);
  coordinator.afterTurn(); // The servers reply to an earlier write.
  summary.store = "new";
  coordinator.afterTurn();
  await coordinator.close();
  assert.deepEqual(events.at(-1), { type: "restored", id: "ada", loss });
});
