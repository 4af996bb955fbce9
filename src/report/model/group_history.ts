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
   * The first event after the members started to stall for this view; {@linkcode NONE} if there is
   * no such event, or if this is the first view.
   */
  readonly stallEvent: number;
}

/** The views of a run whose membership changed. */
export class GroupHistory {
  /** The views installed before or during the indexed events, in order. */
  readonly views: readonly LinkedView[];
  /** By event: 1 for a delivery that was received by state transfer. */
  readonly isRestored: Uint8Array;
  readonly #index: EventIndex;
  readonly #installationsByProcess: readonly (readonly LinkedInstallation[])[];

  constructor(index: EventIndex, views: readonly ReportedView[], log: MulticastRunReport["log"]) {
    this.#index = index;
    const excerptStart = log?.first ?? 0;
    const excerptEnd = excerptStart + index.length;
    // Omit the views that were installed after the end of the excerpt.
    const isAfterExcerpt = ({ installations }: ReportedView) =>
      excerptEnd < (log?.total ?? excerptEnd) &&
      installations.every(({ position }) => position >= excerptEnd);
    this.views = views.filter((view) => !isAfterExcerpt(view)).map((view, i) => ({
      view,
      installations: view.installations.map((installation) =>
        this.#linkInstallation(view, installation, excerptStart)
      ),
      stallEvent: i === 0 ? NONE : firstEventAfter(
        index,
        Math.min(...view.installations.map(({ stalledSince }) => stalledSince)),
      ),
    }));
    const allInstallations = this.views.flatMap(({ installations }) => installations);
    this.#installationsByProcess = Array.from(
      { length: index.processes },
      (_, process) => allInstallations.filter((installation) => installation.process === process),
    );
    this.isRestored = this.#findRestoredDeliveries(allInstallations);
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
   * Given a message's arrival event, returns the event at which the receiver discarded the message,
   * or {@linkcode NONE}. That is the receiver's first event in a view that excludes the sender, or
   * in which the receiver rejoined.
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

  #linkInstallation(
    view: ReportedView,
    installation: ViewInstallation,
    excerptStart: number,
  ): LinkedInstallation {
    const lane = this.#index.lane(installation.process);
    const nextRank = lane.findIndex((event) => event + excerptStart >= installation.position);
    return {
      ...installation,
      view,
      eventBefore: (nextRank < 0 ? lane.at(-1) : lane[nextRank - 1]) ?? NONE,
      eventAfter: lane[nextRank] ?? NONE,
    };
  }

  #findRestoredDeliveries(installations: readonly LinkedInstallation[]): Uint8Array {
    const isRestored = new Uint8Array(this.#index.length);
    for (const { process, eventBefore, restored } of installations) {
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
