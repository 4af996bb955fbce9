/** `--help` is short and leads with examples; `--help-all` is the full reference. */

import assert from "node:assert/strict";
import { COMMANDS } from "../../../main.ts";
import { formatCommandHelp, formatShortHelp } from "../../../src/app/cli/command_help.ts";
import { formatProgramHelp } from "../../../src/app/cli/program_help.ts";
import { EXIT_CODES } from "../../../src/cli/exit_codes.ts";
import { outputOptions } from "../../../src/cli/options.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";

const PLAIN = { width: 80, colors: false };

/** A little more than two screens of 24 rows. */
const MAX_ROWS = 55;

/** A screen of 24 rows, without the row of the shell's prompt. */
const MAX_OVERVIEW_ROWS = 23;

/** Counts the rows that a page takes in a terminal, which wraps long examples. */
function countRows(page: string): number {
  return page.split("\n")
    .reduce((rows, line) => rows + Math.max(1, Math.ceil(line.length / PLAIN.width)), 0);
}

for (const [name, { brief, load }] of Object.entries(COMMANDS)) {
  ioTest(`the help of ${name} fits two screens, and ends by naming --help-all`, async () => {
    const page = formatShortHelp(name, COMMANDS, (await load()).command, PLAIN);
    assert.ok(countRows(page) <= MAX_ROWS, `${countRows(page)} rows: declare a shortHelp`);
    assert.ok(page.endsWith(`\nFull reference: mpcomm ${name} --help-all`));
  });

  ioTest(`both help pages of ${name} lead with a summary and examples`, async () => {
    const { command } = await load();
    for (const format of [formatShortHelp, formatCommandHelp]) {
      const [summary, examples, usage] = format(name, COMMANDS, command, PLAIN).split("\n\n");
      assert.equal(summary, `${brief}.`);
      assert.match(examples!, new RegExp(`^Examples:\n  # .+\n  mpcomm ${name}`));
      assert.ok(usage!.startsWith(`Usage: mpcomm ${name}`));
    }
  });
}

ioTest("each way to ask for help prints the right page", async () => {
  const { command } = await COMMANDS["lab"]!.load();
  const shortPage = `${formatShortHelp("lab", COMMANDS, command, PLAIN)}\n`;
  const fullPage = `${formatCommandHelp("lab", COMMANDS, command, PLAIN)}\n`;
  assert.ok(!shortPage.includes("--ssh-config") && fullPage.includes("--ssh-config"));
  const pages = {
    "lab --help": shortPage,
    "lab -h": shortPage,
    "help lab": shortPage,
    "lab --help-all": fullPage,
    "lab --help --help-all": fullPage,
    "lab --peers x --help-all": fullPage,
    "help lab --help-all": fullPage,
    "lab --help-all --json": `${JSON.stringify({ event: "help", page: fullPage })}\n`,
  };
  for (const [line, page] of Object.entries(pages)) {
    const { code, stdout, stderr } = await runHere(line.split(" "));
    assert.deepEqual({ code, stdout, stderr }, { code: 0, stdout: page, stderr: "" }, line);
  }
});

Deno.test("the program's help fits one screen, with each assignment and each family", () => {
  const page = formatProgramHelp(COMMANDS, PLAIN);
  assert.ok(countRows(page) <= MAX_OVERVIEW_ROWS, `${countRows(page)} rows`);
  for (const line of page.split("\n")) assert.ok(line.length <= PLAIN.width, line);
  for (const [name, { purpose }] of Object.entries(COMMANDS)) {
    const [family, subcommand] = name.split(" ");
    if (purpose !== "assignments" && subcommand === undefined) continue;
    assert.equal(page.split(`\n  ${family} `).length - 1, 1, name);
  }
  assert.match(page, /mpcomm lab\b.*mpcomm playground\b/);
  assert.match(page, /mpcomm --help-all$/);
});

ioTest("a family's help lists all its subcommands", async () => {
  for (const name of Object.keys(COMMANDS).filter((name) => name.includes(" "))) {
    const { stdout } = await runHere([name.split(" ")[0], "--help"]);
    assert.ok(stdout.includes(`\n  ${name}  `), name);
  }
});

ioTest("the program's full help has the common options and the exit codes", async () => {
  const { code, stdout } = await runHere(["--help-all"]);
  assert.equal(code, 0);
  for (const option of outputOptions.leadingNames) assert.match(stdout, RegExp(` ${option}[, ]`));
  for (const [, meaning] of EXIT_CODES) assert.ok(stdout.includes(meaning), meaning);
});
