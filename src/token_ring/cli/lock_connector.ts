/** Turns the options of `lock -- COMMAND` into its access to the ring. */

import { createAuthenticator, loadSecretLine } from "../../cli/secret_option.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { resolveSocketOptions } from "../../cli/udp_option.ts";
import { explainBinding } from "../../cli/warnings.ts";
import { RingConnector } from "../host/ring_access.ts";
import {
  findNodeIndex,
  listClientArgs,
  loadMachines,
  resolveListenAddress,
  resolveNext,
} from "./machines_file.ts";
import type { TokenringOptions } from "./tokenring_options.ts";

export { asUsageError } from "./machines_file.ts";
export { checkNesting } from "./nested_lock.ts";

/** @throws {UsageError} if the machines file, the secret or an option that refers to them is invalid. */
export async function createConnector(
  options: TokenringOptions,
  terminal: Terminal,
  warn: (reason: string) => void,
): Promise<RingConnector> {
  const { machines: path, name, next, lease, pace, state } = options;
  const machines = await loadMachines(path, (text) => terminal.warn(text));
  const self = findNodeIndex(name, machines);
  const secretLine = await loadSecretLine(options);
  const authenticator = await createAuthenticator(options, terminal, secretLine);
  return new RingConnector({
    machines,
    self,
    next: resolveNext({ next, self }, machines),
    leaseMs: lease,
    startQuorum: options.startQuorum,
    idleHoldMs: pace,
    stateFile: state,
    listen: await resolveListenAddress(options, machines[self]!, terminal),
    deadNames: options.dead,
    clientArgs: listClientArgs(options, machines[self]!),
    socketOptions: resolveSocketOptions(options),
    authenticator,
    secretLine,
    onListening: (bound) => {
      explainBinding({ listen: options.listen, listed: machines[self]!.address }, bound, terminal);
    },
    onEvent: (event) => {
      if (event.type === "warning") warn(event.reason);
    },
  });
}
