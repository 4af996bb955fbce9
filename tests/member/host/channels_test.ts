import assert from "node:assert/strict";
import { encodeFrame, frameBody, splitFrames } from "../../../src/codec/framing.ts";
import { decodeValue, encodeValue } from "../../../src/codec/msgpack.ts";
import { openEnvelope } from "../../../src/member/client/envelope.ts";
import { toMessage } from "../../../src/member/client/lines.ts";
import type { RequestHandler } from "../../../src/member/host/channel.ts";
import { JsonChannel } from "../../../src/member/host/json_channel.ts";
import { MsgpackChannel } from "../../../src/member/host/msgpack_channel.ts";
import type { Snapshot } from "../../../src/member/protocol/replica_log.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Remembers what a program asks for. */
class TestRequests implements RequestHandler {
  readonly snapshots: Snapshot[] = [];
  readonly refused: string[] = [];
  /** What that was meant to be. */
  readonly meant: (string | undefined)[] = [];
  readonly messages: Uint8Array[] = [];
  multicast(_isText: boolean, content: Uint8Array): void {
    this.messages.push(content);
  }
  read(): void {}
  leave(): void {}
  applied(): void {}
  snapshot(snapshot: Snapshot): void {
    this.snapshots.push(snapshot);
  }
  rejectRequest(reason: string, meant?: string): void {
    this.refused.push(reason);
    this.meant.push(meant);
  }
}

Deno.test("a JSON state is restored verbatim, including its numbers and key order", () => {
  const states = ['{"at":1734855192123456789,"10":[],"9":1.0}', "5", "null", '"}"', "[1, 2]"];
  for (const state of states) {
    for (
      const line of [
        `{"snapshot":${state}}`,
        `  { "snapshot" : ${state} }\r`,
        `{"digest":"\\",}","snapshot":${state},"other":{"snapshot":0}}`,
      ]
    ) {
      const requests = new TestRequests();
      const channel = new JsonChannel(requests);
      channel.receive(encoder.encode(`${line}\n`));
      channel.restore(requests.snapshots[0]!, 3);
      const restored = decoder.decode(channel.takeOutput());
      assert.equal(restored, `{"event":"restore","snapshot":${state},"own":3}\n`);
    }
  }
});

Deno.test("a state may have other fields beside it", () => {
  const requests = new TestRequests();
  new JsonChannel(requests).receive(encoder.encode('{"snapshot":[1, 2],"id":7}\n'));
  assert.deepEqual(requests.snapshots, [{ isJson: true, content: encoder.encode("[1, 2]") }]);
});

