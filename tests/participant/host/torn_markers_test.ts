/** A crash while a participant writes a `store` marker and the `epochs` that belong to it. */

import assert from "node:assert/strict";
import { formatMarkerLine } from "../../../src/participant/host/log_markers.ts";
import { ParticipantLog } from "../../../src/participant/host/participant_log.ts";
import { applyOffer, headerMarkers } from "../../../src/persistent/protocol/log_state.ts";
import { ioTest } from "../../permissions.ts";
import { Group, type Member, TD_MS } from "../../persistent/protocol/group.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** Returns the state that a new process reads from a log, and the text that it keeps. */
async function reopen(text: string) {
  using folder = new TemporaryFolder();
  const path = `${folder}/ada.log`;
  await Deno.writeTextFile(path, text);
  const log = await ParticipantLog.open(path, "ada");
  await log.close();
  return { state: log.state, kept: await Deno.readTextFile(path) };
}

function markerLines({ log }: Member): string[] {
  return headerMarkers(log, "ada").map(formatMarkerLine);
}

const STORE_MARKER_CAUSES = {
  "a gap": (group: Group) => {
    group.member("ben").join().send("missed").leave();
    group.wait(TD_MS + 1);
  },
  "a renamed store": (group: Group) => group.restore(group.backup(), 1),
};

for (const [name, cause] of Object.entries(STORE_MARKER_CAUSES)) {
  ioTest(`a crash between the markers for ${name} doesn't hide a later restore`, async () => {
    const group = new Group();
    const ada = group.member("ada").join().leave();
    const backup = group.backup();
    const before = markerLines(ada.join().send("lost").leave()).join("");
    cause(group);
    const [storeLine] = markerLines(ada.join().leave());
    ada.log = (await reopen(before + storeLine)).state;
    ada.lines.length = 0;

    group.restore(backup);
    group.member("cleo").join().send("x", "y", "z").leave();
    group.restart();
    assert.deepEqual(ada.join().lines, ["(restored 0 1)", "x", "y", "z"]);
  });
}

const START = "# store s after 0 for ada\n";
const EPOCHS = "# epochs e@0\n";
const GAP = "# store s after 5 for ada\n";

ioTest("a store marker is removed with its incomplete epochs", async () => {
  for (const torn of [GAP, `${GAP}# epochs e@`, `${GAP}\0\0\0`, GAP.replace("\n", "\r\n")]) {
    assert.equal((await reopen(START + EPOCHS + torn)).kept, START + EPOCHS);
  }
});

ioTest("a store marker without epochs is kept if it may be complete", async () => {
  const message = "6\t2026-11-21T12:34:03.475Z\tben\thello\n";
  const texts = [GAP, START + GAP, START + EPOCHS + GAP + message, `${START}damage\n${GAP}`];
  for (const text of texts) assert.equal((await reopen(text)).kept, text);
});

ioTest("the markers for a coordinator without epochs don't look incomplete", async () => {
  const { state } = await reopen(START + EPOCHS);
  const offer = { id: "ada", store: "s", after: 5, grantedRequest: "reconnect" } as const;
  const lines = applyOffer(state, offer)!.markers.map(formatMarkerLine).join("");
  assert.equal((await reopen(START + EPOCHS + lines)).state.logged, 5);
});

ioTest(
  "a crash at any byte of the markers for another store leaves one of the stores",
  async () => {
    const { state } = await reopen(START + EPOCHS);
    const history = { epochs: [{ id: "f", after: 0 }], restores: [], deletions: [] };
    const offer = { id: "ada", store: "t", after: 0, history, grantedRequest: "register" } as const;
    const lines = applyOffer(state, offer)!.markers.map(formatMarkerLine).join("");
    assert.equal(lines, "# store t after 0 for ada\n# epochs f@0\n");
    for (let length = 0; length < lines.length; length++) {
      assert.deepEqual((await reopen(START + EPOCHS + lines.slice(0, length))).state, state);
    }
    const replaced = { store: "t", logged: 0, isMember: true, epochs: history.epochs };
    assert.deepEqual((await reopen(START + EPOCHS + lines)).state, replaced);

    // Earlier releases wrote a remark before these lines.
    const remark =
      "# replaced: another store begins; later messages of the earlier one won't come\n";
    const old = START + EPOCHS + remark;
    assert.deepEqual(await reopen(old), { state, kept: old });
    assert.deepEqual(await reopen(old + lines), { state: replaced, kept: old + lines });
  },
);
