import assert from "node:assert/strict";
import { COMMANDS } from "../../../main.ts";
import { commandHint, simulationHint } from "../../../src/app/cli/command_hints.ts";
import { refuses } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";

ioTest("another name of a command is refused with the right one", async () => {
  const suggestions = {
    "gossiping": "gossip",
    "rumours --json": "gossip",
    "run gossip": "gossip",
    "ring ada": "tokenring",
    "Token_Ring": "tokenring",
    "mutual exclusion": "tokenring",
    "coord": "coordinator",
    "comparisonServer.py": "compare",
    "GroupMngr": "manager",
    "orders": "help order",
    "help orders": "order",
    "help token ring": "tokenring",
    "simulate ring": "tokenring",
    "simulate multicast": "order",
    "simulate lamport": "order --order lamport",
    "simulate coordinator": "persistent",
    "help simulate epidemic": "gossip",
  };
  for (const [line, suggestion] of Object.entries(suggestions)) {
    await refuses(line.split(" "), new RegExp(`\\(did you mean "${suggestion}"\\?\\)`));
  }
});

ioTest("a concept is refused with the commands that show it, also after help", async () => {
  const hints = {
    "multicast": /'mpcomm lab'.*'mpcomm peer'.*'mpcomm coordinator'/,
    "mulitcast": /'mpcomm lab'/,
    "lamport clocks": /'mpcomm lab --order lamport'/,
    "total-order": /'mpcomm help order'/,
    "persistent multicast": /: for persistent multicast, run 'mpcomm coordinator'/,
    "server": /'mpcomm manager'.*'mpcomm coordinator'/,
    "client": /'mpcomm peer'.*'mpcomm participant'/,
    "msend hello": /'mpcomm participant CONFIG'/,
  };
  for (const [line, hint] of Object.entries(hints)) {
    await refuses(line.split(" "), hint);
    await refuses(["help", ...line.split(" ")], hint);
  }
});

ioTest("a request for a trace is pointed to the commands that have one", async () => {
  for (const line of ["trace", "help trace", "compare --trace", "lab --trace"]) {
    await refuses(line.split(" "), /'mpcomm peer --trace'/);
  }
});

Deno.test("an unrelated word gets no hint", () => {
  for (const word of ["banana", "nonsense", "manhattan", "x", "", "constructor"]) {
    assert.equal(commandHint(word, COMMANDS, "mpcomm"), undefined, word);
  }
});

Deno.test("after simulate, an unrelated word gets the list of all simulations", () => {
  const names = Object.keys(COMMANDS).flatMap((name) => /^simulate (.+)/.exec(name)?.[1] ?? []);
  assert.equal(simulationHint("banana"), `: use ${names.join(", ")}`);
});
