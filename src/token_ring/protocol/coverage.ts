/** The code paths of a token ring node that simulation campaigns must cover. */

import { CoveragePoint } from "../../base/coverage.ts";

export const RING_COVERAGE_POINTS = {
  // The token.
  tokenRepeated: new CoveragePoint("a duplicate token was only acknowledged"),
  tokenOutdated: new CoveragePoint("a token of an earlier epoch was refused"),
  tokenMisaddressed: new CoveragePoint("a token arrived for an earlier incarnation"),
  tokenUnanswered: new CoveragePoint("a member never acknowledged the token"),
  unreachableSkipped: new CoveragePoint("the order changed because a member couldn't be reached"),
  unreachableRemoved: new CoveragePoint("a member was removed because it couldn't be reached"),
  steppedDown: new CoveragePoint("a node without a quorum passed the token on and left the view"),
  supersededInUse: new CoveragePoint("a token was replaced while the lock was still in use"),
  idleMembersSkipped: new CoveragePoint("the token skipped members that weren't waiting"),
  // The lock.
  leaseExpired: new CoveragePoint("a lease ran out while the lock was in use"),
  answerFromBeforeSleep: new CoveragePoint(
    "an answer arrived to a lease request from before a sleep",
  ),
  withdrawnWhenDue: new CoveragePoint("a request was withdrawn when it was about to be served"),
  fencesExhausted: new CoveragePoint("a lease had no fencing numbers left"),
  supportRetransmitted: new CoveragePoint("support was repeated because the renewals had stopped"),
  // Elections.
  candidateYielded: new CoveragePoint("a candidate voted for a rival in the same epoch"),
  votedAgain: new CoveragePoint("a candidate asked again for a vote that it already had"),
  outdatedRefused: new CoveragePoint(
    "a candidate was refused by a node that had seen a later token",
  ),
  supporterRefused: new CoveragePoint("a candidate was refused because of a lease"),
  campaignSuperseded: new CoveragePoint("a candidate abandoned its epoch for a higher one"),
  preVoteRefused: new CoveragePoint("a pre-vote was refused because the token was seen recently"),
  // Machine lists.
  startCompleted: new CoveragePoint("a node collected the reports for a start of the ring"),
  startJoined: new CoveragePoint("a node joined a start that another node had completed"),
  otherListLearned: new CoveragePoint("a waiting node learned of a ring with another list"),
  // Members.
  memberReplaced: new CoveragePoint("a member was replaced by its machine's next process"),
  leftUnnoticed: new CoveragePoint("a node left before the others had noticed"),
  noSuccessor: new CoveragePoint("a token had nowhere to go"),
  majorityLost: new CoveragePoint("a node found that it can't reach a majority"),
} as const satisfies Readonly<Record<string, CoveragePoint>>;
