import assert from "node:assert/strict";
import { Journal } from "../../src/history/journal.ts";
import { formatJournal } from "../../src/history/json_lines.ts";

function format(journal: Journal): string {
  return [...formatJournal(journal)].join("");
}

const EXAMPLE = `{"event":"multicast","process":0,"seq":1,"time":12,"at":1732100000123.4,"size":100}
{"event":"receive","process":0,"sender":1,"seq":1,"time":13,"at":1732100000163.9}
{"event":"deliver","process":0,"sender":0,"seq":1,"time":17,"at":1732100000184}
`;

Deno.test("the lines are those of the design, byte by byte", () => {
  const journal = new Journal(0);
  journal.multicast(1, 12, 1732100000123.4, 100);
  journal.receive(1, 1, 13, 1732100000163.9);
  journal.deliver(0, 1, 17, 1732100000184);
  assert.equal(format(journal), EXAMPLE);
});

Deno.test("unknown values are omitted", () => {
  const journal = new Journal(2);
  journal.multicast(1, NaN, NaN, -1);
  journal.receive(0, 7, NaN, NaN);
  journal.deliver(0, 7, NaN, Infinity);
  assert.equal(
    format(journal),
    '{"event":"multicast","process":2,"seq":1}\n' +
      '{"event":"receive","process":2,"sender":0,"seq":7}\n' +
      '{"event":"deliver","process":2,"sender":0,"seq":7}\n',
  );
});

Deno.test("a long journal is written in chunks of whole lines", () => {
  const journal = new Journal(0);
  for (let seq = 1; seq <= 10_000; seq++) journal.deliver(0, seq, seq, seq);
  const written = [...formatJournal(journal)];
  assert.ok(written.length > 3);
  assert.ok(written.every((chunk) => chunk.endsWith("\n") && chunk.length < 70_000));
  assert.equal(written.join("").split("\n").length, 10_001);
});
