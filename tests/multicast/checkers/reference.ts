/**
 * Reference checkers, deliberately simple: quadratic or worse, straight from the definitions, with
 * messages as strings. Property tests compare the fast checkers with these.
 */

import type { LatencyEndpoint, Run } from "../../../src/history/run.ts";
import {
  type Outcome,
  PROPERTIES,
  type Property,
} from "../../../src/multicast/checkers/verdict.ts";
import { type Action, actionsOf } from "./script.ts";

/** A property of deliveries alone. */
export type DeliveryProperty = Exclude<Property, "views">;

export const DELIVERY_PROPERTIES = PROPERTIES.filter((property) => property !== "views");

/** A run as plain lists. */
export class ReferenceRun {
  readonly processes: number;
  readonly actions = new Map<number, Action[]>();
  readonly complete = new Set<number>();
  readonly damaged: ReadonlySet<number>;
  readonly cut: ReadonlySet<number>;

  constructor(run: Run, damaged: ReadonlySet<number> = new Set()) {
    this.processes = run.processes;
    this.damaged = damaged;
    this.cut = run.cut ?? new Set();
    for (const [process, journal] of run.journals) {
      this.actions.set(process, actionsOf(journal));
      if (!run.incomplete.has(process) && !damaged.has(process)) this.complete.add(process);
    }
  }

  get present(): number[] {
    return [...this.actions.keys()].sort((a, b) => a - b);
  }

  of(process: number, kind: Action["kind"]): string[] {
    return (this.actions.get(process) ?? []).filter((action) => action.kind === kind).map(nameOf);
  }

  /** A process's deliveries, duplicates included. */
  log(process: number): string[] {
    return this.of(process, "deliver");
  }

  wasLogged(message: string): boolean {
    return this.of(senderOf(message), "multicast").includes(message);
  }

  get hasLoggedMulticasts(): boolean {
    return this.present.some((process) => this.of(process, "multicast").length > 0);
  }

  neverMulticast(message: string): boolean {
    if (!this.hasLoggedMulticasts || this.wasLogged(message)) return false;
    const sender = senderOf(message);
    return this.actions.has(sender) ? this.complete.has(sender) : sender >= this.processes;
  }

  get delivered(): string[] {
    return [...new Set(this.present.flatMap((process) => this.log(process)))];
  }

  /** The messages that were multicast, as far as any log shows. */
  get multicast(): string[] {
    const logged = this.present.flatMap((process) => this.of(process, "multicast"));
    return [...new Set([...logged, ...this.delivered.filter((m) => !this.neverMulticast(m))])];
  }

  /** Whether the logs show everything that happened until each process stopped. */
  get isFullyObserved(): boolean {
    return this.present.length >= this.processes &&
      this.present.every((process) => !this.damaged.has(process) && !this.cut.has(process));
  }

  /**
   * A sender's messages in the sequence in which it certainly multicast them: as its own log has
   * them, and then by their numbers, up to the first that may be missing.
   */
  sequenceOf(sender: number): string[] {
    const senderMessages = this.multicast.filter((m) => senderOf(m) === sender);
    const logged = this.hasLoggedMulticasts ? [...new Set(this.of(sender, "multicast"))] : [];
    const isNumbered = logged.every((m, i) => i === 0 || seqOf(m) > seqOf(logged[i - 1]!));
    const sequence = this.damaged.has(sender) ? [] : logged;
    if (!isNumbered) return sequence;
    const first = this.multicast.some((m) => seqOf(m) === 0) ? 0 : 1;
    let next = sequence.length === 0 ? first : seqOf(sequence.at(-1)!) + 1;
    for (; senderMessages.includes(`${sender}:${next}`); next++) sequence.push(`${sender}:${next}`);
    return sequence;
  }

  /** Whether a message was delivered whose position in its sender's sequence is uncertain. */
  get hasUncertainSequence(): boolean {
    return this.multicast.some((m) =>
      this.delivered.includes(m) && !this.sequenceOf(senderOf(m)).includes(m)
    );
  }
}

function nameOf({ sender, seq }: Action): string {
  return `${sender}:${seq}`;
}

function senderOf(message: string): number {
  return Number(message.split(":")[0]);
}

function seqOf(message: string): number {
  return Number(message.split(":")[1]);
}

function verdict(violated: boolean, isInconclusive: boolean): Outcome {
  return violated ? "violated" : isInconclusive ? "inconclusive" : "holds";
}

