import type { Order } from "../../base/process.ts";
import type { MakeSeal } from "../../simulation/simulator/attacker.ts";
import type { MakeGroup } from "./simulated_process.ts";

/** A planted bug: a variant of a real protocol with one deliberate error. */
export interface Bug {
  /** The value of `--bug`. */
  readonly name: string;
  /** The order that the bug applies to. */
  readonly order: Order;
  /** One sentence without a full stop: the bug and its effect. */
  readonly explanation: string;
  /** The property that the bug violates, or `liveness`. */
  readonly caughtBy: string;
  /** Creates a process that has the bug. */
  readonly makeGroup: MakeGroup;
  /** Creates the faulty seal, if the bug is in authentication. */
  readonly makeSeal?: MakeSeal;
}
