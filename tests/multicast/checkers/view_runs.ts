/**
 * Correct random runs of groups with view changes. An excluded process has delivered a prefix of
 * its view (in a non-uniform order, also its own last messages), and a joiner receives the messages
 * that it missed.
 */

import fc from "fast-check";
import type { ViewRecord } from "../../../src/base/view_record.ts";
import { EVENT_KINDS, Journal } from "../../../src/history/journal.ts";
import type { Run } from "../../../src/history/run.ts";
import { type Action, actionsOf } from "./script.ts";

/** What one process did, and the views that it was in. */
export interface Member {
  readonly actions: Action[];
  readonly views: ViewRecord[];
}

/** A run whose members can still be changed. */
export interface ViewHistory {
  readonly members: readonly Member[];
  readonly incomplete: readonly number[];
  readonly returns: ReadonlyMap<number, number>;
}

/** One view of a run, and how it ends. */
interface Step {
  /** The senders, by their positions among the members. */
  readonly senders: readonly number[];
  /** The fault in this view, and the member that it affects. */
  readonly fault: "stays" | "crashes" | "is cut off";
  readonly victim: number;
  /** The number of the view's messages that the victim still delivers. */
  readonly deliveredCount: number;
  /** The number of messages that the victim multicasts and no process receives. */
  readonly unsent: number;
  /** The joiners of the next view. */
  readonly joiner: "nobody" | "a non-member" | "one who was away";
}

const steps: fc.Arbitrary<readonly Step[]> = fc.array(
  fc.record<Step>({
    senders: fc.array(fc.nat(7), { maxLength: 5 }),
    fault: fc.constantFrom("stays", "crashes", "is cut off"),
    victim: fc.nat(7),
    deliveredCount: fc.nat(5),
    unsent: fc.nat(2),
    joiner: fc.constantFrom("nobody", "a non-member", "one who was away"),
  }),
  { minLength: 1, maxLength: 7 },
);

/** Healthy histories of two to five founders. */
export function viewHistories(isUniform: boolean): fc.Arbitrary<ViewHistory> {
  return fc.tuple(fc.integer({ min: 2, max: 5 }), steps).map(([size, steps]) => {
    const world = new World(size, isUniform);
    for (const step of steps) world.applyStep(step);
    return world.end();
  });
}

type Message = Pick<Action, "sender" | "seq">;

interface Process extends Member {
  readonly id: number;
  readonly delivered: Set<string>;
  multicast: number;
  /** Its messages that the group hasn't delivered. */
  readonly unsent: number[];
}

class World {
  readonly #isUniform: boolean;
  readonly #processes: Process[] = [];
  readonly #returns = new Map<number, number>();
  /** The messages that the group has delivered. */
  readonly #order: Message[] = [];
  #members: Process[] = [];
  #excluded: { process: Process; isDead: boolean }[] = [];
  #number = 0;
  #now = 0;

  constructor(size: number, isUniform: boolean) {
    this.#isUniform = isUniform;
    for (let p = 0; p < size; p++) this.#add();
    this.#installView(this.#processes, []);
  }

