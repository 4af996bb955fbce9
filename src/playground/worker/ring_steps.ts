/** The steps of the token and of the lock. */

import { startMs } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import type { LockRequestRecord, TokenVisit } from "../../token_ring/report/ring_report.ts";
import type { Mark, Rule, RuleStep, Transmission } from "../model/run_state.ts";
import type { Scenario } from "../model/scenario.ts";
import { processName } from "./process_names.ts";

export function listTokenSteps(
  visits: readonly TokenVisit[],
  passes: readonly Transmission[],
  { crashPlan }: Scenario,
): RuleStep[] {
  const seenEpochs = new Set<number>();
  return visits.map(({ node: machine, from: at, to, epoch }): RuleStep => {
    const name = processName(machine);
    const holdsUntilMs = Math.min(
      to,
      passes.find(({ from, sentAtMs }) => from === machine && sentAtMs >= at)?.sentAtMs ?? to,
      ...crashPlan.filter(({ process, atMs }) => process === machine && atMs >= at).map(startMs),
    );
    if (seenEpochs.has(epoch)) {
      return { at, machine, holdsUntilMs, rule: "receive-token", text: `${name} got the token` };
    }
    seenEpochs.add(epoch);
    const token = seenEpochs.size === 1 ? "the token" : `a new token, of epoch ${epoch}`;
    return {
      at,
      machine,
      holdsUntilMs,
      rule: "create-token",
      text: `${name} created ${token}`,
      mark: { kind: "detail", text: "new token", process: machine },
    };
  });
}

export function listLockSteps(request: LockRequestRecord): RuleStep[] {
  const { node: machine, requestedAt, grantedAt, endedAt } = request;
  const steps: RuleStep[] = [];
  const add = (at: Millis | null, rule: Rule, verb: string, label: string) => {
    if (at === null) return;
    const mark: Mark = {
      kind: rule === "request" ? "input" : "output",
      text: label,
      process: machine,
    };
    steps.push({ at, machine, rule, text: `${processName(machine)} ${verb} the lock`, mark });
  };
  add(requestedAt, "request", "requested", "request");
  add(grantedAt, "grant", "got", "lock");
  if (grantedAt === null) add(endedAt, "request", "stopped waiting for", "cancel");
  else add(endedAt, "release", "stopped using", "end");
  return steps;
}
