/** The outcomes of recent calls; see "Calls of the clients" in docs/reference/member-channel.md. */

import { Buffer } from "node:buffer";
import process from "node:process";
import { CallError } from "./api.ts";
import type { RequestKey } from "./envelope.ts";
import { IdArchive, type SavedArchive } from "./id_archive.ts";
import { encodeState } from "./state_encoding.ts";

/** Beyond this number, the oldest IDs move to the archive, without their results. */
const MAX_REQUEST_IDS = 100_000;

/** Beyond this total, the oldest results are dropped. Their IDs stay. */
const MAX_RESULT_BYTES = 16 * 2 ** 20;

/** What became of a request. Without any field, it was applied with an unknown result. */
export interface Outcome {
  readonly result?: unknown;
  readonly error?: string;
  readonly isIdReused?: true;
}

type RequestRow = readonly [id: string, digest: string, outcomeJson: string];

/** The table's fields in a snapshot. */
export interface SavedRequests extends SavedArchive {
  readonly calls: readonly RequestRow[];
}

/** The IDs of all applied requests, and the latest outcomes. It is part of the replicated state. */
export class RequestTable {
  readonly archive: IdArchive;
  readonly #digests = new Map<string, string>();
  readonly #outcomes = new Map<string, string>();
  #outcomeBytes = 0;
  // These iterators follow the maps. A new one would have to skip all deleted entries first.
  // Every deletion must advance them, because V8 keeps a map's old storage for an iterator that rests.
  readonly #oldestIds = this.#digests.keys();
  readonly #oldestOutcomeIds = this.#outcomes.keys();

  constructor(saved: SavedRequests) {
    this.archive = new IdArchive(saved);
    for (const [id, digest, outcomeJson] of saved.calls) this.add({ id, digest }, outcomeJson);
  }

  has(id: string): boolean {
    return this.#digests.has(id) || this.archive.has(id);
  }

  add({ id, digest }: RequestKey, outcomeJson: string): void {
    this.#digests.set(id, digest);
    if (this.#digests.size > MAX_REQUEST_IDS) {
      const oldest = this.#oldestIds.next().value!;
      this.#digests.delete(oldest);
      if (this.#outcomes.has(oldest)) this.#dropOldestOutcome();
      this.archive.add(oldest);
    }
    const length = Buffer.byteLength(outcomeJson);
    if (length === 0 || length > MAX_RESULT_BYTES) return;
    this.#outcomes.set(id, outcomeJson);
    this.#outcomeBytes += length;
    while (this.#outcomeBytes > MAX_RESULT_BYTES) this.#dropOldestOutcome();
  }

  outcome({ id, digest }: RequestKey): Outcome {
    if (this.#digests.has(id) && this.#digests.get(id) !== digest) return { isIdReused: true };
    return JSON.parse(this.#outcomes.get(id) ?? "{}");
  }

  /** The result is valid until the next `add`. */
  save(): SavedRequests {
    const calls = Array.from(
      this.#digests,
      ([id, digest]): RequestRow => [id, digest, this.#outcomes.get(id) ?? ""],
    );
    return { ...this.archive.save(), calls };
  }

  #dropOldestOutcome(): void {
    const id = this.#oldestOutcomeIds.next().value!;
    this.#outcomeBytes -= Buffer.byteLength(this.#outcomes.get(id)!);
    this.#outcomes.delete(id);
  }
}

/** Returns the outcome as JSON, or an empty string if JSON would lose a part of it. */
export function encodeOutcome({ result = null, error }: Outcome): string {
  if (error !== undefined) return JSON.stringify({ error });
  let problem: string;
  try {
    const { json, unsupported } = encodeState(result);
    const lostValue = unsupported.find(({ loss }) => loss !== "type");
    if (lostValue === undefined) return `{"result":${json}}`;
    problem = `it contains ${lostValue.description}`;
  } catch (error) {
    problem = String(error);
  }
  process.stderr.write(
    `mpcomm: warning: the result of a call with an ID must be a JSON value: ${problem}\n`,
  );
  return "";
}

export function resultOf(outcome: Outcome): unknown {
  if ("result" in outcome) return outcome.result;
  if (outcome.error !== undefined) throw new CallError(outcome.error);
  if (outcome.isIdReused) {
    throw new CallError("This ID was used for a different request", "id-reused");
  }
  throw new CallError("The request was applied, but its result is unknown", "result-unknown");
}