/** Each property's verdict by its definition, applied to the logs as they are. */
const DEFINITIONS: Record<DeliveryProperty, (run: ReferenceRun) => Outcome> = {
  integrity(run) {
    const twice = run.present.some((p) => new Set(run.log(p)).size < run.log(p).length);
    const unknown = run.delivered.some((m) => run.neverMulticast(m));
    const early = run.present.some((p) => {
      const actions = run.actions.get(p)!;
      return actions.some((action, i) =>
        action.kind === "deliver" && action.sender === p && run.wasLogged(nameOf(action)) &&
        !actions.slice(0, i).some((other) =>
          other.kind === "multicast" && nameOf(other) === nameOf(action)
        )
      );
    });
    return verdict(
      twice || unknown || early,
      run.present.length === 0 || run.delivered.some((m) => !run.wasLogged(m)),
    );
  },

  validity(run) {
    const processesMissingOwn = run.present.filter((p) =>
      run.of(p, "multicast").some((m) => !run.log(p).includes(m))
    );
    return verdict(
      processesMissingOwn.some((p) => run.complete.has(p)),
      processesMissingOwn.length > 0 || run.present.length === 0 ||
        run.present.length < run.processes ||
        (!run.hasLoggedMulticasts && run.delivered.length > 0),
    );
  },

  agreement(run) {
    const allProcesses = Array.from({ length: run.processes }, (_, p) => p);
    const missingProcesses = run.delivered.flatMap((m) =>
      allProcesses.filter((p) => !run.log(p).includes(m))
    );
    return verdict(
      missingProcesses.some((p) => run.complete.has(p)),
      missingProcesses.length > 0 || run.present.length === 0,
    );
  },

  fifo(run) {
    const faults = run.present.flatMap((p) =>
      run.log(p).flatMap((m) =>
        earlierOfSender(run, m).map((earlier) => checkDeliveredBefore(run, p, earlier, m))
      )
    );
    return verdict(
      faults.includes("violated"),
      run.present.length === 0 || faults.includes("inconclusive") || run.hasUncertainSequence,
    );
  },

  causal(run) {
    const messages = allMessages(run);
    const direct = new Map(messages.map((m) => [m, directDependencies(run, m)]));
    const faults: Outcome[] = [];
    for (const p of run.present) {
      for (const m of run.log(p)) {
        const dependencies = run.damaged.has(p) ? direct.get(m)! : reachableFrom(direct, m);
        for (const d of dependencies) if (d !== m) faults.push(checkDeliveredBefore(run, p, d, m));
      }
    }
    return verdict(
      faults.includes("violated"),
      run.present.length === 0 || faults.includes("inconclusive") || run.hasUncertainSequence ||
        run.delivered.some((m) => !run.wasLogged(m) && !run.neverMulticast(m)),
    );
  },

  total(run) {
    const after = new Map<string, Set<string>>(run.delivered.map((m) => [m, new Set()]));
    for (const p of run.present) {
      const log = [...new Set(run.log(p))];
      log.forEach((m, i) => log.slice(i + 1).forEach((later) => after.get(m)!.add(later)));
    }
    return verdict(
      run.delivered.some((m) => reachableFrom(after, m).has(m)),
      run.present.length === 0 || (run.present.length === 1 && run.processes > 1),
    );
  },

  prefix(run) {
    const intactLogs = run.present.filter((p) => !run.damaged.has(p));
    const candidates = intactLogs.length > 0 ? intactLogs : run.present;
    const length = Math.max(...candidates.map((p) => run.log(p).length));
    const longest = candidates.map((p) => run.log(p)).find((log) => log.length === length) ?? [];
    const diverging = run.present.filter((p) =>
      run.log(p).some((m, i) => i < longest.length && m !== longest[i])
    );
    return verdict(
      intactLogs.some((p) => diverging.includes(p)),
      diverging.length > 0 || run.present.length === 0 ||
        (run.present.length === 1 && run.processes > 1),
    );
  },

  clock(run) {
    let violated = false;
    let timed = false;
    for (const p of run.present) {
      const actions = run.actions.get(p)!.filter(({ time }) => !Number.isNaN(time));
      timed ||= actions.length > 0;
      actions.forEach((later, i) => {
        for (const earlier of actions.slice(0, i)) {
          if (earlier.kind === "deliver" !== (later.kind === "deliver")) continue;
          violated ||= later.kind === "deliver"
            ? later.time < earlier.time
            : later.time <= earlier.time;
        }
        if (later.kind === "multicast") return;
        const multicast = run.actions.get(later.sender)?.find((action) =>
          action.kind === "multicast" && action.seq === later.seq
        );
        if (multicast === undefined) return;
        violated ||= later.kind === "receive"
          ? later.time <= multicast.time
          : later.time < multicast.time;
      });
    }
    return verdict(violated, run.present.length === 0 || !timed);
  },
};

/** The expected verdicts: `holds` becomes `inconclusive` if the logs don't show the whole run. */
export const REFERENCE = Object.fromEntries(
  Object.entries(DEFINITIONS).map(([property, definition]) => [property, (run: ReferenceRun) => {
    const outcome = definition(run);
    return outcome === "holds" && !run.isFullyObserved ? "inconclusive" : outcome;
  }]),
) as Record<DeliveryProperty, (run: ReferenceRun) => Outcome>;

/** Checks whether p delivered `earlier` before `m`. p must have delivered `m`. */
function checkDeliveredBefore(run: ReferenceRun, p: number, earlier: string, m: string): Outcome {
  const log = run.log(p);
  if (!log.includes(earlier)) return run.damaged.has(p) ? "inconclusive" : "violated";
  return log.indexOf(earlier) < log.indexOf(m) ? "holds" : "violated";
}

