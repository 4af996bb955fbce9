/**
 * The live view of an experiment: the delivery matrices, the progress of each order, the processes,
 * and the newest events.
 */

import { plural } from "../../../base/plural.ts";
import type { EventColumns } from "../../event_columns.ts";
import type { LiveExperimentStart, LiveMessage, LiveProgress } from "../../live_message.ts";
import { LiveRun, type LiveSnapshot } from "../../live_run.ts";
import { describeRunSize } from "../../model/formats.ts";
import type { MulticastRunReport } from "../../report_data.ts";
import { SpaceTimeDiagram } from "../diagram/space_time_diagram.ts";
import { h, sectionElement } from "../elements.ts";
import { createThemeButton } from "../theme.ts";
import { LiveMatrices } from "./live_matrices.ts";
import { LiveOrdersTable } from "./live_orders.ts";
import { LiveProcessesTable } from "./live_processes.ts";

/** The height of all lanes together, in pixels. */
const LANES_HEIGHT_PX = 400;

/** A diagram that follows the newest events, unless the user has scrolled away from them. */
class LiveDiagram {
  readonly element = h("div", { id: "live-diagram" });
  #diagram: SpaceTimeDiagram | null = null;

  /** Clears the diagram for the next run. */
  clear(): void {
    this.#diagram = null;
    this.element.replaceChildren();
  }

  /** Shows the run so far. */
  show({ report, events }: LiveSnapshot): void {
    if (events.kind.length === 0) return;
    this.#diagram ??= this.#createDiagram(report, events);
    this.#diagram.show({ report, events, rounds: null }, { isUpdate: true });
  }

  /**
   * Creates the diagram with only the first event. The time window then covers the whole run, so it
   * follows the newest events no matter how many have already arrived.
   */
  #createDiagram(report: MulticastRunReport, events: EventColumns): SpaceTimeDiagram {
    const diagram = new SpaceTimeDiagram(() => {
      // Nothing else on this page follows the selection.
    }, { isLive: true, getLanesHeight: () => LANES_HEIGHT_PX });
    this.element.replaceChildren(diagram.element);
    diagram.show({ report, events: firstEvent(events), rounds: null });
    return diagram;
  }
}

function firstEvent({ kind, process, sender, seq, time, at }: EventColumns): EventColumns {
  return {
    kind: kind.subarray(0, 1),
    process: process.subarray(0, 1),
    sender: sender.subarray(0, 1),
    seq: seq.subarray(0, 1),
    time: time.subarray(0, 1),
    at: at.subarray(0, 1),
  };
}

/**
 * The refresh interval. It is extended if refreshing would take more than `MAX_REFRESH_FRACTION` of
 * the time, so that the page stays responsive.
 */
const REFRESH_MS = 200;
const MAX_REFRESH_FRACTION = 0.25;

/** After this long without a message, assume that no older events are still in flight. */
const QUIET_PERIOD_MS = 500;

/** The messages that are sent during an experiment. */
type LiveUpdate = Exclude<LiveMessage, { readonly type: "begin" | "report" | "failure" | "end" }>;

export class LiveView {
  readonly element: HTMLElement;
  readonly #title = h("h1", {}, "Experiment");
  readonly #status = h("p", { role: "status", class: "live-status" }, "Connecting ...");
  readonly #connectionProblem = h("p", { role: "alert", class: "failure", hidden: true });
  readonly #note = h("p", { class: "muted" });
  readonly #clocksNote = h("p", { class: "muted", hidden: true }, CLOCKS_NOTE);
  readonly #orders = new LiveOrdersTable();
  readonly #processes = new LiveProcessesTable();
  readonly #matrices = new LiveMatrices();
  readonly #diagram = new LiveDiagram();
  #refreshTimer = setTimeout(() => this.#tick(), REFRESH_MS);
  #expectedProcesses: number | null = null;
  #run: LiveRun | null = null;
  #lastMessageAt = 0;
  /** What is on the screen: the number of events, and whether the newest were included. */
  #displayed = { length: 0, isFinal: false };

