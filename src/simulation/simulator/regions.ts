/** The regions of simulated processes, and the links between them. */

import type { Millis, ProcessId } from "../../base/process.ts";
import { optional, type ValueKind } from "./knob.ts";

/** A link of a topology. The run's faults apply on top of the link's own behaviour. */
export interface SimulatedLink {
  /** The one-way delay is uniform in `delayMs ± jitterMs`. */
  readonly delayMs: Millis;
  readonly jitterMs: Millis;
  /** Fault probabilities. Like the run's fault rates, they apply until the network heals. */
  readonly lossRate: number;
  readonly duplicateRate: number;
  readonly reorderRate: number;
}

/** Returns the link from one process to another. The result must be the same on every call. */
export type SimulatedLinks = (from: ProcessId, to: ProcessId) => SimulatedLink;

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
