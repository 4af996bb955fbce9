/**
 * Members of a chat are stopped and go on while all of them talk, as laptops that are closed and opened.
 */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { pause } from "../../../src/os/pause.ts";
import { effort } from "../../effort.ts";
import { ioTest } from "../../permissions.ts";
import { assertFifo, Chats, delivered, linesOf } from "./chats.ts";

/** Few by default. */
const ROUNDS = effort(1) > 1 ? 200 : 3;

/** One stop in so many is long enough for the others to miss the member. */
const LONG_EVERY = 20;

/** How far a member may fall behind. One that rejoins gets only the last 1000 lines. */
const MAX_BACKLOG_LINES = 900;

ioTest(`${ROUNDS} pauses under load: all members have all lines in one order`, async () => {
  const names = ["alice", "bob", "carol"];
  await using chats = Chats.of(...names);
  const members = await chats.startProcesses();
  const random = new Random(crypto.getRandomValues(new Uint32Array(1))[0]!);
  let isOver = false;
  let total = 0;
  const backlog = () => total - Math.min(...members.map((one) => one.events("deliver").length));
  const talks = members.map(async (member) => {
    let said = 0;
    while (!isOver) {
      const length = Math.min(1 + random.below(10), MAX_BACKLOG_LINES - backlog());
      const lines = Array.from({ length }, () => `line ${++said}\n`);
      total += length;
      await member.type(lines.join(""));
      await pause(random.below(100));
    }
    await member.type("that is all\n");
    return said + 1;
  });
  for (let round = 1; round <= ROUNDS; round++) {
    const stopped = members.filter(() => random.below(2) === 0);
    for (const member of stopped) member.kill("SIGSTOP");
    await pause(round % LONG_EVERY === 0 ? 6000 : random.below(500));
    for (const member of stopped) member.kill("SIGCONT");
    await pause(random.below(200));
  }
  isOver = true;
  const said = await Promise.all(talks);
  for (const member of members) {
    for (const name of names) await delivered(member, name, "that is all");
  }
  const [transcript, ...others] = members.map(linesOf);
  for (const other of others) assert.deepEqual(other, transcript);
  assertFifo(transcript!);
  const counts = names.map((name) => transcript!.filter(({ sender }) => sender === name).length);
  assert.deepEqual(counts, said);
});
