import { TRAFFIC_METRICS } from "../../cli/common_metrics.ts";
import { counter, gauge, labeled, type Metrics } from "../../os/metrics.ts";
import type { GossipNodeReport } from "../host/gossip_host.ts";

export const GOSSIP_METRICS: Metrics<GossipNodeReport> = {
  ...TRAFFIC_METRICS,
  mpcomm_gossip_nodes: labeled(
    "state",
    "gauge",
    "Other nodes: up, lost (declared dead), left, or sought (silent contacts in no other state)",
    ({ up, peers, unansweredContacts }) => [
      ["up", up],
      ["lost", peers.filter(({ state }) => state === "dead").length],
      ["left", peers.filter(({ state }) => state === "left").length],
      [
        "sought",
        unansweredContacts.filter(({ name }) => !peers.some((peer) => peer.name === name)).length,
      ],
    ],
  ),
  mpcomm_gossip_heard_rumors_total: counter(
    "Rumors that the node has heard, including its own",
    ({ seenCount }) => seenCount,
  ),
  mpcomm_gossip_duplicate_rumors_total: counter(
    "Rumors received that the node already had",
    ({ duplicates }) => duplicates,
  ),
  mpcomm_gossip_sent_rumors_total: counter(
    "Rumors sent by rumor mongering",
    ({ rumorsSent }) => rumorsSent,
  ),
  mpcomm_gossip_kept_rumors: gauge(
    "Rumors stored for other nodes",
    ({ storedCount }) => storedCount,
  ),
  mpcomm_gossip_hot_rumors: gauge("Rumors that the node is still spreading", ({ hot }) => hot),
  mpcomm_gossip_unheard_rumors: gauge(
    "The node's own rumors that no other node has confirmed",
    ({ unconfirmedCount }) => unconfirmedCount,
  ),
};
