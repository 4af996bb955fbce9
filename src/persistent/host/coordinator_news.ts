/**
 * What a coordinator tells its user: events, and figures.
 *
 * @module
 */

import type { ServerCounters } from "../../core/host/tcp_server.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { MemberId, Request } from "../protocol/messages.ts";
import type { Loss } from "../protocol/store_history.ts";
import type { Acknowledgement, CoordinatorStatus } from "../wire/persistent_messages.ts";

export type { Acknowledgement, CoordinatorStatus, Loss };

/** What happens to members and to the store. */
export type CoordinatorEvent =
  /** A request was granted. */
  | { readonly type: Exclude<Request["type"], "msend" | "move">; readonly id: MemberId }
  /** Messages go to it from now on. */
  | { readonly type: "connected"; readonly id: MemberId }
  /** It gets no messages until it is reached again, or connects again if it is outbound. */
  | {
    readonly type: "lost";
    readonly id: MemberId;
    readonly reason: string;
    readonly isOutbound?: true;
  }
  /** Requests fail for this reason; null: they are stored again. */
  | { readonly type: "store"; readonly failure: string | null }
  /** The store is an older copy: this member's log has shown it; null if the store itself has. */
  | { readonly type: "restored"; readonly id: MemberId | null; readonly loss: Loss }
  | { readonly type: "warning"; readonly reason: string }
  /** Of several coordinators, this one leads now; or that one; or none is known to. */
  | { readonly type: "leading" }
  | { readonly type: "following"; readonly leader: Address; readonly tdMs: Millis }
  | { readonly type: "leaderless" }
  /** What an acknowledgement means has changed. */
  | { readonly type: "acknowledgement"; readonly acknowledgement: Acknowledgement };

/** What a coordinator has done so far. */
export interface CoordinatorFigures extends ServerCounters {
  /** Null while it doesn't lead. */
  readonly status: CoordinatorStatus | null;
  /** How many messages members have acknowledged. */
  readonly delivered: number;
  /** Why nothing can be stored; null if it can. */
  readonly storeFailure: string | null;
}

/** A coordinator that listens, whatever its store. */
export interface RunningCoordinator {
  /** Where it listens, with the actual port. */
  readonly address: Address;
  readonly acknowledgement: Acknowledgement;
  readonly figures: CoordinatorFigures;
  /** Rejects if it can't go on, such as when the store is found to be damaged. */
  readonly failed: Promise<never>;
  /** Stops listening, and closes all connections and the store. Participants notice by themselves. */
  close(): Promise<void>;
}
