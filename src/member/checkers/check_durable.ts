/** Checks the history of a durable group against the group's guarantees. */

import {
  describeStoredView,
  type DurableEvent,
  type DurableHistory,
  listDurableLabels,
  type MessageDelivered,
  type MessageSent,
  type SnapshotRestored,
  type ViewStored,
} from "../history/durable_history.ts";
import type { MessageNumber, ProcessNumber } from "../history/member_history.ts";
import { BackpressureChecker } from "./backpressure.ts";
import type { MemberViolation } from "./check_members.ts";
import { LeaveTimeoutChecker } from "./leave_timeout.ts";
import { LinearizabilityChecker } from "./linearizability.ts";
import { FinalSnapshotChecker, OutvotedChecker } from "./program_state.ts";

/** A place in the group's one sequence of messages. */
interface Slot {
  readonly message: MessageNumber;
  /** The first delivery; null for a message that only a recovery has put here. */
  delivery: MessageDelivered | null;
}

interface ObservedProgram {
  readonly name: string;
  readonly listed: readonly string[];
  readonly sent: MessageSent[];
  readonly storedViews: Map<number, ViewStored>;
  /** The number of messages in the program's state, and the position of the last. */
  length: number;
  position: number;
  /** Whether the process has crashed or failed, which may lose its undelivered messages. */
  mayLoseMessages: boolean;
}

/** Returns the first violation of each property. */
export function checkDurable(history: DurableHistory): MemberViolation[] {
  const labels = listDurableLabels(history);
  const checker = new DurableChecker(labels);
  const otherCheckers = [
    new BackpressureChecker(),
    new LeaveTimeoutChecker(),
    new LinearizabilityChecker(),
    new FinalSnapshotChecker(),
    new OutvotedChecker(),
  ];
  const group = { processes: labels.map((label) => ({ label })) };
  for (const event of history) {
    if (event.event === "rolled-back") break;
    checker.check(event);
    for (const other of otherCheckers) {
      const witness = other.check(event, group);
      if (witness !== null) checker.witnesses.getOrInsert(other.property, witness);
    }
  }
  return Array.from(checker.witnesses, ([property, witness]) => ({ property, witness }));
}

class DurableChecker {
  readonly #labels: readonly string[];
  readonly #programs: ObservedProgram[] = [];
  readonly #sent = new Map<MessageNumber, MessageSent>();
  readonly #views = new Map<string, ViewStored>();
  #slots: Slot[] = [];
  /** By sender: how many of its messages are in the sequence. */
  #orderedCounts = new Map<ProcessNumber, number>();
  #highestPosition = 0;
  /** The first process after the latest recovery, and the highest position before it. */
  #recovery = { firstProcess: 0, position: 0 };

  /** By property. */
  readonly witnesses = new Map<string, string>();

  constructor(labels: readonly string[]) {
    this.#labels = labels;
  }

  check(event: DurableEvent): void {
    switch (event.event) {
      case "started":
        return this.#addProgram(event.name, event.listed);
      case "sent":
        this.#sent.set(event.message, event);
        this.#programs[event.process]!.sent.push(event);
        return;
      case "delivered":
        return this.#checkDelivery(event);
      case "expired":
        return this.#checkExpiry(event);
      case "restored":
        return this.#checkRestore(event);
      case "view-stored":
        return this.#checkView(event);
      case "view":
        return this.#checkRunningView(event);
      case "cut-refused":
        return this.#report("quorum", event, "was offered a view that cuts off committed entries");
      case "ended":
        this.#programs[event.process]!.mayLoseMessages = event.how !== "left";
        return;
      case "damage-found":
        if (event.hasRotted) return;
        return this.#report("durability", event, `lost data on a healthy disk: ${event.reason}`);
      case "recovered":
        return this.#applyRecovery(event.sequence);
      case "settled":
        return this.#checkValidity();
    }
  }

