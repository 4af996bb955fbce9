import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import { CHAT_COMMANDS } from "../../../src/chat/cli/chat_input.ts";
import { ChatOutput } from "../../../src/chat/cli/chat_output.ts";
import type { ChatEvent } from "../../../src/chat/host/chat_host.ts";
import { NameColors } from "../../../src/cli/terminal/name_colors.ts";
import { Terminal, type TerminalOptions } from "../../../src/cli/terminal/terminal.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";
import { ioTest } from "../../permissions.ts";

const UDP = { mode: "batched", fallbackReason: null, receiveBufferBytes: 425_984 };

const EVENTS: readonly ChatEvent[] = [
  { type: "listening", address: { host: "::1", port: 7001 }, udp: UDP },
  { type: "waiting", names: ["bob"] },
  { type: "waiting", names: [] },
  { type: "view", number: 1, members: ["alice", "bob"], joined: [], departed: [] },
  { type: "earlier", sender: "dave", seq: 4, text: "bye" },
  { type: "deliver", sender: "bob", seq: 1, text: "hi\n\x1b[2J" },
  { type: "view", number: 2, members: ["alice", "bob", "carol"], joined: ["carol"], departed: [] },
  { type: "silent", name: "bob" },
  { type: "blocked", names: ["bob"] },
  { type: "heard", name: "bob" },
  { type: "blocked", names: [] },
  {
    type: "view",
    number: 3,
    members: ["alice"],
    joined: [],
    departed: [{ name: "bob", why: "ended" }, { name: "carol", why: "left" }],
  },
  { type: "view", number: 4, members: ["alice", "bob"], joined: ["bob"], departed: [] },
  { type: "outside" },
  { type: "view", number: 6, members: ["alice", "bob"], joined: [], departed: [] },
  { type: "warning", reason: "something\nodd" },
];

const NOTICES = [
  "alice is listening on [::1]:7001 (UDP)",
  "Waiting for bob",
  "You are in the chat with bob; /help lists the commands",
  "Earlier, dave: bye",
  "carol has joined",
  "You are cut off from bob; your lines are kept, and sent later",
  "The chat has resumed",
  "carol has left",
  "bob has exited unexpectedly",
  "bob is back",
  "You were removed from the chat; trying to rejoin",
  "You are back in the chat with bob",
];

/** What is printed of all these events. */
function printed(options: Partial<TerminalOptions>, streams = new FakeStreams()): FakeStreams {
  const terminal = new Terminal({ command: "mpcomm chat", streams, ...options });
  using output = new ChatOutput(terminal, "alice");
  for (const event of EVENTS) output.report(event);
  return streams;
}

Deno.test("without a terminal stdout has the lines, and stderr the notices", () => {
  const { out, err } = printed({});
  assert.equal(out, "bob: hi\\n\\u001b[2J\n");
  assert.equal(err, [...NOTICES, "mpcomm chat: warning: something odd", ""].join("\n"));
});

Deno.test("--quiet prints only chat lines and warnings", () => {
  const { out, err } = printed({ quiet: true });
  assert.equal(out, "bob: hi\\n\\u001b[2J\n");
  assert.equal(err, "mpcomm chat: warning: something odd\n");
});