  applyStep(step: Step): void {
    const { senders, fault, victim, deliveredCount, unsent, joiner } = step;
    const size = this.#members.length;
    const leaver = this.#members[victim % size]!;
    const hasQuorum = 2 * (size - 1) > size || (size === 2 && fault === "crashes");
    const isLeaving = fault !== "stays" && hasQuorum;
    const staying = isLeaving ? this.#members.filter((member) => member !== leaver) : this.#members;
    for (const [index, sender] of senders.entries()) {
      const message = this.#multicast(this.#members[sender % size]!);
      this.#order.push(message);
      for (const process of staying) this.#deliver(process, message);
      if (isLeaving && index < deliveredCount) this.#deliver(leaver, message);
    }
    if (isLeaving) {
      for (let i = 0; i < unsent; i++) {
        // In a weaker order, a process delivers its own messages at once, unless earlier ones wait.
        const isWaiting = leaver.unsent.length > i || deliveredCount < senders.length;
        const message = this.#multicastNew(leaver);
        leaver.unsent.push(message.seq);
        if (!this.#isUniform && !isWaiting) this.#deliver(leaver, message);
      }
      this.#excluded.push({ process: leaver, isDead: fault === "crashes" });
    }
    const joiners = this.#admit(joiner);
    if (!isLeaving && joiners.length === 0) return;
    const why = fault === "crashes" ? "ended" : "silent";
    this.#installView([...staying, ...joiners], isLeaving ? [{ process: leaver.id, why }] : []);
  }

  /** Ends the run, after delivering all pending messages of the members. */
  end(): ViewHistory {
    for (const process of this.#members) {
      while (process.unsent.length > 0) {
        const message = this.#multicast(process);
        this.#order.push(message);
        for (const member of this.#members) this.#deliver(member, message);
      }
    }
    return {
      members: this.#processes,
      incomplete: this.#excluded.map(({ process }) => process.id),
      returns: this.#returns,
    };
  }

  #add(): Process {
    const id = this.#processes.length;
    const process = {
      id,
      actions: [],
      views: [],
      delivered: new Set<string>(),
      multicast: 0,
      unsent: [],
    };
    this.#processes.push(process);
    return process;
  }

  #admit(joiner: Step["joiner"]): Process[] {
    if (joiner === "nobody") return [];
    const former = joiner === "a non-member" ? undefined : this.#excluded.shift();
    if (former === undefined) return [this.#add()];
    if (!former.isDead) return [former.process];
    // A dead process's number is never reused.
    this.#excluded.push(former);
    const successor = this.#add();
    this.#returns.set(successor.id, former.process.id);
    return [successor];
  }

  #installView(members: readonly Process[], left: ViewRecord["left"]): void {
    const before = this.#members;
    const since = this.#now;
    this.#number++;
    this.#members = [...members];
    for (const process of members) {
      const isStaying = before.includes(process) &&
        !left.some(({ process: p }) => p === process.id);
      const restored = this.#restore(process);
      process.views.push({
        after: process.actions.length,
        restored,
        number: this.#number,
        members: members.map(({ id }) => id),
        left: isStaying ? left : [],
        since,
        at: this.#now,
      });
    }
  }

  #restore(process: Process): number {
    const missed = this.#order.filter((message) => !process.delivered.has(nameOf(message)));
    for (const message of missed) {
      process.delivered.add(nameOf(message));
      process.actions.push({ kind: "deliver", ...message, time: NaN, at: NaN });
    }
    return missed.length;
  }

  /** Multicasts the process's oldest undelivered message again, or else a new one. */
  #multicast(process: Process): Message {
    const seq = process.unsent.shift();
    return seq === undefined ? this.#multicastNew(process) : { sender: process.id, seq };
  }

  #multicastNew(process: Process): Message {
    const message = { sender: process.id, seq: ++process.multicast };
    this.#record(process, "multicast", message);
    return message;
  }

  #deliver(process: Process, message: Message): void {
    if (process.delivered.has(nameOf(message))) return; // Before it was excluded.
    if (process.id !== message.sender) this.#record(process, "receive", message);
    process.delivered.add(nameOf(message));
    this.#record(process, "deliver", message);
  }

  #record({ actions }: Process, kind: Action["kind"], message: Message): void {
    const now = ++this.#now;
    actions.push({ kind, ...message, time: now, at: now });
  }
}

function nameOf({ sender, seq }: Message): string {
  return `${sender}:${seq}`;
}

/** Converts a history to a run. */
export function runOfHistory({ members, incomplete, returns }: ViewHistory): Run {
  const journals = members.map(({ actions, views }, process) => {
    const journal = new Journal(process);
    for (const { kind, sender, seq, time, at } of actions) {
      journal.append(EVENT_KINDS.indexOf(kind), sender, seq, time, at, -1);
    }
    for (const view of views) journal.recordView(view);
    return [process, journal] as const;
  });
  return {
    processes: members.length,
    journals: new Map(journals),
    incomplete: new Set(incomplete),
    returns,
  };
}

/** Formats a history as a counterexample. */
export function describeHistory(history: ViewHistory): string {
  const { journals, incomplete } = runOfHistory(history);
  const lines = [...journals].map(([process, journal]) => {
    const tokens = actionsOf(journal).map(({ kind, sender, seq }) => `${kind[0]}${sender}:${seq}`);
    for (const { after, restored, number, members, left } of journal.views.toReversed()) {
      const departed = left.map(({ process, why }) => `-${process} ${why}`).join();
      tokens.splice(
        after,
        0,
        `[${number}: ${members} ${departed}${restored > 0 ? ` +${restored}` : ""}]`,
      );
    }
    return `${process}: ${tokens.join(" ")}`;
  });
  return [`incomplete ${[...incomplete]}`, ...lines].join("\n");
}
