/** Groups of several systems on machines that are far apart. */

import { fileURLToPath } from "node:url";
import { AWS_2020 } from "../../../src/net/emulation/topologies.ts";
import { regionOf } from "../../../src/net/emulation/topology.ts";
import { permanentlyLost, type RunSummary } from "../../../src/report/run_event.ts";
import { LARGEST_WINDOWS, startCorosync } from "../machines/corosync.ts";
import type { Group, Load } from "../machines/group.ts";
import { DEFAULT_BUNDLE_BYTES, PACKET_BUNDLE_BYTES, startJgroups } from "../machines/jgroups.ts";
import { FOLDER, Machines } from "../machines/machines.ts";
import { type PeerSetup, startPeers } from "../machines/mpcomm.ts";
import { within } from "../measurement.ts";
import { linesOf } from "../persistent/lines.ts";
import { judged, MEMBERS } from "./lab.ts";

/** A system in one of the ways in which it can be set up. */
export interface Contender {
  readonly system: "tcp" | "mpcomm" | "corosync" | "jgroups";
  readonly title: string;
  /** Messages a second at the slowest member, if all multicast as fast as they may. */
  readonly rate: (machines: Machines, folder: string, load: Load) => Promise<number>;
}

/** What `tcp_member.ts` prints. */
interface TcpReport {
  readonly bytes: number;
  readonly perSecond: number;
}

const SECONDS = 12;
const FAILURE_TIMEOUT_MS = 120_000;

/** The rate of a group on machines as far apart as the first regions of `aws-2020`. */
export async function rateOf({ rate }: Contender, payloadBytes: number): Promise<number> {
  const folder = await Deno.makeTempDir({ dir: FOLDER });
  await using machines = await startRegions(folder);
  const load = { members: MEMBERS, payloadBytes, seconds: SECONDS, intervalMs: 0 };
  return await within(FAILURE_TIMEOUT_MS, rate(machines, folder, load));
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

/** All of them. */
export const CONTENDERS: readonly Contender[] = [
  { system: "tcp", title: "plain TCP, no total order", rate: tcpRate },
  {
    system: "mpcomm",
    title: "mpcomm, lamport",
    rate: mpcommRate,
  },
  {
    system: "corosync",
    title: "corosync, defaults",
    rate: async (...group) => slowest(await startCorosync(...group)),
  },
  {
    system: "corosync",
    title: "corosync, largest windows",
    rate: async (...group) => slowest(await startCorosync(...group, { totem: LARGEST_WINDOWS })),
  },
  ...[PACKET_BUNDLE_BYTES, DEFAULT_BUNDLE_BYTES].map((bundleBytes): Contender => ({
    system: "jgroups",
    title: `JGroups, bundles of ${bundleBytes} B`,
    rate: async (...group) => slowest(await startJgroups(...group, { bundleBytes })),
  })),
];

/** More than anybody can multicast in that time. */
export const ENDLESS = 2_000_000;

async function mpcommRate(machines: Machines, _folder: string, load: Load): Promise<number> {
  const { deliveredPerSecond } = await runMpcomm(machines, load);
  return deliveredPerSecond ?? NaN;
}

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

async function tcpRate(machines: Machines, _folder: string, load: Load): Promise<number> {
  return Math.min(...await runTcp(machines, load, load.members));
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
