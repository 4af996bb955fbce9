import assert from "node:assert/strict";
import fc from "fast-check";
import { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { ParticipantOutput } from "../../../src/participant/cli/participant_output.ts";
import {
  ParticipantSession,
  type SessionHost,
  splitCommands,
} from "../../../src/participant/cli/participant_session.ts";
import { ANY_CHARACTER } from "../../any_character.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";

const UTF_8 = new TextDecoder("utf-8", { ignoreBOM: true });

const STATUS = {
  state: "offline",
  address: null,
  connected: false,
  logged: 0,
  queued: 0,
  coordinator: null,
};

/** A session whose participant records all calls, and refuses them unless `more` overrides that. */
function makeSession(more: Partial<SessionHost> = {}) {
  const did: unknown[][] = [];
  const note = (command: string) => (...calls: unknown[]) => {
    did.push([command, ...calls]);
    return Promise.resolve({ ok: false, reason: "noted" } as const);
  };
  const port = {
    state: "unregistered",
    queued: 0,
    join: note("join"),
    register: note("register"),
    reconnect: note("reconnect"),
    deregister: note("deregister"),
    disconnect: note("disconnect"),
    msend: (payload: Uint8Array) => note("msend")(UTF_8.decode(payload)),
    status: () => (did.push(["status"]), Promise.resolve(STATUS)),
    resume: () => Promise.resolve(false),
    rejoin: () => Promise.resolve(false),
    stopRetryingLog: () => {},
    ...more,
  } as unknown as SessionHost;
  const streams = new FakeStreams();
  const output = new ParticipantOutput(new Terminal({ command: "m", json: true, streams }), "a");
  return { session: new ParticipantSession(port, output), did, streams };
}

/** Returns the participant calls that a line causes. */
async function callsFor(line: string): Promise<unknown[][]> {
  const { session, did } = makeSession();
  await session.executeLine(line);
  return did;
}

/** Returns the error for a line that isn't a command and has no effect. */
async function refusalOf(line: string): Promise<string> {
  const { session, did, streams } = makeSession();
  await session.executeLine(line);
  const { event, command, reason } = streams.events[0]!;
  assert.deepEqual([event, did], ["error", []], line);
  return `${command}: ${reason}`;
}

Deno.test("commands may have surrounding spaces, and a port where one is allowed", async () => {
  for (const command of ["deregister", "disconnect", "status"]) {
    assert.deepEqual(await callsFor(`  ${command} `), [[command]]);
  }
  for (const command of ["join", "register", "reconnect"]) {
    assert.deepEqual(await callsFor(command), [[command, undefined]]);
    assert.deepEqual(await callsFor(`${command}  4001 `), [[command, 4001]]);
    assert.deepEqual(await callsFor(`${command} 0`), [[command, 0]]);
    for (const port of ["65536", "-1", "x", "1.5", "1 2"]) await refusalOf(`${command} ${port}`);
  }
  for (const line of ["", " ", "\t"]) assert.deepEqual(await callsFor(line), []);
  const { session, streams } = makeSession();
  await session.executeLine("  quit ");
  await session.quit;
  assert.deepEqual(streams.events, [{ event: "ok", command: "quit" }]);
});

Deno.test("everything after msend and one space is the message", async () => {
  assert.deepEqual(await callsFor("msend"), [["msend", ""]]);
  await fc.assert(fc.asyncProperty(fc.string({ unit: ANY_CHARACTER }), async (text) => {
    assert.deepEqual(await callsFor(`msend ${text}`), [["msend", text]]);
    assert.deepEqual(await callsFor(`  msend ${text}`), [["msend", text]]);
  }));
  for (const line of ["msend\thello", "msends"]) await refusalOf(line);
});

Deno.test("commands ignore case, and exit is quit", async () => {
  assert.deepEqual(await callsFor("Register 6001"), [["register", 6001]]);
  assert.deepEqual(await callsFor("MSEND Exit"), [["msend", "Exit"]]);
  const { session, streams } = makeSession();
  await session.executeLine("Exit");
  assert.deepEqual(streams.events, [{ event: "ok", command: "quit" }]);
});

Deno.test("a typed msend alone takes the next line as its message, unless that is empty", async () => {
  const { session, did } = makeSession();
  for (const line of ["msend", "quit", "msend ", "", "Msend", "msend", "status"]) {
    await session.executeTypedLine(line);
  }
  assert.deepEqual(did, [["msend", "quit"], ["msend", "msend"], ["status"]]);
});

Deno.test("an expiry is a warning only where nobody is typing", () => {
  const textOn = (...terminals) => {
    const streams = new FakeStreams(terminals);
    new ParticipantOutput(new Terminal({ command: "m", streams }), "a")
      .report({ type: "gap", gap: { type: "missed", first: 4, last: 4, isNewMember: false } });
    return streams.screen;
  };
  assert.match(textOn("stdin", "stdout"), /^Not delivered: message 4 expired /);
  assert.match(textOn(), /^m: warning: .* message 4: it has expired/);
});

Deno.test("an unknown command gets a suggestion", async () => {
  assert.match(await refusalOf("recconect 5"), /no command "recconect": did you mean reconnect\?/);
  assert.match(await refusalOf("hello all"), /"hello": to send it as text, type "msend hello all"/);
  assert.match(await refusalOf("say hello"), /did you mean msend\?$/);
  assert.equal(await refusalOf("msend\thello"), "msend: expected a space before the message");
  assert.equal(await refusalOf("quit now"), "quit: quit takes no arguments");
});

Deno.test("help describes each command", async () => {
  const { session, streams } = makeSession();
  await session.executeLine("help");
  assert.deepEqual(streams.events, [{ event: "ok", command: "help" }]);
  assert.match(streams.err, /^register \[PORT\] +\w[^]*^join \[PORT\] +\w[^]*^quit +\w/m);
  assert.doesNotMatch(streams.err, /undefined/);
});

Deno.test("a lost connection isn't blamed on the coordinator, and its recovery is reported once", () => {
  const streams = new FakeStreams();
  const output = new ParticipantOutput(new Terminal({ command: "mpcomm", streams }), "a");
  output.report({ type: "connected" });
  output.report({ type: "unconnected", reason: "reset" });
  output.report({ type: "unanswered", reason: "No coordinator at a:1 (refused)" });
  output.report({ type: "connected" });
  output.report({ type: "connected" });
  assert.deepEqual(streams.err.split("\n"), [
    "Connection lost (reset); waiting for a new one",
    "No coordinator at a:1 (refused); trying again",
    "Connected to the coordinator again",
    "",
  ]);
});

Deno.test("a program gets each message's exact bytes", async () => {
  const streams = new FakeStreams();
  const output = new ParticipantOutput(new Terminal({ command: "m", json: true, streams }), "a");
  const head = { seq: 1, sender: "b", at: 5 };
  for (const hex of ["efbbbf6869", "efbfbd", "68ff"]) {
    output.report({ type: "message", message: { ...head, payload: Uint8Array.fromHex(hex) } });
  }
  await Promise.resolve(); // Messages are printed in a microtask.
  assert.deepEqual(
    streams.events,
    [{ text: "\ufeffhi" }, { text: "\ufffd" }, { text: "h\ufffd", base64: "aP8=" }]
      .map((rest) => ({ event: "message", ...head, ...rest })),
  );
});

Deno.test("semicolons and line breaks separate commands unless they are escaped", () => {
  const cases: readonly (readonly [script: string, lines: readonly string[]])[] = [
    ["", []],
    [" ; ;; ", []],
    ["register; msend hello", ["register", " msend hello"]],
    ["register\nmsend a\r\nquit\n", ["register", "msend a", "quit"]],
    ["msend a ;quit", ["msend a ", "quit"]],
    ["msend a\\;b;quit", ["msend a;b", "quit"]],
    ["msend a\\\\;quit", ["msend a\\", "quit"]],
    ["msend \\n \\x \\", ["msend \\n \\x \\"]],
    ["msend \\\\\\;🙂", ["msend \\;🙂"]],
  ];
  for (const [script, lines] of cases) assert.deepEqual(splitCommands(script), lines, script);
});

Deno.test("any messages can be written in --exec", () => {
  const text = fc.string({ unit: ANY_CHARACTER }).filter((each) => !each.includes("\n"));
  fc.assert(fc.property(fc.array(text), (texts) => {
    const script = texts.map((each) => `msend ${each.replace(/[\\;]/g, "\\$&")}`).join(";");
    assert.deepEqual(splitCommands(script), texts.map((each) => `msend ${each}`));
  }));
});

Deno.test("a member rejoins if the coordinator marks it offline, but not if it is replaced", async () => {
  let joined = 0;
  const { session } = makeSession({
    join: () => Promise.resolve({ ok: true, seq: ++joined }),
    register: () => Promise.resolve({ ok: true, seq: 0 }),
  });
  const change = async (why: "left" | "replaced") => {
    session.handleEvent({ type: "changed", state: "offline", why });
    await session.executeLine("");
    return joined;
  };
  await session.executeLine("register");
  assert.equal(await change("left"), 0);
  await session.executeLine("join");
  assert.equal(await change("left"), 2);
  assert.equal(await change("replaced"), 2);
});

Deno.test("a member rejoins at the port that it was given", async () => {
  const ports: unknown[] = [];
  const { session } = makeSession({
    join: (port) => Promise.resolve({ ok: true, seq: ports.push(port) }),
  });
  await session.executeLine("join 5680");
  session.handleEvent({ type: "changed", state: "unregistered", why: null });
  await session.executeLine("");
  assert.deepEqual(ports, [5680, 5680]);
});

Deno.test("quit ends a command that waits for the coordinator", async () => {
  const waiting = Promise.withResolvers<{ ok: false; reason: string }>();
  const { session, streams } = makeSession({
    join: () => waiting.promise,
    resume: () => Promise.resolve(false),
    stopRetryingLog: () => {},
    cancel: () => waiting.resolve({ ok: false, reason: "given up" }),
  });
  const joining = session.executeLine("join");
  await Promise.resolve(); // By now it waits.
  await session.executeLine("quit");
  await joining;
  await session.quit;
  assert.deepEqual(streams.events.map(({ command }) => command), ["join", "quit"]);
});
