/** The option `--sequencer NAME|auto`, which experiments and `member` share. */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Order } from "../../base/process.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { maybe } from "../../cli/options.ts";
import { nameList } from "../../cli/quote.ts";
import { name } from "../../cli/values/keywords.ts";

/** A process of an experiment. */
interface Candidate {
  readonly name: string;
  readonly region: string | null;
}

export function sequencerOption(help: string) {
  return maybe("--sequencer", { ...name(), metavar: "NAME|auto" }, help);
}

/** @throws {UsageError} if `--sequencer` is given, but none of the orders has a sequencer. */
export function checkSequencerOrder(sequencer: string | undefined, orders: readonly Order[]): void {
  if (sequencer !== undefined && !orders.some((order) => ORDER_TRAITS[order].hasSequencer)) {
    throw new UsageError("--sequencer: requires --order sequencer");
  }
}

/**
 * Returns the name of the process that `--sequencer` refers to: by its name, or else by its number,
 * or else as the first process of a region. `auto` and undefined are returned unchanged.
 *
 * @throws {UsageError} if there is no such process.
 */
export function resolveSequencer(
  sequencer: string | undefined,
  processes: readonly Candidate[],
): string | undefined {
  if (sequencer === undefined || sequencer === "auto") return sequencer;
  const match = processes.find(({ name }) => name === sequencer) ??
    processes.find((_, process) => String(process) === sequencer) ??
    processes.find(({ region }) => region === sequencer);
  if (match !== undefined) return match.name;
  const labels = processes.map(({ name, region }) =>
    region === null ? name : `${name} (${region})`
  );
  throw new UsageError(
    `--sequencer: no process has the name, number or region "${sequencer}"; there are ${
      nameList(labels, 10)
    }`,
  );
}
