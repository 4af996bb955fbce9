/**
 * Decides the verdict on a run of socket programs.
 *
 * The tester doesn't know what the programs multicast, so equal logs aren't enough: a deadlock
 * leaves them too. The programs must also have communicated, have met the requested faults, and
 * have finished or, if they are endless, still be delivering.
 */

import { type FaultPlan, startMs } from "../../../base/fault_plan.ts";
import { formatSeconds } from "../../../base/format_seconds.ts";
import { formatInteger, plural } from "../../../base/plural.ts";
import { sum } from "../../../base/sum.ts";
import { quoteEntry } from "../../../history/entry_text.ts";
import type { Verdict as LogVerdict, Witness } from "../../../multicast/checkers/verdict.ts";
import type { Finding } from "../../history/run_history.ts";
import { hasConcurrentMessages } from "../../history/sockets/concurrency.ts";
import type { Isolation } from "../../history/sockets/isolation.ts";
import { idleMs, loggingHosts, silentMs, survivors } from "../../history/sockets/socket_history.ts";
import { explainDuplicate } from "../advice.ts";
import { type CheckResult, isPermanentViolation, isUnmet } from "../check_run.ts";
import {
  createFinding,
  formatAt,
  inconclusiveFinding,
  type Property,
  type Violation,
} from "../finding.ts";
import { ADVICE, type CheckedDeliveries, DESCRIPTIONS } from "../multicast.ts";
import { checkScript } from "./check_script.ts";
import { entryTime, isSilent, type LoggedRun, stallMs } from "./host_logs.ts";
import { findSetUpProblem, type SetUpProblem } from "./set_up.ts";
import {
  explainCauses,
  explainIncomparable,
  explainMissingEntries,
  explainProgramError,
  explainSequentialSends,
  explainShortfallAfterCrash,
  explainSurplus,
  explainTimeLimit,
  joinHints,
  quoteStdout,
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

const LIVENESS: Property = {
  property: "liveness",
  description: "Each log is still growing at the time limit",
};

const FAULTS: Property = {
  property: "faults",
  description: "The requested faults begin before the programs have finished",
};

const LOG_DESCRIPTIONS = {
  ...DESCRIPTIONS,
  integrity: "A node delivers a message at most once",
  prefix: "Each log is a prefix of the longest",
};

type LogProperty = keyof typeof LOG_DESCRIPTIONS;

const OVERLOAD_ADVICE =
  "Use fewer --jobs or a less busy machine, or let the programs send more slowly";

const REPEAT_ADVICE = "Does every host deliver it twice? If messages may have the same text, say " +
  "with --deliveries N how many entries complete a log";

const COUNT_ADVICE = "Say with --deliveries N how many entries complete a log";

export function checkSocketRun(
  run: LoggedRun,
  comparison: CheckedDeliveries,
): Omit<CheckResult, "warnings"> & { readonly problem: SetUpProblem | null } {
  const collected = collectFindings(run, comparison).map((finding) => excuseOverload(run, finding));
  const problem = collected.some(isUnmet) ? findSetUpProblem(run) : null;
  const excused = problem === null ? collected : excuseSetUp(run, collected, problem);
  const findings = excused.some(isUnmet) ? excused : excused.map((each) => requireProof(run, each));
  const unmet = findings.filter(isUnmet);
  const violation = unmet.find(isPermanentViolation) ??
    unmet.find(({ outcome }) => outcome === "violated");
  if (violation !== undefined) return { verdict: "wrong", findings, reason: violation, problem };
  const reason = unmet.find(({ advice }) => advice === OVERLOAD_ADVICE) ?? unmet[0] ?? null;
  return { verdict: reason === null ? "right" : "inconclusive", findings, reason, problem };
}

/** Makes a property of equal logs inconclusive if a wrong program would have left them too. */
function requireProof(run: LoggedRun, finding: Finding): Finding {
  const { logs, claims: { deliveries, delaysMs } } = run;
  if (finding.property === "total" && finding.isPromised && delaysMs !== null) {
    const isInGroup = (host: number) => host < logs.length || run.claims.relays.includes(host);
    const sends = run.network.sends.filter(({ from, to }) => isInGroup(from) && isInGroup(to));
    const entryTimes = loggingHosts(run).map(({ log: { lineTimes } }, host) =>
      lineTimes && logs[host]!.entries.map(({ line }) => lineTimes[line - 1]!)
    );
    if (hasConcurrentMessages(sends, delaysMs, entryTimes)) return finding;
    const sentence = "no two hosts' messages were in flight at the same time, so even a program " +
      "without ordering would have equal logs";
    return inconclusiveFinding(finding, sentence, explainSequentialSends(run));
  }
  const isCountUnknown = deliveries === null && survivors(run).length === logs.length;
  if (finding.property !== "agreement" || !isCountUnknown) return finding;
  const count = logs[0]!.entries.length;
  if (count % logs.length === 0) return finding;
  const sentence = `each log has ${plural(count, "entry", "entries")}, so either all lack a ` +
    `message, or the ${logs.length} hosts didn't send equally many`;
  return inconclusiveFinding(finding, sentence, COUNT_ADVICE);
}

function collectFindings(run: LoggedRun, comparison: CheckedDeliveries): Finding[] {
  const { record: { nodeError }, claims: { deliveries, comparesLogs } } = run;
  const logFindings = comparesLogs ? checkLogProperties(run, comparison) : [];
  if (nodeError !== null) {
    const { kind, node } = nodeError;
    const failed = run.programs.find(({ state }) => state === "failed")!;
    const isLogPrinted = run.hosts[node]!.log?.lineTimes;
    const sentence = nodeError.sentence +
      (kind === "end" && !isLogPrinted ? quoteStdout(failed) : "");
    const advice = joinHints([nodeError.advice, explainProgramError(run)]);
    // The logs come first: they may be why it failed, as when a comparison server rejects them.
    // An error of the set-up may have cut them short, which is no program's fault.
    return [
      ...logFindings.filter(({ outcome, mayResolve }) =>
        outcome === "violated" && !(kind === "setUp" && mayResolve)
      ),
      kind === "setUp"
        ? inconclusiveFinding(PROTOCOL, sentence, advice)
        : createFinding(PROTOCOL, violationAtEnd(run, node, sentence, advice)),
      ...checkScript(run),
    ];
  }
  const findings = [
    checkProtocol(run),
    ...checkScript(run),
    ...logFindings,
    ...deliveries === null ? [] : [checkDeliveryCount(run, deliveries, logFindings)],
    ...checkFaults(run),
  ];
  if (run.ending === "violation" && !findings.some(isPermanentViolation)) {
    const sentence = "the run ended early, at a violation that the final logs don't confirm";
    return [...findings, inconclusiveFinding(TERMINATION, sentence, "Repeat the test")];
  }
  if (run.ending !== "timeLimit") return findings;
  const ending = run.claims.isEndless ? checkLiveness(run) : checkTermination(run);
  // The time limit explains other doubts, whereas other violations explain a stall.
  return ending.outcome === "inconclusive" ? [ending, ...findings] : [...findings, ending];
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

function checkTermination(run: LoggedRun): Finding {
  const host = run.hosts.findIndex(({ end }) => end === "running");
  const progress = run.logs.every(({ entries }) => entries.length === 0)
    ? "no log had an entry"
    : `the logs had last grown ${formatSeconds(sinceLastGrowthMs(run), 1)} earlier`;
  const sentence = `${run.hosts[host]!.name} was still running at the time limit, and ${progress}` +
    describeSilence(run);
  if (!isDeadlocked(run)) return inconclusiveFinding(TERMINATION, sentence, explainTimeLimit(run));
  const violation = violationAtEnd(run, host, sentence, explainMissingEntries(run));
  return createFinding(TERMINATION, { ...violation, mayResolve: true });
}

/** Silent programs may also have finished, and just never exit. Their logs must rule that out. */
function isDeadlocked(run: LoggedRun): boolean {
  const { claims, hosts, logs } = run;
  if (!isSilent(run, claims) || hosts.some(({ end }) => end === "crashed")) return false;
  if (claims.deliveries === null) return hosts.every(({ log }) => !log?.bytes.length);
  return logs.some(({ entries, problemCount }) =>
    problemCount === 0 && entries.length < claims.deliveries!
  );
}

/** Returns a clause that says when silent programs stopped; "" if they weren't silent. */
function describeSilence(run: LoggedRun): string {
  if (!isSilent(run, run.claims)) return "";
  const subject = isDeadlocked(run) ? "the programs are deadlocked: " : "";
  const traffic = run.lastPacketAt === null
    ? "no packet was ever sent"
    : `the traffic stopped at ${formatSeconds(Math.max(0, run.lastPacketAt), 1)}`;
  const silence = formatSeconds(silentMs(run), 1);
  return `; ${subject}${traffic}, and nothing was printed in the last ${silence}`;
}

/** A log that has stalled is still a prefix of the others, so each must be seen to grow. */
function checkLiveness(run: LoggedRun): Finding {
  const hosts = loggingHosts(run);
  const idleMsOf = (host: number): number => idleMs(run, [hosts[host]!]);
  const stalled = survivors(run).filter((host) => idleMsOf(host) >= stallMs(run, run.claims));
  const host = stalled.find((each) => !mayBeUnflushed(run, each)) ?? stalled[0];
  if (host === undefined) return createFinding(LIVENESS, null);
  const sentence = `${hosts[host]!.name}'s log didn't grow in the last ` +
    formatSeconds(idleMsOf(host), 1) + describeSilence(run);
  if (mayBeUnflushed(run, host)) {
    return inconclusiveFinding(LIVENESS, sentence, "Does the program flush its log?");
  }
  const advice = joinHints([explainCauses(run), "If deliveries may be that rare, raise --settle"]);
  const violation = violationAtEnd(run, host, sentence, advice);
  return createFinding(LIVENESS, { ...violation, mayResolve: true });
}

function mayBeUnflushed({ hosts, logs }: LoggedRun, host: number): boolean {
  const { lineTimes, warning } = hosts[host]!.log!;
  return logs[host]!.isPrefix && lineTimes === null && warning !== null;
}

function sinceLastGrowthMs({ hosts, record }: LoggedRun): number {
  return Math.max(
    0,
    record.endedAt - Math.max(...hosts.map(({ log }) => log?.grewAt ?? -Infinity)),
  );
}

function checkProtocol(run: LoggedRun): Finding {
  // A line may be read late, because a command such as lock may block.
  const unread = run.script.typed.find(({ program, wasRead }) =>
    !wasRead && run.script.unread.includes(program)
  );
  if (unread !== undefined) {
    const { label } = run.programs[unread.program]!;
    const sentence = `${label} didn't read the typed line ${quoteEntry(unread.text)} in time`;
    return inconclusiveFinding(PROTOCOL, sentence, "Has it exited, or does a command hang?");
  }
  if (!run.claims.comparesLogs) return createFinding(PROTOCOL, null);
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
  const { order, pattern, deliveries, isEndless } = run.claims;
  // Endless logs are cut off at different points.
  const equality = isEndless ? "prefix" : "agreement";
  const promised = new Set<string>(["integrity", equality, ...order]);
  const listed = new Set([...promised, "total"]);
  if (pattern?.hasMessageIds) listed.add("fifo");
  // Only the count can show that a text which all logs repeat is several messages.
  const hasEqualRepeats = verdicts.integrity.outcome === "inconclusive" &&
    verdicts[equality].outcome === "holds";
  const mayBeEqual = isEndless ? !hasMostTextsTwice(run) : deliveries !== null;
  if (hasEqualRepeats && mayBeEqual) promised.delete("integrity");
  const properties = Object.keys(LOG_DESCRIPTIONS) as LogProperty[];
  return properties.filter((property) => listed.has(property)).map((property) => {
    const description = LOG_DESCRIPTIONS[property];
    const isPromised = promised.has(property);
    const finding = toFinding(run, { property, description, isPromised }, verdicts[property]);
    return property === "integrity" && hasEqualRepeats && !isEndless
      ? { ...finding, advice: REPEAT_ADVICE }
      : finding;
  });
}

/** Endless logs have no count that duplicates would exceed. But random words repeat unevenly. */
function hasMostTextsTwice({ logs }: LoggedRun): boolean {
  const groups = [...Map.groupBy(logs[0]!.entries, ({ text }) => text).values()];
  return groups.filter(({ length }) => length === 2).length > 0.75 * groups.length;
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
    property === "integrity"
      ? explainDuplicate(run.record)
      : ADVICE[property as keyof typeof ADVICE] ?? null,
    run.claims.pattern === undefined ? "If a quoted entry isn't a delivery, use --pattern" : null,
  ]);
}

