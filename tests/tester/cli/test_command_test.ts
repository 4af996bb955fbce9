import assert from "node:assert/strict";
import ECHO from "../../../examples/16_test/echo.py" with { type: "text" };
import { parseOptions } from "../../../src/cli/parse_options.ts";
import { shellSplit } from "../../../src/os/shell_quote.ts";
import { HTML_PREFIX } from "../../../src/report/html_prefix.ts";
import { createRunner } from "../../../src/tester/cli/json_driver.ts";
import { command as testCommand } from "../../../src/tester/cli/test_command.ts";
import type { TestSpec } from "../../../src/tester/cli/test_options.ts";
import { withSeed } from "../../../src/tester/cli/test_settings.ts";
import { command as socketsCommand } from "../../../src/tester/cli/test_sockets_command.ts";
import { ProcessTag, RunningProcess, runToEnd } from "../../cli/processes.ts";
import { refuses } from "../../cli/run_here.ts";
import { writeExecutable } from "../../executable_file.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { LONG_TIMEOUT, PROGRAMS, PYTHON, pythonTest, test } from "./python.ts";

const ANSWER = 'answer["echo"] = body["echo"]';
const PRINT = /print\((.*), flush=True\)/;

/** The program `echo.py`, changed. */
function changed(from: string | RegExp, to: string): string[] {
  assert.notEqual(ECHO.replace(from, to), ECHO);
  return [...PYTHON, "-c", ECHO.replace(from, to)];
}

