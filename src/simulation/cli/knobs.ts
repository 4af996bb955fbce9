/**
 * The command-line side of the knobs that simulators declare: parses their values, applies them to a
 * run, and formats the command line that repeats a run.
 */

import type { NonEmptyString } from "@optique/core/nonempty";
import type { ValueParser } from "@optique/core/valueparser";
import { UsageError } from "../../cli/exit_codes.ts";
import { quote } from "../../cli/quote.ts";
import { bitRate } from "../../cli/values/bit_rate.ts";
import {
  intervalFaults,
  plannedDrops,
  plannedPartitions,
  pointFaults,
} from "../../cli/values/fault_plan.ts";
import { completeList, keywordList, parseKeyword, word } from "../../cli/values/keywords.ts";
import { powerOfTwo, wholeNumber } from "../../cli/values/numbers.ts";
import {
  byteSize,
  duration,
  durationOrOff,
  durationOrSeconds,
  interval,
  percentage,
} from "../../cli/values/quantities.ts";
import { valueParser } from "../../cli/values/value_parser.ts";
import { AWS_2020 } from "../../net/emulation/topologies.ts";
import { parseDuration } from "../../os/parse_quantity.ts";
import {
  HOUR_MS,
  type Knob,
  type KnobTable,
  readKnob,
  toFields,
  type ValueKind,
  type ValueSyntax,
} from "../simulator/knob.ts";
import type { Regions } from "../simulator/regions.ts";

/** Smaller numbers are printed with an exponent, which a duration must not have. */
const NANOSECOND_MS = 1e-6;

/** The part of a run that all simulators share. */
interface AnyRun {
  readonly faults: { readonly delayMinMs: number; readonly delayMeanMs: number };
}

/** Parsed options. The knobs among them are keyed by flag, and are undefined unless given. */
export type OptionValues = Readonly<Record<string, unknown>>;

/** Returns the parser for a kind of value. */
export function createParser<T>(kind: ValueKind<T>): ValueParser<"sync", T> {
  return createUntypedParser(kind) as ValueParser<"sync", T>;
}

function createUntypedParser(syntax: ValueSyntax): ValueParser<"sync", unknown> {
  switch (syntax.type) {
    case "count":
      return wholeNumber(syntax.metavar as NonEmptyString, syntax);
    case "power-of-two":
      return powerOfTwo("N", syntax);
    case "bytes":
      return byteSize(syntax);
    case "duration":
      return syntax.off === undefined ? duration(syntax) : durationOrOff(syntax, syntax.off);
    case "seconds":
      return durationOrSeconds(syntax);
    case "choice":
      return word({ ...syntax, metavar: syntax.metavar as NonEmptyString });
    case "choices":
      return keywordList({ ...syntax, metavar: syntax.metavar as NonEmptyString });
    case "share":
      return percentage();
    case "switch":
      return SWITCH_PARSER;
    case "bit-rate":
      return bitRate();
    case "interval":
      return interval(HOUR_MS);
    case "planned-moments":
      return pointFaults();
    case "planned-pauses":
      return intervalFaults();
    case "planned-cuts":
      return plannedPartitions();
    case "planned-drops":
      return plannedDrops();
    case "regions":
      return REGIONS_PARSER;
  }
}

/** No simulated group is larger. */
const MAX_REGIONS = 100;

export const REGION_NAMES: readonly string[] = AWS_2020.regions;

/** @throws {SyntaxError | RangeError} if a region is unknown, or there are too many. */
export function lookUpRegions(names: readonly string[]): Regions {
  if (names.length > MAX_REGIONS) throw new RangeError(`expected at most ${MAX_REGIONS} regions`);
  for (const name of names) parseKeyword(name, { noun: "region", keywords: REGION_NAMES });
  return { names, links: names.map((from) => names.map((to) => AWS_2020.link(from, to))) };
}

const REGIONS_PARSER = valueParser({
  metavar: "REGION,...",
  example: "us-east-1",
  parse: (text) => lookUpRegions(text.split(",")),
  format: ({ names }) => names.join(","),
  complete: (prefix) => completeList(prefix, REGION_NAMES),
});

const SWITCH_PARSER = valueParser({
  metavar: "SWITCH",
  example: "on",
  parse(text) {
    if (text === "on" || text === "off") return text === "on";
    throw new SyntaxError(`expected on or off, got ${quote(text)}`);
  },
  format: (isOn) => isOn ? "on" : "off",
  complete: () => ["on", "off"],
});

