/** What a chat says of lines that nobody else has seen. */

import assert from "node:assert/strict";
import type { PrintedEvent } from "../../cli/processes.ts";
import { testWith } from "../../requirements.ts";
import { begun, Chats, delivered } from "./chats.ts";

testWith("POSIX signals")(
  "quitting while cut off reports the lost lines, to a user and to a script",
  async () => {
    await using chats = Chats.of("alice", "bob");
    const alice = chats.start("alice");
    const bob = chats.startProcess("bob");
    await begun(alice, bob);
    await alice.type("seen\n");
    await delivered(alice, "alice", "seen");
    bob.kill("SIGSTOP");
    await alice.type("one\n");
    await alice.event("blocked", (event: PrintedEvent) => (event.for as string[]).includes("bob"));
    await alice.type("two\n/quit\n");
    const { code, events, stderr } = await alice.end();
    assert.deepEqual(events.at(-1), { event: "undelivered", lines: 2 });
    assert.match(stderr, /warning: your last 2 lines were not delivered to any other member\n$/);
    assert.equal(code, 1);
  },
);