function checkDeliveryCount(run: LoggedRun, expected: number, others: readonly Finding[]): Finding {
  const { logs } = run;
  const bound = run.claims.isEndless ? "at least " : "";
  const property = {
    property: "deliveries",
    description: `Each log has ${bound}${plural(expected, "entry", "entries")}`,
  };
  const cause = run.claims.givesCredit ? findMiscountCause(run, expected, others) : undefined;
  if (cause !== undefined) {
    return inconclusiveFinding(property, `the entries can't be counted, because ${cause.sentence}`);
  }
  const ahead = logs.findIndex(({ entries }) => entries.length > expected);
  if (ahead >= 0 && !run.claims.isEndless) {
    const sentence = describeCount(run, ahead, expected);
    return createFinding(property, violationAtEnd(run, ahead, sentence, explainSurplus(run)));
  }
  const hostsBehind = survivors(run).filter((host) => logs[host]!.entries.length < expected);
  const behind = hostsBehind.find((host) => !logs[host]!.isPrefix) ?? hostsBehind[0];
  if (behind === undefined) return createFinding(property, null);
  return shortfallFinding(run, property, behind, expected);
}

/** Returns the violation that explains all wrong counts, so that one bug fails one check. */
function findMiscountCause(
  { logs }: LoggedRun,
  expected: number,
  findings: readonly Finding[],
): Finding | undefined {
  const texts = new Set(logs.flatMap(({ entries }) => entries.map(({ text }) => text)));
  if (texts.size !== expected || logs.every(({ entries }) => entries.length === expected)) return;
  return findings.find(({ property, isPromised, outcome }) =>
    ["integrity", "agreement"].includes(property) && isPromised && outcome === "violated"
  );
}

