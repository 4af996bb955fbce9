/**
 * What a trial notes. Times are in milliseconds since the first request could be asked, unless they
 * say otherwise.
 *
 * @module
 */

import type { FaultPlan } from "../../core/protocol/fault_plan.ts";
import type { Millis } from "../../core/protocol/process.ts";
import type { Body } from "./messages.ts";

/** `ok`: answered, if only with an error that is a result, such as that a key doesn't exist.
 * `failed`: it certainly had no effect. `unknown`: it may have had one, or have one later. */
export type RequestOutcome = "ok" | "failed" | "unknown";

/** What a client asked, and what it was answered. */
export interface Request {
  readonly client: string;
  readonly node: number;
  /** Its `msg_id`, which `body` lacks. */
  readonly id: number;
  readonly body: Body & { readonly type: string };
  readonly askedAt: Millis;
  /** Whether it was asked after the faults had ended, to see how things have settled. */
  readonly isFinal: boolean;
  /** How many messages had been delivered by then, by all nodes together. */
  readonly deliveriesBefore: number;
  outcome: RequestOutcome;
  answer: Body | null;
  /** Infinity exactly if there is no answer. */
  answeredAt: Millis;
}

/** What a node said that it delivered. */
export interface Delivery {
  readonly node: number;
  readonly message: unknown;
  readonly at: Millis;
}

/** `cut`: its way was cut. `unheard`: its receiver was dead. `underway`: the trial ended first. */
export type Fate = "arrived" | "lost" | "cut" | "unheard" | "underway";

/** A copy of a message on its way. Times are on the host's clock. */
export interface Flight {
  /** Who printed it, whatever it says. */
  readonly from: string;
  readonly to: string;
  readonly body: Body;
  /** Of its line, in characters. */
  readonly length: number;
  readonly sentAt: Millis;
  readonly endedAt: Millis;
  /** The places of these two among all such events, many of which have the same time. */
  readonly sentRank: number;
  readonly endedRank: number;
  readonly fate: Fate;
  /** Whether the network made this copy. */
  readonly isDuplicate: boolean;
}

/** What nodes and services have sent each other. */
export interface Traffic {
  messages: number;
  /** Of their lines. */
  characters: number;
  lost: number;
  cut: number;
  duplicated: number;
  /** How many messages had each type. */
  readonly types: Map<string, number>;
  /** How many messages were handed over how late, by tenths of a millisecond; the last number counts
   * all that were later still. */
  readonly lateness: Uint32Array;
}

/** Why a program can't be tested any further. */
export interface Trouble {
  /** `output`: it printed something wrong. `silence`: it printed nothing. `end`: it has ended.
   * `excess`: it took too much. */
  readonly kind: "output" | "silence" | "end" | "excess";
  readonly node: number;
  /** Sentences without a full stop: what happened, and what to do about it. */
  readonly sentence: string;
  readonly advice: string;
}

/** All that a trial is judged by. */
export interface TrialRecord {
  readonly nodes: number;
  /** In the order in which they were asked. */
  readonly requests: readonly Request[];
  /** In the order in which they were told. */
  readonly deliveries: readonly Delivery[];
  readonly traffic: Traffic;
  /** What was planned; the trial may have ended before some of it. */
  readonly plan: FaultPlan;
  /** When requests and faults ended, or were to. */
  readonly healedAt: Millis;
  readonly endedAt: Millis;
  /** How many requests weren't asked, since all clients of their nodes were waiting. */
  readonly skipped: number;
  /** Whether requests ended early, since their answers had become too much to keep. */
  readonly isFull: boolean;
  readonly trouble: Trouble | null;
}
