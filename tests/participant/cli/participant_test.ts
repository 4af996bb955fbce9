import assert from "node:assert/strict";
import { formatAddress } from "../../../src/base/address.ts";
import { ManagerServer } from "../../../src/manager/host/manager_server.ts";
import { EXEC_HINT } from "../../../src/participant/cli/participant_args.ts";
import { ask } from "../../cli/nodes.ts";
import { assertRefused, type Program, RunningProcess, runToEnd } from "../../cli/processes.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { ownSecret } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { got, PersistentGroup, runCommands } from "../../persistent/cli/persistent_group.ts";
import { TcpProxy } from "../../persistent/host/tcp_proxy.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** The messages in a log: number, sender and text. */
function logged(group: PersistentGroup, id: string): [number, string, string][] {
  return group.log(id).map(({ seq, sender, text }) => [seq, sender, text]);
}

/** The texts that a participant has printed. */
function textsOf(participant: Program): unknown[] {
  return participant.events("message").map(({ text }) => text);
}

/** A member as the coordinator sees it. */
async function memberOf(group: PersistentGroup, id: string) {
  return (await group.status()).members.find((member) => member.id === id);
}

ioTest("a message reaches every member's log, and so do later ones", async () => {
  await using group = await PersistentGroup.start();
  const all = ["a", "b", "c"].map((id) => group.start(id));
  const [a, b, c] = all;
  for (const each of all) await runCommands(each, "register");
  await runCommands(a!, "msend first", "disconnect");
  await runCommands(b!, "msend second");
  await got(c!, "second");
  await runCommands(c!, "disconnect", "deregister", "register");
  await runCommands(b!, "msend third");
  await runCommands(a!, `reconnect ${freePort()}`);
  for (const each of all) await got(each, "third");
  const log = [[1, "a", "first"], [2, "b", "second"], [3, "b", "third"]];
  for (const id of ["a", "b", "c"]) assert.deepEqual(logged(group, id), log);
});

ioTest("a message is never interpreted as a command", async () => {
  await using group = await PersistentGroup.start();
  const [a] = await group.startAll("a");
  const texts = [
    "quit",
    "disconnect",
    "  two blanks before and one after ",
    "",
    "msend msend",
    "a\ttab, a \\ and \\n",
    "# no remark",
    "日本語 🙂",
    "\u001b[31mred\u0000",
    "; deregister",
  ];
  for (const text of texts) await runCommands(a!, `msend ${text}`);
  await runCommands(a!, "msend");
  await a!.count("message", texts.length + 1);
  assert.deepEqual(textsOf(a!), [...texts, ""]);
  assert.deepEqual(group.texts("a").slice(5), [
    "a\\ttab, a \\\\ and \\\\n",
    "# no remark",
    "日本語 🙂",
    "\\x1b[31mred\\x00",
    "; deregister",
    "",
  ]);
});

ioTest("a command in the wrong state is refused with the reason, and nothing is sent", async () => {
  await using group = await PersistentGroup.start();
  const a = group.start("a");
  const refuses = async (line: string, reason: RegExp) => {
    const answer = await ask(a, line);
    assert.equal(answer.event, "error");
    assert.match(String(answer.reason), reason);
  };
  for (const line of ["msend early", "disconnect", "reconnect", "deregister"]) {
    await refuses(line, /^Not registered: type `register PORT` or `join`$/);
  }
  await runCommands(a, "register");
  await refuses("register", /^a is already registered: deregister first$/);
  await refuses("reconnect", /^a is already online: disconnect first$/);
  await runCommands(a, "disconnect");
  await refuses("disconnect", /^a is already offline$/);
  await runCommands(a, "deregister");
  for (const line of ["msend gone", "disconnect", "reconnect", "deregister"]) {
    await refuses(line, /^a is deregistered: type `register PORT` or `join`$/);
  }
  await refuses("register 70000", /whole number from 0 to 65535/);
  await refuses("register 1 2", /at most one argument, a port/);
  await refuses("deregister now", /takes no arguments/);
  await refuses("regster", /no command "regster": did you mean register\?/);
  await runCommands(a, "register", "msend hello");
  await got(a, "hello");
  assert.deepEqual(textsOf(a), ["hello"]);
});

