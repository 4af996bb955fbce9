import type { PersistentFactories } from "./persistent_simulation_options.ts";

/** A planted bug: a variant of the real protocol with one deliberate error. */
export interface PersistentBug {
  /** The value of `--bug`. */
  readonly name: string;
  /** One sentence without a full stop: the bug and its effect. */
  readonly explanation: string;
  /** The property that the bug violates, or `liveness`. */
  readonly caughtBy: string;
  /** The factories that differ from the real ones. */
  readonly makers: Partial<PersistentFactories>;
  /** Whether the bug needs a replicated store. */
  readonly needsServers?: true;
}
