/** Human-readable TCP errors. */

import {
  type Address,
  formatAddress,
  isLoopback,
  isPrivate,
  isUnspecified,
  type ListenAddress,
  wildcardHostFor,
} from "../base/address.ts";
import { portHolderHint } from "../os/resource_holder.ts";
import { commandLine } from "../os/shell_quote.ts";
import { RejectedError } from "./authenticator.ts";
import { describeAddress, privateNameHint } from "./named_hosts.ts";
import { isBound } from "./overlapping_bind.ts";
import { isOwnHost, OWN_HOST_VARIABLE } from "./own_addresses.ts";

/** A failure to listen on an address. The original error is the cause. */
export class ListenError extends Error {
  readonly port: number;

  constructor(cause: unknown, address: ListenAddress) {
    super(describeListenError(cause, address), { cause });
    this.port = address.port;
  }
}

/** Another kind of server has the port. The message describes it, as in "an HTTP server". */
export class WrongServerError extends RejectedError {}

/** A server has accepted the connection, but hasn't completed the handshake. */
export class NoHandshakeError extends Error {}

/** The server has sent nothing, as a paused one does. */
export class HandshakeTimeoutError extends NoHandshakeError {}

/**
 * Returns how to end the process that holds the port, if the error or one of its causes is about a
 * port in use; otherwise "". The search takes too long to be part of every failed bind.
 */
export async function portInUseHint(error: unknown): Promise<string> {
  if (!(error instanceof Error)) return "";
  return error instanceof ListenError && error.cause instanceof Deno.errors.AddrInUse
    ? await portHolderHint(error.port)
    : await portInUseHint(error.cause);
}

function describeListenError(error: unknown, address: ListenAddress): string {
  const { host, port } = address;
  if (error instanceof Deno.errors.AddrInUse) return `Port ${port} on ${host} is already in use`;
  if (error instanceof Deno.errors.AddrNotAvailable) {
    return `${host} is not an address of this machine${natHint(address)}`;
  }
  if (error instanceof Deno.errors.PermissionDenied) {
    return `No permission to listen on ${formatAddress(address)}`;
  }
  return `Can't listen on ${formatAddress(address)} (${shortReason(error)})`;
}

/** Returns what to do about an address that is on no interface, starting with a colon; or "". */
function natHint({ host, port, option }: ListenAddress): string {
  if (isLoopback(host) || isUnspecified(host)) return "";
  const wildcard = formatAddress({ host: wildcardHostFor(host), port });
  const advertise = commandLine(["--advertise", formatAddress({ host, port })]);
  return `: is its network or VPN up? On a cloud VM behind NAT, write ` +
    commandLine([option ?? "--listen", wildcard]) +
    (option === undefined ? `, and without a machines file also ${advertise}` : "");
}

/** Returns a sentence to append if an unknown program has this TCP port, or "". */
export function airPlayHint(port: number): string {
  if (port !== 5000 && port !== 7000) return "";
  return `. On a Mac, AirPlay may hold port ${port}: choose another port, or turn off AirPlay ` +
    "Receiver in System Settings";
}

/**
 * Wraps a failure to connect to `peerKind`, such as "manager", and adds a hint. The original error
 * is the cause.
 *
 * @param peerIsServer Whether users start the peer with `--listen`.
 * @param ips The IP addresses that were tried.
 */
export function connectError(
  error: unknown,
  peerKind: string,
  address: Address,
  peerIsServer = false,
  ips: readonly string[] = [],
): Error {
  const peer = `${peerKind} at ${describeAddress(address, ips)}`;
  if (error instanceof WrongServerError) {
    const hint = /HTTP|RTSP/.test(error.message) ? airPlayHint(address.port) : "";
    return new Error(`No ${peer}, but ${error.message}${hint}`, { cause: error });
  }
  if (error instanceof NoHandshakeError) {
    const message = `The ${peer} didn't answer (${error.message})${airPlayHint(address.port)}`;
    return new Error(message, { cause: error });
  }
  if (error instanceof RejectedError) {
    return new Error(`The ${peer} rejected the connection: ${error.message}`, { cause: error });
  }
  const nameHint = firewallHint(error, address, ips);
  const hint = nameHint !== "" && isUnreachable(error)
    ? `: is TCP port ${address.port} open there?`
    : connectHint(error, address, peerIsServer) + hairpinHint(error, address);
  return new Error(`No ${peer} (${shortReason(error)}${hint})${nameHint}`, { cause: error });
}

/** Returns the {@linkcode privateNameHint} if a firewall may have caused the error; or "". */
export function firewallHint(error: unknown, { host }: Address, ips?: readonly string[]): string {
  const mayBeBlocked = error instanceof Deno.errors.ConnectionRefused || isUnreachable(error ?? {});
  return mayBeBlocked ? privateNameHint(host, ips) : "";
}

/** Returns a hint that starts with a colon, or "". */
function connectHint(error: unknown, { host, port }: Address, peerIsServer: boolean): string {
  if (error instanceof Deno.errors.ConnectionRefused) {
    if (isLoopback(host)) return ": is it running on this machine?";
    if (!peerIsServer) return "";
    const wildcardAddress = formatAddress({ host: wildcardHostFor(host), port });
    return `: is it running, and open to other machines with --listen ${wildcardAddress}?`;
  }
  if (!isUnreachable(error)) return "";
  const remedy = peerIsServer
    ? ". If the address is wrong, start this again with the right one"
    : "";
  const addressHint = isPrivate(host)
    ? "From another network or region, use the public address instead of this private one"
    : "A VM may get a new public address when it restarts";
  return `: is the address right, and TCP port ${port} open there? ${addressHint}${remedy}`;
}

/** Returns a hint if the server may be on this machine, behind a NAT that doesn't loop back; or "". */
function hairpinHint(error: unknown, { host, port }: Address): string {
  if (!isUnreachable(error) || isOwnHost(host)) return "";
  const hasLocalServer = isBound(host.includes(":") ? "::1" : "127.0.0.1", port);
  return hasLocalServer ? `. If ${host} is this machine, set ${OWN_HOST_VARIABLE}=${host}` : "";
}

/** Whether the host itself didn't respond, although a router or a firewall may have. */
export function isUnreachable(error: unknown): boolean {
  const { name, code } = error as Error & { readonly code?: string };
  return name === "TimeoutError" ||
    ["ETIMEDOUT", "EHOSTUNREACH", "ENETUNREACH"].includes(code ?? "");
}

/**
 * Returns an error's message without the operating system's error number, in lower case to fit into
 * a sentence.
 */
export function shortReason(error: unknown): string {
  if (error instanceof Deno.errors.ConnectionRefused) return "connection refused";
  const message = error instanceof Error ? error.message : String(error);
  const reason = (message.split("\n")[0] ?? "").replace(/\.? \(os error \d+\)$/, "");
  return reason.charAt(0).toLowerCase() + reason.slice(1);
}
