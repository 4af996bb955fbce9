/**
 * Checks that restoring a snapshot gives exactly the saved state, whatever the program held before.
 *
 * A real restore comes too late, since the log is gone by then. So there are also trial restores:
 * after the 1st, 2nd, 4th... message, and at each snapshot that gives cause for doubt.
 */

import { setImmediate, setTimeout } from "node:timers/promises";
import {
  type Fingerprint,
  MAX_TRIAL_BYTES,
  type ProgramState,
  type StateCopy,
} from "./program_state.ts";
import {
  type Difference,
  findDifferences,
  findUnrestored,
  hasSameJson,
  isLoss,
  mayBeForgotten,
  mayHaveRemoved,
  overlap,
  type UnrestoredField,
  valueAt,
  worstOf,
} from "./state_difference.ts";
import { type EncodedState, formatPath, type UnsupportedValue } from "./state_encoding.ts";

/** Early checks end once they and the real restores have taken this long in total. */
const EARLY_CHECK_BUDGET_MS = 2000;

/** Long enough for `Date.now()` to change. */
const CLOCK_TICK_MS = 2;

/** Long enough for a timestamp in whole seconds to change. */
const DRIFT_PROBE_MS = 1100;

const CURE = "Make restore replace the whole state, and convert back what JSON changes";

/** The program's snapshots can't be trusted, so its member must end. */
export class SnapshotRefusal extends TypeError {}

/** What a program is warned about, once each. */
type Finding =
  | "unsupported"
  | "order"
  | "hidden"
  | "merges"
  | "keeps"
  | "skips"
  | "unstable"
  | "migrated";

export class RestoreChecker {
  readonly #state: ProgramState;
  /** The state to go back to in the next trial. */
  #previous: StateCopy | null = null;
  /** Null if no trial can go back to it. */
  readonly #initial: StateCopy | null;
  /** What the first real restore left at its initial value, until a trial has shown why. */
  readonly #unrestored = new Set<UnrestoredField>();
  #messageCount = 0;
  #nextEarlyCheck = 1;
  #spentMs = 0;
  #hasRestored = false;
  /** Whether `restore` has passed a real restore, or all the trials that the program allows. */
  #isRestoreProven = false;
  /** The fields that change without a message. */
  readonly #driftingPaths = new Set<string>();
  readonly #findings = new Set<Finding>();
  readonly #warnings: string[] = [];

  /** `initial` is null if the state can't be checked. */
  constructor(state: ProgramState, initial: StateCopy | null) {
    this.#state = state;
    const encoded = initial?.encoded;
    // A collection is rejected even while it is empty, because later snapshots would lose entries.
    if (encoded?.lostContent) throw lossRefusal(encoded.lostContent);
    if (initial === null || initial.isLarge) this.#nextEarlyCheck = Infinity;
    // The initial state is never sent, so it may be a placeholder such as `Infinity` or null.
    else if (encoded?.lostValue) this.#warnUnsupported(encoded.lostValue);
    else if (initial.json !== "null") this.#previous = initial;
    this.#initial = this.#previous;
  }

  get isEarlyCheckDue(): boolean {
    return this.#messageCount >= this.#nextEarlyCheck && this.#spentMs < EARLY_CHECK_BUDGET_MS;
  }

  /** Whether equal states have equal JSON, as far as is known. */
  get isComparable(): boolean {
    return !this.#findings.has("order") && !this.#findings.has("unstable");
  }

