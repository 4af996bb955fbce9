/** The Prometheus metrics of a participant. */

import { gauge, type Metrics } from "../../os/metrics.ts";
import type { ParticipantHost } from "../host/participant_host.ts";

export const PARTICIPANT_METRICS: Metrics<
  Pick<ParticipantHost, "state" | "isConnected" | "lastSeq">
> = {
  mpcomm_participant_online: gauge(
    "1 while the participant is online",
    ({ state }) => Number(state === "online"),
  ),
  mpcomm_participant_connected: gauge(
    "1 while the participant has a delivery connection",
    ({ isConnected }) => Number(isConnected),
  ),
  mpcomm_participant_latest_message: gauge(
    "The sequence number of the latest message in the participant's log",
    ({ lastSeq }) => lastSeq,
  ),
};
