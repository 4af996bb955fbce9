/** Lists the steps of a token ring run for the stepper. Doesn't use the DOM. */

import { formatInteger } from "../../../base/plural.ts";
import { formatSpan } from "../../../report/model/formats.ts";
import {
  type LocatedViolation,
  locateViolations,
} from "../../../report/model/lanes/violation_marks.ts";
import { buildSimulationSteps } from "../../../report/model/steps/fault_steps.ts";
import type { Step } from "../../../report/model/steps/step.ts";
import type { LockRequestRecord, RingReport, TokenVisit } from "../ring_report.ts";

/** Returns the steps in time order. */
export function ringSteps(ring: RingReport): Step[] {
  const { nodes, visits, requests } = ring;
  const protocolSteps = [
    ...tokenSteps(visits.items, visits.first > 0, nodes),
    ...requests.items.flatMap((request) => lockSteps(request, nodes)),
  ];
  return buildSimulationSteps(ring, protocolSteps, ringViolations(ring), nodes);
}

/** Returns the violations that can be located on the timeline. */
export function ringViolations({ run }: RingReport): LocatedViolation[] {
  return locateViolations(run, []);
}

/**
 * Returns a step for each arrival of the token.
 *
 * @param isTruncated Whether earlier visits were omitted from the report.
 */
function tokenSteps(
  visits: readonly TokenVisit[],
  isTruncated: boolean,
  nodes: readonly string[],
): Step[] {
  const lastVisits = new Map<number, TokenVisit>();
  return visits.map((visit) => {
    const { node, from: at, epoch, sequence } = visit;
    const previousVisit = lastVisits.get(epoch);
    lastVisits.set(epoch, visit);
    if (previousVisit === undefined && !(isTruncated && visit === visits[0])) {
      const text = `${nodes[node]} had a new token, of epoch ${epoch}`;
      return { at, processes: [node], kind: "normal", text };
    }
    // If the hops aren't consecutive, the sender is unknown: the token is a duplicate, or it
    // visited other nodes in between.
    const sender = previousVisit?.sequence === sequence - 1 ? previousVisit.node : node;
    const fromText = sender === node ? "" : ` from ${nodes[sender]}`;
    const text = `${nodes[node]} got the token${fromText} (epoch ${epoch}, hop ${
      formatInteger(sequence)
    })`;
    return { at, processes: [node, sender], kind: "routine", text };
  });
}

/** Returns the steps of one lock request. */
function lockSteps(
  { node, requestedAt, grantedAt, endedAt, fence }: LockRequestRecord,
  nodes: readonly string[],
): Step[] {
  const name = nodes[node]!;
  const stepIfOccurred = (at: number | null, text: string): Step[] =>
    at === null ? [] : [{ at, processes: [node], kind: "normal", text }];
  if (grantedAt === null) {
    return [
      ...stepIfOccurred(requestedAt, `${name} requested the lock`),
      ...stepIfOccurred(endedAt, `${name} stopped waiting for the lock`),
    ];
  }
  const fenceText = `fencing number ${formatInteger(fence ?? 0)}`;
  return [
    ...stepIfOccurred(requestedAt, `${name} requested the lock`),
    ...stepIfOccurred(
      grantedAt,
      `${name} got the lock after ${formatSpan(grantedAt - requestedAt)}, with ${fenceText}`,
    ),
    ...stepIfOccurred(endedAt, `${name} stopped using the lock (${fenceText})`),
  ];
}
