/** Collects the digests of the programs' states, and finds the replicas that have diverged. */

import type { Millis } from "../../../base/process.ts";
import type { ReportedDigest } from "./majority_check.ts";
import type { StateDigest } from "./messages.ts";

/** How long a comparison waits for a slow program, whose digest may decide who the minority is. */
const STRAGGLER_TIMEOUT_MS: Millis = 3000;

/** A program may be this many comparisons behind the others. */
const MAX_ROUNDS = 16;

/** The states of these members went wrong somewhere in this range of positions, ends included. */
export interface ReplicaDivergence {
  readonly members: readonly string[];
  readonly from: number;
  readonly to: number;
}

export interface ReplicaVerdict {
  readonly name: string;
  readonly state: "same" | "diverged" | "unchecked";
  /** The position of its latest comparison; null if it is unchecked. */
  readonly position: number | null;
  /** As in `ReplicaDivergence`; null unless it has diverged. */
  readonly from: number | null;
  readonly to: number | null;
}

export interface VerdictContext {
  positionAt(index: number): number;
  onDivergence(divergence: ReplicaDivergence): void;
  /** Called with the digests at one index, and again if they change. */
  onRound(digests: readonly ReportedDigest[]): void;
}

interface MemberReport {
  readonly id: number;
  readonly name: string;
  readonly digest: StateDigest | null;
}

/** The digests at one index. */
interface Round {
  readonly values: Map<string, ReportedDigest>;
  readonly startedAt: Millis;
  isJudged: boolean;
}

export class ReplicaVerdicts {
  readonly #context: VerdictContext;
  /** By index. */
  readonly #rounds = new Map<number, Round>();
  readonly #verdicts = new Map<string, ReplicaVerdict>();

  constructor(context: VerdictContext) {
    this.#context = context;
  }

  get(name: string): ReplicaVerdict {
    return this.#verdicts.get(name) ??
      { name, state: "unchecked", position: null, from: null, to: null };
  }

  /** Takes the latest digest of each member of the view. */
  update(members: readonly MemberReport[], now: Millis): void {
    for (const member of members) this.#record(member, now);
    const expected = members.filter(({ digest }) => digest?.value !== null);
    for (const [index, round] of this.#rounds) {
      if (round.isJudged) continue;
      const isComplete = expected.every(({ name }) => round.values.has(name));
      if (!isComplete && now - round.startedAt < STRAGGLER_TIMEOUT_MS) continue;
      round.isJudged = true;
      this.#context.onRound([...round.values.values()]);
      for (const digests of Map.groupBy(round.values.values(), methodOf).values()) {
        if (digests.length > 1) this.#judge(digests, this.#context.positionAt(index));
      }
    }
    while (this.#rounds.size > MAX_ROUNDS) this.#rounds.delete(Math.min(...this.#rounds.keys()));
  }

  #record({ id, name, digest }: MemberReport, now: Millis): void {
    if (digest === null) return;
    const { index, value } = digest;
    if (value === null) return void this.#verdicts.delete(name);
    const round = this.#rounds.getOrInsertComputed(
      index,
      () => ({ values: new Map(), startedAt: now, isJudged: false }),
    );
    // In an idle group, a restarted program may report another digest for the same index.
    const known = round.values.get(name);
    if (known?.id !== id || known.value !== value) round.isJudged = false;
    round.values.set(name, { ...digest, id, name, value });
  }

  #judge(digests: readonly ReportedDigest[], position: number): void {
    // A replica that is known to be wrong casts no doubt on the only other one.
    const reference = findMajority(digests) ??
      findMajority(digests.filter(({ name }) => this.get(name).state !== "diverged"));
    const found: ReplicaVerdict[] = [];
    for (const { name, value } of digests) {
      const previous = this.get(name);
      if (position < (previous.position ?? 0)) continue;
      const verdict = nextVerdict(previous, value === reference, position);
      this.#verdicts.set(name, verdict);
      if (verdict.state === "diverged" && previous.state !== "diverged") found.push(verdict);
    }
    if (found.length === 0) return;
    this.#context.onDivergence({
      members: found.map(({ name }) => name).sort(),
      from: Math.min(...found.map(({ from }) => from!)),
      to: position,
    });
  }
}

function nextVerdict(previous: ReplicaVerdict, isSame: boolean, position: number): ReplicaVerdict {
  const { name } = previous;
  if (isSame) return { name, state: "same", position, from: null, to: null };
  if (previous.state === "diverged") return { ...previous, position };
  const from = Math.min((previous.position ?? 0) + 1, position);
  return { name, state: "diverged", position, from, to: position };
}

function methodOf({ value }: ReportedDigest): string {
  return value.slice(0, value.indexOf(":"));
}

function findMajority(digests: readonly ReportedDigest[]): string | undefined {
  const values = digests.map(({ value }) => value);
  return values.find((value) =>
    2 * values.filter((other) => other === value).length > values.length
  );
}
