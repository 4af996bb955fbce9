/** The scene of persistent multicast. */

import type { Scene } from "./scene.ts";

export const PERSISTENT_SCENE: Scene = {
  title: "Persistent multicast",
  introduction:
    "The coordinator keeps messages for offline members for a time td, here one second. A member that " +
    "returns within td gets them all, and a later one gets only those of the last td. " +
    "Disconnect a member, and watch its countdown.",
  sendLabel: "Multicast",
  queueTitle: "Backlog",
  logTitle: "Message logs",
  logLegend: "#5 p0 is message 5, sent by p0. ✗ marks a message that the member missed or logged " +
    "twice, and – one from before it registered.",
  flagLegend: "missed",
  diagramLegend: { input: "stored", output: "delivery" },
  tdMs: 1000,
  diagramPxPerMs: 0.25,
  hasCoordinator: true,
  faultPeriodMs: 12_000,
  startMs: 1200,
  playbackRate: 0.14,
  bugs: [
    { name: "td-as-count" },
    { name: "ack-before-commit" },
    { name: "retry-stored-twice" },
    { name: "dedup-forgotten" },
  ],
  opening: "regions=eu-central-1,sa-east-1,ap-northeast-1,us-east-1" +
    "&offline=1@1.3s-2s,2@2.2s-4.4s",
};
