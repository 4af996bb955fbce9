import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import { COMMANDS } from "../../../main.ts";
import { formatTopicHelp } from "../../../src/app/cli/topic_help.ts";
import { TOPICS } from "../../../src/app/cli/topics.ts";
import { EXAMPLE_FILE_LINES } from "../../../src/app/cli/topics/topology.ts";
import { ORDERS } from "../../../src/base/process.ts";
import { parseTopology } from "../../../src/cli/topology_file.ts";
import { allOptions, assertCommandLine } from "../../app/cli/command_lines.ts";
import { ioTest } from "../../permissions.ts";
import { refuses, runHere } from "../run_here.ts";

const NAMES = Object.keys(TOPICS);
const PLAIN = { width: 80, colors: false };
/** Options that every command has. */
const OF_ALL = new Set(["--help", "--help-all", "--json", "--quiet", "--no-color"]);

async function pageOf(name: string, layout = PLAIN): Promise<string> {
  const { load, commands } = TOPICS[name]!;
  return formatTopicHelp(await load(), commands, layout);
}

/** What the help prints. */
async function printed(args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runHere(args);
  assert.deepEqual([code, stderr], [0, ""]);
  return stdout;
}

Deno.test("no name is both a topic and a command", () => {
  const commands = new Set(Object.keys(COMMANDS).map((name) => name.split(" ")[0]));
  assert.deepEqual(Object.keys(TOPICS).filter((name) => commands.has(name)), []);
});

Deno.test("topics refer only to existing commands", () => {
  for (const [name, { commands }] of Object.entries(TOPICS)) {
    assert.ok(commands.length > 0, name);
    for (const command of commands) assert.ok(Object.hasOwn(COMMANDS, command), command);
  }
});

