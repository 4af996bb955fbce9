/** The index page and the CSV file that `--grade` writes with `--report`. */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { ProcessTag, RunningProcess, runToEnd } from "../../cli/processes.ts";
import { refuses } from "../../cli/run_here.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { PROGRAMS, PYTHON, pythonTest } from "./python.ts";

/** Writes a roster into the folder, and returns the arguments that grade it into the same one. */
function gradeArgs(folder: TemporaryFolder, roster: string, file = "class.csv"): string[] {
  Deno.writeTextFileSync(`${folder}/${file}`, `name;workload;command\n${roster}\n`);
  return ["test", "--grade", `${folder}/${file}`, "--report", `${folder}`, "--timeout", "60s"];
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
  assert.match(index, /5 students, 5 tests: 1 right, 4 wrong, 0 inconclusive/);
  assert.match(index, /<code>mpcomm test --grade \S+ --report \S+ --timeout 1m --seed \d+</);
  assert.match(read(folder, "_b_山-echo.html"), /<title>\.\.\/&#60;b&#62;山, echo: false - mpcomm/);
  assert.match(
    read(folder, "grades.csv"),
    /"index",1,1,"right",,""\r\n[^]*"x",0,1,,"wrong","there is no command\."\r\n$/,
  );
});

pythonTest("the CSV file tells an empty submission from a problem of the set-up", async () => {
  using folder = new TemporaryFolder();
  Deno.mkdirSync(`${folder}/empty/.git`, { recursive: true });
  const python = `${PYTHON.join(" ")} echo.py`;
  const rows = [
    [`gone;${python}`, /gone: no such file or folder/],
    [`empty;${python}`, /,"the folder is empty: n0 exited/],
    ["empty;./node", /,"the folder is empty: Command not found/],
    [`.;${python}`, /,"n0 exited .*echo\.py/],
    [".;no-such-python echo.py", /,"Command not found: no-such-python/],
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
  ]);
  const [, ...grades] = read(folder, "grades.csv").split("\r\n");
  for (const [i, [, reason]] of rows.entries()) assert.match(grades[i], reason);
});

testWith("a Unix-only command")(
  "grading again replaces mpcomm's files, and keeps the teacher's",
  async () => {
    using folder = new TemporaryFolder();
    Deno.writeTextFileSync(`${folder}/index.html`, "<!DOCTYPE html>mine");
    for (const name of ["ada", "ben"]) {
      const { code, stderr } = await runToEnd(gradeArgs(folder, `${name};echo;`, "grades.csv"));
      assert.equal(code, 3, stderr);
      assert.match(stderr, /grades\.csv wasn't written by mpcomm.* is mpcomm-grades\.csv/);
      assert.equal(read(folder, "grades.csv"), `name;workload;command\n${name};echo;\n`);
      assert.equal(read(folder, "index.html"), "<!DOCTYPE html>mine");
      assert.ok(
        read(folder, "mpcomm-grades.csv").endsWith(
          `"reason"\r\n"${name}",0,1,"wrong","there is no command."\r\n`,
        ),
      );
      assert.ok(read(folder, "mpcomm-index.html").includes(`<bdi>${name}</bdi>`));
    }
    Deno.writeTextFileSync(`${folder}/mpcomm-grades.csv`, "name,right,tests,echo,my notes\n");
    await refuses(gradeArgs(folder, "ada;echo;", "grades.csv"), /won't be overwritten/);
    assert.equal(list(folder).length, 4);
  },
);

for (const signal of ["SIGINT", "SIGKILL"] as const) {
  testWith("Linux")(`${signal} leaves no CSV file, not even an earlier one`, async () => {
    using folder = new TemporaryFolder();
    await runToEnd(gradeArgs(folder, "ada;echo;"));
    assert.deepEqual(list(folder), ["class.csv", "grades.csv", "index.html"]);
    const tag = new ProcessTag();
    const args = gradeArgs(folder, "ada;echo;\nben;echo;sleep 3600");
    await using running = RunningProcess.start(args, { env: tag.env });
    await tag.settle(4);
    running.kill(signal);
    await running.end();
    await tag.settle(0);
    if (signal === "SIGKILL") return assert.deepEqual(list(folder), ["class.csv"]);
    assert.deepEqual(list(folder), ["class.csv", "index.html"]);
    assert.match(read(folder, "index.html"), /Incomplete:.* after 1 of 2 tests/);
  });
}
