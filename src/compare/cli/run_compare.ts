/**
 * Runs `mpcomm compare`: starts a run on the processes, checks their logs and prints the
 * results. Without `--messages`, it repeatedly prompts for a number of messages and runs an
 * experiment.
 */

import { isLoopback } from "../../base/address.ts";
import { EMPTY_FAULT_PLAN } from "../../base/fault_plan.ts";
import { ORDER_TRAITS } from "../../base/order_traits.ts";
import { plural } from "../../base/plural.ts";
import type { Order } from "../../base/process.ts";
import { EXIT_FAILURE, EXIT_SUCCESS, EXIT_VIOLATED, UsageError } from "../../cli/exit_codes.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { serve } from "../../cli/service.ts";
import { catchSignals } from "../../cli/signals.ts";
import { sharesConsoleWithLab, waitForEndOfLabInput } from "../../cli/terminal/standard_input.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { formatSeconds } from "../../cli/values/numbers.ts";
import { describeMalformed, warnAboutLoopbackMembers } from "../../cli/warnings.ts";
import { listMembers } from "../../manager/host/manager_client.ts";
import type { Member } from "../../manager/wire/manager_messages.ts";
import { checkDigests } from "../../multicast/checkers/check_digests.ts";
import { checkRun, firstViolatedVerdict, promised } from "../../multicast/checkers/check_run.ts";
import {
  checkFaults,
  checkPlanFits,
  firstFaultOption,
  pickPlan,
} from "../../multicast/cli/fault_options.ts";
import { CUT_SHORT, INTERRUPTED_PROBLEM } from "../../multicast/cli/cut_short.ts";
import { prepareLogFolder } from "../../multicast/cli/protect_logs.ts";
import { explainVerdicts, withCorruption } from "../../multicast/cli/run_verdicts.ts";
import { buildRunSummary, type RunResult } from "../../multicast/cli/summarize_run.ts";
import { resolveSequencer } from "../../multicast/cli/sequencer_option.ts";
import { findOverload } from "../../multicast/checkers/overload.ts";
import { summarizeRuns, summarizeRunsBriefly } from "../../multicast/report/run_summary.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { ipNote, privateNameHint } from "../../net/named_hosts.ts";
import { checkOutputFile } from "../../report/cli/write_report.ts";
import { describeRunSize } from "../../report/model/formats.ts";
import type { RunSummary } from "../../report/run_event.ts";
import { type ComparedRun, Comparison, type RunProgress } from "../host/comparison.ts";
import { findPeerWithoutViews } from "../host/group_run.ts";
import { isInternal } from "../host/member_connection.ts";
import { COMPARE_METRICS, type CompareStats } from "./compare_metrics.ts";
import type { CompareRunOptions } from "./compare_options.ts";
import {
  describeAnswers,
  disorderHint,
  type ExperimentRequest,
  parseAnswer,
  QUESTION,
} from "./compare_prompt.ts";
import { delayHint } from "./delay_hint.ts";
import { readLabProvenance, sendStartSignal, signalRemoteLab } from "./lab_messages.ts";
import type { LivePage } from "./live_page.ts";
import { PeerWaiter } from "./peer_waiter.ts";
import { isBrief, printResults } from "./print_results.ts";
import { ProgressLine } from "./progress_line.ts";
import { RunEventPrinter } from "./run_event_printer.ts";
import { describeProblem, type OutputPaths, roundPaths, SavedRuns } from "./saved_runs.ts";

/** The failure reason of an experiment that the user stopped before it had results. */
const INTERRUPTED_REASON = "it was interrupted";

/** Runs the processes of the group, checks the results, and returns the exit code. */
export async function runCompare(options: CompareRunOptions, terminal: Terminal): Promise<number> {
  using signals = catchSignals({ terminal, ignoresSigint: sharesConsoleWithLab() });
  if (options.out !== undefined) await prepareLogFolder(options.out, options.order, terminal);
  if (options.report !== undefined) await checkOutputFile(options.report);
  // If the lab has been killed, the results are no longer needed.
  void waitForEndOfLabInput(() => signals.interrupt()).then(() => void terminal.exit(EXIT_FAILURE));
  const authenticator = await createAuthenticator(options, terminal);
  // The live page is large, so it is imported lazily.
  const live = options.live
    ? await (await import("./live_page.ts")).LivePage.open(options, authenticator, terminal)
    : null;
  const server = new ComparisonServer(options, authenticator, terminal, signals.stop, live);
  serve(terminal, authenticator, COMPARE_METRICS, () => server.stats);
  try {
    if (options.messages === undefined) return signals.exitCode(await server.runInteractively());
    const request = { messages: options.messages, orders: options.order };
    const exitCode = signals.exitCode(await server.runOnce(request, { isLast: true }));
    server.printDisorderHint("shell");
    // After the run has ended, a signal only closes the page and doesn't affect the exit code.
    await live?.keepServing(signals.stop);
    return exitCode;
  } catch (error) {
    live?.publishFailure((error as Error).message);
    throw error;
  } finally {
    await live?.close(signals.stop);
  }
}