ioTest("a busy port is reported before the coordinator is contacted", async () => {
  await using group = await PersistentGroup.start();
  using busy = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = busy.addr;
  const a = group.start("a");
  const answer = await ask(a, `register ${port}`);
  assert.deepEqual([answer.event, answer.command], ["error", "register"]);
  assert.match(
    String(answer.reason),
    new RegExp(`^Port ${port} on 127.0.0.1 is already in use\\. .*process`, "i"),
  );
  assert.equal(await memberOf(group, "a"), undefined);
  await runCommands(a, "register", "disconnect");
  assert.equal((await ask(a, `reconnect ${port}`)).event, "error");
  assert.equal((await memberOf(group, "a"))?.state, "offline");
  await runCommands(a, "reconnect");
});

ioTest("the port is free after disconnect and deregister, and a new one is used", async () => {
  await using group = await PersistentGroup.start();
  const a = group.start("a");
  const [b] = await group.startAll("b");
  const first = freePort();
  const second = freePort();
  await runCommands(a, `register ${first}`, "disconnect");
  Deno.listen({ hostname: "127.0.0.1", port: first }).close();
  await runCommands(b!, "msend missed");
  await runCommands(a, `reconnect ${second}`);
  await got(a, "missed");
  assert.deepEqual((await memberOf(group, "a"))?.address, { host: "127.0.0.1", port: second });
  await runCommands(a, "deregister");
  Deno.listen({ hostname: "127.0.0.1", port: second }).close();
});

ioTest("a killed participant resumes where its log ends", async () => {
  await using group = await PersistentGroup.start();
  const [killed] = await group.startProcesses("a");
  const [b] = await group.startAll("b");
  await runCommands(b!, "msend one");
  await got(killed!, "one");
  killed!.kill("SIGKILL");
  await killed!.end();
  await runCommands(b!, "msend two");
  await Deno.writeTextFile(group.logPath("a"), "2\t2026-", { append: true });
  const a = group.start("a");
  const ready = await a.event("ready");
  assert.deepEqual([ready.state, ready.logged], ["offline", 1]);
  await a.complaint(/removed an incomplete last line of 7 bytes/);
  await runCommands(a, "reconnect");
  await got(a, "two");
  await runCommands(a, "msend three");
  await got(a, "three");
  assert.deepEqual(logged(group, "a"), [[1, "b", "one"], [2, "b", "two"], [3, "a", "three"]]);
});

ioTest(
  "lines of stdin are sent once each, though the coordinator is killed meanwhile",
  async () => {
    await using group = await PersistentGroup.startWithProcess();
    const [a] = await group.startAll("a");
    const sender = group.start("a", "--timeout", "60s", "msend", "--stdin");
    const lines = (from: number, to: number) =>
      Array.from({ length: to - from }, (_, i) => `line ${from + i}\n`).join("");
    await sender.type(lines(0, 2000));
    await a!.event("message");
    await group.killCoordinator();
    await group.restartCoordinator();
    await sender.type(lines(2000, 5000) + "without a line break");
    await sender.closeInput();
    const { code, events } = await sender.end();
    assert.equal(code, 0);
    assert.deepEqual(events, [
      { event: "ok", command: "msend", messages: 5001, first: 1, last: 5001 },
    ]);
    await a!.count("message", 5001);
    assert.deepEqual(
      logged(group, "a"),
      Array.from(
        { length: 5001 },
        (_, i) => [i + 1, "a", i === 5000 ? "without a line break" : `line ${i}`],
      ),
    );
  },
);

