/**
 * Runs `mpcomm compare --manager`: runs the processes, judges them and prints the results;
 * repeatedly if it asks for the number of messages.
 *
 * @module
 */

import { openDoor } from "../../core/cli/secret_option.ts";
import { serve } from "../../core/cli/service.ts";
import {
  EXIT_FAILURE,
  EXIT_SUCCESS,
  EXIT_VIOLATED,
  UsageError,
} from "../../core/cli/exit_codes.ts";
import { isRelayed } from "../../core/cli/lab_relay.ts";
import { each, gauge, type Metrics } from "../../core/host/metrics.ts";
import { refuseUnwritableFile } from "../../report/cli/write_report.ts";
import { catchSignals } from "../../core/cli/signals.ts";
import { stopAtEndOfInput } from "../../core/cli/terminal/standard_input.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { parseWholeNumber } from "../../core/cli/values/numbers.ts";
import { nonsense, warnIfApart } from "../../core/cli/warnings.ts";
import type { Door } from "../../core/host/door.ts";
import { NO_PLAN } from "../../core/protocol/fault_plan.ts";
import type { Order } from "../../core/protocol/process.ts";
import type { RunEvent } from "../../report/run_event.ts";
import { describeSize } from "../../report/model/formats.ts";
import { formatRuns } from "../../report/run_table.ts";
import { firstBroken, judge, promised } from "../checkers/judge.ts";
import { judgeDigests } from "../checkers/judge_digests.ts";
import { type ComparedRun, Comparison, type RunProgress } from "../host/comparison.ts";
import { outdatedOf } from "../host/group_run.ts";
import { listMembers } from "../host/manager_client.ts";
import { tellRuns } from "../report/run_story.ts";
import type { CompareRunOptions } from "./compare_options.ts";
import { MESSAGES } from "./experiment_options.ts";
import { firstPlanned, planOf, refuseImpossible } from "./fault_options.ts";
import { Gathering } from "./gather_members.ts";
import { GroupTeller } from "./group_news.ts";
import { explainVerdicts, type Judged, runEvent, withCorruption } from "./judge_run.ts";
import { letLabGoOn } from "./lab_messages.ts";
import type { LiveShow } from "./live_show.ts";
import { CUT_SHORT } from "./multicast_report.ts";
import { prepareFolder } from "./protect_logs.ts";
import { ProgressLine } from "./progress_line.ts";
import { placesOf, type RoundPlaces, SavedRuns, tellProblem } from "./saved_runs.ts";

/** The reason for an experiment without results that a person stopped. */
const INTERRUPTED = "it was interrupted";

/** How far a comparison server is. */
interface CompareFigures {
  /** Processes that can take part, as far as is known. */
  readonly registered: number;
  readonly isRunning: boolean;
  /** How many runs there were: those that kept all promises, those that broke one, and those that
   * can't be judged in full. */
  readonly runs: Readonly<Record<"kept" | "violated" | "failed", number>>;
}

/** What a comparison server has seen. */
const COMPARE_METRICS: Metrics<CompareFigures> = {
  mpcomm_compare_processes: gauge(
    "Registered processes that can take part in the next run, or do in this one",
    ({ registered }) => registered,
  ),
  mpcomm_compare_running: gauge("1 during a run", ({ isRunning }) => Number(isRunning)),
  mpcomm_compare_runs_total: each(
    "outcome",
    "counter",
    "Runs: all promises were kept, one was violated, or it failed and can't be judged in full",
    ({ runs }) => Object.entries(runs),
  ),
};

/** Runs the processes of the group and judges what they did; returns the exit code. */
export async function runCompare(options: CompareRunOptions, terminal: Terminal): Promise<number> {
  using signals = catchSignals({ terminal });
  if (!isRelayed()) { // Otherwise the lab has checked them, on its own machine.
    if (options.out !== undefined) await prepareFolder(options.out, options.order, terminal);
    if (options.report !== undefined) await refuseUnwritableFile(options.report);
  }
  // If the lab has been killed, nobody wants the results.
  void stopAtEndOfInput(() => signals.interrupt()).then(() => void terminal.exit(EXIT_FAILURE));
  const door = await openDoor(options, terminal);
  const live = options.live ? await showLive(options, door, terminal) : null;
  const server = new ComparisonServer(options, door, terminal, signals.stop, live);
  serve(terminal, door, COMPARE_METRICS, () => server.figures);
  try {
    if (options.messages === undefined) return signals.exitCode(await server.runAsAsked());
    const code = signals.exitCode(await server.runOnce(options.messages, { isLast: true }));
    // A signal after the end only closes the page.
    await live?.stay(signals.stop);
    return code;
  } catch (error) {
    live?.failure((error as Error).message);
    throw error;
  } finally {
    await live?.close(signals.stop);
  }
}

