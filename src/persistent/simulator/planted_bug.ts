import type { PersistentMakers } from "./persistent_simulation_options.ts";

/** A small, wrong variation of the real protocol. */
export interface PersistentBug {
  /** Its name on the command line. */
  readonly name: string;
  /** One sentence without a full stop: what the mistake is, and what goes wrong. */
  readonly explanation: string;
  /** The property it violates, or `liveness`. */
  readonly caughtBy: string;
  /** Makes processes with the mistake. */
  readonly makers: PersistentMakers;
  /** Whether it can only be made with a store on servers. */
  readonly needsServers?: true;
}
