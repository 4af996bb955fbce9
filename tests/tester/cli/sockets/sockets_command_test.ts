import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { shellSplit } from "../../../../src/os/shell_quote.ts";
import { assertRefused, runToEnd } from "../../../cli/processes.ts";
import { readReport } from "../../../cli/reports.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { PYTHON } from "../python.ts";

const PEER_FILE = fileURLToPath(new URL("peer.py", import.meta.url));
const PEER = `${PYTHON.join(" ")} peer.py {name} {machines}`;
/** On a busy machine, the peers may start too far apart for their order to be tested. */
const OPTIONS = "--link delay=5ms --time 60s --order reliable";
const SCENARIO = JSON.stringify({
  roles: [
    { name: "helper", command: "sleep 600", log: "none" },
    { name: "peer", copies: 2, command: PEER },
  ],
});

function socketTest(name, body) {
  testWith("user namespaces")(name, async () => {
    using folder = new TemporaryFolder();
    Deno.copyFileSync(PEER_FILE, `${folder}/peer.py`);
    Deno.writeTextFileSync(`${folder}/roles.json`, SCENARIO);
    await body(`${folder}`);
  });
}

async function test(cwd, args, env = {}) {
  const ending = await runToEnd(["test", "sockets", "--json", ...shellSplit(args)], { cwd, env });
  // deno-lint-ignore no-explicit-any
  const all = (name): any[] => ending.events.filter(({ event }) => event === name);
  return { ...ending, all, verdict: all("verdict")[0] };
}

socketTest("a right program passes, and --out keeps logs that compare accepts", async (cwd) => {
  const { code, stderr, all } = await test(cwd, `${OPTIONS} --peers 3 --out out -- ${PEER}`);
  assert.equal(code, 0, stderr);
  const read = (path) => Deno.readTextFileSync(`${cwd}/out/${path}`);
  const [trial] = all("trial");
  assert.deepEqual(JSON.parse(read("verdict.json")), trial);
  assert.deepEqual(trial.hosts.map(({ entries }) => entries), [6, 6, 6]);
  assert.match(stderr, /Not checked: validity and causal order/);
  assert.doesNotMatch(stderr, /request|no delay|History|termination/);
  assert.equal(read("node-stderr/n1.log"), "done\n");
  assert.equal(read("node-stdout/n1.log"), read("node-deliveries/n1.log"));
  assert.match(read("node-traffic.pcap"), /n2 says/);
  assert.equal((await runToEnd(["compare", "--logs", "out/node-deliveries"], { cwd })).code, 0);

  assert.equal((await test(cwd, `${OPTIONS} --scenario roles.json --out out`)).code, 0);
  assert.ok(!existsSync(`${cwd}/out/node-deliveries/n1.log`));
  assert.equal(read("node-stderr/peer1.log"), "done\n");
});

socketTest("disorder is wrong, isn't shrunk, and its command repeats it", async (cwd) => {
  const args = `--time 60s --peers 2 --runs 3 --pattern='-?says' --report r.html`;
  const { code, verdict } = await test(cwd, `${args} -- ${PEER} unordered debug`);
  assert.deepEqual([code, verdict.property, verdict.smallest], [3, "total", null]);
  assert.match(verdict.sentence, /n0 delivered "n0 says <b>2<\/b>" before/);
  assert.ok(existsSync(`${cwd}/r.html`));
  const repeated = await runToEnd(shellSplit(verdict.command).slice(1), { cwd });
  assert.ok(repeated.stdout.includes(verdict.sentence), repeated.stderr);
});

socketTest("--deliveries ends a run, and missing delay and faults are reported", async (cwd) => {
  const { code, stderr } = await test(
    cwd,
    `--peers 2 --link delay=0ms --deliveries 4 --crash 1@90s --max-time 80s -- ${PEER} endless`,
  );
  assert.equal(code, 1, stderr);
  assert.match(stderr, /almost no delay/);
  assert.match(stderr, /--max-time stops a program that hangs/);
  assert.match(stderr, /came too late: --crash 1@/);
});

socketTest("a program that sends to localhost is an error of the set-up", async (cwd) => {
  const { code, verdict } = await test(cwd, `${OPTIONS} --peers 2 -- ${PEER} localhost`);
  assert.equal(code, 1);
  assert.match(verdict.advice, /send to localhost/);
});

