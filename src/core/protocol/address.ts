/**
 * Where a process can be reached: a host and a port, as text.
 *
 * ```ts
 * import { formatAddress } from "./address.ts";
 *
 * console.assert(formatAddress({ host: "::1", port: 5678 }) === "[::1]:5678");
 * ```
 *
 * @module
 */

/** An endpoint of UDP or TCP. The host is a name or an IP literal, IPv6 without brackets. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** `HOST:PORT`, with brackets around an IPv6 literal. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** An IPv6 literal in brackets, or a name or IPv4 literal; then a nonzero port. */
const ADDRESS = /^(?:\[([0-9A-Fa-f:.]{2,45})\]|([A-Za-z0-9._-]{1,253})):([1-9]\d{0,4})$/;
const MAX_PORT = 65_535;

/** Reads what {@linkcode formatAddress} writes; null if nothing can be sent there. */
export function readAddress(text: string): Address | null {
  const [, ipv6, other, digits] = ADDRESS.exec(text) ?? [];
  const host = ipv6 ?? other;
  const port = Number(digits);
  return host === undefined || port > MAX_PORT ? null : { host, port };
}

/** Whether the host means "any address of this machine" (`0.0.0.0` or `::`, in any spelling): fine
 * to listen on, useless as a destination. */
export function isUnspecified(host: string): boolean {
  return /^[0:.]+$/.test(host);
}

/** Where others reach a socket that listens at `listening`: the meaning of `--advertise` in every
 * command. Port 0 stands for the socket's port. */
export function advertisedAddress(listening: Address, advertise: Address | undefined): Address {
  if (advertise === undefined) return listening;
  return { host: advertise.host, port: advertise.port || listening.port };
}

/** The host that means "any address of this machine", as a server for `host`'s family needs it. */
export function anyHostLike(host: string): string {
  return host.includes(":") ? "::" : "0.0.0.0";
}

/** Whether the host is only locally reachable. */
export function isLoopback(host: string): boolean {
  return host.toLowerCase() === "localhost" || host === "::1" || host.startsWith("127.");
}

/** The IPv4 address inside an IPv4-mapped IPv6 one (`::ffff:192.0.2.1`), which is how a socket
 * listening on `::` reports IPv4 peers; any other host unchanged. */
export function unmapHost(host: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(host);
  return mapped?.[1] ?? host;
}
