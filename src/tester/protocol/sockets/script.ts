/**
 * A scenario's script: what is typed at the programs, and what their logs must then have.
 *
 * Programs are identified by their position in the list of instances.
 */

import type { Millis } from "../../../base/process.ts";

/** A `stop` lasts for the rest of the run. */
export type Step =
  | TypeStep
  | { readonly kind: "wait"; readonly durationMs: Millis }
  | { readonly kind: "stop"; readonly programs: readonly number[] }
  | DelayStep
  | CheckStep;

/** From now on, the packets between these programs take this much longer than their link's delay. */
export interface DelayStep {
  readonly kind: "delay";
  readonly from: readonly number[];
  readonly to: readonly number[];
  readonly delayMs: Millis;
}

/** What a script asks of the network. Here, `from` and `to` are the numbers of hosts. */
export type NetworkRequest = DelayStep | { readonly kind: "watch"; readonly word: string };

/** Types all its lines at the same moment. */
export interface TypeStep {
  readonly kind: "type";
  readonly lines: readonly ProgramText[];
  /** If false, the next step begins once the lines are read, while their messages are in flight. */
  readonly awaitsQuiet: boolean;
  /** Whether the programs may answer by exiting with code 0. They then lack no words. */
  readonly mayExit: boolean;
}

/** A program's log, or all that it has printed on stdout and stderr. */
export type TextSource = "log" | "output";

/**
 * Several steps may have one name, and that check passes if they all do. A word is found anywhere,
 * so the format of a log doesn't matter.
 */
export interface CheckStep {
  readonly kind: "check";
  readonly name: string;
  readonly programs: readonly number[];
  readonly source: TextSource;
  /**
   * Whether each text must grow, or all must stop growing, which "pauses" watches for less long. Of
   * consecutive checks with "once", at most one may see a text grow. With "alike", a text must not
   * gain twice the lines that it did at the first such check. Null for another condition.
   */
  readonly grows: boolean | "pauses" | "once" | "alike" | null;
  /** The port that must be closed, or in use, on each program's host. Null for another condition. */
  readonly closedPort: number | null;
  readonly usedPort: number | null;
  /** The word that must disappear from the programs' packets. Null for another condition. */
  readonly stopsSending: string | null;
  /** Whether words may still be missing after the timeout. */
  readonly mayLack: boolean;
  readonly has: readonly string[];
  readonly once: readonly string[];
  readonly inOrder: readonly string[];
  readonly sameOrder: readonly string[];
  readonly lacks: readonly string[];
  /** The words that must be there: all except those of `lacks`. */
  readonly required: readonly string[];
}

export interface ProgramText {
  readonly program: number;
  readonly text: string;
}

/** How a program fails a check. */
export interface Mismatch extends ProgramText {
  readonly kind:
    | "repeated"
    | "forbidden"
    | "order"
    | "sameOrder"
    | "missing"
    | "stalled"
    | "growing"
    | "grewToo"
    | "doubled"
    | "open"
    | "unused"
    | "resent";
  /** The words concerned. For an order, they are two, in the order of this text. */
  readonly words: readonly string[];
  /** For `grewToo`, the program whose text grew first. For `sameOrder`, the one that disagrees. */
  readonly other?: ProgramText;
}

export interface TypedLine extends ProgramText {
  /** The position of its step. */
  readonly step: number;
  readonly at: Millis;
  /** Whether the program read the line before the next step began. */
  readonly wasRead: boolean;
  /** Whether it wasn't read because the program had exited. */
  readonly hasExited: boolean;
}

export interface CheckOutcome {
  readonly step: number;
  readonly at: Millis;
  /** Empty if the step passed. */
  readonly mismatches: readonly Mismatch[];
  /** How one of the step's logs had failed to grow earlier. If the step limits growth, any log. */
  readonly earlierStall: Mismatch | undefined;
  /** Whether some program's log still grew in the second half of the step's wait. */
  readonly wasBusy: boolean;
}

export interface ScriptRecord {
  readonly steps: readonly Step[];
  readonly typed: readonly TypedLine[];
  /** The programs that still hadn't read all their lines when the script was over. */
  readonly unread: readonly number[];
  /** Of the checks that were reached. */
  readonly outcomes: readonly CheckOutcome[];
}

/** No load that a grading tolerates keeps a word from a log for this long. */
const AMPLE_TIMEOUT_MS = 300_000;

/** Whether a right program can have this mismatch, if it is kept waiting for a processor. */
export function mayBeDueToLoad({ kind }: Mismatch, timeoutMs: Millis): boolean {
  if (kind === "missing") return timeoutMs < AMPLE_TIMEOUT_MS;
  return kind !== "sameOrder" && kind !== "repeated" && kind !== "resent";
}

/** Returns each way in which a text fails a check of words. Missing words come last. */
export function findMismatches(check: CheckStep, texts: readonly ProgramText[]): Mismatch[] {
  const { required, once, inOrder, sameOrder, lacks } = check;
  // A program may echo a line when it is typed, so its last occurrence is the delivery.
  const deliveryOrder = (text: string) => sortBy(sameOrder, (word) => text.lastIndexOf(word));
  const commonOrder = deliveryOrder(texts[0]!.text);
  const mismatches = texts.flatMap(({ program, text }) => {
    const wordsByKind: readonly (readonly [Mismatch["kind"], readonly string[]])[] = [
      ["repeated", once.filter((word) => text.indexOf(word) < text.lastIndexOf(word))],
      ["forbidden", lacks.filter((word) => text.includes(word))],
      ["order", findInversion(sortBy(inOrder, (word) => text.indexOf(word)), inOrder)],
      ["sameOrder", findInversion(deliveryOrder(text), commonOrder)],
      ["missing", required.filter((word) => !text.includes(word))],
    ];
    return wordsByKind.flatMap(([kind, words]) =>
      words.length === 0 ? [] : { kind, words, program, text, other: texts[0]! }
    );
  });
  return mismatches.sort((a, b) => Number(a.kind === "missing") - Number(b.kind === "missing"));
}

/**
 * Whether `later` has only lines of `first`, and each at least twice as often. Numbers are ignored.
 * Lines that come at random don't suffice, as long as there is one regular line.
 */
export function isDoubled(first: string, later: string): boolean {
  const [firstLines, laterLines] = [first, later].map((text) =>
    Map.groupBy(text.match(/\S.*/g) ?? [], (line) => line.replace(/\d+/g, "0"))
  );
  return laterLines!.size > 0 && laterLines!.entries()
    .every(([line, { length }]) => length >= 2 * (firstLines!.get(line)?.length ?? Infinity));
}

/** Sorts words by their positions, and leaves out those that have none. */
function sortBy(words: readonly string[], positionOf: (word: string) => number): string[] {
  return words.map((word) => ({ word, position: positionOf(word) }))
    .filter(({ position }) => position >= 0)
    .sort((a, b) => a.position - b.position)
    .map(({ word }) => word);
}

/** Returns two words that `actual` has in another order than `expected`, or none. */
function findInversion(actual: readonly string[], expected: readonly string[]): string[] {
  const ranks = new Map(expected.map((word, rank) => [word, rank]));
  const common = actual.filter((word) => ranks.has(word));
  const second = common.findIndex((word, i) =>
    i > 0 && ranks.get(word)! < ranks.get(common[i - 1]!)!
  );
  return second < 0 ? [] : common.slice(second - 1, second + 1);
}
