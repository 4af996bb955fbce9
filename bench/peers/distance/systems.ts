/** Groups of several systems on machines that are far apart. */

import { fileURLToPath } from "node:url";
import { AWS_2020 } from "../../../src/net/emulation/topologies.ts";
import { regionOf } from "../../../src/net/emulation/topology.ts";
import {
  permanentlyLost,
  promisedProperties,
  type RunSummary,
} from "../../../src/report/run_event.ts";
import type { Group, Load } from "../machines/group.ts";
import { Machines } from "../machines/machines.ts";
import { type PeerSetup, startPeers } from "../machines/mpcomm.ts";
import { complain } from "../output.ts";
import { linesOf } from "../persistent/lines.ts";

/** The size of a group between regions. */
export const MEMBERS = 3;

/** What `tcp_member.ts` prints. */
interface TcpReport {
  readonly bytes: number;
  readonly perSecond: number;
}

/**
 * Starts a machine in each of the first regions of `aws-2020`. The wires between them lose this share
 * of all packets; with loss, they have no offloads.
 */
export function startRegions(folder: string, lossRate = 0): Promise<Machines> {
  // One more than the number of members, for systems that need a process to start the run.
  return Machines.start(folder, MEMBERS + 1, (from, to) => {
    if (Math.max(from, to) > MEMBERS) return {};
    const link = AWS_2020.link(regionOf(AWS_2020, from - 1), regionOf(AWS_2020, to - 1));
    return { ...link, lossRate };
  });
}

/** More than anybody can multicast in that time. */
export const ENDLESS = 2_000_000;

/**
 * A run of `mpcomm compare` that is cut off after the time.
 *
 * @throws {Error} unless all members delivered a prefix of the same sequence, without gaps.
 */
export async function runMpcomm(
  machines: Machines,
  { members, payloadBytes, seconds }: Load,
  setup: PeerSetup = {},
): Promise<RunSummary> {
  const { compare } = await startPeers(machines, members, setup);
  const event = await compare(...[
    ...["--json", "--messages", String(ENDLESS), "--payload", String(payloadBytes)],
    ...["--interval", "0ms", "--timeout", `${seconds}s`],
  ]).until<RunSummary>("run");
  const { integrity, fifo, total } = judged(event).properties;
  if ([integrity, fifo, total].some((outcome) => outcome !== "holds")) {
    throw new Error("the order could not be verified");
  }
  if (permanentlyLost(event) !== 0) throw new Error("messages were lost");
  return event;
}

/**
 * Returns a run if it kept its promises, as far as that can be said when it was cut off; says on
 * stderr what kept it from being faster.
 *
 * @throws {Error} if it didn't keep them.
 */
function judged(event: RunSummary): RunSummary {
  const { paths, slowest, busyRates, overflowed } = event;
  complain(`  ${JSON.stringify({ paths, slowest, busyRates, overflowed })}`);
  const violated = promisedProperties(event).find((name) => event.properties[name] === "violated");
  if (violated !== undefined) throw new Error(`${violated} was violated`);
  return event;
}

/**
 * What arrives a second at each member of a group with plain connections.
 *
 * @throws {Error} if a member did not receive everything.
 */
export async function runTcp(
  machines: Machines,
  { members, payloadBytes, seconds }: Load,
  senders: number,
): Promise<number[]> {
  const program = fileURLToPath(new URL("tcp_member.ts", import.meta.url));
  const reports = await Promise.all(Array.from({ length: members }, async (_, i) => {
    const sizes = [i + 1, members, senders, payloadBytes, seconds].map(String);
    const args = ["run", "-A", program, ...sizes];
    const { stdout } = machines.spawn(i + 1, Deno.execPath(), args);
    for await (const line of linesOf(stdout)) return JSON.parse(line) as TcpReport;
    throw new Error("a member ended without a report");
  }));
  if (new Set(reports.map(({ bytes }) => bytes)).size !== 1) {
    throw new Error("the members received different amounts");
  }
  return reports.map(({ perSecond }) => perSecond);
}

/**
 * The rate of the slowest member.
 *
 * @throws {Error} if the members delivered different messages, or in different orders.
 */
export async function slowest(group: Group): Promise<number> {
  const reports = await group.reports();
  const isSame = new Set(reports.map(({ order }) => order)).size === 1;
  if (!isSame || reports.some(({ misplaced }) => misplaced > 0)) {
    throw new Error("the members delivered differently");
  }
  return Math.min(...reports.map(({ perSecond }) => perSecond));
}
