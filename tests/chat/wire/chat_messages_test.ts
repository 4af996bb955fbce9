import assert from "node:assert/strict";
import type { ChatLine, ChatState } from "../../../src/chat/protocol/chat_messages.ts";
import { chatCodec, MAX_LINE_BYTES } from "../../../src/chat/wire/chat_messages.ts";
import { encodeValue } from "../../../src/codec/msgpack.ts";
import { testMessageReader, withElements } from "../../codec/message_reader_tests.ts";

const MAX = 2 ** 32 - 1;
const LINE: ChatLine = { seq: 7, text: "hello" };
const STATE: ChatState = {
  lines: [
    { sender: 17, name: "ada", seq: 1, text: "" },
    { sender: MAX, name: "Bén", seq: MAX, text: "äöü 🎉\n\u001b[2J" },
  ],
  counts: new Map([[17, 1], [MAX, MAX]]),
};

Deno.test("lines and states are read as they were written", () => {
  for (const text of ["", "hello", "äöü 🎉\n\u0000\u001b[2J", "x".repeat(MAX_LINE_BYTES)]) {
    const line = { seq: MAX, text };
    assert.deepEqual(chatCodec.decodeLine(chatCodec.encodeLine(line)), line);
  }
  assert.deepEqual(chatCodec.decodeState(chatCodec.encodeState(STATE)), STATE);
  const empty = { lines: [], counts: new Map() };
  assert.deepEqual(chatCodec.decodeState(chatCodec.encodeState(empty)), empty);
});

Deno.test("half a character is replaced, so that all read the same", () => {
  const bytes = chatCodec.encodeLine({ seq: 1, text: "a\ud83cb" });
  assert.deepEqual(chatCodec.decodeLine(bytes), { seq: 1, text: "a\ufffdb" });
});

Deno.test("a line has 65,536 bytes at most, whatever its characters", () => {
  for (const text of ["x".repeat(MAX_LINE_BYTES + 1), "é".repeat(MAX_LINE_BYTES / 2 + 1)]) {
    assert.throws(() => chatCodec.encodeLine({ seq: 1, text }), RangeError);
    assert.equal(chatCodec.decodeLine(encodeValue([0, 1, text]).slice()), null);
  }
});

const LINE_BYTES = chatCodec.encodeLine(LINE);
const STATE_BYTES = chatCodec.encodeState(STATE);

testMessageReader<ChatLine>({
  what: "a chat's line",
  read: (bytes) => chatCodec.decodeLine(bytes) ?? "malformed",
  write: (line) => chatCodec.encodeLine(line),
  valid: [LINE_BYTES],
  forged: {
    "another kind": withElements(LINE_BYTES, { 0: 1 }),
    "line 0": withElements(LINE_BYTES, { 1: 0 }),
    "a text that is a number": withElements(LINE_BYTES, { 2: 7 }),
    "no array": encodeValue("hello").slice(),
  },
  beginning: [0x93, 0],
});

testMessageReader<ChatState>({
  what: "a chat's state",
  read: (bytes) => chatCodec.decodeState(bytes) ?? "malformed",
  write: (state) => chatCodec.encodeState(state),
  valid: [STATE_BYTES],
  forged: {
    "lines that are none": withElements(STATE_BYTES, { 0: "ada" }),
    "part of a line": withElements(STATE_BYTES, { 0: [17, "ada", 1] }),
    "a name that rewrites the terminal": withElements(STATE_BYTES, { 0: [17, "\u001b[2J", 1, ""] }),
    "a process of no lines": withElements(STATE_BYTES, { 1: [17, 0] }),
  },
  beginning: [0x92],
});
