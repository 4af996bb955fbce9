/**
 * Opens control connections to the processes of a group, and chooses the addresses for their runs.
 *
 * A process behind NAT has two hosts: the one that it registered, and the public one that the
 * manager sees. Either may lead to another process, because private networks reuse addresses and
 * machines share a router. So the process must first answer a probe with the ID that it registered.
 */

import { formatAddress, isLoopback, isPrivate } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { probeAddress } from "../../manager/host/address_probe.ts";
import type { Member } from "../../manager/wire/manager_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { connectTcp, connectToAny } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { isUnreachable } from "../../net/tcp_errors.ts";

/** How long only the registered host is tried. A probe takes up to four round trips. */
const FALLBACK_DELAY_MS: Millis = 1500;
const PROBE_TIMEOUT_MS: Millis = 5000;

const ADDRESS_FIELDS = ["udp", "control"] as const;

/** A member, and either a connection to it or the connection error. */
export interface MemberConnection {
  /** Its addresses are those that the run uses. */
  readonly member: Member;
  readonly connection: TcpConnection | null;
  readonly failure: string | null;
}

/** Connects to the registered host, or to the public one if the member answers only there. */
export async function connectToMember(
  member: Member,
  signal: AbortSignal,
  authenticator?: Authenticator,
): Promise<MemberConnection> {
  const { publicHost, control } = member;
  if (publicHost === undefined) return await connect(member, signal, authenticator);
  const probe = async (host: string, signal: AbortSignal) => {
    if (await answersAt(host, member, signal, authenticator)) return { host, close() {} };
    throw new Error(`${member.name} doesn't answer at ${host}`);
  };
  const answer = await connectToAny([control.host, publicHost], probe, signal, FALLBACK_DELAY_MS)
    .catch(() => null);
  if (answer === null) return { member, connection: null, failure: describeFailure(member) };
  const fields = answer.host === publicHost ? ADDRESS_FIELDS : [];
  return await connect(withPublicHost(member, fields), signal, authenticator);
}

/** Connects to a restarted member. Behind the same NAT, it is reached like its predecessor. */
export function reconnectToMember(
  member: Member,
  { member: predecessor, connection }: MemberConnection,
  signal: AbortSignal,
  authenticator?: Authenticator,
): Promise<MemberConnection> {
  const { publicHost } = member;
  if (connection === null || publicHost !== predecessor.publicHost) {
    return connectToMember(member, signal, authenticator);
  }
  const fields = ADDRESS_FIELDS.filter((field) => predecessor[field].host === publicHost);
  return connect(withPublicHost(member, fields), signal, authenticator);
}

/**
 * Gives the members their public hosts for UDP if the group spans several networks. That this
 * server reaches a private address doesn't mean that the members in other networks do.
 */
export async function chooseUdpHosts(
  connections: readonly MemberConnection[],
  signal: AbortSignal,
  authenticator?: Authenticator,
): Promise<readonly MemberConnection[]> {
  const members = connections.flatMap(({ member, connection }) => connection ? [member] : []);
  const hosts = members.map(({ udp }) => udp.host);
  const spansNetworks = members.some(({ udp, publicHost }) => udp.host === publicHost) ||
    hosts.some(isLoopback) && !hosts.every(isLoopback);
  const needsPublicHost = async (member: Member) => {
    const { udp, publicHost } = member;
    if (publicHost === undefined || !isInternal(udp.host)) return false;
    const neighbors = members.filter((other) => other.publicHost === publicHost);
    if (neighbors.some((other) => other !== member && other.udp.port === udp.port)) return false;
    if (spansNetworks) return true;
    // A network may route between its private and public addresses, so this case needs evidence.
    return members.some((other) => !neighbors.includes(other) && !isInternal(other.udp.host)) &&
      await answersAt(publicHost, member, signal, authenticator);
  };
  return await Promise.all(connections.map(async (current) => {
    if (current.connection === null || !await needsPublicHost(current.member)) return current;
    return { ...current, member: withPublicHost(current.member, ["udp"]) };
  }));
}

/** Whether a host is unreachable from other networks. */
export function isInternal(host: string): boolean {
  return isPrivate(host) || isLoopback(host);
}

function withPublicHost(member: Member, fields: readonly ("udp" | "control")[]): Member {
  const result = { ...member };
  for (const field of fields) result[field] = { ...member[field], host: member.publicHost! };
  return result;
}

async function answersAt(
  host: string,
  { control: { port }, probeId }: Member,
  signal: AbortSignal,
  authenticator?: Authenticator,
): Promise<boolean> {
  const options = { signal, authenticator, timeoutMs: PROBE_TIMEOUT_MS };
  return await probeAddress({ host, port }, probeId!, options) === "self";
}

function describeFailure({ udp, control, publicHost }: Member): string {
  return `it answers neither at ${formatAddress(control)} nor at its public address ` +
    `${publicHost}. If it is still running, open TCP port ${control.port} and UDP port ` +
    `${udp.port} in its firewall or security group, or forward them on its router`;
}

async function connect(
  member: Member,
  signal: AbortSignal,
  authenticator?: Authenticator,
): Promise<MemberConnection> {
  try {
    const connection = await connectTcp(`process ${member.name}`, member.control, {
      signal,
      authenticator,
    });
    return { member, connection, failure: null };
  } catch (error) {
    const { message, cause } = error as Error;
    const mayBeMisaddressed = cause instanceof Error && isUnreachable(cause);
    const remedy = mayBeMisaddressed
      ? `. To correct the address, restart that peer with --advertise PUBLIC_ADDRESS:${member.udp.port}`
      : "";
    return { member, connection: null, failure: message + remedy };
  }
}
