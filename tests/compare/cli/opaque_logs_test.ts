/** `mpcomm compare --logs` and `mpcomm report` on logs without events. */

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { SHIVIZ_HEADER } from "../../../src/history/log_format.ts";
import { assertRefused, type Ending, runsOf } from "../../cli/processes.ts";
import { inFolder, readReport } from "../../cli/reports.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";

/** Texts by file name; a list stands for logfile0.log, logfile1.log and so on. */
type Logs = readonly string[] | Readonly<Record<string, string>>;

async function writeLogs(dir: string, logs: Logs): Promise<void> {
  for (const [key, text] of Object.entries(logs)) {
    const file = `${dir}/${Array.isArray(logs) ? `logfile${key}.log` : key}`;
    await Deno.mkdir(dirname(file), { recursive: true });
    await Deno.writeTextFile(file, text);
  }
}

async function compare(logs: Logs, ...options: string[]): Promise<Ending> {
  let ending: Ending | undefined;
  await inFolder(async (dir) => {
    await writeLogs(dir, logs);
    ending = await runHere(["compare", "--logs", dir, "--json", ...options]);
  });
  return ending!;
}

function assertEnding({ code, stderr }: Ending, expectedCode: number, message = /./): void {
  assert.equal(code, expectedCode, stderr);
  assert.match(stderr, message);
}

const lines = (entries: string[]) => entries.map((entry) => `${entry}\n`).join("");
const list = (entries: string[]) => `[${entries.join(", ")}]`;
const participantLog = (entries: string[], process: number) =>
  lines([`# store 66d8 after 0 for p${process}`, "# epochs 4f@0", ...entries, "# deregistered"]);

/** How to write a log, and an entry with a timestamp, a sender and a number. */
const FORMS: Record<string, [typeof participantLog, (t: number, s: number, n: number) => string]> =
  {
    "sentences": [lines, (_, s, n) => `got number ${n} of peer ${s}`],
    "numbers": [lines, (t) => `${t}`],
    "bracketed prefixes": [lines, (t) => `[it's ${t}] deposit`],
    "colored prefixes": [lines, (t) => `[\x1b[32mINFO\x1b[0m] deposit ${t}`],
    "colored prefixes from tput": [lines, (t) => `[\x1b[32mINFO\x1b(B\x1b[m] deposit ${t}`],
    "tuples before text": [lines, (_, s, n) => `(${s}, ${n}) deposit`],
    "rows": [lines, (t, s) => `${t},${s}`],
    "other JSON": [lines, (t) => `{"event":"deliver","msg":${t}}`],
    "JSON with a further field": [lines, (t, s, n) => `{"sender":${s},"seq":${n},"ts":${t}}`],
    "a JSON array": [list, (_, s, n) => `{"sender":${s},"seq":${n}}`],
    "a list per line": [lines, (t, s) => `[${t}, ${s}, 'a']`],
    "a tuple per line": [lines, (t, s) => `(${t}, ${s}, 'a')`],
    "strings": [list, (t) => `'a, ] \\' ${t}'`],
    "dicts": [list, (t, s) => `{'id': (${t}, [${s}]), 'raw': b')'}`],
    "(timestamp, sender)": [list, (t, s) => `(${t}, ${s})`],
    "(number, sender)": [list, (_, s, n) => `(${n}, ${s})`],
    "(number, sender, text)": [list, (_, s, n) => `(${n + 1}, ${s}, 'a')`],
    "(sender, timestamp, text)": [list, (t, s) => `(${s}, ${t}, 'a')`],
    "(sender, text)": [list, (t, s) => `(${s}, 'a${t}')`],
    "(sender, amount)": [list, (_, s, n) => `(${s}, ${[20, 10, 50, 30][n]})`],
    "(sender, account, text)": [list, (t, s, n) => `(${s}, ${n % 2}, 'a${t}')`],
    "(label, sender, number)": [list, (_, s, n) => `('DATA', ${s}, ${n})`],
    "participants": [participantLog, (t, s) => `${t}\t2026-11-21\tb\t{"sender":${s},"seq":1}`],
  };