socketTest("a refused connection on one host reaches nobody, and usage is quoted", async (cwd) => {
  const code = "import socket; print('usage: p PORT'); exit(socket.socket().connect_ex(('', 9)))";
  Deno.writeTextFileSync(`${cwd}/p.py`, code);
  const { verdict } = await test(cwd, `--peers 2 --one-host -- ${PYTHON.join(" ")} p.py`);
  assert.equal(verdict.verdict, "inconclusive");
  assert.match(verdict.sentence, /before it reached another program; .*"usage: p PORT"/);
});

socketTest("peers that talk only to a role without a log pass only if it relays", async (cwd) => {
  const python = (
    code,
  ) => [...PYTHON, "-c", `from socket import *; s = socket(type=SOCK_DGRAM)\n${code}`];
  const echo = python("s.bind(('', 7000))\nwhile True: s.sendto(*s.recvfrom(9))");
  const peer = python("s.sendto(b'x', ('echo', 7000)); s.recv(9); print('a'); print('b')");
  for (const relays of [false, true]) {
    const roles = [
      { name: "echo", command: echo, log: "none", ready: { port: 7000 }, relays },
      { name: "peer", command: peer, copies: 2 },
    ];
    Deno.writeTextFileSync(`${cwd}/roles.json`, JSON.stringify({ roles }));
    const { code, stderr } = await test(cwd, `${OPTIONS} --timeout 60s --scenario roles.json`);
    assert.equal(code, relays ? 0 : 1, stderr);
  }
});

