import assert from "node:assert/strict";
import { cpSync, globSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { CAMPAIGNS } from "../../scripts/campaigns.ts";
import { HELP } from "../../scripts/run_tests/options.ts";
import { EXCLUSIVE_TESTS, filesOfPaths, filesOfSuite } from "../../scripts/run_tests/suites.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

const RUNNER = [
  "scripts/run_tests.ts",
  "scripts/run_tests",
  "scripts/command_line.ts",
  "scripts/work_folder.ts",
  "src/os/deno_version.ts",
];

/** A project with the runner, `files`, and only `tests/cloud` in its system suite. */
function project(files: Record<string, string>) {
  const root = new TemporaryFolder();
  for (const name of RUNNER) {
    cpSync(join(ROOT, name), `${root}/${name}`, { recursive: true });
  }
  const suites = "scripts/run_tests/suites.ts";
  const all = {
    [suites]: Deno.readTextFileSync(join(ROOT, suites))
      .replace(/(?<=^const SYSTEM_TESTS\b.* = )\[[^]*?^\]/m, '["cloud/*_test.ts"]'),
    "deno.json": '{ "fmt": { "lineWidth": 100 } }\n',
    "main.ts": "",
    "tests/set_up.ts": "",
    "bench/empty.ts": "",
    "tests/cloud/empty_test.ts": "",
    ...files,
  };
  for (const [path, text] of Object.entries(all)) {
    Deno.mkdirSync(dirname(`${root}/${path}`), { recursive: true });
    Deno.writeTextFileSync(`${root}/${path}`, text);
  }
  return root;
}

async function runTests(root: TemporaryFolder, ...args: string[]) {
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-qA", "scripts/run_tests.ts", ...args],
    cwd: `${root}`,
  }).output();
  const text = new TextDecoder().decode(stdout);
  const lastLine = text.trimEnd().split("\n").at(-1);
  return { code, lastLine, text: text + new TextDecoder().decode(stderr) };
}

ioTest("every test file is in exactly one suite", () => {
  const both = [...filesOfSuite(ROOT, "default"), ...filesOfSuite(ROOT, "system")];
  assert.ok(both.includes("tests/scripts/run_tests_test.ts"));
  assert.deepEqual(both.sort(), filesOfPaths(ROOT, ["tests"]));
});

