/** mpcomm beside a TCP connection that goes the same narrow way. */

import { pause } from "../../../src/os/pause.ts";
import { type Bottleneck, FOLDER, Machines } from "../machines/machines.ts";
import { within } from "../measurement.ts";
import { MEMBERS } from "./lab.ts";
import { runMpcomm, runTcp } from "./systems.ts";

const DELAY_MS = 20;

const SECONDS = 25;
/** Both have found their rates by then, and go on for longer. */
const [FROM_MS, UNTIL_MS] = [8000, 23_000];
const FAILURE_TIMEOUT_MS = 60_000;

/**
 * The shares of a bottleneck that mpcomm and TCP get, from 0 to 1.
 *
 * @param isBeforeAll Whether all that the first machine sends goes through it, or only what it sends to
 * the second one, to which the TCP connection goes.
 */
export async function sharesBesideTcp(
  megabitsPerSecond: number,
  isBeforeAll: boolean,
): Promise<readonly [number, number]> {
  // The queue holds what is on its way in a round trip.
  const queueBytes = megabitsPerSecond * 1000 / 8 * 2 * DELAY_MS;
  const narrow = { megabitsPerSecond, queueBytes };
  const folder = await Deno.makeTempDir({ dir: FOLDER });
  await using machines = await Machines.start(folder, MEMBERS + 1, (from, to) => {
    if (Math.max(from, to) > MEMBERS) return {};
    const isNarrow = from === 1 && (to === 2 || isBeforeAll);
    return { delayMs: DELAY_MS, ...(isNarrow ? { bottleneck: narrow } : {}) };
  });
  const load = { members: MEMBERS, payloadBytes: 1000, seconds: SECONDS, intervalMs: 0 };
  const [shares] = await within(
    FAILURE_TIMEOUT_MS,
    Promise.all([
      watch(machines, narrow),
      runMpcomm(machines, load),
      runTcp(machines, { ...load, members: 2 }, 1),
    ]),
  );
  return shares;
}

async function watch(
  machines: Machines,
  narrow: Bottleneck,
): Promise<readonly [number, number]> {
  await pause(FROM_MS);
  const [before, since] = [await machines.passed(narrow), performance.now()];
  await pause(UNTIL_MS - FROM_MS);
  const [after, until] = [await machines.passed(narrow), performance.now()];
  const bytes = narrow.megabitsPerSecond * 1e6 / 8 * (until - since) / 1000;
  return [
    (after.otherBytes - before.otherBytes) / bytes,
    (after.tcpBytes - before.tcpBytes) / bytes,
  ];
}
