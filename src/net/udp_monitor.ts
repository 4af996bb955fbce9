/** Runs a {@linkcode SilenceDetector} for each peer that a protocol is waiting for. */

import { type Address, formatAddress, isLoopback, isUnspecified } from "../base/address.ts";
import type { Millis } from "../base/process.ts";
import { SILENCE_TICK_MS, type SilenceCause, SilenceDetector } from "../base/silence_detector.ts";
import type { DatagramSocket } from "./datagram_socket.ts";
import type { LinkSpec } from "./emulation/link_spec.ts";
import { isOwnHost } from "./own_addresses.ts";
import { checkPort } from "./port_check.ts";
import { resolveAll } from "./resolve.ts";

const CHECK_TIMEOUT_MS: Millis = 1000;
const MAX_CHECKS_PER_TICK = 2;

/** An emulated link that is worse than this can cause silence by itself. */
const MAX_LOSS_RATE = 0.05;
const MAX_DELAY_MS: Millis = 500;

export interface AwaitedPeer extends Address {
  readonly name: string;
  /** Whether the process is known to run, so that a refused connection doesn't explain its silence. */
  readonly isStarted?: boolean;
}

export interface UdpMonitorOptions<Peer> {
  /** The address at which the peers look for this process. */
  readonly self: Address;
  readonly listAwaited: () => readonly Peer[];
  readonly onWarning: (reason: string) => void;
  /** Called when a peer becomes suspect. A protocol that retries rarely should retry now. */
  readonly onSuspect?: (peer: Peer) => void;
}

interface Watch<Peer> {
  readonly peer: Peer;
  readonly detector: SilenceDetector;
  ips: readonly string[];
}

/** Whether silence is to be expected on an emulated link, and so shouldn't be reported. */
export function explainsSilence(
  { lossRate = 0, delayMs = 0, jitterMs = 0 }: Partial<LinkSpec> = {},
): boolean {
  return lossRate > MAX_LOSS_RATE || delayMs + jitterMs > MAX_DELAY_MS;
}

export class UdpMonitor<Peer extends AwaitedPeer = AwaitedPeer> {
  readonly #socket: DatagramSocket;
  readonly #options: UdpMonitorOptions<Peer>;
  readonly #timer = setInterval(() => this.#tick(), SILENCE_TICK_MS);
  readonly #closeController = new AbortController();
  #watches: readonly Watch<Peer>[] = [];

  /** Takes over the socket's `onTraffic`, but only while some peer is awaited. */
  constructor(socket: DatagramSocket, options: UdpMonitorOptions<Peer>) {
    this.#socket = socket;
    this.#options = options;
  }

  /** The reported peers that are still silent. */
  get silentPeers(): Peer[] {
    return this.#watches.filter(({ detector }) => detector.cause !== null).map(({ peer }) => peer);
  }

  /** The warning about the first of them. */
  get warning(): string | undefined {
    const watch = this.#watches.find(({ detector }) => detector.cause !== null);
    return watch && this.#describe(watch.peer, watch.detector.cause!);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#closeController.abort();
    if (this.#socket.onTraffic === this.#onTraffic) this.#socket.onTraffic = null;
  }

  #tick(): void {
    const previous = new Map(this.#watches.map((watch) => [formatAddress(watch.peer), watch]));
    const awaited = new Map(this.#options.listAwaited().map((peer) => [formatAddress(peer), peer]));
    this.#watches = Array.from(awaited, ([key, peer]) => previous.get(key) ?? this.#watch(peer));
    this.#socket.onTraffic = awaited.size === 0 ? null : this.#onTraffic;
    for (const { peer, detector } of this.#watches) {
      const cause = detector.tick();
      if (cause !== null) this.#options.onWarning(this.#describe(peer, cause));
    }
    const due = this.#watches.filter(({ detector }) => detector.checkUrgency >= 0)
      .sort((a, b) => b.detector.checkUrgency - a.detector.checkUrgency);
    for (const watch of due.slice(0, MAX_CHECKS_PER_TICK)) void this.#check(watch);
  }

  #watch(peer: Peer): Watch<Peer> {
    const watch = { peer, detector: new SilenceDetector(), ips: [] };
    void this.#resolve(watch);
    return watch;
  }

  async #resolve(watch: Watch<Peer>): Promise<void> {
    watch.ips = await resolveAll(watch.peer.host).catch(() => watch.ips);
  }

  async #check(watch: Watch<Peer>): Promise<void> {
    const { peer, detector } = watch;
    const { signal } = this.#closeController;
    detector.onCheckStarted();
    const [state] = await Promise.all([
      checkPort(peer, CHECK_TIMEOUT_MS, signal),
      this.#resolve(watch),
    ]);
    if (signal.aborted || !this.#watches.includes(watch)) return;
    const isSuspect = detector.onChecked(
      state === "refused" && peer.isStarted ? "unreachable" : state,
    );
    if (isSuspect) this.#options.onSuspect?.(peer);
  }

  readonly #onTraffic = ({ hostname, port }: Deno.NetAddr, isReceived: boolean): void => {
    for (const { peer, ips, detector } of this.#watches) {
      if (peer.port !== port || !isAmong(hostname, ips)) continue;
      if (isReceived) detector.onReceived();
      else detector.onSent();
    }
  };

  #describe(peer: Peer, cause: SilenceCause): string {
    const { self } = this.#options;
    const subject = `no answer over UDP from ${peer.name} at ${formatAddress(peer)}`;
    const ports = `UDP port ${peer.port} there, and ${formatAddress(self)} here`;
    const diagnosis = cause === "running"
      ? `${subject}, although TCP gets through: a firewall probably blocks UDP. Open ${ports}`
      : `${subject}, nor over TCP: if that address is right and its machine is up, a firewall blocks them. Open ${ports}`;
    const isUnverified = isUnspecified(this.#socket.address.host) && !isOwnHost(self.host);
    return isUnverified ? `${diagnosis}, and check that ${self.host} is this machine` : diagnosis;
  }
}

/** A socket on the wildcard sends from 127.0.0.1, even if it is reached at 127.0.1.1. */
function isAmong(hostname: string, ips: readonly string[]): boolean {
  return ips.includes(hostname) || (hostname === "127.0.0.1" && ips.some(isLoopback));
}
