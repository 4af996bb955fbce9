/** The code paths of the gossip protocol that simulation campaigns must cover. */

import { Landmark } from "../../core/protocol/landmark.ts";

export const GOSSIP_LANDMARKS = {
  gapGivenUp: new Landmark("a node skipped the oldest gap in the rumors that it had seen"),
  listFull: new Landmark("a node dropped a rumor because its list was full"),
  supplyCut: new Landmark("a node was missing more than fits into one supply"),
  askedAnother: new Landmark("no supply arrived, and another node was asked"),
  askedBack: new Landmark("a node that received a digest was missing rumors itself"),
  hotTooLong: new Landmark("a rumor was hot for the longest time allowed"),
  requestedAgain: new Landmark("a large rumor didn't arrive, and was requested again"),
  leftUnheard: new Landmark("a node left although its last rumors were unconfirmed"),
  leftInVain: new Landmark("a node left although too few had acknowledged its departure"),
  contradicted: new Landmark("a node refuted that it was suspect or dead"),
  outlived: new Landmark("a node took its name back from a process that was gone"),
  disputed: new Landmark("nodes disagreed on whether another was dead"),
  soughtAgain: new Landmark("a node retried a contact that had gone down"),
  expired: new Landmark("a suspicion timed out"),
  memberForgotten: new Landmark("a node evicted a member that was down, to make room for another"),
  refused: new Landmark("a confirmed refusal ended a suspicion early"),
  refusalDisproved: new Landmark("a node whose port had refused was reached after all"),
  relayed: new Landmark("a node answered a ping that was sent for another"),
  newsDropped: new Landmark("the queue of membership updates overflowed"),
  inquired: new Landmark("a missing receipt was requested"),
  pulled: new Landmark("a node in push mode was pulled, and pulled back"),
  late: new Landmark("a process noticed that it had been paused"),
};
