/** A chat on a real terminal. */

import assert from "node:assert/strict";
import { ON_TERMINAL, Onlooker, TIMES } from "../../cli/on_terminal.ts";
import { testWith } from "../../requirements.ts";
import { Chats, delivered, inViewOf } from "./chats.ts";

const person = new Onlooker(TIMES);

/** What is said where the others take their time for a goodbye. */
const LATE = "\nHH:MM:SS * The others haven't answered yet; press Ctrl-C to quit immediately";

testWith("a pseudo-terminal")(
  "on a terminal, incoming lines don't disturb the line being typed",
  async () => {
    await import("../../../src/chat/cli/run_chat.ts"); // bob must start before alice gets hints.
    await using chats = Chats.of("alice", "bob");
    const alice = chats.runProcess(chats.words("alice", "--no-color"), ON_TERMINAL);
    const begin = `HH:MM:SS * alice is listening on ${
      chats.addresses[0]
    } (UDP)\nHH:MM:SS * Waiting for bob\n`;
    await person.sees(alice, `${begin}alice>`);
    await alice.type("good mor");
    await person.sees(alice, `${begin}alice> good mor`);
    const bob = chats.start("bob");
    const together = `${begin}HH:MM:SS * You are in the chat with bob; /help lists the commands\n`;
    await person.sees(alice, `${together}alice> good mor`);
    await bob.type("hello\n");
    await person.sees(alice, `${together}HH:MM:SS bob: hello\nalice> good mor`);
    await alice.type("ning\r");
    await delivered(bob, "alice", "good morning");
    const said = `${together}HH:MM:SS bob: hello\nHH:MM:SS alice: good morning\n`;
    await person.sees(alice, `${said}alice>`);
    await alice.type("\x1b[A\x7f\x7f\x7f");
    await person.sees(alice, `${said}alice> good morn`);
    await alice.type("\x03");
    assert.equal((await alice.end()).code, 130);
    await alice.prints((output) =>
      person.screenOf(output).replace(LATE, "") === `${said}HH:MM:SS * Leaving the chat`
    );
    await inViewOf(bob, "bob");
  },
);

testWith("a pseudo-terminal")("on a terminal Ctrl-D is a goodbye, also with --json", async () => {
  await using chats = Chats.of("alice");
  const typing = chats.runProcess(chats.words("alice"), ON_TERMINAL);
  await typing.output(/alice> /);
  await typing.type("\x04");
  assert.equal((await typing.end()).code, 0);
  const json = chats.runProcess(chats.words("alice", "--json"), ON_TERMINAL);
  await json.event("view");
  await json.type("/who\r");
  await json.event("who");
  await json.type("\x04");
  assert.equal((await json.end()).code, 0);
});

testWith("a pseudo-terminal")(
  "closing the terminal leaves gracefully, and the others continue",
  async () => {
    await using chats = Chats.of("alice", "bob");
    const alice = chats.runProcess(chats.words("alice"), ON_TERMINAL);
    const bob = chats.start("bob");
    await alice.output(/You are in the chat with bob/);
    await alice.type("half a line");
    await alice.output(/half a line/);
    alice.kill("SIGKILL"); // This is script, which holds the other end of the terminal.
    await inViewOf(bob, "bob");
    await bob.type("still here\n");
    await delivered(bob, "bob", "still here");
  },
);
