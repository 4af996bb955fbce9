/** Turns the events of one process's trace into sentences, and into fields for JSON. */

import { plural } from "../../base/plural.ts";
import type { ProcessId } from "../../base/process.ts";
import type { TracedSegment, TracedView, TraceEvent } from "../protocol/trace/trace_event.ts";
import {
  describeArrival,
  describeBlockers,
  describeGap,
  describeInstalledView,
  describeMessageEvent,
  labelAck,
  listNames,
  PROCESS_NOTES,
  withTimestamp,
} from "./order_sentences.ts";

type EventOf<Type extends TraceEvent["type"]> = TraceEvent & { readonly type: Type };

/** A sentence names at most this many segments. */
const MAX_NAMED_SEGMENTS = 5;

/** An event for the user. Its fields are those of the JSON event `trace`. */
export interface TraceRecord {
  readonly type: TraceEvent["type"] | "skip";
  readonly clock: number | null;
  /** Contains the members' names unescaped. */
  readonly text: string;
  readonly peer?: string | null;
  readonly messages?: readonly MessageRecord[];
  readonly waitingFor?: readonly { readonly name: string; readonly reason: string }[];
}

interface MessageRecord {
  readonly kind: TracedSegment["kind"];
  readonly sender: string;
  readonly seq: number | null;
  readonly time: number | null;
}

export class TraceFormatter {
  /** Only `admitted`, which names nobody, can precede the first view. */
  #view!: TracedView;

