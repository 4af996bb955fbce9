/**
 * Warns of snapshots that may not restore the state.
 *
 * The checks read only what `snapshot` and `digest` return. They add no call of `restore`, and never
 * throw, because a correct program can look like a faulty one: it may convert a value back, empty a
 * cache, or migrate an older snapshot.
 */

import { inspect } from "node:util";
import type { CheckOptions, StateOptions } from "./options.ts";
import { findDifference } from "./state_difference.ts";
import { type EncodedState, encodeState } from "./state_encoding.ts";

const MAX_DIGEST_CHARS = 256;

const DIFFERENCE_ADVICE = "Unless the snapshot is from another version of the program, make " +
  "restore replace the whole state, sort lists that come from sets or maps, and leave caches and " +
  "timestamps out of the snapshot";

export class SnapshotChecker {
  /** Null if the program writes its snapshots in its own format. */
  readonly #snapshot: StateOptions<unknown>["snapshot"] | null;
  readonly #digest: CheckOptions["digest"];
  /** The topics that need no further warning. */
  readonly #closedTopics = new Set<string>();
  readonly #warnings: string[] = [];

  constructor(snapshot: StateOptions<unknown>["snapshot"] | null, digest: CheckOptions["digest"]) {
    this.#snapshot = snapshot;
    this.#digest = digest;
  }

  takeWarnings(): string[] {
    return this.#warnings.splice(0);
  }

  /** Returns the program's own digest, if it has a valid one. */
  async digest(): Promise<string | undefined> {
    if (!this.#digest) return undefined;
    try {
      const digest = await this.#digest();
      if (typeof digest === "string" && digest !== "" && digest.length <= MAX_DIGEST_CHARS) {
        return digest;
      }
      throw new TypeError(`it must return a string of 1 to ${MAX_DIGEST_CHARS} characters`);
    } catch (error) {
      this.#warn("digest", `snapshots are compared without digest: ${describeError(error)}`);
      return undefined;
    }
  }

  checkValues({ unsupported }: EncodedState): void {
    for (const { loss, description, path } of unsupported) {
      const consequence = loss === "content"
        ? "no snapshot is saved, so the member keeps all messages until it fails at its limit. " +
          "Convert every such value in snapshot, and back in restore"
        : "restore will receive a different value. Make sure that it converts every such value back";
      this.#warn(
        description,
        `the snapshot has ${description} at ${path}, which JSON doesn't preserve: ${consequence}`,
      );
    }
  }

  /** Checks a snapshot that the member hasn't asked for. */
  async checkEarly(): Promise<void> {
    const current = await this.#trySnapshot();
    if (current !== null) this.checkValues(current);
  }

  /** Awaits a restore that the member has asked for, and compares the result with the snapshot. */
  async checkRestore(saved: unknown, restore: () => unknown): Promise<void> {
    // The program may change what it is given. With a digest, equal states needn't have equal JSON.
    const savedJson = this.#snapshot && !this.#digest
      ? unlessTooDeep(() => JSON.stringify(saved))
      : null;
    await restore();
    const restored = await this.#trySnapshot();
    if (restored === null) return;
    if (savedJson === null || savedJson === restored.json) return;
    const difference = unlessTooDeep(() =>
      findDifference(JSON.parse(savedJson), JSON.parse(restored.json))
    );
    if (difference !== null) this.#warnOfDifference(difference);
  }

  /** Compares the digest right after `readSnapshot` with the one in the file. */
  async checkRestoredDigest(savedDigest: string | undefined): Promise<void> {
    if (savedDigest === undefined) return;
    const digest = await this.digest();
    if (digest !== undefined && digest !== savedDigest) {
      this.#warnOfDifference("the digest has changed");
    }
  }

  async #trySnapshot(): Promise<EncodedState | null> {
    try {
      return this.#snapshot === null ? null : encodeState(await this.#snapshot());
    } catch (error) {
      this.#warn("failure", `can't take a snapshot: ${describeError(error)}`);
      return null;
    }
  }

  #warnOfDifference(difference: string): void {
    this.#warn("difference", `after restoring a snapshot, ${difference}. ${DIFFERENCE_ADVICE}`);
  }

  #warn(topic: string, reason: string): void {
    if (!this.#closedTopics.has(topic)) this.#warnings.push(reason);
    this.#closedTopics.add(topic);
  }
}

/** Returns null if a recursion over the state overflows the stack. */
function unlessTooDeep<Result>(compute: () => Result): Result | null {
  try {
    return compute();
  } catch {
    return null;
  }
}

function describeError(error: unknown): string {
  return error instanceof Error ? error.message : inspect(error);
}
