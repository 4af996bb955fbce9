/** The scene of the token ring. */

import type { Scene } from "./scene.ts";

export const RING_SCENE: Scene = {
  title: "Token ring",
  introduction:
    "A node may use the lock only while it has the token and a lease from a majority. " +
    "Request the lock, then pause the holder or cut its links. Its lease expires before the " +
    "others create a new token.",
  sendLabel: "Request the lock",
  queueTitle: "Waiting requests",
  logTitle: "Grants of the lock",
  logLegend: "2…03 is the fencing number 2,000,000,003: the third grant of epoch 2. ✗ marks a " +
    "grant while the lock was in use, or a number that didn't increase.",
  hasCoordinator: false,
  faultPeriodMs: 18_000,
  startMs: 500,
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
