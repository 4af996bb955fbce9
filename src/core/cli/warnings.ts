/**
 * Warnings shared by commands.
 *
 * @module
 */

import type { Door, Refusal, Refusals } from "../host/door.ts";
import { isOwnHost, outwardHosts } from "../host/own_addresses.ts";
import { isIP, resolveHost } from "../host/resolve.ts";
import {
  type Address,
  advertisedAddress,
  anyHostLike,
  formatAddress,
  isLoopback,
  isUnspecified,
} from "../protocol/address.ts";
import type { Millis } from "../protocol/process.ts";
import type { GroupMember } from "./members_file.ts";
import { nameList } from "./quote.ts";
import type { Terminal } from "./terminal/terminal.ts";

/** Warns that other machines can't reach this member, whose socket is at `host`: for example
 * because its name resolves to 127.0.1.1 in `/etc/hosts`. */
export function warnIfHidden(
  host: string,
  self: GroupMember,
  members: readonly GroupMember[],
  terminal: Terminal,
): void {
  const isElsewhere = ({ address }: GroupMember) =>
    address.host !== self.address.host && !isLoopback(address.host);
  if (!isLoopback(host) || !members.some(isElsewhere)) return;
  const own = self.address.host;
  const what = own === host
    ? `no other machine can reach ${host}`
    : `${own} is ${host} here, which no other machine can reach`;
  terminal.warn(`${what}: in the file, give ${self.name} an address that everyone can reach`);
}

/** How long others get to start before the user is told that they may be elsewhere. */
const ALONE_MS: Millis = 10_000;

/** If nobody else has appeared after a while, says once that all addresses in the file are of
 * this machine: the file may have been copied to others.
 *
 * @param isAlone Null if that can't be told yet. */
