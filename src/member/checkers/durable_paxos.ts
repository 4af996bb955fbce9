/** Applies the Paxos checker to a durable group, whose acceptors are disks that outlive processes. */

import { isSameValue, PaxosInstance } from "../../multicast/checkers/paxos.ts";
import type { Successor } from "../../multicast/history/ballot_log.ts";
import type {
  DurableBallotEvent,
  DurableHistory,
  DurableSuccessor,
} from "../history/durable_history.ts";

/** Describes the first violated invariant, or returns null. */
export function findDurablePaxosViolation(
  history: DurableHistory,
  ballots: readonly DurableBallotEvent[],
): string | null {
  const votersByView = new Map<string, readonly string[]>();
  for (const event of history) {
    if (event.event !== "view-stored") continue;
    votersByView.getOrInsert(`${event.group} ${event.number}`, event.voters);
  }
  for (const [key, events] of Map.groupBy(ballots, ({ group, view }) => `${group} ${view}`)) {
    const violation = checkViewChange(votersByView.get(key) ?? [], events);
    if (violation !== null) return violation;
  }
  return null;
}

function checkViewChange(
  voters: readonly string[],
  events: readonly DurableBallotEvent[],
): string | null {
  const acceptors = voters.map((name, id) => ({ name, id, incarnation: 0, host: "", port: 0 }));
  const instance = new PaxosInstance(acceptors, new Set(), isSameSuccessor);
  const storedAcceptances = new Set<string>();
  for (const { view, from, to, body, isUnconfirmedCopy } of events) {
    // A backup has forgotten its votes. From here on, only the `one-view` property holds.
    if (isUnconfirmedCopy) return null;
    const sender = voters.indexOf(from);
    if (sender === -1) return `${from} voted in view ${view}, but no disk lists it as a voter`;
    if (to === null && body.type !== "decided") {
      // Every later sync repeats the acceptance, also after a higher promise.
      const acceptance = `${from} ${body.ballot}`;
      if (storedAcceptances.has(acceptance)) continue;
      storedAcceptances.add(acceptance);
    }
    const violation = instance.checkSent(sender, body);
    if (violation !== null) return `${from} (process ${sender}), ending view ${view}, ${violation}`;
    // A vote binds its sender whether or not it arrives.
    if (to !== null) instance.recordReceived(voters.indexOf(to), sender, body);
  }
  return null;
}

function isSameSuccessor(a: Successor, b: Successor): boolean {
  return isSameValue(a, b) && describeRoster(a) === describeRoster(b);
}

function describeRoster(successor: Successor): string {
  return (successor as DurableSuccessor).roster.map(({ name, diskId }) => `${name} ${diskId}`)
    .join();
}
