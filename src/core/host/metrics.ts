/**
 * Metrics: what a program tells those who operate it. They are read from what it knows anyway, when
 * somebody asks.
 *
 * @module
 */

/** One metric of a program in this state. */
export interface Metric<State> {
  /** A counter only grows, until the process ends. */
  readonly type: "counter" | "gauge";
  readonly help: string;
  /** What its values differ in; null if there is only one. */
  readonly label: string | null;
  /** Returns its value, or none if that is unknown; or one for each value of its label. */
  readonly read: (state: State) => number | null | Iterable<readonly [string, number]>;
}

/** Metrics by their names, which follow Prometheus' rules: `mpcomm_`, then what is measured, its unit,
 * and `_total` if it is a counter. */
export type Metrics<State> = Readonly<Record<string, Metric<State>>>;

/** A metric that only grows, until the process ends. */
export function counter<State>(help: string, read: (state: State) => number | null): Metric<State> {
  return { type: "counter", help, label: null, read };
}

/** A metric that grows and shrinks. */
export function gauge<State>(help: string, read: (state: State) => number | null): Metric<State> {
  return { type: "gauge", help, label: null, read };
}

/** The same metric for each of a few things, which a label tells apart: each is stored by itself, so
 * there must never be many. */
export function each<State>(
  label: string,
  type: Metric<State>["type"],
  help: string,
  read: (state: State) => Iterable<readonly [string, number]>,
): Metric<State> {
  return { type, help, label, read };
}
