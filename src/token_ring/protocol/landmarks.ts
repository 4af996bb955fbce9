/** The code paths of a token ring node that simulation campaigns must cover. */

import { Landmark } from "../../core/protocol/landmark.ts";

export const RING_LANDMARKS = {
  // The token.
  tokenRepeated: new Landmark("a duplicate token was only acknowledged"),
  tokenOutdated: new Landmark("a token of an earlier epoch was refused"),
  tokenMisaddressed: new Landmark("a token arrived for an earlier incarnation"),
  tokenUnanswered: new Landmark("a member never acknowledged the token"),
  deafPassedOver: new Landmark("the order changed because a member couldn't be reached"),
  unreachableRemoved: new Landmark("a member was removed because it couldn't be reached"),
  steppedDown: new Landmark("a node without a quorum passed the token on and left the view"),
  diedInUse: new Landmark("a token was replaced while the lock was still in use"),
  epochUsedUp: new Landmark("a token had no grants left"),
  // The lock.
  leaseOver: new Landmark("a lease ran out while the lock was in use"),
  answerFromBeforeSleep: new Landmark("an answer arrived to a lease request from before a sleep"),
  withdrawnInTurn: new Landmark("a request was withdrawn when it was about to be served"),
  // Elections.
  votedAgain: new Landmark("a candidate asked again for a vote that it already had"),
  outdatedRefused: new Landmark("a candidate was refused by a node that had seen a later token"),
  supporterRefused: new Landmark("a candidate was refused because of a lease"),
  overtaken: new Landmark("a candidate abandoned its epoch for a higher one"),
  preVoteRefused: new Landmark("a pre-vote was refused because the token was seen recently"),
  // Machine lists.
  changeCompleted: new Landmark("a node ended its wait after a change of the list"),
  changeJoined: new Landmark("a node found that the others had completed a change of the list"),
  // Members.
  replaced: new Landmark("a member was replaced by its machine's next process"),
  leftUnnoticed: new Landmark("a node left before the others had noticed"),
  alone: new Landmark("a token had nowhere to go"),
  majorityLost: new Landmark("a node found that it can't reach a majority"),
} as const satisfies Readonly<Record<string, Landmark>>;
