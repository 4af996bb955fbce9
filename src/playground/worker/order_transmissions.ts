/** Labels the datagrams of ordered multicast, by decoding them as they are sent. */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import type { TracedFault } from "../../history/network_trace.ts";
import { labelAck, withTimestamp } from "../../multicast/cli/order_sentences.ts";
import { type Frame, FrameKind, SegmentKind } from "../../multicast/protocol/frame.ts";
import {
  type GroupObserver,
  type MessagePiece,
  type ObservedView,
  PieceDecoder,
  toTracedFault,
} from "../../multicast/simulator/network_recorder.ts";
import type { OrderSimulationOptions } from "../../multicast/simulator/order_simulation_options.ts";
import { hasViewMessageType, isViewDatagram } from "../../multicast/wire/view_messages.ts";
import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import type { SentDatagram } from "../../simulation/simulator/simulated_network.ts";
import { SCENES } from "../model/scenario.ts";
import type { RuleTransmission } from "./control_steps.ts";

export type MessageNamer = (sender: ProcessId, seq: number) => string;

/** What a datagram is for. Heartbeats, probes and view changes are the `background` of any order. */
type Purpose = "message" | "ordering" | "background";

interface Label
  extends Pick<RuleTransmission, "description" | "chip" | "sendRule" | "receiveRule"> {
  readonly purpose: Purpose;
  /** The names of the messages in the datagram. */
  readonly messages?: readonly string[];
}

/** In a larger group with a workload, labelled acknowledgements would hide the messages. */
const MAX_PROCESSES_WITH_ACK_LABELS = 4;

const HEARTBEAT_TYPES = ["alive", "ask", "missed"] as const;

const ORDER_LABEL: Label = {
  description: "ordering information",
  chip: { text: "order", process: null },
  purpose: "ordering",
  sendRule: "assign",
  receiveRule: "receive-order",
};

const VIEW_LABEL: Label = {
  description: "view change message",
  chip: { text: "view", process: null },
  purpose: "background",
};

export class TransmissionRecorder implements GroupObserver {
  readonly transmissions: RuleTransmission[] = [];
  readonly datagramCounts: Record<Purpose, number> = { message: 0, ordering: 0, background: 0 };
  readonly faults: TracedFault[] = [];
  readonly decoder: PieceDecoder;
  /** When each message was first sent, which tells retransmissions apart. */
  readonly #firstSendTimes = new Map<string, Millis>();
  /** By receiver and message. */
  readonly #firstArrivalTimes = new Map<string, Millis>();
  readonly #nameMessage: MessageNamer;
  readonly #order: Order;
  readonly #labelsAcks: boolean;
  readonly #machineOf: (process: ProcessId) => number;
  /** A multicast sends the same bytes to everybody, so each datagram is labelled once. */
  #lastDatagram: { readonly bytes: Uint8Array; readonly label: Label } | null = null;

  constructor(
    { order, processes, messages }: OrderSimulationOptions,
    machineOf: (process: ProcessId) => number,
    nameMessage: MessageNamer,
  ) {
    this.#nameMessage = nameMessage;
    this.decoder = new PieceDecoder(order, processes);
    this.#order = order;
    this.#labelsAcks = ORDER_TRAITS[order].hasClock &&
      (processes <= MAX_PROCESSES_WITH_ACK_LABELS || messages === 0);
    this.#machineOf = machineOf;
  }

  /** Returns Infinity if no copy of the message arrives. */
  firstArrivalMs(message: string, receiver: ProcessId): Millis {
    return this.#firstArrivalTimes.get(`${receiver} ${message}`) ?? Infinity;
  }

  viewInstalled(view: ObservedView, process: ProcessId): void {
    this.decoder.addView(view, process);
  }

  onFaultStart(fault: Fault): void {
    this.faults.push(toTracedFault(fault));
  }

  onSend({ from, to, bytes, arrivesAt }: SentDatagram, now: Millis): void {
    if (this.#lastDatagram?.bytes !== bytes) {
      const label = isViewDatagram(bytes)
        ? labelViewMessage(bytes)
        : this.#labelFrame(from, bytes, now);
      this.#lastDatagram = { bytes, label };
    }
    const { label } = this.#lastDatagram;
    this.transmissions.push({
      from: this.#machineOf(from),
      to: this.#machineOf(to),
      sentAtMs: now,
      arrivesAtMs: arrivesAt,
      description: label.description,
      chip: label.chip,
      isViewChange: label === VIEW_LABEL,
      sendRule: label.sendRule,
      receiveRule: label.receiveRule,
    });
    this.datagramCounts[label.purpose]++;
    for (const message of label.messages ?? []) {
      const atMs = Math.min(arrivesAt ?? Infinity, this.firstArrivalMs(message, to));
      this.#firstArrivalTimes.set(`${to} ${message}`, atMs);
    }
  }

  #labelFrame(from: ProcessId, bytes: Uint8Array, now: Millis): Label {
    const frame = this.decoder.peekFrame(from, bytes);
    if (frame === null) return unlabelled("state transfer", "background");
    if (frame.kind === FrameKind.parity) return unlabelled("parity datagram", "message");
    // Most frames only acknowledge, and needn't be decoded a second time.
    const isBareAck = frame.kind === FrameKind.data && frame.kinds.length === 0;
    const pieces = isBareAck ? [] : this.decoder.read(from, bytes);
    if (pieces.length > 0) return this.#labelMessages(pieces, frame, now);
    if (frame.kind !== FrameKind.data) return unlabelled("probe", "background");
    // From then on, the processes exchange the stop markers that end the simulation.
    if (now >= SCENES.order.faultPeriodMs) return unlabelled("acknowledgement", "background");
    if (frame.kinds.includes(SegmentKind.order)) return ORDER_LABEL;
    if (!this.#labelsAcks) return unlabelled("acknowledgement", "ordering");
    return {
      description: "acknowledgement",
      chip: { text: labelAck(frame.clock), process: null },
      purpose: "ordering",
      sendRule: "send-ack",
      receiveRule: "receive-ack",
    };
  }

  #labelMessages(pieces: readonly MessagePiece[], frame: Frame, now: Millis): Label {
    const messages = pieces.map(({ sender, seq }) => this.#nameMessage(sender, seq));
    const first = messages[0]!;
    const time = ORDER_TRAITS[this.#order].hasClock ? frame.timestamps[0]! : NaN;
    const [firstSentAt] = messages.map((name) => this.#firstSendTimes.getOrInsert(name, now));
    const single = firstSentAt === now ? withTimestamp(first, time) : `${first} again`;
    const text = messages.length === 1 ? single : `${first} +${messages.length - 1}`;
    return {
      description: `message ${messages.join(", ")}`,
      chip: { text, process: pieces[0]!.sender },
      purpose: "message",
      messages,
    };
  }
}

function labelViewMessage(bytes: Uint8Array): Label {
  const isHeartbeat = HEARTBEAT_TYPES.some((type) => hasViewMessageType(bytes, type));
  return isHeartbeat ? unlabelled("heartbeat", "background") : VIEW_LABEL;
}

function unlabelled(description: string, purpose: Purpose): Label {
  return { description, chip: null, purpose };
}