const MISBEHAVING: [does: string, options: string, command: string[], expected: RegExp][] = [
  [
    "prints a line that isn't JSON",
    LONG_TIMEOUT,
    changed(ANSWER, "print('got it', flush=True)"),
    /^n0 printed a line that isn't JSON: got it \(line 2 of its output\).* to stderr$/,
  ],
  [
    "forgets the newline",
    LONG_TIMEOUT,
    changed(PRINT, "print($1, end='', flush=True)"),
    /^n0 printed a message without a line break.*init_ok.*\(line 1 .*with a newline$/,
  ],
  [
    "buffers its output",
    "--timeout 2s",
    changed(PRINT, "print($1)"),
    /^n0 didn't answer init within 4 s; only after its stdin was closed did it print .*init_ok.*Flush stdout/,
  ],
  [
    "never answers",
    "--timeout 200ms",
    ["sh", "-c", "cat >/dev/null"],
    /^n0 didn't answer init within 0.4 s\. .* --timeout$/,
  ],
  [
    "exits immediately",
    LONG_TIMEOUT,
    ["true"],
    /^n0 exited with code 0 before .* reads stdin, line by line/,
  ],
  ["is killed", LONG_TIMEOUT, ["sh", "-c", "kill -SEGV $$"], /^n0 was killed by SIGSEGV/],
  [
    "prints one endless line",
    LONG_TIMEOUT,
    ["cat", "/dev/zero"],
    /^n0 printed more than 16 MiB without/,
  ],
  [
    "floods without reading",
    LONG_TIMEOUT,
    ["yes", JSON.stringify({ src: "n0", dest: "n0", body: { text: "x".repeat(5000) } })],
    /^n0 has 64 MiB of messages waiting/,
  ],
  [
    "has a child that takes too much memory",
    `${LONG_TIMEOUT} --max-memory 60MiB`,
    ["sh", "-c", `${PYTHON.join(" ")} -c 'x = b"x" * 10**8; input(); input()'; true`],
    /^n0 used \d+ MiB of memory, but the limit is 60\. /,
  ],
];

for (const [does, options, command, expected] of MISBEHAVING) {
  pythonTest(`a program that ${does} gets a diagnostic`, async () => {
    const run = await test(`echo ${options}`, ...command);
    assert.deepEqual([run.code, run.verdict.property], [3, "protocol"], run.stderr);
    assert.match(run.message, expected);
  });
}

pythonTest(
  "after a crash, the end of stderr is shown, with control characters escaped",
  async () => {
    const command = changed(ANSWER, "raise Exception('\\x1b[2J')");
    const { code, stdout } = await runToEnd(["test", "echo", "--timeout", "60s", "--", ...command]);
    assert.equal(code, 3);
    assert.match(stdout, /^Wrong: n0 exited with code 1 after its first line\.$/m);
    assert.match(stdout, /^ {2}Exception: \\u001b\[2J$/m);
    assert.ok(!stdout.includes("\x1b"));
  },
);

pythonTest("--trace has all messages and stderr, and --report makes a page", async () => {
  using folder = new TemporaryFolder();
  const command = changed(
    ANSWER,
    `${ANSWER}; print("é", body["echo"], file=sys.stderr, flush=True)`,
  );
  const { events, code } = await test(
    `echo ${LONG_TIMEOUT} --trace --report ${folder}/r.html`,
    ...command,
  );
  const [{ asked }] = events.find(({ event }) => event === "trial")!.requests as {
    asked: number;
  }[];
  const of = (kind: string) => events.filter(({ event }) => event === kind);
  assert.deepEqual([code, of("message").length, of("stderr").length], [0, 2 + 2 * asked, asked]);
  assert.equal(of("stderr")[0]!.text, "é Please echo 0");
  assert.match(Deno.readTextFileSync(`${folder}/r.html`), /"kind":"stderr".{0,40}é Please echo 0/);
});

pythonTest("a multicast's report has the deliveries, too", async () => {
  using folder = new TemporaryFolder();
  const options = `multicast --order fifo --nodes 2 --time 200ms ${LONG_TIMEOUT} --settle 60s`;
  const command = [...PYTHON, `${PROGRAMS}/multicast.py`, "fifo"];
  assert.equal((await test(`${options} --report ${folder}/r.html`, ...command)).code, 0);
  assert.match(Deno.readTextFileSync(`${folder}/r.html`), /"matrix":\{"total":[1-9]/);
});

pythonTest(
  "a failing run is shrunk, and the printed command repeats it",
  async () => {
    const command = [...PYTHON, `${PROGRAMS}/bugs.py`, "CountsAlone"];
    const options =
      `unique-ids --peers 3 --time 1s --faults cut --link loss=1% --runs 5 ${LONG_TIMEOUT}`;
    const { verdict: { smallest } } = await test(`${options} --seed 1`, ...command);
    assert.match(smallest.command, /^mpcomm test unique-ids --peers 2 (--rate \d+ )?--time \d+ms /);
    assert.doesNotMatch(smallest.command, /--cut|--link|--faults|--runs/);
    const again = await runToEnd(shellSplit(smallest.command).slice(1));
    assert.match(again.stdout, /^Wrong: uniqueness was violated/m);
    assert.equal(again.code, 3);
  },
);

/** A node with a child, a child in a session of its own, and a daemon. */
const PROCESS_TREE = `sleep 600 & setsid sleep 600 & (setsid sleep 600 &); exec ${
  PYTHON.join(" ")
} "$0"`;

for (const end of ["--max-time", "SIGINT", "SIGKILL"] as const) {
  pythonTest(`nothing is left of nodes and their children after ${end}`, async () => {
    if (Deno.build.os !== "linux") return;
    using folder = new TemporaryFolder();
    const tag = new ProcessTag();
    const options = `--nodes 2 --time 10m --rate 20 --stop 1@0s-9m ${LONG_TIMEOUT} --trace --json`;
    await using running = RunningProcess.start([
      "test",
      "echo",
      ...options.split(" "),
      ...end === "--max-time" ? [end, "2s"] : [],
      "--",
      "sh",
      "-c",
      PROCESS_TREE,
      `${PROGRAMS}/echo.py`,
    ], { env: { ...tag.env, TMPDIR: `${folder}` } });
    if (end !== "--max-time") {
      await running.output(/"type":"echo_ok"/);
      await tag.settle(2 + 2 * 4);
      running.kill(end);
    }
    const { code } = await running.end();
    await tag.settle(0);
    assert.equal(code, { "--max-time": 1, "SIGINT": 130, "SIGKILL": 137 }[end]);
    assert.deepEqual(
      [...Deno.readDirSync(`${folder}`)].filter(({ name }) => /nodes/.test(name)),
      [],
    );
  });
}

pythonTest(
  "a class gets a table, and a program that hangs or is missing doesn't block the others",
  async () => {
    using folder = new TemporaryFolder();
    Deno.mkdirSync(`${folder}/ada`);
    Deno.writeTextFileSync(`${folder}/ada/my echo.py`, ECHO);
    writeExecutable(`${folder}/hangs`, "#!/bin/sh\nexec sleep 600\n");
    const python = PYTHON.join(" ");
    Deno.writeTextFileSync(
      `${folder}/class.csv`,
      [
        "Student;Workloads;Folder;Options;Command",
        `Ada Lovelace;echo, unique-ids;ada;;${python} 'my echo.py'`,
        "../ben;echo;;--max-time 500ms;./hangs",
        "cem;echo;;;./nothing",
        "dan;echo;dan;;./node",
      ].join("\r\n"),
    );
    const { code, events, stderr } = await runToEnd([
      "test",
      "--no-sandbox",
      "--grade",
      `${folder}/class.csv`,
      "--timeout",
      "60s",
      "--time",
      "200ms",
      "--report",
      `${folder}/pages`,
      "--json",
    ]);
    assert.deepEqual(
      events.map(({ name, workload, verdict }) => `${name} ${workload} ${verdict}`).sort(),
      [
        "../ben echo inconclusive",
        "Ada Lovelace echo right",
        "Ada Lovelace unique-ids wrong",
        "cem echo not handed in",
        "dan echo not handed in",
      ],
    );
    assert.match(stderr, /^Ada Lovelace +right +wrong +- +1 of 2$/m);
    assert.match(stderr, /^\.\.\/ben, echo --max-time 500ms: its time limit of 500ms was reached/m);
    assert.match(stderr, /^cem, echo: .*nothing doesn't exist\.$/m);
    assert.deepEqual(
      [...Deno.readDirSync(`${folder}/pages`)].map(({ name }) => name).sort(),
      [
        ".mpcomm-grades.json",
        "Ada_Lovelace-echo.html",
        "Ada_Lovelace-unique-ids.html",
        "grades.csv",
        "index.html",
      ],
    );
    assert.equal(code, 3);
  },
);

pythonTest("grading again removes old pages, and overwrites nothing else", async () => {
  using folder = new TemporaryFolder();
  const file = `${folder}/class.txt`;
  const page = `${folder}/ada-echo.html`;
  const args = ["test", "--no-sandbox", "--grade", file, "--report", `${folder}`];
  Deno.writeTextFileSync(file, "ada echo ./nothing\nben echo false");
  Deno.writeTextFileSync(page, "mine");
  await refuses(args, /ada-echo\.html already exists and is not an mpcomm report/);
  assert.equal(Deno.readTextFileSync(page), "mine");
  Deno.writeTextFileSync(page, HTML_PREFIX);
  assert.equal((await runToEnd(args)).code, 3);
  assert.throws(() => Deno.statSync(page), Deno.errors.NotFound);
});

pythonTest("a crash kills a node's daemons, too", async () => {
  if (Deno.build.os !== "linux") return;
  const tag = new ProcessTag();
  const options = `echo --nodes 2 --time 10m --crash 1@0s ${LONG_TIMEOUT} --trace --json`.split(
    " ",
  );
  await using running = RunningProcess.start(
    ["test", ...options, "--", "sh", "-c", PROCESS_TREE, `${PROGRAMS}/echo.py`],
    { env: tag.env },
  );
  await running.output(/"type":"echo_ok"/);
  await tag.settle(2 + 4);
});

pythonTest("the tests of a class end when their grader is killed", async () => {
  if (Deno.build.os !== "linux") return;
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/class.txt`, "ada echo --timeout 60m -- sleep 3600");
  const tag = new ProcessTag();
  const args = ["test", "--no-sandbox", "--grade", `${folder}/class.txt`];
  await using running = RunningProcess.start(args, { env: tag.env });
  await tag.settle(4);
  running.kill("SIGKILL");
  await tag.settle(0);
});

pythonTest("the time in which mpcomm is suspended doesn't count against the program", async () => {
  // The node answers when its input comes, and stops its tester for longer than it may take.
  const stall =
    "import os, time; os.kill(os.getppid(), 19); time.sleep(4); os.kill(os.getppid(), 18)";
  const command = changed(ANSWER, `${ANSWER}\n        if body["msg_id"] == 2: ${stall}`);
  if (Deno.build.os !== "linux") return; // The signal numbers are Linux's.
  const { code, stderr } = await test("echo --timeout 3s", ...command);
  assert.equal(code, 0, stderr);
});

pythonTest("a machine that can't start the nodes is no fault of the program", async () => {
  const prefix = ["sh", "-c", 'ulimit -n 64; exec "$@"', "sh"];
  const { code, stderr } = await runToEnd(["test", "echo", "--nodes", "30", "--", "cat"], {
    prefix,
  });
  assert.match(stderr, /^mpcomm test: Can't start n\d+: /);
  assert.equal(code, 1);
});

ioTest("a folder for temporary files that is missing is named", async () => {
  using folder = new TemporaryFolder();
  const { code, stderr } = await runToEnd(["test", "echo", "--", "cat"], {
    env: { TMPDIR: `${folder}/gone` },
  });
  assert.match(stderr, /Cannot make a temporary folder in \S+\/gone \(TMPDIR\): no such file/);
  assert.equal(code, 1);
});

pythonTest("an unusable program is named also where stdout and stderr are the same", async () => {
  using folder = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/class.txt`, "name;email;command\nada;a@b.c;./node\nben;;");
  Deno.writeTextFileSync(`${folder}/node`, "");
  const prefix = ["sh", "-c", 'exec "$@" 2>&1', "sh"];
  const { stdout } = await runToEnd([
    "test",
    "echo",
    "--no-sandbox",
    "--grade",
    `${folder}/class.txt`,
  ], { prefix });
  assert.match(
    stdout,
    /^ada, echo: Can't run \.\/node: it is not executable.*\nben, echo: there is no command/m,
  );
});

pythonTest("an exception that a node survived is shown with the violation", async () => {
  const thread =
    "import threading; t = threading.Thread(target=lambda: 1 / 0); t.start(); t.join()";
  const { stderr } = await test(
    `echo ${LONG_TIMEOUT}`,
    ...changed(ANSWER, `${thread}; answer["echo"] = 0`),
  );
  assert.match(
    stderr,
    /^n0 also wrote an exception to stderr:\n {2}Exception in thread[^]*ZeroDivision/m,
  );
});

ioTest("while a node is silent, progress is reported and time advances", async () => {
  const options = parseOptions(testCommand, ["echo", "--timeout", "60s", "--", "sleep", "600"]);
  const stop = new AbortController();
  const run = createRunner(null, {
    isTranscribed: false,
    onProgress: (text) => text.startsWith("Waiting for init_ok") && stop.abort(),
  });
  assert.equal(await run(withSeed(options as unknown as TestSpec, 1), stop.signal), null);
});

const WRONG_USAGE: Readonly<Record<string, RegExp>> = {
  "": /WORKLOAD is missing: one of echo, /,
  "echo": /COMMAND is missing/,
  "brodcast -- cat": /did you mean broadcast/,
  "echo -- no-such-program": /Command not found: no-such-program/,
  "broadcast --topology tree4 -- cat": /use --neighbors tree4/,
  "broadcast --topology nowhere -- cat": /--topology: No topology "nowhere"/,
  "echo --order fifo -- cat": /--order: applies only to multicast, sockets, not to echo/,
  "g-set --nodes 3 --crash n3@1s -- cat": /--crash: there is no process 3, only 0 to 2\n/,
  "g-set --nodes 1 --crash 0@1s -- cat": /--crash: no node would be left/,
  "g-set --time 1s --stop 0@1s-2s -- cat": /--time: the run ends after 1s, .* until 2s/,
  "g-set --faults cut --crash 0@1s -- cat": /--faults: can't be used with --crash/,
  "multicast --faults restart -- cat": /--faults: in multicast, a node that crashes stays dead/,
  "echo --deliveries 3 -- cat": /--deliveries: applies only to sockets/,
  "sockets": /COMMAND is missing: test sockets /,
  "sockets --bin cat": /--bin: can't be used with sockets/,
  "sockets -- no-such-program": /Command not found: no-such-program/,
  "sockets --loss 1% -- cat": /write --link loss=1%/,
  "sockets --rate 5 -- cat": /--rate: applies only to JSON workloads/,
  "sockets --max-msgs-per-op 5 -- cat": /--max-msgs-per-op: applies only to/,
  "sockets --peers 1 -- cat": /--peers: sockets needs 2 to 64 hosts/,
  "sockets --faults restart -- cat": /--faults: in sockets, a node that crashes stays dead/,
  "sockets --order causal -- cat": /--order: causal can't be checked/,
  "sockets --order fifo -- cat": /fifo needs a --pattern/,
  "sockets --pattern (?<process>.)(?<message>.) -- cat": /remove the group "process"/,
  "sockets --scenario none.json": /--scenario: .*none.json/,
  "sockets --scenario none.json -- cat": /--scenario: the commands come from the file/,
  "sockets --scenario none.json --peers 3": /--peers: can't be used with --scenario/,
  "--grade class.txt --scenario none.json": /--scenario: applies only to sockets/,
  "g-set --clients 4 -- cat": /--clients: each of the 5 nodes needs a client/,
  "g-set --rate 100000 --time 20 -- cat": /--rate: a run has at most 1000000 requests/,
  "g-set --runs 2 --trace -- cat": /--trace: can't be used with --runs/,
  "--grade no-such-file": /no-such-file: no such file/,
};

Deno.test("test sockets reads a command line as test does, also with undocumented options", () => {
  const lines = [
    "--nodes 3 --time-limit 5 --deliveries 10 -- ./peer --peers 2",
    "--nemesis partition --test-count 2 --log-stderr --no-ssh ./peer {index}",
    "--assignment chat --print-scenario",
    "--grade class.txt --rate 5",
    "-w echo --bin ./node",
  ];
  for (const args of lines.map((line) => line.split(" "))) {
    assert.deepEqual(
      parseOptions(socketsCommand, args),
      parseOptions(testCommand, ["sockets", ...args]),
    );
  }
});

ioTest("wrong usage is refused in one line", async () => {
  for (const [line, expected] of Object.entries(WRONG_USAGE)) {
    await refuses(["test", ...line.split(" ").filter(Boolean)], expected);
  }
});
