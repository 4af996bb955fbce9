/** The Python package and the Go module: their own tests, their linters, and their installation. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { runCommand } from "../../scripts/command.ts";
import { GO_FILE, goClient, PYTHON_FILE, pythonClient } from "../../scripts/single_file_clients.ts";
import { ProgramFolder } from "../app/cli/program_folder.ts";
import { freePort } from "../free_ports.ts";
import { ioTest } from "../permissions.ts";
import { canRun, testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const PYTHON = fileURLToPath(new URL("../../clients/python", import.meta.url));
const GO = fileURLToPath(new URL("../../clients/go", import.meta.url));
const OUTDATED = "run scripts/single_file_clients.ts";

const goTest = testWith("Go", canRun("go", "version"));
/** The second is Debian's name. */
const staticcheck = ["staticcheck", "go-staticcheck"].find((name) => canRun(name, "-version"));
const builder = ["/usr/bin/python3", "python3"]
  .find((python) => canRun(python, "-c", "import setuptools, pip, wheel"));

/** Returns the output of a command that must succeed. */
async function run(cwd: string, [command, ...args]: string[], env = {}): Promise<string> {
  const { success, stdout, stderr } = await runCommand(command, args, { cwd, env });
  assert.ok(success, stdout + stderr);
  return stdout;
}

function readmeProgram(client: string): string {
  return Deno.readTextFileSync(`${client}/README.md`).match(/```(?:go|python)\n([^]*?)```/)![1];
}

async function assertCountsItsRuns(folder: ProgramFolder, command: string[]): Promise<void> {
  Deno.writeTextFileSync(`${folder.path}/machines.txt`, `a 127.0.0.1:${freePort()}\n`);
  const words = [...command, "--machines", "machines.txt", "--name", "a", "--data", "data"];
  const env = { PATH: folder.searchPath, PYTHONPATH: "site" };
  assert.equal(await run(folder.path, words, env), "1\n");
  assert.equal(await run(folder.path, words, env), "2\n");
}

testWith("Python", canRun("python3", "-V"))("the Python client passes its tests", async () => {
  await run(PYTHON, ["python3", "-B", "-m", "unittest", "discover", "tests"], {
    PYTHONPATH: "src",
  });
});

testWith("ruff", canRun("ruff", "--version"))("the Python client passes ruff", async () => {
  await run(PYTHON, ["ruff", "check", "--no-cache"]);
  await run(PYTHON, ["ruff", "format", "--no-cache", "--diff"]);
});

testWith("mypy", canRun("mypy", "--version"))("the Python client passes mypy", async () => {
  using cache = new TemporaryFolder();
  const mypy = ["mypy", "--strict", "--cache-dir", `${cache}`];
  await run(PYTHON, mypy);
  // This finds a name that two modules define.
  await run(PYTHON, [...mypy, fileURLToPath(PYTHON_FILE)]);
});

testWith("pip and wheel", builder !== undefined)("the Python client installs", async () => {
  await using folder = await ProgramFolder.create();
  cpSync(PYTHON, `${folder.path}/clone`, { recursive: true }); // pip builds in the source folder.
  const install = [builder!, "-m", "pip", "install", "--no-index", "--no-build-isolation"];
  await run(folder.path, [...install, "--target", "site", "./clone"]);
  const { version } = JSON.parse(Deno.readTextFileSync(`${PYTHON}/../../deno.json`));
  assert.ok(Deno.statSync(`${folder.path}/site/mpcomm-${version}.dist-info`).isDirectory);
  assert.ok(Deno.statSync(`${folder.path}/site/mpcomm/py.typed`).isFile);
  Deno.writeTextFileSync(`${folder.path}/visits.py`, readmeProgram(PYTHON));
  await assertCountsItsRuns(folder, [builder!, "visits.py"]);
});

ioTest("the single Python file is current", () => {
  assert.ok(Deno.readTextFileSync(PYTHON_FILE) === pythonClient(), OUTDATED);
});

goTest("the Go client passes its tests, go vet and gofmt", async () => {
  await run(GO, ["go", "test"]);
  await run(GO, ["go", "vet"]);
  assert.equal(await run(GO, ["gofmt", "-l", "."]), "");
});

testWith("staticcheck", staticcheck !== undefined)("the Go client passes staticcheck", async () => {
  await run(GO, [staticcheck!]);
});

goTest("the Go client installs", async () => {
  await using folder = await ProgramFolder.create();
  Deno.writeTextFileSync(`${folder.path}/main.go`, readmeProgram(GO));
  await run(folder.path, ["go", "mod", "init", "visits"]);
  await run(folder.path, ["go", "mod", "edit", "-require=mpcomm@v0.0.0", `-replace=mpcomm=${GO}`]);
  await run(folder.path, ["go", "build"], { GOPROXY: "off" });
  await assertCountsItsRuns(folder, [`${folder.path}/visits`]);
});

goTest("the single Go file is current, and leaves common names to the program", async () => {
  assert.ok(Deno.readTextFileSync(GO_FILE) === goClient(), OUTDATED);
  using folder = new TemporaryFolder();
  const names = "user, state, digest, compare, difference, outbox, warnf, kindValue, sort, time";
  Deno.writeTextFileSync(`${folder}/main.go`, `package main\nvar ${names} int\nfunc main() {}\n`);
  Deno.copyFileSync(GO_FILE, `${folder}/mpcomm.go`);
  await run(`${folder}`, ["go", "build", "main.go", "mpcomm.go"]);
});
