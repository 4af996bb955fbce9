/** Runs `mpcomm coordinator status` and `mpcomm coordinator remove`. */

import { createAuthenticator } from "../../cli/secret_option.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { CoordinatorClient, newRequestId } from "../../persistent/host/coordinator_client.ts";
import type { Coordinators } from "../../persistent/protocol/failover.ts";
import type { MemberId } from "../../persistent/protocol/messages.ts";
import type { CoordinatorStatusOptions } from "./coordinator_options.ts";
import { reportStatus } from "./coordinator_output.ts";
import { watchStatus } from "./watch_status.ts";

/** Removes a member whose process has exited. Returns whether it succeeded. */
export async function removeMember(
  coordinators: Coordinators,
  id: MemberId,
  authenticator: Authenticator,
  terminal: Terminal,
): Promise<boolean> {
  const request = newRequestId();
  const reply = await new CoordinatorClient(coordinators, authenticator)
    .send({ type: "deregister", request, id }, { timeoutMs: totalTimeoutMs(coordinators) });
  if (reply.type === "ok") return true;
  // For an unknown member, the coordinator's reason advises registering it, which makes no sense
  // for a removal.
  terminal.error(reply.standing === "unknown" ? `${id} is not registered` : reply.reason);
  return false;
}

const TIMEOUT_PER_COORDINATOR_MS = 3000;

const DEFAULT_WATCH_INTERVAL_MS = 1000;

/** Returns a timeout that is long enough to try each of these coordinators. */
export function totalTimeoutMs(coordinators: Coordinators): number {
  return TIMEOUT_PER_COORDINATOR_MS * [coordinators].flat().length;
}

/** Prints a coordinator's status, and returns the exit code. */
export async function runCoordinatorStatus(
  options: CoordinatorStatusOptions,
  terminal: Terminal,
): Promise<number> {
  const authenticator = await createAuthenticator(options, terminal);
  const client = new CoordinatorClient(options.coordinator, authenticator);
  const timeoutMs = totalTimeoutMs(options.coordinator);
  if (options.watch) {
    const fetchStatus = (signal: AbortSignal) =>
      client.status({ timeoutMs, isSingleAttempt: true, signal });
    return await watchStatus(fetchStatus, options.interval ?? DEFAULT_WATCH_INTERVAL_MS, terminal);
  }
  reportStatus(await client.status({ timeoutMs }), terminal);
  return 0;
}