  constructor() {
    const head = h(
      "div",
      { class: "heading" },
      this.#title,
      this.#status,
      h("p", { class: "muted" }, "The report will appear here when the experiment ends."),
    );
    this.element = h(
      "div",
      { class: "live" },
      h("header", {}, head, createThemeButton()),
      h(
        "main",
        {},
        this.#connectionProblem,
        sectionElement("deliveries", "Delivery matrix", this.#note, this.#matrices.element),
        h(
          "div",
          { class: "live-tables" },
          sectionElement("orders", "Orders", this.#orders.element),
          sectionElement("processes", "Processes", this.#processes.element),
        ),
        sectionElement("now", "Live events", this.#clocksNote, this.#diagram.element),
      ),
    );
  }

  /** Shows a connection problem, or hides it if null. */
  showConnectionProblem(problem: string | null): void {
    this.#connectionProblem.hidden = problem === null;
    this.#connectionProblem.textContent = problem ?? "";
  }

  /** Resets the view for a new experiment. */
  reset({ orders, expectedProcesses, messagesPerPeer, senders }: LiveExperimentStart): void {
    this.#title.textContent = describeRunSize(expectedProcesses, messagesPerPeer, senders);
    document.title = `${this.#title.textContent} - mpcomm live`;
    this.#expectedProcesses = expectedProcesses;
    this.#orders.reset(orders);
    this.#showStatus("Waiting for processes");
    this.#note.textContent = "Messages appear here as soon as all processes have registered.";
  }

  handle(message: LiveUpdate): void {
    this.#lastMessageAt = performance.now();
    switch (message.type) {
      case "members":
        this.#processes.showRegistered(message.members);
        return this.#showRegistered(message.members.length);
      case "order":
        this.#run = new LiveRun(message);
        this.#displayed = { length: 0, isFinal: false };
        this.#orders.startRun(message);
        this.#processes.startRun(this.#run);
        this.#matrices.startRun(this.#run);
        this.#diagram.clear();
        this.#note.textContent = describeEventLimit(this.#run);
        this.#clocksNote.hidden = true;
        return this.#showStatus(`Running ${message.order}`);
      case "joined":
        if (this.#run === null) return;
        this.#run.join(message);
        this.#clocksNote.hidden = this.#run.clockCount < 2;
        return;
      case "returned":
        this.#run?.addRestarted(message);
        return this.#processes.refresh();
      case "view":
        return this.#run?.recordView(message);
      case "progress":
        this.#run?.updateProgress(message);
        this.#processes.refresh();
        this.#showSlowest(message);
        return this.#orders.progress(message);
      case "events":
        return this.#run?.add(message);
      case "verdict":
        this.#refresh(true);
        this.#matrices.refresh(message.run);
        this.#orders.showVerdict(message);
        return this.#showStatus(`${message.run.order} finished`);
    }
  }

  /** Shows why the experiment ended without a report. */
  fail(reason: string): void {
    this.#showStatus(`The experiment ended without a report: ${reason}.`);
    this.close();
  }

  /** Stops refreshing. */
  close(): void {
    clearTimeout(this.#refreshTimer);
  }

  #showStatus(text: string): void {
    if (this.#status.textContent !== text) this.#status.textContent = text;
  }

  /** Shows which process is slowing down the others, if any. */
  #showSlowest({ slowest }: Pick<LiveProgress, "slowest">): void {
    if (this.#run === null) return;
    const { order: { order }, names } = this.#run;
    const name = slowest === undefined ? undefined : names[slowest];
    this.#showStatus(`Running ${order}${name === undefined ? "" : `; ${name} is the slowest`}`);
  }

  #showRegistered(count: number): void {
    const totalSuffix = this.#expectedProcesses === null ? "" : ` of ${this.#expectedProcesses}`;
    this.#showStatus(`Waiting for processes: ${count}${totalSuffix} registered`);
  }

  #tick(): void {
    const startedAt = performance.now();
    this.#refresh();
    const elapsedMs = performance.now() - startedAt;
    this.#refreshTimer = setTimeout(
      () => this.#tick(),
      Math.max(REFRESH_MS, elapsedMs / MAX_REFRESH_FRACTION),
    );
  }

  #refresh(isFinished = false): void {
    const run = this.#run;
    if (run === null) return;
    const isFinal = isFinished || performance.now() - this.#lastMessageAt > QUIET_PERIOD_MS;
    this.#processes.refresh();
    const { length } = run;
    if (length === this.#displayed.length && (this.#displayed.isFinal || !isFinal)) return;
    if (length !== this.#displayed.length) this.#matrices.refresh();
    this.#displayed = { length, isFinal };
    this.#diagram.show(run.snapshot(isFinal));
  }
}

/** Explains distortions caused by different clocks. */
const CLOCKS_NOTE =
  "The processes run on several machines, and each uses its own machine's clock. Where the clocks " +
  "disagree, lines between machines are too long or too short, or even point back in time.";

/** Describes which events the live view omits. */
function describeEventLimit({ order, maxEventsPerProcess }: LiveRun): string {
  const { maxEvents, processes, messages } = order;
  if (maxEvents === 0) {
    return "This run keeps no logs, so its deliveries and events aren't shown, and received messages aren't counted.";
  }
  // Each process multicasts or receives each message once, and delivers it once.
  if (2 * messages * processes.length <= maxEvents) return "";
  return "This run has too many events to show them all live. Events are shown, and received " +
    `messages counted, only up to the first ${
      plural(maxEventsPerProcess, "event")
    } of each process.`;
}
