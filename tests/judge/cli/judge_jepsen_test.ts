/** `mpcomm judge` with Jepsen's histories: models, many files, stdin, limits and the report. */

import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { inFolder } from "../../cli/reports.ts";
import { refuses, runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";

/** Consecutive calls, each as `[f, argument, result, completion]`. */
function edn(...calls: readonly (readonly string[])[]): string {
  return calls.map(([f, argument = "nil", result = argument, completion = ":ok"], process) =>
    `{:process ${process}, :type :invoke, :f :${f}, :value ${argument}}\n` +
    `{:process ${process}, :type ${completion}, :f :${f}, :value ${result}}\n`
  ).join("");
}

const RIGHT = edn(["write", "1"], ["read", "nil", "1"]);
const STALE = edn(["write", "1"], ["write", "2"], ["read", "nil", "1"]);
const logLine = (op: string, value: unknown, start: number) =>
  `${JSON.stringify({ client: "c", op, key: "k", value, start, end: start + 1 })}\n`;

async function judge(text: string, ...options: string[]) {
  const { code, stdout } = await runHere(["judge", "-", "--json", ...options], text);
  return { code, ...JSON.parse(stdout.trim().split("\n").at(-1)!) };
}

async function judgeFiles(files: Record<string, string | Uint8Array | null>, ...options: string[]) {
  let result;
  await inFolder(async (dir) => {
    for (const [name, content] of Object.entries(files)) {
      if (typeof content === "string") await Deno.writeTextFile(`${dir}/${name}`, content);
      else if (content !== null) await Deno.writeFile(`${dir}/${name}`, content);
    }
    const paths = Object.keys(files).map((name) => `${dir}/${name}`);
    const { code, stdout, stderr } = await runHere(["judge", ...paths, ...options]);
    const shorten = (text: string) =>
      text.replaceAll("\\\\", "\\").replaceAll(`${dir}/`, "").replace(/ {2,}/g, " | ");
    result = { code, stdout: shorten(stdout), stderr: shorten(stderr) };
  });
  return result! as { code: number; stdout: string; stderr: string };
}

ioTest("each model is inferred, passes a right history and rejects a wrong one", async () => {
  const cases = [
    ["mutex", ["acquire"], ["release"], ["acquire"]],
    ["counter", ["add", "2"], ["read", "nil", "2"], ["read", "nil", "0"]],
    ["kv", ["append", '"a"'], ["get", "nil", '"a"'], ["get", "nil", '"aa"']],
    [
      "multi-register",
      ["txn", "[[:write :x 1] [:write :y 1]]"],
      ["txn", "[[:read :y nil] [:read :z nil]]", "[[:read :y 1] [:read :z 0]]"],
      ["txn", "[[:read :x nil] [:read :y nil]]", "[[:read :x 1] [:read :y 0]]"],
    ],
    [
      "rw-register",
      ["txn", "[[:w 1 1]]"],
      ["txn", "[[:r 1 nil]]", "[[:r 1 1]]"],
      ["txn", "[[:r 1 nil]]"],
    ],
    [
      "list-append",
      ["txn", "[[:append 1 1]]"],
      ["txn", "[[:r 1 nil]]", "[[:r 1 [1]]]"],
      ["txn", "[[:r 1 nil]]", "[[:r 1 []]]"],
    ],
  ] as const;
  for (const [model, first, right, wrong] of cases) {
    for (const [second, code] of [[right, 0], [wrong, 3]] as const) {
      for (const options of [[], ["--model", model]]) {
        const result = await judge(edn(first, second), ...options);
        assert.deepEqual([result.model, result.code], [model, code], edn(first, second));
      }
    }
  }
});

ioTest(
  "the register models differ, and without --model such a history gets no verdict",
  async () => {
    const cases = [
      [edn(["write", "1"], ["read"]), { "register": 3, "etcd": 3, "cas-register": 0 }],
      [edn(["read", "nil", "0"]), { "register": 3, "etcd": 3, "cas-register": 0 }],
      [
        edn(["write", "1"], ["cas", "[1 2]", "[1 2]", ":fail"]),
        { "register": 0, "etcd": 3, "cas-register": 0 },
      ],
    ] as const;
    for (const [text, codes] of cases) {
      for (const [model, code] of Object.entries(codes)) {
        assert.equal((await judge(text, "--model", model)).code, code, `${model}: ${text}`);
      }
      const { code, reason } = await judge(text);
      assert.equal(code, 1);
      assert.match(reason, /with --model cas-register, but not with --model etcd$/);
    }
    assert.deepEqual([(await judge(RIGHT)).code, (await judge(STALE)).code], [0, 3]);
  },
);

ioTest("the output names the model, and each transaction of an anomaly", async () => {
  const text = edn(["txn", "[[:w :x 1]]"], ["txn", "[[:r :x nil]]"]);
  const { stdout } = await runHere(["judge"], text);
  assert.match(stdout, /^Model: rw-register \(inferred\), .* Starts empty\.$/m);
  assert.match(stdout, /^Violates strict-serializable:$/m);
  assert.match(stdout, /^T\d: client 1 read x = null from 2 to 3\.$/m);
  assert.equal((await judge(text, "--isolation", "serializable")).code, 0);
});

ioTest("--initial sets the first value, and is refused where it can't apply", async () => {
  const cases = [
    [edn(["read", "nil", "7"]), "7"],
    [edn(["read", "nil", ":idle"]), "idle"],
    [edn(["add", "1"], ["read", "nil", "8"]), "7"],
    [edn(["release"]), "held"],
    [edn(["append", '"b"'], ["get", "nil", '"ab"']), "a"],
    [edn(["txn", "[[:r 1 nil]]", "[[:r 1 7]]"]), "7"],
    [logLine("get", [7], 1), "[7]"],
  ];
  for (const [text, initial] of cases) {
    const codes = [(await judge(text!)).code, (await judge(text!, "--initial", initial!)).code];
    assert.deepEqual(codes, [3, 0], text);
  }
  await refuses(["judge", "f", "--model", "counter", "--initial", "x"], /must be an integer/);
  await refuses(["judge", "f", "--model", "kv", "--isolation", "serializable"], /not to kv/);
  assert.match((await judge(logLine("add", 1, 1), "--initial", "x")).reason, /initial value "x"/);
});

ioTest("a history that doesn't fit its model never passes", async () => {
  const cases = [
    [RIGHT, ["--model", "mutex"], /^the model mutex has no put operation$/],
    [edn(["add", "1"], ["read", "nil", "#{1}"]), [], /^a counter can't be read as \[1\]$/],
    [edn(["txn", "[[:w 1 1]]"]), ["--model", "list-append"], /has no step \["w",1,1\]/],
    [edn(["txn", "[[:w 1 1]]"], ["txn", "[[:w 1 1]]"]), [], /more than once.*multi-register/],
    [logLine("append", "a", 1) + logLine("put", 5, 3), [], /is appended to.*put 5/],
    [edn(["broadcast", "1"]), [], /^1 line can't be read/],
    [RIGHT + "{:process 0, :ty", [], /^the file is cut off/],
  ] as const;
  for (const [text, options, reason] of cases) {
    const result = await judge(text, ...options);
    assert.deepEqual([result.code, result.outcome], [1, "inconclusive"], text);
    assert.match(result.reason, reason);
  }
  assert.equal((await judge(STALE + "{:process 0, :ty")).code, 3);
});

ioTest("a history without results passes only with --model, and with a caveat", async () => {
  const text = edn(["write", "1", "1", ":info"]);
  assert.equal((await judge(text)).code, 1);
  const { code, stdout } = await runHere(["judge", "--model", "register"], text);
  assert.deepEqual([code, stdout.split("\n").at(-2)], [0, "No operation has a result to check."]);
});

ioTest("a log of operations may have appends, locks and transactions", async () => {
  const appends = logLine("put", "a", 1) + logLine("append", "b", 3);
  assert.equal((await judge(appends + logLine("get", "ab", 5))).code, 0);
  assert.equal((await judge(appends + logLine("get", "abb", 5))).code, 3);
  assert.equal((await judge(logLine("acquire", null, 1) + logLine("acquire", null, 3))).code, 3);
  const write = logLine("txn", [["w", "x", 1]], 1);
  assert.equal((await judge(write + logLine("txn", [["r", "x", 1]], 3))).code, 0);
  assert.equal((await judge(write + logLine("txn", [["r", "x", null]], 3))).code, 3);
});

ioTest("each of many histories gets a row, and the worst decides the exit code", async () => {
  const files = { "a.edn": RIGHT, "b.gz": gzipSync(STALE), "gone": null, "c.edn": "{:a 1}" };
  const { code, stdout, stderr } = await judgeFiles(files);
  assert.equal(code, 3);
  assert.deepEqual(stdout.split("\n").slice(0, -2), [
    "history | model | operations | verdict",
    "a.edn | etcd | 2 | linearizable",
    "b.gz | cas-register | 3 | not linearizable",
    "gone | - | - | unreadable",
    "c.edn | - | 0 | inconclusive: 1 line can't be read, and may be the missing piece",
  ]);
  assert.match(stdout, /^4 histories: 1 passed, 1 violated, 1 inconclusive, 1 unreadable\./m);
  assert.match(stderr, /gone: /);
  assert.equal((await judgeFiles({ "a.edn": RIGHT, "gone": null })).code, 2);
  const events = (await judgeFiles({ a: RIGHT, b: STALE }, "--json")).stdout.trim().split("\n");
  assert.deepEqual(
    events.map((line) => JSON.parse(line)).map(({ files, outcome }) => [files, outcome]),
    [[["a"], "holds"], [["b"], "violated"]],
  );
});

ioTest("logs of operations are one history, unless --each is given", async () => {
  const files = { writer: logLine("put", 1, 1), reader: logLine("get", 1, 3) };
  assert.equal((await judgeFiles(files)).code, 0);
  assert.equal((await judgeFiles(files, "--each")).code, 3);
  const incomplete = await judgeFiles({ ...files, writer: null });
  assert.deepEqual([incomplete.code, incomplete.stdout], [2, ""]);
});

ioTest("a folder stands for its history.edn", async () => {
  await inFolder(async (dir) => {
    await Deno.writeTextFile(`${dir}/history.edn`, STALE);
    assert.equal((await runHere(["judge", dir])).code, 3);
  });
});

ioTest("a history beyond the limits is refused", async () => {
  await inFolder(async (dir) => {
    await Deno.writeTextFile(`${dir}/sparse`, RIGHT);
    await Deno.truncate(`${dir}/sparse`, 2 ** 30 + 1);
    await refuses(["judge", `${dir}/sparse`], /sparse: a history may have at most 1 GiB/);
    await Deno.writeTextFile(`${dir}/long`, "0 :invoke :r 1\n".repeat(5_000_001));
    await refuses(["judge", `${dir}/long`], /long: a history may have at most 5,000,000 events/);
  });
});

ioTest("--report writes a page with the violation, and never replaces a history", async () => {
  await inFolder(async (dir) => {
    const { code } = await runHere(["judge", "--report", `${dir}/page.html`], STALE);
    assert.equal(code, 3);
    assert.match(await Deno.readTextFile(`${dir}/page.html`), /client 2 read x = 1 from 4 to 5/);
    await Deno.writeTextFile(`${dir}/a.edn`, RIGHT);
    await refuses(["judge", "--report", `${dir}/a.edn`, `${dir}/a.edn`], /--report/);
    assert.equal(await Deno.readTextFile(`${dir}/a.edn`), RIGHT);
  });
});

ioTest("a lock call that completes with false didn't take the lock", async () => {
  assert.equal((await judge(edn(["acquire"], ["acquire", "nil", "false"]))).outcome, "holds");
  assert.equal((await judge(edn(["acquire", "nil", "false"], ["release"]))).outcome, "violated");
});

ioTest("a counter with final reads must be linearizable only if --model says so", async () => {
  const history = edn(["add", "2"], ["read", "nil", "0"], ["read", "nil, :final? true", "2"]);
  const inferred = await judge(history);
  assert.deepEqual([inferred.code, inferred.outcome], [1, "inconclusive"]);
  assert.match(inferred.reason, /eventually consistent/);
  assert.equal((await judge(history, "--model", "counter")).code, 3);
});

ioTest("a counter's witness has only the additions that the read contradicts", async () => {
  const { violations } = await judge(
    edn(["add", "1"], ["add", "1"], ["add", "1"], ["add", "1"], ["read", "nil", "1"]),
  );
  const clients = violations[0].operations.map(({ client }: { client: string }) => client);
  assert.deepEqual(clients, ["2", "3", "4"]);
});

ioTest("the JSON output has the caveats of a verdict", async () => {
  const { outcome, caveats } = await judge(edn(["write", "1", "1", ":info"]), "--model", "etcd");
  assert.deepEqual([outcome, caveats], ["holds", ["No operation has a result to check."]]);
});

ioTest(
  "the output claims no times or clients that a history lacks, and names a stricter rule",
  async () => {
    const { code, stdout } = await runHere(["judge"], "{:type :ok :value [[:r :k 4]]}");
    assert.equal(code, 3);
    assert.match(stdout, /^1 operation by unnamed clients on 1 key/);
    assert.match(stdout, /don't count as real time\.\nViolates serializable:$/m);
    assert.match(stdout, /^T1: someone read k = 4 at 0\.\nStricter than Elle: .*--initial/m);
  },
);

ioTest("a key's control characters don't reach the terminal", async () => {
  const { stdout } = await runHere(["judge"], '{:type :ok :value [[:r "k\u009b2J\u202e" 4]]}');
  assert.match(stdout, /from key "k\\u009b2J\\u202e"/);
  assert.doesNotMatch(stdout, /[\u009b\u202e]/);
});
