/**
 * How a coordinator that doesn't lead serves a client: it passes the requests on to the leader, and the
 * answers back. So clients needn't know who leads, nor that there are several. A delivery connection
 * that a participant opens is passed on as it is.
 *
 * @module
 */

import type { Door } from "../../../core/host/door.ts";
import { connectTcp } from "../../../core/host/tcp_client.ts";
import type { TcpConnection } from "../../../core/host/tcp_connection.ts";
import { type Address, formatAddress } from "../../../core/protocol/address.ts";
import { bodiesOf, frameOf } from "../../../core/wire/framing.ts";
import { encodeValue } from "../../../core/wire/msgpack.ts";
import { MsendReader } from "../../wire/request_frames.ts";
import { leadingReceive, typed } from "../coordinator_clients.ts";
import { NO_LEADER_TEXTS } from "../../wire/no_leader.ts";

/** How long the leader has to accept a connection. */
const CONNECT_MS = 2000;

/** How to relay. */
export interface RelayOptions {
  readonly door: Door | undefined;
  readonly signal: AbortSignal;
  /** Has this end of the connection to the leader, as `HOST:PORT`, while that is open. */
  readonly ends: Set<string>;
}

/**
 * Relays until either side ends, or the signal aborts. A client that has only closed its sending
 * direction still gets its answers.
 *
 * @param first What the client has sent so far.
 * @throws {Error} in one line, if the leader can't be reached. Nothing has been passed on then.
 */
export async function relay(
  client: TcpConnection,
  first: Uint8Array,
  address: Address,
  { door, signal, ends }: RelayOptions,
): Promise<void> {
  using leader = await connectTcp(NO_LEADER_TEXTS.leaderRole, address, {
    door, signal, timeoutMs: CONNECT_MS,
  });
  const end = formatAddress(leader.local);
  ends.add(end);
  const stop = () => {
    ends.delete(end);
    leader.close();
  };
  signal.addEventListener("abort", stop);
  if (signal.aborted) stop();
  if (leadingReceive(client, first) === null) await relayRequests(client, first, leader, stop);
  else await relayDeliveries(client, first, leader);
  signal.removeEventListener("abort", stop);
  stop();
}

/** Copies frames in both directions until either side ends. */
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
  let isAsking = true;
  const passRequests = async () => {
    const msend = new MsendReader();
    for (
      let frames: Uint8Array | undefined = first;
      frames;
      frames = await client.receiveFrames()
    ) {
      let sent = Promise.resolve(true);
      for (const body of bodiesOf(frames)) {
        const isUsual = msend.read(body, 0, body.length) !== null;
        const passed = isUsual ? body : withObservedHost(body, client);
        if (passed === null) break;
        unanswered++;
        sent = leader.sendFrame(frameOf(passed));
      }
      if (!await sent) return;
    }
    isAsking = false;
    if (unanswered === 0 || !client.isClosedThere) stop();
  };
  const asking = passRequests();
  while (isAsking || unanswered > 0) {
    const frames = await leader.receiveFrames();
    if (frames === undefined || !await client.sendFrame(frames)) break;
    unanswered -= bodiesOf(frames).length;
  }
  stop();
  await client.finish();
  await asking;
}

/** A request as the leader must get it, which doesn't see where it came from. Null if it isn't even
 * msgpack: that ends the client's connection. */
function withObservedHost(body: Uint8Array, client: TcpConnection): Uint8Array | null {
  const message = client.decode(body);
  if (message === undefined) return null;
  const request = typed(message, client.remote.host);
  return "address" in request ? encodeValue(request) : body;
}
