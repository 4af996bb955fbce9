/** The data and the selection that all sections of the page share. */

import type { DeliveredRounds, EventColumns } from "../event_columns.ts";
import type { OrderReport, ReportData } from "../report_data.ts";

export type { DeliveredRounds };

/** A run, unpacked. */
export interface LoadedOrder {
  readonly report: OrderReport;
  /** The events in the report; null without logs. */
  readonly events: EventColumns | null;
  /**
   * The deliveries of each process in the rounds of the report, by process; null without logs.
   * Shorter for a process whose log ends early.
   */
  readonly rounds: readonly DeliveredRounds[] | null;
}

/** The input of every section. */
export interface PageContext {
  readonly report: ReportData;
  readonly orders: readonly LoadedOrder[];
  /** The selection, which all sections follow. */
  readonly selection: Selection;
}

/**
 * Creates a section; null if the report has no data for it. The section is added to the document
 * afterwards.
 */
export type Section = (context: PageContext) => HTMLElement | null;

export interface Selected {
  /** The index of the run in the report. */
  readonly order: number;
  /** The index of an event in the run's columns; null for none. */
  readonly event: number | null;
  /** Whether the diagram should scroll to the event, and the page to the diagram. */
  readonly reveal: boolean;
}

/** Holds the selection, and notifies listeners when it changes. */
export class Selection {
  readonly #listeners: ((selected: Selected) => void)[] = [];
  #selected: Selected = { order: 0, event: null, reveal: false };

  get current(): Selected {
    return this.#selected;
  }

  /** Updates the given fields. Selecting another run also clears the event. */
  select(change: Partial<Selected>): void {
    const isOtherRun = change.order !== undefined && change.order !== this.#selected.order;
    const event = isOtherRun ? null : this.#selected.event;
    this.#selected = { ...this.#selected, event, reveal: false, ...change };
    for (const listener of this.#listeners) listener(this.#selected);
  }

  onChange(listener: (selected: Selected) => void): void {
    this.#listeners.push(listener);
  }
}
