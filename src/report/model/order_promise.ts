/** Says which order a run promised, so that its disorder isn't mistaken for a failure. */

import { propertyTitle } from "../../base/property_title.ts";
import type { RunSummary } from "../run_event.ts";

/** The ordering properties, strongest first. */
const ORDERING_PROPERTIES = ["total", "causal", "fifo"] as const;

type Promises = Pick<RunSummary, "promised" | "demanded">;

/** Returns the strongest ordering property that was promised or checked; null if there is none. */
export function findPromisedOrder(
  { promised, demanded = [] }: Promises,
): (typeof ORDERING_PROPERTIES)[number] | null {
  return ORDERING_PROPERTIES.find((property) =>
    promised.includes(property) || demanded.includes(property)
  ) ?? null;
}

/** Says why rounds may be out of order; null if they may not. */
export function describeWeakPromise(run: Promises): string | null {
  const order = findPromisedOrder(run);
  if (order === "total") return null;
  return order === null ? "no order promised" : `only ${propertyTitle(order)} promised`;
}
