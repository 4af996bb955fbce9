/**
 * The coordinators' side of a simulated world, as participants and faults meet it: one coordinator with
 * a file, or several on servers.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { TermRecord } from "../history/persistent_history.ts";
import type { MemberView } from "../protocol/coordinator.ts";
import type { Request } from "../protocol/messages.ts";
import type { ConnectionEnd, RequestConnection } from "./simulated_connection.ts";

/** The coordinators, and their store. */
export interface Coordination {
  /** How the members are seen by whoever leads; null if nobody does. */
  readonly members: MemberView[] | null;
  /** The number of delivery connections that are kept open. */
  readonly openLinks: number;
  /** What is still wrong among the coordinators; null if nothing is. */
  readonly unsettled: string | null;
  /** Who has led, if they take turns. */
  readonly terms?: readonly TermRecord[];

  /** Starts all processes. */
  start(): void;
  /** A participant calls a coordinator; null if nobody listens there. */
  accept(coordinator: number, connection: RequestConnection): ConnectionEnd<Request> | null;
  /** A participant asks a coordinator for the status. There may be no answer. */
  status(coordinator: number, onAnswer: (members: readonly MemberView[]) => void): void;

  /** A coordinator crashes, now or at one of its next steps. */
  crash(): void;
  /** One stands still for a while. */
  sleep(): void;
  /** The store takes nothing for a while. */
  failStore(): void;
  /** Chooses a coordinator for a fault of the network. */
  pick(): number;
  /** A firewall in front of a coordinator rejects connections until then, perhaps also to its store. */
  rejected?(coordinator: number, until: Millis): void;
  /** A coordinator's machine has a new address. Participants know it by a name, other coordinators don't. */
  moved?(coordinator: number): void;
  /** Faults are over. */
  heal(): void;
}
