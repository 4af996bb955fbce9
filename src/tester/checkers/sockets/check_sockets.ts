/**
 * Decides the verdict on a run of socket programs.
 *
 * The tester doesn't know what the programs multicast, so equal logs aren't enough: a deadlock
 * leaves them too. The programs must also have communicated, have met the requested faults, and
 * have finished.
 */

import { type FaultPlan, startMs } from "../../../base/fault_plan.ts";
import { formatInteger, plural } from "../../../base/plural.ts";
import { sum } from "../../../base/sum.ts";
import { quoteEntry } from "../../../history/entry_text.ts";
import type { Verdict as LogVerdict, Witness } from "../../../multicast/checkers/verdict.ts";
import type { Finding } from "../../history/run_history.ts";
import type { Isolation } from "../../history/sockets/isolation.ts";
import { idleMs, survivors } from "../../history/sockets/socket_history.ts";
import { explainDuplicate } from "../advice.ts";
import { type CheckResult, isPermanentViolation, isUnmet } from "../check_run.ts";
import {
  createFinding,
  formatAt,
  formatSeconds,
  inconclusiveFinding,
  type Property,
  type Violation,
} from "../finding.ts";
import { ADVICE, type CheckedDeliveries, DESCRIPTIONS } from "../multicast.ts";
import { entryTime, type LoggedRun } from "./host_logs.ts";
import {
  explainCauses,
  explainIncomparable,
  explainMissingEntries,
  explainProgramError,
  explainShortfallAfterCrash,
  explainSurplus,
  explainTimeLimit,
  joinHints,
} from "./socket_advice.ts";

const PROTOCOL: Property = {
  property: "protocol",
  description:
    "Programs exchange packets, write readable logs, and neither fail nor exceed a limit",
};

const TERMINATION: Property = {
  property: "termination",
  description: "The run ends before its time limit",
};

const FAULTS: Property = {
  property: "faults",
  description: "The requested faults begin before the programs have finished",
};

const LOG_DESCRIPTIONS = { ...DESCRIPTIONS, integrity: "A node delivers a message at most once" };

type LogProperty = keyof typeof LOG_DESCRIPTIONS;

const OVERLOAD_ADVICE =
  "Use fewer --jobs or a less busy machine, or let the programs send more slowly";

const REPEAT_ADVICE = "Does every host deliver it twice? If messages may have the same text, say " +
  "with --deliveries N how many entries complete a log";

export function checkSocketRun(
  run: LoggedRun,
  comparison: CheckedDeliveries,
): Omit<CheckResult, "warnings"> {
  const findings = collectFindings(run, comparison).map((finding) => excuseOverload(run, finding));
  const unmet = findings.filter(isUnmet);
  const violation = unmet.find(isPermanentViolation) ??
    unmet.find(({ outcome }) => outcome === "violated");
  if (violation !== undefined) return { verdict: "wrong", findings, reason: violation };
  const reason = unmet.find(({ advice }) => advice === OVERLOAD_ADVICE) ?? unmet[0] ?? null;
  return { verdict: reason === null ? "right" : "inconclusive", findings, reason };
}

function collectFindings(run: LoggedRun, comparison: CheckedDeliveries): Finding[] {
  const { record: { nodeError }, claims: { deliveries } } = run;
  const logFindings = checkLogProperties(run, comparison);
  if (nodeError !== null) {
    const advice = joinHints([nodeError.advice, explainProgramError(run)]);
    const failure = violationAtEnd(run, nodeError.node, nodeError.sentence, advice);
    // The logs come first: they may be why it failed, as when a comparison server rejects them.
    return [
      ...logFindings.filter(({ outcome }) => outcome === "violated"),
      createFinding(PROTOCOL, failure),
    ];
  }
  return [
    ...run.ending === "timeLimit" ? [timeLimitFinding(run)] : [],
    checkProtocol(run),
    ...logFindings,
    ...deliveries === null ? [] : [checkDeliveryCount(run, deliveries)],
    ...checkFaults(run),
  ];
}

/** Returns a finding only if the run wasn't the requested test. */
function checkFaults({ missedFaults, record, claims }: LoggedRun): Finding[] {
  const [missed] = listFaults(missedFaults);
  if (missed === undefined) return [];
  if (claims.hasRandomFaults && listFaults(record.plan).length > 0) return [];
  const fault = claims.hasRandomFaults ? "first random fault" : missed.option;
  const sentence = `the ${fault} ${formatAt(missed.atMs)} never began, because the programs ` +
    "concerned had finished";
  const remedy = claims.hasRandomFaults
    ? "Set --time to how long the programs run"
    : "Plan it earlier";
  return [inconclusiveFinding(FAULTS, sentence, `${remedy}, or let the programs send for longer`)];
}

