/**
 * Checks causal order: if the multicast of m happened before the multicast of m', no process
 * delivers m' unless it has already delivered m.
 *
 * The "happened before" relation is computed from the journals alone, because the protocol's clocks
 * may be broken. m' depends on every message that its sender had multicast or *delivered* before
 * multicasting m'; a message that was received but held back doesn't count. Direct dependencies
 * suffice: if a chain m → m1 → m' is delivered out of order somewhere, then so is m → m1 or m1 →
 * m'.
 *
 * As with FIFO order, a dependency that is never delivered is a violation, just like one that is
 * delivered late. Gaps in a damaged journal prove nothing, and the dependencies of a message from a
 * process without a journal are unknown. Both cases make the verdict inconclusive.
 *
 * **Rejoining members.** An excluded member may have delivered a message m that the group hadn't
 * delivered. If the member rejoins before m's sender does, the member's next messages depend on m,
 * which no other member can have. So a delivery in a view that excluded the process counts as a
 * dependency only if the message also belongs to that view at the other members.
 *
 * **Algorithm.** For a sender p and a receiver q, walk through p's journal. Among the messages that
 * p has delivered or multicast so far, track the highest position in q's log. If p then multicasts
 * a message that q delivered before that position, q has violated the order. This takes O(N·D) time
 * for N processes and D deliveries.
 *
 * Hadzilacos and Toueg 1994, section 3.3; Lamport 1978, section 1.
 */

import type { DeliveryLog, MessageIndex } from "../history/message_index.ts";
import { checkFifoFor } from "./fifo.ts";
import { holdsOrInconclusive, type Verdict, violated } from "./verdict.ts";

/**
 * Takes O(N·D) time for N processes and D deliveries.
 *
 * @param receivers The processes to check. The deliveries of all other processes still count as
 * dependencies.
 */
export function checkCausal(index: MessageIndex, receivers = index.logs): Verdict {
  const fifoVerdict = checkFifoFor("causal", index, receivers);
  if (fifoVerdict.outcome === "violated") return fifoVerdict;
  let inconclusiveReason = fifoVerdict.reason;
  const senders = index.logs.map((log) => ({ log, actions: dependencyActions(log, index) }));
  const senderCount = (index.logs.at(-1)?.process ?? 0) + 1;
  for (const receiver of receivers) {
    const deliveredCountBySender = new Uint32Array(senderCount);
    for (const m of receiver.firstDeliveries) {
      if (index.multicastEvents[m]! >= 0) deliveredCountBySender[index.senderOf(m)]!++;
    }
    for (const { log: sender, actions } of senders) {
      const deliveredCount = deliveredCountBySender[sender.process]!;
      const violation = deliveredCount === 0
        ? null
        : findViolation(actions, deliveredCount, receiver, index);
      if (violation === null) continue;
      if (!violation.isInconclusive) return describeViolation(sender, receiver, violation, index);
      inconclusiveReason ??= `process ${receiver.process}'s damaged log has ` +
        `${index.formatMessage(violation.delivered)} without ${
          index.formatMessage(violation.dependency)
        }`;
    }
  }
  return holdsOrInconclusive("causal", inconclusiveReason ?? findUnknownDependencies(index));
}

/** A message was delivered before, or without, one of its dependencies. */
interface CausalViolation {
  delivered: number;
  dependency: number;
  /** Whether the dependency may be in a gap of the receiver's damaged journal. */
  isInconclusive: boolean;
}

/**
 * Returns a process's multicasts and deliveries, without the deliveries that don't count as
 * dependencies.
 */
function dependencyActions(log: DeliveryLog, index: MessageIndex): Int32Array {
  const nonUniformMessages = index.nonUniformDeliveries(log);
  return nonUniformMessages.size === 0
    ? log.actions
    : log.actions.filter((action) => !nonUniformMessages.has(action));
}

/**
 * Returns the receiver's first violation that involves one sender's messages, or null.
 *
 * @param remainingCount How many of the multicasts in `actions` the receiver delivered.
 */
function findViolation(
  actions: Int32Array,
  remainingCount: number,
  receiver: DeliveryLog,
  index: MessageIndex,
): CausalViolation | null {
  const positions = index.positionsIn(receiver);
  let lastPosition = -1; // The highest position of any dependency so far in the receiver's log.
  let lastDependency = -1; // The dependency at that position.
  let undeliveredDependency = -1; // A dependency that the receiver never delivered.
  let inconclusiveViolation: CausalViolation | null = null;
  for (const action of actions) {
    const m = action < 0 ? ~action : action;
    const position = positions[m]!;
    if (action < 0 && position >= 0) {
      if (lastPosition > position) {
        return { delivered: m, dependency: lastDependency, isInconclusive: false };
      }
      if (undeliveredDependency >= 0) {
        const violation = {
          delivered: m,
          dependency: undeliveredDependency,
          isInconclusive: receiver.isDamaged,
        };
        if (!receiver.isDamaged) return violation;
        inconclusiveViolation ??= violation;
      }
      if (--remainingCount === 0) break;
    }
    if (position < 0) {
      if (undeliveredDependency < 0) undeliveredDependency = m;
    } else if (position > lastPosition) {
      lastPosition = position;
      lastDependency = m;
    }
  }
  return inconclusiveViolation;
}

function describeViolation(
  sender: DeliveryLog,
  receiver: DeliveryLog,
  { delivered, dependency }: CausalViolation,
  index: MessageIndex,
): Verdict {
  const dependencyDelivery = index.witnessEvent(receiver, dependency);
  const relation = dependencyDelivery.position < 0 ? "but never" : "before";
  const verb = index.senderOf(dependency) === sender.process ? "multicast" : "delivered";
  const message = index.formatMessage(delivered);
  return violated(
    "causal",
    `process ${receiver.process} delivered ${message} ${relation} ${dependencyDelivery.message}, ` +
      `which process ${sender.process} had ${verb} before it multicast ${message}`,
    [index.witnessEvent(receiver, delivered), dependencyDelivery],
  );
}

/**
 * Describes a delivered message that may have been multicast, although no journal records the
 * multicast; null if there is none.
 */
function findUnknownDependencies(index: MessageIndex): string | null {
  for (const log of index.logs) {
    for (const m of log.firstDeliveries) {
      const isAccountedFor = index.multicastEvents[m]! >= 0 || index.isExcluded(index.senderOf(m));
      if (isAccountedFor || index.wasNeverMulticast(m)) continue;
      return `no log shows what ${index.formatMessage(m)}, delivered by process ${log.process}, ` +
        "depends on";
    }
  }
  return null;
}
