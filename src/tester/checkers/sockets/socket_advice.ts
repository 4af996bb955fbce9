/** Suggests likely causes of a socket program's failure, from its packets and its logs. */

import { briefJson } from "../../../base/json_text.ts";
import { plural } from "../../../base/plural.ts";
import { sum } from "../../../base/sum.ts";
import { quoteEntry } from "../../../history/entry_text.ts";
import type { FailedDestination, ProgramRecord } from "../../history/sockets/socket_history.ts";
import { isSilent, type LoggedRun } from "./host_logs.ts";

const MAX_LISTED_ADDRESSES = 6;
const MAX_EXCEPTIONS = 3;
const MAX_EXCEPTION_LENGTH = 200;

const LOCALHOST_ADVICE = "Does the program send to localhost? Each host has its own: bind to " +
  "0.0.0.0, and send to the addresses in the file {machines}, or test with --one-host";

const RELAY_ADVICE =
  "Do the programs send to each other, and not to localhost? If a role without " +
  'a log passes their messages on, give it "relays: true" in the scenario';

/** Suggests why logs lack entries. */
export function explainMissingEntries(run: LoggedRun): string {
  const hints = [explainCauses(run), explainSelection(run)];
  return joinHints(hints) ?? explainEmptyLogs(run) ??
    "No packet was lost: does a program also deliver its own messages, and the last ones, after " +
      "which no more arrive? Does it flush its log?";
}

/** Suggests why the programs were still running at the time limit. */
export function explainTimeLimit(run: LoggedRun): string | null {
  const { claims: { deliveries }, hosts } = run;
  if (deliveries !== null && hosts.some(({ end }) => end === "crashed")) {
    return explainShortfallAfterCrash(run);
  }
  const remedy = joinHints([
    deliveries === null
      ? "If the programs never exit, say with --deliveries N how many entries complete a log"
      : null,
    isSilent(run, run.claims)
      ? null
      : "If the programs need longer, raise --time. If they never stop sending, use --endless",
  ]);
  const cause = explainCauses(run) ?? explainEmptyLogs(run);
  return joinHints(
    explainException(run) !== null ? [cause, remedy] : [remedy, cause, explainSelection(run)],
  );
}

/** Suggests how to get concurrent messages. */
export function explainSequentialSends({ hosts }: LoggedRun): string {
  const remedy = hosts.every(({ address }) => address === hosts[0]!.address)
    ? "Packets within a host have no delay: let the programs use the addresses in the file " +
      "{machines}, and leave out --one-host"
    : "Let several hosts send at once, or make the links slower than the pauses between their " +
      "messages, as with --link delay=1s";
  return `${remedy}. To check everything but the order, pass --order reliable`;
}

/** After a crash, nobody knows how many messages were sent. */
export function explainShortfallAfterCrash(run: LoggedRun): string {
  return joinHints([
    explainCauses(run),
    "If only a crashed host's messages are missing, select the other senders' with --pattern, " +
    "and give their number as --deliveries",
  ])!;
}

/** Suggests why a log has too many entries. */
export function explainSurplus(run: LoggedRun): string {
  return explainSelection(run) ??
    "Is a message delivered twice, or does the log have other lines, which --pattern can leave " +
      "out? --deliveries counts the messages of all senders together";
}

/** Suggests why the logs couldn't be compared; null if nothing points to a cause. */
export function explainIncomparable(run: LoggedRun): string | null {
  return joinHints([explainUnmatched(run) ?? explainEmptyLogs(run), explainCauses(run)]);
}

/** Suggests why a program failed; null if nothing points to a cause. */
export function explainProgramError(run: LoggedRun): string | null {
  if (run.record.nodeError?.kind === "excess") return null;
  const failed = run.programs.find(({ state }) => state === "failed");
  return joinHints([explainException(run, failed), explainCrash(run), explainMisdirected(run)]);
}

