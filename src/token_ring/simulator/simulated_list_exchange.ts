/**
 * Connects the real `ListExchange` to a simulated machine. A machine's name and host are its number,
 * and a list's ID is the index of its file.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { OtherRing } from "../protocol/list_change.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import { ListExchange } from "../wire/list_exchange.ts";
import type { RingWorld } from "./ring_world.ts";

/** The port of every simulated node. */
export const RING_PORT = 7001;

/** The process that exchanges its list. */
interface ExchangingProcess {
  readonly self: ProcessId;
  readonly file: number;
  readonly now: () => Millis;
  /** Runs `work` in a later turn, unless the process has exited. */
  readonly defer: (work: () => void) => void;
  readonly send: (bytes: Uint8Array, to: ProcessId) => void;
  readonly receive: (bytes: Uint8Array, from: ProcessId) => void;
  readonly ageMs: () => Millis | null;
  readonly isYielding: () => boolean;
  readonly onOtherRing: (other: OtherRing) => void;
}

export function createListExchange(
  { files, options }: RingWorld,
  { self, file, now, defer, send, receive, ageMs, isYielding, onOtherRing }: ExchangingProcess,
): ListExchange {
  const ownList = files[file]!;
  const hasHost = (host: string) => ownList.includes(Number(host));
  return new ListExchange({
    self: ownList.indexOf(self),
    machines: ownList.map(toRingMachine),
    leaseMs: options.leaseMs,
    group: listIdOf(ownList, files),
    isEncrypted: options.faults.attackerRate > 0,
    destinations: { hasHost, hasAddress: ({ host }) => hasHost(host) },
    now,
    computeListId: ({ machines }, onId) =>
      defer(() => onId(listIdOf(machines.map(toNumber), files))),
    describeDifferences: ({ machines }) =>
      machines.length === ownList.length && machines.every(({ name }) => hasHost(name))
        ? null
        : "it lists other machines",
    send: (bytes, { host }) => send(bytes, Number(host)),
    sendToNode: (bytes, node) => send(bytes, ownList[node]!),
    receive: (bytes, { host }) => receive(bytes, Number(host)),
    warn: () => {}, // Warnings affect nothing.
    ageMs,
    isYielding,
    onOtherList: (sender, list, _leaseMs, ageMs) =>
      onOtherRing({
        sender: toNumber(sender),
        list: list.map(toNumber),
        hasQuorum: ageMs !== undefined,
      }),
  });
}

/** Equal files have the same ID, as they would with a hash. */
function listIdOf(list: readonly ProcessId[], files: RingWorld["files"]): number {
  return files.findIndex((file) => file.join() === list.join());
}

function toRingMachine(machine: ProcessId): RingMachine {
  return { name: `${machine}`, address: { host: `${machine}`, port: RING_PORT } };
}

function toNumber({ name }: RingMachine): ProcessId {
  return Number(name);
}
