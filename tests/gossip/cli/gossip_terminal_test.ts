/** A node of a gossip network on a real terminal. */

import assert from "node:assert/strict";
import { ask } from "../../cli/nodes.ts";
import { ON_TERMINAL, Onlooker, PORTS } from "../../cli/on_terminal.ts";
import { RunningProcess } from "../../cli/processes.ts";
import { testWith } from "../../requirements.ts";
import { Gossips, hears } from "./gossips.ts";

/** Wide enough that no error message wraps, however long the file's name is. */
const person = new Onlooker(PORTS, 400);

testWith("a pseudo-terminal")(
  "on a terminal a node asks for its name, the number of peers, and each peer's name",
  async () => {
    await using network = Gossips.of("a", "b", "c");
    const b = network.start("b");
    await b.event("listening");
    const words = ["gossip", "--machines", network.file, "--no-color"];
    await using a = RunningProcess.start(words, ON_TERMINAL);
    let screen = "";
    const answer = async (question: string, typed: string, complaint?: string) => {
      await person.sees(a, `${screen}${question}`);
      await a.type(`${typed}\r`);
      screen += `${question} ${typed}\n`;
      if (complaint !== undefined) screen += `mpcomm gossip: ${complaint}\n`;
    };
    await answer("Your name (a, b or c)?", "z", 'No machine "z": choose a, b or c');
    await answer("Your name (a, b or c)?", "a");
    screen += "Rumors go only to neighbors: the nodes that you add, and those that add you.\n";
    const count = "How many nodes to add (or their names, or all)? [0]";
    await answer(count, "3", 'expected a whole number from 0 to 2, got "3"');
    await answer(count, "b, z", 'No machine "z": choose b or c');
    await answer(count, "2");
    await answer("Name of node 1?", "a", "a is this node");
    await answer("Name of node 1?", "b");
    await answer("Name of node 2?", "b", "b has already been added");
    await answer("Name of node 2?", "d", 'No machine "d": choose b or c');
    await answer("Name of node 2?", "c");
    screen += "a at PORT: looking for b and c; type 'say TEXT' to spread a rumor\nb is up\n";
    screen += "b is a neighbor\n";
    await person.sees(a, `${screen}a>`);

    await a.type("say hel");
    await person.sees(a, `${screen}a> say hel`);
    await ask(b, "say good morning");
    screen += "b: good morning (hops 1)\n";
    await person.sees(a, `${screen}a> say hel`);
    await a.type("lo\r");
    await hears(b, "hello");
    screen += "a> say hello\na: hello (hops 0)\n";
    await person.sees(a, `${screen}a>`);
    await a.type("\x04");
    const { code, stdout } = await a.end();
    assert.equal(code, 0);
    assert.match(person.screenOf(stdout), /\nok: goodbye\na has left, and knew 2 rumors$/);
    await b.event("peer", ({ name, state }) => name === "a" && state === "down");
  },
);
