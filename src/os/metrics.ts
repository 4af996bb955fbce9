/**
 * Metric definitions. Values are read from existing state on each scrape, so hot paths need no
 * instrumentation.
 */

/** A metric whose value is read from a `State`. */
export interface Metric<State> {
  /** A counter only increases during the life of a process. */
  readonly type: "counter" | "gauge";
  readonly help: string;
  /** The name of its label; null if it has a single value. */
  readonly label: string | null;
  /**
   * Returns the metric's value, or null if it is unknown. For a labeled metric, returns pairs of a
   * label value and a number.
   */
  readonly read: (state: State) => number | null | Iterable<readonly [string, number]>;
}

/**
 * Metrics by name. Names follow Prometheus's conventions: `mpcomm_`, the quantity, its unit, and
 * `_total` for a counter.
 */
export type Metrics<State> = Readonly<Record<string, Metric<State>>>;

export function counter<State>(help: string, read: (state: State) => number | null): Metric<State> {
  return { type: "counter", help, label: null, read };
}

export function gauge<State>(help: string, read: (state: State) => number | null): Metric<State> {
  return { type: "gauge", help, label: null, read };
}

/**
 * Defines a metric with a label. Each label value is a separate time series, so there must be few
 * of them.
 */
export function labeled<State>(
  label: string,
  type: Metric<State>["type"],
  help: string,
  read: (state: State) => Iterable<readonly [string, number]>,
): Metric<State> {
  return { type, help, label, read };
}
