/**
 * The parameters of one direction of an emulated link, and their text format.
 *
 * ```ts
 * import { combineLinks, formatLinkSpec, parseLinkSpec, PERFECT_LINK } from "./link_spec.ts";
 *
 * const link = combineLinks(PERFECT_LINK, parseLinkSpec("delay=40ms,loss=1%"));
 * console.assert(link.delayMs === 40 && link.lossRate === 0.01 && link.jitterMs === 0);
 * console.assert(formatLinkSpec(link) === "delay=40ms,loss=1%");
 * ```
 */

import type { Millis } from "../../base/process.ts";
import {
  formatDuration,
  formatPercentage,
  parseDuration,
  parsePercentage,
} from "../../os/parse_quantity.ts";

/**
 * One direction of a link. All parameters default to 0, which adds nothing to the real network's
 * behaviour.
 *
 * Decisions are independent for each datagram, and are made in the order lost, duplicated, delayed,
 * held back; see {@linkcode LinkModel}.
 */
export interface LinkSpec {
  /**
   * `delay`: the mean one-way delay, added to that of the real network. A round trip takes the
   * delays of both directions.
   *
   * Trade-off: a longer delay makes concurrent messages cross more often, which shows more
   * reordering. It also makes every run longer, since total order costs at least two delays.
   */
  readonly delayMs: Millis;
  /**
   * `jitter`: half the width of the delay's distribution, in milliseconds: the delay is uniform in
   * `[delay - jitter, delay + jitter]`; negative values become 0. So jitter may exceed the delay;
   * the mean is then above `delay`.
   *
   * Trade-off: datagrams sent within `2 * jitter` of each other may overtake each other. 0
   * preserves the sending order.
   */
  readonly jitterMs: Millis;
  /**
   * `loss`: the probability that a datagram never arrives, from 0 to 1.
   *
   * Trade-off: 1 % to 5 % is a bad wide-area network; 20 % tests retransmission; 1 cuts the link.
   */
  readonly lossRate: number;
  /**
   * `duplicate`: the probability that a datagram that isn't lost arrives twice, from 0 to 1. The
   * copy has its own delay, so with jitter the two arrive at different times.
   *
   * Trade-off: traffic grows by this fraction. Real networks stay far below 1 %.
   */
  readonly duplicateRate: number;
  /**
   * `reorder`: the probability that a datagram, or its copy, is held back further so that later
   * ones overtake it, from 0 to 1. The additional time is uniform in
   * `[0, max(delay, 2 * jitter, 5 ms)]`, see {@linkcode holdBackMs}.
   *
   * Trade-off: it reorders a chosen share, while jitter reorders nearly everything; it increases
   * the mean delay by `reorder * max(delay, 2 * jitter, 5 ms) / 2`.
   */
  readonly reorderRate: number;
}

/** A link that adds nothing: no delay, loss, duplication or reordering. */
export const PERFECT_LINK: LinkSpec = Object.freeze({
  delayMs: 0,
  jitterMs: 0,
  lossRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
});

/** A parameter's field and text format. */
interface LinkParameter {
  readonly field: keyof LinkSpec;
  readonly parse: (text: string) => number;
  readonly format: (value: number) => string;
}

const LINK_PARAMETERS: ReadonlyMap<string, LinkParameter> = new Map<string, LinkParameter>([
  ["delay", { field: "delayMs", parse: parseDuration, format: formatDuration }],
  ["jitter", { field: "jitterMs", parse: parseDuration, format: formatDuration }],
  ["loss", { field: "lossRate", parse: parsePercentage, format: formatPercentage }],
  ["duplicate", { field: "duplicateRate", parse: parsePercentage, format: formatPercentage }],
  ["reorder", { field: "reorderRate", parse: parsePercentage, format: formatPercentage }],
]);

const KEY_LIST = [...LINK_PARAMETERS.keys()].join(", ");

/**
 * Parses any subset of `delay=40ms,jitter=5ms,loss=1%,duplicate=1%,reorder=1%`, in any order.
 *
 * @returns Only the parameters given; {@linkcode combineLinks} adds the others.
 * @throws {SyntaxError} naming the key, if the text is empty, a key is unknown or repeated, or a
 * value is missing or invalid.
 */
