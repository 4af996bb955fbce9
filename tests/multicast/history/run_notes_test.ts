import assert from "node:assert/strict";
import fc from "fast-check";
import { formatRunInfo, parseRunInfo } from "../../../src/history/run.ts";
import { readRunNotes, type RunNotes } from "../../../src/multicast/history/run_notes.ts";

const PATH = {
  from: 0,
  to: 1,
  roundTripMs: null,
  bytesPerSecond: 1e6,
  lostRate: 0.01,
  datagramBytes: 1400,
  limitedBy: "path",
} as const;

const EMPTY_NOTES: RunNotes = {
  messagesPerPeer: null,
  senders: null,
  isUnpaced: false,
  names: [],
  regions: [],
  delaysMs: null,
  datagrams: null,
  bytes: null,
  clockJumpMs: null,
  overflowed: null,
  paths: [],
  busyRates: [],
  corrupted: [],
  ended: [],
  problems: [],
  version: null,
  command: null,
  facts: [],
};

Deno.test("run notes round-trip through their file", () => {
  const notes: RunNotes = {
    messagesPerPeer: 50,
    senders: 1,
    isUnpaced: true,
    names: ["ann", null],
    regions: [null, "eu-west-1"],
    delaysMs: [[null, 36.25], [0, null]],
    datagrams: 1234,
    bytes: 0,
    clockJumpMs: 7200.5,
    overflowed: 12,
    paths: [PATH, { ...PATH, from: 1, to: 0, roundTripMs: 72.5, limitedBy: "sender" }],
    busyRates: [0.25, null],
    corrupted: [[1, 3]],
    ended: [0],
    problems: ["process 1 (ann) is gone"],
    version: "1.2.3",
    command: String.raw`mpcomm lab --peers 2 --report 'my report.html' --out 'it'\''s'`,
    facts: [["seed", "7"], ["topology", "aws-2020"]],
  };
  const text = formatRunInfo({
    processes: 2,
    incomplete: new Set(),
    latencyOf: "last-delivery",
    metadata: { ...notes },
  });
  const { metadata, processes } = parseRunInfo(text);
  assert.deepEqual(readRunNotes(metadata, processes), notes);
});

Deno.test("a file without notes, or of an older version, has none", () => {
  assert.deepEqual(readRunNotes({}, 3), EMPTY_NOTES);
  const old = { order: "lamport", messagesPerPeer: 5, senders: 2, outstanding: 1, seed: 7 };
  assert.deepEqual(readRunNotes(old, 3), { ...EMPTY_NOTES, messagesPerPeer: 5, senders: 2 });
});

Deno.test("a simulation's command is the one that replays it", () => {
  const replay = "mpcomm simulate order --seed 7 --order lamport";
  assert.equal(readRunNotes({ replay }, 3).command, replay);
});

Deno.test("invalid notes are treated as absent", () => {
  const invalidNotes: Record<string, unknown>[] = [
    { messagesPerPeer: -1 },
    { messagesPerPeer: 1e8 },
    { messagesPerPeer: "5" },
    { senders: 0 },
    { senders: 2 },
    { isUnpaced: "true" },
    { names: "ab" },
    { names: ["ann"] },
    { regions: { 0: "eu", 1: "us" } },
    { delaysMs: [[null, 1]] },
    { delaysMs: [[null, 1], [1]] },
    { delaysMs: [[null, -1], [1, null]] },
    { delaysMs: [[null, "1"], [1, null]] },
    { datagrams: 1.5 },
    { bytes: 2 ** 53 },
    { paths: { 0: PATH } },
    { paths: [7, { ...PATH, to: 2 }, { ...PATH, lostRate: 2 }, { ...PATH, limitedBy: "me" }] },
    { busyRates: [0.5] },
    { corrupted: [[2, 1], [0, 0], [0], [0, -1], 7] },
    { corrupted: { 0: 1 } },
    { ended: [2, "0"] },
    { ended: 0 },
    { problems: "gone" },
    { problems: [7, "\u2028"] },
    { version: 1 },
    { version: "" },
    { version: "v".repeat(200) },
    { facts: "seed" },
    { facts: [["seed"], ["seed", 7], ["seed", "a\nb"], null] },
  ];
  for (const metadata of invalidNotes) assert.deepEqual(readRunNotes(metadata, 2), EMPTY_NOTES);
  const names = readRunNotes({ names: ["ann", "\x1b[31m"], regions: [7, "eu"] }, 2);
  assert.deepEqual([names.names, names.regions], [["ann", null], [null, "eu"]]);
});

Deno.test("a command that does more than run mpcomm is dropped", () => {
  const commands = [
    "rm -rf /",
    "mpcomm lab; rm -rf /",
    "mpcomm lab && ls",
    "mpcomm $(ls)",
    "mpcomm `ls`",
    "mpcomm lab > file",
    "mpcomm lab | sh",
    'mpcomm "lab"',
    "mpcomm lab\nls",
    "mpcomm  lab",
    "mpcomm 'lab",
    "mpcommx lab",
    "mpcomm lab &",
    "mpcomm ~/x",
    "mpcomm a*",
    "mpcomm lab #",
  ];
  for (const command of commands) {
    assert.equal(readRunNotes({ command }, 2).command, null, command);
  }
});

Deno.test("no content of a file makes reading fail", () => {
  const anything = fc.dictionary(
    fc.constantFrom(...Object.keys(EMPTY_NOTES), "replay"),
    fc.jsonValue(),
  );
  fc.assert(fc.property(anything, fc.integer({ min: 1, max: 3 }), (metadata, processes) => {
    assert.deepEqual(Object.keys(readRunNotes(metadata, processes)), Object.keys(EMPTY_NOTES));
  }));
});
