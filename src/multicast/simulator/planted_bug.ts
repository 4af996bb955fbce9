import type { Order } from "../../core/protocol/process.ts";
import type { MakeSeal } from "../../simulation/simulator/stranger.ts";
import type { MakeGroup } from "./simulated_process.ts";

/** A slightly wrong variation of a real protocol. */
export interface Bug {
  /** Its name on the command line. */
  readonly name: string;
  /** The order that it varies. */
  readonly order: Order;
  /** One sentence without a full stop: the mistake, and what goes wrong. */
  readonly explanation: string;
  /** What it violates: a property of the checkers, or `liveness`. */
  readonly caughtBy: string;
  /** Makes a process with the mistake. */
  readonly makeGroup: MakeGroup;
  /** The same for what keeps strangers out. */
  readonly makeSeal?: MakeSeal;
}
