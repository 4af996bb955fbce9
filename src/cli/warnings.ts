/** Warnings shared by commands. */

import {
  type Address,
  formatAddress,
  isLoopback,
  isPrivate,
  isUnspecified,
  wildcardHostFor,
} from "../base/address.ts";
import type { Millis } from "../base/process.ts";
import type { Refusal, Refusals } from "../codec/refusals.ts";
import { type AddressSettings, advertisedAddress } from "../net/bind.ts";
import {
  externalHosts,
  isOwnHost,
  listInterfaces,
  type NetworkInterface,
  OWN_HOST_VARIABLE,
} from "../net/own_addresses.ts";
import { isIP, resolveHost } from "../net/resolve.ts";
import type { GroupMember } from "./members_file.ts";
import { nameList } from "./quote.ts";
import type { Terminal } from "./terminal/terminal.ts";

/**
 * Warns if this member's socket is bound to a loopback address that the other members can't reach.
 */
export function warnIfBoundToLoopback(
  boundHost: string,
  self: GroupMember,
  members: readonly GroupMember[],
  terminal: Terminal,
): void {
  const isRemote = ({ address }: GroupMember) =>
    address.host !== self.address.host && !isLoopback(address.host);
  if (!isLoopback(boundHost) || !members.some(isRemote)) return;
  const configuredHost = self.address.host;
  const problem = configuredHost === boundHost
    ? `no other machine can reach ${boundHost}`
    : `${configuredHost} is ${boundHost} here, which no other machine can reach`;
  terminal.warn(`${problem}: in the file, give ${self.name} an address that everyone can reach`);
}

/** Says so if a process has bound another address than the one that the user gave. */
export function explainBinding(
  { listen, listed, advertise }: AddressSettings,
  bound: Address,
  terminal: Terminal,
): void {
  const given = listen ?? listed ?? advertise;
  if (given === undefined || isUnspecified(given.host)) return;
  const listening = `listening on ${formatAddress(bound)}`;
  if (given.port !== 0 && given.port !== bound.port) {
    return terminal.notice(
      `${formatAddress(given)} must be forwarded to this process, which is ${listening}`,
    );
  }
  // Many distributions map the machine's own name to loopback.
  if (listen !== undefined && isLoopback(bound.host) && !isLoopback(listen.host)) {
    return terminal.warn(`${listen.host} is ${bound.host} here, which no other machine can reach`);
  }
  const isKnownAsOwn = isOwnHost(given.host) || given.host === Deno.env.get(OWN_HOST_VARIABLE);
  if (!isUnspecified(bound.host) || isKnownAsOwn) return;
  const line = isIP(given.host) === 0
    ? `So that others reach it as ${given.host}, this process is ${listening} (all addresses)`
    : `${given.host} isn't on an interface of this machine: assuming NAT, and ${listening} (all addresses)`;
  terminal.notice(line);
}

/** How long to wait for other members before hinting at wrong addresses. */
const HINT_AFTER_MS: Millis = 10_000;

/**
 * Prints a one-time hint if no other member has appeared and the members file lists only loopback
 * addresses. The file may have been copied to other machines unchanged.
 *
 * @param isAlone Returns whether no other member has appeared, or null if that isn't known yet.
 */
