/** Binds a socket to an address whose host may be a name. */

import type { Address } from "../base/address.ts";
import { resolveAll } from "./resolve.ts";
import { listenError } from "./tcp_errors.ts";

/**
 * Calls `listen` with the first address of the host that belongs to this machine. A name may also
 * resolve to other addresses, such as that of the machine where the process ran before.
 *
 * @throws {Error} naming the address, if binding fails.
 */
export async function bind<Socket>(
  address: Address,
  listen: (hostname: string) => Socket,
  resolve: (host: string) => Promise<readonly string[]> = resolveAll,
): Promise<Socket> {
  const errors: unknown[] = [];
  for (const hostname of await resolve(address.host)) {
    try {
      return listen(hostname);
    } catch (error) {
      if (!(error instanceof Deno.errors.AddrNotAvailable)) throw listenError(error, address);
      errors.push(error);
    }
  }
  throw listenError(errors[0], address);
}
