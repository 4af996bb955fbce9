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

export type CoordinatorEvent =
  /** A request has succeeded. */
  | { readonly type: Exclude<Request["type"], "msend" | "move">; readonly id: MemberId }
  /** The member's delivery connection is open. */
  | { readonly type: "connected"; readonly id: MemberId }
  /**
   * The member's delivery connection is lost. The member receives no messages until the connection
   * is reopened.
   */
  | {
    readonly type: "lost";
    readonly id: MemberId;
    readonly reason: string;
    readonly isOutbound?: true;
  }
  /** Writes to the store have started failing or, if `failure` is null, are succeeding again. */
  | { readonly type: "store"; readonly failure: string | null }
  /**
   * The store has been replaced with an older copy. `id` is the member whose log revealed the
   * restore, or null if the store's own files revealed it.
   */
  | { readonly type: "restored"; readonly id: MemberId | null; readonly loss: Loss }
  | { readonly type: "warning"; readonly reason: string }
  /**
   * With a replicated store, the next three events report who the leader is: this coordinator,
   * another coordinator, or unknown.
   */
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
  /** The reason why writes are failing, or null if they are succeeding. */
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
