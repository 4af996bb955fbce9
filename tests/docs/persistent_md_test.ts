import assert from "node:assert/strict";
import page from "../../docs/persistent.md" with { type: "text" };
import storedDataPage from "../../docs/reference/stored-data.md" with { type: "text" };
import wirePage from "../../docs/wire/persistent.md" with { type: "text" };
import { updatePage } from "../../scripts/state_diagram.ts";
import { PARTICIPANT_COMMANDS } from "../../src/participant/cli/participant_session.ts";
import { formatMarkerLine, parseMarkerLine } from "../../src/participant/host/log_markers.ts";
import {
  MAX_ID_LENGTH,
  MAX_MEMBERS,
  MAX_PAYLOAD_BYTES,
} from "../../src/persistent/protocol/messages.ts";
import {
  PARTICIPANT_STATES,
  STATE_AFTER_OK,
} from "../../src/persistent/protocol/participant_states.ts";
import { formatMessageLine } from "../participant/host/message_line.ts";
import { numbersBeside } from "./page.ts";
import { limit } from "./wire_md.ts";

Deno.test("docs/wire/persistent.md: the picture of the states is that of the program", () => {
  const hint = "run: deno run --allow-read --allow-write scripts/state_diagram.ts";
  assert.equal(wirePage, updatePage(wirePage), hint);
});

Deno.test("docs/wire/persistent.md: every state is in the picture, and those that wait can be left", () => {
  for (const state of PARTICIPANT_STATES) {
    assert.match(wirePage, new RegExp(`--> ${state}:`), state);
    assert.match(wirePage, new RegExp(`^ +${state} --> `, "m"), state);
    assert.equal(state.endsWith("ing"), STATE_AFTER_OK[state] !== undefined, state);
  }
});

Deno.test("docs/reference/stored-data.md: the example of a log is what the program writes", () => {
  const [, example] = /^```text\n(# store [^`]*)```/m.exec(storedDataPage) ?? [];
  assert.ok(example !== undefined);
  const texts: Readonly<Record<number, string>> = {
    13: "hello",
    14: "two\nlines, a tab\tand a backslash\\",
  };
  const written = example.trimEnd().split("\n").map((line) => {
    if (line.startsWith("#")) {
      const remark = parseMarkerLine(line);
      assert.ok(remark !== null, line);
      return formatMarkerLine(remark);
    }
    const [seq, time, sender] = line.split("\t");
    const payload = new TextEncoder().encode(texts[Number(seq)]);
    return formatMessageLine({
      seq: Number(seq),
      at: Date.parse(time!),
      sender: sender!,
      payload,
    });
  });
  assert.equal(written.join(""), example);
});

Deno.test("docs/persistent.md: the commands and the longest message are those of the program", () => {
  const written = [...page.matchAll(/^\| `(\w+(?: \[\w+\])?)` +\|/gm)].map(([, text]) => text);
  const all = PARTICIPANT_COMMANDS.usages;
  assert.deepEqual(written.slice(0, all.length), all);
  assert.deepEqual(numbersBeside(page, /\| `msend \[MESSAGE\]`/), [MAX_PAYLOAD_BYTES]);
});

Deno.test("docs/wire/persistent.md: the limits are those of the program", () => {
  assert.equal(limit("members of a coordinator"), MAX_MEMBERS);
  assert.equal(limit("message of a participant"), MAX_PAYLOAD_BYTES);
  assert.equal(limit("name of a participant"), MAX_ID_LENGTH);
});
