/** Labels the datagrams of ordered multicast, by decoding them as they are sent. */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import type { TracedFault } from "../../history/network_trace.ts";
import { labelAck } from "../../multicast/cli/order_sentences.ts";
import { type Frame, FrameKind, SegmentKind } from "../../multicast/protocol/frame.ts";
import { INITIAL_SEQUENCER } from "../../multicast/protocol/ordering/sequencer_choice.ts";
import {
  type GroupObserver,
  type MessagePiece,
  type ObservedView,
  PieceDecoder,
  toTracedFault,
} from "../../multicast/simulator/network_recorder.ts";
import type { OrderSimulationOptions } from "../../multicast/simulator/order_simulation_options.ts";
import type { SimulatedNode } from "../../multicast/simulator/simulated_node.ts";
import { SIMULATED_RUN } from "../../multicast/simulator/simulated_process.ts";
import { hasViewMessageType, isViewDatagram } from "../../multicast/wire/view_messages.ts";
import type { Fault } from "../../simulation/simulator/fault_schedule.ts";
import type { CopyOutcome, SentDatagram } from "../../simulation/simulator/simulated_network.ts";
import { SCENES } from "../model/scenario.ts";
import type { RuleTransmission } from "./control_steps.ts";
import { FailureRecorder, STATE_TRANSFER, VoteRecorder } from "./order_failures.ts";
import type { MessageLabels } from "./order_labels.ts";
import { type Assignment, PositionCounter } from "./order_positions.ts";

/** What a datagram is for. Heartbeats, probes and view changes are the `background` of any order. */
type Purpose = "message" | "ack" | "order" | "background";

interface Label {
  readonly shown: Omit<RuleTransmission, "from" | "to" | "sentAtMs" | "arrivesAtMs">;
  readonly purpose: Purpose;
  /** The names of the messages in the datagram. */
  readonly messages?: readonly string[];
}

const HEARTBEAT_TYPES = ["alive", "ask", "missed"] as const;

const VIEW_LABEL: Label = {
  shown: {
    description: "view change message",
    chip: { text: "view change", process: null },
    isViewChange: true,
  },
  purpose: "background",
};

const RESEND_REQUEST_LABEL: Label = {
  shown: {
    description: "request for retransmission",
    chip: { text: "resend?", process: null },
    arrowLabel: "resend?",
    sendRule: "overtake",
  },
  purpose: "ack",
};

export class TransmissionRecorder implements GroupObserver {
  readonly transmissions: RuleTransmission[] = [];
  readonly datagramCounts: Record<Purpose, number> = {
    message: 0,
    ack: 0,
    order: 0,
    background: 0,
  };
  readonly failures = new FailureRecorder();
  readonly votes = new VoteRecorder();
  readonly faults: TracedFault[] = [];
  readonly decoder: PieceDecoder;
  /** When each message was first sent, which tells retransmissions apart. */
  readonly #firstSendTimes = new Map<string, Millis>();
  /** By receiver and message. */
  readonly #arrivalTimes = new Map<string, Millis[]>();
  /** The datagrams in flight, by number, each with the index of its transmission. */
  readonly #inFlight = new Map<number, readonly [datagram: SentDatagram, index: number]>();
  /** The current view of each process that has one. */
  readonly #views = new Map<ProcessId, ObservedView>();
  /** By the sequencer's view. */
  readonly #positionCounters = new Map<ObservedView, PositionCounter>();
  readonly #labels: MessageLabels;
  readonly #order: Order;
  readonly #nodeOf: (process: ProcessId) => SimulatedNode;
  /** A multicast sends the same bytes to everybody, so each datagram is labelled once. */
  #lastDatagram: { readonly bytes: Uint8Array; readonly label: Label } | null = null;

  constructor(
    { order, processes }: OrderSimulationOptions,
    nodeOf: (process: ProcessId) => SimulatedNode,
    labels: MessageLabels,
  ) {
    this.#labels = labels;
    this.decoder = new PieceDecoder(order, processes);
    this.#order = order;
    this.#nodeOf = nodeOf;
    const members = Array.from(
      { length: processes },
      (_, process) => ({ process, earlierMessageCount: 0 }),
    );
    for (const { process } of members) this.#views.set(process, { run: SIMULATED_RUN, members });
  }

  /** Lists when the copies of a message arrive, in sending order. */
  listArrivals(message: string, receiver: ProcessId): readonly Millis[] {
    return this.#arrivalTimes.get(`${receiver} ${message}`) ?? [];
  }

  viewInstalled(view: ObservedView, process: ProcessId): void {
    this.decoder.addView(view, process);
    this.#views.set(process, view);
  }

  onFaultStart(fault: Fault): void {
    this.faults.push(toTracedFault(fault));
  }

