/** `mpcomm help td`. */

import { examples, heading, items, paragraph } from "../../../cli/topics/topic.ts";
import { formatDuration } from "../../../os/parse_quantity.ts";
import { COORDINATOR_LIMITS, HEARTBEAT_TIMEOUT_MS } from "../../../persistent/protocol/limits.ts";
import {
  MAX_MEMBERS as MAX_PARTICIPANTS,
  MAX_PAYLOAD_BYTES,
} from "../../../persistent/protocol/messages.ts";

export const title = "td, the persistence threshold: what a participant gets after being offline";

export const blocks = [
  paragraph(
    "A coordinator puts all messages in one sequence, and keeps them for members who are " +
      "offline. td, in seconds, is how long a member may be away and still get all of them. It " +
      "is the second line of the coordinator's config file, or --td.",
  ),
  heading("The rule"),
  paragraph(
    "What a returning member receives depends on how long it was offline:",
  ),
  items(
    [
      "offline <= td",
      "Everything that it missed, however old.",
    ],
    [
      "offline > td",
      "Only the missed messages that were sent at most td before its request arrived. The member " +
      "never gets older ones: its log has a gap, and join reports which numbers are missing.",
    ],
  ),
  paragraph(
    "In both rules, exactly td still counts as within td. All times are whole milliseconds on " +
      "the coordinator's clock, which never goes backwards and keeps counting while the machine " +
      "sleeps. Missed messages are delivered first, in order, then new ones.",
  ),
  heading("When a member counts as offline"),
  items(
    ["disconnect", "From the moment the coordinator processes it."],
    [
      "a crash",
      "From its last heartbeat. An online participant sends one every second; after " +
      `${formatDuration(HEARTBEAT_TIMEOUT_MS)} of silence, another process may take its place.`,
    ],
    [
      "unreachable",
      "A member that stops answering may still be running, so its session lasts for " +
      `${COORDINATOR_LIMITS.offlineTimeoutMs / 60_000} minutes, or for td if that is longer. If ` +
      "the same process answers again within that time, it misses nothing. Otherwise the member " +
      "counts as crashed.",
    ],
    [
      "coordinator down",
      "Members who seemed alive when the coordinator stopped, or its machine went to sleep, count " +
      "as online until it runs again. So they may get more messages, but never fewer.",
    ],
  ),
  heading("Special cases"),
  items(
    ["online", "A member who is online misses nothing, however slow it is and whatever td is."],
    [
      "register",
      "Starts afresh: the member gets everything sent from then on, and nothing from before. " +
      "It is refused while messages are waiting for the member.",
    ],
    ["deregister", "Ends the membership: later messages are never delivered."],
    [
      "td 0",
      "Returning members get only messages sent from the millisecond of their return onwards.",
    ],
  ),
  heading("What is guaranteed, and what isn't"),
  paragraph(
    "msend is answered once the message is on the coordinator's disk (not with --store " +
      ":memory:), and a participant acknowledges a message once it is in its log on disk. So " +
      "killing either at any time neither loses an acknowledged message nor duplicates one in a " +
      "log. A file store has one coordinator and no replica: while that coordinator is down, " +
      "nothing is sent or delivered. With a store on NATS JetStream, another coordinator takes " +
      "over; acknowledged messages are then on a majority of the NATS servers, and on their disks " +
      "if the coordinator says so.",
  ),
  paragraph(
    `Limits: ${MAX_PARTICIPANTS} members, ${MAX_PAYLOAD_BYTES} bytes per message. Messages that ` +
      "no member needs any more are deleted.",
  ),
  heading("Try it"),
  examples({
    "coordinator --listen 127.0.0.1:5100 --td 5 --fresh":
      "start a coordinator; then, in another terminal:",
    "participant --id a --log a.log --coordinator 127.0.0.1:5100 --exec join":
      "type disconnect, let others send, then join before or after 5 s",
    "simulate persistent --td 2s --disconnects 20% --seed 1": "check the rule under crashes",
  }),
];
