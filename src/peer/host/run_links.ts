/** Builds one process's emulated links for a run from the topology, the regions and `--link`. */

import type { Millis, ProcessId } from "../../base/process.ts";
import {
  combineLinks,
  isPerfect,
  type LinkSpec,
  minOneWayDelayMs,
  PERFECT_LINK,
} from "../../net/emulation/link_spec.ts";
import { checkRegion, regionOf, type Topology } from "../../net/emulation/topology.ts";

/** A process's link emulation settings. */
export interface LinkSettings {
  /** Delays between regions; null for none. */
  readonly topology: Topology | null;
  /** This process's region; null to have one assigned round-robin. */
  readonly region: string | null;
  /** Overrides the topology for all links; null for no override. */
  readonly link: Partial<LinkSpec> | null;
}

/** Returns the region of process `self`, or null if it has none. */
export function ownRegion({ topology, region }: LinkSettings, self: ProcessId): string | null {
  return region ?? (topology === null ? null : regionOf(topology, self));
}

/**
 * Returns the minimum one-way delay to each member, with null for the process itself. Returns null
 * if no link has a delay.
 */
export function computeMinDelays(
  links: ((to: ProcessId) => LinkSpec) | null,
  self: ProcessId,
  processCount: number,
): (Millis | null)[] | null {
  if (links === null) return null;
  const delays = Array.from(
    { length: processCount },
    (_, to) => to === self ? null : minOneWayDelayMs(links(to)),
  );
  return delays.some((delay) => delay !== null && delay > 0) ? delays : null;
}

/**
 * Returns the links from process `self` to the others, or null if there is nothing to emulate.
 *
 * @param regions Each member's configured region, indexed by process number; null if it has none.
 * @throws {RangeError} if a member's region is not in the topology.
 */
export function buildLinks(
  settings: LinkSettings,
  self: ProcessId,
  regions: readonly (string | null)[],
): ((to: ProcessId) => LinkSpec) | null {
  const { topology, link } = settings;
  const specs = regions.map((region, process) => {
    const base = topology === null ? PERFECT_LINK : topology.link(
      checkRegion(topology, settings.region ?? regionOf(topology, self)),
      checkRegion(topology, region ?? regionOf(topology, process)),
    );
    return combineLinks(base, link ?? {});
  });
  return specs.every(isPerfect) ? null : (to) => specs[to]!;
}
