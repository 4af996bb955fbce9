/** Chats in virtual time. */

import assert from "node:assert/strict";
import { ChatGroup } from "../../../src/chat/protocol/chat_group.ts";
import type { ChatGroupEvent } from "../../../src/chat/protocol/chat_messages.ts";
import { chatCodec } from "../../../src/chat/wire/chat_messages.ts";
import type { Member } from "../../../src/multicast/protocol/views/view.ts";
import {
  type VirtualNamedGroupOptions,
  VirtualNamedGroupWorld,
  VirtualProcess,
} from "../../multicast/protocol/discovery/virtual_named_group.ts";

export { LIST_ID } from "../../multicast/protocol/discovery/virtual_named_group.ts";

/** One process, from its start to its end. */
export class Chatter extends VirtualProcess<ChatGroup> {
  readonly events: ChatGroupEvent[] = [];
  /** Its deliveries, as `name:seq:text`. */
  readonly lines: string[] = [];
  /** The lines that it has sent, in the form of deliveries. */
  readonly said: string[] = [];

  constructor(chat: VirtualChat, self: Member) {
    super(chat, self, (place, network, now) =>
      new ChatGroup(
        { ...place, codec: chatCodec },
        { ...network, onEvent: (event) => this.#hear(event) },
        now,
      ));
  }

  /** The members of its latest view. */
  get members(): readonly string[] {
    return this.#latest("view")?.members ?? [];
  }

  /** The names in the latest event of this type. */
  latest(type: "waiting" | "blocked"): readonly string[] | undefined {
    return this.#latest(type)?.names;
  }

  get warnings(): string[] {
    return this.events.flatMap((event) => event.type === "warning" ? [event.reason] : []);
  }

  say(text: string): void {
    this.group.sendLine(text);
    this.said.push(`${this.name}:${this.said.length + 1}:${text}`);
  }

  #latest<Type extends ChatGroupEvent["type"]>(
    type: Type,
  ): (ChatGroupEvent & { type: Type }) | undefined {
    return this.events.findLast((event) => event.type === type) as ChatGroupEvent & { type: Type };
  }

  #hear(event: ChatGroupEvent): void {
    this.events.push(event);
    if (event.type === "deliver") this.lines.push(`${event.sender}:${event.seq}:${event.text}`);
  }
}

/** Chatters and the network between them. */
export class VirtualChat extends VirtualNamedGroupWorld<Chatter> {
  constructor(options: VirtualNamedGroupOptions = {}) {
    super(options, (chat, self) => new Chatter(chat as VirtualChat, self));
  }

  get chatters(): Chatter[] {
    return this.processes;
  }

  /** Does what `/new` does, at this chatter and at those that it can reach. */
  giveUp({ group }: Chatter): void {
    const names = group.unreachableNames(this.now);
    const joiners = group.status(this.now).joiners;
    const reached = this.processes.filter(({ name }) =>
      name === group.self.name || !names.includes(name) || joiners.includes(name)
    );
    for (const name of names) this.remove(name, reached);
  }
}
/** Whether all of these are in a view of exactly these names, in any order. */
export function isView(chatters: readonly Chatter[], ...names: string[]): boolean {
  const wanted = names.toSorted().join();
  return chatters.every(({ members }) => members.toSorted().join() === wanted);
}

/** A chatter for each name. */
type Chatters<Names extends readonly string[]> = { [Place in keyof Names]: Chatter };

/** Starts a process for each name. */
export function startAll<Names extends string[]>(
  chat: VirtualChat,
  ...names: Names
): Chatters<Names> {
  return names.map((name) => chat.start(name)) as Chatters<Names>;
}

/** Starts these processes, and runs until they are in one view. */
export function gather<Names extends string[]>(
  chat: VirtualChat,
  ...names: Names
): Chatters<Names> {
  const all = startAll(chat, ...names);
  assert.ok(chat.runUntil(() => isView(all, ...names)), "they are together");
  return all;
}
