import assert from "node:assert/strict";
import {
  formatSavedRun,
  parseSavedRun,
  readSavedRun,
  SAVED_RUN_PREFIX,
  type SavedRun,
  writeSavedRun,
} from "../../../src/simulation/host/saved_run_file.ts";
import { inFolder } from "../../cli/reports.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";

/** A file of format 1. All later versions must read it, so it may not be changed. */
const FORMAT_1 = `{
  "mpcomm": "simulated run",
  "format": 1,
  "version": "0.1.0 (commit 0123456789ab)",
  "protocol": "order",
  "seed": 7,
  "options": [
    "--order=lamport",
    "--peers=2"
  ],
  "topology": {
    "name": "mine",
    "links": [
      {
        "from": "eu",
        "to": "us",
        "spec": {
          "delayMs": 40,
          "jitterMs": 0.5,
          "lossRate": 0.01,
          "duplicateRate": 0,
          "reorderRate": 0
        }
      }
    ]
  },
  "violations": [
    {
      "property": "total",
      "witness": "process 0 delivered 0:1 before 1:1"
    }
  ],
  "traceHash": "85e86a9347d3cb54",
  "marks": {
    "every": 3,
    "hashes": "746559ce1f182ef4 7180ec9cf1d565ba"
  },
  "streams": {
    "1": "0123456789abcdef0123456789abcdef",
    "3,0": "00000000000000000000000000000001"
  }
}
`;

const RUN: SavedRun = {
  version: "0.1.0 (commit 0123456789ab)",
  protocol: "order",
  seed: 7,
  options: ["--order=lamport", "--peers=2"],
  topology: {
    name: "mine",
    links: [{
      from: "eu",
      to: "us",
      spec: { delayMs: 40, jitterMs: 0.5, lossRate: 0.01, duplicateRate: 0, reorderRate: 0 },
    }],
  },
  violations: [{ property: "total", witness: "process 0 delivered 0:1 before 1:1" }],
  traceHash: "85e86a9347d3cb54",
  marks: { every: 3, hashes: "746559ce1f182ef4 7180ec9cf1d565ba" },
  streams: {
    "1": "0123456789abcdef0123456789abcdef",
    "3,0": "00000000000000000000000000000001",
  },
};

Deno.test("format 1 is read and written", () => {
  assert.deepEqual(parseSavedRun(FORMAT_1), RUN);
  assert.equal(formatSavedRun(RUN), FORMAT_1);
  assert.ok(FORMAT_1.startsWith(SAVED_RUN_PREFIX));
});

Deno.test("a truncated or foreign file is refused", () => {
  // Without its last line break it is still complete.
  for (let length = SAVED_RUN_PREFIX.length; length < FORMAT_1.length - 1; length += 7) {
    assert.throws(() => parseSavedRun(FORMAT_1.slice(0, length)), {
      message: "cut off or damaged",
    });
  }
  for (const text of ["", "{}", "null", "[1]", "7", "<!doctype html>", '{"mpcomm":"run"}']) {
    assert.throws(() => parseSavedRun(text), { message: "not a run saved with --save" });
  }
});

Deno.test("a damaged or newer file gets a one-line error", () => {
  const cases: readonly (readonly [from: string | RegExp, to: string, message: RegExp])[] = [
    ['"format": 1', '"format": 2', /^saved by a newer mpcomm, in format 2; this one reads 1$/],
    ['"format": 1', '"format": "1"', /^damaged: its format isn't/],
    ['"seed": 7', '"seed": -7', /^damaged: Field run.seed must be an integer from 0 /],
    ['"every": 3', '"every": 0', /^damaged: Field run.marks.every must be /],
    ["85e86a9347d3cb54", "85e86a9347d3cb5", /^damaged: Field run.traceHash must be /],
    ["0123456789abcdef0123456789abcdef", "0".repeat(32), /^damaged: Field run.streams.1 must be /],
    [
      '"lossRate": 0.01',
      '"lossRate": 1.01',
      /^damaged: Field run.topology.links\[0\].spec.lossRate /,
    ],
    [/"links": \[[^]*?\n {4}\]/, '"links": []', /^damaged: Field run.topology.links must be /],
    ["--peers=2", "--peers=2\\u001b[2J", /^damaged: Field run.options\[1\] must be /],
  ];
  for (const [from, to, message] of cases) {
    const damaged = FORMAT_1.replace(from, to);
    assert.notEqual(damaged, FORMAT_1);
    assert.throws(() => parseSavedRun(damaged), { message });
  }
});

Deno.test("a later version may add fields", () => {
  assert.deepEqual(parseSavedRun(FORMAT_1.replace('"seed"', '"mood": "good", "seed"')), RUN);
});

testWith("POSIX files")(
  "a run is written atomically, also through a link, and leaves no temporary file",
  () =>
    inFolder(async (folder) => {
      const file = `${folder}/run.json`;
      await Deno.writeTextFile(file, "older");
      await Deno.symlink("run.json", `${folder}/link`);
      await writeSavedRun(`${folder}/link`, RUN);
      assert.ok((await Deno.lstat(`${folder}/link`)).isSymlink);
      assert.equal(await Deno.readTextFile(file), FORMAT_1);
      assert.deepEqual(await readSavedRun(file), RUN);
      const names = (await Array.fromAsync(Deno.readDir(folder))).map(({ name }) => name);
      assert.deepEqual(names.sort(), ["link", "run.json"]);
    }),
);

ioTest(
  "read and write errors name the file",
  () =>
    inFolder(async (folder) => {
      const file = `${folder}/none/run.json`;
      const message = `${file}: no such file or folder`;
      await assert.rejects(writeSavedRun(file, RUN), { message: `Cannot write ${message}` });
      await assert.rejects(readSavedRun(file), { message });
      await assert.rejects(readSavedRun(folder), { message: /^[^\n]+: is a directory$/ });
    }),
);