const OUTCOME_BY_EXIT_CODE: Readonly<Record<number, keyof CompareStats["runsByOutcome"]>> = {
  [EXIT_SUCCESS]: "kept",
  [EXIT_VIOLATED]: "violated",
};

class ComparisonServer {
  readonly #options: CompareRunOptions;
  readonly #authenticator: Authenticator;
  readonly #terminal: Terminal;
  readonly #stop: AbortSignal;
  readonly #live: LivePage | null;
  readonly #peerWaiter: PeerWaiter;
  #registeredCount = 0;
  #isRunning = false;
  readonly #runsByOutcome = { kept: 0, violated: 0, failed: 0 };
  /**
   * The number of experiments that produced results, which numbers the `round-N` folders. An
   * experiment without results doesn't use up a number.
   */
  #experimentCount = 0;
  /** Whether any run has used an order that lets the processes disagree. */
  #hasAllowedDisorder = false;
  #hasLatestExperimentSucceeded = false;
  /** The number of processes in the latest run. */
  #groupSize = 0;

  constructor(
    options: CompareRunOptions,
    authenticator: Authenticator,
    terminal: Terminal,
    stop: AbortSignal,
    live: LivePage | null,
  ) {
    this.#options = options;
    this.#authenticator = authenticator;
    this.#terminal = terminal;
    this.#stop = stop;
    this.#live = live;
    this.#peerWaiter = new PeerWaiter(
      options,
      authenticator,
      terminal,
      stop,
      (members) => {
        this.#registeredCount = members.length;
        live?.publishMembers(members);
      },
    );
  }

  get stats(): CompareStats {
    return {
      registeredCount: this.#registeredCount,
      isRunning: this.#isRunning,
      runsByOutcome: this.#runsByOutcome,
    };
  }

  /**
   * Repeatedly prompts for a number of messages and runs an experiment. Entering 0 quits and stops
   * the peers; the end of input quits and leaves them running.
   */
  async runInteractively(): Promise<number> {
    let exitCode = 0;
    this.#terminal.print(describeAnswers(this.#options.order));
    while (!this.#stop.aborted) {
      const answer = await this.#terminal.ask(QUESTION, this.#stop);
      if (answer === null) break;
      let request: ExperimentRequest;
      try {
        request = await this.#readAnswer(answer);
      } catch (error) {
        this.#terminal.error((error as Error).message);
        continue;
      }
      if (request.messages === 0) {
        await this.#quitAll();
        break;
      }
      try {
        exitCode = Math.max(exitCode, await this.runOnce(request, { isLast: false }));
        this.printDisorderHint("prompt");
      } catch (error) { // The manager may be reachable again for the next experiment.
        this.#terminal.error((error as Error).message);
        this.#live?.publishFailure((error as Error).message);
        exitCode = Math.max(exitCode, EXIT_FAILURE);
      }
    }
    this.printDisorderHint("shell");
    return exitCode;
  }

  /** Parses an answer, and checks its orders as if they had been given with `--order`. */
  async #readAnswer(answer: string): Promise<ExperimentRequest> {
    const { order: defaultOrders, out } = this.#options;
    const request = parseAnswer(answer, defaultOrders);
    const { messages, orders } = request;
    if (messages === 0 || orders === defaultOrders) return request;
    checkFaults({ ...this.#options, messages, order: orders }, undefined);
    if (out !== undefined && this.#experimentCount === 0) {
      await prepareLogFolder(out, orders, this.#terminal);
    }
    return request;
  }

  /** Says what to type to see disorder, if the user has only seen the default order prevent it. */
  printDisorderHint(typedAt: "prompt" | "shell"): void {
    if (!this.#options.isDefaultOrder || this.#stop.aborted) return;
    if (!this.#hasLatestExperimentSucceeded || this.#hasAllowedDisorder) return;
    const hint = disorderHint(this.#options, this.#groupSize, typedAt);
    if (hint !== null) this.#terminal.print(hint);
  }

  /**
   * Waits for the processes and runs each order. `isLast` means that no further experiment follows.
   */
  async runOnce(
    request: ExperimentRequest,
    { isLast }: { readonly isLast: boolean },
  ): Promise<number> {
    const { messages, orders } = request;
    this.#hasLatestExperimentSucceeded = false;
    this.#live?.startExperiment({
      orders,
      expectedProcesses: this.#peerWaiter.expectedCount ?? null,
      messagesPerPeer: messages,
      senders: this.#options.senders ?? null,
    });
    await this.#live?.waitForViewer(this.#stop);
    await sendStartSignal(this.#terminal);
    const members = await this.#peerWaiter.wait();
    if (members === null) {
      const isInterrupted = this.#stop.aborted;
      this.#live?.publishFailure(
        isInterrupted ? INTERRUPTED_REASON : "too few processes registered",
      );
      return EXIT_FAILURE;
    }
    const { names, seed = crypto.getRandomValues(new Uint32Array(1))[0]! } = this.#options;
    const paths = await roundPaths(this.#options, this.#experimentCount + 1);
    const expectedCount = this.#peerWaiter.expectedCount ?? members.length;
    const comparison = await Comparison.connect(
      members,
      expectedCount,
      this.#stop,
      names,
      this.#authenticator,
    );
    try {
      this.#checkFaultPlan(comparison);
      resolveSequencer(this.#options.sequencer, comparison.members);
    } catch (error) {
      await comparison.close();
      throw error;
    }
    this.#printExperimentSize(comparison.size, messages, seed);
    await this.#reportAddresses(comparison, members);
    const savedRuns = this.#createSavedRuns(comparison, request, seed, paths);
    const summaries: RunSummary[] = [];
    const explanations: string[] = [];
    let exitCode = 0;
    let interruptionNotice: string | null = null;
    let delays: ComparedRun["delays"] = null;
    try {
      for (const order of orders) {
        await this.#warmUp(comparison, order, messages, seed);
        if (this.#stop.aborted) {
          interruptionNotice ??= `Interrupted before the run with ${order}`;
          break;
        }
        const comparedRun = await this.#run(comparison, order, messages, seed);
        const cutShortProblem = explainEarlyEnd(comparedRun, this.#stop.aborted);
        if (cutShortProblem !== undefined) this.#terminal.result(`${order}: ${cutShortProblem}.`);
        const { judgement: checkResult, event } = this.#checkAndPrint(comparedRun, order, messages);
        this.#warnOfPeerWithoutViews(comparedRun, order, comparison);
        if (cutShortProblem === INTERRUPTED_PROBLEM) {
          interruptionNotice = "Interrupted: the last run was cut short";
        }
        try {
          await savedRuns.add({
            order,
            compared: comparedRun,
            checkResult,
            event,
            cutShortProblem,
          });
        } catch (error) { // Report the results even if the logs can't be saved.
          this.#terminal.error(`${order}: ${(error as Error).message}`);
          exitCode = EXIT_FAILURE;
        }
        await signalRemoteLab("orderEnded", this.#terminal);
        summaries.push(event);
        explanations.push(...explainRun(order, comparedRun, event, checkResult, this.#terminal));
        delays = comparedRun.delays;
        this.#groupSize = comparison.size;
        this.#hasAllowedDisorder ||= comparison.size > 1 && !ORDER_TRAITS[order].isTotal;
        const problems = comparedRun.problems.map(describeProblem);
        if (cutShortProblem !== undefined) problems.unshift(cutShortProblem);
        this.#live?.publishVerdict(event, problems);
        const orderExitCode = runExitCode(order, comparedRun, checkResult);
        this.#runsByOutcome[OUTCOME_BY_EXIT_CODE[orderExitCode] ?? "failed"]++;
        exitCode = Math.max(exitCode, orderExitCode);
      }
    } finally {
      await comparison.close();
    }
    this.#hasLatestExperimentSucceeded = exitCode === EXIT_SUCCESS;
    if (messages === 0 || summaries.some((summary) => summary.messages !== 0)) {
      this.#experimentCount++;
    }
    await this.#printResults(summaries, explanations, savedRuns, isLast, interruptionNotice);
    if (paths.out !== this.#options.out) this.#terminal.print(`Logs: ${paths.out}`);
    if (exitCode === EXIT_SUCCESS && !this.#stop.aborted) this.#printDelayHint(summaries, delays);
    return exitCode;
  }

  /** Reports unreachable processes and wrong addresses, once for all runs of an experiment. */
  async #reportAddresses(
    { members, unreachable }: Comparison,
    registered: readonly Member[],
  ): Promise<void> {
    for (const [process, { name, udp }] of members.entries()) {
      const failure = unreachable.get(process);
      const { host } = registered.find((member) => member.name === name)!.udp;
      if (failure !== undefined) {
        this.#terminal.error(`process ${process} (${name}) can't be reached: ${failure}`);
      } else if (host !== udp.host && !isInternal(host)) {
        const hint = privateNameHint(host) ||
          ". If it has an outdated --advertise, omit that option";
        this.#terminal.warn(
          `${name} doesn't answer at ${host}${ipNote(host)}, so the run uses ${udp.host}, where ` +
            `the manager sees it${hint}`,
        );
      }
    }
    const membersToCheck = members.filter(({ udp, publicHost }) =>
      publicHost === undefined || !isLoopback(udp.host)
    );
    await warnAboutLoopbackMembers(membersToCheck, this.#options.manager, this.#terminal);
  }

  #printDelayHint(summaries: readonly RunSummary[], delays: ComparedRun["delays"]): void {
    const hint = delayHint(summaries, {
      delays,
      intervalMaxMs: this.#options.interval.maxMs,
      isLab: readLabProvenance() !== null,
    });
    if (hint !== null) this.#terminal.print(hint);
  }

  /** Prints the results of all orders, and writes the report. */
  async #printResults(
    summaries: readonly RunSummary[],
    explanations: readonly string[],
    savedRuns: SavedRuns,
    isLast: boolean,
    interruptionNotice: string | null,
  ): Promise<void> {
    if (summaries.length === 0) {
      if (interruptionNotice !== null) this.#terminal.print(interruptionNotice);
      this.#live?.publishFailure(INTERRUPTED_REASON);
      return;
    }
    const summarize = isBrief(this.#terminal) ? summarizeRunsBriefly : summarizeRuns;
    const conclusion = interruptionNotice === null ? summarize(summaries) : [interruptionNotice];
    if (interruptionNotice === null && summaries.every(isEmpty)) {
      for (const line of [...conclusion, ...explanations]) this.#terminal.print(line);
    } else {
      printResults({ summaries, conclusion, explanations }, this.#terminal);
    }
    this.#live?.publishReport(savedRuns.buildReport(), isLast);
    await savedRuns.finish(this.#terminal);
  }

  /** @throws {UsageError} if the processes can't carry out the fault plan. */
  #checkFaultPlan(comparison: Comparison): void {
    const option = firstFaultOption(this.#options);
    if (option === null) return;
    checkPlanFits(this.#options, comparison.size);
    const peerName = findPeerWithoutViews(comparison.members);
    if (peerName !== null) throw new UsageError(`${option}: ${describePeerWithoutViews(peerName)}`);
  }

  #createSavedRuns(
    comparison: Comparison,
    { messages, orders }: ExperimentRequest,
    seed: number,
    paths: OutputPaths,
  ): SavedRuns {
    return new SavedRuns({
      ...paths,
      experiment: {
        ...this.#options,
        peers: comparison.size,
        order: orders,
        sequencer: orders.some((order) => ORDER_TRAITS[order].hasSequencer)
          ? this.#options.sequencer
          : undefined,
        messages,
        seed,
        faults: this.#options,
      },
      manager: this.#options.manager,
      hasLivePage: this.#live !== null,
    });
  }

  /** Prints the size of the experiment. */
  #printExperimentSize(groupSize: number, messages: number, seed: number): void {
    this.#terminal.print(
      `${describeRunSize(groupSize, messages, this.#countSenders(groupSize))}, seed ${seed}`,
    );
    if (groupSize === 1 && this.#peerWaiter.expectedCount === undefined) {
      this.#terminal.warn(
        "only one process takes part, which proves nothing: it has no others to disagree with. " +
          "Start more, or wait for them with --peers N",
      );
    }
  }

  /** Returns the number of processes that multicast. */
  #countSenders(groupSize: number): number {
    return Math.min(this.#options.senders ?? groupSize, groupSize);
  }

  /**
   * Performs the warm-up runs of an order without faults, and discards the results. Stops at the
   * first problem.
   */
  async #warmUp(
    comparison: Comparison,
    order: Order,
    messages: number,
    seed: number,
  ): Promise<void> {
    const { warmUp: warmUpCount } = this.#options;
    for (let runNumber = 1; runNumber <= warmUpCount && !this.#stop.aborted; runNumber++) {
      const title = `${order}, warm-up ${runNumber} of ${warmUpCount}`;
      const { problems } = await this.#run(comparison, order, messages, seed, title);
      if (problems.length === 0 || this.#stop.aborted) continue;
      for (const problem of problems.filter(({ wasUnreachable }) => !wasUnreachable)) {
        this.#terminal.warn(`${title}: ${describeProblem(problem)}`);
      }
      return;
    }
  }

  async #run(
    comparison: Comparison,
    order: Order,
    messages: number,
    seed: number,
    /** The title of a warm-up run; null for a measured run. */
    warmUpTitle: string | null = null,
  ): Promise<ComparedRun> {
    const { interval, payloadBytes, outstanding = null, log, timeoutMs, failureTimeoutMs } =
      this.#options;
    const senders = this.#countSenders(comparison.size);
    const sequencer = resolveSequencer(this.#options.sequencer, comparison.members);
    const spec = {
      order,
      ...(ORDER_TRAITS[order].hasSequencer && sequencer !== undefined ? { sequencer } : {}),
      messages,
      senders,
      outstanding,
      intervalMinMs: interval.minMs,
      intervalMaxMs: interval.maxMs,
      payloadBytes,
      seed,
      log: log === "full",
      timeoutMs,
      failureTimeoutMs,
      plan: warmUpTitle === null ? pickPlan(this.#options) : EMPTY_FAULT_PLAN,
    };
    const progressLine = new ProgressLine(
      warmUpTitle ?? order,
      comparison.size,
      senders * messages,
    );
    const onProgress = (progress: RunProgress) => {
      this.#terminal.progress(progressLine.describe(progress));
      this.#live?.publishProgress(progress);
    };
    const printer = new RunEventPrinter(
      order,
      comparison.members.map(({ name }) => name),
      this.#terminal,
      new Set(comparison.unreachable.keys()),
    );
    const viewer = this.#live?.startRun({
      order,
      processes: comparison.members,
      messages: senders * messages,
      log: spec.log,
    });
    this.#isRunning = true;
    try {
      return await comparison.run(spec, {
        signal: this.#stop,
        onProgress,
        ...(warmUpTitle === null ? { onEvent: (event, atMs) => printer.print(event, atMs) } : {}),
        onSilence: (member, silentMembers) => printer.warnAboutSilence(member, silentMembers),
        viewer,
        listRegistered: () =>
          listMembers(this.#options.manager, {
            signal: this.#stop,
            authenticator: this.#authenticator,
          }),
      });
    } finally {
      this.#isRunning = false;
      this.#terminal.progress("");
    }
  }

  /** Warns if a run failed because a peer doesn't support view changes. */
  #warnOfPeerWithoutViews({ problems }: ComparedRun, order: Order, { members }: Comparison): void {
    const peerName = findPeerWithoutViews(members);
    if (peerName === null || !ORDER_TRAITS[order].isReliable || this.#options.log === "none") {
      return;
    }
    if (problems.some(({ isCulprit }) => isCulprit)) {
      this.#terminal.warn(`${order}: ${describePeerWithoutViews(peerName)}`);
    }
  }

  /** Checks a run, and prints its JSON events and its problems. */
  #checkAndPrint(
    comparedRun: ComparedRun,
    order: Order,
    messages: number,
  ): { judgement: RunResult; event: RunSummary } {
    const { run, latencyOf, traffic, malformed, corrupted, problems } = comparedRun;
    const { clockJumpMs, overflowDrops, paths, busyRates, delays: delaysMs } = comparedRun;
    const isUnpaced = this.#options.interval.maxMs === 0;
    const senders = this.#countSenders(run.processes);
    const sendersField = senders === run.processes ? {} : { senders };
    const checkResult = withCorruption(checkComparedRun(order, comparedRun), corrupted);
    const summary = buildRunSummary({
      order,
      peers: run.processes,
      messagesPerPeer: messages,
      ...sendersField,
      log: this.#options.log,
      latencyOf,
      traffic,
      clockJumpMs,
      overflowed: overflowDrops,
      paths,
      busyRates,
      overload: findOverload(run, latencyOf, { busyRates, delaysMs, isUnpaced }),
      sequencer: describeSequencer(comparedRun),
      measuresRate: isUnpaced,
    }, checkResult);
    this.#terminal.event({ ...summary });
    for (const problem of problems) {
      const { process, name, reason, isCulprit } = problem;
      this.#terminal.event({ event: "problem", order, process, name, reason });
      if (problem.wasUnreachable) continue; // That was reported before the first run.
      const text = `${order}: ${describeProblem(problem)}`;
      if (isCulprit) this.#terminal.error(text);
      else this.#terminal.warn(text);
    }
    if (malformed > 0) {
      this.#terminal.warn(`${order}: ${describeMalformed(malformed)}`);
    }
    return { judgement: checkResult, event: summary };
  }

  async #quitAll(): Promise<void> {
    const members = await this.#peerWaiter.listEligible();
    const comparison = await Comparison.connect(
      members,
      members.length,
      this.#stop,
      [],
      this.#authenticator,
    );
    await comparison.quit();
    this.#terminal.print(`Stopped ${plural(members.length, "process", "processes")}`);
  }
}

/** Whether a run ended before anything was multicast. */
function isEmpty({ messages, messagesPerPeer }: RunSummary): boolean {
  return messages === 0 && messagesPerPeer > 0;
}

/** Returns the witnesses of a run's violations, and the reasons why properties can't be checked. */
function explainRun(
  order: Order,
  { run, digests }: ComparedRun,
  summary: RunSummary,
  checkResult: RunResult,
  terminal: Terminal,
): string[] {
  if ((digests ?? run.journals).size === 0) {
    return [`${order}: nothing can be checked: no process sent its log.`];
  }
  if (isEmpty(summary)) {
    return [`${order}: nothing can be checked: the run ended before anything was multicast.`];
  }
  return explainVerdicts(order, checkResult, { isBrief: isBrief(terminal) });
}

/** Says why a run ended before its processes had finished, if it did. */
function explainEarlyEnd(
  { run, problems, expiredDeadline }: ComparedRun,
  isInterrupted: boolean,
): string | undefined {
  if (isInterrupted && run.incomplete.size > 0) return INTERRUPTED_PROBLEM;
  if (expiredDeadline === null || problems.length === 0) {
    return run.incomplete.size === run.processes ? CUT_SHORT : undefined;
  }
  const { limitMs, isStallLimit } = expiredDeadline;
  const limit = isStallLimit
    ? `${Math.round(limitMs / 1000)} s without progress`
    : `${formatSeconds(limitMs)} s`;
  return `${CUT_SHORT} by the time limit of ${limit} (--timeout)`;
}

function describeSequencer({ sequencer, names, regions }: ComparedRun): RunSummary["sequencer"] {
  if (sequencer === null || sequencer >= names.length) return undefined;
  return { process: sequencer, name: names[sequencer]!, region: regions[sequencer]! };
}

/** Explains why a group can't survive a failure if a peer doesn't support view changes. */
function describePeerWithoutViews(peerName: string): string {
  return `${peerName} doesn't support view changes, so its groups need all their members`;
}

/** Checks a run using its digests if it has any, and otherwise using its journals. */
function checkComparedRun(
  order: Order,
  { run, digests, latencyOf, exitedProcesses }: ComparedRun,
): RunResult {
  if (digests !== null) return checkDigests({ ...run, digests });
  return checkRun(run, { order, latencyOf, exited: exitedProcesses });
}

function runExitCode(order: Order, { run, problems }: ComparedRun, checkResult: RunResult): number {
  if (firstViolatedVerdict(promised(order), checkResult) !== null) return EXIT_VIOLATED;
  // A planned crash isn't a failure, but at least one process has to finish.
  const noneFinished = run.incomplete.size === run.processes;
  return noneFinished || problems.length > 0 ? EXIT_FAILURE : 0;
}
