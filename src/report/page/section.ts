/** The data and the selection that all sections of the page share. */

import type { DeliveredRounds, EventColumns } from "../event_columns.ts";
import type { MulticastRunReport, ReportData } from "../report_data.ts";

export type { DeliveredRounds };

/** A run, unpacked. */
export interface LoadedRun {
  readonly report: MulticastRunReport;
  /** The events in the report; null if the run has no logs. */
  readonly events: EventColumns | null;
  /**
   * For each process, its deliveries in the rounds that the report contains; null if the run has no
   * logs. A process whose log ends early has fewer deliveries.
   */
  readonly rounds: readonly DeliveredRounds[] | null;
}

/** The input of every section. */
export interface PageContext {
  readonly report: ReportData;
  readonly runs: readonly LoadedRun[];
  /** The selection, which all sections follow. */
  readonly selection: Selection;
}

/**
 * Creates a section; null if the report has no data for it. The caller adds the section to the
 * document.
 */
export type Section = (context: PageContext) => HTMLElement | null;

export interface SelectionState {
  /** The index of the run in the report. */
  readonly runIndex: number;
  /** The index of the selected event in the run's columns; null if no event is selected. */
  readonly event: number | null;
  /** Whether the diagram should scroll to the event, and the page should scroll to the diagram. */
  readonly reveal: boolean;
}

/** Holds the selection, and notifies listeners when it changes. */
export class Selection {
  readonly #listeners: ((selected: SelectionState) => void)[] = [];
  #selected: SelectionState;

  constructor(runIndex: number) {
    this.#selected = { runIndex, event: null, reveal: false };
  }

  get current(): SelectionState {
    return this.#selected;
  }

  /** Updates the given fields. Selecting another run also clears the event. */
  select(change: Partial<SelectionState>): void {
    const isOtherRun = change.runIndex !== undefined && change.runIndex !== this.#selected.runIndex;
    const event = isOtherRun ? null : this.#selected.event;
    this.#selected = { ...this.#selected, event, reveal: false, ...change };
    for (const listener of this.#listeners) listener(this.#selected);
  }

  onChange(listener: (selected: SelectionState) => void): void {
    this.#listeners.push(listener);
  }
}
