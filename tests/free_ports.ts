/** Ports for tests that have to know them before somebody takes them. */

import { removeRunMarkers } from "./state_home.ts";

/** Below those that the system hands out by itself, so that nobody gets one by chance. */
const FIRST_PORT = 20_000;
const PORTS = 12_000;

/**
 * A port is free until somebody starts that is to have it. So that nobody else takes it meanwhile, each
 * file of tests has ports of its own, of which it keeps the first one as long as it runs.
 */
const OWN_PORTS = 200;
let first: number | undefined;
let last = 0;

/** A port of 127.0.0.1 that is free for UDP and TCP. */
export function freePort(): number {
  first ??= reserve();
  for (;;) {
    last = last % (OWN_PORTS - 1) + 1;
    if (!isFree(first + last)) continue;
    removeRunMarkers(first + last);
    return first + last;
  }
}

/** So many different ports. */
export function freePorts(count: number): number[] {
  return Array.from({ length: count }, freePort);
}

/** Takes the first of some ports that are nobody's, and keeps it. */
function reserve(): number {
  const blocks = PORTS / OWN_PORTS;
  for (let block = crypto.getRandomValues(new Uint32Array(1))[0]!;; block++) {
    const port = FIRST_PORT + OWN_PORTS * (block % blocks);
    try {
      Deno.listen({ hostname: "127.0.0.1", port });
      return port;
    } catch (error) {
      if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    }
  }
}

export function isFree(port: number): boolean {
  try {
    Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port }).close();
    Deno.listen({ hostname: "127.0.0.1", port }).close();
    return true;
  } catch {
    return false;
  }
}
