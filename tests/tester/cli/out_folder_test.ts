import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { NodeLogs } from "../../../src/tester/host/node_logs.ts";
import { RunningProcess, runToEnd } from "../../cli/processes.ts";
import { refuses } from "../../cli/run_here.ts";
import { testWith } from "../../requirements.ts";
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
  assert.equal(
    history.match(/:type :invoke/g)!.length,
    (trial!.requests as { asked: number }[])[0].asked,
  );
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

testWith("a Unix-only command")("somebody else's history is never overwritten", async () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/history.edn`, "mine");
  await refuses(["test", "echo", "--out", `${folder}`, "--", "cat"], /history.edn already exists/);
  assert.deepEqual(list(folder), ["history.edn"]);
});

pythonTest("a folder serves one test at a time, and Ctrl-C keeps the run so far", async () => {
  using folder = new TemporaryFolder();
  const args = `test echo --time 10m ${LONG_TIMEOUT} --out ${folder} --trace --json --`.split(" ");
  await using running = RunningProcess.start([...args, ...ECHO]);
  await running.event("message", ({ body }) => (body as { type: string }).type === "echo_ok");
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

pythonTest("--grade takes Maelstrom's options, and keeps each test in a folder", async () => {
  using folder = new TemporaryFolder();
  const program = `${PYTHON.join(" ")} ${PROGRAMS}/echo.py`;
  Deno.writeTextFileSync(
    `${folder}/class.txt`,
    `ada ${program}\nben --nemesis partition -- ${program}\ncy ./missing\n`,
  );
  const line =
    `test -w echo --node-count 1 --time-limit 0.1 --no-sandbox --grade ${folder}/class.txt`;
  const { code, events, stderr } = await runToEnd(
    `${line} ${LONG_TIMEOUT} --out ${folder}/out --json`.split(" "),
  );
  assert.equal(code, 1, stderr);
  const grades = events.filter(({ event }) => event === "grade")
    .map((
      { name, verdict, out, warnings },
    ) => [name, verdict, out, (warnings as unknown[]).length]);
  assert.deepEqual(grades.sort(), [
    ["ada", "right", `${folder}/out/ada-echo`, 0],
    ["ben", "right", `${folder}/out/ben-echo`, 1],
    ["cy", "not handed in", null, 0],
  ]);
  assert.match(stderr, /warning: ben, echo --nemesis partition: --nemesis has no effect/);
  assert.deepEqual(list(`${folder}/out/ada-echo`), [".mpcomm-test", ...runFiles()]);
  assert.match(Deno.readTextFileSync(`${folder}/out/grades.csv`), /^"cy",0,1,"not handed in"/m);
  assert.match(Deno.readTextFileSync(`${folder}/out/index.html`), /--out \S+\/out /);
  await refuses(`${line} --max-latency 1s`.split(" "), /class.txt:1: --max-latency: applies only/);
});

pythonTest("judge reads a kept history, and finds the same violation", async () => {
  using folder = new TemporaryFolder();
  const options =
    `lin-kv --peers 2 --time 500ms --rate 200 --seed 1 ${LONG_TIMEOUT} --out ${folder}`;
  const judge = async () => (await runToEnd(["judge", `${folder}/history.edn`])).code;
  // Each node has a store of its own.
  const program = `
import json, sys
store = {}
for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    answer = {"type": body["type"] + "_ok"}
    if body["type"] == "write": store[body["key"]] = body["value"]
    elif "key" in body and body["key"] not in store: answer = {"type": "error", "code": 20}
    elif body["type"] == "read": answer["value"] = store[body["key"]]
    elif body["type"] == "cas" and store[body["key"]] == body["from"]: store[body["key"]] = body["to"]
    elif body["type"] == "cas": answer = {"type": "error", "code": 22}
    answer["in_reply_to"] = body["msg_id"]
    print(json.dumps({"src": request["dest"], "dest": request["src"], "body": answer}), flush=True)`;
  assert.deepEqual([(await test(options, ...PYTHON, "-c", program)).code, await judge()], [3, 3]);
  const alone = await test(options.replace("--peers 2", "--peers 1"), ...PYTHON, "-c", program);
  assert.deepEqual([alone.code, await judge()], [0, 0]);
});

testWith("a Unix-only command")("a log ends at its size limit, and says so once", () => {
  using folder = new TemporaryFolder();
  const truncated: string[] = [];
  const listener = { onTruncated: (path) => truncated.push(path), onError: assert.fail };
  using logs = new NodeLogs(`${folder}`, ["n0"], listener, 5);
  for (let i = 0; i < 3; i++) logs.append(0, new TextEncoder().encode("abc"));
  assert.deepEqual(truncated, [`${folder}/n0.log`]);
  assert.equal(Deno.readTextFileSync(truncated[0]!), "abcab");
});
