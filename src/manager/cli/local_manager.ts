/** The manager that `peer`, `compare` and `manager list` use without `--manager`. */

import { type Address, DEFAULT_MANAGER_PORT } from "../../base/address.ts";

/** The address at which `mpcomm manager` without options is reached from the same machine. */
export const LOCAL_MANAGER: Address = { host: "127.0.0.1", port: DEFAULT_MANAGER_PORT };

/** What a command prints while it waits for that manager. */
export const WAITING_FOR_MANAGER =
  `Waiting for a manager at ${LOCAL_MANAGER.host}:${LOCAL_MANAGER.port}: run 'mpcomm manager' in ` +
  "another terminal";