ioTest("a renamed system test and a path without tests are errors", () => {
  using root = new TemporaryFolder();
  assert.throws(() => filesOfSuite(`${root}`, "default"), /no test matches tests\//);
  assert.throws(() => filesOfPaths(ROOT, ["tests/chat", "tests/cha"]), /no tests in tests\/cha$/);
});

ioTest("every step runs after a failure, and each test runs and counts once", async () => {
  using root = project({
    "src/bad.ts": "export const bad:   any = 1;\nexport const text: string = 1;\n",
    "tests/a_test.ts": `Deno.test("passes", () => {});
      Deno.test("fails", () => { console.log("ok | 9 passed | 0 failed"); throw new Error(); });
      Deno.test.ignore("is ignored", () => {});`,
    "tests/chat/cli/a_test.ts": 'Deno.test("passes", () => {});',
    "tests/chat/wire/a_test.ts": 'Deno.test("passes", () => {});',
    "tests/b_test.ts": `let tries = 0;
      Deno.test("is flaky", () => { if (++tries === 1) throw new Error("bad luck"); });`,
  });
  const checks = await runTests(root, "--check");
  for (const step of ["check", "lint", "fmt"]) {
    assert.ok(checks.text.includes(`FAILED: deno ${step}`), checks.text);
  }
  assert.deepEqual([checks.code, checks.lastLine], [1, "0 passed, 3 failed"]);

  const { code, lastLine, text } = await runTests(root);
  assert.match(text, /^is flaky \.\.\. FAILED/m);
  assert.deepEqual(text.match(/^\w+ {2}tests.*/gm)?.sort(), [
    "FAILED  tests",
    "ok  tests/*/{checkers,history,protocol,simulator,wire}",
    "ok  tests/chat",
  ]);
  assert.match(text, /^is ignored \.\.\. ignored/m);
  assert.deepEqual([code, lastLine], [1, "3 passed, 2 failed, 1 skipped"]);

  const alone = await runTests(root, "tests/chat", "tests/chat/cli");
  assert.deepEqual([alone.code, alone.lastLine], [0, "2 passed, 0 failed"]);
});

ioTest("a test that would fail in plain deno test, for lack of permissions, fails", async () => {
  using root = project({
    "tests/a_test.ts": `import { testWithTimeout } from "../scripts/run_tests/default_timeout.ts";
      Deno.test("is declared wrongly", () => void Deno.statSync("."));
      testWithTimeout("is declared as ioTest does", () => void Deno.statSync("."));`,
  });
  const { code, lastLine, text } = await runTests(root);
  assert.match(text, /^is declared wrongly => .*\nerror: NotCapable/m);
  assert.deepEqual([code, lastLine], [1, "1 passed, 1 failed"]);
});

ioTest("an exclusive file exists, and starts when all others have ended", async () => {
  assert.deepEqual(filesOfPaths(ROOT, EXCLUSIVE_TESTS), EXCLUSIVE_TESTS);
  using root = project({
    [EXCLUSIVE_TESTS[0]]: 'Deno.statSync("ended"); Deno.test("passes", () => {});',
    "tests/z_test.ts": `await new Promise((resolve) => setTimeout(resolve, 1000));
      Deno.writeTextFileSync("ended", "");`,
  });
  const { code, lastLine, text } = await runTests(root, "tests");
  assert.deepEqual([code, lastLine], [0, "1 passed, 0 failed"], text);
});

ioTest("a failed set-up fails the run", async () => {
  using root = project({
    "tests/set_up.ts": 'throw new Error("no build");',
    "tests/a_test.ts": 'Deno.test("passes", () => {});',
  });
  const { code, lastLine, text } = await runTests(root, "tests/a_test.ts");
  assert.match(text, /no build/);
  assert.deepEqual([code, lastLine], [1, "1 passed, 1 failed"]);
});

ioTest("a failure outside of any test fails the run", async () => {
  const modules = ['throw new Error("while loading");', 'import "./missing.ts";', "Deno.exit(0);"];
  for (const text of modules) {
    using root = project({ "tests/a_test.ts": `Deno.test("passes", () => {});\n${text}` });
    const { code, lastLine } = await runTests(root, "tests/a_test.ts");
    assert.deepEqual([code, lastLine], [1, "0 passed, 1 failed"], text);
  }
});

testWith("POSIX signals")("a step that is killed by a signal says so", async () => {
  using root = project({ "tests/a_test.ts": 'Deno.kill(Deno.pid, "SIGKILL");' });
  const { code, lastLine, text } = await runTests(root, "tests/a_test.ts");
  assert.match(text, /^FAILED: tests\/a_test\.ts \(killed by SIGKILL\)$/m);
  assert.deepEqual([code, lastLine], [1, "0 passed, 1 failed"]);
});

ioTest("the system suite runs its own files and the examples in comments", async () => {
  using root = project({
    "src/a.ts": '/**\n * ```ts\n * throw new Error("a wrong example");\n * ```\n */\nexport {};\n',
    "tests/cloud/a_test.ts": 'Deno.test("passes", () => {});',
    "tests/a_test.ts": 'Deno.test("is in the default suite", () => {});',
  });
  const { code, lastLine, text } = await runTests(root, "--system");
  assert.match(text, /a wrong example/);
  assert.deepEqual([code, lastLine], [1, "1 passed, 1 failed"]);
});

ioTest("--filter picks tests by name, and fails if it matches none", async () => {
  using root = project({
    "tests/a_test.ts": `Deno.test("an apple", () => {});
      Deno.test("a pear", () => { throw new Error(); });`,
    "tests/chat/cli/a_test.ts": 'Deno.test("a plum", () => {});',
    "tests/cloud/a_test.ts": 'Deno.test("a fig", () => {});',
  });
  for (const args of [["--filter", "an apple"], ["tests", "--filter=/^a f/"]]) {
    const { code, lastLine, text } = await runTests(root, ...args);
    assert.deepEqual([code, lastLine], [0, "1 passed, 0 failed"], text);
    assert.doesNotMatch(text, /tests\/chat/);
  }
  const { code, text } = await runTests(root, "--filter", "fig");
  assert.equal(text, 'ok  set-up\ntest: no test in the default suite matches "fig"\n');
  assert.equal(code, 1);
});

ioTest("--coverage merges what all processes of this run have covered", async () => {
  const calling = (name) =>
    `import { ${name} } from "../src/a.ts"; Deno.test("calls ${name}", () => ${name}());`;
  using root = project({
    "src/a.ts": ["a", "b", "c"].map((name) => `export function ${name}() {}\n`).join(""),
    "tests/a_test.ts": calling("a"),
    "tests/b_test.ts": calling("b"),
  });
  const covered = (folder) =>
    Deno.readTextFileSync(`${root}/${folder}/lcov.info`).match(/(?<=^FNDA:1,)\w+/gm);

  const { code, lastLine, text } = await runTests(root, "--coverage", "tests");
  assert.deepEqual([code, lastLine], [0, "2 passed, 0 failed"], text);
  assert.deepEqual(text.match(/\w+\.ts(?= +\|)/g), ["a.ts"]);
  assert.deepEqual(covered("coverage"), ["a", "b"]);
  assert.match(Deno.readTextFileSync(`${root}/coverage/html/index.html`), /a\.ts/);

  await runTests(root, "--coverage=coverage", "--filter", "calls b");
  assert.deepEqual(covered("coverage"), ["b"]);
});

ioTest("other options go to deno test, and a wrong one is reported once", async () => {
  using root = project({
    "tests/a_test.ts": 'for (const name of "ab") Deno.test(name, () => { throw new Error(); });',
  });
  assert.equal((await runTests(root, "--fail-fast")).lastLine, "0 passed, 1 failed");
  for (const args of [["--filtre"], ["--filter"], ["--reporter=tap"], ["--check", "--filter=a"]]) {
    const { code, text } = await runTests(root, ...args);
    assert.match(text, /^test: .*\n$/);
    assert.equal(code, 2, text);
  }
});

ioTest("--help lists the options, and runs nothing", async () => {
  using root = project({});
  for (const args of [["--help"], ["--system", "-h"], ["--check", "--help"]]) {
    const { code, text } = await runTests(root, ...args);
    assert.deepEqual([code, text], [0, HELP]);
  }
});

ioTest("the files of every campaign exist", () => {
  for (const [name, { args }] of Object.entries(CAMPAIGNS)) {
    const paths = args.filter((word) => word.includes("/") && !word.startsWith("--"));
    assert.ok(paths.length > 0, name);
    for (const path of paths) assert.notDeepEqual(globSync(path, { cwd: ROOT }), [], path);
  }
});

ioTest("the scheduled workflow runs every campaign", () => {
  const workflow = Deno.readTextFileSync(join(ROOT, ".github/workflows/campaigns.yml"));
  assert.deepEqual(workflow.match(/(?<=^ +- )\w+$/gm), Object.keys(CAMPAIGNS));
});