/** Lists faults by their start. */
function listFaults({ cuts, crashes, stops }: FaultPlan): { option: string; atMs: number }[] {
  return Object.entries({ "--cut": cuts, "--crash": crashes, "--stop": stops })
    .flatMap(([option, faults]) => faults.map((fault) => ({ option, atMs: startMs(fault) })))
    .sort((a, b) => a.atMs - b.atMs);
}

function timeLimitFinding(run: LoggedRun): Finding {
  const { name } = run.hosts.find(({ end }) => end === "running")!;
  const progress = run.logs.every(({ entries }) => entries.length === 0)
    ? "no log had an entry"
    : `the logs had last grown ${formatSeconds(sinceLastGrowthMs(run), 1)} earlier`;
  const sentence = `${name} was still running at the time limit, and ${progress}`;
  return inconclusiveFinding(TERMINATION, sentence, explainTimeLimit(run));
}

function sinceLastGrowthMs({ hosts, record }: LoggedRun): number {
  return Math.max(
    0,
    record.endedAt - Math.max(...hosts.map(({ log }) => log?.grewAt ?? -Infinity)),
  );
}

function checkProtocol(run: LoggedRun): Finding {
  if (run.isolation !== null) {
    return inconclusiveFinding(PROTOCOL, describeIsolation(run, run.isolation), explainCauses(run));
  }
  const damagedLog = run.logs.find(({ problemCount }) => problemCount > 0);
  if (damagedLog === undefined) return createFinding(PROTOCOL, null);
  const { line, reason } = damagedLog.problems[0]!;
  const part = line > 0 ? `line ${line} of ` : "";
  return inconclusiveFinding(PROTOCOL, `${part}${damagedLog.name}'s log can't be read: ${reason}`);
}

function describeIsolation({ hosts, logs }: LoggedRun, { host, from }: Isolation): string {
  const others = hosts.length === logs.length ? "another host" : "another host with a log";
  const source = from === null ? others : `${hosts[from]!.name}, directly or through ${others}`;
  return `${hosts[host]!.name} received no UDP or TCP data from ${source}`;
}

function checkLogProperties(
  run: LoggedRun,
  { checkResult: { verdicts } }: CheckedDeliveries,
): Finding[] {
  const { order, pattern, deliveries } = run.claims;
  const promised = new Set<string>(["integrity", "agreement", ...order]);
  const listed = new Set([...promised, "total"]);
  if (pattern?.hasMessageIds) listed.add("fifo");
  // Only the count can show that a text which all logs repeat is several messages.
  const hasEqualRepeats = verdicts.integrity.outcome === "inconclusive" &&
    verdicts.agreement.outcome === "holds";
  if (hasEqualRepeats && deliveries !== null) promised.delete("integrity");
  const properties = Object.keys(LOG_DESCRIPTIONS) as LogProperty[];
  return properties.filter((property) => listed.has(property)).map((property) => {
    const description = LOG_DESCRIPTIONS[property];
    const isPromised = promised.has(property);
    const finding = toFinding(run, { property, description, isPromised }, verdicts[property]);
    return property === "integrity" && hasEqualRepeats
      ? { ...finding, advice: REPEAT_ADVICE }
      : finding;
  });
}

function toFinding(run: LoggedRun, property: Property, { reason, witness }: LogVerdict): Finding {
  if (reason === null) return createFinding(property, witness && toViolation(run, witness));
  const violation = property.property === "agreement" ? findIsolatedGap(run) : null;
  return violation === null
    ? inconclusiveFinding(property, reason, explainIncomparable(run))
    : createFinding(property, violation);
}

/**
 * Logs with nothing in common may just write the same messages differently, but not if a host has
 * received nothing.
 */
function findIsolatedGap(run: LoggedRun): Violation | null {
  const { isolation, logs, network } = run;
  if (isolation === null || network.hosts[isolation.host]!.received > 0) return null;
  const { name, entries, isPrefix, problemCount } = logs[isolation.host]!;
  if (isPrefix || problemCount > 0) return null;
  const texts = new Set(entries.map(({ text }) => text));
  for (const other of survivors(run).map((host) => logs[host]!)) {
    const entry = other.entries.find(({ text }) => !texts.has(text));
    if (entry === undefined) continue;
    const sentence = `${other.name} delivered ${quoteEntry(entry.text)}, but ${name}, which ` +
      "received no packet with data, never did";
    return violationAtEnd(run, isolation.host, sentence, explainCauses(run));
  }
  return null;
}

