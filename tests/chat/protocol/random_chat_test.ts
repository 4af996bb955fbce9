/** Random chats whose processes are killed, paused, cut off and restarted. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { effort } from "../../effort.ts";
import { type Chatter, isView, VirtualChat } from "./virtual_chat.ts";

for (const kind of ["static", "open"] as const) {
  Deno.test(`whatever happens to its members, a chat converges again: ${kind}`, () => {
    for (let seed = 1; seed <= effort(6); seed++) runRandom(kind, seed);
  });
}

function runRandom(kind: "static" | "open", seed: number): void {
  const where = `seed ${seed}, ${kind}`;
  const random = new Random([seed, 3]);
  const network = new Random([seed, 5]);
  const names = ["a", "b", "c", "d", "e"].slice(0, 2 + random.below(4));
  const loss = random.chance(0.5) ? 0 : random.between(0, 0.2);
  const slowest = random.between(1, 100);
  let cutPort = 0;
  const chat = new VirtualChat({
    kind,
    seed,
    names: kind === "static" ? names : [],
    hasLivenessConnections: random.chance(0.7),
    networkModel: (from, to) => {
      if ((from === cutPort) !== (to === cutPort) || network.chance(loss)) return [];
      const copies = network.chance(0.1) ? 2 : 1;
      return Array.from({ length: copies }, () => network.between(0, slowest));
    },
  });
  const latest = new Map(names.map((name) => [name, chat.start(name)]));
  /** The lines sent while others were already in the chat. */
  const heard: { readonly speaker: Chatter; readonly line: string; readonly by: Chatter[] }[] = [];
  const isGone = ({ isDead, group }: Chatter) => isDead || group.hasLeft;
  for (let step = 0; step < 80; step++) {
    const name = names[random.below(names.length)]!;
    const chatter = latest.get(name)!;
    const act = random.float();
    if (isGone(chatter)) latest.set(name, chat.start(name));
    else if (chatter.isStopped) chatter.isStopped = false;
    else if (act < 0.05) chat.kill(chatter);
    else if (act < 0.1) chatter.isStopped = true;
    else if (act < 0.15) chatter.group.leave();
    else if (act < 0.2) cutPort = cutPort === 0 ? chatter.self.port : 0;
    else if (trySaying(chatter, `${step}`)) {
      const by = [...latest.values()].filter(({ members }) => members.length > 0);
      heard.push({ speaker: chatter, line: chatter.said.at(-1)!, by });
    }
    chat.run(random.chance(0.1) ? random.between(0, 5000) : random.between(0, 300));
  }
  cutPort = 0;
  for (const chatter of latest.values()) chatter.isStopped = false;
  chat.run(10_000); // The leaving members have left.
  for (const [name, chatter] of latest) if (isGone(chatter)) latest.set(name, chat.start(name));
  const here = [...latest.values()];
  const areTogether = () => isView(here, ...names) && here.every(({ group }) => !group.isWaiting);
  for (const chatter of here) if (!chat.runUntil(areTogether, 15_000)) chat.giveUp(chatter);
  assert.ok(chat.runUntil(areTogether, 15_000), `${where}: they are together`);
  for (const chatter of here) chatter.say("the end");
  const hasAll = ({ lines }: Chatter) => here.every(({ said }) => lines.includes(said.at(-1)!));
  assert.ok(chat.runUntil(() => here.every(hasAll), 20_000), `${where}: the last lines arrive`);
  for (const { name, lines, said, malformed } of here) {
    assert.equal(malformed, 0, where);
    assert.deepEqual(endsOf(lines), endsOf(here[0]!.lines), where);
    const own = lines.filter((line) => said.includes(line) && line.startsWith(`${name}:`));
    assert.deepEqual(own, said, `${where}: all that ${name} has said, once each`);
  }
  for (const { speaker, line, by } of heard) {
    if (!here.includes(speaker)) continue;
    for (const { name, lines } of by.filter((each) => here.includes(each))) {
      assert.ok(lines.includes(line), `${where}: ${name} has seen ${line}`);
    }
  }
  checkOrder(here, where);
}

/** The last lines. Others may come between them that some have seen before. */
function endsOf(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => line.endsWith(":the end"));
}

/** Returns false for a leaving member, which refuses to send. */
function trySaying(chatter: Chatter, text: string): boolean {
  try {
    chatter.say(text);
    return true;
  } catch {
    return false;
  }
}

/** Asserts that lines which two have delivered came in the same sequence. */
function checkOrder(chatters: readonly Chatter[], where: string): void {
  for (const one of chatters) {
    for (const other of chatters) {
      const common = (lines: readonly string[], of: readonly string[]) =>
        lines.filter((line) => of.includes(line));
      assert.deepEqual(common(one.lines, other.lines), common(other.lines, one.lines), where);
    }
  }
}
