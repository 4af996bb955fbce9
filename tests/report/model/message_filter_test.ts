import assert from "node:assert/strict";
import { MessageFilter } from "../../../src/report/model/message_filter.ts";

const NAMES = ["p0", "p1", "london:1"];

/** The messages that a filter lets through, of 20 of each process. */
function shown(text: string): string[] {
  const filter = MessageFilter.parse(text, NAMES);
  return NAMES.flatMap((_, sender) =>
    Array.from({ length: 20 }, (_, i) => i + 1).filter((seq) => filter.has(sender, seq))
      .map((seq) => `${sender}:${seq}`)
  );
}

Deno.test("a message, a range of them, a sender, or several of these", () => {
  assert.deepEqual(shown("1:17"), ["1:17"]);
  assert.deepEqual(shown("p1:3-5"), ["1:3", "1:4", "1:5"]);
  assert.deepEqual(shown("0:1, 1:2 2:3;"), ["0:1", "1:2", "2:3"]);
  assert.equal(shown("2").length, 20);
  assert.equal(shown("p0 p2").length, 40);
});

Deno.test("a process's name stands for its number, even with a colon in it", () => {
  assert.deepEqual(shown("london:1:4"), ["2:4"]);
  assert.equal(shown("london:1").length, 20);
});

Deno.test("an empty filter matches all messages", () => {
  assert.equal(shown(" ").length, 60);
  assert.ok(MessageFilter.parse(" , ", NAMES).matchesAll);
  assert.ok(!MessageFilter.parse("1", NAMES).matchesAll);
});

Deno.test("invalid filters are rejected with a reason", () => {
  const reasons = {
    "3": /No such process: 3/,
    "paris": /No such process: paris/,
    "7:1": /No such process: 7/,
    "1:x": /Invalid message 1:x:/,
    "1:": /Invalid message 1::/,
    ":": /Invalid message :: expected/,
    "1:5-2": /Invalid range 1:5-2/,
  };
  for (const [text, reason] of Object.entries(reasons)) {
    assert.throws(() => MessageFilter.parse(text, NAMES), { name: "RangeError", message: reason });
  }
});

Deno.test("messages that don't exist are rejected", () => {
  const exists = (_sender: number, first: number, last: number) => first <= 20 && last >= 1;
  for (const text of ["0:0", "2:99999", "1:3, 1:21-40"]) {
    assert.throws(() => MessageFilter.parse(text, NAMES, exists), {
      name: "RangeError",
      message: `No such message: ${text.split(" ").at(-1)}`,
    });
  }
  assert.ok(MessageFilter.parse("1:15-40 0", NAMES, exists).has(1, 20));
});

Deno.test("processes and messages are numbered as in the logs", () => {
  const filter = MessageFilter.parse("p1", ["1", "2"]);
  assert.deepEqual([filter.has(0, 0), filter.has(1, 0)], [true, false]);
});

Deno.test("a filter for given messages merges them into ranges", () => {
  const some = [[1, 4], [0, 7], [1, 2], [1, 3], [2, 1]] as const;
  const filter = MessageFilter.of(
    some.map(([sender, seq]) => ({ sender, seq })),
    (sender) => String(sender),
  );
  assert.equal(filter.text, "0:7, 1:2-4, 2:1");
  assert.ok(some.every(([sender, seq]) => filter.has(sender, seq)));
  assert.ok(!filter.has(1, 5) && !filter.has(0, 1));
  assert.deepEqual(shown(filter.text), ["0:7", "1:2", "1:3", "1:4", "2:1"]);
});
