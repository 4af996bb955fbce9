/**
 * How a process takes part in a standing group, and what it needs below.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Random } from "../../../core/protocol/random.ts";
import type { LastingOutbox } from "../views/lasting_group.ts";
import type { ViewOptions } from "../views/view_parts.ts";
import type { Member } from "../views/view.ts";

/** What a host may know of the paths. */
export type PathKnowledge = Pick<
  ViewOptions,
  "limits" | "datagramBytes" | "largerDatagrams" | "isLocal"
>;

/** How a process takes part. */
export interface StandingGroupOptions
  extends Pick<ViewOptions, "order" | "fragmentBytes" | "isAddressForwarded"> {
  readonly self: Member;
  /** What people call the group. */
  readonly noun: "chat" | "group";
  /** The same for all who may share a group: 1 to 2^24 - 1. */
  readonly list: number;
  /** A 32-bit hash of what `list` covers besides the members' names. A joiner with the same terms is
   * admitted although its members file differs. Without terms it isn't. */
  readonly terms?: number | undefined;
  /** `static`: a group begins when all contacts are there. `open`: it begins with whoever is. */
  readonly kind: "static" | "open";
  /** Whether to wait rather than begin a second group, as long as somebody may be in the first one. */
  readonly isCareful: boolean;
  /** How long somebody may be silent.
   *
   * @default {PATIENCE_MS} */
  readonly patienceMs?: Millis;
  /** What is known of the paths between the members. */
  readonly paths?: PathKnowledge;
  /** A newcomer that gets nothing of the state for this long looks for another group. */
  readonly toldWithinMs: Millis;
  /** The most messages that may wait to be multicast. */
  readonly waitingMax: number;
  /** Draws the numbers of groups. */
  readonly random: Random;
}

/** The network below. Datagrams may be lost, duplicated and reordered. */
export type StandingOutbox = Pick<LastingOutbox, "open" | "close" | "tell">;
