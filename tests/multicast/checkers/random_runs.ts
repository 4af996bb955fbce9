/** Random small runs for property tests: clean ones with a few faults, and pure noise. */

import fc from "fast-check";
import type { Run } from "../../../src/history/run.ts";
import { type Action, actionsOf, cleanActions, runOfActions } from "./script.ts";

/** A run, and which of its journals are said to be damaged. */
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

/** A fault in a run. `process` and `place` select where. */
export interface Fault {
  kind: typeof FAULTS[number];
  process: number;
  place: number;
}

const faults: fc.Arbitrary<Fault[]> = fc.array(
  fc.record({ kind: fc.constantFrom(...FAULTS), process: fc.nat(3), place: fc.nat(30) }),
  { maxLength: 3 },
);

/** Plants one fault, if the run has anything to break. */
export function plant(actions: Action[][], { kind, process, place }: Fault): void {
  const own = actions[process % actions.length]!;
  const deliveries = [...own.keys()].filter((i) => own[i]!.kind === "deliver");
  if (kind === "no clocks") {
    for (const action of actions.flat()) action.time = NaN;
    return;
  }
  if (kind === "deliveries only") {
    actions.forEach((all, i) => actions[i] = all.filter((action) => action.kind === "deliver"));
    return;
  }
  if (deliveries.length === 0) return;
  const i = deliveries[place % deliveries.length]!;
  const next = deliveries[(place + 1) % deliveries.length]!;
  const action = own[i]!;
  switch (kind) {
    case "lose":
      return void own.splice(i, 1);
    case "repeat":
      return void own.splice(next, 0, { ...action, time: own[next]!.time });
    case "swap": // The messages change places; each position keeps its time.
      [own[i], own[next]] = [
        { ...own[next]!, time: action.time, at: action.at },
        { ...action, time: own[next]!.time, at: own[next]!.at },
      ];
      return;
    case "forge":
      return void own.splice(i, 0, { ...action, sender: place % 6, seq: 1 + place % 9 });
    case "forget": { // A multicast is missing from the log.
      const multicast = own.findIndex((other) => other.kind === "multicast");
      if (multicast >= 0) own.splice(multicast, 1);
      return;
    }
    case "misname":
      return void (own[i] = { ...action, seq: 97 - place % 3 });
    case "stop clock":
      return void (own[place % own.length]!.time = 1);
    case "cut":
      return void own.splice(i);
    case "mirror": { // Everything is delivered in the opposite order.
      const messages = deliveries.map((j) => own[j]!).reverse();
      deliveries.forEach((j, k) => own[j] = { ...messages[k]!, time: own[j]!.time });
      return;
    }
  }
}

const broken: fc.Arbitrary<Action[][]> = fc.integer({ min: 1, max: 4 }).chain((processes) =>
  fc.tuple(
    fc.array(fc.nat(processes - 1), { maxLength: 8 }),
    fc.array(fc.nat(3), { minLength: processes, maxLength: processes }),
    faults,
  )
).map(([senders, lags, faults]) => {
  const actions = cleanActions(senders, lags);
  for (const fault of faults) plant(actions, fault);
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
  actions.map((own, process) =>
    own.map((action) =>
      (action.kind === "multicast" ? { ...action, sender: process } : action) as Action
    )
  )
);

/** Deliveries of a few messages in any order, without multicasts: for the orders. */
const shuffles: fc.Arbitrary<Action[][]> = fc.array(
  fc.shuffledSubarray([1, 2, 3], { minLength: 2, maxLength: 2 }),
  { minLength: 3, maxLength: 4 },
).map((logs) =>
  logs.map((seqs) =>
    seqs.map((sender): Action => ({ kind: "deliver", sender, seq: 1, time: NaN, at: NaN }))
  )
);

const anywhere = fc.oneof(
  { weight: 3, arbitrary: fc.constant<number[]>([]) },
  { weight: 1, arbitrary: fc.array(fc.nat(3), { maxLength: 2 }) },
);

/** Runs of all kinds, with journals missing, incomplete and damaged. */
export const samples: fc.Arbitrary<Sample> = fc.record({
  actions: fc.oneof({ weight: 3, arbitrary: broken }, noise, shuffles),
  missing: anywhere,
  incomplete: anywhere,
  damaged: anywhere,
  isCut: fc.boolean(),
}).map(({ actions, missing, incomplete, damaged, isCut }) => {
  const logs = actions.map((own, process) => missing.includes(process) ? null : own);
  const run = runOfActions(logs, incomplete);
  const cut = isCut && incomplete.length > 0 ? { cut: new Set(incomplete) } : {};
  return { run: { ...run, ...cut }, damaged: new Set(damaged) };
});

/** Faults that happen, rather than faults of a log. */
const HAPPEN: readonly Fault["kind"][] = [
  ...["lose", "repeat", "swap", "forge", "misname", "cut", "mirror"] as const,
];

/** Whole runs as they really happened, some with processes that crashed. */
export const happenings: fc.Arbitrary<Run> = fc.tuple(
  fc.integer({ min: 1, max: 4 }),
  fc.array(fc.nat(3), { minLength: 1, maxLength: 8 }),
  faults,
  anywhere,
).map(([processes, senders, faults, crashed]) => {
  const actions = cleanActions(
    senders.map((sender) => sender % processes),
    Array.from({ length: processes }, (_, process) => process),
  );
  for (const fault of faults) if (HAPPEN.includes(fault.kind)) plant(actions, fault);
  return runOfActions(actions, crashed.filter((process) => process < processes));
});

/** A sample as a counterexample should be printed. */
export function describeSample({ run, damaged }: Sample): string {
  const lines = [
    `${run.processes} processes, incomplete ${[...run.incomplete]}, ` +
    `damaged ${[...damaged]}`,
  ];
  for (const [process, journal] of run.journals) {
    const words = actionsOf(journal).map(({ kind, sender, seq, time }) =>
      `${kind[0]}${sender}:${seq}@${time}`
    );
    lines.push(`${process}: ${words.join(" ")}`);
  }
  return lines.join("\n");
}
