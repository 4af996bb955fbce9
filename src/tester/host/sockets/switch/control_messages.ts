/**
 * The messages between the tester and its switch, on the switch's stdin and stdout. Both are the
 * same executable, so the messages need no stable format or validation.
 */

import { deserialize, serialize } from "node:v8";
import type { PlannedPartition } from "../../../../base/fault_plan.ts";
import { frameBody, FrameReader } from "../../../../codec/framing.ts";
import type { LinkSpec } from "../../../../net/emulation/link_spec.ts";
import type { Flight } from "../../../protocol/run_record.ts";
import type { VirtualHost } from "../../../protocol/sockets/addresses.ts";
import type { NetworkRecord } from "../../../protocol/sockets/network_record.ts";
import type { SwitchRecord } from "../../../protocol/sockets/packet_switch.ts";
import type { NetworkRequest } from "../../../protocol/sockets/script.ts";
import type { Sighting } from "../../../protocol/sockets/word_watch.ts";
import type { Sandbox } from "../../sandbox.ts";
import type { HostNamespaces } from "./host_namespaces.ts";

export interface NetworkSettings {
  readonly hosts: readonly VirtualHost[];
  /** Indexed by sender, then by receiver. */
  readonly links: readonly (readonly LinkSpec[])[];
  readonly seed: number;
  /** Where to write a pcap file. */
  readonly captureFile: string | null;
  readonly keepsFlights: boolean;
  /** An empty folder in which the hosts see all of the machine's files, read-only. */
  readonly readOnlyRoot?: string;
  /** If there is one, the hosts see only its files. It needs a `readOnlyRoot`. */
  readonly sandbox?: Sandbox | null;
}

/** "open" comes first. The end of the input closes the network. */
export type SwitchCommand =
  | { readonly kind: "open"; readonly settings: NetworkSettings }
  | { readonly kind: "startClock"; readonly cuts: readonly PlannedPartition[] }
  | NetworkRequest;

export interface Opened {
  readonly kind: "opened";
  /** The switch's process id, as the tester's /proc shows it. */
  readonly pid: number;
  readonly namespaces: readonly HostNamespaces[];
}

export type FinalRecord = SwitchRecord & Omit<NetworkRecord, "flights">;

export type SwitchReply =
  | Opened
  | { readonly kind: "sighting"; readonly sighting: Sighting }
  | { readonly kind: "flights"; readonly flights: readonly Flight[] }
  | { readonly kind: "closed"; readonly record: FinalRecord }
  | { readonly kind: "failed"; readonly message: string };

export function encodeControl(message: SwitchCommand | SwitchReply): Uint8Array {
  return frameBody(serialize(message));
}

const FLIGHTS_PER_MESSAGE = 100;

/**
 * Holds flights until the end of a run, because writing to a busy tester would block the switch.
 * They are encoded at once: as objects, they would take several times the memory.
 */
export class FlightBuffer {
  readonly #messages: Uint8Array[] = [];
  #batch: Flight[] = [];

  add(flight: Flight): void {
    if (this.#batch.push(flight) === FLIGHTS_PER_MESSAGE) this.#encodeBatch();
  }

  /** Returns the encoded "flights" messages. */
  finish(): readonly Uint8Array[] {
    this.#encodeBatch();
    return this.#messages;
  }

  #encodeBatch(): void {
    this.#messages.push(encodeControl({ kind: "flights", flights: this.#batch }));
    this.#batch = [];
  }
}

export class ControlReader<Message extends SwitchCommand | SwitchReply> {
  readonly #frames = new FrameReader(Infinity);

  /** Returns the messages that this chunk of the stream completes. */
  push(chunk: Uint8Array): Message[] {
    this.#frames.push(chunk);
    const messages: Message[] = [];
    for (let body = this.#frames.read(); body !== undefined; body = this.#frames.read()) {
      messages.push(deserialize(body));
    }
    return messages;
  }
}
