/** Helpers for tests of whole rings. */

import type { Millis, ProcessId } from "../../../src/base/process.ts";
import type { LockRequestId } from "../../../src/token_ring/protocol/outbox.ts";
import { VirtualRing, type VirtualRingOptions } from "./virtual_ring.ts";

export const LEASE_MS: Millis = 1500;

/**
 * The maximum time from a token's last heartbeat until its replacement: the election timeout, a
 * vote or two, and the time in which support prevents votes.
 */
export const REPAIR_MS: Millis = 2 * LEASE_MS;

/** Returns a ring whose nodes have exchanged hellos before one of them starts. */
export function begunRing(options: VirtualRingOptions, starter: ProcessId = 0): VirtualRing {
  const ring = new VirtualRing(options);
  ring.run(5);
  ring.start(starter);
  return ring;
}

/** Returns a ring with a token and all nodes in its view. */
export function startedRing(
  size: number,
  idleHoldMs: Millis = 100,
  options: Pick<VirtualRingOptions, "seed" | "next"> = {},
): VirtualRing {
  const ring = begunRing({ size, idleHoldMs, leaseMs: LEASE_MS, ...options });
  ring.runUntil(() => ring.running.every((node) => ring.members(node).length === size));
  return ring;
}

/** Returns the epochs of all tokens so far. */
export function epochsOf(ring: VirtualRing): number[] {
  return [...new Set(ring.of("arrived").map(({ token }) => token.epoch))];
}

/** Makes a node get the lock and keep it. Returns its request. */
export function hold(ring: VirtualRing, node: ProcessId): LockRequestId {
  const request = ring.lock(node);
  ring.runUntil(() => ring.isGranted(node, request));
  return request;
}

/** Asserts that each of these nodes is served within a time limit. */
export function assertServed(
  ring: VirtualRing,
  nodes: readonly ProcessId[],
  boundMs?: Millis,
): void {
  const requests = nodes.map((node) => [node, ring.lock(node, 1)] as const);
  ring.runUntilGranted(requests, boundMs);
}
