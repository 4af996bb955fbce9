/**
 * Connects the real `ListExchange` to a simulated machine. A machine's host is its number,
 * and a list's ID encodes the index of its file and the lease.
 */

import { formatAddress } from "../../base/address.ts";
import type { ProcessId } from "../../base/process.ts";
import type { RingConfig, RingMachine } from "../wire/list_datagrams.ts";
import { ListExchange, type ListExchangeHost } from "../wire/list_exchange.ts";
import type { RingWorld } from "./ring_world.ts";

/** The simulated network ignores ports. They only tell the lines of machines files apart. */
export const RING_PORT = 7001;

/** More than any run has. */
const MAX_FILES = 100;

/** The process that exchanges its list. */
interface ExchangingProcess extends
  Pick<
    ListExchangeHost,
    "machines" | "leaseMs" | "now" | "phase" | "onOtherList"
  > {
  readonly self: ProcessId;
  /** Runs `work` in a later turn, unless the process has exited. */
  readonly defer: (work: () => void) => void;
  readonly send: (bytes: Uint8Array, to: ProcessId) => void;
  readonly receive: (bytes: Uint8Array, from: ProcessId) => void;
}

export function createListExchange(
  { files }: RingWorld,
  { self, defer, send, receive, ...process }: ExchangingProcess,
): ListExchange {
  const ownList = process.machines.map(toNumber);
  return new ListExchange({
    ...process,
    self: ownList.indexOf(self),
    group: listIdOf(process, files),
    hasHost: (host) => ownList.includes(Number(host)),
    computeListId: (config, onId) => defer(() => onId(listIdOf(config, files))),
    describeDifferences: ({ machines, leaseMs }) =>
      leaseMs === process.leaseMs && toLines(machines).join() === toLines(process.machines).join()
        ? null
        : "it has other machines, or another lease",
    send: (bytes, { host }) => send(bytes, Number(host)),
    receive: (bytes, { host }) => receive(bytes, Number(host)),
    warn: () => {}, // Warnings affect nothing.
    onOtherVersion: () => {},
  });
}

/** Equal files have the same ID, as they would with a hash. */
export function listIdOf({ machines, leaseMs }: RingConfig, files: RingWorld["files"]): number {
  const list = machines.map(toNumber).join();
  return Math.round(leaseMs) * MAX_FILES + files.findIndex((file) => file.join() === list);
}

export function toRingMachine(
  machine: ProcessId,
  name = `${machine}`,
  port = RING_PORT,
): RingMachine {
  return { name, address: { host: `${machine}`, port } };
}

export function toLines(machines: readonly RingMachine[]): string[] {
  return machines.map(({ name, address }) => `${name} ${formatAddress(address)}`).sort();
}

function toNumber({ address }: RingMachine): ProcessId {
  return Number(address.host);
}
