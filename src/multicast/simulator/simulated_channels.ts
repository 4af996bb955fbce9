/** Converts a simulated process's frames to and from datagrams, using the real codecs. */

import type { Order, ProcessId } from "../../base/process.ts";
import { BumpAllocator } from "../../base/bump_allocator.ts";
import { IP_UDP_HEADER_BYTES } from "../../simulation/simulator/bottleneck.ts";
import { Frame, type FrameOutbox, highestSegmentKind } from "../protocol/frame.ts";
import type { Member } from "../protocol/views/view.ts";
import type { ViewMessage, ViewMessageBody } from "../protocol/views/view_messages.ts";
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
  readonly viewMessageCache = new ViewMessageCache(this.allocator);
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
 * to several members, and heartbeats, reports and requests repeat constantly.
 */
class ViewMessageCache {
  readonly #allocator: BumpAllocator;
  /** The latest encoded message of each type, by the sender's ID. */
  readonly #encoded: Map<ViewMessageBody["type"], EncodedMessage>[] = [];
  readonly #decoded = new WeakMap<Uint8Array, ViewMessage>();

  constructor(allocator: BumpAllocator) {
    this.#allocator = allocator;
  }

  encode(message: ViewMessage): Uint8Array {
    const latestMessages = this.#encoded[message.from.id] ??= new Map<
      ViewMessageBody["type"],
      EncodedMessage
    >();
    const cached = latestMessages.get(message.body.type);
    if (cached !== undefined && isRepeat(message, cached.message)) return cached.bytes;
    const bytes = this.#allocator.copy(encodeViewMessage(message));
    latestMessages.set(message.body.type, { message, bytes });
    return bytes;
  }

  decode(bytes: Uint8Array): ViewMessage {
    return this.#decoded.getOrInsertComputed(bytes, decodeViewMessage);
  }
}

/** Returns whether a message is known to equal an earlier one. Messages are immutable. */
function isRepeat(message: ViewMessage, earlier: ViewMessage): boolean {
  const { group, view, from, body } = message;
  if (group !== earlier.group || view !== earlier.view || from !== earlier.from) return false;
  return body === earlier.body || (hasFields(body, earlier.body) && hasFields(earlier.body, body));
}

/** Returns whether `body` has all the `fields`. Lists are compared by their elements. */
function hasFields(body: ViewMessageBody, fields: ViewMessageBody): boolean {
  for (const name in fields) {
    const key = name as keyof ViewMessageBody;
    if (body[key] !== fields[key] && !areEqualLists(body[key], fields[key])) return false;
  }
  return true;
}

function areEqualLists(a: unknown, b: unknown): boolean {
  return Array.isArray(a) && Array.isArray(b) && a.length === b.length &&
    a.every((element, i) => element === b[i]);
}
