/** The membership of the group over time: the views of a run, linked to its events. */

import type { MulticastRunReport, ReportedView, ViewInstallation } from "../report_data.ts";
import { type EventIndex, NONE } from "./event_index.ts";

/** The number of columns that the order axis leaves free to show a stall. */
export const STALL_COLUMNS = 3;

/** The installation of a view at one process. */
export interface LinkedInstallation extends ViewInstallation {
  readonly view: ReportedView;
  /** The process's events just before and just after the installation, or {@linkcode NONE}. */
  readonly eventBefore: number;
  readonly eventAfter: number;
}

/** A view, linked to events. */
export interface LinkedView {
  readonly view: ReportedView;
  readonly installations: readonly LinkedInstallation[];
  /**
   * The first event after the members started to stall; {@linkcode NONE} if there is none, and for
   * the first view.
   */
  readonly stallEvent: number;
}

/** The views of a run whose membership changed. */
export class GroupHistory {
  /** The views installed before or during these events, in order. */
  readonly views: readonly LinkedView[];
  /** By event: 1 for a delivery that was received by state transfer. */
  readonly isRestored: Uint8Array;
  readonly #index: EventIndex;
  readonly #installationsByProcess: readonly (readonly LinkedInstallation[])[];

  constructor(index: EventIndex, views: readonly ReportedView[], log: MulticastRunReport["log"]) {
    this.#index = index;
    const first = log?.first ?? 0;
    const end = first + index.length;
    // An excerpt doesn't show views that were installed after it.
    const isLater = ({ installations }: ReportedView) =>
      end < (log?.total ?? end) && installations.every(({ position }) => position >= end);
    this.views = views.filter((view) => !isLater(view)).map((view, i) => ({
      view,
      installations: view.installations.map((start) => this.#link(view, start, first)),
      stallEvent: i === 0 ? NONE : firstEventAfter(
        index,
        Math.min(...view.installations.map(({ stalledSince }) => stalledSince)),
      ),
    }));
    const allInstallations = this.views.flatMap(({ installations }) => installations);
    this.#installationsByProcess = Array.from(
      { length: index.processes },
      (_, process) => allInstallations.filter((start) => start.process === process),
    );
    this.isRestored = this.#findRestored(allInstallations);
  }

  /** Returns the view installations of a process, in order. */
  installationsAt(process: number): readonly LinkedInstallation[] {
    return this.#installationsByProcess[process] ?? [];
  }

  /** Whether a process is in the last view. */
  isMember(process: number): boolean {
    return this.views.at(-1)?.view.members.includes(process) ?? true;
  }

  /** Whether a process was excluded from a view although it was still running. */
  wasExcluded(process: number): boolean {
    const departureViewIndex = this.views.findIndex(({ view }) =>
      view.left.some((departure) => departure.process === process)
    );
    return departureViewIndex >= 0 && this.exitReason(process) === null;
  }

  /** Returns why a process left the group permanently; null if it is a member or might rejoin. */
  exitReason(process: number): "crashed" | "left" | null {
    if (this.isMember(process)) return null;
    const departures = this.views.flatMap(({ view }) => view.left);
    const reason = departures.findLast((departure) => departure.process === process)?.why;
    return reason === "ended" ? "crashed" : reason === "left" ? "left" : null;
  }

  /**
   * Returns the event at which a process discarded a message that had arrived, or {@linkcode NONE}.
   * That is its first event in a view that excludes the sender, or in which the process itself
   * rejoined.
   */
  droppedAt(arrival: number): number {
    const { process } = this.#index.columns;
    const sender = this.#index.senderOf(this.#index.messageOf[arrival]!);
    return this.installationsAt(process[arrival]!).find((
      { view, isJoiner, eventBefore, eventAfter },
    ) =>
      eventAfter !== NONE && eventAfter > arrival && eventBefore >= arrival &&
      (!view.members.includes(sender) || isJoiner)
    )?.eventAfter ?? NONE;
  }

  #link(view: ReportedView, start: ViewInstallation, first: number): LinkedInstallation {
    const lane = this.#index.lane(start.process);
    const next = lane.findIndex((event) => event + first >= start.position);
    return {
      ...start,
      view,
      eventBefore: (next < 0 ? lane.at(-1) : lane[next - 1]) ?? NONE,
      eventAfter: lane[next] ?? NONE,
    };
  }

  #findRestored(starts: readonly LinkedInstallation[]): Uint8Array {
    const isRestored = new Uint8Array(this.#index.length);
    for (const { process, eventBefore, restored } of starts) {
      if (restored === 0 || eventBefore === NONE) continue;
      const end = this.#index.rankOf[eventBefore]! + 1;
      const lane = this.#index.lane(process);
      for (const event of lane.subarray(Math.max(0, end - restored), end)) isRestored[event] = 1;
    }
    return isRestored;
  }
}

/** Returns the first event after a time, or {@linkcode NONE}. */
function firstEventAfter({ columns: { at } }: EventIndex, time: number): number {
  return at.findIndex((eventTime) => eventTime > time);
}