socketTest("a program that fails or hangs has its stderr shown", async (cwd) => {
  const failed = await test(
    cwd,
    "--peers 2 -- sh -c 'seq {index}; [ {index} = 0 ] && exit; echo oops >&2; exit 7'",
  );
  assert.deepEqual([failed.code, failed.verdict.stderr], [1, ["oops"]]);
  assert.match(failed.stderr, /when a program failed: 0 at n0, 1 at n1/);
  const late = await test(
    cwd,
    `${OPTIONS} --peers 2 -- sh -c '${PEER}; [ {index} = 0 ] || { echo oops >&2; exit 7; }'`,
  );
  assert.deepEqual([late.code, late.verdict.witness.stderr], [3, ["done", "oops"]]);
  const hung = await test(
    cwd,
    "--peers 2 --time 3s --settle 0s -- sh -c 'echo stuck >&2; sleep 600'",
  );
  assert.deepEqual([hung.code, hung.verdict.stderr], [3, ["stuck"]]);
  assert.match(hung.stderr, /^Note: n0 received no UDP or TCP data from another host\.$/m);
  assert.match(hung.stderr, /The end of n0's stderr:\n {2}stuck/);
});

socketTest("one inconclusive run among right ones doesn't pass", async (cwd) => {
  const script = `mkdir ${cwd}/ran-{name} && exec ${PEER}; ${PEER} > /dev/null`;
  const { code, all } = await test(
    cwd,
    `${OPTIONS} --peers 2 --runs 2 --jobs 1 -- sh -c '${script}'`,
  );
  assert.deepEqual(all("trial").map(({ verdict }) => verdict), ["right", "inconclusive"]);
  assert.equal(code, 1);
});

socketTest("a scenario's hosts keep their names, and a cut may outlast the run", async (cwd) => {
  const { code, all, verdict } = await test(
    cwd,
    `${OPTIONS} --scenario roles.json --cut 0,1/2@0s-50s --trace`,
  );
  assert.equal(code, 0);
  assert.ok(all("message").some(({ from, to }) => from === "peer0" && to === "peer1"));
  assert.ok(all("warning").some(({ text }) => text.includes("no packet met a cut")));
  assert.ok(all("stderr").some(({ node }) => node === "peer1"));
  assert.match(verdict.command, /^mpcomm test sockets --scenario roles.json .* --seed \d+$/);
});

socketTest("one scenario grades many folders, but none without namespaces", async (cwd) => {
  Deno.mkdirSync(`${cwd}/ada`);
  Deno.mkdirSync(`${cwd}/ben`);
  Deno.copyFileSync(PEER_FILE, `${cwd}/ada/peer.py`);
  Deno.writeTextFileSync(`${cwd}/class.txt`, "ada ada\nben ben\n");
  const args = `${OPTIONS} --grade class.txt --scenario roles.json --out out`;
  const { code, all } = await test(cwd, args);
  assert.equal(code, 1);
  const grades = all("grade").map(({ name, verdict }) => `${name} ${verdict}`);
  assert.deepEqual(grades.sort(), ["ada right", "ben not handed in"]);
  Deno.writeTextFileSync(`${cwd}/unshare`, "#!/bin/sh\necho denied >&2; exit 1", { mode: 0o755 });
  assertRefused(await test(cwd, args, { PATH: cwd }), 1, /Cannot create a private network/);
  assertRefused(await test(cwd, `${args} --crash 3@1s`), 2, /--crash: there is no process 3/);
  assert.ok(existsSync(`${cwd}/out/grades.csv`));
});

socketTest("a file that is missing beside the scenario is no student's fault", async (cwd) => {
  Deno.writeTextFileSync(`${cwd}/roles.json`, SCENARIO.replace("sleep 600", "sh {scenario}/h.sh"));
  Deno.writeTextFileSync(`${cwd}/class.txt`, "ada .\n");
  for (const grade of ["", "--grade class.txt"]) {
    assertRefused(await test(cwd, `--scenario roles.json ${grade}`), 2, /role helper .*h\.sh/);
  }
});

socketTest("a shell's command line and a build's output aren't missing files", async (cwd) => {
  const roles = [
    { name: "helper", command: ["sh", "-c", "{scenario}/h.sh --quiet"], log: "none" },
    { name: "build", command: "cp peer.py {scenario}/built.py", ready: { exit: 0 }, log: "none" },
    { name: "peer", copies: 2, command: PEER.replace("peer.py", "{scenario}/built.py") },
  ];
  Deno.writeTextFileSync(`${cwd}/h.sh`, "#!/bin/sh\n", { mode: 0o755 });
  Deno.writeTextFileSync(`${cwd}/roles.json`, JSON.stringify({ roles }));
  const { code, stderr } = await test(cwd, `${OPTIONS} --timeout 60s --scenario roles.json`);
  assert.equal(code, 0, stderr);
});

socketTest("each student may have a scenario, and grading names a missing address", async (cwd) => {
  const program = "from socket import *; socket(type=SOCK_DGRAM).sendto(b'x', ('192.0.2.9', 7))";
  const stray = { name: "peer", copies: 2, command: [...PYTHON, "-c", program] };
  Deno.mkdirSync(`${cwd}/ben`);
  Deno.writeTextFileSync(`${cwd}/ben/roles.json`, JSON.stringify({ roles: [stray] }));
  Deno.writeTextFileSync(
    `${cwd}/class.txt`,
    "name,folder,options\nada,.,--scenario roles.json\nben,ben,--scenario roles.json\n",
  );
  const { all, stderr } = await test(cwd, `${OPTIONS} --grade class.txt`);
  const grades = all("grade").map(({ name, verdict }) => `${name} ${verdict}`);
  assert.deepEqual(grades.sort(), ["ada right", "ben inconclusive"]);
  assert.match(stderr, /ben, .*no host has the address 192\.0\.2\.9/);
});

socketTest("a failure after the deliveries says that their order is right", async (cwd) => {
  const script =
    `${PEER} && touch ${cwd}/{name} && until [ -e ${cwd}/n0 -a -e ${cwd}/n1 ]; do sleep 0.1; done; exit 7`;
  const { code, stderr } = await test(cwd, `${OPTIONS} --peers 2 -- sh -c '${script}'`);
  assert.equal(code, 3);
  assert.match(stderr, /4 at n0, 4 at n1, all in the same order/);
});

socketTest("a log entry can't reverse its row in the report", async (cwd) => {
  await test(cwd, String.raw`--peers 2 --report r.html -- printf 'a\342\200\256b\n'`);
  const { testRun } = await readReport(`${cwd}/r.html`);
  assert.ok(!JSON.stringify(testRun).includes("\u202e"));
});

socketTest("no student is wrong for the teacher's set-up, and the cause is shown", async (cwd) => {
  Deno.writeTextFileSync(`${cwd}/class.txt`, "ada .\n");
  const peers = { name: "peer", copies: 2, command: PEER };
  const build = { name: "build", ready: { exit: 0 }, log: "none" };
  const cases: [object[], RegExp][] = [
    [
      [{ ...build, command: "sh -c 'echo no tool; exit 1' {scenario}" }, peers],
      /helper .*"no tool"/,
    ],
    [
      [{ ...build, command: "sh -c 'echo compiling; sleep 600'" }, peers],
      /didn't exit .*"compiling"/,
    ],
    [
      [{ ...peers, command: "sh -c 'printf Hello; cat'", ready: "Hi" }],
      /didn't print "Hi" .*"Hello"/,
    ],
    [[{ ...peers, command: "sh -c 'echo a > out'", log: { file: "log" } }], /wrote "out", but not/],
    [[{ ...peers, command: "no-such-interpreter peer.py" }], /not found: no-such-interpreter/],
  ];
  for (const [roles, cause] of cases) {
    Deno.writeTextFileSync(`${cwd}/roles.json`, JSON.stringify({ roles }));
    const { all, stderr } = await test(cwd, "--scenario roles.json --timeout 2s --grade class.txt");
    assert.equal(all("grade")[0].verdict, "inconclusive", stderr);
    assert.match(all("grade")[0].sentence, cause);
  }
});

socketTest("options that contradict each other are refused", async (cwd) => {
  const chat = "--assignment chat --role peer=x";
  const cases = {
    "--assignment chat -- ./chat": /with --role NAME=COMMAND/,
    "--role peer=x": /needs --assignment or --scenario/,
    "--print-scenario": /needs an --assignment/,
    [`${chat} --scenario roles.json`]: /can't be used with --scenario/,
    [`${chat} --role peer=y`]: /peer is given twice/,
    [`${chat} --order total`]: /compares the logs only with/,
    [`${chat} --one-host --cut 0/1@1s-2s`]: /can't be partitioned/,
    [`${chat} --faults crash`]: /would fail the script's checks/,
    "--assignment multicast --one-host": /has several/,
    "--endless --order reliable -- true": /must include total/,
  };
  for (const [args, message] of Object.entries(cases)) {
    assertRefused(await test(cwd, args), 2, message);
  }
});

socketTest("a class's results explain crashes and set-ups, in the class's columns", async (cwd) => {
  const write = (name, text) => Deno.writeTextFileSync(`${cwd}/${name}`, text);
  const scenario = (check, word) =>
    JSON.stringify({
      unchecked: ["<fairness>"],
      roles: [{ name: "p", copies: 2, command: "sh -c 'echo apple; exec sleep 600'" }],
      script: [{ check, host: "p", has: [word] }],
    });
  write("class.json", scenario("common", "apple"));
  write("own.json", scenario("own", "kiwi"));
  write("crash.py", String.raw`exit("java.lang.Error: cause\n\tat Hub.main(Hub.java:12)")`);
  write(
    "class.txt",
    [
      "ada .",
      "ben . --scenario own.json",
      `cem . --role 'p=${PYTHON[0]} crash.py'`,
      `dan . --role 'p=${PYTHON[0]} missing.py'`,
      "eva . --role p=./missing",
    ].join("\n"),
  );
  const args = "--scenario class.json --timeout 15s --grade class.txt --report pages";
  const { code, stdout, stderr } = await test(cwd, args);
  assert.equal(code, 3, stdout + stderr);
  const rows = Deno.readTextFileSync(`${cwd}/pages/grades.csv`).trim().replaceAll('"', "").split(
    "\r\n",
  );
  assert.match(rows[0], /^name,right,tests,sockets,common(,warnings)?,reason$/);
  const verdicts = rows.slice(1).map((row) => row.split(",")[3]);
  assert.deepEqual(verdicts, ["right", "wrong", "inconclusive", "inconclusive", "inconclusive"]);
  const index = Deno.readTextFileSync(`${cwd}/pages/index.html`);
  assert.match(
    index,
    /Not checked: &#60;fairness.*ben.*--one-host.*cem.*Error: cause.*dan.*missing\.py/s,
  );
  assert.deepEqual(index.match(/\w+(?=<\/bdi>.*own scenario)/g), ["ben"]);
});
