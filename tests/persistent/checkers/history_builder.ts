/** Histories of a persistent multicast, for the tests of its checkers. */

import { checkPersistent } from "../../../src/persistent/checkers/check_persistent.ts";
import type { PersistentViolation } from "../../../src/persistent/checkers/verdict.ts";
import type { PersistentEvent } from "../../../src/persistent/history/persistent_history.ts";

export const [A, B] = [0, 1];
export const TD_MS = 100;

/** Builds a history. The caller supplies times; sequence numbers are assigned automatically. */
export class HistoryBuilder {
  readonly events: PersistentEvent[] = [];
  protected lastSeq = 0;
  #requests = 0;

  change(
    event: "register" | "reconnect" | "disconnect" | "deregister",
    member: number,
    at: number,
  ) {
    const request = `r${++this.#requests}`;
    this.events.push({ event, member, request, lastSeq: this.lastSeq, at });
    return request;
  }

  store(at: number, change: Partial<Extract<PersistentEvent, { event: "stored" }>> = {}): number {
    const seq = ++this.lastSeq;
    const request = `m${seq}`;
    this.events.push({
      event: "stored",
      seq,
      sender: A,
      request,
      text: `t${seq}`,
      at,
      handledAt: at,
      ...change,
    });
    return seq;
  }

  alive(member: number, session: string, at: number): void {
    this.events.push({ event: "alive", member, session, at, isUnsaved: false });
  }

  take(member: number, seq: number): void {
    this.events.push({ event: "accepted", member, seq });
  }

  log(member: number, seq: number, change: { text?: string; at?: number } = {}): void {
    const stored = this.events.findLast((each) => each.event === "stored" && each.seq === seq);
    const { at, text, sender } = stored?.event === "stored"
      ? stored
      : { at: 0, text: "", sender: A };
    this.take(member, seq);
    this.events.push({ event: "logged", member, seq, at, sender, text, ...change });
  }

  check(isSettled = true): string[] {
    return this.violations(isSettled).map(({ property, witness }) => `${property}: ${witness}`);
  }

  violations(isSettled = true): PersistentViolation[] {
    const { events } = this;
    return checkPersistent({
      members: ["A", "B"],
      tdMs: TD_MS,
      heartbeatTimeoutMs: 30,
      events,
      isSettled,
    });
  }
}
