/** Metrics shared by several commands. */

import type { Refusal, Refusals } from "../codec/refusals.ts";
import { counter, labeled, type Metrics } from "../os/metrics.ts";
import { REFUSAL_LABELS } from "./warnings.ts";

/** Traffic rejected by the authenticator. */
export const AUTHENTICATOR_METRICS: Metrics<{ readonly refusalCounts: Refusals }> = {
  mpcomm_refused_total: labeled(
    "reason",
    "counter",
    "Datagrams and connections that were rejected, for example for lack of a closed group's " +
      "secret",
    // Report zeros too: a counter that first appears with a non-zero value shows no increase.
    ({ refusalCounts }) =>
      Object.keys(REFUSAL_LABELS).map((reason) => [reason, refusalCounts[reason as Refusal] ?? 0]),
  ),
};

/** Datagram counters. */
export const TRAFFIC_METRICS: Metrics<{
  readonly datagrams: number;
  readonly bytes: number;
  readonly unsent: number;
  readonly malformed: number;
}> = {
  mpcomm_sent_datagrams_total: counter("Datagrams sent", ({ datagrams }) => datagrams),
  mpcomm_sent_bytes_total: counter("Bytes sent, without network headers", ({ bytes }) => bytes),
  mpcomm_unsent_datagrams_total: counter(
    "Datagrams that this machine couldn't send",
    ({ unsent }) => unsent,
  ),
  mpcomm_malformed_datagrams_total: counter(
    "Datagrams that couldn't be decoded",
    ({ malformed }) => malformed,
  ),
};

/** A TCP server's connection counters. */
export const SERVER_METRICS: Metrics<{
  readonly accepted: number;
  readonly rejectedAtLimit: number;
  readonly malformed: number;
}> = {
  mpcomm_accepted_connections_total: counter("Connections served", ({ accepted }) => accepted),
  mpcomm_excess_connections_total: counter(
    "Connections closed immediately because there were too many",
    ({ rejectedAtLimit }) => rejectedAtLimit,
  ),
  mpcomm_malformed_connections_total: counter(
    "Connections that sent malformed data",
    ({ malformed }) => malformed,
  ),
};