/** Suggests why a program, or all of them, reached nobody; null if nothing points to a cause. */
export function explainSetUp(run: LoggedRun, program?: ProgramRecord): string | null {
  const { absentFiles: [absentFile], network, hosts } = run;
  const usesLocalhost = network.loopbackPackets.some(Boolean) &&
    hosts.some(({ address }) => address !== hosts[0]!.address);
  return joinHints([
    explainException(run, program),
    absentFile === undefined ? null : `The scenario adds its settings to ${absentFile}, which ` +
      `the folder lacks: if that file has another name, change it in the roles' "files"`,
    explainMisdirected(run),
    usesLocalhost ? LOCALHOST_ADVICE : null,
  ]);
}

/** Returns a clause with the end of stdout, where an error may be if stderr is empty; or "". */
export function quoteStdout({ stdoutTail, errorLine }: ProgramRecord): string {
  if (stdoutTail === "" || errorLine !== undefined) return "";
  return `; its stdout ends with ${JSON.stringify(stdoutTail)}`;
}

/** Joins sentences, and leaves the last one without a full stop. Returns null if there are none. */
export function joinHints(hints: readonly (string | null)[]): string | null {
  const sentences = hints.filter((hint) => hint !== null);
  if (sentences.length === 0) return null;
  return sentences.reduce((text, next) => `${text}${text.endsWith("?") ? "" : "."} ${next}`);
}

/** Lists what is known to have gone wrong. */
export function explainCauses(run: LoggedRun): string | null {
  return joinHints([
    explainException(run),
    explainIsolation(run),
    explainCrash(run),
    explainLoss(run),
    explainMisdirected(run),
    explainFullBuffers(run),
  ]);
}

/** Suggests why a host heard nothing from the others, unless the fate of their packets says why. */
function explainIsolation(run: LoggedRun): string | null {
  const { isolation, hosts, network, record, claims } = run;
  if (isolation === null) return null;
  const { host } = isolation;
  const mayHaveUndeclaredRelay = hosts.some(({ log }, other) =>
    log === null && !claims.relays.includes(other) && network.links[other]![host]!.received > 0
  );
  if (mayHaveUndeclaredRelay) return RELAY_ADVICE;
  const { lost, cut } = record.traffic;
  if (lost + cut + network.closedPorts.length + network.unknownAddresses.length > 0) return null;
  if (hosts.every(({ address }) => address === hosts[0]!.address)) return null;
  if (network.hosts.every(({ sent }) => sent === 0)) {
    return `No host sent data to another. ${LOCALHOST_ADVICE}`;
  }
  return `Does every program send to ${
    hosts[host]!.name
  }, and does that one wait for the messages?`;
}

function explainMisdirected(run: LoggedRun): string | null {
  return joinHints([explainUnknownAddresses(run), explainClosedPort(run)]);
}

/**
 * Quotes one exception of each class, because a harmless one may come first.
 *
 * @param shown A program whose last error the result shows anyway.
 */
function explainException({ programs }: LoggedRun, shown?: ProgramRecord): string | null {
  const classOf = (line: string): string => /\w+(?:Error|Exception)\b/.exec(line)?.[0] ?? line;
  const quotes = new Map<string, string>();
  for (const { label, exceptions } of programs) {
    for (const line of exceptions) {
      quotes.getOrInsert(classOf(line), `${label} threw ${briefJson(line, MAX_EXCEPTION_LENGTH)}`);
    }
  }
  quotes.delete(classOf(shown?.errorLine ?? ""));
  if (quotes.size === 0) return null;
  return `Did an exception end a thread? ${
    [...quotes.values()].slice(0, MAX_EXCEPTIONS).join("; ")
  }`;
}

function explainLoss({ record: { traffic, plan, endedAt } }: LoggedRun): string | null {
  if (traffic.cut > 0 && plan.cuts.some(({ untilMs }) => untilMs > endedAt)) {
    return "The run ended during a cut: do the programs keep trying until it has healed?";
  }
  const dropped = traffic.lost + traffic.cut;
  if (dropped === 0) return null;
  const hint = traffic.types.has("udp")
    ? "is a datagram retransmitted until it is acknowledged?"
    : "TCP retransmits them, but does the program wait long enough?";
  return `The network dropped ${plural(dropped, "packet")}: ${hint}`;
}