function shortfallFinding(
  run: LoggedRun,
  property: Property,
  host: number,
  expected: number,
): Finding {
  const { logs, hosts, ending } = run;
  const count = describeCount(run, host, expected);
  const isSlow = run.claims.isEndless && logs[host]!.isPrefix;
  const advice = isSlow ? "If the programs need longer, raise --time" : explainMissingEntries(run);
  const mayGrow = run.claims.isEndless ? mayBeUnflushed(run, host) : logs[host]!.isPrefix;
  if (mayGrow || logs[host]!.problemCount > 0) {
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
  const stall = ending === "timeLimit" && !isSlow
    ? `, and no log grew in the last ${formatSeconds(idleMs(run), 1)}${describeSilence(run)}`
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

/** Disorder among programs that have communicated is a violation, whatever else has failed. */
function excuseSetUp(
  run: LoggedRun,
  findings: readonly Finding[],
  problem: SetUpProblem,
): Finding[] {
  const others = findings.filter(({ property }) => property !== PROTOCOL.property);
  return [
    inconclusiveFinding(PROTOCOL, problem.sentence, problem.advice),
    ...others.map((finding) => {
      const { property, description, isPromised, outcome } = finding;
      const isDisorder = run.isolation === null && property in LOG_DESCRIPTIONS &&
        !finding.mayResolve;
      if (outcome !== "violated" || isDisorder) return finding;
      return inconclusiveFinding({ property, description, isPromised }, problem.sentence);
    }),
  ];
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
