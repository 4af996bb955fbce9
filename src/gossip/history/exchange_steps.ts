/**
 * What an observer sees of anti-entropy at one process: its digests and supplies, and the events that
 * should cause them.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { Digest, Rumor, Supply } from "../protocol/messages.ts";

export type { Digest, Rumor, Supply };

/** A digest or a supply, with the address of its receiver. */
export interface ExchangeMessage {
  readonly to: string;
  readonly message: Digest | Supply;
}

/** What happened in a step. */
export type ExchangeAction =
  /** The process sent a digest without having received anything. */
  | { readonly step: "opened"; readonly sent: ExchangeMessage }
  /** It received a digest while it kept these rumors, oldest first. */
  | {
    readonly step: "digest";
    readonly from: string;
    readonly message: Digest;
    readonly kept: readonly Rumor[];
    readonly sent: readonly ExchangeMessage[];
  }
  | {
    readonly step: "supply";
    readonly from: string;
    readonly message: Supply;
    /** Whether it heard any of the rumors for the first time. */
    readonly isAnyNew: boolean;
    readonly sent: readonly ExchangeMessage[];
  }
  /** It heard a rumor; one of a supply comes before that supply's step. */
  | { readonly step: "heard"; readonly rumor: Rumor }
  | { readonly step: "peer"; readonly address: string; readonly isUp: boolean }
  /** Its last hot rumor cooled. */
  | { readonly step: "cooled" }
  /** A pause has ended. */
  | { readonly step: "resumed" }
  /** It crashed or began to leave, or the run ended. A paused process is first `resumed`. */
  | { readonly step: "stopped" };

/** A step, at the observer's time and by the process's own clock. */
export type ExchangeStep = ExchangeAction & { readonly at: Millis; readonly localAt: Millis };

/** The steps of one process, in order. */
export interface ExchangeLog {
  readonly node: ProcessId;
  readonly steps: readonly ExchangeStep[];
}

/** What anti-entropy must keep to. */
export interface ExchangeLimits {
  /** The mean time between two exchanges; null if anti-entropy is off. */
  readonly intervalMs: Millis | null;
  /** The most rumors in a supply. */
  readonly supplyRumors: number;
  /** The most UTF-16 units in a supply of several rumors. */
  readonly supplyUnits: number;
  /** An early exchange starts within this time. */
  readonly soonMs: Millis;
  /** A digest without an answer is repeated after this time. */
  readonly answerMs: Millis;
  /** How often it is repeated. */
  readonly retries: number;
  /** How late a timer may fire. */
  readonly lateMs: Millis;
}