/** Loads the page only if it is wanted, because it is large. */
async function showLive(
  options: CompareRunOptions,
  door: Door,
  terminal: Terminal,
): Promise<LiveShow> {
  const { LiveShow } = await import("./live_show.ts");
  return await LiveShow.open(options, door, terminal);
}

/** What a run's exit code says of it. */
const OUTCOMES: Readonly<Record<number, keyof CompareFigures["runs"]>> = {
  [EXIT_SUCCESS]: "kept",
  [EXIT_VIOLATED]: "violated",
};

class ComparisonServer {
  readonly #options: CompareRunOptions;
  readonly #door: Door;
  readonly #terminal: Terminal;
  readonly #stop: AbortSignal;
  /** The live page; null if there is none. */
  readonly #live: LiveShow | null;
  readonly #gathering: Gathering;
  #registered = 0;
  #isRunning = false;
  readonly #runs = { kept: 0, violated: 0, failed: 0 };
  /** How many rounds there are results of. One without any leaves its place to the next. */
  #rounds = 0;

  constructor(
    options: CompareRunOptions,
    door: Door,
    terminal: Terminal,
    stop: AbortSignal,
    live: LiveShow | null,
  ) {
    this.#options = options;
    this.#door = door;
    this.#terminal = terminal;
    this.#stop = stop;
    this.#live = live;
    this.#gathering = new Gathering(
      options,
      door,
      terminal,
      stop,
      (members) => {
        this.#registered = members.length;
        live?.members(members);
      },
    );
  }

  /** How far it is. */
  get figures(): CompareFigures {
    return { registered: this.#registered, isRunning: this.#isRunning, runs: this.#runs };
  }

  /** Asks for the number of messages and runs them, until the answer is 0. Then it ends the
   * processes too; the end of the input leaves them running. */
  async runAsAsked(): Promise<number> {
    let code = 0;
    while (!this.#stop.aborted) {
      const answer = await this.#terminal.ask("Messages per peer (0 to quit):", this.#stop);
      if (answer === null) break;
      let messages: number;
      try {
        messages = parseWholeNumber(answer.trim(), MESSAGES);
      } catch (error) {
        this.#terminal.error((error as Error).message);
        continue;
      }
      if (messages === 0) {
        await this.#quitAll();
        break;
      }
      try {
        code = Math.max(code, await this.runOnce(messages, { isLast: false }));
      } catch (error) { // The manager may be back for the next round.
        this.#terminal.error((error as Error).message);
        this.#live?.failure((error as Error).message);
        code = Math.max(code, EXIT_FAILURE);
      }
    }
    return code;
  }

  /** Waits for the processes and runs each order. `isLast` means that no other runs follow. */
  async runOnce(messages: number, { isLast }: { readonly isLast: boolean }): Promise<number> {
    this.#live?.begin({
      orders: this.#options.order,
      wanted: this.#gathering.wanted ?? null,
      messagesPerPeer: messages,
      senders: this.#options.senders ?? null,
    });
    await this.#live?.waitForViewer(this.#stop);
    await letLabGoOn();
    const members = await this.#gathering.wait();
    if (members === null) {
      const isInterrupted = this.#stop.aborted;
      this.#live?.failure(isInterrupted ? INTERRUPTED : "too few processes registered");
      return EXIT_FAILURE;
    }
    const { names, seed = crypto.getRandomValues(new Uint32Array(1))[0]! } = this.#options;
    const places = await placesOf(this.#options, this.#rounds + 1);
    const wanted = this.#gathering.wanted ?? members.length;
    const comparison = await Comparison.connect(members, wanted, this.#stop, names, this.#door);
    await this.#refuseUnplayable(comparison);
    this.#introduce(comparison.size, messages, seed);
    await warnIfApart(comparison.members, this.#options.manager, this.#terminal);
    const saved = this.#savedRuns(comparison, messages, seed, places);
    const events: RunEvent[] = [];
    let code = 0;
    let interruption: string | null = null;
    try {
      for (const order of this.#options.order) {
        await this.#warmUp(comparison, order, messages, seed);
        if (this.#stop.aborted) {
          interruption ??= `Interrupted before the run with ${order}`;
          break;
        }
        const compared = await this.#run(comparison, order, messages, seed);
        const { judgement, event } = this.#judge(compared, order, messages);
        this.#explainHalt(compared, order, comparison);
        const isCutShort = this.#stop.aborted && compared.run.incomplete.size > 0;
        if (isCutShort) interruption = "Interrupted: the last run was cut short";
        try {
          await saved.keep({ order, compared, judgement, event, isCutShort });
        } catch (error) { // Those who can't have the logs still want the results.
          this.#terminal.error(`${order}: ${(error as Error).message}`);
          code = EXIT_FAILURE;
        }
        events.push(event);
        const problems = compared.problems.map(tellProblem);
        this.#live?.verdict(event, [...isCutShort ? [CUT_SHORT] : [], ...problems]);
        const outcome = exitCodeOf(order, compared, judgement);
        this.#runs[OUTCOMES[outcome] ?? "failed"]++;
        code = Math.max(code, outcome);
      }
    } finally {
      await comparison.close();
    }
    if (messages === 0 || events.some((event) => event.messages !== 0)) this.#rounds++;
    await this.#conclude(events, saved, isLast, interruption);
    if (places.out !== this.#options.out) this.#terminal.say(`Logs: ${places.out}`);
    return code;
  }

  /** Prints the results of all orders, and writes the report. */
  async #conclude(
    events: readonly RunEvent[],
    saved: SavedRuns,
    isLast: boolean,
    interruption: string | null,
  ): Promise<void> {
    if (events.length === 0) {
      if (interruption !== null) this.#terminal.say(interruption);
      this.#live?.failure(INTERRUPTED);
      return;
    }
    this.#terminal.result(formatRuns(events, this.#terminal, this.#terminal.tableWidth));
    if (interruption !== null) this.#terminal.say(interruption);
    else for (const sentence of tellRuns(events)) this.#terminal.say(sentence);
    this.#live?.report(saved.data(), isLast);
    await saved.finish(this.#terminal);
  }

  /** @throws {UsageError} if the processes can't play what is planned. */
  async #refuseUnplayable(comparison: Comparison): Promise<void> {
    const option = firstPlanned(this.#options);
    if (option === null) return;
    try {
      refuseImpossible(this.#options, comparison.size);
      const outdated = outdatedOf(comparison.members);
      if (outdated === null) return;
      throw new UsageError(`${option}: ${needsAll(outdated)}`);
    } catch (error) {
      await comparison.close();
      throw error;
    }
  }

  #savedRuns(
    comparison: Comparison,
    messages: number,
    seed: number,
    places: RoundPlaces,
  ): SavedRuns {
    return new SavedRuns({
      ...places,
      experiment: {
        ...this.#options,
        peers: comparison.size,
        messages,
        seed,
        faults: this.#options,
      },
      manager: this.#options.manager,
      isShown: this.#live !== null,
    });
  }

  /** Says who multicasts how much. */
  #introduce(size: number, messages: number, seed: number): void {
    this.#terminal.say(`${describeSize(size, messages, this.#sendersOf(size))}, seed ${seed}`);
    if (size === 1 && this.#gathering.wanted === undefined) {
      this.#terminal.warn(
        "only one process takes part, which proves nothing: it has nobody to disagree with. " +
          "Start more, or wait for them with --peers N",
      );
    }
  }

  /** How many of the processes multicast. */
  #sendersOf(size: number): number {
    return Math.min(this.#options.senders ?? size, size);
  }

  /** Runs an order without faults, as often as is wanted and possible, and forgets what came out. */
  async #warmUp(
    comparison: Comparison,
    order: Order,
    messages: number,
    seed: number,
  ): Promise<void> {
    const { warmUp } = this.#options;
    for (let run = 1; run <= warmUp && !this.#stop.aborted; run++) {
      const title = `${order}, warm-up ${run} of ${warmUp}`;
      const { problems } = await this.#run(comparison, order, messages, seed, title);
      if (problems.length === 0 || this.#stop.aborted) continue;
      for (const problem of problems) this.#terminal.warn(`${title}: ${tellProblem(problem)}`);
      return;
    }
  }

  async #run(
    comparison: Comparison,
    order: Order,
    messages: number,
    seed: number,
    /** What it is called if it doesn't count. */
    warmUp: string | null = null,
  ): Promise<ComparedRun> {
    const { interval, payloadBytes, outstanding = null, log, timeoutMs, patienceMs } =
      this.#options;
    const senders = this.#sendersOf(comparison.size);
    const spec = {
      order,
      messages,
      senders,
      outstanding,
      intervalMinMs: interval.minMs,
      intervalMaxMs: interval.maxMs,
      payloadBytes,
      seed,
      log: log === "full",
      timeoutMs,
      patienceMs,
      plan: warmUp === null ? planOf(this.#options) : NO_PLAN,
    };
    const progress = new ProgressLine(warmUp ?? order, comparison.size, senders * messages);
    const onProgress = (state: RunProgress) => {
      this.#terminal.progress(progress.describe(state));
      this.#live?.progress(state);
    };
    const teller = new GroupTeller(
      order,
      comparison.members.map(({ name }) => name),
      this.#terminal,
    );
    const viewer = this.#live?.order({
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
        ...(warmUp === null ? { onNews: (news, atMs) => teller.tell(news, atMs) } : {}),
        viewer,
        registered: () =>
          listMembers(this.#options.manager, { signal: this.#stop, door: this.#door }),
      });
    } finally {
      this.#isRunning = false;
      this.#terminal.progress("");
    }
  }

  /** Says why a group that could have gone on without somebody didn't. */
  #explainHalt({ problems }: ComparedRun, order: Order, { members }: Comparison): void {
    const outdated = outdatedOf(members);
    if (outdated === null || order === "none" || this.#options.log === "none") return;
    if (problems.some(({ culprit }) => culprit)) {
      this.#terminal.warn(`${order}: ${needsAll(outdated)}`);
    }
  }

  /** Judges a run and prints the results. */
  #judge(
    compared: ComparedRun,
    order: Order,
    messages: number,
  ): { judgement: Judged; event: RunEvent } {
    const { run, digests, latencyOf, traffic, malformed, corrupted, problems } = compared;
    const { clockJumpMs, overflowed, paths, busyRates } = compared;
    const senders = this.#sendersOf(run.processes);
    const some = senders === run.processes ? {} : { senders };
    const judgement = withCorruption(judged(order, compared), corrupted);
    const event = runEvent({
      order,
      peers: run.processes,
      messagesPerPeer: messages,
      ...some,
      log: this.#options.log,
      latencyOf,
      traffic,
      clockJumpMs,
      overflowed,
      paths,
      busyRates,
      measuresRate: this.#options.interval.maxMs === 0,
    }, judgement);
    this.#terminal.event({ ...event });
    for (const problem of problems) {
      const { process, name, reason, culprit } = problem;
      this.#terminal.event({ event: "problem", order, process, name, reason });
      const text = `${order}: ${tellProblem(problem)}`;
      if (culprit) this.#terminal.error(text);
      else this.#terminal.warn(text);
    }
    if (malformed > 0) {
      this.#terminal.warn(`${order}: ${nonsense(malformed)}`);
    }
    if ((digests ?? run.journals).size === 0) {
      this.#terminal.say(`${order}: nothing can be judged: no process handed over its log.`);
    } else if (event.messages === 0 && messages > 0) {
      this.#terminal.say(
        `${order}: nothing can be judged: the run ended before anything was multicast.`,
      );
    } else explainVerdicts(order, judgement, this.#terminal);
    return { judgement, event };
  }

  async #quitAll(): Promise<void> {
    const members = await this.#gathering.now();
    const comparison = await Comparison.connect(
      members,
      members.length,
      this.#stop,
      [],
      this.#door,
    );
    await comparison.quit();
    this.#terminal.say(`Stopped ${members.length} processes`);
  }
}

/** Why a group can't outlive its members. */
function needsAll(outdated: string): string {
  return `${outdated} runs an older version of mpcomm, whose groups need all their members`;
}

/** Judges a run by its digests, if it has them, or else by its journals. */
function judged(order: Order, { run, digests, latencyOf, ended }: ComparedRun): Judged {
  if (digests !== null) return judgeDigests({ ...run, digests });
  return judge(run, { order, latencyOf, ended });
}

/** The exit code for a single run. */
function exitCodeOf(order: Order, { run, problems }: ComparedRun, judgement: Judged): number {
  if (firstBroken(promised(order), judgement) !== null) return EXIT_VIOLATED;
  // To crash as planned is no problem, but somebody has to come to the end.
  const isLost = run.incomplete.size === run.processes;
  return isLost || problems.length > 0 ? EXIT_FAILURE : 0;
}
