/** A log remembers the branches that it has left, wherever a new process starts to read it. */

import assert from "node:assert/strict";
import { formatMarkerLine } from "../../../src/participant/host/log_markers.ts";
import type { Rotation } from "../../../src/participant/host/log_rotation.ts";
import { ParticipantLog } from "../../../src/participant/host/participant_log.ts";
import { applyOffer, type LogState } from "../../../src/persistent/protocol/log_state.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const FIRST_BRANCH = "# store s after 0 for ada\n# epochs e@0\n" +
  "5\t2026-11-21T12:34:03.475Z\tben\thello\n";

/** Returns the markers for a store that was restored from a backup of the first branch. */
function offer(state: LogState, name: string, backupEnd: number, after = 0) {
  const epochs = [{ id: "e", after: 0 }, { id: name, after: backupEnd }];
  const restores = [{ store: "s", after: backupEnd, upTo: 5, at: 0 }];
  const history = { epochs, restores, deletions: [] };
  // A store records a further restore once the log has shown it where they diverge.
  if (state.store === "s~one" && name !== "one") restores.push({ ...restores[0], after: 2 });
  return applyOffer(state, { id: "ada", store: `s~${name}`, after, history, grantedRequest: null })!
    .markers;
}

/** Returns where a new process resumes if the backup that ends with message 4 is restored. */
async function resumePoint(path: string): Promise<number> {
  const log = await ParticipantLog.open(path, "ada");
  log.appendMarkers(offer(log.state, "two", 4));
  await log.close();
  return log.state.logged;
}

async function append(log: ParticipantLog, count: number, bytes: number): Promise<void> {
  const payload = new Uint8Array(bytes).fill(97);
  for (let i = 0; i < count; i++) {
    log.append([{ seq: log.state.logged + 1, at: 1000, sender: "ben", payload }]);
    await log.flush();
  }
}

const SCENES: Record<
  string,
  [Rotation | undefined, (log: ParticipantLog, path: string) => unknown]
> = {
  "a restart": [undefined, () => {}],
  "a gap": [undefined, (log) => log.appendMarkers(offer(log.state, "one", 2, 9))],
  "a checkpoint": [undefined, async (log, path) => {
    await append(log, 6, 1_000_000);
    assert.match(Deno.readTextFileSync(path), /^# checkpoint/m);
  }],
  "rotations": [100, (log) => append(log, 3, 100)],
  "a rotation by another program": [undefined, async (log, path) => {
    Deno.renameSync(path, `${path}.1`);
    await append(log, 1, 1);
  }],
};

for (const [name, [rotation, scene]] of Object.entries(SCENES)) {
  ioTest(`an abandoned branch is remembered after ${name}`, async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/ada.log`;
    Deno.writeTextFileSync(path, FIRST_BRANCH);
    const log = await ParticipantLog.open(path, "ada", rotation);
    log.appendMarkers(offer(log.state, "one", 2));
    await log.flush();
    await scene(log, path);
    await log.close();
    assert.equal(await resumePoint(path), 4);
  });
}

ioTest("a crash at any byte of a restore's markers forgets no branch", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/ada.log`;
  const state = { store: "s", logged: 5, isMember: true, epochs: [{ id: "e", after: 0 }] };
  const lines = offer(state, "one", 2).map(formatMarkerLine).join("");
  assert.match(lines, /^# abandoned e@5\n# epochs/m);
  for (let length = 0; length <= lines.length; length++) {
    Deno.writeTextFileSync(path, FIRST_BRANCH + lines.slice(0, length));
    assert.equal(await resumePoint(path), 4);
  }
  Deno.writeTextFileSync(path, (FIRST_BRANCH + lines).replaceAll("\n", "\r\n\r\n"));
  assert.equal(await resumePoint(path), 4);
});
