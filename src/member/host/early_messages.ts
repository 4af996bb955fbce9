/**
 * What a program sends while its member is still waiting for the manager, and so has no group yet.
 *
 * @module
 */

import type { ProgramGroup } from "../protocol/program_group.ts";

/** Takes a program's messages. */
export type MessageQueue = Pick<
  ProgramGroup,
  "say" | "skip" | "expectNoSnapshot" | "said" | "queued" | "queuedBytes"
>;

/** Records calls until there is a group to make them on. */
export class EarlyMessages implements MessageQueue {
  #calls: ((group: MessageQueue) => void)[] = [];
  said = 0;
  queued = 0;
  queuedBytes = 0;

  say(isText: boolean, content: Uint8Array): void {
    this.said++;
    this.queued++;
    this.queuedBytes += content.length;
    this.#calls.push((group) => group.say(isText, content));
  }

  skip(): void {
    this.said++;
    this.#calls.push((group) => group.skip());
  }

  expectNoSnapshot(): void {
    this.#calls.push((group) => group.expectNoSnapshot());
  }

  /** Hands everything to the group. */
  moveTo(group: MessageQueue): void {
    for (const call of this.#calls) call(group);
    this.#calls = [];
  }
}
