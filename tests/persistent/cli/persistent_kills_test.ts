import assert from "node:assert/strict";
import { ioTest } from "../../permissions.ts";
import { PersistentGroup, runCommands } from "./persistent_group.ts";
import { disturbUnderLoad } from "./persistent_kills.ts";

/** `deno task campaigns kills` has more. */
const ROUNDS = 5;

ioTest("kills and pauses under load neither lose nor duplicate acknowledged messages", async () => {
  const result = await disturbUnderLoad(ROUNDS, 3);
  const { coordinatorKills, participantKills, stops, acknowledged } = result;
  assert.ok(coordinatorKills > 0 && participantKills > 0 && stops > 0, JSON.stringify(result));
  assert.ok(acknowledged > 1000);
});

ioTest(
  "after a power failure all members rejoin, and none conflicts with its old session",
  async () => {
    await using group = await PersistentGroup.startWithProcess();
    const ids = ["a", "b", "c"];
    const participants = await group.startProcesses(...ids);
    for (let i = 0; i < 6; i++) await runCommands(participants[i % 3]!, `msend ${i}`);
    for (const participant of participants) participant.kill("SIGKILL");
    await group.killCoordinator();
    for (const participant of participants) await participant.end();
    // They ask as soon as the coordinator is there, which still has them at their old addresses.
    const again = ids.map((id) => group.start(id, "--exec", "join"));
    await group.restartCoordinator();
    await Promise.all(again.map((one) => one.event("ok")));
    await runCommands(again[0]!, "msend all are back");
    await group.caughtUp(...ids);
    const texts = ["0", "1", "2", "3", "4", "5", "all are back"];
    for (const id of ids) assert.deepEqual(group.texts(id), texts);
  },
);
