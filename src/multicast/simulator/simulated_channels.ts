/** Converts a simulated process's frames to and from datagrams, using the real codecs. */

import type { Order, ProcessId } from "../../base/process.ts";
import { BumpAllocator } from "../../codec/bump_allocator.ts";
import { IP_UDP_HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import { Frame, type FrameOutbox, highestSegmentKind } from "../protocol/frame.ts";
import type { Member } from "../protocol/views/view.ts";
import type { ViewMessage } from "../protocol/views/view_messages.ts";
import { DatagramReader } from "../wire/datagram_reader.ts";
import { DatagramWriter } from "../wire/datagram_writer.ts";
import { decodeViewMessage, encodeViewMessage } from "../wire/view_messages.ts";
import { type FaultTarget, isTargetedFrame } from "./fault_targets.ts";

/**
 * Buffers and caches that all processes share, because creating them per process would dominate the
 * cost of a run.
 */
export class SharedDatagramBuffers {
  readonly allocator = new BumpAllocator();
  readonly viewMessageCache = new ViewMessageCache();
}

/**
 * Sends a datagram to a slot (a machine address). The caller never modifies the bytes afterwards.
 */
export type Transmit = (slot: number, bytes: Uint8Array, isTargeted: boolean) => void;

/** The MTU of Ethernet, and that of jumbo frames in many clouds. */
const COMMON_MTUS = [1500, 9000] as const;

/**
 * Returns the larger datagram sizes that processes probe on a path with this MTU. Ethernet's size
 * is always probed, even if the path drops it.
 */
export function listProbeSizes(
  { mtuBytes, maxDatagramBytes }: {
    readonly mtuBytes: number;
    readonly maxDatagramBytes: number;
  },
): readonly number[] {
  return COMMON_MTUS.filter((mtu) => mtu <= Math.max(COMMON_MTUS[0], mtuBytes))
    .map((mtu) => mtu - IP_UDP_HEADER_BYTES)
    .filter((bytes) => bytes > maxDatagramBytes);
}

/** Returns the slot in which a member runs. */
export function getSlot({ port }: Pick<Member, "port">): number {
  return port - 1;
}

/** Returns the member record of process `id` in `slot`. */
export function createMember(slot: number, id: number): Member {
  return { id, incarnation: 0, name: `p${id}`, host: "10.0.0.1", port: slot + 1 };
}

interface ChannelOptions {
  readonly run: number;
  readonly members: readonly Member[];
  readonly self: ProcessId;
  readonly order: Order;
  readonly faultTargets: readonly FaultTarget[];
  readonly maxDatagramBytes: number;
  readonly datagrams: SharedDatagramBuffers;
  readonly transmit: Transmit;
}

/** Encodes and decodes the frames that one process sends and receives under one run number. */
export class SimulatedChannel implements FrameOutbox {
  readonly #options: ChannelOptions;
  readonly #slots: readonly number[];
  readonly #writer: DatagramWriter;
  /** The receiver of the frame being written. */
  #receiver: ProcessId = 0;
  #isTargeted = false;

  readonly run: number;
  readonly reader: DatagramReader;
  readonly frame: Frame;

  constructor(options: ChannelOptions) {
    const { run, members, self, order, maxDatagramBytes } = options;
    this.#options = options;
    this.run = run;
    this.#slots = members.map(getSlot);
    this.#writer = new DatagramWriter(run, maxDatagramBytes);
    this.reader = new DatagramReader(run, self, members.length, highestSegmentKind(order));
    this.frame = new Frame(members.length);
  }

  send(to: ProcessId, frame: Frame): void {
    this.#receiver = to;
    this.#isTargeted = isTargetedFrame(this.#options.faultTargets, frame, true);
    this.#writer.write(frame, this.#transmitToOne);
  }

  multicast(frame: Frame): void {
    this.#isTargeted = isTargetedFrame(this.#options.faultTargets, frame, false);
    this.#writer.write(frame, this.#transmitToAll);
  }

  readonly #transmitToOne = (datagram: Uint8Array): void => {
    const { transmit, datagrams } = this.#options;
    transmit(this.#slots[this.#receiver]!, datagrams.allocator.copy(datagram), this.#isTargeted);
  };

  readonly #transmitToAll = (datagram: Uint8Array): void => {
    const { self, transmit, datagrams } = this.#options;
    const bytes = datagrams.allocator.copy(datagram);
    for (let q = 0; q < this.#slots.length; q++) {
      if (q !== self) transmit(this.#slots[q]!, bytes, this.#isTargeted);
    }
  };
}

interface EncodedMessage {
  readonly message: ViewMessage;
  readonly bytes: Uint8Array;
}

/**
 * Encodes and decodes view messages with the real codec, but caches the results: many messages go
 * to several members, and heartbeats repeat constantly.
 */
class ViewMessageCache {
  /** The latest encoded message for each cache key. */
  readonly #encoded = new WeakMap<object, EncodedMessage>();
  readonly #decoded = new WeakMap<Uint8Array, ViewMessage>();

  encode(message: ViewMessage): Uint8Array {
    const key = cacheKey(message);
    const cached = this.#encoded.get(key);
    if (cached !== undefined && hasSameHeader(cached.message, message)) return cached.bytes;
    const bytes = encodeViewMessage(message);
    this.#encoded.set(key, { message, bytes });
    return bytes;
  }

  decode(bytes: Uint8Array): ViewMessage {
    let message = this.#decoded.get(bytes);
    if (message === undefined) {
      message = decodeViewMessage(bytes);
      this.#decoded.set(bytes, message);
    }
    return message;
  }
}

/** Returns an immutable object that, together with the message's type, determines its body. */
function cacheKey(message: ViewMessage): object {
  const body = message.body;
  switch (body.type) {
    case "alive":
      return message.from;
    case "decided":
      return body.successor;
    case "inside":
      return body.members;
    default:
      return body;
  }
}

/**
 * Returns whether two messages have the same header. If they also have the same cache key, they are
 * equal.
 */
function hasSameHeader(a: ViewMessage, b: ViewMessage): boolean {
  return a.group === b.group && a.view === b.view && a.from === b.from;
}