function toViolation(run: LoggedRun, witness: Witness): Violation {
  const { property, sentence, processes, positions } = witness;
  const times = processes.flatMap((host, i) => entryTime(run, host, positions[i]!) ?? []);
  return {
    sentence,
    advice: explainViolation(run, witness),
    requests: [],
    nodes: processes,
    at: times.length === 0 ? run.record.endedAt : Math.max(...times),
    mayResolve: property === "agreement",
  };
}

function explainViolation(run: LoggedRun, { property, positions }: Witness): string | null {
  if (positions.includes(-1)) return explainMissingEntries(run);
  return joinHints([
    property === "integrity" ? explainDuplicate(run.record) : ADVICE[property as LogProperty]!,
    run.claims.pattern === undefined ? "If a quoted entry isn't a delivery, use --pattern" : null,
  ]);
}

function checkDeliveryCount(run: LoggedRun, expected: number): Finding {
  const { logs } = run;
  const property = {
    property: "deliveries",
    description: `Each log has ${plural(expected, "entry", "entries")}`,
  };
  const ahead = logs.findIndex(({ entries }) => entries.length > expected);
  if (ahead >= 0) {
    const sentence = describeCount(run, ahead, expected);
    return createFinding(property, violationAtEnd(run, ahead, sentence, explainSurplus(run)));
  }
  const hostsBehind = survivors(run).filter((host) => logs[host]!.entries.length < expected);
  const behind = hostsBehind.find((host) => !logs[host]!.isPrefix) ?? hostsBehind[0];
  if (behind === undefined) return createFinding(property, null);
  return shortfallFinding(run, property, behind, expected);
}

function shortfallFinding(
  run: LoggedRun,
  property: Property,
  host: number,
  expected: number,
): Finding {
  const { logs, hosts, ending } = run;
  const count = describeCount(run, host, expected);
  const advice = explainMissingEntries(run);
  if (logs[host]!.isPrefix || logs[host]!.problemCount > 0) {
    return inconclusiveFinding(property, `${count}, but its log may be incomplete`, advice);
  }
  if (hosts.some(({ end }) => end === "crashed")) {
    const isExcused = ending === "exited" && hasSurvivorsShare(run, expected);
    return inconclusiveFinding(
      { ...property, isPromised: !isExcused },
      `${count}, but a crashed host may not have sent all its messages`,
      explainShortfallAfterCrash(run),
    );
  }
  const stall = ending === "timeLimit"
    ? `, and no log grew in the last ${formatSeconds(idleMs(run), 1)}`
    : "";
  const violation = violationAtEnd(run, host, count + stall, advice);
  return createFinding(property, { ...violation, mayResolve: true });
}

function describeCount({ logs }: LoggedRun, host: number, expected: number): string {
  const { name, entries } = logs[host]!;
  const count = plural(entries.length, "entry", "entries");
  return `${name} logged ${count} instead of ${formatInteger(expected)}`;
}

/** Whether the survivors logged as many entries as they send, if all hosts send equally many. */
function hasSurvivorsShare(run: LoggedRun, expected: number): boolean {
  const liveLogs = survivors(run).map((host) => run.logs[host]!);
  const share = expected * liveLogs.length / run.logs.length;
  return liveLogs.every(({ entries }) => entries.length >= share);
}

/** A program may rely on links without loss, so any violation may be due to an unplanned drop. */
function excuseOverload({ network, record }: LoggedRun, finding: Finding): Finding {
  const { kernelDrops, queueDrops, latePackets } = network.overload;
  // A late switch forwards in bursts, which may overflow a socket's buffer.
  const burstDrops = latePackets > 0 ? sum(network.receiveBufferDrops) : 0;
  const dropped = kernelDrops + queueDrops + burstDrops;
  if (dropped === 0 || finding.outcome !== "violated" || record.nodeError?.kind === "excess") {
    return finding;
  }
  const sentence = `${finding.sentence}; however, this machine was overloaded and dropped ${
    plural(dropped, "packet")
  }`;
  return inconclusiveFinding(finding, sentence, OVERLOAD_ADVICE);
}

function violationAtEnd(
  { record }: LoggedRun,
  host: number,
  sentence: string,
  advice: string | null,
): Violation {
  return { sentence, advice, requests: [], nodes: [host], at: record.endedAt };
}
