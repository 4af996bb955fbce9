/**
 * How a follower serves a client: it relays the requests to the leader, and the replies back.
 * Clients therefore needn't know which coordinator is the leader, or that there are several. A
 * delivery connection that a participant opens is relayed unchanged.
 */

import { type Address, formatAddress } from "../../../base/address.ts";
import { frameBody, splitFrames } from "../../../codec/framing.ts";
import { encodeValue } from "../../../codec/msgpack.ts";
import type { Authenticator } from "../../../net/authenticator.ts";
import { connectTcp } from "../../../net/tcp_client.ts";
import type { TcpConnection } from "../../../net/tcp_connection.ts";
import { NO_LEADER_TEXTS } from "../../../persistent/wire/no_leader.ts";
import { MsendReader } from "../../../persistent/wire/request_frames.ts";
import { parseRequest, peekReceive } from "../request_connections.ts";

const CONNECT_TIMEOUT_MS = 2000;

export interface RelayOptions {
  readonly authenticator: Authenticator | undefined;
  readonly signal: AbortSignal;
  /** Holds the local `HOST:PORT` of the connection to the leader while it is open. */
  readonly localAddresses: Set<string>;
}

/**
 * Relays until either side closes or the signal aborts. A client that has half-closed its
 * connection still gets its replies.
 *
 * @param first The frames that the client has sent so far.
 * @throws {Error} with a one-line message if the leader can't be reached. Nothing has been relayed
 * then.
 */
export async function relay(
  client: TcpConnection,
  first: Uint8Array,
  address: Address,
  { authenticator, signal, localAddresses }: RelayOptions,
): Promise<void> {
  using leader = await connectTcp(NO_LEADER_TEXTS.leaderRole, address, {
    authenticator,
    signal,
    timeoutMs: CONNECT_TIMEOUT_MS,
  });
  const localAddress = formatAddress(leader.local);
  localAddresses.add(localAddress);
  const stop = () => {
    localAddresses.delete(localAddress);
    leader.close();
  };
  signal.addEventListener("abort", stop);
  if (signal.aborted) stop();
  if (peekReceive(client, first) === null) await relayRequests(client, first, leader, stop);
  else await relayDeliveries(client, first, leader);
  signal.removeEventListener("abort", stop);
  stop();
}

/** Copies frames in both directions until either side closes. */
async function relayDeliveries(
  client: TcpConnection,
  first: Uint8Array,
  leader: TcpConnection,
): Promise<void> {
  const copy = async (from: TcpConnection, to: TcpConnection) => {
    for (;;) {
      const frames = await from.receiveFrames();
      if (frames === undefined || !await to.sendFrame(frames)) return await to.finish();
    }
  };
  void leader.sendFrame(first);
  await Promise.all([copy(client, leader), copy(leader, client)]);
}

/** @param stop Closes the connection to the leader. */
async function relayRequests(
  client: TcpConnection,
  first: Uint8Array,
  leader: TcpConnection,
  stop: () => void,
): Promise<void> {
  let unanswered = 0;
  let isSending = true;
  const forwardRequests = async () => {
    const msend = new MsendReader();
    for (
      let frames: Uint8Array | undefined = first;
      frames;
      frames = await client.receiveFrames()
    ) {
      let sent = Promise.resolve(true);
      for (const body of splitFrames(frames)) {
        const isPlainMsend = msend.read(body, 0, body.length) !== null;
        const forwarded = isPlainMsend ? body : withObservedHost(body, client);
        if (forwarded === null) break;
        unanswered++;
        sent = leader.sendFrame(frameBody(forwarded));
      }
      if (!await sent) return;
    }
    isSending = false;
    if (unanswered === 0 || !client.isClosedByPeer) stop();
  };
  const sending = forwardRequests();
  while (isSending || unanswered > 0) {
    const frames = await leader.receiveFrames();
    if (frames === undefined || !await client.sendFrame(frames)) break;
    unanswered -= splitFrames(frames).length;
  }
  stop();
  await client.finish();
  await sending;
}

/**
 * Fills in the client's host, which the leader can't observe. Returns null if the request isn't
 * valid msgpack, which closes the client's connection.
 */
function withObservedHost(body: Uint8Array, client: TcpConnection): Uint8Array | null {
  const message = client.decode(body);
  if (message === undefined) return null;
  const request = parseRequest(message, client.remote.host);
  return "address" in request ? encodeValue(request) : body;
}
