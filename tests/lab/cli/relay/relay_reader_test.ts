import assert from "node:assert/strict";
import { Terminal } from "../../../../src/cli/terminal/terminal.ts";
import { ReceivedFiles } from "../../../../src/lab/cli/relay/received_files.ts";
import { readRelay } from "../../../../src/lab/cli/relay/relay_reader.ts";
import { encodeFrames, type FrameKind } from "../../../../src/net/relay_frames.ts";

/** A terminal that nobody reads until `read` resolves. */
function slowTerminal(read: Promise<void>) {
  let shown = "";
  const sink = {
    isTerminal: () => true,
    writeSync: () => assert.fail("everything else would have to wait"),
    write: async (bytes: Uint8Array) => {
      await read;
      shown += new TextDecoder().decode(bytes.subarray(0, 2));
      return Math.min(bytes.length, 2);
    },
  };
  const stdin = { isTerminal: () => false, read: () => Promise.resolve(null) };
  const streams = { stdin, stdout: sink, stderr: sink };
  return { terminal: new Terminal({ command: "mpcomm lab", streams }), shown: () => shown };
}

/** Reads a stream of these bytes. */
async function read(bytes: readonly number[], terminal = slowTerminal(Promise.resolve()).terminal) {
  using files = new ReceivedFiles({ out: undefined, report: undefined, order: [] });
  const targets = { terminal, files, onStartSignal: () => {}, onLive: () => Promise.resolve() };
  const stream = ReadableStream.from([Uint8Array.from(bytes)]);
  return await readRelay(stream, targets, () => {});
}

function frame(kind: FrameKind, text: string): number[] {
  return [...encodeFrames(kind, new TextEncoder().encode(text))];
}

Deno.test("output for a slow terminal arrives intact, and blocks nothing else", async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const { terminal, shown } = slowTerminal(promise);
  const reading = read([...frame("stdout", "table\n"), ...frame("stderr", "\x1b]0;x")], terminal);
  resolve();
  assert.equal(await reading, "all");
  await terminal.drain();
  assert.equal(shown(), "table\n\\u001b]0;x");
});

Deno.test("the reader reports how much of the output arrived", async () => {
  assert.equal(await read([]), "nothing");
  assert.equal(await read(frame("stdout", "x").slice(0, -1)), "partial");
});

Deno.test("invalid messages are refused in one line, or ignored", async () => {
  for (const message of ["null", "1", "{", '"\n"', ""]) {
    await assert.rejects(
      read(frame("message", message)),
      /^TypeError: Received something that isn't a message$/,
    );
  }
  assert.equal(await read(frame("message", '{"type":"other"}')), "all");
});