export function hintIfAlone(
  members: readonly GroupMember[],
  isAlone: () => boolean | null,
  terminal: Terminal,
  delayMs = HINT_AFTER_MS,
): Disposable {
  const areAllLocal = members.length > 1 &&
    members.every(({ address }) => isLoopback(address.host));
  const timer = areAllLocal
    ? setInterval(() => {
      const isStillAlone = isAlone();
      if (isStillAlone === null) return;
      // Check only once: a member that has appeared proves the addresses correct, even if it leaves
      // later.
      clearInterval(timer);
      if (!isStillAlone) return;
      terminal.notice(
        "No other member has appeared yet. The file has only addresses of this machine: if the " +
          "others run elsewhere, write the address of each machine",
      );
    }, delayMs)
    : undefined;
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/**
 * Warns if this process listens on a loopback address while its manager has a non-loopback address.
 */
export function warnIfUnreachable(host: string, manager: Address, terminal: Terminal): void {
  if (!isLoopback(host) || isLoopback(manager.host)) return;
  terminal.warn(
    `no other machine can reach ${host}: omit --listen, or give it an address that the others ` +
      "can reach",
  );
}

/**
 * Warns about members that registered a loopback address although others are on other machines.
 * Those members should have connected to the manager's external address.
 */
export async function warnAboutLoopbackMembers(
  members: readonly { readonly name: string; readonly udp: Address }[],
  manager: Address,
  terminal: Terminal,
): Promise<void> {
  const loopbackMembers = members.filter(({ udp }) => isLoopback(udp.host));
  if (loopbackMembers.length === 0) return;
  // The manager's host name may resolve to a loopback address on this machine.
  const managerHost = await resolveHost(manager.host).catch(() => manager.host);
  const isRemote = (host: string) => isIP(host) !== 0 && !isOwnHost(host);
  if (![managerHost, ...members.map(({ udp }) => udp.host)].some(isRemote)) return;
  const suggestedHost = isLoopback(managerHost) ? externalHosts()[0] ?? "ADDRESS" : managerHost;
  const { udp } = loopbackMembers[0]!;
  terminal.warn(
    `other machines can't reach ${udp.host}, where ${
      nameList(loopbackMembers.map(({ name }) => name))
    } ` +
      `registered: use --manager ${
        formatAddress({ host: suggestedHost, port: manager.port })
      } there${isPrivate(suggestedHost) ? ", or on a cloud VM the manager's public address" : ""}`,
  );
}

/**
 * Prints who can reach a server at this address, and how to make it reachable from other machines.
 * The notice goes to stderr, because scripts may parse stdout, and is omitted with `--json`.
 */
export function printReachability(
  listenAddress: Address,
  terminal: Terminal,
  settings: AddressSettings = {},
  interfaces: readonly NetworkInterface[] = listInterfaces(),
  ownHost = Deno.env.get(OWN_HOST_VARIABLE),
): void {
  explainBinding(settings, listenAddress, terminal);
  const { advertise } = settings;
  if (terminal.json) return;
  const { host, port } = listenAddress;
  const wildcardAddress = formatAddress({ host: wildcardHostFor(host), port });
  if (advertise !== undefined) {
    const condition = isLoopback(host) && !isLoopback(advertise.host)
      ? ` only through a proxy on this machine; without one, start it with --listen ${wildcardAddress}`
      : "";
    const address = formatAddress(advertisedAddress({ advertise }, listenAddress));
    terminal.notice(`Others reach it at ${address}${condition}`);
  } else if (isLoopback(host)) {
    terminal.notice(
      `Only this machine can reach it; for others, start it with --listen ${wildcardAddress}`,
    );
  } else if (isUnspecified(host) && !ownHost) {
    const addresses = externalAddresses({ host, port }, interfaces);
    if (addresses.length === 0) return;
    const cloudHint = externalHosts(0, interfaces).every(isPrivate)
      ? "; on a cloud VM, give everyone its public address"
      : "";
    terminal.notice(`Others on its network reach it at ${addresses.join(" or ")}${cloudHint}`);
  }
}

/** Returns the field that `--advertise` adds to a server's `listening` event. */
export function advertisedField(
  listenAddress: Address,
  advertise: Address | undefined,
): { readonly advertised?: string } {
  if (advertise === undefined) return {};
  return { advertised: formatAddress(advertisedAddress({ advertise }, listenAddress)) };
}

/**
 * Prints how to open this process's page from another machine, if the user is probably working
 * remotely: the page listens on all addresses, or the process was started through ssh.
 */
export function printViewerHint(
  { host, port }: Address,
  path: string,
  terminal: Terminal,
  sshConnection = Deno.env.get("SSH_CONNECTION"),
  interfaces: readonly NetworkInterface[] = listInterfaces(),
): void {
  if (isUnspecified(host)) {
    const urls = externalAddresses({ host, port }, interfaces)
      .map((address) => `http://${address}${path}`);
    if (urls.length > 0) terminal.notice(`On other machines of its network: ${urls.join(" or ")}`);
    return;
  }
  const [, , sshServer] = (sshConnection ?? "").split(" ");
  if (!isLoopback(host) || sshServer === undefined) return;
  const target = formatAddress({ host, port });
  terminal.notice(
    `To open it, run this on your own machine: ssh -N -L ${port}:${target} ${sshServer}`,
  );
}

/** Returns the external addresses of a server that listens on all addresses. */
function externalAddresses(
  { host, port }: Address,
  interfaces: readonly NetworkInterface[],
): readonly string[] {
  const hosts = [
    ...externalHosts(4, interfaces),
    ...(host.includes(":") ? externalHosts(6, interfaces) : []),
  ];
  return hosts.map((host) => formatAddress({ host, port }));
}

/** Returns a message, without a final period, that gives the number of malformed datagrams. */
export function describeMalformed(datagramCount: number): string {
  return datagramCount === 1
    ? "1 malformed datagram was dropped"
    : `${datagramCount} malformed datagrams were dropped`;
}

/** A description of each reason for rejecting traffic. */
export const REFUSAL_LABELS: Readonly<Record<Refusal, string>> = {
  open: "without the secret",
  sealed: "with a secret, although this group has none",
  foreign: "with another secret",
  changed: "modified in transit",
  repeated: "repeated",
  unmet: "from processes that may have exited",
  returned: "reflected",
  flood: "too many at once from unknown senders",
  silent: "connected and silent",
};

/** Summarizes rejected traffic, or returns null if there was none. */
export function describeRefusals(refusals: Refusals = {}): string | null {
  const parts = Object.entries(refusals).map(([reason, count]) =>
    `${count} ${REFUSAL_LABELS[reason as Refusal]}`
  );
  return parts.length === 0 ? null : `rejected: ${parts.join(", ")}`;
}

export function warnAboutMalformed(connectionCount: number, terminal: Terminal): void {
  if (connectionCount === 0) return;
  const subject = connectionCount === 1 ? "1 connection" : `${connectionCount} connections`;
  terminal.warn(`${subject} sent malformed data`);
}
