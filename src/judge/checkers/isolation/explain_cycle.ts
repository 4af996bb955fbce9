/** Finds a cycle that a level forbids, names it as Adya and Elle do, and explains each step. */

import { briefJson } from "../../../base/json_text.ts";
import { findCycle } from "./cycles.ts";
import { type Dependencies, isInferred, type Rules, type VersionOrder } from "./dependencies.ts";
import type { EdgeKind } from "./graph.ts";
import { type Anomaly, describeRead, type NameOf, type Version } from "./indexed_history.ts";
import type { StricterRule } from "./stricter_rules.ts";

/** A dependency between two transactions of a cycle. */
interface Step {
  readonly from: number;
  readonly to: number;
  readonly kind: Exclude<EdgeKind, "link">;
  /** The version that was read, for `wr`. */
  readonly read: Version | null;
  /** For `ww`, `inferred` and `rw`. */
  readonly order: VersionOrder | null;
}

export function findForbiddenCycle(dependencies: Dependencies): Anomaly | null {
  const { graph, history, rules } = dependencies;
  const allowsConsecutiveRw = rules.rwCycles === "nonadjacent";
  const anyCycle = findCycle(graph, allowsConsecutiveRw);
  if (anyCycle === null) return null;
  // Inferred dependencies are the hardest to understand, and are seldom needed.
  const cycle = anyCycle.some((edge) => graph.kind(edge) === "inferred")
    ? findCycle(graph, allowsConsecutiveRw, "inferred") ?? anyCycle
    : anyCycle;
  const steps = toSteps(dependencies, cycle);
  const stricterRules = steps.flatMap((step) => stricterRulesOf(step, dependencies));
  return history.createAnomaly(nameCycle(steps, rules), (name) => {
    for (const { from } of steps) name(from);
    const explanations = steps.map((step) => explainStep(step, rules, name));
    return `no order explains these transactions: ${explanations.join("; ")}`;
  }, stricterRules);
}

function stricterRulesOf(
  { to, kind, read, order }: Step,
  dependencies: Dependencies,
): StricterRule[] {
  if (read !== null) return dependencies.stricterRulesOfRead(to, read);
  if (order === null) return [];
  const { reason } = order;
  const rules: StricterRule[] = reason === "initial" || reason === "list" ? [] : [reason];
  return kind === "inferred" && !isInferred(order) ? [...rules, "write-conflict"] : rules;
}

function toSteps({ graph, history, orders }: Dependencies, cycle: readonly number[]): Step[] {
  const steps: Step[] = [];
  for (const edge of cycle) {
    const kind = graph.kind(edge);
    if (kind === "link") continue;
    const previous = steps.at(-1);
    const hasOrder = kind === "ww" || kind === "inferred" || kind === "rw";
    const step: Step = {
      from: previous?.to ?? graph.from(cycle[0]!),
      to: graph.to(edge),
      kind,
      read: kind === "wr" ? history.versions[graph.evidence(edge)]! : null,
      order: hasOrder ? orders[graph.evidence(edge)]! : null,
    };
    const merged = previous === undefined ? null : mergeSteps(previous, step);
    if (merged === null) steps.push(step);
    else steps[steps.length - 1] = merged;
  }
  return steps;
}

/** Skips the transaction between two steps along one client's session, or along one list. */
function mergeSteps(a: Step, b: Step): Step | null {
  if (a.from === b.to) return null;
  if (a.kind === "session" && b.kind === "session") return { ...a, to: b.to };
  if (a.kind !== "ww" || b.kind !== "ww" || a.order!.reason !== "list") return null;
  const [entry, exit] = [a.order!.later, b.order!.earlier];
  if (entry.key !== exit.key || entry.step > exit.step) return null;
  return { ...a, to: b.to, order: { ...a.order!, later: b.order!.later } };
}

function nameCycle(steps: readonly Step[], rules: Rules): string {
  const has = (kind: "time" | "session") =>
    steps.some((step) => step.kind === kind || step.order?.reason === kind);
  if (steps.some(({ kind }) => kind === "inferred")) {
    // Which anomaly this is depends on the true order of the writes.
    if (rules.respectsSessions) return "A stale read or write";
    if (rules.rwCycles === "none") return "A fractured read";
    return rules.rwCycles === "all"
      ? "A cycle with anti-dependencies (G2), such as a write skew"
      : "A read skew (G-single, G-nonadjacent)";
  }
  const code = classify(steps);
  if (has("time")) return `A stale read or write (${code}-realtime)`;
  if (has("session")) return `A stale read or write (${code}-process)`;
  return CYCLE_NAMES[code];
}

const CYCLE_NAMES = {
  "G0": "A cycle of writes (G0)",
  "G1c": "A circular flow of information (G1c)",
  "G-single": "A read skew (G-single)",
  "G-nonadjacent": "A long fork (G-nonadjacent)",
  "G2-item": "A cycle with anti-dependencies (G2-item), such as a write skew",
} as const;

function classify(steps: readonly Step[]): keyof typeof CYCLE_NAMES {
  const rwCount = steps.filter(({ kind }) => kind === "rw").length;
  if (rwCount === 0) return steps.some(({ kind }) => kind === "wr") ? "G1c" : "G0";
  if (rwCount === 1) return "G-single";
  const hasAdjacent = steps.some(({ kind }, i) => kind === "rw" && steps.at(i - 1)!.kind === "rw");
  return hasAdjacent ? "G2-item" : "G-nonadjacent";
}

function explainStep({ from, to, kind, read, order }: Step, rules: Rules, name: NameOf): string {
  const [a, b] = [name(from), name(to)];
  if (kind === "time") return `${a} had ended before ${b} began`;
  if (kind === "session") return `the client of ${a} sent ${b} later`;
  if (order === null) return `${b} ${describeRead(read!)}, which ${a} wrote`;
  const { earlier, later, reason } = order;
  const [older, newer] = [briefJson(earlier.value), briefJson(later.value)];
  const isReader = from !== earlier.writer;
  if (reason === "list") {
    return isReader
      ? `${a} read ${earlier.key} without the ${newer} that ${b} appended`
      : `${b} appended ${newer} to ${earlier.key} after the ${older} of ${a} (as the read of ` +
        `${name(order.second!)} shows)`;
  }
  const proof = isInferred(order) ? ` (${justify(order, rules, name)})` : "";
  if (isReader) return `${a} ${describeRead(earlier)}, which ${b} replaced with ${newer}${proof}`;
  if (reason === "read-write") {
    return `${b} ${describeRead(earlier)}, which ${a} wrote, and replaced it`;
  }
  if (reason === "write-read") {
    return `${a} wrote ${older} to ${earlier.key}, and then read the ${newer} of ${b} there`;
  }
  return `${b} wrote ${newer} to ${earlier.key} after the ${older} of ${a}${proof}`;
}

function justify(order: VersionOrder, { dataType }: Rules, name: NameOf): string {
  const describeAccess = (transaction: number, { writer, value }: Version) =>
    `${name(transaction)} ${transaction === writer ? "wrote" : "read"} ${briefJson(value)}`;
  const first = describeAccess(order.first!, order.earlier);
  const second = describeAccess(order.second!, order.later);
  switch (order.reason) {
    case "atomic":
      return `${second}${dataType === "lists" ? " last" : ""}, and saw another write of ${
        name(order.first!)
      }`;
    case "session":
      return `${first}, and later the same client's ${second}`;
    case "time":
      return `${first} and had ended before ${second}`;
    default:
      return `${first}, and other dependencies put that before ${second}`;
  }
}
