/**
 * The costs of a run: its latencies and its traffic.
 *
 * A single run means little, because each has its own network. Campaigns therefore compare the
 * costs of all their runs with a baseline.
 */

/**
 * One number for each kind of cost, such as the median delivery time in milliseconds. Lower is
 * better. A cost is omitted if the run had no such event, such as a repair.
 */
export type Costs = Readonly<Record<string, number>>;
