/** The coverage points that simulation campaigns of persistent multicast must reach. */

import { CoveragePoint } from "../../base/coverage.ts";

/** Coverage points in the coordinator and the participant. */
export const PERSISTENT_COVERAGE_POINTS = {
  // Requests.
  duplicateRequest: new CoveragePoint("a duplicate request got the cached reply"),
  outcomeUnknown: new CoveragePoint("a retry was refused because its cached reply may be gone"),
  cachedRepliesPruned: new CoveragePoint("old cached replies were pruned"),
  batchFailed: new CoveragePoint("the store failed, and a batch was rolled back"),
  takeOverRefused: new CoveragePoint("a process was prevented from replacing a live one"),
  replacedProcessRefused: new CoveragePoint("a process that had been replaced was refused"),
  sessionlessRefused: new CoveragePoint(
    "an old process was prevented from disconnecting a live one",
  ),
  fenced: new CoveragePoint("a request with an outdated fencing token was refused"),
  pipelineFenced: new CoveragePoint("several pipelined requests were resent with a new token"),
  // Restores.
  restoreDetected: new CoveragePoint("a participant's log showed that the store had been restored"),
  readmitted: new CoveragePoint("a member that a restore had removed was readmitted"),
  revivedMemberRemoved: new CoveragePoint("a member that a restore had revived was removed again"),
  branchRevisited: new CoveragePoint("a log skipped messages that it had from an abandoned branch"),
  offerDoubted: new CoveragePoint("a participant asked a coordinator to prove that it still leads"),
  deletedMessagesSkipped: new CoveragePoint(
    "a member skipped messages that had been deleted from the store",
  ),
  // Members.
  reconnectedInTime: new CoveragePoint("a member reconnected within td"),
  reconnectedLate: new CoveragePoint("a member reconnected after td, and missed messages"),
  moved: new CoveragePoint("a member moved to a new address"),
  suspected: new CoveragePoint("a member's heartbeats timed out"),
  markedOffline: new CoveragePoint("a silent online member was marked offline"),
  pruned: new CoveragePoint("messages were pruned"),
  prunedPastCursor: new CoveragePoint("messages that a silent member hadn't received were pruned"),
  pauseDetected: new CoveragePoint("the coordinator detected that it had been paused"),
  // Connections.
  silentLinkClosed: new CoveragePoint("a silent delivery connection was closed"),
  openedTooLate: new CoveragePoint("a delivery connection opened after its session had ended"),
  maxBackoffReached: new CoveragePoint("the reconnection backoff reached its maximum"),
  windowFull: new CoveragePoint("a member's window was full"),
  readFromStore: new CoveragePoint(
    "a member was so far behind that messages were read from the store",
  ),
  cacheEvicted: new CoveragePoint("cached messages were evicted"),
  // Participants.
  duplicatesDropped: new CoveragePoint("a participant dropped duplicate messages"),
  attemptRefused: new CoveragePoint("a participant refused a connection for another session"),
  linkReplaced: new CoveragePoint("a new connection replaced a participant's open one"),
  stateCorrected: new CoveragePoint("a participant corrected its state from the coordinator's"),
} as const satisfies Readonly<Record<string, CoveragePoint>>;

/** Coverage points in the coordinators of a replicated store. */
export const REPLICATION_COVERAGE_POINTS = {
  raceLost: new CoveragePoint(
    "a coordinator tried to take over, and another one had written first",
  ),
  leaderReplaced: new CoveragePoint("a leader found out that another coordinator had taken over"),
  leaderSteppedDown: new CoveragePoint("a leader couldn't reach the stream, and stepped down"),
  replicaPaused: new CoveragePoint("a coordinator detected that it had been paused"),
  appendAckLost: new CoveragePoint(
    "an entry turned out to be stored although its acknowledgement was lost",
  ),
  batchSplit: new CoveragePoint("a batch was split into several entries"),
  bisected: new CoveragePoint("an entry was searched for in the stream"),
  purged: new CoveragePoint("entries were deleted from the stream"),
  reopened: new CoveragePoint(
    "a coordinator was so far behind that it restarted from the checkpoint",
  ),
  trimDetected: new CoveragePoint("a leader detected that entries had been deleted externally"),
  deletionRecorded: new CoveragePoint(
    "a leader recorded that messages were missing from the stream",
  ),
  restoreRecorded: new CoveragePoint(
    "a coordinator found that the stream had lost its latest state",
  ),
  recreated: new CoveragePoint("a deleted stream was created again"),
  compacted: new CoveragePoint("a leader compacted a stream that was full"),
} as const satisfies Readonly<Record<string, CoveragePoint>>;
