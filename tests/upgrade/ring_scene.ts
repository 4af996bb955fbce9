/**
 * Upgrades a token ring while commands compete for its lock at every node. The two versions don't
 * share a ring, so only the nodes of the version that has a majority get the lock.
 */

import assert from "node:assert/strict";
import {
  assertIncreasing,
  EXIT_LOST,
  fencesOf,
  linesOf,
  startSection,
  VIOLATED,
} from "../token_ring/cli/ring_storm.ts";
import { Ring } from "../token_ring/cli/rings.ts";
import { poll } from "../waiter.ts";
import { rollingUpgrade, Service, startAll, type Upgrade } from "./rolling_upgrade.ts";

const NAMES = ["a", "b", "c"];

/** Long enough for two holders to overlap, although their processes start at different times. */
const SECTION_SECONDS = 0.2;

/** The number of successful commands at each node that count as progress. */
const SECTIONS_PER_STEP = 2;

export async function upgradeRing(upgrade: Upgrade): Promise<void> {
  // The lease and the options are those of the last release's systemd unit.
  await using ring = Ring.withLease("10s", ...NAMES);
  const services = NAMES.map((name) =>
    new Service(name, async () => {
      const process = ring.startProcess(name, "--start", "--start-quorum", "all");
      await process.event("listening");
      return process;
    })
  );
  await startAll(services);
  await ring.meet(services.map(({ process }) => process));

  const successes = NAMES.map(() => 0);
  let isOver = false;
  using _load = { [Symbol.dispose]: () => isOver = true };
  const workers = Promise.all(NAMES.map(async (name, i) => {
    while (!isOver) {
      if (await runSection(ring, name)) successes[i]++;
    }
  }));
  workers.catch(() => {}); // The next wait for progress reports the failure.

  let upgradedCount = 0;
  async function makeProgress(isLastStep: boolean): Promise<string> {
    const upgraded = services.slice(0, upgradedCount++);
    if (!isLastStep) {
      for (const { process } of upgraded) await process.complaint(/runs another version of mpcomm/);
    }
    const isNewMajority = 2 * upgraded.length > services.length;
    const goals = successes.map((count, i) =>
      upgraded.includes(services[i]) === isNewMajority ? count + SECTIONS_PER_STEP : 0
    );
    const isReached = () => isOver || successes.every((count, i) => count >= goals[i]);
    const describe = () => `progress to ${goals} commands, only to ${successes}`;
    await Promise.race([workers, poll(describe, isReached, 50)]);
    return `${successes.join(", ")} commands ran under the lock`;
  }

  await rollingUpgrade(upgrade, services, makeProgress);
  isOver = true;
  await workers;
  assertIncreasing(fencesOf(ring));
}

/** Runs a command under the lock, and returns whether it kept the lock until its end. */
async function runSection(ring: Ring, name: string): Promise<boolean> {
  const id = crypto.randomUUID();
  const { code, stderr } = await startSection(ring, name, SECTION_SECONDS, id).end();
  assert.notEqual(code, VIOLATED, "two commands held the lock at the same time");
  assert.ok(code === 0 || code === EXIT_LOST, `lock exited with ${code}: ${stderr}`);
  const runCount = linesOf(ring).filter((line) => line.endsWith(id)).length;
  assert.equal(runCount, 1, `a command ran ${runCount} times: ${stderr}`);
  return code === 0;
}
