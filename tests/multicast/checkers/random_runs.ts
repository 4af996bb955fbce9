/** Random small runs for property tests: clean ones with a few faults, and pure noise. */

import fc from "fast-check";
import type { Run } from "../../../src/history/run.ts";
import { type Action, actionsOf, cleanActions, runOfActions } from "./script.ts";

/** A run, and which of its journals are marked as damaged. */
export interface Sample {
  run: Run;
  damaged: Set<number>;
}

const FAULTS = [
  "lose",
  "repeat",
  "swap",
  "forge",
  "forget",
  "misname",
  "stop clock",
  "no clocks",
  "deliveries only",
  "cut",
  "mirror",
] as const;

/** A fault in a run. `process` and `position` select where. */
export interface Fault {
  kind: typeof FAULTS[number];
  process: number;
  position: number;
}

const faults: fc.Arbitrary<Fault[]> = fc.array(
  fc.record({ kind: fc.constantFrom(...FAULTS), process: fc.nat(3), position: fc.nat(30) }),
  { maxLength: 3 },
);

/** Plants one fault, if the run has anything to break. */
export function plantFault(actions: Action[][], { kind, process, position }: Fault): void {
  const processActions = actions[process % actions.length]!;
  const deliveries = [...processActions.keys()].filter((i) =>
    processActions[i]!.kind === "deliver"
  );
  if (kind === "no clocks") {
    for (const action of actions.flat()) action.time = NaN;
    return;
  }
  if (kind === "deliveries only") {
    actions.forEach((all, i) => actions[i] = all.filter((action) => action.kind === "deliver"));
    return;
  }
  if (deliveries.length === 0) return;
  const i = deliveries[position % deliveries.length]!;
  const next = deliveries[(position + 1) % deliveries.length]!;
  const action = processActions[i]!;
  switch (kind) {
    case "lose":
      return void processActions.splice(i, 1);
    case "repeat":
      return void processActions.splice(next, 0, { ...action, time: processActions[next]!.time });
    case "swap": // The messages are swapped; each position keeps its time.
      [processActions[i], processActions[next]] = [
        { ...processActions[next]!, time: action.time, at: action.at },
        { ...action, time: processActions[next]!.time, at: processActions[next]!.at },
      ];
      return;
    case "forge":
      return void processActions.splice(i, 0, {
        ...action,
        sender: position % 6,
        seq: 1 + position % 9,
      });
    case "forget": { // A multicast is missing from the log.
      const multicast = processActions.findIndex((other) => other.kind === "multicast");
      if (multicast >= 0) processActions.splice(multicast, 1);
      return;
    }
    case "misname":
      return void (processActions[i] = { ...action, seq: 97 - position % 3 });
    case "stop clock":
      return void (processActions[position % processActions.length]!.time = 1);
    case "cut":
      return void processActions.splice(i);
    case "mirror": { // Everything is delivered in the opposite order.
      const messages = deliveries.map((j) => processActions[j]!).reverse();
      deliveries.forEach((j, k) =>
        processActions[j] = { ...messages[k]!, time: processActions[j]!.time }
      );
      return;
    }
  }
}

const faultyRuns: fc.Arbitrary<Action[][]> = fc.integer({ min: 1, max: 4 }).chain((processes) =>
  fc.tuple(
    fc.array(fc.nat(processes - 1), { maxLength: 8 }),
    fc.array(fc.nat(3), { minLength: processes, maxLength: processes }),
    faults,
  )
).map(([senders, lags, faults]) => {
  const actions = cleanActions(senders, lags);
  for (const fault of faults) plantFault(actions, fault);
  return actions;
});

const time = fc.oneof(fc.constant(NaN), fc.nat(6));

const noise: fc.Arbitrary<Action[][]> = fc.array(
  fc.array(
    fc.record({
      kind: fc.constantFrom("multicast", "receive", "deliver", "deliver"),
      sender: fc.nat(4),
      seq: fc.oneof({ weight: 9, arbitrary: fc.integer({ min: 1, max: 3 }) }, {
        weight: 1,
        arbitrary: fc.constantFrom(0, 90),
      }),
      time,
      at: time,
    }),
    { maxLength: 7 },
  ),
  { minLength: 1, maxLength: 4 },
).map((actions) =>
  actions.map((processActions, process) =>
    processActions.map((action) =>
      (action.kind === "multicast" ? { ...action, sender: process } : action) as Action
    )
  )
);

/**
 * Deliveries of a few messages in any order, without multicasts. These exercise the order checkers.
 */
const shuffles: fc.Arbitrary<Action[][]> = fc.array(
  fc.shuffledSubarray([1, 2, 3], { minLength: 2, maxLength: 2 }),
  { minLength: 3, maxLength: 4 },
).map((logs) =>
  logs.map((seqs) =>
    seqs.map((sender): Action => ({ kind: "deliver", sender, seq: 1, time: NaN, at: NaN }))
  )
);

const processSubsets = fc.oneof(
  { weight: 3, arbitrary: fc.constant<number[]>([]) },
  { weight: 1, arbitrary: fc.array(fc.nat(3), { maxLength: 2 }) },
);

/** Runs of all kinds, with journals missing, incomplete and damaged. */
export const samples: fc.Arbitrary<Sample> = fc.record({
  actions: fc.oneof({ weight: 3, arbitrary: faultyRuns }, noise, shuffles),
  missing: processSubsets,
  incomplete: processSubsets,
  damaged: processSubsets,
  isCut: fc.boolean(),
}).map(({ actions, missing, incomplete, damaged, isCut }) => {
  const logs = actions.map((processActions, process) =>
    missing.includes(process) ? null : processActions
  );
  const run = runOfActions(logs, incomplete);
  const cut = isCut && incomplete.length > 0 ? { cut: new Set(incomplete) } : {};
  return { run: { ...run, ...cut }, damaged: new Set(damaged) };
});

/** Faults in the processes' behaviour, as opposed to faults in their logs. */
const PROCESS_FAULTS: readonly Fault["kind"][] = [
  "lose",
  "repeat",
  "swap",
  "forge",
  "misname",
  "cut",
  "mirror",
];

/** Runs with accurate logs, some with processes that crashed. */
export const realRuns: fc.Arbitrary<Run> = fc.tuple(
  fc.integer({ min: 1, max: 4 }),
  fc.array(fc.nat(3), { minLength: 1, maxLength: 8 }),
  faults,
  processSubsets,
).map(([processes, senders, faults, crashed]) => {
  const actions = cleanActions(
    senders.map((sender) => sender % processes),
    Array.from({ length: processes }, (_, process) => process),
  );
  for (const fault of faults) if (PROCESS_FAULTS.includes(fault.kind)) plantFault(actions, fault);
  return runOfActions(actions, crashed.filter((process) => process < processes));
});

/** Formats a sample as a counterexample. */
export function describeSample({ run, damaged }: Sample): string {
  const lines = [
    `${run.processes} processes, incomplete ${[...run.incomplete]}, ` +
    `damaged ${[...damaged]}`,
  ];
  for (const [process, journal] of run.journals) {
    const tokens = actionsOf(journal).map(({ kind, sender, seq, time }) =>
      `${kind[0]}${sender}:${seq}@${time}`
    );
    lines.push(`${process}: ${tokens.join(" ")}`);
  }
  return lines.join("\n");
}
