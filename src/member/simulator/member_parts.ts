/** The real components of a simulated group. A planted bug replaces one of them. */

import type { Millis } from "../../base/process.ts";
import {
  type Registrant,
  Registry,
  type RegistryOptions,
} from "../../manager/protocol/registry.ts";
import type { NamedGroupOutbox } from "../../multicast/protocol/discovery/named_group_options.ts";
import { type Program, ProgramGroup, type ProgramGroupOptions } from "../protocol/program_group.ts";

export interface MemberParts {
  /** Creates a process's protocol instance. */
  makeGroup(
    options: ProgramGroupOptions,
    program: Program,
    outbox: NamedGroupOutbox,
    now: Millis,
  ): ProgramGroup;
  /** Creates the registry when the manager starts. */
  makeRegistry(options: RegistryOptions): Registry<Registrant>;
}

export const REAL_PARTS: MemberParts = {
  makeGroup: (...args) => new ProgramGroup(...args),
  makeRegistry: (options) => new Registry(options),
};