function explainFullBuffers({ network }: LoggedRun): string | null {
  const dropped = sum(network.receiveBufferDrops);
  if (dropped === 0) return null;
  return `Full receive buffers dropped ${plural(dropped, "datagram")}: does a program keep ` +
    "receiving while it sends?";
}

/** Lists the addresses that programs sent to, but that no host has; null if there are none. */
export function listUnknownAddresses({ network }: LoggedRun): string | null {
  const addresses = [...new Set(network.unknownAddresses.map(({ address }) => address))];
  if (addresses.length === 0) return null;
  const listed = addresses.slice(0, MAX_LISTED_ADDRESSES).join(", ");
  return addresses.length > MAX_LISTED_ADDRESSES ? `${listed} and others` : listed;
}

function explainUnknownAddresses(run: LoggedRun): string | null {
  const addresses = listUnknownAddresses(run);
  if (addresses === null) return null;
  return `Packets were sent to ${addresses}, which no host has: use the addresses in the ` +
    `file {machines}, or add these to a role's "addresses" in the --scenario file`;
}

/** Ignores crashed hosts, and refused connections that were probably retried with success. */
function isSuspiciousRefusal(
  { network, hosts, record }: LoggedRun,
  refusal: FailedDestination,
): boolean {
  const receiver = hosts.findIndex(({ address }) => address === refusal.address);
  if (receiver < 0 || hosts[receiver]!.end === "crashed") return false;
  return refusal.protocol === "udp" || refusal.from === record.nodeError?.node ||
    network.hosts[receiver]!.received === 0 || network.hosts[refusal.from]!.sent === 0;
}

function explainClosedPort(run: LoggedRun): string | null {
  const { network, hosts } = run;
  const refusal = network.closedPorts.find((each) => isSuspiciousRefusal(run, each));
  if (refusal === undefined) return null;
  const { from, protocol, port, packets, address } = refusal;
  const receiver = hosts.find((host) => host.address === address)!.name;
  return `${hosts[from]!.name} sent ${plural(packets, "packet")} to ${protocol.toUpperCase()} ` +
    `port ${port} of ${receiver} while it was closed: does a program send before the others have ` +
    "bound or after they have exited, or bind to localhost instead of 0.0.0.0?";
}

function explainCrash({ hosts }: LoggedRun): string | null {
  const crashed = hosts.find(({ end }) => end === "crashed");
  if (crashed === undefined) return null;
  return `A fault crashed ${crashed.name}: do the others stop waiting for it, and forward what ` +
    "they received from it?";
}

/** Suggests that the entries aren't the deliveries. */
function explainSelection(run: LoggedRun): string | null {
  return run.claims.pattern === undefined ? explainDebugOutput(run) : explainUnmatched(run);
}

/** Debug output usually differs between hosts, so look for an entry that only one log has. */
function explainDebugOutput({ logs }: LoggedRun): string | null {
  const owners = new Map<string, string | null>();
  for (const { name, entries } of logs) {
    for (const { text } of entries) {
      if (owners.getOrInsert(text, name) !== name) owners.set(text, null);
    }
  }
  // An entry beyond the end of another log may just not have been delivered there.
  const commonLength = Math.min(...logs.map(({ entries }) => entries.length));
  const text = logs.flatMap(({ entries }) => entries.slice(0, commonLength))
    .find((entry) => owners.get(entry.text) !== null)?.text;
  if (text === undefined) return null;
  const name = owners.get(text);
  return `Only ${name} logged ${quoteEntry(text)}: if that is debug output, print it to stderr, ` +
    "or select the deliveries with --pattern";
}

function explainUnmatched({ logs }: LoggedRun): string | null {
  const isUnmatched = logs.every(({ entries }) => entries.length === 0) &&
    logs.some(({ unmatchedCount }) => unmatchedCount > 0);
  return isUnmatched ? "Does --pattern fit what the programs log? --out keeps their logs" : null;
}

function explainEmptyLogs({ logs }: LoggedRun): string | null {
  if (logs.some(({ entries, unmatchedCount }) => entries.length + unmatchedCount > 0)) return null;
  return "Does the program write each delivery to its log, and flush it? The log is stdout, " +
    "unless a --scenario names another";
}
