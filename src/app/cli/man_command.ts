/** `mpcomm man`: the man page. */

import type { Command } from "../../cli/command.ts";
import { type OutputOptions, outputOptions } from "../../cli/options.ts";
import { COMMIT_DATE, VERSION } from "../../cli/version.ts";
import { renderManPage } from "./man_page.ts";

const parser = outputOptions;

export const command: Command<OutputOptions> = {
  usage: ["man [OPTIONS]"],
  description: [
    "Prints the source of the man page mpcomm(1), for man, mandoc and groff. It covers all " +
    "commands, options and topics.",
    "To read the page, pipe it into man -l - on Linux, or into mandoc -a elsewhere. To " +
    "install it, save it in a folder of man pages, for example as " +
    "~/.local/share/man/man1/mpcomm.1; then man mpcomm shows it.",
  ],
  parser,
  examples: {
    "man": "the source of the page; mpcomm man | man -l - shows it",
    "man --json": "the same in JSON",
  },
  async run(_options, terminal, table) {
    const page = await renderManPage(table, { version: VERSION, commitDate: COMMIT_DATE });
    terminal.event({ event: "man", page });
    if (!terminal.json) terminal.write(page);
    return 0;
  },
};
