/**
 * Warms up the code that handles messages while a peer waits for its first run.
 *
 * V8 interprets a function at first, and compiles it only after many calls, so the first few hundred
 * messages of a process take several times as long as later ones. A private group within this
 * process takes that cost instead. It uses loopback sockets, because code that was compiled for a
 * substitute would be discarded on the first real datagram.
 */

import type { Millis } from "../../base/process.ts";
import { Authenticator, type GroupCipher } from "../../net/authenticator.ts";
import { DatagramSocket } from "../../net/datagram_socket.ts";
import type { UdpPreference } from "../../net/udp/udp_driver.ts";
import { pause } from "../../os/pause.ts";
import { GroupHost } from "./group_host.ts";

const GROUP_SIZE = 3;
const MESSAGES_PER_MEMBER = 200;
const PAYLOAD_BYTES = 100;

/** On a busy machine, a longer warm-up would slow the start of other processes. */
const MAX_DURATION_MS: Millis = 400;

const FAILURE_TIMEOUT_MS: Millis = 60_000;
const LOOPBACK = { host: "127.0.0.1", port: 0 };

/** The settings of the peer's own socket, so that the warm-up runs the same code. */
export interface WarmUpOptions {
  /** Null in an open group. */
  readonly cipher: GroupCipher | null;
  readonly udpPreference: UdpPreference;
  /** @default {400} */
  readonly maxDurationMs?: Millis;
}

/**
 * Runs the warm-up until it is done or `signal` is aborted. Returns the number of messages that its
 * first member delivered.
 */
export async function warmUp(options: WarmUpOptions, signal: AbortSignal): Promise<number> {
  const { cipher, udpPreference, maxDurationMs = MAX_DURATION_MS } = options;
  const sockets: DatagramSocket[] = [];
  const hosts: GroupHost[] = [];
  try {
    for (let self = 0; self < GROUP_SIZE; self++) {
      const handler = {
        receive: (bytes: Uint8Array) => hosts[self]?.receive(bytes),
        endTurn: () => hosts[self]?.endTurn(),
      };
      const socket = await DatagramSocket
        .open(LOOPBACK, handler, new Authenticator(cipher), udpPreference)
        .catch(() => null);
      // Without IPv4 loopback or free descriptors, the first run merely starts cold.
      if (socket === null) return 0;
      sockets.push(socket);
    }
    hosts.push(...sockets.map((_, self) => startMember(self, sockets)));
    const completion = new AbortController();
    void Promise.all(hosts.map((host) => host.completed)).then(() => completion.abort());
    await pause(maxDurationMs, AbortSignal.any([signal, completion.signal]));
    return hosts[0]!.group.deliveredCount;
  } finally {
    for (const host of hosts) host.close();
    await Promise.all(sockets.map((socket) => socket.close()));
  }
}

function startMember(self: number, sockets: readonly DatagramSocket[]): GroupHost {
  return new GroupHost({
    run: 1,
    self,
    members: sockets.map(({ address }, id) => ({ id, incarnation: 0, name: `${id}`, ...address })),
    links: null,
    failureTimeoutMs: FAILURE_TIMEOUT_MS,
    order: "lamport",
    seed: 1,
    log: true,
    messages: MESSAGES_PER_MEMBER,
    payloadBytes: PAYLOAD_BYTES,
    intervalMinMs: 0,
    intervalMaxMs: 0,
    outstanding: 1,
  }, sockets[self]!);
}
