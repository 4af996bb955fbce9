/** The coverage points that simulation campaigns of persistent multicast must reach. */

import { Landmark } from "../../core/protocol/landmark.ts";

/** Coverage points in the coordinator and the participant. */
export const PERSISTENT_LANDMARKS = {
  // Requests.
  answeredAgain: new Landmark("a duplicate request got the same answer"),
  answersForgotten: new Landmark("old answers were pruned"),
  batchFailed: new Landmark("the store failed, and a batch was rolled back"),
  placeRefused: new Landmark("a process was prevented from replacing a live one"),
  replacedRefused: new Landmark("a process that had been replaced was refused"),
  strangerRefused: new Landmark("an old process was prevented from disconnecting a live one"),
  fenced: new Landmark("a request with an outdated fencing token was refused"),
  // Restores.
  restoreNoticed: new Landmark("a participant's log showed that the store had been restored"),
  readmitted: new Landmark("a member that a restore had removed was readmitted"),
  revivedRemoved: new Landmark("a member that a restore had revived was removed again"),
  deletedSkipped: new Landmark("a member skipped messages that had been deleted from the store"),
  // Members.
  returnedInTime: new Landmark("a member reconnected within td"),
  returnedLate: new Landmark("a member reconnected after td, and missed messages"),
  moved: new Landmark("a member moved to a new address"),
  seemedDead: new Landmark("a member's heartbeats timed out"),
  gaveUp: new Landmark("a silent online member was marked offline"),
  pruned: new Landmark("messages were pruned"),
  prunedPast: new Landmark("messages that a silent member hadn't received were pruned"),
  overslept: new Landmark("the coordinator detected that it had been paused"),
  // Connections.
  silentDropped: new Landmark("a silent delivery connection was closed"),
  openedTooLate: new Landmark("a delivery connection opened after its session had ended"),
  slowestRetry: new Landmark("the reconnection backoff reached its maximum"),
  windowFull: new Landmark("a member's window was full"),
  readFromStore: new Landmark("a member was so far behind that messages were read from the store"),
  recentForgotten: new Landmark("cached messages were evicted"),
  // Participants.
  repeatedDropped: new Landmark("a participant dropped duplicate messages"),
  attemptRefused: new Landmark("a participant refused a connection for another session"),
  linkReplaced: new Landmark("a new connection replaced a participant's open one"),
  toldOtherwise: new Landmark("a participant corrected its state from the coordinator's"),
} as const satisfies Readonly<Record<string, Landmark>>;

/** Coverage points in the coordinators of a replicated store. */
export const REPLICATION_LANDMARKS = {
  raceLost: new Landmark("a coordinator tried to take over, and another one had written first"),
  leaderReplaced: new Landmark("a leader found out that another coordinator had taken over"),
  leaderGaveUp: new Landmark("a leader couldn't reach the stream, and stepped down"),
  wasStopped: new Landmark("a coordinator detected that it had been paused"),
  appendedUnheard: new Landmark(
    "an entry turned out to be stored although its acknowledgement was lost",
  ),
  batchCut: new Landmark("a batch was split into several entries"),
  bisected: new Landmark("an entry was searched for in the stream"),
  purged: new Landmark("entries were deleted from the stream"),
  readAnew: new Landmark("a coordinator was so far behind that it restarted from the checkpoint"),
  trimNoticed: new Landmark("a leader detected that entries had been deleted externally"),
  deletionRecorded: new Landmark("a leader recorded that messages were missing from the stream"),
  restoreRecorded: new Landmark("a coordinator found that the stream had lost its latest state"),
  recreated: new Landmark("a deleted stream was created again"),
  compacted: new Landmark("a leader compacted a stream that was full"),
} as const satisfies Readonly<Record<string, Landmark>>;
