import assert from "node:assert/strict";
import { merge, object } from "@optique/core/constructs";
import { getDocPage, suggest } from "@optique/core/parser";
import { COMMANDS } from "../../main.ts";
import {
  defaulted,
  maybe,
  outputOptions,
  renamed,
  restArguments,
  toggle,
} from "../../src/cli/options.ts";
import { parseOptions } from "../../src/cli/parse_options.ts";
import { name } from "../../src/cli/values/keywords.ts";
import { anyText } from "../../src/cli/values/value_parser.ts";
import { ioTest } from "../permissions.ts";

const parser = merge(
  object({
    timeout: defaulted(renamed("--timeout", "--patience"), anyText("TIME"), "1s", "A timeout"),
    label: maybe("--label", anyText("TEXT"), "A label"),
    verbose: toggle(renamed("--verbose", "--chatty"), "A flag"),
  }),
  outputOptions,
);

function parse(...args: string[]) {
  const run = () => Promise.resolve(0);
  return parseOptions({ usage: [], description: [], examples: {}, parser, run }, args);
}

Deno.test("a renamed option is accepted under both names", () => {
  assert.equal(parse().timeout, "1s");
  assert.equal(parse("--timeout", "2s").timeout, "2s");
  assert.equal(parse("--patience", "2s").timeout, "2s");
  assert.equal(parse("--json", "--patience=2s").timeout, "2s");
  assert.equal(parse("--chatty").verbose, true);
  assert.throws(() => parse("--timeout=1s", "--patience=2s"), /--timeout cannot be used multiple/);
});

Deno.test("an error calls an option by the name that the user typed", () => {
  assert.throws(() => parse("--chatty=--verbose"), {
    message: '--chatty takes no value, got "--verbose"',
  });
  assert.throws(() => parse("--verbose=x"), /--verbose takes no value/);
});

Deno.test("an alias is left alone where it is another option's value", () => {
  assert.equal(parse("--label", "--patience").label, "--patience");
});

Deno.test("help, completions and suggestions show only the standard name", () => {
  for (const shown of [getDocPage(parser), suggest(parser, ["--"])]) {
    assert.match(JSON.stringify(shown), /--timeout/);
    assert.doesNotMatch(JSON.stringify(shown), /--patience|--chatty/);
  }
  assert.throws(() => parse("--timeot"), /did you mean "--timeout"/);
  assert.throws(() => parse("--patienc"), { message: 'unknown option "--patienc"' });
});

Deno.test("the remaining arguments may surround options and --, and each one is checked", () => {
  const command = {
    usage: [],
    description: [],
    examples: {},
    parser: merge(object({ names: restArguments(name(), {}) }), parser),
    run: () => Promise.resolve(0),
  };
  const namesIn = (line: string) => parseOptions(command, line.split(" ")).names.join(" ");
  assert.equal(namesIn("--json --"), "");
  assert.equal(namesIn("a b --label x c -- d e"), "a b c d e");
  assert.throws(() => namesIn("a -- b --json"), /NAME: .*"--json"/);
  assert.equal(namesIn("--label -- a b --json"), "a b");
  assert.throws(() => namesIn("-- a b c? d?"), /NAME: .*"c\?"/);
});

ioTest("the parser takes no more steps for many words after -- than for a few", async () => {
  const starts = {
    "tokenring": ["a", "lock"],
    "test": ["echo"],
    "test sockets": [],
    "judge": [],
    "member remove": ["--machines", "machines.txt"],
    "completion": ["bash", "next"],
  };
  for (const [commandName, start] of Object.entries(starts)) {
    const { command } = await COMMANDS[commandName]!.load();
    const countSteps = (length: number) => {
      let steps = 0;
      /** Each step of the parser slices the remaining words. */
      class Words extends Array<string> {
        override slice(start?: number, end?: number) {
          steps++;
          return super.slice(start, end);
        }
      }
      const parser: typeof command.parser = {
        ...command.parser,
        parse: (context) =>
          command.parser.parse({ ...context, buffer: Words.from(context.buffer) }),
      };
      const words = Array.from({ length }, (_, i) => `w${i}`);
      const options = parseOptions({ ...command, parser }, [...start, "--", ...words]);
      assert.ok(JSON.stringify(options).includes(JSON.stringify(words).slice(1)), commandName);
      return steps;
    };
    assert.equal(countSteps(100), countSteps(3), commandName);
    if (commandName === "tokenring") assert.equal(countSteps(150_000), countSteps(3));
  }
});
