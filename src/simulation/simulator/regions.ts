/** Places simulated processes in regions. */

import { optional, type ValueKind } from "./knob.ts";
import type { SimulatedLink, SimulatedLinks } from "./simulated_network.ts";

/** Regions, which are assigned to processes round-robin. */
export interface Regions {
  readonly names: readonly string[];
  /** The link from one region to another, by their indices in `names`. */
  readonly links: readonly (readonly SimulatedLink[])[];
}

const REGION_LIST: ValueKind<Regions> = { type: "regions" };

export const REGIONS_KNOB = optional(
  "--regions",
  REGION_LIST,
  "Regions of the topology aws-2020, which are assigned round-robin, such as " +
    "us-east-1,eu-west-1; their delays add to the others (default: none)",
);

/** Returns the links between processes in these regions; null without regions. */
export function regionLinks(regions: Regions | undefined): SimulatedLinks | null {
  if (regions === undefined) return null;
  const { links } = regions;
  return (from, to) => links[from % links.length]![to % links.length]!;
}
