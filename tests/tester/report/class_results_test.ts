import assert from "node:assert/strict";
import { GradeSheet } from "../../../src/tester/report/class_csv.ts";
import { renderClassIndex } from "../../../src/tester/report/class_index.ts";

const CSV_PREFIX = '\ufeff"name","right","tests",';

function formatClassCsv({ columns, students }): string {
  const sheet = new GradeSheet("");
  sheet.merge(columns, students.map((each) => ({ ...each, base: new Map(), isPending: true })));
  return sheet.format();
}

/** A class with one student and one test. */
function classOf(
  name: string,
  column = "echo",
  reason = "",
  page: string | null = null,
  fields = {},
) {
  const result = { verdict: "wrong" as const, reason, page, checks: new Map(), warnings: [] };
  const results = new Map([[column, { ...result, ...fields }]]);
  return { columns: [column], students: [{ name, results }] };
}

function assertCell(name: string, cell: string): void {
  assert.equal(
    formatClassCsv(classOf(name)),
    `${CSV_PREFIX}"echo","reason"\r\n${cell},0,1,"wrong",\r\n`,
  );
}

Deno.test("a name that a spreadsheet would evaluate or convert gets an apostrophe", () => {
  const formulas = ["=1+1", "+x", "-x", "@x", "\tx", "\rx", " =x", "＝x"];
  const values = ["007", "1e5", "1/2", "3.10", "12:30", "5%", "Mar 1", "123456789012", "TRUE"];
  for (const name of [...formulas, ...values, "#N/A", "#DIV/0!"]) assertCell(name, `"'${name}"`);
});

Deno.test("other names are only quoted", () => {
  for (
    const name of ["Lovelace, Ada", "a;=b", "a\r\nb", "山田", "May", "Team 1", "#3"]
  ) {
    assertCell(name, `"${name}"`);
  }
  assertCell("1234567", "1234567");
  assertCell('Ada "A" L', '"Ada ""A"" L"');
});

Deno.test("everything that comes from a roster or a program is text in the index page", () => {
  const text = `"><x-tag>&lt;`;
  const page = renderClassIndex({
    ...classOf(text, text, text, "a#b?.html", {
      checks: new Map([[text, "right"]]),
      warnings: [text],
      command: text,
    }),
    title: text,
    csvFile: text,
    version: text,
    hasPage: () => true,
  }, "");
  assert.doesNotMatch(page, /<x-tag|&lt;|<script/);
  assert.ok(page.includes("<bdi>&#34;&#62;&#60;x-tag&#62;&#38;lt;</bdi>"));
  assert.ok(page.includes('<a href="a%23b%3F.html">wrong</a>'));
});

Deno.test("checks and warnings follow the verdicts, as text", () => {
  const fields = { checks: new Map([["=1", "right"], ["b", "wrong"]]), warnings: ["-x.", "y."] };
  const ada = classOf("ada", "sockets", "", null, fields);
  const students = [...ada.students, ...classOf("ben", "sockets").students];
  assert.deepEqual(formatClassCsv({ ...ada, students }).split("\r\n"), [
    `${CSV_PREFIX}"sockets","'=1","b","warnings","reason"`,
    `"ada",0,1,"wrong","right","wrong","'-x. y.",`,
    `"ben",0,1,"wrong",,,,`,
    "",
  ]);
});

Deno.test("the last column has the reasons, as text, and both ends of a long one", () => {
  const resultOf = (reason) => classOf("", "echo", reason).students[0].results.get("echo")!;
  const long = `start ${"😀".repeat(5000)} Error: cause`;
  const students = [
    { name: "ada", results: new Map([["echo", resultOf("=1+1")]]) },
    { name: "ben", results: new Map([["echo", resultOf("a.")], ["kafka", resultOf("b.")]]) },
    { name: "cem", results: new Map([["echo", resultOf(null)], ["kafka", resultOf(long)]]) },
  ];
  const [, ada, ben, cem] = formatClassCsv({ columns: ["echo", "kafka"], students }).split("\r\n");
  assert.equal(ada, `"ada",0,1,"wrong",,"'=1+1"`);
  assert.equal(ben, `"ben",0,2,"wrong","wrong","echo: a. kafka: b."`);
  assert.match(cem, /,"kafka: start 😀{187}\.\.\.😀{187} Error: cause"$/u);
});
