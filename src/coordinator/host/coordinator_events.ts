/** The events and statistics that a coordinator reports. */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { ServerCounters } from "../../net/tcp_server.ts";
import type { MemberId, Request } from "../../persistent/protocol/messages.ts";
import type { Loss } from "../../persistent/protocol/store_history.ts";
import type {
  Acknowledgement,
  CoordinatorStatus,
} from "../../persistent/wire/persistent_messages.ts";

export type { Acknowledgement, CoordinatorStatus, Loss };

export type CoordinatorEvent =
  /** A request has succeeded. */
  | { readonly type: Exclude<Request["type"], "msend" | "move">; readonly id: MemberId }
  /** The member's delivery connection is open. */
  | { readonly type: "connected"; readonly id: MemberId }
  /** The member receives no messages until its delivery connection is reopened. */
  | {
    readonly type: "lost";
    readonly id: MemberId;
    readonly reason: string;
    readonly isOutbound?: true;
  }
  /** Writes to the store have started failing, or succeed again if `failure` is null. */
  | { readonly type: "store"; readonly failure: string | null }
  /**
   * The store is an older copy. `id` is the member whose log revealed this, or null if the store's
   * own files did.
   */
  | { readonly type: "restored"; readonly id: MemberId | null; readonly loss: Loss }
  | { readonly type: "warning"; readonly reason: string }
  /** With a replicated store: this coordinator is the leader, another one is, or none is known. */
  | { readonly type: "leading" }
  | { readonly type: "following"; readonly leader: Address; readonly tdMs: Millis }
  | { readonly type: "leaderless" }
  /** The durability level of acknowledgements has changed. */
  | { readonly type: "acknowledgement"; readonly acknowledgement: Acknowledgement };

export interface CoordinatorStats extends ServerCounters {
  /** Null unless this coordinator is the leader. */
  readonly status: CoordinatorStatus | null;
  /** The number of messages that members have acknowledged. */
  readonly delivered: number;
  /** Why writes fail, or null if they succeed. */
  readonly storeFailure: string | null;
}

/** A listening coordinator with any kind of store. */
export interface RunningCoordinator {
  /** The listening address, with the actual port. */
  readonly address: Address;
  readonly acknowledgement: Acknowledgement;
  readonly stats: CoordinatorStats;
  /** Rejects on a fatal error, such as a damaged store. */
  readonly failed: Promise<never>;
  /** Stops listening, and closes all connections and the store. Participants aren't notified. */
  close(): Promise<void>;
}