ioTest("lines of stdin are refused for a member that isn't online", async () => {
  await using group = await PersistentGroup.start();
  const words = group.words("a", "msend", "--stdin");
  const send = async (lines: string) => {
    const sender = startHere(words);
    await sender.type(lines);
    await sender.closeInput();
    return await sender.end();
  };
  assertRefused(
    await send("hello\n"),
    1,
    "mpcomm participant: msend: line 1: a is not registered: register first (0 messages stored)",
  );
  await group.startAll("a");
  const { code, stdout } = await runToEnd(words, { stdin: "hello\n" });
  assert.deepEqual([code, stdout], [0, "ok: 1 message stored, numbers 1 to 1\n"]);
  const { code: stored, stderr } = await send("one\rtwo\r");
  assert.deepEqual([stored, stderr.includes("stdin is one message")], [0, true]);
  const long = await send(`hello\n${"é".repeat(600_000)}\n`);
  assert.equal(long.code, 1);
  assert.match(long.stderr, /line 2: a message must not exceed 1047552 bytes \(1 message stored/);
});

ioTest("the longest message arrives, and a longer one is refused", async () => {
  await using group = await PersistentGroup.start();
  const [a] = await group.startAll("a");
  const long = "é".repeat(523_776);
  await runCommands(a!, `msend ${long}`);
  await got(a!, long);
  assert.deepEqual(await ask(a!, `msend ${long}x`), {
    event: "error",
    command: "msend",
    reason: "a message must not exceed 1047552 bytes",
  });
  assert.deepEqual(group.texts("a"), [long]);
});

ioTest("--exec runs commands, and the exit code shows whether all succeeded", async () => {
  await using group = await PersistentGroup.start();
  const script = "register; msend one\\; two;msend  \\\\\nbogus ; msend three ;quit; msend four";
  const failed = await runHere(group.words("a", "--json", "--exec", script));
  assert.equal(failed.code, 1);
  assert.deepEqual(
    failed.events.filter(({ event }) => event === "ok" || event === "error")
      .map(({ event, command }) => [event, command]),
    [
      ["ok", "register"],
      ["ok", "msend"],
      ["ok", "msend"],
      ["error", "bogus"],
      ["ok", "msend"],
      ["ok", "quit"],
    ],
  );
  assert.equal((await memberOf(group, "a"))?.state, "offline", "quit disconnects");
  const done = await runHere(group.words("a", "--exec", "reconnect; status; quit"));
  assert.equal(done.code, 0);
  assert.match(
    done.stdout,
    /^ok: reconnected, listening at .*\n[^]*ok: a is online, [^]*ok: goodb/,
  );
  assert.deepEqual(group.texts("a"), ["one; two", " \\\\", "three "]);
});

testWith("POSIX signals")(
  "the end of a script exits only an offline participant; a signal disconnects",
  async () => {
    await using group = await PersistentGroup.start();
    const idle = await runHere(group.words("idle"), "status\n");
    assert.equal(idle.code, 0);
    const [a] = await group.startProcesses("a");
    const [b] = await group.startAll("b");
    await a!.closeInput();
    await runCommands(b!, "msend is anybody there?");
    await got(a!, "is anybody there?");
    a!.kill("SIGTERM");
    assert.equal((await a!.end()).code, 143);
    assert.equal((await memberOf(group, "a"))?.state, "offline");
  },
);

for (const way of ["disconnect", "quit", "SIGTERM"]) {
  const test = way === "SIGTERM" ? testWith("POSIX signals") : ioTest;
  test(`after ${way}, a logged message isn't in the backlog`, async () => {
    await using group = await PersistentGroup.start();
    const port = freePort();
    using proxy = await TcpProxy.start({ host: "127.0.0.1", port });
    const route = ["--listen", `127.0.0.1:${port}`, "--advertise", formatAddress(proxy.address)];
    const args = [...route, "--exec", "join"];
    const a = way === "SIGTERM" ? group.startProcess("a", ...args) : group.start("a", ...args);
    await a.event("ok");
    await group.caughtUp("a");
    // This has the same effect as a `disconnect` that overtakes the acknowledgement.
    proxy.dropReplies();
    await runCommands(a, "msend hi");
    await got(a, "hi");
    assert.equal((await memberOf(group, "a"))?.backlog, 1);
    if (a instanceof RunningProcess) {
      a.kill("SIGTERM");
      await a.end();
    } else await runCommands(a, way);
    const { state, backlog } = (await memberOf(group, "a"))!;
    assert.deepEqual({ state, backlog }, { state: "offline", backlog: 0 });
  });
}

ioTest("without --json, stdout has messages and responses, and stderr has errors", async () => {
  await using group = await PersistentGroup.start();
  await using a = startHere(group.words("a"));
  await a.type("msend early\nregister\nmsend hello\x1b[2J\n");
  await a.output(/^1 a: hello\\u001b\[2J$/m);
  await a.type("quit\n");
  const { code, stdout, stderr } = await a.end();
  assert.equal(code, 0);
  const lines = stdout.trimEnd().split("\n");
  assert.match(
    lines[0]!,
    /^ok: registered, listening at 127\.0\.0\.1:\d+; type `msend MESSAGE` to multicast$/,
  );
  assert.deepEqual(lines.slice(1).sort(), [
    "1 a: hello\\u001b[2J",
    "ok: goodbye",
    "ok: message 1 is stored",
  ]);
  assert.equal(
    stderr,
    "Not registered: type `register PORT` or `join`\n" +
      "mpcomm participant: msend: Not registered: type `register PORT` or `join`\n",
  );
});

ioTest(
  "an absent coordinator is reported after a while, and so is another kind of server",
  async () => {
    using folder = new TemporaryFolder();
    const manager = await ManagerServer.listen({ host: "127.0.0.1", port: 0 }, ownSecret());
    await using _ = { [Symbol.asyncDispose]: () => manager.close() };
    const words = (address: string) => [
      "participant",
      "--id",
      "a",
      "--log",
      `${folder}/a.log`,
      "--coordinator",
      address,
      "--timeout",
      "3s",
      "--exec",
      "register; quit",
    ];
    const nobody = await runHere(words("127.0.0.1:1"));
    assert.equal(nobody.code, 1);
    assert.match(
      nobody.stderr,
      /: warning: No coordinator at 127\.0\.0\.1:1 \(connection refused: [^)]*\); trying again\n.*: register: No coordinator at 127\.0\.0\.1:1 \(connection refused: [^)]*\)\n$/,
    );
    const strange = await runHere(words(`127.0.0.1:${manager.address.port}`));
    assert.equal(strange.code, 1);
    assert.match(strange.stderr, /register: .*127\.0\.0\.1:\d+/);
  },
);

