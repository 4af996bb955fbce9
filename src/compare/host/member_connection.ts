/**
 * Opens control connections to the processes of a group, and chooses the addresses for their runs.
 *
 * A process behind NAT has two hosts: the one that it registered, and the public one that the
 * manager sees. Either may lead to another process, because private networks reuse addresses and
 * machines share a router. So the process must first answer a probe with the ID that it registered.
 */

import { DEFAULT_PEER_PORT, isLoopback, isPrivate } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { probeAddress, type ProbeOptions } from "../../manager/host/address_probe.ts";
import type { Responder } from "../../manager/protocol/address_conflict.ts";
import type { Member } from "../../manager/wire/manager_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { describeAddress, ipNote, privateNameHint } from "../../net/named_hosts.ts";
import { connectTcp, connectToAny } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { isUnreachable } from "../../net/tcp_errors.ts";

/** The wait for a host that may well drop all packets. A probe takes up to four round trips. */
const SHORT_WAIT_MS: Millis = 1500;
const TIMEOUT_MS: Millis = 5000;

const ADDRESS_FIELDS = ["udp", "control"] as const;

/** What all connections of a comparison share. */
export interface ConnectContext {
  readonly signal: AbortSignal;
  readonly authenticator: Authenticator | undefined;
}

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
  context: ConnectContext,
): Promise<MemberConnection> {
  const { publicHost, control } = member;
  if (publicHost === undefined) return await connect(member, context);
  let isAnotherAtRegisteredHost = false;
  const tryHost = async (host: string, signal: AbortSignal) => {
    const responder = await probe(host, member, { ...context, signal, timeoutMs: TIMEOUT_MS });
    if (responder === "self") return { host, close() {} };
    isAnotherAtRegisteredHost ||= responder === "other" && host === control.host;
    throw new Error(`${member.name} doesn't answer at ${host}`);
  };
  const hosts = [control.host, publicHost];
  const answer = await connectToAny(hosts, tryHost, context.signal, SHORT_WAIT_MS)
    .catch(() => null);
  if (answer === null) {
    // A paused process answers no probe, but its kernel accepts connections.
    const options = { ...context, timeoutMs: SHORT_WAIT_MS };
    const connection = isAnotherAtRegisteredHost
      ? null
      : await connectTcp("process", control, options).catch(() => null);
    return { member, connection, failure: connection === null ? describeFailure(member) : null };
  }
  const fields = answer.host === publicHost ? ADDRESS_FIELDS : [];
  return await connect(withPublicHost(member, fields), context);
}

/** Connects to a restarted member. Behind the same NAT, it is reached like its predecessor. */
export function reconnectToMember(
  member: Member,
  { member: predecessor, connection }: MemberConnection,
  context: ConnectContext,
): Promise<MemberConnection> {
  const { publicHost } = member;
  if (connection === null || publicHost !== predecessor.publicHost) {
    return connectToMember(member, context);
  }
  const fields = ADDRESS_FIELDS.filter((field) => predecessor[field].host === publicHost);
  return connect(withPublicHost(member, fields), context);
}

/**
 * Gives the members their public hosts for UDP if the group spans several networks. That this
 * server reaches a private address doesn't mean that the members in other networks do.
 */
export async function chooseUdpHosts(
  connections: readonly MemberConnection[],
  context: ConnectContext,
): Promise<readonly MemberConnection[]> {
  const members = connections.flatMap(({ member, connection }) => connection ? [member] : []);
  const isOnOneMachine = members.every(({ udp }) => isLoopback(udp.host));
  const spansNetworks = members.some(({ udp, publicHost }) =>
    udp.host === publicHost || (publicHost !== undefined && isLoopback(udp.host) && !isOnOneMachine)
  );
  const needsPublicHost = async (member: Member) => {
    const { udp, publicHost } = member;
    if (publicHost === undefined || !isInternal(udp.host)) return false;
    const neighbors = members.filter((other) => other.publicHost === publicHost);
    if (neighbors.some((other) => other !== member && other.udp.port === udp.port)) return false;
    if (spansNetworks) return true;
    // A network may route between its private and public addresses, so this case needs evidence.
    return members.some((other) => !neighbors.includes(other) && !isInternal(other.udp.host)) &&
      await probe(publicHost, member, { ...context, timeoutMs: SHORT_WAIT_MS }) ===
        "self";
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

function probe(host: string, member: Member, options: ProbeOptions): Promise<Responder> {
  return probeAddress({ host, port: member.control.port }, member.probeId!, options);
}

function describeFailure({ udp, control, publicHost }: Member): string {
  const portRemedy = udp.port === DEFAULT_PEER_PORT
    ? ""
    : `. If it should have port ${DEFAULT_PEER_PORT}, stop the process that has taken that port, ` +
      "and restart the peer";
  const hint = privateNameHint(control.host) || privateNameHint(publicHost!);
  return `it answers neither at ${describeAddress(control)} nor at its public address ` +
    `${publicHost}${ipNote(publicHost!)}${hint}. ` +
    `If it is still running, open TCP port ${control.port} and UDP port ` +
    `${udp.port} in its firewall or security group, or forward them on its router${portRemedy}`;
}

async function connect(member: Member, context: ConnectContext): Promise<MemberConnection> {
  try {
    const connection = await connectTcp(`process ${member.name}`, member.control, context);
    return { member, connection, failure: null };
  } catch (error) {
    const { message, cause } = error as Error;
    const mayBeMisaddressed = cause instanceof Error && isUnreachable(cause);
    const remedy = mayBeMisaddressed && privateNameHint(member.control.host) === ""
      ? `. To correct the address, restart that peer with --advertise PUBLIC_ADDRESS:${member.udp.port}`
      : "";
    return { member, connection: null, failure: message + remedy };
  }
}
