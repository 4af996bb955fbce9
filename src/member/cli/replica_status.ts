/** Describes the comparison of a durable group's replicas to an operator. */

import { nameList } from "../../cli/quote.ts";
import type { StatusReply } from "../../multicast/wire/member_requests.ts";
import type { GroupSurvey } from "../host/group_survey.ts";

type Replica = NonNullable<StatusReply["replicas"]>[number];

export const DIVERGENCE_CAUSES =
  "Either the states differ, or the snapshots contain a timestamp or a list in arbitrary order, " +
  "such as list(a_set). Leave out timestamps and sort such lists, or provide a digest of the " +
  'state; see "Comparing replicas" in docs/durable.md';

/**
 * Returns the latest verdict that any member has on each name in the roster. Of two ranges it takes
 * the one that starts later or ends sooner, since a restarted member knows no earlier comparison.
 */
export function mergeReplicas({ roster, responders }: GroupSurvey): Replica[] {
  const reported = responders.flatMap(({ status }) => status.replicas ?? []);
  return roster.map(({ name }) => {
    const [latest] = reported.filter((replica) => replica.name === name).sort((a, b) =>
      (b.position ?? 0) - (a.position ?? 0) || (b.from ?? 0) - (a.from ?? 0) ||
      (a.to ?? 0) - (b.to ?? 0)
    );
    return latest ?? { name, state: "unchecked", position: null, from: null, to: null };
  });
}

/** Returns a line for each set of replicas with the same verdict. */
export function describeReplicas(replicas: readonly Replica[]): string[] {
  const sets = Map.groupBy(replicas, ({ position, from, to }) => [position, from, to].join());
  return Array.from(sets.values(), (set) => {
    const names = set.map(({ name }) => name);
    const { state, position, from, to } = set[0]!;
    switch (state) {
      case "same":
        return `Replicas equal at position ${position}: ${nameList(names, Infinity)}`;
      case "diverged":
        return `Snapshots differ: ${describeDivergence(names, from!, to!)}`;
      case "unchecked":
        return `Replicas unchecked: ${nameList(names, Infinity)} (not compared yet, or no digest)`;
    }
  });
}

export function describeDivergence(names: readonly string[], from: number, to: number): string {
  const subject = names.length === 1
    ? `the snapshot of ${nameList(names)} differs from the others'`
    : `the snapshots of ${nameList(names, Infinity)} differ`;
  return `${subject} since ${from === to ? `position ${to}` : `a position from ${from} to ${to}`}`;
}
