/**
 * What `mpcomm coordinator status` and `mpcomm coordinator remove` do.
 *
 * @module
 */

import { openDoor, type SecretOptions} from "../../core/cli/secret_option.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import type { Door } from "../../core/host/door.ts";
import type { Coordinators } from "../host/coordinator_choice.ts";
import { CoordinatorClient, newRequestId } from "../host/coordinator_client.ts";
import type { MemberId } from "../protocol/messages.ts";
import { reportStatus } from "./coordinator_story.ts";
import { watchStatus } from "./watch_status.ts";
import type { OutputOptions } from "../../core/cli/options.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";

/** The options of `mpcomm coordinator status`. */
export interface CoordinatorStatusOptions extends SecretOptions, OutputOptions {
  readonly coordinator: readonly Address[];
  readonly watch: boolean;
  readonly interval?: Millis | undefined;
}

/** Removes a member whose process has ended; returns whether it could. */
export async function removeMember(
  coordinator: Coordinators,
  id: MemberId,
  door: Door,
  terminal: Terminal,
): Promise<boolean> {
  const request = newRequestId();
  const reply = await new CoordinatorClient(coordinator, door)
    .ask({ type: "deregister", request, id }, { patienceMs: patienceFor(coordinator) });
  if (reply.type === "ok") return true;
  terminal.error(reply.reason.replace(/: register first$/, ""));
  return false;
}

/** A coordinator that doesn't answer within this time isn't there. */
const PATIENCE_MS = 3000;

/** How often `--watch` asks by default. */
const INTERVAL_MS = 1000;

/** How long to wait for an answer from any of these. */
export function patienceFor(coordinators: Coordinators): number {
  return PATIENCE_MS * [coordinators].flat().length;
}

/** Asks a coordinator, and prints its status; returns the exit code. */
export async function runCoordinatorStatus(
  options: CoordinatorStatusOptions,
  terminal: Terminal,
): Promise<number> {
  const door = await openDoor(options, terminal);
  const client = new CoordinatorClient(options.coordinator, door);
  const patienceMs = patienceFor(options.coordinator);
  if (options.watch) {
    const ask = (signal: AbortSignal) => client.status({ patienceMs, isOnce: true, signal });
    return await watchStatus(ask, options.interval ?? INTERVAL_MS, terminal);
  }
  reportStatus(await client.status({ patienceMs }), terminal);
  return 0;
}
