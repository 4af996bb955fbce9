/** A program with one command for each way of exiting. */

import { setImmediate } from "node:timers";
import { runToExit } from "../../../src/app/cli/program.ts";
import type { Command, CommandTable } from "../../../src/cli/command.ts";
import { UsageError } from "../../../src/cli/exit_codes.ts";
import { command } from "../../../src/manager/cli/manager_command.ts";

const ENDS: Readonly<Record<string, Command["run"]>> = {
  violated: (_options, terminal) => {
    terminal.result("violated");
    return Promise.resolve(3);
  },
  usage: () => Promise.reject(new UsageError("peers.txt:3: No address")),
  failure: () => Promise.reject(new Deno.errors.AddrInUse("Port 5678 is in use\non this machine")),
  nameless: () => Promise.reject(new TypeError()),
  text: () => Promise.reject("Not even an error"),
  callback: () =>
    new Promise(() => {
      setImmediate(() => {
        throw new Error("Thrown in a callback");
      });
    }),
  rejection: () => {
    Promise.reject(new Error("Rejected where nobody waits"));
    return new Promise(() => {});
  },
};

export const TABLE: CommandTable = Object.fromEntries(
  Object.entries(ENDS).map(([name, run]) => [name, {
    purpose: "experiments" as const,
    brief: name,
    load: () => Promise.resolve({ command: { ...command, run } }),
  }]),
);

if (import.meta.main) await runToExit(TABLE, Deno.args);
