/**
 * Decides the verdict on a run of socket programs.
 *
 * The tester doesn't know what the programs multicast, so equal logs aren't enough: a deadlock
 * leaves them too. The programs must also have communicated, and have finished.
 */

import { formatInteger, plural } from "../../../base/plural.ts";
import { sum } from "../../../base/sum.ts";
import type { Verdict as LogVerdict, Witness } from "../../../multicast/checkers/verdict.ts";
import type { Finding } from "../../history/run_history.ts";
import { idleMs, survivors } from "../../history/sockets/socket_history.ts";
import { explainDuplicate } from "../advice.ts";
import { type CheckResult, isPermanentViolation, isUnmet } from "../check_run.ts";
import {
  createFinding,
  formatSeconds,
  inconclusiveFinding,
  type Property,
  type Violation,
} from "../finding.ts";
import { ADVICE, type CheckedDeliveries, DESCRIPTIONS } from "../multicast.ts";
import { entryTime, type LoggedRun } from "./host_logs.ts";
import {
  explainIncomparable,
  explainIsolation,
  explainMisdirected,
  explainMissingEntries,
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

const LOG_DESCRIPTIONS = { ...DESCRIPTIONS, integrity: "A node delivers a message at most once" };

type LogProperty = keyof typeof LOG_DESCRIPTIONS;

const OVERLOAD_ADVICE =
  "Use fewer --jobs or a less busy machine, or let the programs send more slowly";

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
    const advice = joinHints([nodeError.advice, explainMisdirected(run)]);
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
  ];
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
  const host = findIsolatedHost(run);
  if (host !== undefined) {
    const { name, isPrefix } = run.logs[host]!;
    const sentence = `${name} received no UDP or TCP data from another host`;
    const advice = explainIsolation(run);
    // The program may still have been asleep.
    return isPrefix || run.ending === "timeLimit" && run.claims.deliveries === null
      ? inconclusiveFinding(PROTOCOL, sentence, advice)
      : createFinding(PROTOCOL, violationAtEnd(run, host, sentence, advice));
  }
  const damagedLog = run.logs.find(({ problemCount }) => problemCount > 0);
  if (damagedLog === undefined) return createFinding(PROTOCOL, null);
  const { line, reason } = damagedLog.problems[0]!;
  const part = line > 0 ? `line ${line} of ` : "";
  return inconclusiveFinding(PROTOCOL, `${part}${damagedLog.name}'s log can't be read: ${reason}`);
}

/** Finds a host that received nothing. One host is excused, because it may be the only sender. */
function findIsolatedHost(run: LoggedRun): number | undefined {
  const traffic = run.network.hosts;
  const hosts = survivors(run).filter((host) => traffic[host]!.received === 0);
  return hosts.find((host) => traffic[host]!.sent === 0) ?? hosts[1];
}

function checkLogProperties(
  run: LoggedRun,
  { checkResult: { verdicts } }: CheckedDeliveries,
): Finding[] {
  const { order, pattern } = run.claims;
  const promised = new Set<string>(["integrity", "agreement", ...order]);
  const listed = new Set([...promised, "total"]);
  if (pattern?.hasMessageIds) listed.add("fifo");
  // A text that all logs repeat equally often may be several messages.
  if (verdicts.integrity.outcome === "inconclusive" && verdicts.agreement.outcome === "holds") {
    promised.delete("integrity");
  }
  const properties = Object.keys(LOG_DESCRIPTIONS) as LogProperty[];
  return properties.filter((property) => listed.has(property)).map((property) => {
    const description = LOG_DESCRIPTIONS[property];
    const isPromised = promised.has(property);
    return toFinding(run, { property, description, isPromised }, verdicts[property]);
  });
}

function toFinding(run: LoggedRun, property: Property, { reason, witness }: LogVerdict): Finding {
  if (reason !== null) return inconclusiveFinding(property, reason, explainIncomparable(run));
  return createFinding(property, witness && toViolation(run, witness));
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
  const { logs, hosts, ending } = run;
  const property = {
    property: "deliveries",
    description: `Each log has ${plural(expected, "entry", "entries")}`,
  };
  const countOf = (host: number): number => logs[host]!.entries.length;
  const describe = (host: number): string =>
    `${logs[host]!.name} logged ${plural(countOf(host), "entry", "entries")} instead of ${
      formatInteger(expected)
    }`;
  const ahead = logs.findIndex((_, host) => countOf(host) > expected);
  if (ahead >= 0) {
    return createFinding(
      property,
      violationAtEnd(run, ahead, describe(ahead), explainSurplus(run)),
    );
  }

  const hostsBehind = survivors(run).filter((host) => countOf(host) < expected);
  const behind = hostsBehind.find((host) => !logs[host]!.isPrefix) ?? hostsBehind[0];
  if (behind === undefined) return createFinding(property, null);
  const advice = explainMissingEntries(run);
  if (logs[behind]!.isPrefix || logs[behind]!.problemCount > 0) {
    return inconclusiveFinding(
      property,
      `${describe(behind)}, but its log may be incomplete`,
      advice,
    );
  }
  if (hosts.some(({ end }) => end === "crashed")) {
    const sentence = `${describe(behind)}, but a crashed host may not have sent all its messages`;
    return inconclusiveFinding(property, sentence, advice);
  }
  const stall = ending === "timeLimit"
    ? `, and no log grew in the last ${formatSeconds(idleMs(run), 1)}`
    : "";
  const violation = violationAtEnd(run, behind, describe(behind) + stall, advice);
  return createFinding(property, { ...violation, mayResolve: true });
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
