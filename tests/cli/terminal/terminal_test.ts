import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import { Terminal, type TerminalOptions } from "../../../src/cli/terminal/terminal.ts";
import { displayWidth } from "../../../src/text/display_width.ts";
import { FakeStreams } from "../fake_streams.ts";

const ALL = ["stdin", "stdout", "stderr"] as const;

/** A terminal without colors on such streams, which keep what it prints. */
function terminalOn(
  terminals: readonly ("stdin" | "stdout" | "stderr")[],
  { input = [], ...options }: Partial<TerminalOptions> & { readonly input?: string[] } = {},
) {
  const streams = new FakeStreams(terminals, input);
  return { streams, terminal: new Terminal({ command: "m", color: false, streams, ...options }) };
}

const EVENT = '{"event":"ready","port":1}\n';
const COMPLAINTS = "m: warning: careful\nm: broken\n";

for (
  const [what, options, out, err] of [
    [
      "without options text for people is on stdout",
      {},
      "said\nresult\n",
      `noticed\n${COMPLAINTS}`,
    ],
    [
      "with --json stdout has only JSON",
      { json: true },
      EVENT,
      `said\nnoticed\nresult\n${COMPLAINTS}`,
    ],
    ["with --quiet results are left", { quiet: true }, "result\n", COMPLAINTS],
    ["with both only events are left", { json: true, quiet: true }, EVENT, COMPLAINTS],
  ] as const
) {
  Deno.test(`${what}, and errors go to stderr`, () => {
    const { streams, terminal } = terminalOn([], options);
    terminal.event({ event: "ready", port: 1 });
    terminal.print("said");
    terminal.notice("noticed");
    terminal.result("result");
    terminal.warn("careful");
    terminal.error("broken");
    assert.deepEqual([streams.out, streams.err], [out, err]);
  });
}

const LONG = "a sentence 日本語 ".repeat(9).trimEnd();

Deno.test("a terminal gets sentences wrapped by display width, in which colors don't count", () => {
  for (const method of ["print", "notice", "result", "request", "warn", "error", "ask"] as const) {
    const [plain, colored] = [false, true].map((color) => {
      const { streams, terminal } = terminalOn(ALL, { command: "mpcomm peer", color });
      terminal[method](LONG);
      return streams.screen.trimEnd();
    });
    const rows = plain.split("\n");
    assert.ok(rows.join(" ").endsWith(LONG), method);
    for (const row of rows) assert.ok(displayWidth(row) <= 80, row);
    for (const row of rows.slice(0, -1)) assert.ok(displayWidth(row) > 70, row);
    assert.equal(stripVTControlCharacters(colored), plain, method);
  }
});

Deno.test("pipes, --json and users' own text aren't wrapped", () => {
  const piped = terminalOn(["stderr"]);
  piped.terminal.print(LONG);
  piped.terminal.notice(LONG);
  assert.equal(piped.streams.out, `${LONG}\n`);
  assert.notEqual(piped.streams.err, `${LONG}\n`);
  for (const method of ["print", "notice", "result"] as const) {
    for (const json of [false, true]) {
      const { streams, terminal } = terminalOn(ALL, { json });
      terminal[method](LONG, { isVerbatim: !json });
      assert.equal(streams.screen, `${LONG}\n`);
    }
  }
});

