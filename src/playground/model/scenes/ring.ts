/** The scene of the token ring. */

import type { Scene } from "./scene.ts";

export const RING_SCENE: Scene = {
  title: "Token ring",
  introduction: "One token goes round, and only its holder may use the lock. Crash or pause the " +
    "holder to see the leases that make it safe to replace the token.",
  sendLabel: "Request the lock",
  queueTitle: "Waiting requests",
  logTitle: "Grants of the lock",
  logLegend: "After a fault, a grant is shown by its fencing number, which must be higher than " +
    "all earlier ones. ✗ marks a grant while the lock was in use, or out of order.",
  flagLegend: "unsafe",
  diagramLegend: { input: "request", output: "grant" },
  diagramPxPerMs: 0.2,
  hasCoordinator: false,
  faultPeriodMs: 18_000,
  startMs: 700,
  playbackRate: 0.15,
  bugs: [
    { name: "no-lease" },
    { name: "fence-restarts" },
    { name: "regenerate-without-quorum" },
    { name: "skip-silent-successor" },
  ],
  // Distant candidates often split the vote. With this seed, a lost token is replaced quickly.
  opening: "seed=15",
};
