/**
 * Gives every system Linux's rule that a wildcard and a specific address can't share a TCP port. BSD
 * and Windows allow that, and two servers would then split the clients between them.
 */

import { isUnspecified, loopbackIfWildcard } from "../base/address.ts";
import { isOwnHost, listInterfaces } from "./own_addresses.ts";

/** The local kernel accepts at once, but Windows takes 2 s to report a refusal. */
const CONNECT_TIMEOUT_MS = 100;

let allowsOverlap: boolean | undefined;

/**
 * Call this right before listening. It binds only addresses that `hostname` covers: a trial of the
 * wildcard could fail another server's start, or open a firewall's dialog.
 *
 * @throws {Deno.errors.AddrInUse} if a server has the port at an overlapping address.
 */
export async function refuseOverlap(hostname: string, port: number): Promise<void> {
  if (port === 0 || !(allowsOverlap ??= kernelAllowsOverlap())) return;
  const host = loopbackIfWildcard(hostname);
  const isServed = isOwnHost(host) && await acceptsConnection(host, port);
  if (isServed || coveredHosts(hostname).some((covered) => isBound(covered, port))) {
    throw Object.assign(new Deno.errors.AddrInUse("Address in use"), { code: "EADDRINUSE" });
  }
}

/** Linux is tested, because its programs also run on other kernels, as in WSL 1 or on FreeBSD. */
function kernelAllowsOverlap(): boolean {
  if (Deno.build.os !== "linux") return true;
  try {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    return !isBound("0.0.0.0", listener.addr.port);
  } catch {
    return false; // A network namespace may have no loopback address.
  }
}

function coveredHosts(hostname: string): string[] {
  if (!isUnspecified(hostname)) return [];
  const hosts = ["0.0.0.0", ...listInterfaces().map(({ address }) => address)];
  const isDualStack = hostname.includes(":") && Deno.build.os !== "windows";
  return hosts.filter((host) => isDualStack || host.includes(":") === hostname.includes(":"));
}

/** Whether the kernel refuses a TCP listener at this address as in use. */
export function isBound(hostname: string, port: number): boolean {
  try {
    Deno.listen({ hostname, port }).close();
    return false;
  } catch (error) {
    return error instanceof Deno.errors.AddrInUse;
  }
}

/** Sends nothing, so mpcomm's servers take it for a port check. */
async function acceptsConnection(hostname: string, port: number): Promise<boolean> {
  const signal = AbortSignal.timeout(CONNECT_TIMEOUT_MS);
  using connection = await Deno.connect({ hostname, port, signal }).catch(() => null);
  return connection !== null && connection.localAddr.port !== port; // It may connect to itself.
}