interface KnobEntry {
  /** The knob's key in its table. */
  readonly key: string;
  readonly knob: Knob;
  readonly parser: ValueParser<"sync", unknown>;
}

/** All knobs of one simulator. */
export class KnobSet<Run extends AnyRun> {
  /** The knobs by flag, in the order in which the help lists them. */
  readonly #entries = new Map<string, KnobEntry>();

  constructor(...tables: readonly KnobTable[]) {
    for (const [key, knob] of tables.flatMap((table) => Object.entries(table))) {
      this.#entries.set(knob.flag, { key, knob, parser: createParser(knob.kind) });
    }
  }

  /**
   * Parses the values of knobs, which are keyed by flag.
   *
   * @throws {RangeError} if a knob is unknown, or its value is invalid.
   */
  parse(texts: Readonly<Record<string, string>>): OptionValues {
    const values: Record<string, unknown> = {};
    for (const [flag, text] of Object.entries(texts)) {
      const result = this.#entries.get(flag)?.parser.parse(text);
      if (!result?.success) throw new RangeError(`Invalid knob: ${flag} ${text}`);
      values[flag] = result.value;
    }
    return values;
  }

  /** Returns whether the options set any knob. */
  isAnySet(options: OptionValues): boolean {
    return this.#entries.keys().some((flag) => options[flag] !== undefined);
  }

  /**
   * Returns the run with the given knobs applied. If only one of the two delays is given, the other is
   * adjusted so that the mean is not below the minimum.
   */
  apply(run: Run, options: OptionValues): Run {
    const settings: Record<string, unknown> = {};
    const faults: Record<string, unknown> = {};
    for (const [flag, { key, knob }] of this.#entries) {
      if (options[flag] === undefined) continue;
      const target = knob.scope === "fault" ? faults : settings;
      for (const [field, value] of toFields(key, knob, options[flag])) target[field] = value;
    }
    const result = { ...run, ...settings, faults: { ...run.faults, ...faults } };
    const { delayMinMs, delayMeanMs } = result.faults;
    if (delayMeanMs >= delayMinMs) return result;
    const delayMs = options["--delay-mean"] === undefined ? delayMinMs : delayMeanMs;
    return { ...result, faults: { ...result.faults, delayMinMs: delayMs, delayMeanMs: delayMs } };
  }

  /** Returns the values of all knobs in a run, except optional knobs that the run doesn't set. */
  read(run: Run): OptionValues {
    const values: Record<string, unknown> = {};
    for (const [flag, { key, knob }] of this.#entries) {
      const value = readKnob(key, knob, run);
      if (value !== undefined) values[flag] = value;
    }
    return values;
  }

  /** Returns options that unset every knob when they are spread over other options. */
  unsetAll(): OptionValues {
    return Object.fromEntries(this.#entries.keys().map((flag) => [flag, undefined]));
  }

  /** Returns whether a value is within a knob's limits. */
  accepts(flag: string, value: unknown): boolean {
    const { parser } = this.#entries.get(flag)!;
    return parser.parse(parser.format(value)).success;
  }

  /** Returns whether a knob formats this value without a unit, which means that it is a count. */
  isCount(flag: string, value: number): boolean {
    return this.#entries.get(flag)!.parser.format(value) === String(value);
  }

  /** Returns the command-line arguments that set the given knobs. */
  toArgs(options: OptionValues): string[] {
    return [...this.#entries].flatMap(([flag, entry]) =>
      options[flag] === undefined ? [] : [flag, formatExactly(entry, options[flag])]
    );
  }
}

/**
 * Formats a knob's value so that it reads back unchanged. Durations are usually rounded to the
 * nanosecond, but the last bit of a computed one can change a run.
 */
function formatExactly({ knob: { kind }, parser }: KnobEntry, value: unknown): string {
  const text = parser.format(value);
  const isDuration = kind.type === "duration" || kind.type === "seconds";
  if (!isDuration || typeof value !== "number" || parseDuration(text) === value) return text;
  return value < NANOSECOND_MS ? text : `${value}ms`;
}

/**
 * Checks that the mean delay is not below the minimum.
 *
 * @throws {UsageError} if `--delay-mean` is below `--delay-min`.
 */
export function checkDelays(
  { "--delay-min": min, "--delay-mean": mean }: {
    readonly "--delay-min"?: number | undefined;
    readonly "--delay-mean"?: number | undefined;
  },
): void {
  if (min !== undefined && mean !== undefined && mean < min) {
    throw new UsageError("--delay-mean must not be below --delay-min");
  }
}
