/** Runs an {@linkcode AddressCache} on a real socket and the system's resolver. */

import { AddressCache } from "../base/address_cache.ts";
import type { DatagramSocket } from "./datagram_socket.ts";
import { isOwnHost } from "./own_addresses.ts";
import { isIP, resolveAll } from "./resolve.ts";

/** The resolver and the clock, which tests replace. */
export interface AddressBookSystem {
  readonly resolve: typeof resolveAll;
  readonly now: () => number;
}

export class AddressBook extends AddressCache {
  /** Overwrites the socket's `onAccepted`, so a socket can have only one address book. */
  constructor(
    socket: Pick<DatagramSocket, "address" | "onAccepted">,
    { resolve, now }: AddressBookSystem = { resolve: resolveAll, now: () => performance.now() },
  ) {
    super(socket.address, {
      now,
      familyOf: isIP,
      isOwnHost,
      lookUp: (host, family, onDone) => resolve(host, { family }).then(onDone, () => onDone(null)),
    });
    socket.onAccepted = ({ hostname, port }) => this.recordArrival(hostname, port);
  }
}