export function parseLinkSpec(text: string): Partial<LinkSpec> {
  if (text === "") {
    throw new SyntaxError("The link is empty: write one such as delay=40ms,jitter=5ms,loss=1%");
  }
  const spec: { -readonly [Field in keyof LinkSpec]?: number } = {};
  for (const item of text.split(",")) {
    const equalsIndex = item.indexOf("=");
    const key = equalsIndex < 0 ? item : item.slice(0, equalsIndex);
    const value = equalsIndex < 0 ? "" : item.slice(equalsIndex + 1);
    const parameter = LINK_PARAMETERS.get(key);
    if (parameter === undefined) throw unknownKeyError(key);
    if (value === "") throw new SyntaxError(`The link's ${key} has no value`);
    if (spec[parameter.field] !== undefined) {
      throw new SyntaxError(`The link's ${key} is given twice`);
    }
    spec[parameter.field] = parseValue(key, parameter, value);
  }
  return spec;
}

/** Formats the non-zero parameters, or `delay=0ms` for a perfect link. */
export function formatLinkSpec(spec: LinkSpec): string {
  const nonZero = Object.entries(spec).filter(([, value]) => value !== 0);
  return formatLinkOverride(Object.fromEntries(nonZero)) || "delay=0ms";
}

/** Formats all given parameters, including zeros. The inverse of {@linkcode parseLinkSpec}. */
export function formatLinkOverride(override: Partial<LinkSpec>): string {
  const items: string[] = [];
  for (const [key, { field, format }] of LINK_PARAMETERS) {
    const value = override[field];
    if (value !== undefined) items.push(`${key}=${format(value)}`);
  }
  return items.join(",");
}

/** Applies an override to a link. An explicit 0 overrides too, and so improves the link. */
export function combineLinks(base: LinkSpec, override: Partial<LinkSpec>): LinkSpec {
  return { ...base, ...override };
}

/** Whether the link adds no delay, loss, duplication or reordering. */
export function isPerfect(spec: LinkSpec): boolean {
  return spec.delayMs === 0 && spec.jitterMs === 0 && spec.lossRate === 0 &&
    spec.duplicateRate === 0 && spec.reorderRate === 0;
}

/** Returns the minimum one-way delay. */
export function minOneWayDelayMs(
  { delayMs, jitterMs }: Pick<LinkSpec, "delayMs" | "jitterMs">,
): Millis {
  return Math.max(0, delayMs - jitterMs);
}

/**
 * The longest additional time for which `reorder` holds a datagram back, in milliseconds. It is at
 * least 5 ms, so that reordering also works on links without delay.
 */
export function holdBackMs(spec: LinkSpec): Millis {
  return Math.max(spec.delayMs, 2 * spec.jitterMs, 5);
}

/**
 * Validates a specification that didn't come from {@linkcode parseLinkSpec}.
 *
 * @throws {RangeError} naming the field, if a time is negative or not finite, or a rate is not
 * between 0 and 1.
 */
export function checkLinkSpec(spec: LinkSpec): void {
  for (const field of ["delayMs", "jitterMs"] as const) {
    if (!(spec[field] >= 0 && spec[field] < Infinity)) {
      throw new RangeError(`${field} must be 0 or more and finite, not ${spec[field]}`);
    }
  }
  for (const field of ["lossRate", "duplicateRate", "reorderRate"] as const) {
    if (!(spec[field] >= 0 && spec[field] <= 1)) {
      throw new RangeError(`${field} must be between 0 and 1, not ${spec[field]}`);
    }
  }
}

function parseValue(key: string, parameter: LinkParameter, value: string): number {
  try {
    return parameter.parse(value);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new SyntaxError(`The link's ${key} is invalid: ${error.message}`, { cause: error });
  }
}

function unknownKeyError(key: string): SyntaxError {
  if (key === "") return new SyntaxError(`The link has an item without a key: use ${KEY_LIST}`);
  return new SyntaxError(`The link has no ${JSON.stringify(key)}: use ${KEY_LIST}`);
}
