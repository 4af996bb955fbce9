/** The index page and the CSV file that `--grade` writes with `--report`. */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { RunningProcess, runToEnd } from "../../cli/processes.ts";
import { refuses } from "../../cli/run_here.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { PROGRAMS, PYTHON, pythonTest } from "./python.ts";

/** Writes a roster into the folder, and returns the arguments that grade it into the same one. */
function gradeArgs(folder: TemporaryFolder, roster: string, file = "class.csv"): string[] {
  Deno.writeTextFileSync(`${folder}/${file}`, `name;workload;command\n${roster}\n`);
  const options = ["--report", `${folder}`, "--timeout", "60s", "--no-sandbox"];
  return ["test", "--grade", `${folder}/${file}`, ...options];
}

function read(folder: TemporaryFolder, file: string): string {
  return Deno.readTextFileSync(`${folder}/${file}`);
}

function list(folder: TemporaryFolder): string[] {
  return readdirSync(`${folder}`).sort();
}

pythonTest("the index links to each student's page, which has the student's name", async () => {
  using folder = new TemporaryFolder();
  const echo = [...PYTHON, `${PROGRAMS}/echo.py`].join(" ");
  const roster =
    `index;echo;${echo}\n../<b>山;echo;false\nΣΑΣ;echo;false\nσασ;echo;false\nx;kafka;`;
  const { code, stdout, stderr } = await runToEnd(gradeArgs(folder, roster));
  assert.equal(code, 3, stderr);
  assert.match(stdout, /^index {5}right .*\n\.\.\/<b>山 {2}wrong /m);
  const index = read(folder, "index.html");
  const links = Array.from(index.matchAll(/<a href="(?!data:)(.*?)"/g), ([, href]) => href!);
  const files = ["grades.csv", "index-echo.html", "_b_山-echo.html", "ΣΑΣ-echo.html"];
  assert.deepEqual(new Set(links.map(decodeURIComponent)), new Set([...files, "σασ-echo-2.html"]));
  for (const link of links) assert.ok(list(folder).includes(decodeURIComponent(link)), link);
  assert.match(index, /5 students, 5 tests: 1 right, 3 wrong, 0 inconclusive, 1 not handed in/);
  assert.match(
    index,
    /<code>mpcomm test --grade \S+ --report \S+ --timeout 1m --seed \d+ --no-sandbox</,
  );
  assert.match(read(folder, "_b_山-echo.html"), /<title>\.\.\/&#60;b&#62;山, echo: false - mpcomm/);
  assert.match(read(folder, "_b_山-echo.html"), /"classIndex":"index.html"/);
  assert.match(
    read(folder, "grades.csv"),
    /"index",1,1,"right",,\r\n[^]*"x",0,1,,"not handed in","there is no command\."\r\n$/,
  );
});

pythonTest("the CSV file tells a missing submission from a wrong one", async () => {
  using folder = new TemporaryFolder();
  Deno.mkdirSync(`${folder}/empty/.git`, { recursive: true });
  Deno.mkdirSync(`${folder}/broken`);
  Deno.writeTextFileSync(`${folder}/broken/echo.py`, "exit(1)");
  const python = `${PYTHON.join(" ")} echo.py`;
  const rows = [
    [`gone;${python}`, /"not handed in",.*gone/],
    [`empty;${python}`, /"not handed in",.*empty/],
    [`broken;${python}`, /"wrong","n0 exited/],
  ] as const;
  const lines = rows.map(([row], i) => `s${i};${row}`);
  Deno.writeTextFileSync(`${folder}/class.csv`, ["name;folder;command", ...lines].join("\n"));
  await runToEnd([
    "test",
    "echo",
    "--grade",
    `${folder}/class.csv`,
    "--report",
    `${folder}`,
    "--timeout",
    "60s",
    "--no-sandbox",
  ]);
  const [, ...grades] = read(folder, "grades.csv").split("\r\n");
  for (const [i, [, reason]] of rows.entries()) assert.match(grades[i], reason);
});

const unixTest = testWith("a Unix-only command");

unixTest("a late student leaves the class's grades, pages and edits alone", async () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/index.html`, "<!DOCTYPE html>mine");
  await runToEnd(gradeArgs(folder, "a b;echo;false\na-b;echo;false"));
  const page = read(folder, "a_b-echo.html");
  const edited = read(folder, "grades.csv").replace(/(?<="a-b".*)"wrong"/, "excused");
  Deno.writeTextFileSync(`${folder}/grades.csv`, edited);
  const { code, stderr } = await runToEnd(gradeArgs(folder, "a-b;echo;false"));
  assert.equal(code, 3, stderr);
  assert.match(stderr, /a-b, echo: .*"excused".*"wrong"/);
  assert.match(read(folder, "grades.csv"), /"a b",0,1,"wrong".*\r\n"a-b",0,1,"excused",".*wrong/);
  assert.equal(read(folder, "a_b-echo.html"), page);
  assert.match(read(folder, "a_b-echo-2.html"), /"classIndex":"mpcomm-index.html"/);
  assert.match(read(folder, "mpcomm-index.html"), /"a_b-echo\.html"[^]*"a_b-echo-2\.html"/);
  assert.equal(read(folder, "index.html"), "<!DOCTYPE html>mine");
});

pythonTest("a missing submission is no success, and replaces no verdict", async () => {
  using folder = new TemporaryFolder();
  await runToEnd(gradeArgs(folder, "ada;echo;false"));
  const roster = `ada;echo;\nben;echo;\ncem;echo;${PYTHON.join(" ")} ${PROGRAMS}/echo.py`;
  const { code, events, stderr } = await runToEnd([...gradeArgs(folder, roster), "--json"]);
  assert.equal(code, 1, stderr);
  assert.deepEqual(
    events.filter(({ event }) => event === "grade").map(({ verdict }) => verdict),
    ["not handed in", "not handed in", "right"],
  );
  assert.match(stderr, /ada, echo: not handed in this time, so it stays wrong/);
  assert.match(read(folder, "grades.csv"), /"ada",0,1,"wrong".*\r\n"ben",0,1,"not handed in"/);
  assert.ok(list(folder).includes("ada-echo.html"));
});

unixTest("a CSV file that can't be merged is refused before anybody is graded", async () => {
  using folder = new TemporaryFolder();
  const files = [
    ["student,points\nada,1\n", /no column has the title "name"/],
    ['name,note\nada,"open\n', /quote/],
    ["name,note\nada,1\nada,2\n", /"ada" has several rows/],
  ] as const;
  for (const [text, error] of files) {
    Deno.writeTextFileSync(`${folder}/grades.csv`, text);
    await refuses(gradeArgs(folder, "ada;echo;false"), error);
    assert.equal(read(folder, "grades.csv"), text);
  }
  await refuses(gradeArgs(folder, "ada;echo;false", "grades.csv"), /rename the class file/);
  assert.deepEqual(list(folder), ["class.csv", "grades.csv"]);
});

for (const signal of ["SIGINT", "SIGKILL"] as const) {
  testWith("Linux")(`${signal} loses no earlier grade, nor an edit during grading`, async () => {
    using folder = new TemporaryFolder();
    await runToEnd(gradeArgs(folder, "ada;echo;false"));
    const page = read(folder, "ada-echo.html");
    const args = gradeArgs(folder, "ada;echo;sleep 3600\nben;echo;\ncem;echo;sleep 3600");
    await using running = RunningProcess.start([...args, "--json"]);
    await running.event("grade");
    await refuses(args, /another grading is writing/);
    const edited = `${read(folder, "grades.csv")}"guest",1,1,"oral",\r\n`;
    Deno.writeTextFileSync(`${folder}/grades.csv`, edited);
    running.kill(signal);
    await running.end();
    assert.equal(read(folder, "ada-echo.html"), page);
    assert.match(read(folder, "index.html"), /ada-echo\.html/);
    assert.ok(read(folder, "grades.csv").startsWith(edited));
    if (signal === "SIGKILL") return;
    assert.match(
      read(folder, "grades.csv"),
      /"ben",0,1,"not handed in".*\r\n"cem",0,1,"not graded"/,
    );
    assert.match(read(folder, "index.html"), /Incomplete:.* 1 of 3 tests/);
  });
}