  #report(property: string, { process }: { process: ProcessNumber }, predicate: string): void {
    if (this.witnesses.has(property)) return;
    this.witnesses.set(property, `${this.#labels[process]} ${predicate}`);
  }

  #addProgram(name: string, listed: readonly string[]): void {
    this.#programs.push({
      name,
      listed,
      sent: [],
      storedViews: new Map(),
      length: 0,
      position: 0,
      mayLoseMessages: false,
    });
  }

  #checkDelivery(delivery: MessageDelivered): void {
    const { process, message, position, unsyncedAt } = delivery;
    const program = this.#programs[process]!;
    const what = `delivered m${message} at position ${position}`;
    if (unsyncedAt.length > 0) {
      this.#report("write-ahead", delivery, `${what} before ${unsyncedAt.join(", ")} synced it`);
    }
    if (position <= program.position) {
      this.#report("positions", delivery, `${what}, after position ${program.position}`);
    }
    program.position = position;
    const slot = this.#slots[program.length++] ?? this.#extendSequence(delivery);
    this.#checkSender(delivery);
    if (slot.message !== message) {
      const holder = slot.delivery === null
        ? "the recovery had put"
        : `${this.#labels[slot.delivery.process]} had delivered`;
      return this.#report("durability", delivery, `${what}, where ${holder} m${slot.message}`);
    }
    slot.delivery ??= delivery;
    if (slot.delivery.position !== position) {
      this.#report("positions", delivery, `${what}, but it has ${slot.delivery.position}`);
    }
    this.#highestPosition = Math.max(this.#highestPosition, position);
  }

  /** Checks the content of a delivery, and what it says about its sender. */
  #checkSender(delivery: MessageDelivered): void {
    const { process, message, sender, seq, isSelf } = delivery;
    const sent = this.#sent.get(message);
    if (sent === undefined) return this.#report("integrity", delivery, "delivered damaged content");
    const isRight = sender === this.#programs[sent.process]!.name && seq === sent.seq &&
      isSelf === (sent.process === process);
    if (isRight) return;
    this.#report("integrity", delivery, `delivered m${message} with a wrong sender or number`);
  }

  #extendSequence(delivery: MessageDelivered): Slot {
    const { message, position } = delivery;
    const slot = { message, delivery };
    this.#slots.push(slot);
    const sent = this.#sent.get(message);
    if (sent === undefined) return slot;
    const expected = this.#programs[sent.process]!.sent[this.#countOrdered(sent.process)];
    if (expected === undefined || expected.seq > sent.seq) {
      this.#report("integrity", delivery, `delivered m${message} twice`);
    } else if (expected !== sent) {
      this.#report("fifo", delivery, `delivered m${message} before m${expected.message}`);
    }
    if (position <= this.#recovery.position) {
      this.#report("positions", delivery, `used position ${position} again after a recovery`);
    }
    return slot;
  }

  /** Counts a message of this sender in the sequence, and returns the count before it. */
  #countOrdered(sender: ProcessNumber): number {
    const count = this.#orderedCounts.get(sender) ?? 0;
    this.#orderedCounts.set(sender, count + 1);
    return count;
  }

  /** An expired call leaves its sender's messages, so that a later delivery is out of order. */
  #checkExpiry(expiry: { process: ProcessNumber; seq: number }): void {
    const { sent } = this.#programs[expiry.process]!;
    const index = sent.findLastIndex(({ seq }) => seq === expiry.seq);
    if (index >= (this.#orderedCounts.get(expiry.process) ?? 0)) sent.splice(index, 1);
    else this.#report("integrity", expiry, `refused call ${expiry.seq}, which wasn't pending`);
  }

  #checkRestore(restore: SnapshotRestored): void {
    const { process, sequence, position, own } = restore;
    const program = this.#programs[process]!;
    const what = `restored a snapshot of position ${position}`;
    if (sequence.some((message, i) => this.#slots[i]?.message !== message)) {
      this.#report("durability", restore, `${what} that differs from the delivered messages`);
    } else if (sequence.length < program.length) {
      this.#report("durability", restore, `${what}, and lost what it had delivered after it`);
    } else if (this.#slots[sequence.length - 1]?.delivery?.position !== position) {
      this.#report("positions", restore, `${what}, which has ${sequence.length} messages`);
    }
    const expectedOwn = program.sent.findLast(({ message }) => sequence.includes(message))?.seq;
    if (own !== (expectedOwn ?? 0)) {
      this.#report("integrity", restore, `${what} with own ${own} instead of ${expectedOwn ?? 0}`);
    }
    program.length = sequence.length;
    program.position = position;
  }

  #checkView(view: ViewStored): void {
    const { group, number, members, voters } = view;
    this.#programs[view.process]!.storedViews.set(number, view);
    const first = this.#views.getOrInsert(`${group} ${number}`, view);
    const what = `stored view ${number} as ${this.#describeView(view)}`;
    if (this.#describeView(first) !== this.#describeView(view)) {
      const other = `${this.#labels[first.process]} as ${this.#describeView(first)}`;
      this.#report("one-view", view, `${what}, but ${other}`);
    }
    if (number === 0 && this.#recovery.firstProcess === 0) this.#checkFounders(view);
    // The view of a bootstrap or a recovery has no members, and nothing is delivered in it.
    if (members.length === 0) return;
    // A member that has committed the message refuses this view, which can hide the loss.
    const lost = first === view ? this.#slots[view.baseIndex]?.delivery : null;
    if (lost) {
      const place = `where ${this.#labels[lost.process]} had delivered m${lost.message}`;
      this.#report(
        "durability",
        view,
        `${what}, which cuts off position ${lost.position}, ${place}`,
      );
    }
    const names = members.map((process) => this.#programs[process]!.name);
    if (2 * voters.filter((name) => names.includes(name)).length <= voters.length) {
      this.#report("quorum", view, `${what}, which is no majority`);
    }
  }

  /** Members with different files could start two groups. */
  #checkFounders(view: ViewStored): void {
    const roster = view.voters.toSorted().join(", ");
    const agreeing = this.#programs.filter(({ listed }) => listed.toSorted().join(", ") === roster);
    const dissenter = view.voters.find((voter) => !agreeing.some(({ name }) => name === voter));
    if (dissenter === undefined) return;
    this.#report(
      "quorum",
      view,
      `started a group of {${roster}}, although the machines file of ${dissenter} lists other names`,
    );
  }

  #checkRunningView(event: { process: ProcessNumber; number: number }): void {
    const storedAt = (process: ProcessNumber) =>
      this.#programs[process]!.storedViews.get(event.number);
    const members = storedAt(event.process)?.members ?? [event.process];
    const late = members.find((process) => storedAt(process) === undefined);
    if (late === undefined) return;
    this.#report(
      "write-ahead",
      event,
      `ran view ${event.number} before ${this.#labels[late]} synced it`,
    );
  }

  #describeView(view: ViewStored): string {
    return `${describeStoredView(view, this.#labels)} after entry ${view.baseIndex}`;
  }

  /** The one event that may replace delivered messages. All processes have stopped before it. */
  #applyRecovery(sequence: readonly MessageNumber[]): void {
    this.#slots = sequence.map((message, i) =>
      this.#slots[i]?.message === message ? this.#slots[i] : { message, delivery: null }
    );
    this.#orderedCounts = new Map();
    for (const message of sequence) this.#countOrdered(this.#sent.get(message)?.process ?? -1);
    this.#recovery = { firstProcess: this.#programs.length, position: this.#highestPosition };
  }

  #checkValidity(): void {
    for (const [process, { sent, mayLoseMessages }] of this.#programs.entries()) {
      if (mayLoseMessages || process < this.#recovery.firstProcess) continue;
      const missing = sent[this.#orderedCounts.get(process) ?? 0];
      if (missing === undefined) continue;
      this.#report("validity", missing, `sent m${missing.message}, which was never delivered`);
    }
  }
}
