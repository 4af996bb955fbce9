/** Converts a simulated process's frames to and from datagrams, using the real codecs. */

import type { Order, ProcessId } from "../../base/process.ts";
import { ByteBlocks } from "../../codec/byte_blocks.ts";
import { HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import { Frame, type FrameOutbox, highestSegmentKind } from "../protocol/frame.ts";
import type { Member } from "../protocol/views/view.ts";
import { DatagramReader } from "../wire/datagram_reader.ts";
import { DatagramWriter } from "../wire/datagram_writer.ts";
import { type Aim, isTarget } from "./aims.ts";
import { ViewMessageCache } from "./view_message_cache.ts";

/**
 * Buffers and caches that all processes share, because creating them per process would dominate a
 * run.
 */
export class SharedDatagrams {
  readonly blocks = new ByteBlocks();
  readonly views = new ViewMessageCache();
}

/** Sends a datagram to a slot. The caller never modifies the bytes afterwards. */
export type Transmit = (slot: number, bytes: Uint8Array, isTarget: boolean) => void;

/** The MTUs of Ethernet and of jumbo frames in many clouds. */
const COMMON_MTUS = [1500, 9000] as const;

/**
 * Returns the larger datagram sizes that processes probe on a path with this MTU. Ethernet's size
 * is always probed, even if the path drops it.
 */
export function largerDatagrams(
  { mtuBytes, maxDatagramBytes }: {
    readonly mtuBytes: number;
    readonly maxDatagramBytes: number;
  },
): readonly number[] {
  return COMMON_MTUS.filter((mtu) => mtu <= Math.max(COMMON_MTUS[0], mtuBytes))
    .map((mtu) => mtu - HEADER_BYTES)
    .filter((bytes) => bytes > maxDatagramBytes);
}

/** Returns the slot in which a member runs. */
export function slotOf({ port }: Pick<Member, "port">): number {
  return port - 1;
}

/** Returns the member record of process `id` in `slot`. */
export function memberAt(slot: number, id: number): Member {
  return { id, incarnation: 0, name: `p${id}`, host: "10.0.0.1", port: slot + 1 };
}

interface ChannelOptions {
  readonly run: number;
  readonly members: readonly Member[];
  readonly self: ProcessId;
  readonly order: Order;
  readonly aims: readonly Aim[];
  readonly maxDatagramBytes: number;
  readonly datagrams: SharedDatagrams;
  readonly transmit: Transmit;
}

/** Encodes and decodes one process's frames of one run. */
export class SimulatedChannel implements FrameOutbox {
  readonly #options: ChannelOptions;
  readonly #slots: readonly number[];
  readonly #writer: DatagramWriter;
  /** The receiver of the frame being written. */
  #to: ProcessId = 0;
  #isTarget = false;

  readonly run: number;
  readonly reader: DatagramReader;
  readonly frame: Frame;

  constructor(options: ChannelOptions) {
    const { run, members, self, order, maxDatagramBytes } = options;
    this.#options = options;
    this.run = run;
    this.#slots = members.map(slotOf);
    this.#writer = new DatagramWriter(run, maxDatagramBytes);
    this.reader = new DatagramReader(run, self, members.length, highestSegmentKind(order));
    this.frame = new Frame(members.length);
  }

  send(to: ProcessId, frame: Frame): void {
    this.#to = to;
    this.#isTarget = isTarget(this.#options.aims, frame, true);
    this.#writer.write(frame, this.#transmitToOne);
  }

  multicast(frame: Frame): void {
    this.#isTarget = isTarget(this.#options.aims, frame, false);
    this.#writer.write(frame, this.#transmitToAll);
  }

  readonly #transmitToOne = (datagram: Uint8Array): void => {
    const { transmit, datagrams } = this.#options;
    transmit(this.#slots[this.#to]!, datagrams.blocks.copy(datagram), this.#isTarget);
  };

  readonly #transmitToAll = (datagram: Uint8Array): void => {
    const { self, transmit, datagrams } = this.#options;
    const bytes = datagrams.blocks.copy(datagram);
    for (let q = 0; q < this.#slots.length; q++) {
      if (q !== self) transmit(this.#slots[q]!, bytes, this.#isTarget);
    }
  };
}
