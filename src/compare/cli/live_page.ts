/** Publishes a running experiment to the live page. */

import { isLoopback } from "../../base/address.ts";
import { hasRemoteLab } from "../../cli/remote_lab.ts";
import { untilAborted } from "../../cli/signals.ts";
import { isInBackground, waitForLabEnter } from "../../cli/terminal/standard_input.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { explainBinding, printViewerHint } from "../../cli/warnings.ts";
import type { JournalColumns } from "../../history/journal.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { loadReportAssets } from "../../report/cli/report_assets.ts";
import { type PageAssets, renderLiveHtml, renderReportHtml } from "../../report/html_report.ts";
import type { LiveMember, LiveMessage } from "../../report/live_message.ts";
import type { ReportData } from "../../report/report_data.ts";
import type { RunSummary } from "../../report/run_event.ts";
import type { RunProgress } from "../host/comparison.ts";
import { LiveServer } from "../host/live_server.ts";
import type { RunViewer } from "../host/peer_link.ts";
import type { LiveOptions } from "./experiment_options.ts";
import { signalRemoteLab, untilEnter } from "./lab_messages.ts";

/** The maximum number of events per run on the live page. The report includes more events. */
const MAX_EVENTS = 20_000;

const PROGRESS_INTERVAL_MS = 250;

/** How long viewers get to receive the remaining messages when the page closes. */
const CLOSE_TIMEOUT_MS = 5000;
const INTERRUPTED_CLOSE_TIMEOUT_MS = 3000;

/** A run that is about to be shown. */
export interface LiveRun {
  readonly order: string;
  readonly processes: readonly LiveMember[];
  /** The total number of messages that will be multicast. */
  readonly messages: number;
  /** Whether the processes keep logs; without logs, no events are shown. */
  readonly log: boolean;
}

export class LivePage {
  readonly #server: LiveServer;
  readonly #assets: PageAssets;
  readonly #terminal: Terminal;
  readonly #viewerWaitMs: number;
  /** The IDs of the feed messages that are replayed to new viewers until the experiment ends. */
  #experimentMessageIds: number[] = [];
  /** The IDs of the feed messages that are replayed to new viewers until the run ends. */
  #runMessageIds: number[] = [];
  #membersMessageId: number | null = null;
  #lastMembersJson = "";
  #progressMessageId: number | null = null;
  #nextProgressAt = 0;
  #hasWaitedForViewer = false;
  #hasEnded = false;

  /**
   * Serves the page and prints its address.
   *
   * @throws {Error} with a one-line message that names the address, if it can't be served.
   */
  static async open(
    { liveListen, liveWaitMs }: LiveOptions,
    authenticator: Authenticator,
    terminal: Terminal,
  ): Promise<LivePage> {
    const address = liveListen ?? { host: "127.0.0.1", port: 0 };
    const assets = await loadReportAssets();
    const server = await LiveServer.open(address, renderLiveHtml(assets), {
      requiresToken: authenticator.cipher !== null,
    });
    explainBinding({ listen: liveListen }, server.address, terminal);
    if (authenticator.cipher !== null && !isLoopback(address.host)) {
      terminal.warn(
        "the live page isn't encrypted: others on the network can read its link, and open it",
      );
    }
    await signalRemoteLab("serving", terminal);
    terminal.event({ event: "live", url: server.url });
    terminal.result(`Watch at ${server.url}`);
    if (!hasRemoteLab()) printViewerHint(server.address, new URL(server.url).pathname, terminal);
    return new LivePage(server, assets, terminal, liveWaitMs);
  }

  private constructor(server: LiveServer, assets: PageAssets, terminal: Terminal, waitMs: number) {
    this.#server = server;
    this.#assets = assets;
    this.#terminal = terminal;
    this.#viewerWaitMs = waitMs;
  }

