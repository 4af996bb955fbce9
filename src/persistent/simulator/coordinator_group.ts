/**
 * The coordinator side of the simulation, as participants and faults see it: one coordinator with a
 * file, or several on a replicated store.
 */

import type { Millis } from "../../base/process.ts";
import type { TermRecord } from "../history/persistent_history.ts";
import type { MemberSummary } from "../protocol/coordinator.ts";
import type { Request } from "../protocol/messages.ts";
import type { ConnectionEnd, OutboundOffer, RequestConnection } from "./simulated_connection.ts";

/** A planned crash of a coordinator happens within this many steps. */
export const MAX_STEPS_BEFORE_CRASH = 12;

/** The coordinators and their store. */
export interface CoordinatorGroup {
  /** The leader's view of the members; null if there is no leader. */
  readonly members: MemberSummary[] | null;
  /** The number of open delivery connections. */
  readonly openLinkCount: number;
  /** Why the coordinators haven't settled yet; null if they have. */
  readonly unsettledReason: string | null;
  /** The terms so far, if the coordinators are replicated. */
  readonly terms?: readonly TermRecord[];

  /** Starts all processes. */
  start(): void;
  /** Accepts a participant's connection. Returns null if that coordinator isn't running. */
  accept(coordinator: number, connection: RequestConnection): ConnectionEnd<Request> | null;
  /** Accepts or closes a delivery connection that a participant has opened. */
  acceptOutbound(coordinator: number, offer: OutboundOffer): void;
  /** Asks a coordinator for the status. There may be no reply. */
  status(coordinator: number, onReply: (members: readonly MemberSummary[]) => void): void;

  /** Crashes a coordinator, now or at one of its next steps. */
  crash(): void;
  /** Pauses a coordinator for a while. */
  sleep(): void;
  /** Makes writes to the store fail for a while. */
  failStore(): void;
  /** Chooses a coordinator as the target of a network fault. */
  pickCoordinator(): number;
  /**
   * Called when a firewall starts rejecting a coordinator's connections, until `until`. The
   * connection to the store may be rejected too.
   */
  onRejected?(coordinator: number, until: Millis): void;
  /**
   * Called when a coordinator's machine gets a new address. Participants reach the machine by its
   * DNS name, but other coordinators use its address.
   */
  onAddressChanged?(coordinator: number): void;
  /** Ends the fault period. */
  heal(): void;
}
