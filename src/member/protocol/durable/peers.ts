/**
 * The other processes of a durable group, as their heartbeats describe them: a failure detector that
 * spans views and restarts.
 *
 * A view's `FailureDetector` can't serve here, since voters outside the view, and new processes of
 * its members, take part in the view change too. A wrong suspicion costs a view change, and never
 * safety: quorums don't shrink, whatever is known about the dead.
 */

import type { Millis } from "../../../base/process.ts";
import type { Heartbeat } from "./messages.ts";

/** A crashed process's last heartbeats may arrive after the report of its crash, but not this late. */
const REFUTED_AFTER_MS: Millis = 500;

/** Silent processes are forgotten once there are this many. */
const MAX_PEERS = 64;

interface Peer {
  heartbeat: Heartbeat;
  receivedAt: Millis;
  crashedAt: Millis;
  excludedUntil: Millis;
}

export class Peers {
  readonly #selfId: number;
  readonly #failureTimeoutMs: Millis;
  /** By disk ID, since one process at a time speaks for a disk. */
  readonly #peers = new Map<string, Peer>();
  #updatedAt: Millis = Infinity;

  /** The latest heartbeats of the processes that seem alive, as of the last `update`. */
  alive: readonly Heartbeat[] = [];
  /** Those of them that also receive this process's heartbeats. */
  reachable: readonly Heartbeat[] = [];

  constructor(selfId: number, failureTimeoutMs: Millis) {
    this.#selfId = selfId;
    this.#failureTimeoutMs = failureTimeoutMs;
  }

  /** Returns the latest heartbeat of the process with this ID, however old. */
  find(id: number): Heartbeat | undefined {
    return this.#findPeer(id)?.heartbeat;
  }

  /** Whether the process has crashed, or a later one has taken over its disk. */
  hasEnded(id: number): boolean {
    return (this.#findPeer(id)?.crashedAt ?? 0) < Infinity;
  }

  /** Records a heartbeat. Returns false if a newer one has already arrived. */
  record(heartbeat: Heartbeat, now: Millis): boolean {
    const { from, serial, status: { diskId } } = heartbeat;
    const known = this.#findPeer(from.id);
    if (known !== undefined && serial <= known.heartbeat.serial) return false;
    const holder = this.#peers.get(diskId);
    const isSuperseded = holder !== undefined && holder !== known && this.#isAlive(holder, now) &&
      holder.heartbeat.from.incarnation >= from.incarnation;
    if (isSuperseded) return false;
    this.forget(from.id);
    if (this.#peers.size >= MAX_PEERS) this.#forgetSilent(now);
    if (this.#peers.size >= MAX_PEERS) return false;
    const crashedAt = known?.crashedAt ?? Infinity;
    this.#peers.set(diskId, {
      heartbeat,
      receivedAt: now,
      crashedAt: now - crashedAt < REFUTED_AFTER_MS ? crashedAt : Infinity,
      excludedUntil: known?.excludedUntil ?? -Infinity,
    });
    return true;
  }

  /** Records that a process seems to have crashed. */
  suspect(id: number, now: Millis): void {
    const peer = this.#findPeer(id);
    if (peer !== undefined) peer.crashedAt = Math.min(peer.crashedAt, now);
  }

  /** Treats a process as silent for a while, although its heartbeats arrive. */
  exclude(id: number, until: Millis): void {
    const peer = this.#findPeer(id);
    if (peer !== undefined) peer.excludedUntil = until;
  }

  forget(id: number): void {
    const peer = this.#findPeer(id);
    if (peer !== undefined) this.#peers.delete(peer.heartbeat.status.diskId);
  }

  /** Applies the timeouts. Must be called at least once per heartbeat interval. */
  update(now: Millis): void {
    // After a pause, don't count the paused time as the others' silence.
    const pausedMs = now - this.#updatedAt;
    if (pausedMs > this.#failureTimeoutMs / 2) {
      for (const peer of this.#peers.values()) {
        peer.receivedAt = Math.min(now, peer.receivedAt + pausedMs);
      }
    }
    this.#updatedAt = now;
    this.alive = [...this.#peers.values()]
      .filter((peer) => this.#isAlive(peer, now))
      .map(({ heartbeat }) => heartbeat)
      .sort((a, b) => a.from.id - b.from.id);
    this.reachable = this.alive.filter(({ status }) => status.hears.includes(this.#selfId));
  }

  #findPeer(id: number): Peer | undefined {
    return this.#peers.values().find(({ heartbeat }) => heartbeat.from.id === id);
  }

  #isAlive({ heartbeat, receivedAt, crashedAt, excludedUntil }: Peer, now: Millis): boolean {
    return crashedAt === Infinity && heartbeat.status.phase !== "leaving" &&
      now - receivedAt < this.#failureTimeoutMs && now >= excludedUntil;
  }

  #forgetSilent(now: Millis): void {
    for (const [diskId, peer] of this.#peers) {
      if (!this.#isAlive(peer, now)) this.#peers.delete(diskId);
    }
  }
}