  get #allowsTrials(): boolean {
    return this.#state.settings.trialRestores !== false && !this.#findings.has("hidden") &&
      !this.#findings.has("skips") &&
      !this.#findings.has("unstable");
  }

  countMessage(): void {
    this.#messageCount++;
  }

  takeWarnings(): string[] {
    return this.#warnings.splice(0);
  }

  async checkEarly(own: number): Promise<void> {
    const startMs = performance.now();
    // Drift would hide the damage that a trial does with a faulty `restore`.
    if (this.#messageCount === 1) await this.#detectDrift(CLOCK_TICK_MS);
    const current = await this.#copy();
    await this.#check(current, !current.isLarge, own);
    this.#nextEarlyCheck = current.isLarge ? Infinity : 2 * this.#messageCount;
    this.#spentMs += performance.now() - startMs;
  }

  /** Returns the current state, for a snapshot in JSON. */
  async checkedCopy(own: number): Promise<StateCopy> {
    const current = await this.#copy();
    const wantsTrial = this.#findings.has("merges") &&
      mayHaveRemoved(JSON.parse(this.#previous!.json!), JSON.parse(current.json!));
    await this.#check(current, wantsTrial, own);
    return current;
  }

  /** Runs a real restore, and compares the result with what was saved. */
  async checkRestore(
    saved: Fingerprint,
    sizeBytes: number,
    own: number,
    restore: () => unknown,
  ): Promise<void> {
    const isFresh = this.#messageCount === 0 && !this.#hasRestored;
    const startMs = performance.now();
    await restore();
    this.#spentMs += performance.now() - startMs;
    this.#hasRestored = true;
    const isCheap = sizeBytes <= MAX_TRIAL_BYTES && this.#spentMs < EARLY_CHECK_BUDGET_MS;
    if (!isCheap) this.#nextEarlyCheck = Infinity;
    const restored = await this.#state.fingerprint();
    if (isFresh) this.#recordUnrestored(saved.json, restored.json);
    const differences = compare(saved, restored);
    const difference = worstOf(differences);
    if (difference === undefined) this.#isRestoreProven = true;
    else if (!isFresh || difference.kind === "order") await this.#judge(differences);
    else {
      if (isCheap && this.#state.allowsTrials) {
        const current = await this.#copy();
        if (this.#allowsTrials) await this.#tryRoundTrip(current, own);
      }
      this.#warn(
        "migrated",
        `after restoring a snapshot, ${difference.description}. That is a bug in restore, unless it ` +
          "has migrated the snapshot of an older version",
      );
    }
  }

  #recordUnrestored(saved: string | null, restored: string | null): void {
    const initial = this.#initial?.encoded?.json;
    if (initial === undefined || saved === null || restored === null || saved === restored) return;
    // A program with its own database may skip the whole snapshot.
    if (restored === initial) return;
    const fields = findUnrestored(JSON.parse(initial), JSON.parse(saved), JSON.parse(restored));
    for (const field of fields) this.#unrestored.add(field);
  }

  /**
   * Refuses a field that `restore` takes neither forward nor back. A migration only fails at the
   * former, and a monotonic counter at the latter. Until a message changes the field, it may be a
   * constant, such as a version number.
   */
  async #tryUnrestored(current: StateCopy, own: number): Promise<void> {
    if (this.#unrestored.size === 0 || !this.#allowsTrials || !this.#state.allowsGoingBack) return;
    const before = JSON.parse(current.encoded!.json);
    const suspects = [...this.#unrestored].filter((field) => mayBeForgotten(field, before));
    if (suspects.length === 0) return;
    for (const field of suspects) this.#unrestored.delete(field);
    const initial = this.#initial!;
    const restored = await this.#state.roundTrip(initial, own).catch(() => current);
    await this.#tryRoundTrip(current, own);
    if (restored.json === current.json || compare(initial, restored).length === 0) return;
    const after = JSON.parse(restored.encoded!.json);
    const kept = suspects.filter(({ keys }) =>
      hasSameJson(valueAt(before, keys), valueAt(after, keys))
    );
    if (kept.length === 0) return;
    await this.#detectDrift(DRIFT_PROBE_MS);
    const path = kept.map(({ keys }) => formatPath(keys)).find((path) =>
      !this.#driftingPaths.has(path)
    );
    if (path === undefined) return;
    throw new SnapshotRefusal(
      `restore ignores ${path}, so the snapshot's value is lost. ${CURE}. If the field is local ` +
        "to this process, leave it out of the snapshot. If a migration drops it, set " +
        "trialRestores: false",
    );
  }

  async #copy(): Promise<StateCopy> {
    // Once the microtasks have run, nothing interleaves with a trial of synchronous functions.
    await setImmediate();
    const copy = await this.#state.copy();
    const hidden = copy.encoded?.hiddenValue;
    if (hidden) {
      this.#warn(
        "hidden",
        `the snapshot has ${hidden.description} at ${hidden.path}, whose #private fields JSON ` +
          "doesn't preserve. Give the class a toJSON method",
      );
    }
    return copy;
  }

  async #check(current: StateCopy, wantsTrial: boolean, own: number): Promise<void> {
    const { encoded } = current;
    if (encoded?.lostContent) throw lossRefusal(encoded.lostContent);
    await this.#tryUnrestored(current, own);
    const previous = this.#previous;
    // A program with its own database keeps its state while it skips messages. Leave it alone.
    const isNew = previous === null || previous.json !== current.json ||
      previous.digest !== current.digest;
    const needsRoundTrip = (wantsTrial && this.#state.allowsTrials) || encoded?.needsConversion;
    if (isNew && this.#allowsTrials) {
      if (needsRoundTrip) await this.#tryRoundTrip(current, own);
      // The round trip may have found drift, or shown that `restore` is asynchronous.
      if (wantsTrial && previous !== null && this.#allowsTrials) {
        if (this.#state.allowsGoingBack) await this.#tryGoingBack(previous, current, own);
        this.#isRestoreProven = true;
      }
    }
    if (encoded !== null) this.#checkUnsupported(encoded, isNew && previous !== null);
    if (!current.isLarge || this.#findings.has("merges")) this.#previous = current;
  }

  /** Judges the values that JSON doesn't preserve, unless trials show that they come back. */
  #checkUnsupported(
    { lostValue, changedValue, omittedValue }: EncodedState,
    hasChanged: boolean,
  ): void {
    if (omittedValue !== null) this.#warnUnsupported(omittedValue);
    if (this.#allowsTrials && (this.#isRestoreProven || !hasChanged)) return;
    if (lostValue !== null) throw lossRefusal(lostValue);
    if (changedValue !== null) this.#warnUnsupported(changedValue);
  }

  async #tryRoundTrip(current: StateCopy, own: number): Promise<void> {
    const restored = await this.#state.roundTrip(current, own).catch((cause) => {
      throw new SnapshotRefusal(`the program can't restore its own snapshot: ${cause}`, { cause });
    });
    await this.#judge(compare(current, restored));
  }

  async #tryGoingBack(previous: StateCopy, current: StateCopy, own: number): Promise<void> {
    // A program may throw to decline an older snapshot, which is like skipping it.
    const restored = await this.#state.roundTrip(previous, own).catch(() => current);
    await this.#tryRoundTrip(current, own);
    const differences = compare(previous, restored);
    if (current.json === null) return await this.#judge(differences);
    await this.#judgeGoingBack(differences, compare(current, restored));
  }

  /**
   * A real restore only goes forward, so a field may keep its newer value. `changes` are what the
   * restore did to the newer state.
   */
  async #judgeGoingBack(all: readonly Difference[], changes: readonly Difference[]): Promise<void> {
    if (all.some(isLoss) && !this.#findings.has("keeps")) await this.#detectDrift(DRIFT_PROBE_MS);
    const differences = this.#withoutDrift(all);
    const isKept = (difference: Difference) =>
      isLoss(difference) && !changes.some((change) => overlap(change, difference));
    const kept = differences.find(isKept);
    if (kept !== undefined && changes.length === 0 && this.#state.settings.isDurable) {
      return this.#warn(
        "skips",
        `restore ignored an earlier snapshot: ${kept.description}. That is a bug, unless ` +
          "the program keeps its own database; if so, set trialRestores: false",
      );
    }
    if (kept !== undefined) {
      this.#warn(
        "keeps",
        `after restoring an earlier snapshot, ${kept.description}. That is a bug in restore, ` +
          "unless this field is meant to keep its newer value",
      );
    }
    const others = differences.filter((difference) => !isKept(difference));
    const worst = worstOf(others);
    if (worst?.kind !== "leftover") return await this.#judge(others);
    this.#warn(
      "merges",
      `after restoring an earlier snapshot, ${worst.description}. The replica will fail ` +
        `once the program deletes something. ${CURE}`,
    );
  }

  async #judge(differences: readonly Difference[]): Promise<void> {
    if (this.#withoutDrift(differences).some(isLoss)) await this.#detectDrift(DRIFT_PROBE_MS);
    const difference = worstOf(this.#withoutDrift(differences));
    if (difference === undefined) return;
    const finding = `after restoring a snapshot, ${difference.description}`;
    if (difference.kind !== "order") throw new SnapshotRefusal(`${finding}. ${CURE}`);
    this.#warn("order", `${finding}, so replicas can't be compared. Sort it, or provide digest`);
  }

  /** A snapshot that includes the time of its creation differs through no fault of `restore`. */
  async #detectDrift(waitMs: number): Promise<void> {
    const before = await this.#state.fingerprint();
    await setTimeout(waitMs);
    const drift = compare(before, await this.#state.fingerprint()).filter(isLoss);
    for (const { path, description } of drift) {
      this.#driftingPaths.add(path);
      this.#warn(
        "unstable",
        `the snapshot changes without a message, so it can't be checked: ${description}. ` +
          "Leave that out, or provide digest",
      );
    }
  }

  #withoutDrift(differences: readonly Difference[]): Difference[] {
    return differences.filter(({ path }) => !this.#driftingPaths.has(path));
  }

  #warnUnsupported({ description, path }: UnsupportedValue): void {
    this.#warn(
      "unsupported",
      `the snapshot has ${description} at ${path}, which JSON doesn't preserve: restore will ` +
        "receive a different value",
    );
  }

  #warn(finding: Finding, reason: string): void {
    if (!this.#findings.has(finding)) this.#warnings.push(reason);
    this.#findings.add(finding);
  }
}

/** The program's digest decides, if it has one. The JSON then only serves to name the field. */
function compare(saved: Fingerprint, restored: Fingerprint): Difference[] {
  const hasDigest = restored.digest !== undefined;
  if (hasDigest && (saved.digest === undefined || saved.digest === restored.digest)) return [];
  const differences = saved.json === null || restored.json === null || saved.json === restored.json
    ? []
    : findDifferences(JSON.parse(saved.json), JSON.parse(restored.json));
  if (!hasDigest || differences.some(({ kind }) => kind !== "order")) return differences;
  const description = `the digest was ${saved.digest} and is now ${restored.digest}`;
  return [{ kind: "loss", path: "state", description }];
}

function lossRefusal({ description, path }: UnsupportedValue): SnapshotRefusal {
  return new SnapshotRefusal(`snapshot must return a JSON value, but ${path} is ${description}`);
}
