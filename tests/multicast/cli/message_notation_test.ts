import assert from "node:assert/strict";
import { Terminal } from "../../../src/cli/terminal/terminal.ts";
import {
  explainMessageId,
  explainMessageIdOnce,
} from "../../../src/multicast/cli/message_notation.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";

Deno.test("the first message that a sentence names is explained", () => {
  const sentence = "process 0 delivered 12:7 before 1:1, but process 1 delivered 1:1 first";
  assert.equal(
    explainMessageId("nobody did anything", sentence),
    "12:7 is message 7 of process 12",
  );
  assert.equal(explainMessageId("process ada delivered ada:3"), "ada:3 is message 3 of ada");
  assert.equal(
    explainMessageId("process 0 hasn't delivered its 0:5"),
    "0:5 is message 5 of process 0",
  );
  for (const other of ["process 3 left no log", "at 10:30:20", "see http://127.0.0.1:80"]) {
    assert.equal(explainMessageId(other), null);
  }
});

Deno.test("the message notation is explained once to users, and never to scripts", () => {
  const said = (...terminals: "stderr"[]) => {
    const streams = new FakeStreams(terminals);
    const terminal = new Terminal({ command: "m", streams });
    for (const text of ["nothing", "process 0 delivered 1:2.", "but not 1:3."]) {
      explainMessageIdOnce(text, terminal);
    }
    assert.equal(streams.out, "");
    return streams.err;
  };
  assert.equal(said("stderr"), "(1:2 is message 2 of process 1.)\n");
  assert.equal(said(), "");
});
