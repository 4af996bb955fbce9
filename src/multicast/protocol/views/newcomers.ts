/**
 * Who wants to be let into a group, and whose process has ended, which a newcomer may prove.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../../core/protocol/process.ts";
import {
  hasSameAddress,
  hasTakenPort,
  isSame,
  type Member,
  positionOf,
  type View,
} from "./view.ts";
import { isForwarded, type ViewNews } from "./view_messages.ts";

/** Whoever hasn't asked for this long has given up, or can't be reached. They ask twice a second. */
const FRESH_MS: Millis = 1500;

/** The most that may ask at the same time. */
const MAX_ASKING = 1000;

/** The part of a `ViewProcess` that receives evidence about its members. */
interface CurrentView {
  readonly view: View;
  end(p: ProcessId): void;
  suspect(p: ProcessId): void;
  look(): void;
}

interface Newcomer {
  readonly member: Member;
  readonly heard: ReadonlySet<number>;
  readonly askedAt: Millis;
}

/** The processes that come and go, as one member knows them. */
export class Newcomers {
  readonly #asking = new Map<number, Newcomer>();
  /** Those that are proven dead, and haven't asked since. */
  readonly #ended = new Set<number>();
  /** Those that seemed to crash since the current view began. */
  readonly #suspected = new Set<number>();

  /** A process asks to be let in, and says which members have answered it. Returns the answer;
   * null if there is none. */
  receive(
    from: Member,
    heard: readonly number[],
    current: CurrentView | null,
    now: Millis,
  ): ViewNews | null {
    const members = current?.view.members ?? [];
    // What an earlier life asked for may come late.
    if (members.some(({ id, life }) => id === from.id && life > from.life)) return null;
    this.#ended.delete(from.id);
    this.#suspected.delete(from.id);
    // A member that asks hasn't heard yet that it has been let in. Should it leave soon, nobody must
    // think that it wants to come back.
    if (positionOf(from, members) === -1) this.#note(from, heard, now);
    if (current === null) return null;
    for (const [p, member] of members.entries()) {
      if (isSame(member, from)) continue;
      // A process has one incarnation at a time.
      if (member.id === from.id || hasTakenPort(from, isForwarded(from, heard), member)) {
        current.end(p);
      } else if (member.name === from.name && hasSameAddress(member, from)) current.suspect(p);
    }
    current.look();
    return { type: "inside", members };
  }

  #note(member: Member, heard: readonly number[], now: Millis): void {
    const before = this.#asking.get(member.id);
    if (before === undefined && this.#asking.size >= MAX_ASKING) return;
    if (before !== undefined && before.member.life > member.life) return;
    for (const { member: other } of this.#asking.values()) {
      const isFormer = other.id !== member.id && hasSameAddress(other, member) &&
        (other.name === member.name || !isForwarded(member, heard));
      if (isFormer) this.#asking.delete(other.id); // Answers no longer reach it.
    }
    this.#asking.set(member.id, { member, heard: new Set(heard), askedAt: now });
  }

  /** This process no longer asks to be let in here. */
  withdraw({ id }: Member): void {
    this.#asking.delete(id);
  }

  /** The process of this member seems to have crashed. */
  suspect({ id }: Member, current: CurrentView | null): void {
    this.#suspected.add(id);
    const p = current?.view.members.findIndex((member) => member.id === id) ?? -1;
    if (p !== -1) current!.suspect(p);
  }

  /** The process of this member is proven dead. */
  end({ id }: Member, current: CurrentView | null): void {
    this.#ended.add(id);
    if (current !== null) this.#tellEnded(current);
  }

  /** A view begins: its members are inside now. */
  admit(current: CurrentView): void {
    for (const { id } of current.view.members) this.#asking.delete(id);
    // It may have been decided before it was known that some have ended.
    this.#tellEnded(current);
    for (const [p, { id }] of current.view.members.entries()) {
      if (this.#suspected.has(id)) current.suspect(p);
    }
    this.#suspected.clear(); // A false suspicion must not end every later view.
  }

  #tellEnded(current: CurrentView): void {
    for (const [p, { id }] of current.view.members.entries()) {
      if (this.#ended.has(id)) current.end(p);
    }
  }

  /** Those who still ask. */
  asking(now: Millis): Member[] {
    for (const [id, { askedAt }] of this.#asking) {
      if (now - askedAt > FRESH_MS) this.#asking.delete(id);
    }
    return [...this.#asking.values()].map(({ member }) => member);
  }

  /** Those who still ask and have been answered by all these. If only some could hear a newcomer, the
   * group would have to let it go again at once. */
  ready(by: readonly Member[], now: Millis): Member[] {
    return this.asking(now).filter((member) => {
      const { heard } = this.#asking.get(member.id)!;
      return by.every(({ id }) => heard.has(id)) && !by.some((other) => isSame(other, member));
    });
  }
}
