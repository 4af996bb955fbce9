/**
 * Places in the gossip protocol that simulated campaigns must come to.
 *
 * @module
 */

import { Landmark } from "../../core/protocol/landmark.ts";

/** See the module. */
export const GOSSIP_LANDMARKS = {
  gapGivenUp: new Landmark("a node gave up the oldest gap in what it had heard"),
  listFull: new Landmark("a node dropped a rumor because its list was full"),
  supplyCut: new Landmark("a node lacked more than fits into one supply"),
  askedAnother: new Landmark("no supply came, and another node was asked"),
  askedBack: new Landmark("a node that was asked lacked something itself"),
  hotTooLong: new Landmark("a node had told a rumor for the longest time allowed"),
  requestedAgain: new Landmark("a large rumor didn't come, and was requested again"),
  leftUnheard: new Landmark("a node left though nobody answered its last words"),
  leftInVain: new Landmark("a node left though too few had heard its goodbye"),
  contradicted: new Landmark("a node contradicted that it was suspected or dead"),
  outlived: new Landmark("a node took its name back from a process that was gone"),
  disputed: new Landmark("nodes disagreed on whether another was dead"),
  soughtAgain: new Landmark("a node sought a contact that had gone"),
  expired: new Landmark("a suspect's time was up"),
  memberForgotten: new Landmark("a node forgot one that had gone, to have room for another"),
  refused: new Landmark("a confirmed refusal ended a suspicion early"),
  refusalDisproved: new Landmark("a node whose port had refused was reached after all"),
  relayed: new Landmark("a node answered a ping that was sent for another"),
  newsDropped: new Landmark("there was too much news of nodes"),
  inquired: new Landmark("a receipt didn't come, and was asked for"),
  pulled: new Landmark("a node that only tells was asked, and asked back"),
  late: new Landmark("a process noticed that it had stood still"),
};