export function hintIfAlone(
  members: readonly GroupMember[],
  isAlone: () => boolean | null,
  terminal: Terminal,
  afterMs = ALONE_MS,
): Disposable {
  const isHere = members.length > 1 && members.every(({ address }) => isLoopback(address.host));
  const timer = isHere
    ? setInterval(() => {
      const isStillAlone = isAlone();
      if (isStillAlone === null) return;
      // Those who come and leave later prove that the addresses are right.
      clearInterval(timer);
      if (!isStillAlone) return;
      terminal.notice(
        "Nobody else has appeared yet. The file has only addresses of this machine: if the others " +
          "run elsewhere, write the address of each machine",
      );
    }, afterMs)
    : undefined;
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** Warns that other machines can't reach this process at `host`, although its manager isn't on this
 * machine's loopback address. */
export function warnIfUnreachable(host: string, manager: Address, terminal: Terminal): void {
  if (!isLoopback(host) || isLoopback(manager.host)) return;
  terminal.warn(
    `no other machine can reach ${host}: leave out --listen, or give it an address that the ` +
      "others can reach",
  );
}

/** Warns about members that registered a loopback address although others are on other machines:
 * they should have used another address of the manager. */
export async function warnIfApart(
  members: readonly { readonly name: string; readonly udp: Address }[],
  manager: Address,
  terminal: Terminal,
): Promise<void> {
  const hidden = members.filter(({ udp }) => isLoopback(udp.host));
  if (hidden.length === 0) return;
  // This machine may know itself by a name that leads to loopback only here.
  const at = await resolveHost(manager.host).catch(() => manager.host);
  const isElsewhere = (host: string) => isIP(host) !== 0 && !isOwnHost(host);
  if (![at, ...members.map(({ udp }) => udp.host)].some(isElsewhere)) return;
  const host = isLoopback(at) ? outwardHosts()[0] ?? "ADDRESS" : at;
  const { udp } = hidden[0]!;
  terminal.warn(
    `other machines can't reach ${udp.host}, where ${nameList(hidden.map(({ name }) => name))} ` +
      `registered: use --manager ${formatAddress({ host, port: manager.port })} there`,
  );
}

/** Warns that anybody who can reach this address can take part, unless the group is closed. */
export function warnIfExposed(host: string, door: Door, terminal: Terminal): void {
  if (door.seal !== null || isLoopback(host)) return;
  terminal.warn(
    `anybody who can reach ${host} can take part and read along: close the group with --secret-file`,
  );
}

/** Says who can reach a server at this address, and how others can. Goes to stderr, since
 * scripts may read the lines on stdout; programs that use `--json` don't need it. */
export function tellReach(listening: Address, terminal: Terminal, advertise?: Address): void {
  if (terminal.json) return;
  const { host, port } = listening;
  const listen = formatAddress({ host: anyHostLike(host), port });
  if (advertise !== undefined) {
    const condition = isLoopback(host) && !isLoopback(advertise.host)
      ? ` only through a proxy on this machine; without one, start it with --listen ${listen}`
      : "";
    const address = formatAddress(advertisedAddress(listening, advertise));
    terminal.notice(`Others reach it at ${address}${condition}`);
  } else if (isLoopback(host)) {
    terminal.notice(`Only this machine can reach it; for others, start it with --listen ${listen}`);
  } else if (isUnspecified(host)) {
    const addresses = addressesOf({ host, port });
    if (addresses.length === 0) return;
    terminal.notice(`Others on its network reach it at ${addresses.join(" or ")}`);
  }
}

/** The field that a server's `listening` event has with `--advertise`. */
export function advertisedField(
  listening: Address,
  advertise: Address | undefined,
): { readonly advertised?: string } {
  if (advertise === undefined) return {};
  return { advertised: formatAddress(advertisedAddress(listening, advertise)) };
}

/** Says how to open a page of this process in a browser on another machine, if the viewer is
 * likely to be there: because the page is open to others, or this process was started through ssh. */
export function tellViewers(
  { host, port }: Address,
  path: string,
  terminal: Terminal,
  ssh = Deno.env.get("SSH_CONNECTION"),
): void {
  if (isUnspecified(host)) {
    const urls = addressesOf({ host, port }).map((address) => `http://${address}${path}`);
    if (urls.length > 0) terminal.notice(`On other machines of its network: ${urls.join(" or ")}`);
    return;
  }
  const [, , server] = (ssh ?? "").split(" ");
  if (!isLoopback(host) || server === undefined) return;
  const target = formatAddress({ host, port });
  terminal.notice(
    `To open it on your own machine, run there: ssh -N -L ${port}:${target} ${server}`,
  );
}

/** Where others reach a server that listens on all addresses. */
function addressesOf({ host, port }: Address): readonly string[] {
  const hosts = [...outwardHosts(4), ...(host.includes(":") ? outwardHosts(6) : [])];
  return hosts.map((host) => formatAddress({ host, port }));
}

/** Describes dropped datagrams: a sentence without a full stop. */
export function nonsense(datagrams: number): string {
  return datagrams === 1
    ? "1 malformed datagram was dropped"
    : `${datagrams} malformed datagrams were dropped`;
}

/** What people call those that are turned away, by reason. */
export const TURNED_AWAY: Readonly<Record<Refusal, string>> = {
  open: "without the secret",
  sealed: "with a secret, which this group hasn't",
  foreign: "with another secret",
  changed: "changed on the way",
  repeated: "repeated",
  unmet: "of processes that may have ended",
  returned: "sent back",
  flood: "too many at once from strangers",
  silent: "connected and silent",
};

/** Describes what wasn't let in; null if there was nothing. */
export function describeRefusals(refusals: Refusals = {}): string | null {
  const parts = Object.entries(refusals).map(([why, count]) =>
    `${count} ${TURNED_AWAY[why as Refusal]}`
  );
  return parts.length === 0 ? null : `turned away: ${parts.join(", ")}`;
}

/** Warns about connections on which data arrived that made no sense, if there were any. */
export function warnOfMalformed(connections: number, terminal: Terminal): void {
  if (connections === 0) return;
  const count = connections === 1 ? "1 connection" : `${connections} connections`;
  terminal.warn(`${count} sent malformed data`);
}
