/** The code paths of the gossip protocol that simulation campaigns must cover. */

import { CoveragePoint } from "../../base/coverage.ts";

export const GOSSIP_COVERAGE_POINTS = {
  gapSkipped: new CoveragePoint("a node skipped the oldest gap in the rumors that it had seen"),
  storeFull: new CoveragePoint("a node dropped a rumor because its store was full"),
  supplyTruncated: new CoveragePoint(
    "a node was missing more rumors than fit into one supply message",
  ),
  exchangeRetried: new CoveragePoint("no supply message arrived, so another node was asked"),
  digestReturned: new CoveragePoint("a node that received a digest was missing rumors itself"),
  hotTooLong: new CoveragePoint("a rumor was hot for the longest time allowed"),
  requestedAgain: new CoveragePoint("a large rumor didn't arrive, and was requested again"),
  leftUnconfirmed: new CoveragePoint("a node left although its last rumors were unconfirmed"),
  leftUnacknowledged: new CoveragePoint(
    "a node left although too few members had acknowledged its departure",
  ),
  refuted: new CoveragePoint("a node refuted a report that it was suspect or dead"),
  nameReclaimed: new CoveragePoint("a node took its name back from a process that was gone"),
  deathDisputed: new CoveragePoint("nodes disagreed on whether another was dead"),
  contactRetried: new CoveragePoint("a node retried a contact that had gone down"),
  suspicionExpired: new CoveragePoint("a suspicion timed out"),
  memberEvicted: new CoveragePoint(
    "a node evicted a member that was down, to make room for another",
  ),
  memberForgotten: new CoveragePoint("a node forgot a member that had been down for long"),
  refusalConfirmed: new CoveragePoint("a confirmed refusal ended a suspicion early"),
  refusalDisproved: new CoveragePoint(
    "a node whose port had refused a connection was later reached",
  ),
  pingRelayed: new CoveragePoint(
    "a node relayed the ack for a ping that it had sent on behalf of another node",
  ),
  updateDropped: new CoveragePoint("the queue of membership updates overflowed"),
  receiptRequested: new CoveragePoint("a missing receipt was requested"),
  pulledBack: new CoveragePoint("a node in push mode was pulled, and pulled back"),
  pauseDetected: new CoveragePoint("a process noticed that it had been paused"),
};
