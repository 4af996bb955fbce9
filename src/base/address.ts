/**
 * Network addresses as a host and a port.
 *
 * ```ts
 * import { formatAddress } from "./address.ts";
 *
 * console.assert(formatAddress({ host: "::1", port: 5678 }) === "[::1]:5678");
 * ```
 */

/** A UDP or TCP endpoint. The host is a name or an IP literal; IPv6 has no brackets. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** An address to bind. By default, a process binds exactly this address or fails. */
export interface ListenAddress extends Address {
  /** Set if the host only says where others reach the process, so the wildcard may be bound. */
  readonly mayWiden?: boolean;
  /** The option that an error suggests changing, if it isn't `--listen`. */
  readonly option?: "--metrics" | "--live-listen";
}

/** The ports that the docs and the templates open. A peer uses its port for both UDP and TCP. */
export const DEFAULT_MANAGER_PORT = 5678;
export const DEFAULT_PEER_PORT = 5680;

/** What a TCP connection attempt shows about the process at an address. */
export type PortState = "running" | "paused" | "refused" | "unreachable";

/** Formats an address as `HOST:PORT`, with brackets around an IPv6 literal. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * Matches a host (an IPv6 literal in brackets, a name or an IPv4 literal), a colon and a nonzero
 * port.
 */
const ADDRESS_PATTERN = /^(?:\[([0-9A-Fa-f:.]{2,45})\]|([A-Za-z0-9._-]{1,253})):([1-9]\d{0,4})$/;
const MAX_PORT = 65_535;

/** The inverse of {@linkcode formatAddress}. Returns null if the text isn't a valid destination. */
export function readAddress(text: string): Address | null {
  const [, ipv6, nameOrIpv4, digits] = ADDRESS_PATTERN.exec(text) ?? [];
  const host = ipv6 ?? nameOrIpv4;
  const port = Number(digits);
  return host === undefined || port > MAX_PORT ? null : { host, port };
}

/**
 * Whether the host is the wildcard address (`0.0.0.0` or `::`, in any notation), which is fine to
 * listen on but useless as a destination.
 */
export function isUnspecified(host: string): boolean {
  return /^[0:.]+$/.test(host);
}

/** Returns the host at which this machine reaches a socket that is bound to `host`. */
export function loopbackIfWildcard(host: string): string {
  return !isUnspecified(host) ? host : host.includes(":") ? "::1" : "127.0.0.1";
}

/** Returns the wildcard address of `host`'s family. */
export function wildcardHostFor(host: string): string {
  return host.includes(":") ? "::" : "0.0.0.0";
}

/** Whether the host is a loopback address, which only this machine can reach. */
export function isLoopback(host: string): boolean {
  return host.toLowerCase() === "localhost" || host === "::1" || host.startsWith("127.");
}

/** Matches the ranges of RFC 1918, RFC 6598 (carrier-grade NAT and VPNs) and RFC 4193. */
const PRIVATE_HOST_PATTERNS = [
  /^10(?:\.\d+){3}$/,
  /^172\.(?:1[6-9]|2\d|3[01])(?:\.\d+){2}$/,
  /^192\.168(?:\.\d+){2}$/,
  /^100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7])(?:\.\d+){2}$/,
  /^f[cd][\da-f]{2}:/i,
];

/** Whether the host is an IP literal that only machines in its own network can reach. */
export function isPrivate(host: string): boolean {
  return PRIVATE_HOST_PATTERNS.some((pattern) => pattern.test(host));
}

/**
 * Unwraps an IPv4-mapped IPv6 address (`::ffff:192.0.2.1`), which is how a socket listening on `::`
 * reports IPv4 peers. Other hosts are returned unchanged.
 */
export function unmapHost(host: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(host);
  return mapped?.[1] ?? host;
}
