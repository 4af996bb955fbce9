/** Labs over emulated distances, run as a user runs them: with journals and checkers on. */

import { AWS_2020 } from "../../../src/net/emulation/topologies.ts";
import { regionOf } from "../../../src/net/emulation/topology.ts";
import { selfCommand } from "../../../src/os/self_command.ts";
import { promisedProperties, type RunSummary } from "../../../src/report/run_event.ts";
import { complain } from "../output.ts";

/** All of them multicast. */
export const MEMBERS = 3;

/** The longest round trip between the members' regions. */
export const ROUND_TRIP_MS: number = Math.max(
  ...[[0, 1], [0, 2], [1, 2]].map(([a, b]) =>
    AWS_2020.roundTripMs(regionOf(AWS_2020, a!), regionOf(AWS_2020, b!))
  ),
);

/** A group takes this long if it is as fast as it should be: long enough for its start not to count. */
const FULL_RATE_SECONDS = 12;
/** A slower one is cut off. */
const LIMIT_SECONDS = 20;
/** For starting, handing over logs and judging them. */
const GRACE_SECONDS = 60;
/** A start of 300 ms is 1 % of this. */
const PACED_SECONDS = 30;

/** What the links do, as options of `mpcomm lab`, and the size of the messages. */
export interface Distance {
  readonly links: string;
  readonly payloadBytes: number;
}

/**
 * Ordered messages a second at the slowest member, if all multicast as fast as flow control allows;
 * `expected` says about how many.
 */
export async function fullRate(distance: Distance, expected: number): Promise<number> {
  const messages = Math.ceil(expected * FULL_RATE_SECONDS / MEMBERS);
  const { deliveredPerSecond } = await runLab(distance, messages, 0, LIMIT_SECONDS);
  return deliveredPerSecond ?? NaN;
}

/**
 * The 99th percentile of the time until the last member has delivered, in milliseconds, if all
 * members together multicast this many messages a second.
 */
export async function latencyP99Ms(distance: Distance, perSecond: number): Promise<number> {
  const intervalMs = MEMBERS * 1000 / perSecond;
  const messages = Math.ceil(PACED_SECONDS * 1000 / intervalMs);
  const limit = PACED_SECONDS + LIMIT_SECONDS;
  const { latencyMs } = await runLab(distance, messages, intervalMs, limit);
  return latencyMs?.p99 ?? NaN;
}

async function runLab(
  { links, payloadBytes }: Distance,
  messages: number,
  intervalMs: number,
  limitSeconds: number,
): Promise<RunSummary> {
  const { command, args } = selfCommand([
    ...["lab", "--json", "--quiet", "--order", "lamport", "--peers", String(MEMBERS)],
    ...["--messages", String(messages), "--payload", String(payloadBytes)],
    ...["--interval", `${intervalMs.toFixed(4)}ms`, "--timeout", `${limitSeconds}s`],
    ...links.split(" "),
  ]);
  // It ends by itself, unless something is wrong with it.
  const signal = AbortSignal.timeout((limitSeconds + GRACE_SECONDS) * 1000);
  const { stdout, stderr } = await new Deno.Command(command, { args, signal }).output();
  const [line = ""] = new TextDecoder().decode(stdout).split("\n");
  if (line === "") throw new Error(new TextDecoder().decode(stderr).trim());
  return judged(JSON.parse(line));
}

/**
 * Returns a run if it kept its promises, as far as that can be said when it was cut off; says on
 * stderr what kept it from being faster.
 *
 * @throws {Error} if it didn't keep them.
 */
export function judged(event: RunSummary): RunSummary {
  const { paths, slowest, busyRates, overflowed } = event;
  complain(`  ${JSON.stringify({ paths, slowest, busyRates, overflowed })}`);
  const violated = promisedProperties(event).find((name) => event.properties[name] === "violated");
  if (violated !== undefined) throw new Error(`${violated} was violated`);
  return event;
}
