/**
 * The nodes asked to admit us and name the others, repeatedly until they answer. One named by the
 * user is asked again after it has gone: if it returns, it may know nobody who knows us. It is
 * asked at the user's address, and at the one where it was last seen if it has moved.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { MAX_MEMBERS, type NodeName } from "./messages.ts";
import { GOSSIP_LANDMARKS } from "./landmarks.ts";

/** The first and the longest pause between two questions. */
const FIRST_PAUSE_MS: Millis = 200;
const LAST_PAUSE_MS: Millis = 5000;

/** A node to ask. */
export interface Contact {
  readonly name: NodeName;
  readonly address: string;
}

/** The attempts left. */
interface Question {
  readonly name: NodeName;
  readonly address: string;
  /** Where a node of that name was last up. */
  seenAt: string;
  at: Millis;
  pauseMs: Millis;
  left: number;
}

/** The unanswered questions, and the user's contacts. */
export class Contacts {
  /** By name and address: whoever has a contact's name elsewhere must not take its place. */
  readonly #questions = new Map<string, Question>();

  /** When the next question is due. */
  get deadline(): Millis {
    let at = Infinity;
    for (const question of this.#questions.values()) at = Math.min(at, question.at);
    return at;
  }

  /** Whether any contact is asked a limited number of times. */
  get isAskingBriefly(): boolean {
    return [...this.#questions.values()].some(({ left }) => left < Infinity);
  }

  /** Contacts named by the user that haven't answered yet, or have gone. */
  get sought(): Contact[] {
    return this.#questions.values()
      .filter(({ left, at }) => left === Infinity && at < Infinity)
      .map(({ name, address }) => ({ name, address })).toArray();
  }

  /** Starts asking a contact. An address from the user replaces the user's earlier one.
   *
   * @param times The most attempts. */
  add({ name, address }: Contact, times: number, now: Millis): void {
    const key = `${name}\n${address}`;
    if (times === Infinity) this.#forgetOthers(name, address);
    const left = Math.max(times, this.#questions.get(key)?.left ?? 0);
    if (this.#questions.size >= MAX_MEMBERS && !this.#questions.has(key)) return;
    this.#questions.set(key, {
      name,
      address,
      seenAt: address,
      at: now,
      pauseMs: FIRST_PAUSE_MS,
      left,
    });
  }

  /** A node of this name is up at this address. */
  seenAt(name: NodeName, address: string): void {
    for (const question of this.#questions.values()) {
      if (question.name === name) question.seenAt = address;
    }
  }

  /** A contact answered. */
  answered(name: NodeName): void {
    for (const [key, question] of this.#questions) {
      if (question.name !== name) continue;
      if (question.left === Infinity) question.at = Infinity;
      else this.#questions.delete(key);
    }
  }

  /** A node has gone, with or without a goodbye. */
  gone(name: NodeName, now: Millis): void {
    for (const question of this.#questions.values()) {
      if (question.name !== name || question.at !== Infinity) continue;
      GOSSIP_LANDMARKS.soughtAgain.pass();
      question.at = now + LAST_PAUSE_MS;
      question.pauseMs = LAST_PAUSE_MS;
    }
  }

  /** The contacts to ask. */
  take(now: Millis): Contact[] {
    const due: Contact[] = [];
    for (const [key, question] of this.#questions) {
      if (question.at > now) continue;
      const { name, address, seenAt } = question;
      due.push({ name, address });
      if (seenAt !== address) due.push({ name, address: seenAt });
      question.at = now + question.pauseMs;
      question.pauseMs = Math.min(2 * question.pauseMs, LAST_PAUSE_MS);
      if (--question.left <= 0) this.#questions.delete(key);
    }
    return due;
  }

  #forgetOthers(name: NodeName, address: string): void {
    for (const [key, question] of this.#questions) {
      if (question.name === name && question.address !== address) this.#questions.delete(key);
    }
  }
}
