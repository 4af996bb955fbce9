/**
 * Finds signs that a run failed because its set-up doesn't fit the programs: their arguments, their
 * addresses or their commands. Such a run shows nothing about the solution, so it is inconclusive.
 */

import { hasReachedAnybody } from "../../history/sockets/isolation.ts";
import type { ProgramRecord } from "../../history/sockets/socket_history.ts";
import type { LoggedRun } from "./host_logs.ts";
import { explainSetUp, joinHints, quoteStdout } from "./socket_advice.ts";

export interface SetUpProblem {
  readonly sentence: string;
  readonly advice: string | null;
  /** The host whose stderr has the cause, if there is one. */
  readonly host?: number;
}

/** How the C library describes a packet's rejection by the switch. */
const REJECTED = /refused|unreachable|no route to host/i;

const COMMANDS_ADVICE = "If the programs take other commands or files, adapt the scenario";

/** Call this only for a run that doesn't pass. */
export function findSetUpProblem(run: LoggedRun): SetUpProblem | null {
  const { nodeError } = run.record;
  if (nodeError?.kind === "excess") return null;
  const crash = findEarlyCrash(run);
  if (crash !== null || nodeError !== null) return crash;
  return findSilence(run) ?? findUnwrittenLogs(run) ?? findBystander(run) ??
    findIgnoredCommands(run);
}

function findEarlyCrash(run: LoggedRun): SetUpProblem | null {
  const { programs, record: { nodeError } } = run;
  const isOver = ({ state, endsRun, exceptions }: ProgramRecord): boolean =>
    state === "failed" && nodeError?.kind === "end" || state === "exited" && endsRun ||
    exceptions.length > 0;
  const suspects = programs.filter((each) => !each.isHelper && isOver(each))
    .filter((each) => !hasBegunToWork(run, each) || wasRejected(run, each));
  // Its copies may have thrown the same exception, but not yet have exited.
  const program = suspects.find(({ state }) => state === "failed") ?? suspects[0];
  if (program === undefined) return null;
  const { label, host, state } = program;
  const end = state === "failed" && nodeError?.kind === "end"
    ? nodeError.sentence
    : `${label} ${state === "exited" ? "exited" : "threw an exception"}`;
  const when = wasRejected(run, program)
    ? "after it tried a wrong address"
    : "before it reached another program";
  const advice = explainSetUp(run, program) ?? "Check its command, its arguments and its files";
  return { sentence: `${end} ${when}${quoteStdout(program)}`, advice, host };
}

/** A copy that fails at a typed line has started well, if other copies have got further. */
function hasBegunToWork(run: LoggedRun, program: ProgramRecord): boolean {
  const { programs, script } = run;
  const wasTypedAt = script.typed.some((line) => programs[line.program] === program);
  const witnesses = wasTypedAt ? programs.filter(({ role }) => role === program.role) : [program];
  return witnesses.some((each) => hasReachedAnybody(run, each, run.claims.relays));
}

/** Whether it failed at an address that no host has, or at a localhost that it has to itself. */
function wasRejected(run: LoggedRun, { host, errorLine = "" }: ProgramRecord): boolean {
  const { network: { unknownAddresses, closedPorts, loopbackPackets }, hosts, programs } = run;
  const isOwn = (other: number): boolean => hosts[other]!.address === hosts[host]!.address;
  const isAlone =
    programs.filter((each) => !each.isHelper && each.ready.kind !== "exit" && isOwn(each.host))
      .length === 1;
  const triedLocalhost = isAlone && loopbackPackets[host]! > 0 &&
    !closedPorts.some(({ from }) => isOwn(from));
  return REJECTED.test(errorLine) &&
    (triedLocalhost || unknownAddresses.some(({ from }) => isOwn(from)));
}

/** Without typed commands, programs that don't even try to communicate have no excuse. */
function findSilence(run: LoggedRun): SetUpProblem | null {
  const { programs, network, record: { traffic }, script, claims } = run;
  const hasTried = network.unknownAddresses.length > 0 || network.loopbackPackets.some(Boolean);
  if (script.typed.length === 0 && !hasTried || traffic.lost + traffic.cut > 0) return null;
  const solution = programs.filter(({ isHelper }) => !isHelper);
  if (solution.some((each) => hasReachedAnybody(run, each, claims.relays))) return null;
  const advice = joinHints([explainSetUp(run), hasTried ? null : COMMANDS_ADVICE]);
  return { sentence: "no program reached another", advice };
}

/** Programs that finish without any log file may keep their logs elsewhere. */
function findUnwrittenLogs({ ending, hosts, claims }: LoggedRun): SetUpProblem | null {
  const hasFinished = claims.comparesLogs && (ending === "exited" || ending === "role");
  const isUnwritten = hosts.every(({ log }) => log === null || !log.lineTimes && !log.bytes.length);
  if (!hasFinished || !isUnwritten) return null;
  return {
    sentence: "the programs finished, but none wrote to its log file",
    advice: `If they record their deliveries elsewhere, change the role's "log" in the scenario`,
  };
}

/**
 * A log may stall because the others are built for a smaller group, and work without it. That
 * doesn't explain why they skip a host in their midst.
 */
function findBystander(run: LoggedRun): SetUpProblem | null {
  const failure = run.script.outcomes.find(({ mismatches }) => mismatches.length > 0);
  const isIn = run.programs.map((program) => hasReachedAnybody(run, program, run.claims.relays));
  const bystander = failure?.mismatches.filter(({ kind }) => kind === "stalled")
    .find(({ program }) => program < isIn.indexOf(true) || program > isIn.lastIndexOf(true));
  if (bystander === undefined || !failure?.wasBusy) return null;
  return {
    sentence: `the others kept working, but exchanged no data with ${
      run.programs[bystander.program]!.label
    }`,
    advice: `If the group's size is built into the program, change the scenario's "copies"`,
  };
}

/**
 * If no word gets anywhere, the programs may not know the command that sends it, or may send words
 * of their own. Programs that react to a word and then fall silent have understood it.
 */
function findIgnoredCommands(run: LoggedRun): SetUpProblem | null {
  const { script: { steps, typed, outcomes }, lastPacketAt } = run;
  const expectations = outcomes.flatMap(({ step: index, mismatches }) => {
    const step = steps[index]!;
    if (step.kind !== "check") return [];
    return step.programs.flatMap((program) => {
      const missing = mismatches.find((each) =>
        each.program === program && each.kind === "missing"
      );
      return step.required.map((word) => ({
        isFound: !missing?.words.includes(word),
        origin: typed.find(({ text }) => text.includes(word)),
        program,
      }));
    });
  }).filter(({ origin, program }) => origin?.program !== program);
  // An exception is the better explanation, unless an unknown command may have caused it.
  const hasCrashed = run.programs.some(({ hasUncaughtException }, program) =>
    hasUncaughtException && expectations.every(({ origin }) => origin?.program !== program)
  );
  if (hasCrashed || expectations.length === 0 || expectations.some(({ isFound }) => isFound)) {
    return null;
  }
  const isIgnored = expectations.every(({ origin }) => origin && (lastPacketAt ?? 0) < origin.at);
  if (!isIgnored && !outcomes.some(({ wasBusy }) => wasBusy)) return null;
  const evidence = isIgnored ? "typing them caused no packet" : "the logs kept growing";
  return {
    sentence: `none of the script's words reached another host's log, and ${evidence}`,
    advice: COMMANDS_ADVICE,
  };
}
