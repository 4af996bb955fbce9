/** Puts a voter into a state that random faults seldom produce, so that a fault can be aimed at it. */

import type { Millis } from "../../../base/process.ts";
import type { Random } from "../../../base/random.ts";
import type { Cluster, Server } from "./cluster.ts";
import type { DurableWorld } from "./durable_world.ts";
import { makeSick } from "./sickness.ts";

/** A disk takes this much longer to sync, for this long, so that its member becomes a learner. */
const LEARNER_SYNC_MS: Millis = 100;
const LEARNER_SICKNESS_MS: Millis = 3000;

/** While a minority is cut off, the others end a view after each of these intervals. */
const VIEW_INTERVAL_MS: Millis = 150;
const MAX_MISSED_VIEWS = 3;

/** @param servers In random order, as for the other functions. */
export function makeLearner(world: DurableWorld, servers: readonly Server[]): void {
  // With a second slow disk, a majority might need both.
  const server = servers.find(({ disk }) => disk.extraSyncMs > 0) ?? servers[0]!;
  const durationMs = Math.min(LEARNER_SICKNESS_MS, world.options.faultPeriodMs - world.time.nowMs);
  makeSick(world, server, { kind: "slow-disk", syncMs: LEARNER_SYNC_MS }, durationMs);
}

/** Moves a member to a copy of its directory. */
export function moveToCopy(
  world: DurableWorld,
  cluster: Cluster,
  [server]: readonly Server[],
): void {
  if (server === undefined) return;
  world.counts.restores++;
  world.note(`${server.contact.name} moves to a copy of its disk`);
  cluster.replaceDisk(server, server.disk.copy());
}

/**
 * Gives a minority entries that the next cut drops. It hears the others' messages, and orders them,
 * while they miss its acknowledgements. It then misses the views that order them again.
 */
export function divergeLogs(world: DurableWorld, servers: readonly Server[], random: Random): void {
  const { network, time, options } = world;
  const size = 1 + random.below(Math.max(1, Math.floor((servers.length - 1) / 2)));
  const [minority, others] = [servers.slice(0, size), servers.slice(size)];
  const viewCount = 1 + random.below(MAX_MISSED_VIEWS);
  const durationMs = (viewCount + 1) * VIEW_INTERVAL_MS;
  if (servers.length < 3 || time.nowMs + durationMs > options.faultPeriodMs) return;
  const machines = new Set(minority.map(({ machine }) => machine));
  const hearsUntilMs = time.nowMs + VIEW_INTERVAL_MS;
  network.partition(
    (from, to) =>
      machines.has(from) !== machines.has(to) && (machines.has(from) || time.nowMs >= hearsUntilMs),
    durationMs,
  );
  world.counts.oneWay++;
  const names = minority.map(({ contact }) => contact.name).sort().join(", ");
  world.note(
    `a firewall drops everything from ${names} for ${durationMs} ms, and after ` +
      `${VIEW_INTERVAL_MS} ms also everything to there`,
  );
  const send = () => others.forEach(({ process }) => process?.program.send());
  send();
  for (let i = 1; i <= viewCount; i++) {
    time.after(i * VIEW_INTERVAL_MS, () => {
      const suspects = i === 1 ? minority : others.slice(0, 1);
      for (const { process: suspect } of suspects) {
        for (const { process } of others) {
          if (suspect !== null && suspect !== process) process?.loseConnectionTo(suspect);
        }
      }
      send();
    });
  }
}
