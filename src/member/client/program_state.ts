/** Copies a program's state, and puts copies back, whether its snapshots are JSON or opaque. */

import { Buffer } from "node:buffer";
import { Readable } from "node:stream";
import { observingKeyTypes } from "./hidden_data.ts";
import type { CheckOptions, FileStateOptions, StateOptions } from "./options.ts";
import { type EncodedState, encodeState, encodeWithTypes, stringify } from "./state_encoding.ts";

/** Early checks end once a snapshot is larger, so that each takes only milliseconds. */
export const MAX_TRIAL_BYTES = 2 ** 18;

const MAX_DIGEST_CHARS = 256;

/** What a program has provided. With `fileState`, `jsonState` only reads others' snapshots. */
export interface StateSettings {
  readonly jsonState: Pick<StateOptions<unknown>, "snapshot" | "restore"> | null;
  readonly fileState: Pick<FileStateOptions, "writeSnapshot" | "readSnapshot"> | null;
  readonly digest: CheckOptions["digest"];
  readonly trialRestores: boolean | undefined;
  readonly isDurable: boolean;
}

/** What states are compared by. */
export interface Fingerprint {
  readonly digest: string | undefined;
  /** Null for an opaque state. */
  readonly json: string | null;
}

/** A state at one moment. Its `json` has the types that `encoded.json` lacks. */
export interface StateCopy extends Fingerprint {
  readonly encoded: EncodedState | null;
  /** An opaque state's content, which is complete unless the state is large. */
  readonly chunks: readonly Uint8Array[];
  readonly isLarge: boolean;
}

export class ProgramState {
  readonly settings: StateSettings;
  /** Whether `snapshot` or `restore` is known to let other code run meanwhile. */
  #isAsync: boolean;

  constructor(settings: StateSettings) {
    this.settings = settings;
    this.#isAsync = settings.jsonState?.restore.constructor.name === "AsyncFunction";
  }

  /** Whether to try a restore even if no value needs conversion. */
  get allowsTrials(): boolean {
    const { trialRestores, digest } = this.settings;
    return trialRestores ?? (digest !== undefined || !this.#isAsync);
  }

  /** Restoring an earlier state may repeat side effects, which only stored data is worth. */
  get allowsGoingBack(): boolean {
    return this.settings.trialRestores ?? (this.settings.isDurable && this.allowsTrials);
  }

  async digest(): Promise<string | undefined> {
    if (this.settings.digest === undefined) return undefined;
    const digest = await this.settings.digest();
    if (typeof digest !== "string" || digest === "" || digest.length > MAX_DIGEST_CHARS) {
      throw new TypeError(`digest must return a string of 1 to ${MAX_DIGEST_CHARS} characters`);
    }
    return digest;
  }

  /** Returns the fingerprint as a stored snapshot has it, without types. */
  async fingerprint(): Promise<Fingerprint> {
    const isOpaque = this.settings.fileState !== null;
    return {
      json: isOpaque ? null : stringify(await this.#snapshot()) ?? "null",
      digest: await this.digest(),
    };
  }

  async copy(): Promise<StateCopy> {
    const digest = await this.digest();
    if (this.settings.fileState !== null) return await this.#copyOpaque(digest);
    const state = await observingKeyTypes(() => this.#snapshot());
    // Encoding calls the program's `toJSON` methods.
    const encoded = observingKeyTypes(() => encodeState(state));
    const needsTypes = encoded.needsConversion && encoded.lostContent === null;
    const json = needsTypes ? observingKeyTypes(() => encodeWithTypes(state)) : encoded.json;
    return { digest, json, encoded, chunks: [], isLarge: encoded.json.length > MAX_TRIAL_BYTES };
  }

  /** Restores a copy, and returns a copy of the result. */
  async roundTrip({ encoded, chunks }: StateCopy, own: number): Promise<StateCopy> {
    const { jsonState, fileState } = this.settings;
    if (encoded !== null) await this.#noteAsync(jsonState!.restore(JSON.parse(encoded.json), own));
    else await fileState!.readSnapshot(Readable.from([Buffer.concat(chunks)]), own);
    return await this.copy();
  }

  async #copyOpaque(digest: string | undefined): Promise<StateCopy> {
    const chunks: Uint8Array[] = [];
    let sizeBytes = 0;
    await this.settings.fileState!.writeSnapshot((chunk) => {
      sizeBytes += Buffer.byteLength(chunk);
      if (sizeBytes <= MAX_TRIAL_BYTES) chunks.push(Buffer.from(chunk));
      return Promise.resolve();
    });
    return { digest, json: null, encoded: null, chunks, isLarge: sizeBytes > MAX_TRIAL_BYTES };
  }

  #snapshot(): unknown {
    return this.#noteAsync(this.settings.jsonState!.snapshot());
  }

  #noteAsync(result: unknown): unknown {
    if (typeof (result as PromiseLike<unknown> | null)?.then === "function") this.#isAsync = true;
    return result;
  }
}
