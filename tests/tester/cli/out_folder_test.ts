import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { NodeLogs } from "../../../src/tester/host/node_logs.ts";
import { RunningProcess } from "../../cli/processes.ts";
import { refuses } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { LONG_TIMEOUT, PROGRAMS, PYTHON, pythonTest, test } from "./python.ts";

const ECHO = ["sh", "-c", `printf 'up\\377\\n' >&2; exec ${PYTHON.join(" ")} ${PROGRAMS}/echo.py`];

function list(folder): string[] {
  return readdirSync(`${folder}`, { recursive: true }).map(String).sort();
}

function runFiles(prefix = ""): string[] {
  return ["history.edn", "node-logs", "node-logs/n0.log", "verdict.json"].map((n) => prefix + n);
}

pythonTest("--out keeps the history, the verdict, and stderr across restarts", async () => {
  using folder = new TemporaryFolder();
  const { code, events } = await test(
    `echo --peers 2 --crash 1@100ms --restart 1@200ms ${LONG_TIMEOUT} --out ${folder}/new`,
    ...ECHO,
  );
  assert.equal(code, 0);
  const trial = events.find(({ event }) => event === "trial");
  assert.deepEqual(JSON.parse(Deno.readTextFileSync(`${folder}/new/verdict.json`)), trial);
  const history = Deno.readTextFileSync(`${folder}/new/history.edn`);
  assert.equal(history.match(/:type :invoke/g)!.length, trial.requests[0].asked);
  const log = [117, 112, 255, 10];
  assert.deepEqual([...Deno.readFileSync(`${folder}/new/node-logs/n1.log`)], [...log, ...log]);
});

pythonTest("each seed has a folder, and a later test replaces only mpcomm's files", async () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/notes`, "");
  const options = `echo --time 50ms ${LONG_TIMEOUT} --out ${folder}`;
  await test(`${options} --runs 2 --seed 7`, ...ECHO);
  assert.deepEqual(list(folder), [
    ".mpcomm-test",
    "notes",
    "seed-7",
    ...runFiles("seed-7/"),
    "seed-8",
    ...runFiles("seed-8/"),
  ]);
  Deno.writeTextFileSync(`${folder}/seed-7/notes`, "");
  const { code } = await test(options, "sh", "-c", "echo oops >&2; exit 1");
  assert.equal(code, 3);
  assert.deepEqual(
    list(folder),
    [".mpcomm-test", "notes", "seed-7", "seed-7/notes", ...runFiles()].sort(),
  );
  assert.equal(Deno.readTextFileSync(`${folder}/node-logs/n0.log`), "oops\n");
});

ioTest("somebody else's history is never overwritten", async () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/history.edn`, "mine");
  await refuses(["test", "echo", "--out", `${folder}`, "--", "cat"], /history.edn already exists/);
  assert.deepEqual(list(folder), ["history.edn"]);
});

pythonTest("a folder serves one test at a time, and Ctrl-C keeps the run so far", async () => {
  using folder = new TemporaryFolder();
  const args = `test echo --time 10m ${LONG_TIMEOUT} --out ${folder} --trace --json --`.split(" ");
  await using running = RunningProcess.start([...args, ...ECHO]);
  await running.event("message", ({ body }) => body.type === "echo_ok");
  await refuses([...args, "cat"], /--out: another test is writing to/);
  running.kill("SIGINT");
  assert.equal((await running.end()).code, 130);
  assert.match(Deno.readTextFileSync(`${folder}/history.edn`), /:type :ok/);
  assert.equal(JSON.parse(Deno.readTextFileSync(`${folder}/verdict.json`)).verdict, "inconclusive");
});

pythonTest("a file that can't be written fails the command, after the verdict", async () => {
  using folder = new TemporaryFolder();
  const { code, stderr, verdict, events } = await test(
    `echo --time 50ms ${LONG_TIMEOUT} --out ${folder}`,
    "sh",
    "-c",
    `mkdir ${folder}/history.edn; ${ECHO[2]}`,
  );
  assert.deepEqual([code, verdict.verdict, events.at(-1)!.event], [1, "right", "verdict"]);
  assert.match(stderr, /--out: Cannot write .*history.edn/);
});

ioTest("a log ends at its size limit, and says so once", () => {
  using folder = new TemporaryFolder();
  const truncated: string[] = [];
  const listener = { onTruncated: (path) => truncated.push(path), onError: assert.fail };
  using logs = new NodeLogs(`${folder}`, 1, listener, 5);
  for (let i = 0; i < 3; i++) logs.append(0, new TextEncoder().encode("abc"));
  assert.deepEqual(truncated, [`${folder}/n0.log`]);
  assert.equal(Deno.readTextFileSync(truncated[0]!), "abcab");
});
