/**
 * The recorded anti-entropy steps of one process: its digests, its supplies (replies with the
 * rumors that a digest doesn't list), and the events that should trigger an exchange.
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
  /** The process started an exchange by sending a digest. */
  | { readonly step: "opened"; readonly sent: ExchangeMessage }
  /**
   * The process received a digest. `kept` holds the rumors in its store at that time, oldest first.
   */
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
  /**
   * The process delivered a rumor. For the rumors in a supply, these steps precede the `supply`
   * step.
   */
  | { readonly step: "heard"; readonly rumor: Rumor }
  | { readonly step: "peer"; readonly address: string; readonly isUp: boolean }
  /** The process's last hot rumor cooled. */
  | { readonly step: "cooled" }
  /** A pause has ended. */
  | { readonly step: "resumed" }
  /**
   * The process crashed or started to leave, or the run ended. For a paused process, a `resumed`
   * step is recorded first.
   */
  | { readonly step: "stopped" };

/** A step, with its time on the observer's clock (`at`) and on the process's clock (`localAt`). */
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
  /** The maximum total text length of a supply with several rumors, in UTF-16 units. */
  readonly maxSupplyTextLength: number;
  /** An exchange that is triggered ahead of schedule starts within this time. */
  readonly earlyExchangeMs: Millis;
  /** A digest that gets no reply is retried after this time. */
  readonly replyTimeoutMs: Millis;
  /** The maximum number of retries for a digest that gets no reply. */
  readonly maxRetries: number;
  readonly maxTimerDelayMs: Millis;
}