for (const name of NAMES) {
  ioTest(`help ${name} prints the topic, whatever else is asked for`, async () => {
    const page = `${await pageOf(name)}\n`;
    const json = `${JSON.stringify({ event: "help", page })}\n`;
    for (
      const [options, stdout] of [[[], page], [["--json"], json], [["--quiet"], page]] as const
    ) {
      assert.equal(await printed(["help", name, ...options]), stdout);
    }
  });

  ioTest(`the topic ${name} keeps to the width`, async () => {
    const { blocks } = await TOPICS[name]!.load();
    const kept = blocks.flatMap((block) => block.type === "lines" ? block.lines : []);
    for (const width of [60, 80, 100]) {
      const lines = (await pageOf(name, { width, colors: false })).split("\n");
      for (const line of lines) {
        assert.ok(!line.endsWith(" "), line);
        if (/^ {2}(?:mpcomm |# )/.test(line) || kept.includes(line.slice(2))) continue;
        assert.ok(line.length <= width, `${width}: ${line}`);
      }
    }
  });

  ioTest(`the topic ${name} has styles only where they are wanted`, async () => {
    const styled = await pageOf(name, { width: 80, colors: true });
    assert.ok(styled.includes("\x1b[1m"));
    assert.equal(stripVTControlCharacters(styled), await pageOf(name));
  });

  ioTest(`every command line in the topic ${name} is valid`, async () => {
    const { blocks } = await TOPICS[name]!.load();
    const examples = blocks.flatMap((block) =>
      block.type === "examples" ? Object.keys(block.examples) : []
    );
    assert.ok(examples.length > 0);
    for (const args of examples) await assertCommandLine(`mpcomm ${args}`);
    const [, end = ""] = (await pageOf(name)).split("\nSee also: ");
    for (const line of end.split(/,\s+/)) await assertCommandLine(line);
  });

  ioTest(`every option that the topic ${name} names exists`, async () => {
    await assertOptions(name, (await pageOf(name)).replaceAll(/\s+/g, " "));
  });
}

/** A command, and options that follow it as those of its own. */
const WITH_OPTIONS = new RegExp(
  `\\b(${Object.keys(COMMANDS).toSorted().reverse().join("|")})` +
    "((?: --[a-z][a-z-]*(?:[ =][^ ,.;:-][^ ]*)?)+)",
  "g",
);

/**
 * Asserts that the options on a page belong to the topic's commands, and that an option after a
 * command belongs to that command.
 */
async function assertOptions(name: string, page: string): Promise<void> {
  const options = await allOptions(TOPICS[name]!.commands);
  for (const [option] of page.matchAll(/(?<![\w-])--[a-z][a-z-]*/g)) {
    assert.ok(options.has(option) || OF_ALL.has(option), option);
  }
  for (const [line, command = "", words = ""] of page.matchAll(WITH_OPTIONS)) {
    const own = await allOptions([command]);
    for (const option of words.match(/(?<= )--[a-z][a-z-]*/g) ?? []) {
      assert.ok(own.has(option) || OF_ALL.has(option), line);
    }
  }
}

ioTest("an unknown option would be noticed anywhere in a topic", async () => {
  const bugs = [
    ["td", "the same (--no-such)"],
    ["td", "It is --tds, or"],
    ["td", "lab --td 5"],
    ["td", "participant --td 5"],
    ["td", "--lease"],
    ["faults", "lab --lease 2s"],
    ["order", "lab --order none --td 5"],
  ] as const;
  for (const [name, text] of bugs) {
    await assert.rejects(() => assertOptions(name, text), { code: "ERR_ASSERTION" }, text);
  }
  await assertOptions("td", "coordinator --td 5 (--td, --store)");
});

ioTest("the faults of a simulation are knobs of that simulation", async () => {
  const simulations = ["order", "member", "persistent", "tokenring", "gossip"];
  const { blocks } = await TOPICS["faults"]!.load();
  const parts = blocks.flatMap((block) => block.type === "items" ? block.items : [])
    .flatMap(([, text]) => [...text.matchAll(/([a-z, ]+): ((?:--[a-z-]+(?:, )?)+)/g)]);
  let checked = 0;
  for (const [, who = "", knobs = ""] of parts) {
    const names = who === "all but path" ? simulations : who.trim().split(/, | and /);
    for (const simulation of names) {
      const options = await allOptions([`simulate ${simulation}`]);
      for (const knob of knobs.match(/--[a-z-]+/g) ?? []) {
        assert.ok(options.has(knob), `${simulation}: ${knob}`);
        checked++;
      }
    }
  }
  assert.ok(checked > 0);
});

ioTest("the topic order covers every order", async () => {
  const { blocks } = await TOPICS["order"]!.load();
  const lists = blocks.flatMap((block) => block.type === "items" ? [block.items] : []);
  const terms = (list: typeof lists[number] | undefined) => list?.map(([term]) => term);
  assert.deepEqual(terms(lists[0]), [...ORDERS]);
  assert.deepEqual(terms(lists[2]), [...ORDERS]);
});

Deno.test("the example file in the topic topology is valid", async () => {
  assert.deepEqual((await parseTopology(EXAMPLE_FILE_LINES.join("\n"), "topology.txt")).regions, [
    "home",
    "office",
    "cloud",
  ]);
});

ioTest("the topic security names the addresses that are taken by default", async () => {
  const page = await pageOf("security");
  const [, address] = /default: ([\d.]+:\d+)/.exec(await printed(["manager", "--help-all"]))!;
  assert.ok(page.includes(address), address);
});

ioTest("an unknown topic is refused on one line", async () => {
  const said: Readonly<Record<string, string>> = {
    "ordr": 'unknown command or topic "ordr" (did you mean "order"?)',
    "Order": 'unknown command or topic "Order" (did you mean "order"?)',
    "labb": 'unknown command or topic "labb" (did you mean "lab"?)',
    "nonsense": `unknown command or topic "nonsense" (see 'mpcomm help')`,
    "__proto__": `unknown command or topic "__proto__" (see 'mpcomm help')`,
  };
  for (const [word, line] of Object.entries(said)) {
    await refuses(["help", word], `mpcomm help: ${line}`);
  }
});

ioTest("a topic used as a command gets a hint", async () => {
  const line = `mpcomm: unknown command "topology": it is a help topic, see 'mpcomm help topology'`;
  await refuses(["topology"], line);
});

ioTest("help on a command is the command's own", async () => {
  for (const words of [["lab"], ["manager", "list"], ["help"], ["man"]]) {
    const page = await printed([...words, "--help"]);
    assert.equal(await printed(["help", ...words]), page);
    const json = `${JSON.stringify({ event: "help", page })}\n`;
    for (const asked of [["help", ...words, "--json"], [...words, "--help", "--json"]]) {
      assert.equal(await printed(asked), json);
    }
  }
});

ioTest("extra arguments after a help topic are rejected", async () => {
  const said: Readonly<Record<string, string>> = {
    "lab extra": 'unexpected argument "extra"',
    "lab --peers 3": 'unknown option "--peers"',
    "simulate ordr": 'unexpected argument "ordr" (did you mean "order"?)',
    "manager list extra": 'unexpected argument "extra"',
    "order extra": 'unexpected argument "extra"',
  };
  for (const [words, line] of Object.entries(said)) {
    await refuses(["help", ...words.split(" ")], `mpcomm help: ${line}`);
  }
});