/** What a log collector gets, without the times. */
function recordsIn({ err }: FakeStreams): unknown[] {
  return err.trimEnd().split("\n").map((line) => {
    const { time, command, ...record } = JSON.parse(line);
    assert.match(time, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
    assert.equal(command, "m");
    return record;
  });
}

Deno.test("with JSON logs, stderr has a record for each message, and stdout is unchanged", () => {
  for (const json of [false, true]) {
    const { streams, terminal } = terminalOn(ALL, { logFormat: "json", json, color: true });
    terminal.event({ event: "ready", port: 1 });
    terminal.progress("1 of 2");
    terminal.notice("noticed");
    terminal.warn("careful\nhere");
    terminal.error("broken");
    const logged = [
      { level: "info", message: "noticed" },
      { level: "warn", message: "careful here" },
      { level: "error", message: "broken" },
    ];
    assert.deepEqual(recordsIn(streams), logged);
    assert.equal(streams.out, json ? EVENT : "");
    terminal.print(`a ${terminal.bold("table")}\nof two lines`);
    if (json) {
      const table = { level: "info", message: "a table\nof two lines" };
      assert.deepEqual(recordsIn(streams), [...logged, table]);
    } else assert.equal(streams.out, "a \x1b[1mtable\x1b[22m\nof two lines\n");
  }
});

Deno.test("questions are records too, if text goes to stderr", async () => {
  const { streams, terminal } = terminalOn([], { logFormat: "json", json: true, input: ["5\n"] });
  assert.equal(await terminal.ask("How many?"), "5");
  assert.deepEqual(recordsIn(streams), [{ level: "info", message: "How many?" }]);
});

Deno.test("an error is one line, whatever is in it", () => {
  const { streams, terminal } = terminalOn([]);
  terminal.error("a\nb\r\n\x1b[2Jc\u2028d");
  assert.equal(streams.err, "m: a b [2Jc d\n");
});

Deno.test("colors are for terminals, unless they aren't wanted", () => {
  const styled = (terminals: readonly ("stdout" | "stderr")[], color: boolean, json = false) =>
    new Terminal({ command: "m", color, json, streams: new FakeStreams(terminals) }).green("ok");
  assert.equal(styled(["stdout"], true), "\x1b[32mok\x1b[39m");
  assert.equal(styled(["stdout"], false), "ok");
  assert.equal(styled(["stderr"], true), "ok");
  assert.equal(styled(["stderr"], true, true), "\x1b[32mok\x1b[39m");

  const streams = new FakeStreams(["stderr"]);
  new Terminal({ command: "mpcomm", streams }).error("broken");
  assert.equal(streams.err, "\x1b[31mmpcomm:\x1b[39m broken\n");
});

Deno.test("progress is one line of a terminal, gone before anything else is printed", () => {
  const { streams, terminal } = terminalOn(ALL);
  terminal.progress("1 of 3\nprocesses");
  terminal.progress("2 of 3");
  terminal.progress("2 of 3");
  terminal.print("all there");
  terminal.progress("x".repeat(100));
  terminal.progress("");
  terminal.progress("");
  terminal.progress("2 of 3");
  assert.equal(
    streams.screen,
    "1 of 3 processes\r\x1b[K2 of 3\r\x1b[Kall there\n" + `${"x".repeat(78)}…\r\x1b[K2 of 3`,
  );
  assert.equal(streams.out, "all there\n");
});

Deno.test("progress is shown again after other output", () => {
  const { streams, terminal } = terminalOn(ALL);
  terminal.progress("2 of 3");
  terminal.print("by the way");
  terminal.progress("2 of 3");
  assert.equal(streams.screen, "2 of 3\r\x1b[Kby the way\n2 of 3");
});

Deno.test("a request to the user appears only on a terminal, even with --quiet and --json", () => {
  const requested = (terminals: readonly ("stdout" | "stderr")[]) => {
    const { streams, terminal } = terminalOn(terminals, { quiet: true, json: true });
    terminal.request("Press Ctrl-C");
    return [streams.out, streams.err];
  };
  assert.deepEqual(requested(["stderr"]), ["", "Press Ctrl-C\n"]);
  assert.deepEqual(requested(["stdout"]), ["", ""]);
});

Deno.test("there is no progress without a terminal, or with --quiet", () => {
  for (
    const { streams, terminal } of [
      terminalOn(["stdin", "stdout"]),
      terminalOn(ALL, { quiet: true }),
    ]
  ) {
    terminal.progress("1 of 3");
    assert.equal(streams.screen, "");
  }
});

Deno.test("a footer stays below all that is printed", () => {
  const { streams, terminal } = terminalOn(ALL);
  let typed = "a";
  terminal.setFooter({ erase: () => "<", draw: () => typed });
  terminal.print("said");
  typed = "ab";
  terminal.refreshFooter();
  terminal.warn("careful");
  terminal.setFooter(null);
  terminal.print("alone");
  assert.equal(streams.screen, "a<said\na<ab<m: warning: careful\nab<alone\n");
});

Deno.test("a footer isn't written to a file", () => {
  const { streams, terminal } = terminalOn(["stdin", "stdout"]);
  terminal.setFooter({ erase: () => "<", draw: () => ">" });
  terminal.warn("careful");
  assert.equal(streams.err, "m: warning: careful\n");
  assert.equal(streams.out, ">");
});

Deno.test("lines and answers come from the same input, and none is lost", async () => {
  const { terminal } = terminalOn([], { input: ["yes\nfirst\nsec", "ond"] });
  assert.ok(!terminal.isStdinTerminal && !terminal.interactive);
  assert.equal(await terminal.ask("Sure?"), "yes");
  assert.equal(await terminal.nextLine(), "first");
  assert.equal(await terminal.nextLine(), "second");
  assert.equal(await terminal.nextLine(), null);
});

Deno.test("interactive means that stdin and stdout are terminals, without --json", () => {
  const interactive = (terminals: readonly ("stdin" | "stdout" | "stderr")[], json = false) =>
    terminalOn(terminals, { json }).terminal.interactive;
  assert.ok(interactive(["stdin", "stdout"]));
  assert.ok(!interactive(["stdin", "stderr"]));
  assert.ok(!interactive(["stdout", "stderr"]));
  assert.ok(!interactive(ALL, true));
});

Deno.test("what a script answers is shown after the question, and null is the end", async () => {
  const { streams, terminal } = terminalOn([], { input: ["50\n", "0"] });
  assert.equal(await terminal.ask("How many?"), "50");
  terminal.print("Run.");
  assert.equal(await terminal.ask("How many?"), "0");
  assert.equal(await terminal.ask("How many?"), null);
  assert.equal(streams.out, "How many? 50\nRun.\nHow many? 0\nHow many? \n");
});

Deno.test("a typed answer isn't echoed again", async () => {
  const { streams, terminal } = terminalOn(ALL, { input: ["50\n"] });
  assert.equal(await terminal.ask("How many?"), "50");
  assert.equal(streams.out, "How many? ");
});

Deno.test("questions don't disturb JSON, and with --quiet only people see them", async () => {
  for (
    const [terminals, options, out, err] of [
      [[], { json: true }, "", "Q? 1\n"],
      [[], { quiet: true }, "", ""],
      [["stdin"], { quiet: true }, "Q? ", ""],
    ] as const
  ) {
    const { streams, terminal } = terminalOn(terminals, { input: ["1\n"], ...options });
    assert.equal(await terminal.ask("Q?"), "1");
    assert.deepEqual([streams.out, streams.err], [out, err]);
  }
});

Deno.test("once stdout loses its reader, further output is dropped and the command is notified", () => {
  const streams = new FakeStreams();
  let writes = 0;
  streams.stdout.writeSync = () => {
    writes++;
    throw new Deno.errors.BrokenPipe("Broken pipe");
  };
  const terminal = new Terminal({ command: "mpcomm", streams });
  assert.ok(!terminal.closed.aborted);
  terminal.print("lost");
  assert.ok(terminal.closed.aborted);
  terminal.print("lost");
  assert.equal(writes, 1);
  terminal.error("still to be seen");
  assert.equal(streams.err, "mpcomm: still to be seen\n");
});
