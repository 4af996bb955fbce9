/**
 * Regions of processes and the links between them.
 *
 * ```ts
 * import { PERFECT_LINK } from "./link_spec.ts";
 * import { createTopology, regionOf } from "./topology.ts";
 *
 * const near = { ...PERFECT_LINK, delayMs: 40 };
 * const far = { ...PERFECT_LINK, delayMs: 90 };
 * const topology = createTopology("mine", [
 *   { from: "eu", to: "us", spec: near },
 *   { from: "eu", to: "ap", spec: far },
 *   { from: "us", to: "ap", spec: far },
 * ]);
 * console.assert(topology.link("us", "eu").delayMs === 40);
 * console.assert(topology.roundTripMs("eu", "ap") === 180);
 * console.assert(regionOf(topology, 4) === "us");
 * ```
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { type LinkSpec, PERFECT_LINK } from "./link_spec.ts";

/** A set of regions, with a link for every ordered pair and within each region. */
export interface Topology {
  /** The built-in name or the file name. */
  readonly name: string;
  /** The regions, in the order in which they are assigned to processes. There is at least one. */
  readonly regions: readonly string[];
  /**
   * Returns the link from a process in `from` to another process in `to`.
   *
   * @throws {RangeError} listing the known regions, if a region is unknown.
   */
  link(from: string, to: string): LinkSpec;
  /**
   * Returns the mean round-trip time.
   *
   * @throws {RangeError} if a region is unknown.
   */
  roundTripMs(a: string, b: string): Millis;
}

export interface DirectedLink {
  readonly from: string;
  readonly to: string;
  readonly spec: LinkSpec;
}

/**
 * Creates a topology from directed links. If only one direction of a pair is given, it applies to
 * both. A region without a link to itself gets a perfect link. Regions are ordered by their first
 * appearance in `links`.
 *
 * @throws {RangeError} if no links are given, or a pair of regions has no link.
 */
export function createTopology(name: string, links: Iterable<DirectedLink>): Topology {
  const linksBySource = new Map<string, Map<string, LinkSpec>>();
  for (const { from, to, spec } of links) {
    linksBySource.getOrInsertComputed(from, () => new Map()).set(to, spec);
    linksBySource.getOrInsertComputed(to, () => new Map());
  }
  const regions = [...linksBySource.keys()];
  if (regions.length === 0) throw new RangeError("There is no region: write REGION REGION LINK");
  addMissingLinks(linksBySource, regions);

  function link(from: string, to: string): LinkSpec {
    const spec = linksBySource.get(from)?.get(to);
    if (spec !== undefined) return spec;
    throw unknownRegionError(topology, linksBySource.has(from) ? to : from);
  }
  const topology: Topology = {
    name,
    regions,
    link,
    roundTripMs: (a, b) => link(a, b).delayMs + link(b, a).delayMs,
  };
  return topology;
}

/**
 * Returns a process's region. Regions are assigned round-robin: with R regions, process `i` is in
 * region `i mod R`.
 */
export function regionOf(topology: Topology, process: ProcessId): string {
  const region = topology.regions[process % topology.regions.length];
  if (region === undefined) throw new RangeError(`Not a process number: ${process}`);
  return region;
}

/**
 * Returns `region` if the topology has it.
 *
 * @throws {RangeError} listing the known regions, if it doesn't.
 */
export function checkRegion(topology: Topology, region: string): string {
  if (!topology.regions.includes(region)) throw unknownRegionError(topology, region);
  return region;
}

/** Adds the missing reverse links, and the missing links within regions. */
function addMissingLinks(
  linksBySource: Map<string, Map<string, LinkSpec>>,
  regions: readonly string[],
): void {
  for (const [index, a] of regions.entries()) {
    const linksFromA = linksBySource.get(a)!;
    if (!linksFromA.has(a)) linksFromA.set(a, PERFECT_LINK);
    for (const b of regions.slice(index + 1)) {
      const linksFromB = linksBySource.get(b)!;
      const link = linksFromA.get(b) ?? linksFromB.get(a);
      if (link === undefined) throw new RangeError(`No link between ${a} and ${b}`);
      linksFromA.set(b, link);
      linksFromB.set(a, linksFromB.get(a) ?? link);
    }
  }
}

function unknownRegionError(topology: Topology, region: string): RangeError {
  const regionList = topology.regions.join(", ");
  return new RangeError(
    `No region ${JSON.stringify(region)} in ${topology.name}: use ${regionList}`,
  );
}