/** The messages that a message's sender had certainly multicast before it. */
export function earlierOfSender(run: ReferenceRun, message: string): string[] {
  const sequence = run.sequenceOf(senderOf(message));
  return sequence.slice(0, Math.max(0, sequence.indexOf(message)));
}

/**
 * Returns the messages that must precede a message: all that its sender multicast or delivered
 * before it.
 */
export function directDependencies(run: ReferenceRun, message: string): Set<string> {
  const actions = run.actions.get(senderOf(message)) ?? [];
  const multicast = actions.findIndex((action) =>
    action.kind === "multicast" && nameOf(action) === message
  );
  const before = actions.slice(0, Math.max(0, multicast)).filter(({ kind }) => kind !== "receive");
  return new Set([...earlierOfSender(run, message), ...before.map(nameOf)]);
}

function allMessages(run: ReferenceRun): string[] {
  return [...new Set(run.present.flatMap((p) => run.actions.get(p)!.map(nameOf)))];
}

function reachableFrom(edges: ReadonlyMap<string, ReadonlySet<string>>, from: string): Set<string> {
  const reached = new Set<string>();
  const open = [from];
  for (let m = open.pop(); m !== undefined; m = open.pop()) {
    for (const next of edges.get(m) ?? []) {
      if (reached.has(next)) continue;
      reached.add(next);
      open.push(next);
    }
  }
  return reached;
}

/** Computes the measures by brute force. */
export function referenceMeasures(run: ReferenceRun) {
  const logs = run.present.map((p) => run.log(p));
  const intactLogs = run.present.filter((p) => !run.damaged.has(p) && !run.cut.has(p)).map((p) =>
    run.log(p)
  );
  const rounds = Math.max(0, ...logs.map((log) => log.length));
  const arePrefixes = intactLogs.every((a) =>
    intactLogs.every((b) => a.every((m, i) => i >= b.length || m === b[i]))
  );
  let roundsOutOfOrder = 0;
  for (let i = 0; i < rounds && !arePrefixes; i++) {
    if (new Set(intactLogs.map((log) => log[i])).size > 1) roundsOutOfOrder++;
  }
  const { multicast } = run;
  const lost = multicast.flatMap((m) => intactLogs.filter((log) => !log.includes(m))).length;
  const open = run.present.filter((p) =>
    !run.damaged.has(p) && !run.cut.has(p) && !run.complete.has(p)
  ).map((p) => run.log(p));
  const pending = multicast.flatMap((m) => open.filter((log) => !log.includes(m))).length;
  const duplicated = logs.flatMap((log) => log.filter((m, i) => log.indexOf(m) < i)).length;
  const deduplicated = logs.map((log) => [...new Set(log)]);
  const length = Math.max(0, ...deduplicated.map((log) => log.length));
  const reference = deduplicated.find((log) => log.length === length) ?? [];
  let moved = 0;
  let inversions = 0;
  for (const log of deduplicated) {
    const common = log.filter((m) => reference.includes(m)).map((m) => reference.indexOf(m));
    moved += common.length - longestIncreasing(common);
    inversions += countPairs(common, (a, b) => a > b);
  }
  return {
    compared: intactLogs.length,
    messages: multicast.length,
    rounds,
    roundsOutOfOrder,
    lost,
    pending,
    duplicated,
    moved,
    inversions,
  };
}

/** The length of the longest increasing subsequence, by quadratic dynamic programming. */
export function longestIncreasing(sequence: readonly number[]): number {
  const ending: number[] = [];
  sequence.forEach((element, i) => {
    ending.push(1 + Math.max(0, ...ending.filter((_, j) => j < i && sequence[j]! < element)));
  });
  return Math.max(0, ...ending);
}

/** Counts the ordered pairs of elements that satisfy the predicate. */
export function countPairs(
  sequence: readonly number[],
  predicate: (a: number, b: number) => boolean,
): number {
  return sequence.flatMap((a, i) => sequence.slice(i + 1).filter((b) => predicate(a, b))).length;
}

/** Computes the latencies directly from their definition. */
export function referenceLatencies(run: Run, of: LatencyEndpoint): Float64Array {
  const reference = new ReferenceRun(run);
  const { present, complete } = reference;
  const awaited = complete.size > 0 ? [...complete] : present;
  const timeOf = (process: number, kind: Action["kind"], message: string) =>
    reference.actions.get(process)?.find((action) =>
      action.kind === kind && nameOf(action) === message
    )?.at;
  const messages = new Set(present.flatMap((process) => reference.of(process, "multicast")));
  return Float64Array.from([...messages].flatMap((message) => {
    const sender = senderOf(message);
    if (of === "last-delivery" && !awaited.every((p) => reference.log(p).includes(message))) {
      return [];
    }
    const receivers = of === "last-delivery" ? present : [sender];
    const latenciesMs = receivers.map((p) =>
      timeOf(p, "deliver", message)! - timeOf(sender, "multicast", message)!
    ).filter((ms) => !Number.isNaN(ms));
    return latenciesMs.length === 0 ? [] : [Math.max(...latenciesMs)];
  }));
}