  onSend(datagram: SentDatagram, now: Millis): void {
    const { from, to, bytes, arrivesAt } = datagram;
    if (this.#lastDatagram?.bytes !== bytes) {
      const label = isViewDatagram(bytes)
        ? labelViewMessage(bytes)
        : this.#labelFrame(from, bytes, now);
      this.#lastDatagram = { bytes, label };
    }
    const { shown, purpose, messages = [] } = this.#hideDuplicate(
      this.#lastDatagram.label,
      datagram,
    );
    const sender = this.#nodeOf(from);
    const transmission = {
      from: sender.slot,
      to: this.#nodeOf(to).slot,
      sentAtMs: now,
      arrivesAtMs: arrivesAt,
      ...shown,
    };
    this.transmissions.push(transmission);
    this.votes.record(datagram, transmission);
    this.datagramCounts[purpose]++;
    const members = this.#views.get(from)?.members ?? [];
    this.failures.record(datagram, sender, members.map(({ process }) => process), now);
    if (arrivesAt === null) return;
    this.#inFlight.set(datagram.number, [datagram, this.transmissions.length - 1]);
    this.#recordArrivals(messages, to, arrivesAt);
  }

  /** Most parity datagrams are routine. One that rebuilds a message is labelled when it does. */
  onOutcome(number: number, _isDuplicate: boolean, outcome: CopyOutcome, now: Millis): void {
    const [datagram, index] = this.#inFlight.get(number) ?? [];
    this.#inFlight.delete(number);
    if (datagram === undefined || outcome !== "arrived") return;
    const messages = this.decoder.recover(datagram)
      .map(({ sender, seq }) => this.#labels.name(sender, seq))
      .filter((message) => !this.listArrivals(message, datagram.to).some((at) => at <= now));
    if (messages.length === 0) return;
    this.#recordArrivals(messages, datagram.to, datagram.arrivesAt!);
    this.transmissions[index!] = {
      ...this.transmissions[index!]!,
      description: `parity datagram, which rebuilds ${messages.join(", ")}`,
      chip: { text: `parity for ${messages[0]}`, process: datagram.from },
      isRepair: true,
    };
  }

  #recordArrivals(messages: readonly string[], receiver: ProcessId, at: Millis): void {
    for (const message of messages) {
      this.#arrivalTimes.getOrInsert(`${receiver} ${message}`, []).push(at);
    }
  }

  /** A retransmission that makes up for a loss or a delay is never hidden. */
  #hideDuplicate(label: Label, { to, arrivesAt }: SentDatagram): Label {
    const { shown, purpose, messages } = label;
    if (!this.#labels.hidesDuplicates || messages === undefined) return label;
    const isDuplicate = messages.every((message) =>
      this.listArrivals(message, to).some((at) => at <= (arrivesAt ?? Infinity))
    );
    return isDuplicate ? unlabelled(shown.description, purpose) : label;
  }

  #labelFrame(from: ProcessId, bytes: Uint8Array, now: Millis): Label {
    const frame = this.decoder.peekFrame(from, bytes);
    if (frame === null) return unlabelled(STATE_TRANSFER, "background");
    if (frame.kind === FrameKind.parity) return unlabelled("parity datagram", "background");
    if (frame.kind === FrameKind.lossReport) return unlabelled("loss report", "background");
    // Most frames only acknowledge, and needn't be decoded a second time.
    const isBareAck = frame.kind === FrameKind.data && frame.kinds.length === 0;
    const pieces = isBareAck ? [] : this.decoder.read(from, bytes);
    const assignments = this.#readAssignments(from, frame);
    if (pieces.length > 0) return this.#labelMessages(pieces, frame, now);
    if (frame.kind !== FrameKind.data) return unlabelled("probe", "background");
    // From then on, the processes exchange the stop markers that end the simulation.
    if (now >= SCENES.order.faultPeriodMs) return unlabelled("acknowledgement", "background");
    if (assignments.length > 0) return this.#labelAssignments(assignments);
    if (frame.kinds.includes(SegmentKind.order)) return unlabelled("ordering information", "order");
    return this.#labelAck(frame);
  }

  #readAssignments(from: ProcessId, frame: Frame): Assignment[] {
    const view = this.#views.get(from);
    const isFromSequencer = ORDER_TRAITS[this.#order].hasSequencer &&
      frame.kind === FrameKind.data && frame.from === INITIAL_SEQUENCER;
    if (!isFromSequencer || view?.members.length !== frame.acks.length) return [];
    return this.#positionCounters
      .getOrInsertComputed(view, () => new PositionCounter(view, this.decoder))
      .read(from, frame);
  }

  #labelAssignments(assignments: readonly Assignment[]): Label {
    const { position, sender, seq } = assignments[0]!;
    const text = `position ${position}`;
    const more = assignments.length === 1 ? "" : ` +${assignments.length - 1}`;
    return {
      shown: {
        description: "order message",
        chip: { text: `${text} for ${this.#labels.name(sender, seq)}${more}`, process: null },
        mark: { kind: "detail", text, process: null },
        sendRule: "assign",
        receiveRule: "receive-order",
      },
      purpose: "order",
    };
  }

  /** Only Lamport's order needs acks for more than reliability. */
  #labelAck({ clock, gaps }: Frame): Label {
    if (!this.#labels.showsDetails) return unlabelled("acknowledgement", "ack");
    if (!ORDER_TRAITS[this.#order].hasClock) {
      return gaps.length > 0 ? RESEND_REQUEST_LABEL : unlabelled("acknowledgement", "ack");
    }
    return {
      shown: {
        description: "acknowledgement",
        chip: { text: labelAck(clock), process: null },
        sendRule: "send-ack",
        receiveRule: "receive-ack",
      },
      purpose: "ack",
    };
  }

  #labelMessages(pieces: readonly MessagePiece[], frame: Frame, now: Millis): Label {
    const messages = pieces.map(({ sender, seq }) => this.#labels.name(sender, seq));
    const { sender, seq } = pieces[0]!;
    const [firstSentAt] = messages.map((name) => this.#firstSendTimes.getOrInsert(name, now));
    const isRepair = firstSentAt !== now;
    const single = isRepair
      ? `${messages[0]} resent`
      : this.#labels.stamp(sender, seq, frame.timestamps[0]!);
    const text = messages.length === 1 ? single : `${messages[0]} +${messages.length - 1}`;
    return {
      shown: {
        description: `message ${messages.join(", ")}`,
        chip: { text, process: sender },
        isRepair,
      },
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
  return { shown: { description, chip: null }, purpose };
}
