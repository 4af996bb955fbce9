/** Helpers for the tests of datagram sockets and their drivers. */

import { ioTest } from "../../permissions.ts";

/** Whether this system has the batched mode. */
export const HAS_BATCHING = Deno.build.os === "linux";

/** Declares a test that needs Linux's system calls or memory layout. */
export const linuxTest = HAS_BATCHING ? ioTest : Deno.test.ignore;

export function udp(hostname: string, port: number): Deno.NetAddr {
  return { transport: "udp", hostname, port };
}

/** Returns datagrams of these sizes, whose contents differ. */
export function datagramsOfSizes(sizes: readonly number[]): Uint8Array[] {
  // All bytes are letters, so that no datagram looks sealed.
  return sizes.map((size, n) => new Uint8Array(size).map((_, i) => 65 + (n + i) % 23));
}

export function repeat(size: number, count: number): number[] {
  return new Array<number>(count).fill(size);
}