  /**
   * Waits for the first viewer, the timeout, Enter or `stop`. The end of input doesn't count as
   * Enter. Only the first call waits.
   */
  async waitForViewer(stop: AbortSignal): Promise<void> {
    if (this.#hasWaitedForViewer || this.#viewerWaitMs === 0 || this.#server.feed.readerCount > 0) {
      return;
    }
    this.#hasWaitedForViewer = true;
    const isInteractive = this.#terminal.isStdinTerminal && !await isInBackground();
    const waitController = new AbortController();
    const timeout = AbortSignal.timeout(this.#viewerWaitMs);
    const waitSignal = AbortSignal.any([stop, timeout, waitController.signal]);
    const enterPressed = waitForLabEnter() ??
      (isInteractive ? untilEnter(this.#terminal, waitSignal) : null);
    this.#terminal.print(
      enterPressed === null
        ? "Starting when the page is opened"
        : "Starting when the page is opened or you press Enter",
    );
    await Promise.race([
      this.#server.feed.firstReader,
      untilAborted(waitSignal),
      ...(enterPressed === null ? [] : [enterPressed]),
    ]);
    waitController.abort();
    if (timeout.aborted && !stop.aborted) {
      this.#terminal.print("The page hasn't been opened: starting anyway");
    }
  }

  startExperiment(experiment: {
    readonly orders: readonly string[];
    readonly expectedProcesses: number | null;
    readonly messagesPerPeer: number;
    readonly senders: number | null;
  }): void {
    this.#withdrawExperiment();
    this.#publishForExperiment({ type: "begin", ...experiment });
  }

  /** Publishes the members that have registered so far. */
  publishMembers(members: readonly LiveMember[]): void {
    const message = {
      type: "members",
      members: members.map(({ name, region }) => ({ name, region })),
    } as const;
    const membersJson = JSON.stringify(message);
    if (this.#membersMessageId !== null && membersJson === this.#lastMembersJson) return;
    this.#lastMembersJson = membersJson;
    this.#membersMessageId = this.#replace(this.#membersMessageId, message);
  }

  /** Publishes the start of a run, and returns the callbacks that publish its events. */
  startRun({ order, processes, messages, log }: LiveRun): RunViewer {
    this.#withdrawRun();
    const startAt = Date.now();
    this.#publishForExperiment({
      type: "order",
      order,
      processes: processes.map(({ name, region }) => ({ name, region })),
      messages,
      maxEvents: log ? MAX_EVENTS : 0,
    });
    const machines: string[] = [];
    return {
      maxEvents: MAX_EVENTS,
      onJoined: (process, region, machine) => {
        if (!machines.includes(machine)) machines.push(machine);
        const clockIndex = machines.indexOf(machine);
        this.#runMessageIds.push(
          this.#publish({ type: "joined", process, region, clock: clockIndex }),
        );
      },
      onRestarted: (process, previousIncarnation, { name, region }) => {
        this.#runMessageIds.push(
          this.#publish({ type: "returned", process, previousIncarnation, name, region }),
        );
      },
      onEvents: (process, events) => this.#publishEvents(process, events, startAt),
      onView: (process, { after, restored, number, members, left, since, at }) => {
        const record = { after, restored, number, members, left };
        const times = {
          since: roundToMicroseconds(since - startAt),
          at: roundToMicroseconds(at - startAt),
        };
        this.#runMessageIds.push(this.#publish({ type: "view", process, ...record, ...times }));
      },
    };
  }

  publishProgress({ processes, slowest }: RunProgress): void {
    const now = performance.now();
    if (now < this.#nextProgressAt) return;
    this.#nextProgressAt = now + PROGRESS_INTERVAL_MS;
    this.#progressMessageId = this.#replace(this.#progressMessageId, {
      type: "progress",
      multicast: processes.map(({ multicast }) => multicast),
      delivered: processes.map(({ delivered }) => delivered),
      ...(slowest === null ? {} : { slowest }),
    });
  }

  /** Publishes the verdict of a finished run. */
  publishVerdict(run: RunSummary, problems: readonly string[]): void {
    this.#publishForExperiment({ type: "verdict", run, problems });
  }

  /** Publishes the report of a finished experiment. The last report ends the feed. */
  publishReport(report: ReportData, isLast: boolean): void {
    this.#withdrawExperiment();
    this.#publishForExperiment({ type: "report", report });
    if (!isLast) return;
    this.#end();
    // New viewers get the report as a file that they can save.
    this.#server.setPage(renderReportHtml(report, this.#assets));
  }

  /** Publishes a failure, unless the last report has been published. */
  publishFailure(reason: string): void {
    if (this.#hasEnded) return;
    this.#withdrawExperiment();
    this.#publishForExperiment({ type: "failure", reason });
  }

  /** Keeps the page available until `stop` is aborted, if stderr is a terminal. */
  async keepServing(stop: AbortSignal): Promise<void> {
    if (!this.#terminal.isStderrTerminal || stop.aborted) return;
    await signalRemoteLab("saved", this.#terminal);
    this.#terminal.request(`The report stays available at ${this.#server.url} until Ctrl-C`);
    await untilAborted(stop);
  }

  /**
   * Closes the page once all viewers have received all messages, or after a timeout. The timeout is
   * shorter if the user has already pressed Ctrl-C.
   */
  async close(stop: AbortSignal): Promise<void> {
    this.#end();
    await this.#server.close(stop.aborted ? INTERRUPTED_CLOSE_TIMEOUT_MS : CLOSE_TIMEOUT_MS);
  }

  #publishEvents(process: number, events: JournalColumns, startAt: number): void {
    const nanToNull = (value: number) => Number.isNaN(value) ? null : value;
    this.#runMessageIds.push(this.#publish({
      type: "events",
      process,
      kind: Array.from(events.kind),
      sender: Array.from(events.sender),
      seq: Array.from(events.seq),
      time: Array.from(events.time, nanToNull),
      at: Array.from(events.at, (ms) => nanToNull(roundToMicroseconds(ms - startAt))),
    }));
  }

  #end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#publish({ type: "end" });
    this.#server.feed.end();
  }

  #publish(message: LiveMessage): number {
    return this.#server.feed.publish(message);
  }

  /** Publishes a message that is retained until the experiment ends. */
  #publishForExperiment(message: LiveMessage): void {
    this.#experimentMessageIds.push(this.#publish(message));
  }

  /** Publishes a message that replaces an earlier one. */
  #replace(previousId: number | null, message: LiveMessage): number {
    if (previousId !== null) this.#server.feed.withdraw(previousId);
    return this.#publish(message);
  }

  #withdrawExperiment(): void {
    this.#withdrawRun();
    for (const id of this.#experimentMessageIds) this.#server.feed.withdraw(id);
    if (this.#membersMessageId !== null) this.#server.feed.withdraw(this.#membersMessageId);
    this.#experimentMessageIds = [];
    this.#membersMessageId = null;
  }

  #withdrawRun(): void {
    for (const id of this.#runMessageIds) this.#server.feed.withdraw(id);
    if (this.#progressMessageId !== null) this.#server.feed.withdraw(this.#progressMessageId);
    this.#runMessageIds = [];
    this.#progressMessageId = null;
    this.#nextProgressAt = 0;
  }
}

function roundToMicroseconds(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}
