/** Runs a {@linkcode SilenceDetector} for each peer that a protocol is waiting for. */

import { type Address, formatAddress, isLoopback, isPrivate } from "../base/address.ts";
import type { Millis } from "../base/process.ts";
import { SILENCE_TICK_MS, type SilenceCause, SilenceDetector } from "../base/silence_detector.ts";
import type { DatagramSocket } from "./datagram_socket.ts";
import type { LinkSpec } from "./emulation/link_spec.ts";
import { describeAddress, privateNameHint } from "./named_hosts.ts";
import { checkPort } from "./port_check.ts";
import { resolveAll } from "./resolve.ts";

const CHECK_TIMEOUT_MS: Millis = 1000;
const MAX_CHECKS_PER_TICK = 2;

/** An emulated link that is worse than this can cause silence by itself. */
const MAX_LOSS_RATE = 0.05;
const MAX_DELAY_MS: Millis = 500;

export interface AwaitedPeer extends Address {
  readonly name: string;
  /** The host as the user gave it, if `host` is what that has resolved to. */
  readonly givenHost?: string | undefined;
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
  #timer: ReturnType<typeof setInterval> | null = null;
  readonly #closeController = new AbortController();
  #watches: readonly Watch<Peer>[] = [];

  /** Takes over the socket's `onTraffic`, but only while some peer is awaited. */
  constructor(socket: DatagramSocket, options: UdpMonitorOptions<Peer>) {
    this.#socket = socket;
    this.#options = options;
    this.setActive(true);
  }

  /** An inactive monitor forgets its peers, and doesn't wake the process. */
  setActive(isActive: boolean): void {
    if (isActive) this.#timer ??= setInterval(() => this.#tick(), SILENCE_TICK_MS);
    if (isActive || this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
    this.#watches = [];
    if (this.#socket.onTraffic === this.#onTraffic) this.#socket.onTraffic = null;
  }

  /** The reported peers that are still silent. */
  get silentPeers(): Peer[] {
    return this.#watches.filter(({ detector }) => detector.cause !== null).map(({ peer }) => peer);
  }

  /** The warning about the first of them. */
  get warning(): string | undefined {
    const watch = this.#watches.find(({ detector }) => detector.cause !== null);
    return watch && describeSilence(watch.peer, watch.detector.cause!, this.#options.self);
  }

  close(): void {
    this.setActive(false);
    this.#closeController.abort();
  }

  #tick(): void {
    const previous = new Map(this.#watches.map((watch) => [formatAddress(watch.peer), watch]));
    const awaited = new Map(this.#options.listAwaited().map((peer) => [formatAddress(peer), peer]));
    this.#watches = Array.from(awaited, ([key, peer]) => previous.get(key) ?? this.#watch(peer));
    this.#socket.onTraffic = awaited.size === 0 ? null : this.#onTraffic;
    for (const { peer, ips, detector } of this.#watches) {
      // A peer that refuses this process says so only now and then, and no firewall is to blame.
      if (ips.some((ip) => this.#socket.authenticator.isMismatched(ip))) detector.onReceived();
      const cause = detector.tick();
      if (cause !== null) this.#options.onWarning(describeSilence(peer, cause, this.#options.self));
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
}

/** Names each possible cause of a peer's silence, with its remedy. */
export function describeSilence(peer: AwaitedPeer, cause: SilenceCause, self: Address): string {
  const { name, port, givenHost: host = peer.host } = peer;
  const silence = `no answer over UDP from ${name} at ${describeAddress({ host, port })}`;
  const nameHint = privateNameHint(host);
  if (nameHint !== "") {
    const causes = cause === "running"
      ? `although TCP gets through: a firewall blocks UDP, or ${name} lists other addresses`
      : "nor over TCP: its machine is down, or a firewall blocks both";
    return `${silence}, ${causes}${nameHint}`;
  }
  const ownAddress = formatAddress(self);
  const causes = cause === "running"
    ? `although TCP gets through: a firewall blocks UDP, ${peer.name} was started with other ` +
      `addresses, or this process's address ${ownAddress} is ${describeAddressFault(self)}`
    : "nor over TCP: its machine is down, a firewall blocks both, or that address is " +
      describeAddressFault(peer);
  const protocols = cause === "running" ? "UDP" : "TCP and UDP";
  // Stopping comes first, because a rolling change of all addresses can start a second token ring.
  return `${silence}, ${causes}. ` +
    `Open ${protocols} port ${peer.port} there, and ${ownAddress} here. If an address is wrong, ` +
    "stop all processes that use it, correct it in every machines file or with --advertise " +
    "(on a cloud, use the public address), and start them again";
}

/** Says what may be wrong with an address that doesn't answer. */
export function describeAddressFault({ host }: Address): string {
  return isPrivate(host) ? "private to one network or out of date" : "out of date";
}

/** A socket on the wildcard sends from 127.0.0.1, even if it is reached at 127.0.1.1. */
function isAmong(hostname: string, ips: readonly string[]): boolean {
  return ips.includes(hostname) || (hostname === "127.0.0.1" && ips.some(isLoopback));
}
