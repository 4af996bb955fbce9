/**
 * The recorded anti-entropy steps of one process: its digests, its supplies (replies with the
 * rumors that a digest is missing), and the events that should trigger them.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { Digest, Rumor, SupplyMessage } from "../protocol/messages.ts";

export type { Digest, Rumor, SupplyMessage };

/** A digest or a supply, with the address of its receiver. */
export interface ExchangeMessage {
  readonly to: string;
  readonly message: Digest | SupplyMessage;
}

export type ExchangeAction =
  /** The process sent a digest without having received anything. */
  | { readonly step: "opened"; readonly sent: ExchangeMessage }
  /** The process received a digest. `kept` is its store at that time, oldest first. */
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
    readonly message: SupplyMessage;
    /** Whether any of the rumors was new. */
    readonly isAnyNew: boolean;
    readonly sent: readonly ExchangeMessage[];
  }
  /** The process delivered a rumor. The rumors of a supply precede that supply's step. */
  | { readonly step: "heard"; readonly rumor: Rumor }
  | { readonly step: "peer"; readonly address: string; readonly isUp: boolean }
  /** The process's last hot rumor cooled. */
  | { readonly step: "cooled" }
  /** A pause has ended. */
  | { readonly step: "resumed" }
  /**
   * The process crashed or started to leave, or the run ended. A paused process is first `resumed`.
   */
  | { readonly step: "stopped" };

/** A step, with the observer's time and the process's own. */
export type ExchangeStep = ExchangeAction & { readonly at: Millis; readonly localAt: Millis };

/** The steps of one process, in order. */
export interface ExchangeLog {
  readonly node: ProcessId;
  readonly steps: readonly ExchangeStep[];
}

/** The limits that anti-entropy must respect. */
export interface ExchangeLimits {
  /** The mean time between two exchanges; null if anti-entropy is off. */
  readonly intervalMs: Millis | null;
  readonly maxSupplyRumors: number;
  /** The maximum number of UTF-16 units in a supply of several rumors. */
  readonly maxSupplyUnits: number;
  /** An exchange that is triggered ahead of schedule starts within this time. */
  readonly earlyExchangeMs: Millis;
  /** A digest without an answer is repeated after this time. */
  readonly answerTimeoutMs: Millis;
  /** How often an unanswered digest is repeated. */
  readonly maxRetries: number;
  readonly maxTimerDelayMs: Millis;
}
