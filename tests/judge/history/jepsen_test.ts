/** Reading Jepsen's histories: every form gives the same operations, and nothing is misread. */

import assert from "node:assert/strict";
import { parseEdn } from "../../../src/judge/history/edn.ts";
import { readJepsenHistory } from "../../../src/judge/history/history.ts";
import { detectFormat } from "../../../src/judge/history/history_format.ts";
import { countRecords } from "../../../src/judge/history/size_limit.ts";

async function* chunksOf(text: string, size = Infinity) {
  const bytes = new TextEncoder().encode(text);
  for (let offset = 0; offset < bytes.length; offset += size) {
    yield bytes.slice(offset, offset + size);
  }
}

function read(text: string, chunkSize?: number) {
  const format = detectFormat(text);
  assert.ok(format !== "operations", text);
  return readJepsenHistory(chunksOf(text, chunkSize), format, "f");
}

/** Each operation as `client op key old value start-end`, with `!` if it failed. */
async function summarize(text: string, chunkSize?: number) {
  const { operations, problems, truncatedLines } = await read(text, chunkSize);
  assert.deepEqual([problems, truncatedLines], [[], []]);
  return operations.map(({ client, op, key, old, value, start, end, failed }) =>
    [client, op, key, JSON.stringify(old), JSON.stringify(value), `${start}-${end}`, failed && "!"]
      .filter(Boolean).join(" ")
  );
}

const EVENTS = [
  [0, "invoke", "write", "é ;}"],
  [1, "invoke", "cas", [1, 2]],
  ["nemesis", "info", "start", null],
  [0, "ok", "write", "é ;}"],
  [1, "fail", "cas", [1, 2]],
  [0, "invoke", "write", 3],
  [0, "info", "write", "timed-out"],
  [2, "invoke", "read", null],
  [2, "ok", "read", 3],
  [3, "invoke", "read", null],
] as const;

const OPERATIONS = [
  '0 put x "é ;}" 0-3',
  "1 cas x 1 2 1-4 !",
  "0 put x 3 5-Infinity",
  "2 get x 3 7-8",
  "3 get x 9-Infinity",
];

const edn = (value: unknown) =>
  value === "nemesis" || value === "timed-out"
    ? `:${value}`
    : JSON.stringify(value).replace("null", "nil").replace(",", " ");
const maps = EVENTS.map(([process, type, f, value]) =>
  `{:process ${edn(process)}, :type :${type}, :f :${f}, :value ${edn(value)}}`
);
const objects = EVENTS.map(([process, type, f, value]) => ({ process, type, f, value }));
const log = (prefix: string, gap = "\t") =>
  EVENTS.map(([process, type, f, value]) =>
    `${prefix}${[edn(process), `:${type}`, `:${f}`, edn(value)].join(gap)}\n`
  ).join("");

