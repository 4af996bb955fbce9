/**
 * What simulated campaigns of persistent multicast must come to.
 *
 * @module
 */

import { Landmark } from "../../core/protocol/landmark.ts";

/** Places in the coordinator and in participants. */
export const PERSISTENT_LANDMARKS = {
  // Requests.
  answeredAgain: new Landmark("a request came again and got the same answer"),
  answersForgotten: new Landmark("answers were forgotten"),
  batchFailed: new Landmark("the store failed, and a batch was undone"),
  placeRefused: new Landmark("a process was refused the place of a living one"),
  replacedRefused: new Landmark("a process that had been replaced was refused"),
  strangerRefused: new Landmark("an old process was kept from ending a living one"),
  fenced: new Landmark("a request with an outdated fencing token was refused"),
  // Restores.
  restoreNoticed: new Landmark("a participant's log showed that the store had been restored"),
  readmitted: new Landmark("a member that a restore had removed was readmitted"),
  revivedRemoved: new Landmark("a member that a restore had brought back was removed again"),
  deletedSkipped: new Landmark("a member skipped messages that had been deleted from the store"),
  // Members.
  returnedInTime: new Landmark("a member came back within td"),
  returnedLate: new Landmark("a member came back after td, and missed messages"),
  moved: new Landmark("a member went on at a new address"),
  seemedDead: new Landmark("a member gave no sign of life for too long"),
  gaveUp: new Landmark("an online member was given up"),
  pruned: new Landmark("messages were pruned"),
  prunedPast: new Landmark("messages were pruned that a silent member hadn't got"),
  overslept: new Landmark("the coordinator noticed that it had slept"),
  // Connections.
  silentDropped: new Landmark("a silent delivery connection was closed"),
  openedTooLate: new Landmark("a delivery connection opened after its session was over"),
  slowestRetry: new Landmark("the pauses between attempts to connect were at their longest"),
  windowFull: new Landmark("a member's window was full"),
  readFromStore: new Landmark("a member was so far behind that messages were read from the store"),
  recentForgotten: new Landmark("messages in memory made room for later ones"),
  // Participants.
  repeatedDropped: new Landmark("a participant got messages again and dropped them"),
  attemptRefused: new Landmark("a participant refused a connection for another session"),
  linkReplaced: new Landmark("a participant got a new connection while it had one"),
  toldOtherwise: new Landmark("a participant learned that the coordinator sees it differently"),
} as const satisfies Readonly<Record<string, Landmark>>;

/** Places in the coordinators of a replicated store. */
export const REPLICATION_LANDMARKS = {
  raceLost: new Landmark("a coordinator tried to take over, and another one had written first"),
  leaderReplaced: new Landmark("a leader found out that another coordinator had taken over"),
  leaderGaveUp: new Landmark("a leader couldn't reach the stream, and gave up"),
  wasStopped: new Landmark("a coordinator noticed that it had been stopped"),
  appendedUnheard: new Landmark("an entry turned out to be stored although its answer was lost"),
  batchCut: new Landmark("a batch was cut into several entries"),
  bisected: new Landmark("an entry was searched for in the stream"),
  purged: new Landmark("entries were deleted from the stream"),
  readAnew: new Landmark("a coordinator was so far behind that it began at the checkpoint"),
  trimNoticed: new Landmark("a leader noticed that somebody had deleted entries"),
  deletionRecorded: new Landmark("a leader recorded that messages were missing from the stream"),
  restoreRecorded: new Landmark("a coordinator found that the stream had lost its latest state"),
  recreated: new Landmark("a deleted stream was created again"),
  compacted: new Landmark("a leader compacted a stream that was full"),
} as const satisfies Readonly<Record<string, Landmark>>;
