import assert from "node:assert/strict";
import { canonicalJson } from "../../../src/base/json_text.ts";
import type { Message } from "../../../src/tester/protocol/messages.ts";
import { LineSplitter, parseLine } from "../../../src/tester/wire/node_lines.ts";

const MESSAGE = '{"src": "n0", "dest": "c0", "body": {"type": "hi"}}';

Deno.test("lines are the same wherever the text is cut", () => {
  const text = "one\n\ntwo\r\nthree";
  for (let cut = 0; cut <= text.length; cut++) {
    const splitter = new LineSplitter();
    const lines = [] as string[];
    for (const part of [text.slice(0, cut), text.slice(cut)]) {
      splitter.push(part, (line) => lines.push(line) > 0);
    }
    assert.deepEqual([lines, splitter.partialLine, splitter.lines], [
      ["one", "", "two\r"],
      "three",
      3,
    ]);
  }
});

Deno.test("a byte order mark, a carriage return and blank lines do no harm", () => {
  assert.deepEqual(parseLine(`\ufeff${MESSAGE}\r`), {
    src: "n0",
    dest: "c0",
    body: { type: "hi" },
    line: MESSAGE,
    hasId: false,
  });
  assert.equal(parseLine(" \r"), null);
});

Deno.test("numbers of 64 bits keep all their digits", () => {
  const idOf = (id: string) =>
    canonicalJson((parseLine(MESSAGE.replace('"hi"', `[${id}]`)) as Message).body.type);
  assert.equal(idOf("7234567890123456789"), "[7234567890123456789]");
  assert.notEqual(idOf("7234567890123456789"), idOf("7234567890123456788"));
  assert.equal(idOf("0.12345678901234567"), `[${Number("0.12345678901234567")}]`);
});

const WRONG: [line: string, advice: RegExp][] = [
  ["listening...", /print everything else to stderr/],
  ["42", /print everything else to stderr/],
  ["{'src': 'n0'}", /json\.dumps/],
  ['{:src=>"n0"}', /write it as JSON/],
  [`b'${MESSAGE}'`, /bytes/],
  ["{", /don't indent/],
  [MESSAGE + MESSAGE, /several messages/],
  [`${MESSAGE}\\n${MESSAGE}`, /several messages/],
  [MESSAGE.replace('"hi"', "NaN"), /neither NaN/],
  [MESSAGE.slice(0, -5), /a library for JSON/],
  [JSON.stringify(MESSAGE), /encoded twice/],
  ['{"type": "init_ok"}', /has no "src"/],
  [MESSAGE.replace("dest", "dst"), /has no "dest"/],
  [MESSAGE.replace('"n0"', "null"), /keep the "node_id"/],
  ['{"src": "n0", "dest": "c0", "body": "{}"}', /has "body": "\{\}"/],
  [MESSAGE.replace('"hi"', "[".repeat(600) + "]".repeat(600)), /contain the previous one/],
];

for (const [line, advice] of WRONG) {
  Deno.test(`advice on ${line.slice(0, 60)}: ${advice.source}`, () => {
    const diagnostic = parseLine(line);
    assert.ok(diagnostic !== null && "sentence" in diagnostic);
    assert.ok(diagnostic.sentence.includes(line.slice(0, 40)));
    assert.match(diagnostic.advice!, advice);
  });
}
