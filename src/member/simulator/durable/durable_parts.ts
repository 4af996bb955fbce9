/** The real components of a simulated durable group. A planted bug replaces one of them. */

import { DurableGroup } from "../../protocol/durable/durable_group.ts";

export interface DurableParts {
  /** Creates a process's protocol instance. */
  makeGroup(...args: ConstructorParameters<typeof DurableGroup>): DurableGroup;
}

export const REAL_DURABLE_PARTS: DurableParts = {
  makeGroup: (...args) => new DurableGroup(...args),
};
