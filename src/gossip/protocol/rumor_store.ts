/** The bounded store of rumors that a node keeps for other nodes. The oldest are evicted first. */

import { assert } from "../../base/assert.ts";
import { GOSSIP_COVERAGE_POINTS } from "./coverage.ts";
import type { Rumor, RumorId } from "./messages.ts";
import { MAX_RUNS } from "./seen_rumors.ts";

/** A rumor's approximate memory use besides its text, in bytes. */
const OVERHEAD_BYTES = 200;

/**
 * The maximum number of origin processes whose rumors are kept. Beyond this, all rumors of the
 * least recently active process are evicted. The limit is far below `MAX_RUNS`, so that
 * anti-entropy doesn't resend rumors that other nodes have seen and forgotten.
 */
export const MAX_KEPT_RUNS = MAX_RUNS / 2;

/** A rumor's ID as a string. It is unambiguous because names contain no control characters. */
export type RumorKey = string;

export function toRumorKey({ origin, run, seq }: RumorId): RumorKey {
  return `${origin}\n${run}\n${seq}`;
}

export class RumorStore<Stored extends Rumor = Rumor> {
  readonly #maxRumors: number;
  readonly #maxBytes: number;
  /** In order of arrival. */
  readonly #rumors = new Map<RumorKey, Stored>();
  /** The rumors of each origin process, least recently active first. */
  readonly #keysByProcess = new Map<string, Set<RumorKey>>();
  readonly #maxProcesses: number;
  #bytes = 0;

  constructor(maxRumors: number, maxBytes: number, maxProcesses = MAX_KEPT_RUNS) {
    this.#maxRumors = maxRumors;
    this.#maxBytes = maxBytes;
    this.#maxProcesses = maxProcesses;
  }

  get size(): number {
    return this.#rumors.size;
  }

  /** In order of arrival. */
  get all(): Iterable<Stored> {
    return this.#rumors.values();
  }

  get(key: RumorKey): Stored | undefined {
    return this.#rumors.get(key);
  }

  /** Stores a new rumor. Returns the keys of the rumors that were evicted to make room. */
  add(rumor: Stored): RumorKey[] {
    const newKey = toRumorKey(rumor);
    // A forged rumor may have taken the ID of one that this node creates later.
    const replaced = this.#rumors.get(newKey);
    if (replaced !== undefined) this.#bytes -= estimateBytes(replaced);
    this.#rumors.set(newKey, rumor);
    this.#bytes += estimateBytes(rumor);
    const originKey = processKey(rumor);
    const rumorKeys = this.#keysByProcess.get(originKey) ?? new Set();
    this.#keysByProcess.delete(originKey);
    this.#keysByProcess.set(originKey, rumorKeys.add(newKey));
    const evictedKeys: RumorKey[] = [];
    if (this.#keysByProcess.size > this.#maxProcesses) {
      const [oldestProcessKeys] = this.#keysByProcess.values();
      for (const key of oldestProcessKeys!) evictedKeys.push(this.#evict(key));
    }
    for (const key of this.#rumors.keys()) {
      if (this.#rumors.size <= this.#maxRumors && this.#bytes <= this.#maxBytes) break;
      GOSSIP_COVERAGE_POINTS.storeFull.hit();
      evictedKeys.push(this.#evict(key));
    }
    assert(
      (this.#bytes === 0) === (this.size === 0),
      "the byte count is that of the stored rumors",
    );
    return evictedKeys;
  }

  #evict(key: RumorKey): RumorKey {
    const rumor = this.#rumors.get(key)!;
    this.#rumors.delete(key);
    this.#bytes -= estimateBytes(rumor);
    const rumorKeys = this.#keysByProcess.get(processKey(rumor))!;
    rumorKeys.delete(key);
    if (rumorKeys.size === 0) this.#keysByProcess.delete(processKey(rumor));
    return key;
  }
}

/** Returns the key of a rumor's origin process. */
function processKey({ origin, run }: RumorId): string {
  return `${origin}\n${run}`;
}

/** Estimates a rumor's memory use, at two bytes per UTF-16 unit. */
function estimateBytes({ text }: Rumor): number {
  return OVERHEAD_BYTES + 2 * text.length;
}
