/**
 * The rule for what every command binds and advertises. An option such as `--listen` limits who can
 * reach a process, so its address is bound exactly. Without one, a process binds the address that
 * others are told. If that host isn't a network address of this machine, as behind a cloud's NAT, the
 * process binds the wildcard address instead. An explicit loopback address is never widened.
 */

import {
  type Address,
  formatAddress,
  isLoopback,
  isUnspecified,
  type ListenAddress,
  loopbackIfWildcard,
  wildcardHostFor,
} from "../base/address.ts";
import { refuseOverlap } from "./overlapping_bind.ts";
import { isOwnHost } from "./own_addresses.ts";
import { isIP, resolveAll } from "./resolve.ts";
import { airPlayHint, ListenError } from "./tcp_errors.ts";

/** What the user has said about a process's address. */
export interface AddressSettings {
  readonly listen?: ListenAddress | undefined;
  /** Port 0 stands for the bound port. */
  readonly advertise?: Address | undefined;
  /** The process's entry in a machines file. */
  readonly listed?: Address | undefined;
}

/**
 * The addresses to which distributions map the machine's own name. Any other loopback address was
 * chosen on purpose, such as to run several nodes with one port number.
 */
const HOST_NAME_LOOPBACKS = ["127.0.1.1", "127.0.0.1", "::1"];

/** The names that mean loopback everywhere: those of RFC 6761, section 6.3, and common aliases. */
const LOOPBACK_NAME =
  /^(?:(?:.+\.)?localhost|localhost[46]?(?:\.localdomain[46]?)?|ip6-(?:localhost|loopback))\.?$/i;

/** Returns the address that a process with an entry in a machines file passes to {@linkcode bind}. */
export function listedListenAddress(listed: Address, listen: Address | undefined): ListenAddress {
  return listen ?? { ...listed, mayWiden: true };
}

/** Returns the address to pass to {@linkcode bind}. */
export async function chooseListenAddress(
  { listen, listed, advertise }: AddressSettings,
  getDefault: () => Address | Promise<Address>,
): Promise<ListenAddress> {
  if (listed !== undefined) return listedListenAddress(listed, listen);
  if (listen !== undefined) return listen;
  const defaultAddress = await getDefault();
  if (advertise === undefined) return defaultAddress;
  // Perhaps only other machines can resolve the name.
  const [ip] = await resolveAll(advertise.host).catch(() => []);
  const address = {
    host: ip === undefined || isUnspecified(defaultAddress.host)
      ? wildcardHostFor(ip ?? defaultAddress.host)
      : advertise.host,
    port: advertise.port || defaultAddress.port,
    mayWiden: true,
  };
  // A proxy on this machine may hold the advertised port, and forward to the default address.
  const mayHaveProxy = defaultAddress.port !== 0 || isOwnHost(ip ?? "");
  return mayHaveProxy && address.port !== defaultAddress.port && !await isFree(address)
    ? defaultAddress
    : address;
}

/**
 * Calls `listen` with the first address of the host that belongs to this machine, or else with the
 * wildcard address if `mayWiden` allows it. `isForeign` is true in the second case.
 *
 * @throws {Error} naming the address, if binding fails.
 */
export async function bind<Socket>(
  address: ListenAddress,
  listen: (hostname: string, isForeign: boolean) => Socket | Promise<Socket>,
  resolve: (host: string) => Promise<readonly string[]> = resolveAll,
): Promise<Socket> {
  const { host } = address;
  const ips = await resolve(host);
  const meansLoopback = isIP(host) === 0 ? LOOPBACK_NAME.test(host) : isLoopback(host);
  const mayWiden = address.mayWiden === true && !meansLoopback;
  const hostnames = ips.map((ip) =>
    mayWiden && HOST_NAME_LOOPBACKS.includes(ip) ? wildcardHostFor(ip) : ip
  );
  if (mayWiden && !ips.some(isLoopback)) hostnames.push(wildcardHostFor(ips[0]!));
  let firstError: unknown;
  for (const [i, hostname] of hostnames.entries()) {
    try {
      return await listen(hostname, i === ips.length);
    } catch (error) {
      if (!(error instanceof Deno.errors.AddrNotAvailable)) throw new ListenError(error, address);
      firstError ??= error;
    }
  }
  throw new ListenError(firstError, address);
}

/** Like {@linkcode bind}, for a TCP server. */
export function bindTcp<Server>(
  address: ListenAddress,
  listen: (ip: string) => Server,
): Promise<Server> {
  return bind(address, (ip) => refuseOverlap(ip, address.port).then(() => listen(ip)))
    .catch((error: Error) => {
      if (error.cause instanceof Deno.errors.AddrInUse) error.message += airPlayHint(address.port);
      throw error;
    });
}

/**
 * Refuses to assume NAT for a process that is a quorum by itself. In a larger quorum, the replies of the
 * others show that its address leads here. Alone, it could run under one name on any number of machines.
 *
 * @param foreignAddress The address for which the wildcard was bound, if it isn't this machine's.
 * @param voters Those who decide in the group.
 * @throws {Error} naming the option with which an operator vouches for the address.
 */
export function requireVerifiableAddress(
  name: string,
  foreignAddress: Address | null,
  voters: readonly { readonly name: string }[],
): void {
  if (foreignAddress === null || voters.length !== 1 || voters[0]!.name !== name) return;
  const { host, port } = foreignAddress;
  const wildcard = formatAddress({ host: wildcardHostFor(host), port });
  throw new Error(
    `${host} is not an address of this machine, and ${name} would form a group alone: run this ` +
      `on ${name}'s machine. If this is that machine, behind NAT, give --listen ${wildcard}`,
  );
}

/**
 * Returns the address that others are told. Its host is a wildcard if no better one is known; a server
 * then fills in the source of the process's requests.
 */
export function advertisedAddress(
  { listen, listed, advertise }: AddressSettings,
  bound: Address,
): Address {
  if (advertise !== undefined) {
    const { host } = isUnspecified(advertise.host) ? listed ?? advertise : advertise;
    return { host, port: advertise.port || bound.port };
  }
  if (listen !== undefined && !isUnspecified(listen.host)) {
    return isUnspecified(bound.host) ? { host: listen.host, port: bound.port } : bound;
  }
  if (listed === undefined) return bound;
  // The file may list a public port that is forwarded to a fixed port in `listen`.
  return (listen ?? listed).port === 0 ? { host: listed.host, port: bound.port } : listed;
}

/**
 * Returns where processes on this machine reach a server that has passed `address` to
 * {@linkcode bind}. Many machines can't reach their own public address.
 */
export async function localAddressOf(address: ListenAddress): Promise<Address> {
  using trial = await bind(address, (hostname) => Deno.listen({ hostname, port: 0 }));
  return { host: loopbackIfWildcard(trial.addr.hostname), port: address.port };
}

/** Returns whether the address can be bound for both TCP and UDP. */
function isFree(address: ListenAddress): Promise<boolean> {
  const { port } = address;
  return bindTcp(address, (hostname) => {
    Deno.listen({ hostname, port }).close();
    Deno.listenDatagram({ transport: "udp", hostname, port }).close();
    return true;
  }).catch(() => false);
}