const FORMS = {
  "EDN, a map on each line": maps.join("\n"),
  "EDN, a vector with comments": `; {a "history\n[${maps.join(' ; not "} this\n')}]\n`,
  "EDN, a list on one line": `(${maps.join("")})`,
  "EDN, pretty-printed with CRLF": maps.join("\r\n").replaceAll(", ", ", ; x\r\n "),
  "EDN, tagged records": maps.map((map) => `#jepsen.history.Op${map}\n`).join(""),
  "EDN, with a discarded event": `${maps.join("\n")}\n#_{:process 9, :type :ok}`,
  "JSON, an array": JSON.stringify(objects, null, 2),
  "JSON, an object on each line": objects.map((each) => `${JSON.stringify(each)}\n`).join(""),
  "JSON, with the keywords' colons": JSON.stringify(objects).replace(/"(type|f)":"/g, "$&:"),
  "history.txt": log(""),
  "an old log, with spaces": log("INFO  jepsen.util - ", "  "),
  "jepsen.log": `2024-01-01 10:00:00,000{GMT}\tINFO\t[main] jepsen.core: Running test\n${
    log("2024-01-01 10:00:01,000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ")
  } :op {:process 3, :type :ok, :f :read}\n`,
  "a terminal's log": log("INFO [2024-01-01 10:00:01,000] jepsen worker 1 - jepsen.util "),
};

for (const [name, text] of Object.entries(FORMS)) {
  Deno.test(`${name} is read, whole or byte by byte`, async () => {
    assert.deepEqual(await summarize(text), OPERATIONS);
    assert.deepEqual(await summarize(text, 1), OPERATIONS);
  });
}

Deno.test("events that aren't operations are counted", async () => {
  const { nemesisEventCount, otherLineCount } = await read(FORMS["jepsen.log"]);
  assert.deepEqual([nemesisEventCount, otherLineCount], [1, 2]);
});

Deno.test("a log of operations stays one, even if its values look like Jepsen's events", () => {
  const value = JSON.stringify({ type: "ok", process: "0 :invoke :read nil" });
  const line = `{"client":"c","op":"put","key":"k","value":${value},"start":1,"end":2}\n`;
  assert.equal(detectFormat(line), "operations");
  assert.equal(detectFormat(`INFO ${line}`), "operations");
});

function call(f: string, argument: string, result = argument, more = "") {
  return `{:process 0 :type :invoke :f ${f} :value ${argument}${more}}\n` +
    `{:process 0 :type :ok :f ${f} :value ${result}${more}}\n`;
}

Deno.test("keys come from tuples or from :key, and a register of pairs has none", async () => {
  assert.deepEqual(
    await summarize(call(":write", "[7 1]") + call(":cas", "[7 [1 2]]") + call(":read", "[8 nil]")),
    ["0 put 7 1 0-1", "0 cas 7 1 2 2-3", "0 get 8 null 4-5"],
  );
  assert.deepEqual(
    await summarize(call(":write", "[7 1]") + call(":read", "nil", "[7 1]")),
    ["0 put x [7,1] 0-1", "0 get x [7,1] 2-3"],
  );
  assert.deepEqual(await summarize(call(":append", '"a"', '"a"', ' :key "k"')), [
    '0 append k "a" 0-1',
  ]);
});

Deno.test("a transaction without a response has no results", async () => {
  const text = "{:process 0 :type :invoke :value [[:r :x 5] [:append 1 2]]}";
  assert.deepEqual(await summarize(text), ['0 txn [["r","x",null],["append",1,2]] 0-Infinity']);
});

Deno.test("only a cas that failed for no other stated reason may have found another value", async () => {
  const errors = [
    "nil",
    '[:precondition-failed "no"]',
    "[:temporarily-unavailable nil]",
    ":timeout",
  ];
  const { operations, failedComparisons } = await read(
    errors.map((error) => call(":cas", "[1 2]").replace(":ok", `:fail :error ${error}`)).join(""),
  );
  assert.deepEqual(operations.map((each) => failedComparisons.has(each)), [
    true,
    true,
    false,
    false,
  ]);
});

Deno.test("EDN values compare as their JSON does", () => {
  assert.deepEqual(
    parseEdn('{:a #{3 1 2}, "b" (x \\c 4N), [1] #inst "2020", :c 9007199254740993N}'),
    { a: [1, 2, 3], b: ["x", "c", 4], "[1]": "2020", c: "9007199254740993" },
  );
});

Deno.test("what can't be understood is reported with its line", async () => {
  const invoke = "{:process 0 :type :invoke :f :read :value nil}\n";
  const cases = [
    [invoke + invoke, 2, /^Process 0 makes a call, but its call on line 1 hasn't completed/],
    [invoke + "{:process 1 :type :ok :f :read :value 1}", 2, /didn't invoke/],
    [invoke + "{:process 0 :type :ok :f :write :value 1}", 2, /doesn't match the invocation/],
    [invoke + "{:process 0 :type :okay :f :read :value 1}", 2, /"okay" isn't invoke, ok/],
    [invoke + "{:process 0 :type :ok :f :read :value}", 2, /The read has no value/],
    [invoke + "{:process 0 :type :ok :f :read :value 1 :value 2}", 2, /a key twice/],
    [invoke + "{:type :ok :f :read :value 1}", 2, /process is missing/],
    [invoke + "{:process 0 :type :ok :f :read :value [1}}", 2, /doesn't match the bracket/],
    [invoke + '{:process 0 :type :ok :f :read :value "\\q"}', 2, /^Not EDN/],
    [invoke + "\noops", 3, /Expected an event, but found "o"/],
    [invoke + `{:value ${"[".repeat(200)}`, 2, /nested more than 100 deep/],
    [invoke + `{:value ${"9".repeat(2000)}}`, 2, /longer than 1000 characters/],
    [call(":read", "nil", "9007199254740993"), 2, /beyond 2\^53/],
    [call(":enqueue", "1"), 2, /No model has the function "enqueue"/],
    [call(":cas", "1"), 2, /not \[OLD NEW\]/],
    [call(":add", "0.5"), 2, /not an integer/],
    [call(":write", "1", "2"), 2, /is 2, not 1 as in the invocation/],
    [call(":read", "[1 nil]", "[2 5]"), 2, /not \[1 VALUE\]/],
    [call(":txn", "[[:w 1 1]]", "[[:w 1 2]]"), 2, /other steps than the invocation/],
    [call(":txn", "[[:scan 1 1]]"), 2, /isn't \[r\|w\|append KEY VALUE\]/],
    ['{"process":0,"type":"invoke","f":"read","f":"write"}', 1, /"f" occurs twice/],
    [
      "0\t:invoke\t:read\tnil\n0\t:ok\t:read\n",
      2,
      /needs a process, a type, a function and a value/,
    ],
    ["0\t:invoke\t:read\tnil\n0 ok read 1\n", 2, /needs a process/],
    ["0\t:invoke\t:write\t10\t:ok\t:write\t1\n", 1, /^Several events on one line/],
    ["0\t:invoke\t:read\tnil\n0\t:ok\t:read\t[1 2\n", 2, /aren't closed/],
    ["0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1]\n", 2, /doesn't match the bracket/],
  ] as const;
  for (const [text, line, reason] of cases) {
    const { problems } = await read(text);
    assert.deepEqual(problems.map((problem) => problem.line), [line], text);
    assert.match(problems[0]!.reason, reason);
  }
});

Deno.test("a file that ends within an event or its list is truncated", async () => {
  const whole = call(":write", "1");
  for (const text of [whole + "{:process 0 :ty", `[${whole}`, "0\t:invoke\t:read\tnil\n\n0\t:o"]) {
    const { problems, truncatedLines } = await read(text);
    assert.deepEqual([problems, truncatedLines.map(({ line }) => line)], [[], [3]], text);
  }
});

Deno.test("records are counted whatever their layout", async () => {
  for (const name of ["EDN, a list on one line", "JSON, an array", "history.txt"] as const) {
    const text = FORMS[name];
    assert.equal(await countRecords(chunksOf(text, 7), detectFormat(text)), EVENTS.length, name);
  }
});

Deno.test("what might hide an event or a key is reported", async () => {
  const call = (f: string, argument: string, result = argument) =>
    `{:process 0 :type :invoke :f :${f} :value ${argument}}\n` +
    `{:process 0 :type :ok :f :${f} :value ${result}}\n`;
  const cases = [
    [`${call("write", "1")}#_ note ${call("write", "2")}`, /#_ must stand directly before/],
    [call("read", "[1 nil]") + call("read", "nil", "[1 2]"), /not \[KEY VALUE\]/],
    ["INFO jepsen.print - 0\t:invoke\t:read\tnil\nINFO jepsen.print - 0 :ok\n", /An event needs/],
  ] as const;
  for (const [text, reason] of cases) {
    assert.match((await read(text)).problems[0]?.reason ?? "no problem", reason);
  }
});

Deno.test("a log is truncated even if the rest of its last line looks whole", async () => {
  const line = (type) => `INFO  jepsen.util - 0\t:${type}\t:write\t12`;
  const whole = `${line("invoke")}\n${line("ok")}`;
  assert.deepEqual((await read(whole)).truncatedLines, []);
  for (let length = 1; length <= line("invoke").length; length++) {
    const text = `${whole}\n${line("invoke").slice(0, length)}`;
    assert.equal((await read(text)).truncatedLines.length, 1, text);
  }
});
