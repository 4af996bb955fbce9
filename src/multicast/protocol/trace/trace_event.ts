/** The events of a trace. Processes are positions in the view of the latest `view` event. */

import type { ProcessId } from "../../../base/process.ts";
import type { Blocker } from "../frame.ts";

/** A segment, and what it means to the application. */
export interface TracedSegment {
  readonly sender: ProcessId;
  /**
   * `fragment` is any part of a message but the last, and `placement` serves to choose a sequencer.
   * A segment is `missing` until all earlier ones have arrived too, since only they tell which
   * message it belongs to. An `old` one is no longer in the tracer's history.
   */
  readonly kind:
    | "message"
    | "fragment"
    | "stop"
    | "dependencies"
    | "positions"
    | "placement"
    | "missing"
    | "old";
  /** The message's number in this view, from 1; 0 for the other kinds. */
  readonly messageSeq: number;
  /** The number of the message's earlier fragments. */
  readonly fragmentIndex: number;
  /** The Lamport timestamp; NaN if there is none, or it is unknown. */
  readonly time: number;
}

export interface TracedMember {
  readonly name: string;
  /** The number of its messages that the group delivered in earlier views. */
  readonly deliveredBefore: number;
  /** The application has its messages up to this one from before an exclusion, and skips them. */
  readonly skippedUpTo: number;
}

export interface TracedView {
  readonly number: number;
  readonly self: ProcessId;
  readonly members: readonly TracedMember[];
}

export type TraceStep =
  | { readonly type: "view"; readonly view: TracedView }
  | { readonly type: "admitted" | "freeze" }
  | { readonly type: "ready"; readonly isRelayed: boolean }
  | { readonly type: "sequencer" | "send-probe" | "receive-probe"; readonly peer: ProcessId }
  | {
    readonly type: "send-hello" | "receive-hello";
    readonly peer: ProcessId;
    /** Whether the hello's sender has a hello from every member. */
    readonly isReady: boolean;
  }
  | {
    readonly type: "multicast" | "receive";
    readonly segment: TracedSegment;
    /** The segments that dependencies or positions refer to. */
    readonly references: readonly TracedSegment[];
    readonly previousClock: number;
  }
  | {
    readonly type: "send" | "retransmit";
    /** Null for all other members. */
    readonly peer: ProcessId | null;
    readonly segments: readonly TracedSegment[];
  }
  | {
    readonly type: "send-ack";
    readonly peer: ProcessId | null;
    /** The latest acknowledged segment of each sender, where that has changed. */
    readonly segments: readonly TracedSegment[];
    readonly time: number;
  }
  | {
    readonly type: "receive-ack";
    readonly peer: ProcessId;
    readonly segments: readonly TracedSegment[];
    readonly time: number;
    /** Whether the time doesn't count yet, because the ack has overtaken a message. */
    readonly isEarly: boolean;
  }
  | {
    readonly type: "send-announcement" | "receive-announcement";
    /** Null for all other members. */
    readonly peer: ProcessId | null;
    /** The sender's last segment that enough members have. */
    readonly segment: TracedSegment;
    /** The lowest clock that the sender has heard; NaN if the order has none. */
    readonly time: number;
  }
  | {
    readonly type: "send-nack" | "receive-nack" | "early" | "drop" | "recover";
    readonly peer: ProcessId;
    /** The number of segments, or of recovered datagrams. */
    readonly count: number;
  }
  | { readonly type: "duplicate" | "discard"; readonly segments: readonly TracedSegment[] }
  | {
    readonly type: "queue";
    /** The first few of the `count` held-back segments. */
    readonly segments: readonly TracedSegment[];
    readonly count: number;
    readonly blockers: readonly Blocker[];
  }
  | { readonly type: "deliver"; readonly segment: TracedSegment; readonly isFlush: boolean };

/** A step, and the logical clock after it, which is NaN if the order has none. */
export type TraceEvent = TraceStep & { readonly clock: number };

/** Must not call back into the protocol. */
export type TraceListener = (event: TraceEvent) => void;
