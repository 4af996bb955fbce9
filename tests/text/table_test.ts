import assert from "node:assert/strict";
import { formatTable } from "../../src/text/table.ts";

Deno.test("columns are as wide as their widest cell and lines have no blanks at their ends", () => {
  const table = formatTable(["order", "rounds", ""], [["none", "300", "bad"], ["lamport", "7"]], {
    alignRight: [1],
  });
  assert.equal(table, "order    rounds\nnone        300  bad\nlamport       7");
});

Deno.test("a table without rows is its header", () => {
  assert.equal(formatTable(["a", "bc"], []), "a  bc");
});

Deno.test("styles take no space", () => {
  const table = formatTable(["a", "b"], [["\x1b[32mholds\x1b[39m", "1"], ["no", "2"]], {
    styleHeader: (text) => `\x1b[1m${text}\x1b[22m`,
  });
  assert.equal(
    table,
    "\x1b[1ma\x1b[22m      \x1b[1mb\x1b[22m\n\x1b[32mholds\x1b[39m  1\nno     2",
  );
});

Deno.test("wide characters and combining marks line up", () => {
  const table = formatTable(["name", "n"], [["山田太郎", "1"], ["Zoe\u0308", "2"], ["👩‍🔬", "3"]]);
  assert.equal(table, "name      n\n山田太郎  1\nZoe\u0308       2\n👩‍🔬        3");
});

Deno.test("a table that is too wide continues below, with its first column", () => {
  const header = ["", "none", "fifo", "causal"];
  const row = ["lost", "1", "22", "333"];
  const table = (maxWidth: number) =>
    formatTable(header, [row], { alignRight: [1, 2, 3], maxWidth });
  const first = "      none  fifo\nlost     1    22";
  const second = "      causal\nlost     333";
  assert.equal(table(23), `${first}\n\n${second}`);
  assert.equal(table(24), "      none  fifo  causal\nlost     1    22     333");
  assert.equal(table(3).split("\n\n").length, 3);
});

Deno.test("a row that doesn't fit is refused", () => {
  assert.throws(() => formatTable(["a"], [["1", "2"]]), RangeError);
  assert.throws(() => formatTable(["a"], [["1\n2"]]), RangeError);
});