ioTest("a config file is equivalent to the options, and its errors are reported", async () => {
  await using group = await PersistentGroup.start();
  const path = `${group.folder}/a.conf`;
  for (const address of [group.place, group.place.replace(":", " \t")]) {
    const lines = ["# a", "", "a", group.logPath("a"), `  ${address}`, ""];
    await Deno.writeTextFile(path, `\uFEFF${lines.join("\r\n")}`);
    const { code, stderr } = await runHere(["participant", path, "--exec", "status; quit"]);
    assert.deepEqual([code, stderr], [0, ""]);
  }
  const wrong: readonly (readonly [content: string, complaint: string])[] = [
    ["", ":1: expected the participant's ID, found the end of the file"],
    ["a\n", ":2: expected the name of the log file, found the end of the file"],
    ["a\nx.log", ":3: expected the coordinator's HOST PORT, found the end of the file"],
    ["# c\na b\nx.log\nh 1\n", ":2: expected an ID of 1 to 64 characters"],
    ["a\nx.log\nh 0\n", ':3: "h:0" has no port from 1 to 65535 after the host'],
    ["a\nx.log\nlocalhost\n", ':3: "localhost" has no port: expected HOST:PORT'],
    ["a\nx.log\n127.0.0.1 5000 6\n", ":3: "],
    ["a\nx.log\n\nh\n1\nmore\n", ":6: expected the end of the file"],
  ];
  for (const [content, complaint] of wrong) {
    await Deno.writeTextFile(path, content);
    const ending = await runHere(["participant", path]);
    assertRefused(ending, 2, /^mpcomm participant: /);
    assert.ok(ending.stderr.startsWith(`mpcomm participant: ${path}${complaint}`), ending.stderr);
  }
  assertRefused(
    await runHere(["participant", `${group.folder}/none.conf`]),
    2,
    `mpcomm participant: ${group.folder}/none.conf: no such file or folder`,
  );
});

ioTest("a coordinator addressed by this machine's name counts as local", async () => {
  await using group = await PersistentGroup.start();
  const coordinator = group.place.replace("127.0.0.1", "0x7f000001"); // A name for this machine that works everywhere.
  const words = ["--id", "a", "--log", group.logPath("a"), "--coordinator", coordinator];
  const { code, stderr } = await runHere(["participant", ...words, "--exec", "join; quit"]);
  assert.deepEqual([code, stderr], [0, ""]);
});

ioTest("options that are missing or don't go together are refused", async () => {
  const id = ["--id", "a"];
  const all = [...id, "--log", "a.log", "--coordinator", "127.0.0.1:1"];
  const refusals: readonly (readonly [args: readonly string[], line: string])[] = [
    [[], "--id is missing (or a config file)"],
    [id, "--log is missing (or a config file)"],
    [all.slice(0, 4), "--coordinator is missing (or a config file)"],
    [["a.conf", "msend"], "msend: needs --stdin"],
    [["msend", "hello", ...all], `"hello": ${EXEC_HINT}`],
    [["join", ...all], `join: no such file or folder; ${EXEC_HINT}`],
    [[...all, "--stdin"], "--stdin: only works with msend, as in msend --stdin"],
    [["a.conf", "--exec", "x", "msend", "--stdin"], "--exec: can't be used with msend --stdin"],
  ];
  for (const [args, line] of refusals) {
    assertRefused(await runHere(["participant", ...args]), 2, `mpcomm participant: ${line}`);
  }
});
