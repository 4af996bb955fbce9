/**
 * The messages between the lab and its probes: JSON lines on the probe's stdin and stdout.
 *
 * @module
 */

import type { Address } from "../../../core/protocol/address.ts";
import type { PathNews, Transport } from "../../protocol/messages.ts";

/** A port to listen at. */
export interface ProbePort extends Address {
  readonly transport: Transport;
}

/** The first line for a probe. */
export interface ProbePlan {
  /** Tells this check from others. */
  readonly check: string;
  /** The number of its host. */
  readonly self: number;
  readonly listen: readonly ProbePort[];
  /** The line of the secret with which processes of a deployment take datagrams; null if they run without. */
  readonly secret: string | null;
  /** Whether datagrams may be sent: not if a run is in progress. */
  readonly sends: boolean;
}

/** What a probe is to try. */
export interface ProbeTarget extends ProbePort {
  /** The number of the path. */
  readonly path: number;
  /** The number of the host that should be there. */
  readonly to: number;
  /** Whether a process of a deployment has that port, so no probe answers. */
  readonly isServed: boolean;
}

/** The second line: try these, until the end of the input. */
export interface ProbeOrder {
  readonly targets: readonly ProbeTarget[];
}

/** The first line from a probe: it listens, except where something else does. */
export interface ProbeReady {
  /** The ports that are in use; `answers` if it is a process of a group that answers probes. */
  readonly taken: readonly (ProbePort & { readonly answers: boolean })[];
  /** The number of another host of this check, if that is the same machine and has the ports. */
  readonly sameAs?: number | undefined;
}

/** The second line: it has its order. */
export interface ProbeStarted {
  /** Its clock, in milliseconds since 1970. */
  readonly clock: number;
}

/** All further lines. */
export type ProbeNews = PathNews;
