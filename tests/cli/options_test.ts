import assert from "node:assert/strict";
import { merge, object } from "@optique/core/constructs";
import { getDocPage, suggest } from "@optique/core/parser";
import { defaulted, maybe, outputOptions, renamed, toggle } from "../../src/cli/options.ts";
import { parseOptions } from "../../src/cli/parse_options.ts";
import { anyText } from "../../src/cli/values/value_parser.ts";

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