Deno.test("with --json every event is an object on stdout, and text goes to stderr", () => {
  const { out, err } = printed({ json: true });
  assert.deepEqual(out.trimEnd().split("\n").map((line) => JSON.parse(line)), [
    { event: "listening", address: "[::1]:7001", udp: UDP },
    { event: "waiting", for: ["bob"] },
    { event: "waiting", for: [] },
    { event: "view", number: 1, members: ["alice", "bob"], joined: [], left: [], departed: [] },
    { event: "earlier", sender: "dave", seq: 4, text: "bye" },
    { event: "deliver", sender: "bob", seq: 1, text: "hi\n\x1b[2J" },
    {
      event: "view",
      number: 2,
      members: ["alice", "bob", "carol"],
      joined: ["carol"],
      left: [],
      departed: [],
    },
    { event: "silent", name: "bob" },
    { event: "blocked", for: ["bob"] },
    { event: "heard", name: "bob" },
    { event: "blocked", for: [] },
    {
      event: "view",
      number: 3,
      members: ["alice"],
      joined: [],
      left: ["bob", "carol"],
      departed: [{ name: "bob", why: "ended" }, { name: "carol", why: "left" }],
    },
    {
      event: "view",
      number: 4,
      members: ["alice", "bob"],
      joined: ["bob"],
      left: [],
      departed: [],
    },
    { event: "outside" },
    { event: "view", number: 6, members: ["alice", "bob"], joined: [], left: [], departed: [] },
    { event: "warning", reason: "something\nodd" },
  ]);
  assert.match(
    err,
    /^alice is listening .*\nWaiting for bob\nYou are .*\nEarlier.*\nbob: hi\\n\\u001b\[2J\ncarol has joined\n/,
  );
  assert.equal(printed({ json: true, quiet: true }).err, "mpcomm chat: warning: something odd\n");
});

Deno.test("on a terminal there are times, and colors unless they aren't wanted", () => {
  const all = ["stdin", "stdout", "stderr"] as const;
  const colored = printed({}, new FakeStreams(all)).screen;
  assert.ok(
    colored.includes(`${new NameColors().paint("bob:", "bob")} hi\\n\\u001b[2J\n`),
    colored,
  );
  const plain = printed({ color: false }, new FakeStreams(all)).screen;
  const untimed = (text: string) => text.replaceAll(/\d\d:\d\d:\d\d/g, "HH:MM:SS");
  assert.equal(untimed(plain), untimed(stripVTControlCharacters(colored)));
  const lines = plain.trimEnd().split("\n");
  for (const line of lines) assert.match(line, /^\d\d:\d\d:\d\d /);
  assert.deepEqual(lines.map((line) => line.slice(9)), [
    ...NOTICES.slice(0, 4).map((notice) => `* ${notice}`),
    "bob: hi\\n\\u001b[2J",
    ...NOTICES.slice(4).map((notice) => `* ${notice}`),
    "! something\\nodd",
  ]);
});

Deno.test("long lines of others are broken between words on a terminal only", () => {
  const text = "word ".repeat(30).trimEnd();
  const line = { type: "deliver", sender: "bob", seq: 1, text } as const;
  const all = ["stdin", "stdout", "stderr"] as const;
  for (const color of [true, false]) {
    const streams = new FakeStreams(all);
    const terminal = new Terminal({ command: "mpcomm chat", streams, color });
    using output = new ChatOutput(terminal, "alice");
    output.report(line);
    const rows = stripVTControlCharacters(streams.screen).trimEnd().split("\n");
    assert.equal(rows.length, 3);
    for (const row of rows) assert.ok(row.length <= 80);
    assert.match(rows[0]!, /^\d\d:\d\d:\d\d bob: word word /);
    assert.match(rows[1]!, /^ {9}word/);
  }
  const piped = new FakeStreams();
  using output = new ChatOutput(new Terminal({ command: "m", streams: piped }), "alice");
  output.report(line);
  assert.equal(piped.out, `bob: ${text}\n`);
});

Deno.test("missing members are announced immediately, and then at most once per second", async () => {
  const streams = new FakeStreams();
  using output = new ChatOutput(new Terminal({ command: "m", streams }), "alice");
  const names = Array.from({ length: 50 }, (_, i) => `p${i}`);
  for (let missing = 50; missing > 0; missing--) {
    output.report({ type: "waiting", names: names.slice(0, missing) });
  }
  assert.match(streams.err, /^Waiting for p0, .* and 42 others\n$/);
  await streams.until(() => streams.err.split("\n").length >= 3);
  assert.match(streams.err, /^Waiting for p0, .* and 42 others\nWaiting for p0\n$/);
  output.report({ type: "waiting", names: ["p0", "p1"] });
  output.report({ type: "view", number: 1, members: ["alice"], joined: [], departed: [] });
  assert.match(streams.err, /\nWaiting for p0\nYou are in the chat, alone so far; .*\n$/);
});

Deno.test("a terminal shows replies to commands even with --quiet", () => {
  const streams = new FakeStreams(["stdin", "stdout", "stderr"]);
  const terminal = new Terminal({ command: "m", quiet: true, color: false, streams });
  using output = new ChatOutput(terminal, "ada");
  output.notice("nobody asked");
  output.printMembers([{ name: "ada", state: "here", self: true }, {
    name: "ben",
    state: "left",
    self: false,
  }]);
  output.help(CHAT_COMMANDS);
  assert.match(streams.out, /ada \(you\), ben \(has left\)/);
  assert.match(streams.out, /\/quit/);
  assert.doesNotMatch(streams.out, /nobody asked/);
});

Deno.test("/who shows each member's round trip and any bottleneck", () => {
  const streams = new FakeStreams();
  using output = new ChatOutput(new Terminal({ command: "m", json: true, streams }), "ada");
  const path = { roundTripMs: 0.3, bytesPerSecond: 1000, lostRate: 0, datagramBytes: 1400 };
  const here = { state: "here", self: false } as const;
  output.printMembers([
    { name: "ada", state: "here", self: true },
    { name: "ben", ...here, path: { ...path, limitedBy: "sender" } },
    {
      name: "cy",
      ...here,
      path: { ...path, roundTripMs: 73.25, lostRate: 0.02, limitedBy: "path" },
    },
    { name: "di", ...here, path: { ...path, roundTripMs: null, limitedBy: "receiver" } },
    { name: "eve", ...here, state: "silent", path: { ...path, limitedBy: "path" } },
    { name: "flo", ...here },
  ]);
  assert.equal(
    streams.err,
    "ada (you), ben (1 ms), cy (73 ms, 2 % lost, slow network), di (can't keep up), " +
      "eve (silent), flo\n",
  );
  const { members } = JSON.parse(streams.out);
  assert.deepEqual(members[1], { name: "ben", ...here, path: { ...path, limitedBy: "sender" } });
  assert.deepEqual(members[5], { name: "flo", ...here });
});

Deno.test("a user who leaves before the chat starts gets no start notice", () => {
  const streams = new FakeStreams();
  using output = new ChatOutput(new Terminal({ command: "m", streams }), "ada");
  output.reportLeaving(2);
  output.report({ type: "view", number: 1, members: ["ada", "ben"], joined: [], departed: [] });
  assert.equal(streams.err, "Leaving the chat; lines still to be delivered: 2\n");
});

ioTest("docs/reference/json.md has all events of a chat, with their fields", async () => {
  const streams = printed({ json: true });
  using output = new ChatOutput(new Terminal({ command: "m", json: true, streams }), "alice");
  output.printMembers([]);
  output.reportGenerating(1);
  output.reportUndelivered(1);
  const page = await Deno.readTextFile(new URL("../../../docs/reference/json.md", import.meta.url));
  const section = page.split(/^#+ /m).find((part) => part.startsWith("Events of a chat\n"))!;
  const rows = section.split("\n").filter((line) => line.startsWith("| `"));
  for (const { event, ...fields } of streams.events) {
    const row = rows.find((line) => line.split("|")[1]!.includes(`\`${event}\``));
    for (const field of Object.keys(fields)) {
      assert.ok(row?.includes(`\`${field}\``), `${event}: ${field}`);
    }
  }
});

Deno.test("with piped input, a terminal shows a long chat line as it was sent", () => {
  const streams = new FakeStreams(["stdout", "stderr"]);
  using output = new ChatOutput(new Terminal({ command: "mpcomm chat", streams }), "alice");
  const text = "a long line ".repeat(10).trimEnd();
  output.report({ type: "earlier", sender: "bob", seq: 1, text });
  output.report({ type: "deliver", sender: "bob", seq: 2, text });
  assert.equal(streams.screen, `Earlier, bob: ${text}\nbob: ${text}\n`);
});
