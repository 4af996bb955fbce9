/**
 * Decides whether a process may register an address that the manager lists for another process.
 *
 * The manager lets the latest registration win, so that a restarted process needn't wait for its
 * predecessor's lease to expire. A process that wrongly advertises another's address would evict
 * a live process. So the newcomer first finds out who answers at that address:
 *
 * - Another process: the newcomer is refused.
 * - The newcomer itself: the address is its own now, and it registers.
 * - Nobody: it registers, since a process behind NAT often can't reach its own public address.
 *
 * The newcomer probes, and not the manager, which may be unable to reach any of its members.
 */

import type { Address } from "../../base/address.ts";
import { isSameAddress } from "./group_record.ts";
import type { Registrant } from "./registry.ts";

/** Who answers a probe of an address. */
export type Responder = "self" | "other" | "nobody";

/** A live process that the newcomer would evict. */
export interface AddressConflict {
  readonly holder: Registrant;
  /** The address that both have. */
  readonly field: "udp" | "control";
}

/** A process that is about to register, with its addresses as the manager would list them. */
export interface Newcomer extends Registrant {
  /** False if it has held a lease before. */
  readonly isFirstRegistration: boolean;
}

/** Returns whether the process must call {@linkcode findAddressConflict} before it registers. */
export function needsAddressCheck(newcomer: Newcomer): boolean {
  // No other process can be at an address that this one has bound.
  if (!newcomer.isAddressForwarded) return false;
  // A restarted manager waits only briefly for the members of program groups, which have an ID. A
  // late one may find that its group has been started a second time.
  return newcomer.isFirstRegistration || newcomer.id === undefined;
}

/** Yields the TCP addresses to probe. The host resumes it with the responder of each. */
export function* findAddressConflict(
  newcomer: Newcomer,
  members: readonly Registrant[],
): Generator<Address, AddressConflict | null, Responder> {
  for (const holder of members) {
    const field = (["udp", "control"] as const).find((candidate) =>
      isSameAddress(holder[candidate], newcomer[candidate])
    );
    if (field === undefined) continue;
    // A process also listens on TCP at the number of its UDP port, unless a NAT forwards only UDP.
    let responder = yield holder[field];
    // An answer at the control port shows that the holder is alive, but not whose the address is.
    // That is enough to refuse a new process, but not to stop one that is already running.
    const mayUseControl = newcomer.isFirstRegistration &&
      !isSameAddress(holder.control, holder[field]);
    if (responder === "nobody" && mayUseControl) responder = yield holder.control;
    if (responder === "other") return { holder, field };
  }
  return null;
}