for (const [form, [write, entry]] of Object.entries(FORMS)) {
  ioTest(`logs are compared as text: ${form}`, async () => {
    const good = Array.from({ length: 12 }, (_, i) => entry(2 * i + 1, i % 3, Math.floor(i / 3)));
    const cases: [log: string[], violated: string[]][] = [
      [good, []],
      [[good[1], good[0], ...good.slice(2)], ["total"]],
      [good.toSpliced(4, 1), ["agreement"]],
      [good.toSpliced(5, 0, good[2]), ["integrity"]],
    ];
    for (const [log, violated] of cases) {
      const ending = await compare([good, log, good].map(write));
      assertEnding(ending, violated.length === 0 ? 0 : 3, /compared as text/);
      const [{ properties }] = runsOf(ending);
      const namesWith = (outcome: string) =>
        Object.entries(properties).filter(([, other]) => other === outcome).map(([name]) => name);
      assert.deepEqual(namesWith("violated"), violated);
      assert.deepEqual(namesWith("inconclusive"), ["validity", "fifo", "causal"]);
      assert.doesNotMatch(ending.stdout + ending.stderr, /lamport/);
      assert.match(ending.stdout, /"order":"none".*"orderUnknown":true/);
    }
  });
}

const PAIRS = ["(0, 0)", "(1, 0)", "(2, 0)", "(0, 1)", "(1, 1)", "(2, 1)"];

ioTest("a duplicate fails and right pairs pass, whatever is checked", async () => {
  const twice = PAIRS.flatMap((pair) => [pair, pair]);
  for (const options of [[], ["--check", "agreement,fifo,total"], ["--check", "integrity"]]) {
    const check = (...logs: string[][]) => compare(logs.map(list), ...options);
    assertEnding(await check(PAIRS, PAIRS, PAIRS), 0, /integrity covers only duplicates/);
    assertEnding(await check(PAIRS, [...PAIRS, PAIRS[1]], PAIRS), 3, /1 delivered 1:0 twice/);
    assertEnding(await check(twice, twice, twice), 3);
    assertEnding(await check(...Array(3).fill([...PAIRS, PAIRS[1]])), 3);
  }
});

ioTest("pairs show a missing log, and disorder that all processes share", async () => {
  assertEnding(await compare([PAIRS, PAIRS].map(list)), 1, /no events of process 2/);
  assertEnding(await compare(Array(3).fill(list(PAIRS.toReversed()))), 3, /FIFO order was viol/);
});

