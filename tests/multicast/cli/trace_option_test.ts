import assert from "node:assert/strict";
import { Terminal, type TerminalOptions } from "../../../src/cli/terminal/terminal.ts";
import { createTracePrinter } from "../../../src/multicast/cli/trace_option.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";

const HOSTILE_NAME = "a\x1b[2J\n\u202eb";

async function printView(options: Partial<TerminalOptions>) {
  const streams = new FakeStreams(["stdout"]);
  const terminal = new Terminal({ command: "mpcomm peer", streams, ...options });
  const members = ["ada", HOSTILE_NAME].map((name) => ({
    name,
    deliveredBefore: 0,
    skippedUpTo: 0,
  }));
  createTracePrinter(terminal)({ type: "view", view: { number: 2, self: 0, members }, clock: NaN });
  await terminal.drain();
  assert.equal(streams.err, "");
  return streams;
}

Deno.test("a trace goes to stdout despite --quiet, with names escaped", async () => {
  const { out } = await printView({ quiet: true, color: false });
  assert.equal(
    out.replace(/^\d\d:\d\d:\d\d\.\d{3}/, "TIME"),
    "TIME  ada installed view 2: ada, a\\u001b[2J\\n\\u202eb\n",
  );
});

Deno.test("with --json, a trace is only events, with names unchanged", async () => {
  const { events } = await printView({ json: true });
  const text = `ada installed view 2: ada, ${HOSTILE_NAME}`;
  assert.deepEqual(events, [{ event: "trace", at: events[0].at, type: "view", clock: null, text }]);
});
