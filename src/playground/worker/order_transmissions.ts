/** Labels the datagrams of ordered multicast, by decoding them as they are sent. */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import type { TracedFault } from "../../history/network_trace.ts";
import { FrameKind, SegmentKind } from "../../multicast/protocol/frame.ts";
import {
  type GroupObserver,
  type ObservedView,
  PieceDecoder,
  toTracedFault,
} from "../../multicast/simulator/network_recorder.ts";
import type { OrderSimulationOptions } from "../../multicast/simulator/order_simulation_options.ts";
import { decodeViewMessage, isViewDatagram } from "../../multicast/wire/view_messages.ts";
import type { Step } from "../../report/model/steps/step.ts";
import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import type { SentDatagram } from "../../simulation/simulator/simulated_network.ts";
import type { Transmission } from "../model/run_state.ts";

type Label = Pick<Transmission, "description" | "chip">;

/** In a larger group, labelled acknowledgements would hide the messages. */
const MAX_PROCESSES_WITH_ACK_LABELS = 4;

const ACK = "acknowledgement";

const HEARTBEAT_TYPES: readonly string[] = ["alive", "ask", "missed"];

export class TransmissionRecorder implements GroupObserver {
  readonly transmissions: Transmission[] = [];
  /** The arrivals of labelled acknowledgements, which change what a process waits for. */
  readonly ackSteps: Step[] = [];
  readonly faults: TracedFault[] = [];
  readonly decoder: PieceDecoder;
  /** When each message was first sent, which tells retransmissions apart. */
  readonly #firstSendTimes = new Map<string, Millis>();
  readonly #order: Order;
  readonly #labelsAcks: boolean;
  readonly #machineOf: (process: ProcessId) => number;
  /** A multicast sends the same bytes to everybody, so each datagram is labelled once. */
  #lastDatagram: { readonly bytes: Uint8Array; readonly label: Label } | null = null;

  constructor(
    { order, processes }: OrderSimulationOptions,
    machineOf: (process: ProcessId) => number,
  ) {
    this.decoder = new PieceDecoder(order, processes);
    this.#order = order;
    this.#labelsAcks = ORDER_TRAITS[order].hasClock && processes <= MAX_PROCESSES_WITH_ACK_LABELS;
    this.#machineOf = machineOf;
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
    const { description, chip } = this.#lastDatagram.label;
    this.transmissions.push({
      from: this.#machineOf(from),
      to: this.#machineOf(to),
      sentAtMs: now,
      arrivesAtMs: arrivesAt,
      description,
      chip,
    });
    if (description !== ACK || chip === null || arrivesAt === null) return;
    const text = `${chip.text} from p${from} reached p${to}`;
    this.ackSteps.push({ at: arrivesAt, processes: [to, from], kind: "routine", text });
  }

  #labelFrame(from: ProcessId, bytes: Uint8Array, now: Millis): Label {
    const frame = this.decoder.peekFrame(from, bytes);
    if (frame === null) return { description: "state transfer", chip: null };
    if (frame.kind === FrameKind.parity) return { description: "parity datagram", chip: null };
    const pieces = this.decoder.read(from, bytes);
    const [first] = pieces;
    if (first !== undefined) {
      const ids = pieces.map(({ sender, seq }) => `${sender}:${seq}`);
      const timestamp = ORDER_TRAITS[this.#order].hasClock ? ` t=${frame.timestamps[0]}` : "";
      const [firstSentAt] = ids.map((id) => this.#firstSendTimes.getOrInsert(id, now));
      const suffix = firstSentAt === now ? timestamp : " again";
      const text = ids.length === 1 ? `${ids[0]}${suffix}` : `${ids[0]} +${ids.length - 1}`;
      return { description: `message ${ids.join(", ")}`, chip: { text, process: first.sender } };
    }
    if (frame.kind !== FrameKind.data) return { description: "probe", chip: null };
    if (frame.kinds.includes(SegmentKind.order)) {
      return { description: "ordering information", chip: { text: "order", process: null } };
    }
    const chip = this.#labelsAcks ? { text: `ack t=${frame.clock}`, process: null } : null;
    return { description: ACK, chip };
  }
}

function labelViewMessage(bytes: Uint8Array): Label {
  const { type } = decodeViewMessage(bytes).body;
  return HEARTBEAT_TYPES.includes(type)
    ? { description: "heartbeat", chip: null }
    : { description: "view change message", chip: { text: "view", process: null } };
}