ioTest("faults that all processes share don't turn pairs into text", async () => {
  const good = Array.from({ length: 18 }, (_, i) => `(${i % 3}, ${Math.floor(i / 3)})`);
  const swapped = good.with(0, good[3]).with(3, good[0]);
  const repeated = [...good, good[2]];
  const cases: [log: string[], code: number, message: RegExp][] = [
    [good.toSpliced(7, 1), 1, /FIFO order.* can't be checked/],
    [swapped.toSpliced(7, 1), 3, /FIFO order was violated/],
    [repeated.toSpliced(7, 1), 3, /2:0 twice/],
    [repeated.toReversed(), 3, /2:0 twice/],
    [[...swapped, good[2]], 3, /2:0 twice/],
    [repeated.map((pair, i) => pair.replace(")", `, ${i})`)), 3, /2:0 twice/],
  ];
  for (const [log, code, message] of cases) {
    assertEnding(await compare([log, log, log].map(list)), code, message);
  }
});

ioTest("ambiguous tuples are read as pairs, and the output says how to change that", async () => {
  const logs = Array(3).fill("[(0, 2), (0, 0), (1, 2), (0, 1), (1, 1), (1, 0)]");
  assertEnding(await compare(logs), 3, /read as \(sender, number\).* --pattern '\.\*'/);
  assertEnding(await compare(logs, "--pattern", ".*"), 0);
});

ioTest("a participant that came late or left early violates nothing", async () => {
  const early = "# store s after 0 for a\n1\ta\n2\tb\n3\tc\n";
  const late = "# store s after 1 for b\n2\tb\n3\tc\n4\td\n";
  assertEnding(await compare([early, late]), 1, /unregistered or offline/);
  assertEnding(await compare([early, late], "--check", "total"), 0);
  assertEnding(await compare([early, early.replace("2\tb\n", "")]), 3);
  assertEnding(await compare([early, early.replace("2\tb", "2\tx")]), 3);
});

ioTest("a message that all participants logged twice is a duplicate", async () => {
  const log = "# store s after 0 for a\n1\ta\n2\tb\n2\tb\n3\tc\n";
  assertEnding(await compare([log, log]), 3, /"2\\tb" twice/);
  assertEnding(await compare([log, log], "--pattern", "\\t(?<message>.)"), 0, /"b" is repeated/);
});

ioTest("each match on a line is a delivery", async () => {
  const options = ["--pattern", "got (?<message>\\d)"];
  assertEnding(await compare(["got 1\ngot 2", "got 1got 2"], ...options), 0);
  assertEnding(await compare(["got 1\ngot 2", "got 1got 1\ngot 2"], ...options), 3, /twice/);
  assertEnding(await compare(["a\nb", "a\nb"], "--pattern", "(?<message>.*)"), 0, /4 entries/);
});

ioTest("a repeated amount isn't taken for a duplicate", async () => {
  const log = "[(1, 2), (0, 2), (1, 4), (0, 4), (1, 5), (0, 2)]";
  assertEnding(await compare([log, log]), 0, /compared as text/);
});

ioTest("equal entries are duplicates only where one log has more of them", async () => {
  const log = "a\nb\na\n";
  assertEnding(await compare([log, log]), 0, /integrity can't be checked: "a" is repeated/);
  assertEnding(await compare([log, log], "--check", "integrity"), 1);
  assertEnding(await compare([log, "a\na\nb\n"]), 3, /"b" before "a" \(occurrence 2\)/);
  assertEnding(
    await compare([log, `${log}a\n`, log], "--check", "total"),
    3,
    /logfile1 delivered "a" 3 times, but no other process more than twice/,
  );
  const [{ properties }] = runsOf(await compare([log, log, "b\na\n"]));
  assert.deepEqual([properties.agreement, properties.total], ["violated", "inconclusive"]);
});

ioTest("equal logs don't pass if they are empty or damaged", async () => {
  for (
    const log of [
      "",
      "[]",
      "started\n",
      "a\nb\0\n",
      "['a', 'b', 'c",
      "['a', 'b', ('c']",
      "[(0, 0), (1, 0), (0, 1",
      "[(0, 0), (1, 0)]\nDone\n",
      "[(0, 0), (1, 0), (0, 'x')]",
      '{"a":1}\n{"a":2}\n{"a":',
      '{"sender":0,"seq":-1}\n{"sender":1,"seq":-1}\n',
      '{"sender":0,"seq":1,}\n{"sender":1,"seq":1,}\n',
      `${"noise\n".repeat(12_000)}{"sender":0,"seq":1}\n`,
      "sender,seq\n0\n1\n",
      "Deliveries\nsender,seq\n",
      "Deliveries\nprocess, sender, seq\n",
      'Deliveries\nsender; "seq" \n0; 2\n0; 1\n',
      "[\x1b[31ma\x1b[0m,\nb,\nc,\n",
      "# store 1 after 0 for a\n1\ta\n2\tb\n3\t",
      `a\nb\n${"c".repeat(70_000)}\n`,
    ]
  ) {
    const { code, stdout } = await compare([log, log], "--check", "total");
    assert.ok(code === 1 || code === 2, log.slice(0, 50));
    assert.doesNotMatch(stdout, /"holds"/);
  }
});

ioTest("total order doesn't hold for lack of anything to compare", async () => {
  const log = "a\nb\n";
  const cases: [Logs, RegExp][] = [
    [["[(0, 0), (0, 1)]"], /only one log/],
    [["[(5, 'a'), (7, 'b')]"], /only one log/],
    [[log, log, ""], /logfile2.log has no entries/],
    [["p0: a\np0: b\n", "p1: b\np1: a\n"], /no entry of logfile0, such as "p0: a", .*--pattern/],
    [["1 a\n2 b\n3 c\n", "1 b\n2 a\n3 c\n"], /each log lacks entries of another/],
    [{ "p0.log": log, "p1.log": log, "p2.out": "b\na\n" }, /p2.out wasn't read/],
    [{ "p0.csv": log, "p1.csv": log, "p0.log": log, "p1.log": "b\na\n" }, /p0.log wasn't read/],
    [{ "a.log": log, "b.log": log, "b.log.2026-11-21.000001": "c\n" }, /000001 wasn't read/],
    [{ "r1.csv": log, "r2.csv": log, "ann.txt": log, "ben.txt": "b\na\n" }, /ann.txt wasn't read/],
  ];
  for (const [logs, reason] of cases) {
    assertEnding(await compare(logs, "--check", "total"), 1, reason);
  }
  assertEnding(await compare({ "p0.log": log, "p1.log": log, "p1.err": "x", "p.py": "x" }), 0);
});

ioTest("named groups don't make total order hold for lack of anything to compare", async () => {
  const check = (pattern: string, ...logs: string[]) =>
    compare(logs, "--check", "total", "--pattern", pattern);
  const message = "(?<message>.*)";
  assertEnding(await check(message, "a at 1\nb at 2", "b at 3\na at 4"), 1, /each log lacks/);
  assertEnding(await check(message, "1 a\n2 b\n3 c", "1 b\n2 a\n3 c"), 1, /each log lacks.*<seq>/);
  const ids = "(?<sender>.)(?<seq>.)";
  assertEnding(await check(ids, "a0\na1", "b0\nb1"), 1, /no entry of logfile0, such as "a:0"/);
  assertEnding(await check(ids, "a0\nb0\na1", "a0\nb0\nb1"), 0);
  assertEnding(await compare(["a0\na1", "b0\nb1"], "--pattern", ids), 3, /agreement was violated/);
});

ioTest(
  "a folder's own logs come before subfolders of text, and unread folders are named",
  async () => {
    const [log, swapped] = ["a\nb\n", "b\na\n"];
    const unread = async (logs: Logs) => {
      const { code, stderr } = await compare(logs, "--check", "total");
      return [code, stderr.match(/\w+(?=: Not checked)/g)];
    };
    const lamport = { "lamport/p0.log": log, "lamport/p1.log": log };
    assert.deepEqual(await unread({ ...lamport, "p0.log": log, "p1.log": swapped }), [3, [
      "lamport",
    ]]);
    assert.deepEqual(
      await unread({ ...lamport, "mine/p0.log": log, "fifo/p0.log": log, "src/p.py": "" }),
      [0, ["fifo", "mine"]],
    );
    assert.deepEqual(await unread({ ...lamport, "p0.log": log, "p1.log": log }), [1, ["lamport"]]);
    const events = { "fifo/all.csv": "process,sender,seq\n0,0,1\n1,0,1\n" };
    for (const own of [{ "p0.log": log }, { "p0.log": log, "p1.log": log }] as Logs[]) {
      assertEnding(
        await compare({ ...events, ...own }, "--check", "total"),
        0,
        /Not checked, although it may have logs/,
      );
    }
    assert.deepEqual(
      await unread({ ...lamport, "round-2/mine/p0.log": log }),
      [0, ["mine"]],
    );
    assert.deepEqual(await unread({ "p0.log": log, "p1.log": log, "b/p2.log": log }), [0, ["b"]]);
  },
);

ioTest("other text files beside the orders' folders don't hide them", async () => {
  const folder = (log: string) => ({ "lamport/logfile0.log": log, "lamport/logfile1.log": log });
  const check = (logs: Logs, ...options: string[]) => compare(logs, "--check", "total", ...options);
  assertEnding(await check({ ...folder("a\nb\n"), "readme.txt": "x" }), 0);
  const notes = { "notes.txt": "x", "plan.txt": "y" };
  const unread = /notes.txt wasn't read/;
  const tuples = folder("[(0, 5), (1, 7), (0, 6), (1, 8)]");
  assertEnding(await check({ ...tuples, ...notes }), 1, unread);
  const pairs = { ...folder(list(PAIRS)), "lamport/logfile2.log": list(PAIRS) };
  assertEnding(await check({ ...pairs, ...notes }), 0);
  assertEnding(await check({ ...folder(list(PAIRS)), ...notes }, "--pattern", "."), 1, unread);
  const exported = { "shiviz.log": `${SHIVIZ_HEADER}\n` };
  assertEnding(await check({ ...folder(list(PAIRS)), ...exported }, "--pattern", "."), 0);
});

ioTest(
  "text in the orders' folders doesn't pass while a text file beside them is unread",
  async () => {
    const check = (logs: Logs, ...options: string[]) =>
      compare(logs, "--check", "total", ...options);
    const logs = { "lamport/p0.log": "a\nb\n", "lamport/p1.log": "a\nb\n", "p2.log": "b\na\n" };
    assertEnding(await check(logs), 1, /p2.log wasn't read/);
    assertEnding(await check({ ...logs, "lamport/p1.log": "b\na\n" }), 3);
    const tables = { "lamport/p0.csv": "a\nb\n", "lamport/p1.csv": "a\nb\n", "p2.log": "b\na\n" };
    assertEnding(await check(tables), 1, /p2.log wasn't read/);
    const shared = { "lamport/all.log": "0a\n0b\n1a\n1b\n", "all.log": "0a\n0b\n1b\n1a\n" };
    const pattern = "(?<process>.)(?<message>.)";
    assertEnding(await check(shared, "--pattern", pattern), 1, /all.log wasn't read/);
  },
);

ioTest("the advice for an order that promises too much can be followed", async () => {
  for (const log of ["a\nb\n", list(PAIRS)]) {
    const ending = await compare([log, log, log], "--order", "lamport");
    const [, properties] = /Use --check (\S+)/.exec(ending.stderr)!;
    assertEnding(await compare([log, log, log], "--order", "lamport", "--check", properties), 0);
  }
});

ioTest("without an order, the JSON's promises are the required properties", async () => {
  const [{ promised }] = runsOf(await compare(["a\nb\n", "b\na\n"]));
  assert.deepEqual(promised, ["integrity", "agreement", "total"]);
});

ioTest("a pattern selects entries, and says how many it left out", async () => {
  const logs = ["ready\n1 got a\n2 got b\n", "3 got a\nack\n4 got b\nbye\n"];
  for (const pattern of ["got (?<message>.*)", "got (?P<message>.*)"]) {
    assertEnding(
      await compare(logs, "--pattern", pattern),
      0,
      /selected 4 entries, and left out 3/,
    );
  }
  assertEnding(await compare(["x\ngot a\ngot b", "got b\ngot a"], "--pattern", "got"), 3);
  assertEnding(await compare(logs, "--pattern", "nothing"), 1, /--pattern matches no entry/);
  assertEnding(await compare(logs, "--pattern", "got (?<seq>.)"), 1, /"seq" isn't a whole number/);
  assertRefused(await compare(logs, "--pattern", "(?<msg>.)"), 2, /no field "msg"/);
  assertRefused(await compare(logs, "--pattern", "(?<sender>.)"), 2, /No group identifies/);
  assertRefused(await compare(logs, "--pattern", "("), 2, /--pattern: .*Unterminated group/);
});

ioTest("a sender and a number show FIFO order and every duplicate", async () => {
  const options = ["--pattern", "(?<sender>.)(?<seq>\\d)(?<message>.*)", "--check", "fifo"];
  const check = (...log: string[]) => compare([lines(log), list(log)], ...options);
  assertEnding(await check("a0", "b0", "a1"), 0);
  assertEnding(await check("a7", "a2"), 3, /"a:7" before "a:2", which process a multicast earlier/);
  assertEnding(await check("a0", "a2"), 1, /nobody delivered number 1 of sender a/);
  assertEnding(await check("a0x", "a0y"), 1, /two messages of sender a have the number 0/);
  assertEnding(await check("a0", "b0", "a0"), 3, /"a:0" twice/);
});

ioTest("processes may share a file", async () => {
  const options = ["--pattern", "(?<process>\\w+): (?<message>.*)"];
  const log = "ann: a\nben: b\nben: a\nann: b\n";
  assertEnding(await compare([log], ...options), 3, /process ann delivered "a" before "b"/);
  assertRefused(await compare([log, log], ...options), 2, /both belong to process ann/);
});

ioTest("witnesses and the matrix show the entries, escaped", () =>
  inFolder(async (dir) => {
    const entries = ["process 1 at 0:1 ", "</script>\x1b[2J\u202e"];
    await writeLogs(`${dir}/fifo`, [lines(entries), lines(entries.toReversed())]);
    assert.equal((await runHere(["report", dir, "--pattern", "."])).code, 0);
    const { runs: [run], summary, provenance } = await readReport(`${dir}/report.html`);
    const [first, second] = ["process 1 at 0:1", "</script>\\u001b[2J\\u202e"];
    assert.deepEqual(run.matrix!.texts, [first, second]);
    assert.ok(run.summary.witness!.sentence.includes(`delivered "${first}" before "${second}"`));
    assert.equal(run.summary.witness!.messages[0], first);
    assert.doesNotMatch(summary.join(), /is message|no events/);
    assert.match(provenance.command!, /--pattern \./);
    assertRefused(await runHere(["report", dir, "--shiviz", `${dir}/out`]), 2, /no events to draw/);
  }));
