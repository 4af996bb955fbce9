/**
 * The messages between the lab and its probes: JSON lines on the probe's stdin and stdout. The
 * field names are part of the format.
 */

import type { Address } from "../../../base/address.ts";
import type { Transport } from "../../protocol/messages.ts";

export interface ProbePort extends Address {
  readonly transport: Transport;
}

/** The first message to a probe. */
export interface ProbePlan {
  /** A unique ID for this check. */
  readonly check: string;
  /** The index of the probe's host. */
  readonly self: number;
  readonly listen: readonly ProbePort[];
  /** The secret with which deployed processes authenticate datagrams; null if there are none. */
  readonly secret: string | null;
  /** Whether the probe may send datagrams; false while a run is in progress. */
  readonly sends: boolean;
}

export interface ProbeTarget extends ProbePort {
  /** The index of the path. */
  readonly path: number;
  /** The index of the host that should reply. */
  readonly to: number;
  /**
   * Whether a deployed process holds the port, in which case the target host's probe can't reply.
   */
  readonly isServed: boolean;
}

/**
 * The second message to a probe: the targets that the probe should test until its stdin is closed.
 */
export interface ProbeCommand {
  readonly targets: readonly ProbeTarget[];
}

/**
 * The first message from a probe, which reports that the probe is listening on every port that was
 * free.
 */
export interface ProbeReady {
  /**
   * The ports that are in use. `answers` is true if the port's owner is a group process that
   * replies to probes.
   */
  readonly taken: readonly (ProbePort & { readonly answers: boolean })[];
  /**
   * The index of another host in this check that is the same machine, and whose probe holds the
   * ports.
   */
  readonly sameAs?: number | undefined;
}

/** The second message from a probe, which acknowledges the targets. `PathUpdate`s follow. */
export interface ProbeStarted {
  /** The probe's clock, in Unix milliseconds. */
  readonly clock: number;
}
