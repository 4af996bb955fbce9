/** Chats beside a test. */

import assert from "node:assert/strict";
import { Nodes } from "../../cli/nodes.ts";
import type { PrintedEvent, Program } from "../../cli/processes.ts";

/** A line as all members see it. */
export interface DeliveredLine {
  readonly sender: string;
  readonly seq: number;
  readonly text: string;
}

/** The members of a chat with a file of peers. */
export class Chats extends Nodes {
  protected readonly defaults = ["--json", "--quiet"];

  /** A chat of these; nobody is there yet. */
  static of(...names: string[]): Chats {
    const chats = new Chats(names);
    const addresses = names.map((name, i) => [name, chats.addresses[i]]);
    Deno.writeTextFileSync(chats.file, JSON.stringify(Object.fromEntries(addresses), null, 2));
    return chats;
  }

  words(name: string, ...more: string[]): string[] {
    return ["chat", "--peers", this.file, "--name", name, ...more];
  }

  async meet(members: readonly Program[]): Promise<void> {
    await Promise.all(members.map((member) => inViewOf(member, ...this.names)));
  }

  /** The file is all that they need. */
  protected joining(): string[] {
    return [];
  }
}

/** Resolves when a chat has begun at all for these members. */
export async function begun(...members: Program[]): Promise<void> {
  await Promise.all(members.map((member) => member.event("view")));
}

/** The lines that a member has delivered so far. */
export function linesOf(member: Program): DeliveredLine[] {
  return member.events("deliver").map(({ sender, seq, text }) =>
    ({ sender, seq, text }) as DeliveredLine
  );
}

/** Resolves when a member has delivered this text of that sender. */
export async function delivered(member: Program, sender: string, text: string) {
  await member.event("deliver", (event) => event.sender === sender && event.text === text);
}

/** Resolves when a member is in a view of exactly these members, in any order. */
export async function inViewOf(member: Program, ...names: string[]): Promise<PrintedEvent> {
  const wanted = names.toSorted().join();
  return await member.event("view", ({ members }) => {
    return (members as string[]).toSorted().join() === wanted;
  });
}

/** Asserts that each sender's lines are there, from the first on, without a gap. */
export function assertFifo(lines: readonly DeliveredLine[]): void {
  const counts = new Map<string, number>();
  for (const { sender, seq } of lines) {
    assert.equal(seq, (counts.get(sender) ?? 0) + 1, `a line of ${sender}`);
    counts.set(sender, seq);
  }
}