  /** Must be called with every event, in order. */
  format(event: TraceEvent): TraceRecord {
    if (event.type === "view") this.#view = event.view;
    const segments = "segment" in event ? [event.segment] : "segments" in event && event.segments;
    return {
      type: event.type === "deliver" && this.#isSkipped(event.segment) ? "skip" : event.type,
      clock: nullIfNaN(event.clock),
      text: this.#describe(event),
      ...("peer" in event && { peer: event.peer === null ? null : this.#name(event.peer) }),
      ...(segments && { messages: segments.map((segment) => this.#toRecord(segment)) }),
      ...(event.type === "queue" && {
        waitingFor: event.blockers.map(({ process, reason }) => ({
          name: this.#name(process),
          reason,
        })),
      }),
    };
  }

  #describe(event: TraceEvent): string {
    if (event.type === "admitted") return "admitted to the group; waiting for its state";
    const self = this.#self;
    const peer = "peer" in event && event.peer !== null ? this.#name(event.peer) : "all";
    switch (event.type) {
      case "view":
        return this.#describeView(event);
      case "send-hello":
        return `${self} sent ${labelHandshake(event)} to ${peer}`;
      case "receive-hello":
        return describeArrival(labelHandshake(event), peer, self);
      case "ready":
        return event.isRelayed
          ? "handshake done: everyone is ready; in this large group, senders relay the acks"
          : "handshake done: everyone has heard from everyone";
      case "sequencer":
        return `${peer} is the sequencer`;
      case "multicast":
      case "receive":
        return this.#describeSegment(event);
      case "send":
        return `${self} sent ${this.#list(event.segments)} to ${peer}`;
      case "retransmit":
        return `${self} retransmitted ${this.#list(event.segments)} to ${peer}`;
      case "send-ack":
        return `${self} sent ${labelAck(event.time)} to ${peer}${this.#describeAcked(event)}`;
      case "receive-ack":
        return describeArrival(labelAck(event.time), peer, self) + this.#describeAcked(event) +
          (event.isEarly ? `; its time counts only after ${peer}'s earlier messages` : "");
      case "send-announcement":
        return `${self} announced to ${peer}: ${this.#describeAnnounced(event)}`;
      case "receive-announcement":
        return `${describeArrival("an announcement", peer, self)}: ${
          this.#describeAnnounced(event)
        }`;
      case "send-probe":
        return `${self} asked ${peer} for an ack`;
      case "receive-probe":
        return describeArrival("a request for an ack", peer, self);
      case "send-nack":
        return `${self} asked ${peer} to retransmit ${countSegments(event)}`;
      case "receive-nack":
        return `${peer} asked ${self} to retransmit ${countSegments(event)}`;
      case "early":
        return `${describeArrival(countSegments(event), peer, self)} early; ${describeGap(peer)}`;
      case "drop":
        return `${self} dropped ${countSegments(event)} of ${peer}: already buffered, or no room`;
      case "recover":
        return `${self} recovered ${plural(event.count, "datagram")} of ${peer} from parity`;
      case "duplicate":
        return `${self} ignored a duplicate of ${this.#list(event.segments)}`;
      case "queue":
        return this.#describeQueue(event);
      case "deliver":
        return this.#describeDelivery(event);
      case "freeze":
        return `${self} is ${PROCESS_NOTES.frozen}`;
      case "discard":
        return `${self} discarded ${this.#list(event.segments)} with the old view; ` +
          "surviving senders multicast again";
    }
  }

  #describeView({ view, clock }: EventOf<"view">): string {
    const names = view.members.map(({ name }) => name);
    const sentence = describeInstalledView(this.#self, view.number, names);
    return Number.isNaN(clock) ? sentence : `${sentence}; clock ${clock}`;
  }

  #describeSegment(event: EventOf<"multicast" | "receive">): string {
    const { type, segment, references, previousClock, clock } = event;
    const sentence = describeMessageEvent(this.#self, type, this.#labelWithTime(segment));
    if (segment.kind === "dependencies") {
      return `${sentence}: ${this.#list(references)} must come first`;
    }
    if (segment.kind === "positions") return `${sentence}: deliver up to ${this.#list(references)}`;
    if (Number.isNaN(clock)) return sentence;
    const base = type === "multicast" ? previousClock : `max(${previousClock}, ${segment.time})`;
    return `${sentence}; clock ${base} + 1 = ${clock}`;
  }

  #describeAcked({ segments }: EventOf<"send-ack" | "receive-ack">): string {
    return segments.length === 0 ? "" : `, for ${this.#list(segments)}`;
  }

  #describeAnnounced(
    { segment, time }: EventOf<"send-announcement" | "receive-announcement">,
  ): string {
    if (Number.isNaN(time)) return `enough members have ${this.#label(segment)}`;
    return `all have ${this.#label(segment)}, and have reached time ${time}`;
  }

  #describeQueue({ segments, count, blockers }: EventOf<"queue">): string {
    const labels = withOmittedCount(segments.map((segment) => this.#labelWithTime(segment)), count);
    const queue = `queue [${labels.join(", ")}]`;
    const wait = describeBlockers(blockers, segments[0]?.time ?? NaN, {
      process: (p) => this.#name(p),
      // It has no number yet, because it may turn out to be a stop marker.
      nextMessage: (p) => `the next message of ${this.#name(p)}`,
    });
    return wait === null ? queue : `${queue}: ${wait}`;
  }

  #describeDelivery({ segment, isFlush }: EventOf<"deliver">): string {
    const label = this.#labelWithTime({ ...segment, fragmentIndex: 0 });
    if (this.#isSkipped(segment)) {
      return `${this.#self} skipped ${label}: it has delivered it before`;
    }
    const sentence = describeMessageEvent(this.#self, "deliver", label);
    if (isFlush) return `${sentence}: the survivors end the view with it`;
    if (Number.isNaN(segment.time)) return sentence;
    return `${sentence}: all have it, and have reached time ${segment.time}`;
  }

  #list(segments: readonly TracedSegment[]): string {
    const labels = segments.slice(0, MAX_NAMED_SEGMENTS).map((segment) => this.#label(segment));
    return listNames(withOmittedCount(labels, segments.length));
  }

  #labelWithTime(segment: TracedSegment): string {
    return withTimestamp(this.#label(segment), segment.time);
  }

  #label(segment: TracedSegment): string {
    const sender = this.#name(segment.sender);
    const id = `${sender}:${this.#overallSeq(segment)}`;
    switch (segment.kind) {
      case "message":
        return segment.fragmentIndex === 0 ? id : `${id} (last part)`;
      case "fragment":
        return `${id} (part ${segment.fragmentIndex + 1})`;
      case "stop":
        return `${sender}:stop`;
      case "dependencies":
        return `${sender}'s vector clock`;
      case "positions":
        return `${sender}'s positions`;
      case "placement":
        return `${sender}'s choice of sequencer`;
      case "missing":
        return `a missing segment of ${sender}`;
      case "old":
        return `an old segment of ${sender}`;
    }
  }

  #toRecord(segment: TracedSegment): MessageRecord {
    return {
      kind: segment.kind,
      sender: this.#name(segment.sender),
      seq: this.#overallSeq(segment),
      time: nullIfNaN(segment.time),
    };
  }

  /** Returns the message's number over all views, as in the logs; null if it is no message. */
  #overallSeq({ sender, messageSeq }: TracedSegment): number | null {
    return messageSeq === 0 ? null : this.#view.members[sender]!.deliveredBefore + messageSeq;
  }

  #isSkipped(segment: TracedSegment): boolean {
    const seq = this.#overallSeq(segment);
    return seq !== null && seq <= this.#view.members[segment.sender]!.skippedUpTo;
  }

  get #self(): string {
    return this.#name(this.#view.self);
  }

  #name(process: ProcessId): string {
    return this.#view.members[process]!.name;
  }
}

function labelHandshake({ isReady }: { readonly isReady: boolean }): string {
  return isReady ? "handshake (heard from all)" : "handshake";
}

function countSegments({ count }: { readonly count: number }): string {
  return count === 1 ? "a segment" : `${count} segments`;
}

function withOmittedCount(labels: readonly string[], totalCount: number): readonly string[] {
  return totalCount > labels.length ? [...labels, `${totalCount - labels.length} more`] : labels;
}

function nullIfNaN(time: number): number | null {
  return Number.isNaN(time) ? null : time;
}
