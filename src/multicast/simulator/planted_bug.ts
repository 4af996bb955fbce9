import type { Order } from "../../base/process.ts";
import type { MakeCipher } from "../../simulation/simulator/attacker.ts";
import type { MakeGroup } from "./simulated_process.ts";

/** A planted bug: a variant of a real protocol with one deliberate error. */
export interface PlantedBug {
  /** The value of `--bug`, which is part of the command-line interface. */
  readonly name: string;
  /** The order that the bug applies to. */
  readonly order: Order;
  /** Describes the bug and its effect in one sentence, without a final period. */
  readonly explanation: string;
  /** The property that the bug violates, or `liveness`. */
  readonly caughtBy: string;
  /** Creates one process's group endpoint, with the bug. */
  readonly makeGroup: MakeGroup;
  /** Creates the faulty datagram cipher, if the bug is in authentication. */
  readonly makeCipher?: MakeCipher;
}
