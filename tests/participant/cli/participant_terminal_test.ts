/** A participant on a real terminal. */

import assert from "node:assert/strict";
import { ON_TERMINAL, Onlooker, PORTS } from "../../cli/on_terminal.ts";
import { RunningProcess } from "../../cli/processes.ts";
import { got, PersistentGroup } from "../../persistent/cli/persistent_group.ts";
import { testWith } from "../../requirements.ts";

const person = new Onlooker(PORTS);

testWith("a pseudo-terminal")(
  "on a terminal, responses appear below the commands, and messages above the input line",
  async () => {
    await using group = await PersistentGroup.start();
    await using a = RunningProcess.start(group.words("a", "--no-color"), ON_TERMINAL);
    let screen = "Not registered: type `register PORT` or `join`\n";
    await person.sees(a, `${screen}a>`);
    await a.type("register\r");
    screen += "a> register\nok: registered, listening at PORT; type `msend MESSAGE` to multicast\n";
    await person.sees(a, `${screen}a>`);
    await a.type("msend hel");
    await person.sees(a, `${screen}a> msend hel`);
    const b = group.start("b", "--exec", "register; msend hi");
    await got(b, "hi");
    screen += "1 b: hi\n";
    await person.sees(a, `${screen}a> msend hel`);
    await a.type("lo\r");
    // The response and the message race, so either may come first.
    await a.output(/ok: message 2 is stored/);
    await a.output(/2 a: hello/);
    await a.type("disconnect\r");
    await a.output(/gets the messages of the last \d+ s/);
    await a.type("reconnect\r");
    await a.output(/reconnected/);
    await a.type("msend\r");
    await a.output(/Type the message/);
    await a.type("\x04"); // Quits, and isn't taken for the message.
    const { code, stdout } = await a.end();
    assert.equal(code, 0);
    assert.match(person.screenOf(stdout), /\na> msend hello\n[^]*\nok: goodbye$/);
    assert.equal((await group.status()).members.find(({ id }) => id === "a")?.state, "offline");
  },
);