Deno.test("only invalid UTF-8 is refused, wherever a line is split", () => {
  const lines = encoder.encode('{"multicast":"é"}\n{"multicast":"x"}\n{"multicast":"日本"}\n');
  const damaged = Uint8Array.from(lines);
  damaged[damaged.indexOf(0x78)] = 0xe9; // é in a code page of Windows.
  for (let at = 0; at <= lines.length; at++) {
    for (const [bytes, refused] of [[lines, 0], [damaged, 1]] as const) {
      const requests = new TestRequests();
      const channel = new JsonChannel(requests);
      channel.receive(bytes.subarray(0, at));
      channel.receive(bytes.subarray(at));
      assert.equal(requests.refused.length, refused);
      if (refused > 0) assert.match(requests.refused[0]!, /^line 2: this isn't UTF-8/);
    }
  }
});

Deno.test("a line with two requests is refused", () => {
  const requests = new TestRequests();
  new JsonChannel(requests).receive(encoder.encode('{"multicast":"a","leave":true}\n'));
  assert.deepEqual(requests.refused, ["line 1: a line may have only one request"]);
});

Deno.test("the intent of a malformed line is guessed from its prefix", () => {
  const requests = new TestRequests();
  const channel = new JsonChannel(requests);
  const lines = ['{"snapshot":{"mean":NaN}}', '{"multicast":"a\\x"}', '{"leave":yes}', "hello"];
  channel.receive(encoder.encode(lines.map((line) => `${line}\n`).join("")));
  assert.deepEqual(requests.meant, ["snapshot", "message", undefined, undefined]);
  assert.match(requests.refused[0]!, /^line 1: .*NaN/);
});

Deno.test("a long text in msgpack keeps a leading byte order mark, also in a snapshot", () => {
  const text = `\ufeff${"x".repeat(100)}`;
  const requests = new TestRequests();
  const channel = new MsgpackChannel(requests);
  channel.receive(encodeFrame({ multicast: text }));
  channel.receive(encodeFrame({ snapshot: { [text]: text } }));
  assert.deepEqual(requests.messages, [encoder.encode(text)]);
  assert.deepEqual(JSON.parse(decoder.decode(requests.snapshots[0]!.content)), { [text]: text });
});

Deno.test("the module keeps a leading byte order mark in the text of a binary message", () => {
  const channel = new JsonChannel(new TestRequests());
  channel.deliver("a", 1, false, encoder.encode("\ufeffhello"), false);
  const { message } = openEnvelope(toMessage(JSON.parse(decoder.decode(channel.takeOutput()))));
  assert.equal(message.text, "\ufeffhello");
});

Deno.test("a text keeps a leading byte order mark", () => {
  const channel = new JsonChannel(new TestRequests());
  channel.deliver("a", 1, true, encoder.encode("\ufeffhello"), false);
  assert.equal(JSON.parse(decoder.decode(channel.takeOutput())).text, "\ufeffhello");
});

Deno.test("a msgpack state that JSON can't represent is refused", () => {
  for (const snapshot of [{ inside: new Uint8Array(2) }, [Infinity]]) {
    const requests = new TestRequests();
    new MsgpackChannel(requests).receive(encodeFrame({ snapshot }));
    assert.deepEqual([requests.snapshots.length, requests.meant], [0, ["snapshot"]]);
  }
});

Deno.test("a state passes between JSON and msgpack, however deep it is", () => {
  const requests = new TestRequests();
  const state = `${"[".repeat(500)}${"]".repeat(500)}`;
  new JsonChannel(requests).receive(encoder.encode(`{"snapshot":${state}}\n`));
  const channel = new MsgpackChannel(requests);
  channel.restore(requests.snapshots[0]!, 0);
  const { snapshot } = decodeValue(channel.takeOutput().subarray(4), 1000) as { snapshot: unknown };
  assert.equal(JSON.stringify(snapshot), state);
  channel.receive(frameBody(encodeValue({ snapshot }, 1000)));
  assert.deepEqual(requests.snapshots[1], requests.snapshots[0]);
});

Deno.test("a text in msgpack that isn't UTF-8 is refused, and a replacement character isn't", () => {
  const requests = new TestRequests();
  const frame = encodeFrame({ multicast: "caf\ufffd" });
  new MsgpackChannel(requests).receive(frame);
  assert.deepEqual(requests.refused, []);
  const latin = encodeFrame({ multicast: "cafe" });
  latin[latin.length - 1] = 0xe9; // é in Latin-1.
  new MsgpackChannel(requests).receive(latin);
  assert.deepEqual(requests.meant, ["message"]);
});

Deno.test("a program that doesn't send msgpack gets one error, however much it sends", () => {
  const requests = new TestRequests();
  const channel = new MsgpackChannel(requests);
  for (let i = 0; i < 3; i++) channel.receive(encoder.encode('{"multicast":"hello"}\n'));
  channel.end();
  assert.equal(requests.refused.length, 1);
  assert.match(requests.refused[0]!, /length-prefixed msgpack is expected/);
});

Deno.test("a position after a recovery is an exact integer in both formats", () => {
  const position = 1_800_000_000_000_001;
  const [json, msgpack] = [JsonChannel, MsgpackChannel].map((Channel) => {
    const channel = new Channel(new TestRequests());
    channel.deliver("a", 1, true, new Uint8Array(), false, position);
    channel.restore(null, 0, position);
    channel.writeEvent({ event: "snapshot-wanted", position });
    return channel.takeOutput();
  });
  assert.equal(new TextDecoder().decode(json).match(/"position":1800000000000001\b/g)!.length, 3);
  const integer = new RegExp(`(cf|d3)${position.toString(16).padStart(16, "0")}`, "g");
  assert.equal(msgpack.toHex().match(integer)!.length, 3);
});

Deno.test("deliveries in msgpack are intact at each limit of a size field", () => {
  const channel = new MsgpackChannel(new TestRequests());
  for (const sizeBytes of [0, 31, 32, 255, 256, 65_535, 65_536, 1_000_000, 1]) {
    const text = "x".repeat(sizeBytes);
    const bytes = encoder.encode(text);
    channel.deliver("é", 2 ** 32, true, bytes, true, 70_000);
    channel.writeEvent({ event: "pause" });
    channel.deliver("b", 200, false, bytes, false);
    channel.deliver("c", 1, true, Uint8Array.of(0x61, 0xe9), false);
    const expected = [
      { event: "deliver", sender: "é", seq: 2 ** 32, self: true, text, position: 70_000 },
      { event: "pause" },
      { event: "deliver", sender: "b", seq: 200, bytes },
      { event: "deliver", sender: "c", seq: 1, text: "a\ufffd" },
    ];
    const frames = splitFrames(channel.takeOutput());
    assert.deepEqual(frames.map((frame) => decodeValue(frame)), expected);
    assert.equal(channel.bufferedBytes, 0);
  }
});
