import assert from "node:assert/strict";
import fc from "fast-check";
import { nameList } from "../../../src/cli/quote.ts";
import { NameColors } from "../../../src/cli/terminal/name_colors.ts";
import { layOutInput, wrapSentences, wrapWords } from "../../../src/cli/terminal/text_layout.ts";
import { displayWidth } from "../../../src/text/display_width.ts";

Deno.test("long lines are broken between words, and nothing is lost", () => {
  const text = "one two three four five six seven eight nine ten";
  assert.equal(wrapWords(text, 4, 200), text);
  assert.equal(
    wrapWords(text, 4, 40),
    "one two three four five six seven\n    eight nine ten",
  );
  assert.equal(wrapWords("x".repeat(100), 4, 40), "x".repeat(100));
  assert.equal(wrapWords(`a ${"x".repeat(100)} b`, 2, 40), `a\n  ${"x".repeat(100)}\n  b`);
  fc.assert(fc.property(fc.array(fc.stringMatching(/^[a-z日]{1,12}$/)), (words) => {
    const wrapped = wrapWords(words.join(" "), 9, 44);
    assert.deepEqual(wrapped.split(/\s+/).filter((word) => word !== ""), words);
    const [first = "", ...others] = wrapped.split("\n");
    for (const row of [" ".repeat(9) + first, ...others]) assert.ok(displayWidth(row) <= 44, row);
  }));
});

Deno.test("what a user copies from a sentence stays on one line, wherever it starts", () => {
  for (
    const copied of [
      "mpcomm compare --manager 10.0.0.1:5680 --messages 300 --order none,lamport --seed 12345678",
      "./mpcomm member recover '/srv/a, b; c'",
      "kill 12345",
      "taskkill /PID 12345 /F",
      "sudo modprobe veth",
      "ssh -N -L 8080:127.0.0.1:8080 ubuntu@example.com",
      "ssh-keygen -R example.com -f known_hosts",
      "netstat -ano | findstr :5680",
      "'deno task compile'",
      "`register PORT`",
      '"the user\'s \\"own\\" words"',
      "--advertise PUBLIC_ADDRESS:5680",
      "/Users/Ann Lee/My Course Work/report.html",
      "C:\\Users\\Ann Lee\\report.html",
      "http://127.0.0.1:8080/a?b=c",
    ]
  ) {
    for (let wordCount = 0; wordCount < 30; wordCount++) {
      const text = `it's ${"so ".repeat(wordCount)}use ${copied}, ${"or don't ".repeat(12)}stop`;
      const wrapped = wrapSentences(text, 0, 80);
      assert.equal(wrapped.replaceAll("\n", " "), text);
      assert.ok(wrapped.includes(copied), wrapped);
      for (const row of wrapped.split("\n")) {
        assert.ok(row.length <= 80 || row === `${copied},`, row);
      }
    }
  }
});

Deno.test("tables and indented lines aren't wrapped, but the sentences between them are", () => {
  const words = "word ".repeat(9).trimEnd();
  assert.equal(
    wrapSentences(`name  ${words}\n${words}\n\n  ${words}`, 0, 40),
    `name  ${words}\n${words.replace(/ word$/, "\nword")}\n\n  ${words}`,
  );
});

Deno.test("a line that is typed is laid out in rows, with its cursor", () => {
  assert.deepEqual(layOutInput("> ", "hello", 5, 80), {
    rows: ["> hello"],
    cursorRow: 0,
    cursorColumn: 7,
  });
  assert.deepEqual(layOutInput("> ", "hello world", 3, 9), {
    rows: ["> hello ", "world"],
    cursorRow: 0,
    cursorColumn: 5,
  });
  assert.deepEqual(layOutInput("> ", "日本語日本", 5, 8), {
    rows: ["> 日本", "語日本"],
    cursorRow: 1,
    cursorColumn: 6,
  });
  assert.deepEqual(layOutInput("> ", "a👩‍🔬👍🏽b", 10, 8), {
    rows: ["> a👩‍🔬👍🏽", "b"],
    cursorRow: 0,
    cursorColumn: 7,
  });
  assert.deepEqual(layOutInput("> ", "a\tb\x1b\x7f", 0, 80).rows, ["> a␉b␛␡"]);
});

Deno.test("of a very long line the rows around the cursor are shown", () => {
  const line = Array.from({ length: 200 }, (_, i) => String(i).padStart(9, "0")).join("");
  fc.assert(
    fc.property(fc.nat(line.length), fc.integer({ min: 4, max: 200 }), (cursor, columns) => {
      const { rows, cursorRow, cursorColumn } = layOutInput("> ", line, cursor, columns);
      assert.ok(rows.length <= 6);
      assert.ok(cursorRow >= 0 && cursorRow < rows.length);
      assert.ok(cursorColumn < columns);
      for (const row of rows) assert.ok(displayWidth(row) < columns);
      const before = rows[cursorRow]!.slice(0, cursorColumn);
      assert.ok(`> ${line.slice(0, cursor)}`.endsWith(before));
    }),
  );
});

Deno.test("a name's color doesn't depend on the text", () => {
  const paint = (text: string, name: string) => new NameColors().paint(text, name);
  assert.equal(paint("bob", "bob"), paint("bob", "bob"));
  const colors = new Set<string>();
  for (let i = 0; i < 200; i++) colors.add(paint("x", `p${i}`));
  assert.ok(colors.size >= 8, `${colors.size} colors`);
});

Deno.test("names are listed as in a sentence, and many are counted", () => {
  assert.equal(nameList([]), "nobody");
  assert.equal(nameList(["a"]), "a");
  assert.equal(nameList(["a", "b"]), "a and b");
  assert.equal(nameList(["a", "b", "c\n"]), "a, b and c\\n");
  const many = Array.from({ length: 20 }, (_, i) => `p${i}`);
  assert.equal(nameList(many), "p0, p1, p2, p3, p4, p5, p6, p7 and 12 others");
  assert.equal(nameList(many.slice(0, 9)), "p0, p1, p2, p3, p4, p5, p6, p7 and 1 other");
});

Deno.test("names of one group have different colors while there are enough, whatever comes first", () => {
  const names = ["alice", "bob", "carol", "dave", "erin", "frank"];
  const colors = new NameColors();
  colors.assign(names);
  const before = names.map((name) => colors.paint("x", name));
  assert.equal(new Set(before).size, names.length);
  colors.assign(["grace", ...names]);
  assert.deepEqual(names.map((name) => colors.paint("x", name)), before);
});

Deno.test("a line that is too long to be a sentence stays as it is", () => {
  const data = "-- word ".repeat(1000);
  assert.equal(wrapSentences(data, 0, 80), data);
});
