/**
 * What `scorecard.ts` measures. An experiment is one run of one system, in fresh processes and
 * without a warm-up run; some then go on to measure the same processes warm. It fails unless the
 * order and completeness of the deliveries are verified. The store's puts and the single messages
 * through `member` are the exceptions: they follow a warm-up, and only their answers are checked.
 *
 * As a program, it runs one experiment in namespaces of its own, and prints its figures as JSON:
 * `deno run -A bench/scorecard/experiments.ts NAME EXECUTABLE [--no-offloads]`
 */

import { newSecret } from "../../src/net/secret_file.ts";
import type { RunSummary } from "../../src/report/run_event.ts";
import { Stores } from "../../tests/member/cli/stores.ts";
import { LAST_RELEASE } from "../against/build.ts";
import { Workspace } from "../against/workspace.ts";
import { type Course, MIN_GAP_MS } from "../peers/crash/measurement.ts";
import { mpcomm as mpcommWithLogs } from "../peers/crash/mpcomm.ts";
import { play } from "../peers/crash/play.ts";
import {
  ENDLESS,
  MEMBERS,
  runMpcomm,
  runTcp,
  slowest,
  startRegions,
} from "../peers/distance/systems.ts";
import { LOCALHOST } from "../peers/host.ts";
import { launcherOf } from "../peers/launcher.ts";
import { LARGEST_WINDOWS, startCorosync } from "../peers/machines/corosync.ts";
import type { Load } from "../peers/machines/group.ts";
import {
  DEFAULT_BUNDLE_BYTES,
  PACKET_BUNDLE_BYTES,
  startJgroups,
} from "../peers/machines/jgroups.ts";
import {
  type CongestionControl,
  enterNamespaces,
  FOLDER,
  Machines,
} from "../peers/machines/machines.ts";
import type { Measurement, Result } from "../peers/measurement.ts";
import { MEASUREMENTS } from "../peers/measurements.ts";
import { measureLab } from "../peers/mpcomm.ts";
import { corosync, jgroups, mpcomm } from "../peers/ordered/contenders.ts";
import { type Contender, runOnce, WARM_UP_RUNS } from "../peers/ordered/course.ts";
import {
  floodMembers,
  type MemberSetup,
  TIMED_PAYLOAD_BYTES,
  timeMembers,
} from "../peers/ordered/members.ts";
import { useOpenGroups } from "../peers/open_groups.ts";
import { complain, write } from "../peers/output.ts";
import { Generator, HTTP, VALUE_BYTES } from "../peers/store/load.ts";

/** What came out of one run. Rates are per second. */
export interface Figures extends Partial<Result> {
  readonly p50Ms?: number;
  /** The longest time without a delivery at any survivor of a crash. */
  readonly pauseMs?: number;
  /** Of a later run in the same processes. */
  readonly warmPerSecond?: number;
  readonly warmP50Us?: number;
  readonly warmP99Us?: number;
  /** Of plain TCP: how many messages of 64 B the same bytes are. */
  readonly smallPerSecond?: number;
}

/** What all experiments get. */
interface Setup {
  /** The mpcomm to measure. */
  readonly executable: string;
  /** Whether the emulated networks have a network card's offloads. */
  readonly hasOffloads: boolean;
}

/** One system with one configuration, network and load. */
export interface Experiment {
  readonly system: "mpcomm" | "tcp" | "corosync" | "jgroups";
  /** The system and its configuration, for the table. */
  readonly title: string;
  /** Whether a run takes several times as long as mpcomm's. */
  readonly isSlow?: boolean;
  /** Whether the scorecard gives it the executable of the last release. */
  readonly isRelease?: boolean;
  measure(setup: Setup): Promise<Figures>;
}

/** A warm run is the one after {@linkcode WARM_UP_RUNS} others, of which the first is cold. */
type Runs = "cold" | "cold and warm";

/** A closed group encrypts and authenticates its messages. */
type Group = "open" | "closed";

/** Long enough for slow start not to dominate, with round trips of up to 180 ms. */
const REGIONS_SECONDS = 8;

/** The numbers of messages keep the fastest system busy for more than a second on two cores. */
const BRIDGE_LARGE = { ...MEASUREMENTS.large, messages: 35_000 };
const BRIDGE_SMALL = { ...MEASUREMENTS.small, messages: 120_000 };
const LOOPBACK_LARGE = { ...MEASUREMENTS.large, messages: 60_000 };
const LOOPBACK_SIX = { ...MEASUREMENTS.six, messages: 30_000 };

/** As small as the messages that are timed through `member`. */
const ONE_SHORT = { ...MEASUREMENTS.one, payloadBytes: TIMED_PAYLOAD_BYTES };

/** The deliveries at all members together, in a group of any size: one at a time, and at full load. */
const SIZE_DELIVERIES = { single: 9000, load: 270_000 };

/** Without it, knet starts with small packets, and needs a while to discover the MTU. */
const LOOPBACK_MTU = "  knet_mtu: 65535";

/** The defaults of `crash.ts`, with the first member killed. */
const KILL: Course = {
  name: "kill -9 of the first of five",
  members: 5,
  payloadBytes: 1000,
  seconds: 8,
  intervalMs: 2,
  fault: "kill",
  victim: 1,
  delayMs: 0,
};

/** The load of `store.ts --durable`, with the clients spread over the replicas. */
const STORE = { replicas: 3, clients: 64, keys: 100, seconds: 4 };

/** The experiments that the last release runs too. */
const REPEATED = {
  "regions-64": mpcommOverRegions(64),
  "regions-1000-loss1": mpcommOverRegions(1000, { lossRate: 0.01 }),
  "regions-1000-loss5": mpcommOverRegions(1000, { lossRate: 0.05 }),
  "bridge-1000": mpcommOnBridge(BRIDGE_LARGE, "open", "cold and warm"),
  "regions-1000-closed": mpcommOverRegions(1000, { group: "closed" }),
  "bridge-1000-closed": mpcommOnBridge(BRIDGE_LARGE, "closed"),
  "latency": mpcommOnBridge(MEASUREMENTS.one, "open", "cold and warm"),
  "latency-closed": mpcommOnBridge(MEASUREMENTS.one, "closed"),
  "crash": { system: "mpcomm", title: "mpcomm", measure: pauseAfterKill },
  "durable": { system: "mpcomm", title: "mpcomm", measure: durablePuts },
} as const satisfies Readonly<Record<string, Experiment>>;

/** All experiments. Each of the other systems runs in its fastest configuration. */
export const EXPERIMENTS = {
  ...REPEATED,
  "regions-64-release": ofRelease(REPEATED["regions-64"]),
  "regions-1000-loss1-release": ofRelease(REPEATED["regions-1000-loss1"]),
  "regions-1000-loss5-release": ofRelease(REPEATED["regions-1000-loss5"]),
  "bridge-1000-release": ofRelease(REPEATED["bridge-1000"]),
  "regions-1000-closed-release": ofRelease(REPEATED["regions-1000-closed"]),
  "bridge-1000-closed-release": ofRelease(REPEATED["bridge-1000-closed"]),
  "latency-release": ofRelease(REPEATED.latency),
  "latency-closed-release": ofRelease(REPEATED["latency-closed"]),
  "crash-release": ofRelease(REPEATED.crash),
  "durable-release": ofRelease(REPEATED.durable),
  "regions-1000": mpcommOverRegions(1000),
  "regions-1000-portable": mpcommOverRegions(1000, { udp: "portable" }),
  "regions-1000-member": membersOverRegions("open"),
  "regions-1000-member-closed": membersOverRegions("closed"),
  "regions-tcp": tcpOverRegions("cubic"),
  "regions-tcp-loss1": tcpOverRegions("cubic", 0.01),
  "regions-tcp-loss1-bbr": tcpOverRegions("bbr", 0.01),
  "regions-corosync": corosyncOverRegions("open"),
  "regions-corosync-closed": corosyncOverRegions("closed"),
  "regions-jgroups": {
    system: "jgroups",
    title: "JGroups, bundles of 64 kB",
    isSlow: true,
    measure: (setup) =>
      overRegions(setup, 1000, async (machines, load) => {
        const group = await startJgroups(machines, FOLDER, load, {
          bundleBytes: DEFAULT_BUNDLE_BYTES,
        });
        return { perSecond: await slowest(group) };
      }),
  },
  "bridge-1000-member": {
    system: "mpcomm",
    title: "mpcomm member",
    async measure({ executable, hasOffloads }) {
      await using machines = await Machines.startOnBridge(BRIDGE_LARGE.members);
      if (!hasOffloads) await machines.disableOffloads();
      const flood = { ...BRIDGE_LARGE, seconds: REGIONS_SECONDS };
      const setup = await memberSetup(executable, "open");
      return { perSecond: await floodMembers(machines, flood, setup) };
    },
  },
  "bridge-1000-jgroups": {
    system: "jgroups",
    title: "JGroups, bundles of 64 kB",
    isSlow: true,
    measure: (setup) =>
      onBridge(setup, jgroups(DEFAULT_BUNDLE_BYTES), BRIDGE_LARGE, "cold and warm"),
  },
  "bridge-64": mpcommOnBridge(BRIDGE_SMALL, "open"),
  "bridge-64-closed": mpcommOnBridge(BRIDGE_SMALL, "closed"),
  "loopback-1000": mpcommOnLoopback(LOOPBACK_LARGE),
  "loopback-1000-corosync": corosyncOnLoopback(LOOPBACK_LARGE, "default"),
  "loopback-1000-corosync-windows": corosyncOnLoopback(LOOPBACK_LARGE, "largest"),
  "loopback-64": mpcommOnLoopback(LOOPBACK_SIX),
  "loopback-64-corosync": corosyncOnLoopback(LOOPBACK_SIX, "default"),
  "loopback-64-corosync-windows": corosyncOnLoopback(LOOPBACK_SIX, "largest"),
  "latency-corosync": corosyncOnBridge(MEASUREMENTS.one),
  "latency-member-closed": {
    system: "mpcomm",
    title: "mpcomm member, closed",
    async measure({ executable, hasOffloads }) {
      const { members, messages } = ONE_SHORT;
      await using machines = await Machines.startOnBridge(members);
      if (!hasOffloads) await machines.disableOffloads();
      const setup = await memberSetup(executable, "closed");
      const { p50, p99 } = await timeMembers(machines, members, messages, setup);
      return { warmP50Us: p50, warmP99Us: p99 };
    },
  },
  "latency-corosync-closed": {
    system: "corosync",
    title: "corosync, closed",
    measure: async (setup) =>
      onBridge(setup, corosync({ keyFile: await writeCorosyncKey() }), ONE_SHORT, "cold and warm"),
  },
  "latency-jgroups": {
    system: "jgroups",
    title: "JGroups, no bundling",
    isSlow: true,
    measure: (setup) =>
      onBridge(setup, jgroups(PACKET_BUNDLE_BYTES), MEASUREMENTS.one, "cold and warm"),
  },
  "loss": mpcommOnBridge(MEASUREMENTS.lossy, "open"),
  "loss-corosync": corosyncOnBridge(MEASUREMENTS.lossy),
  "size-3": groupOfSize(3),
  "size-10": groupOfSize(10),
  "size-30": groupOfSize(30),
  "size-3-corosync": corosyncOfSize(3),
  "size-10-corosync": corosyncOfSize(10),
  "size-30-corosync": corosyncOfSize(30),
  "last-delivery": lastDelivery("--order", "lamport"),
  "last-delivery-sequencer": lastDelivery("--order", "sequencer", "--sequencer", "auto"),
} as const satisfies Readonly<Record<string, Experiment>>;

/** The name of an experiment. */
export type ExperimentName = keyof typeof EXPERIMENTS;

function ofRelease(experiment: Experiment): Experiment {
  return { ...experiment, title: `mpcomm ${LAST_RELEASE}`, isRelease: true };
}

/** Departures from an open group with default options, on wires without loss. */
interface RegionsVariant {
  readonly group?: Group;
  readonly udp?: "auto" | "portable";
  readonly lossRate?: number;
}

function mpcommOverRegions(
  payloadBytes: number,
  { group = "open", udp = "auto", lossRate = 0 }: RegionsVariant = {},
): Experiment {
  return {
    system: "mpcomm",
    title: `mpcomm peer, ${group}`,
    measure: (setup) =>
      overRegions(setup, payloadBytes, async (machines, load) => {
        const summary = await runMpcomm(machines, load, {
          launch: launcherOf(setup.executable),
          optionsOf: () => ["--udp", udp],
          commonOptions: await secretOptions(group),
        });
        return { perSecond: summary.deliveredPerSecond ?? NaN };
      }, lossRate),
  };
}

function tcpOverRegions(congestionControl: CongestionControl, lossRate = 0): Experiment {
  return {
    system: "tcp",
    title: `plain TCP, ${congestionControl.toUpperCase()}`,
    measure: (setup) =>
      overRegions(setup, 1000, async (machines, load) => {
        await machines.setCongestionControl(congestionControl);
        const perSecond = Math.min(...await runTcp(machines, load, load.members));
        // Its members write and read 64 KiB at a time, whatever the size of a message.
        return { perSecond, smallPerSecond: perSecond * load.payloadBytes / 64 };
      }, lossRate),
  };
}

function membersOverRegions(group: Group): Experiment {
  return {
    system: "mpcomm",
    title: `mpcomm member, ${group}`,
    measure: (setup) =>
      overRegions(setup, 1000, async (machines, load) => {
        const flood = { ...load, messages: ENDLESS };
        const members = await memberSetup(setup.executable, group);
        return { perSecond: await floodMembers(machines, flood, members) };
      }),
  };
}

function corosyncOverRegions(group: Group): Experiment {
  return {
    system: "corosync",
    title: `corosync, largest windows, ${group}`,
    isSlow: true,
    measure: (setup) =>
      overRegions(setup, 1000, async (machines, load) => {
        const key = group === "closed" ? { keyFile: await writeCorosyncKey() } : {};
        const cluster = { totem: LARGEST_WINDOWS, ...key };
        return { perSecond: await slowest(await startCorosync(machines, FOLDER, load, cluster)) };
      }),
  };
}

/** A closed group on a bridge. One member multicasts one message at a time, and then all flood. */
function groupOfSize(members: number): Experiment {
  return {
    system: "mpcomm",
    title: "mpcomm peer, closed",
    async measure(setup) {
      const closed = { launch: launcherOf(setup.executable), secretFile: await writeSecret() };
      return await atSize(setup, mpcomm("lamport", closed), members);
    },
  };
}

function corosyncOfSize(members: number): Experiment {
  return {
    system: "corosync",
    title: "corosync, closed",
    measure: async (setup) =>
      await atSize(setup, corosync({ keyFile: await writeCorosyncKey() }), members),
  };
}

/** The figures of one message at a time, and the rate when all members send: cold, and then warm. */
async function atSize(
  { hasOffloads }: Setup,
  contender: Contender,
  members: number,
): Promise<Figures> {
  await using machines = await Machines.startOnBridge(members + 1);
  if (!hasOffloads) await machines.disableOffloads();
  const run = await contender.start(machines, FOLDER, members);
  const single = { ...MEASUREMENTS.one, members, messages: SIZE_DELIVERIES.single / members };
  const messages = SIZE_DELIVERIES.load / members ** 2;
  const load = { ...MEASUREMENTS.large, members, senders: members, messages };
  const figures = await runOnce(machines, run, single);
  const { perSecond } = await runOnce(machines, run, load);
  for (let i = 1; i < WARM_UP_RUNS; i++) await runOnce(machines, run, load);
  const { perSecond: warmPerSecond } = await runOnce(machines, run, load);
  return { ...figures, perSecond, warmPerSecond };
}

async function memberSetup(executable: string, group: Group): Promise<MemberSetup> {
  return { launch: launcherOf(executable), options: await secretOptions(group) };
}

async function secretOptions(group: Group): Promise<string[]> {
  return group === "closed" ? ["--secret-file", await writeSecret()] : [];
}

/** Returns the path of a new key, with which corosync uses AES-256 and SHA-256. */
async function writeCorosyncKey(): Promise<string> {
  const keyFile = `${FOLDER}/authkey`;
  await Deno.writeFile(keyFile, crypto.getRandomValues(new Uint8Array(256)), { mode: 0o600 });
  return keyFile;
}

/** Returns the path of a new secret. */
async function writeSecret(): Promise<string> {
  const secretFile = `${FOLDER}/group.key`;
  await Deno.writeTextFile(secretFile, newSecret(null), { mode: 0o600 });
  return secretFile;
}

function mpcommOnBridge(
  measurement: Measurement,
  group: Group,
  runs: Runs = "cold",
): Experiment {
  return {
    system: "mpcomm",
    title: `mpcomm peer, ${group}`,
    async measure(setup) {
      const launch = launcherOf(setup.executable);
      const secret = group === "closed" ? { secretFile: await writeSecret() } : {};
      const contender = mpcomm("lamport", { launch, ...secret });
      return await onBridge(setup, contender, measurement, runs);
    },
  };
}

function corosyncOnBridge(measurement: Measurement): Experiment {
  return {
    system: "corosync",
    title: "corosync",
    measure: (setup) => onBridge(setup, corosync(), measurement),
  };
}

function mpcommOnLoopback(measurement: Measurement): Experiment {
  return {
    system: "mpcomm",
    title: "mpcomm",
    measure: ({ executable }) => measureLab(measurement, { launch: launcherOf(executable) }),
  };
}

function corosyncOnLoopback(measurement: Measurement, windows: "default" | "largest"): Experiment {
  const totem = windows === "largest" ? `${LOOPBACK_MTU}\n${LARGEST_WINDOWS}` : LOOPBACK_MTU;
  return {
    system: "corosync",
    title: `corosync, ${windows} windows`,
    async measure() {
      await using machines = await Machines.startOnLoopback(measurement.members);
      const run = await corosync({ totem }).start(machines, FOLDER, measurement.members);
      return await runOnce(machines, run, measurement);
    },
  };
}

async function overRegions(
  { hasOffloads }: Setup,
  payloadBytes: number,
  measure: (machines: Machines, load: Load) => Promise<Figures>,
  lossRate = 0,
): Promise<Figures> {
  await using machines = await startRegions(FOLDER, lossRate);
  if (!hasOffloads) await machines.disableOffloads();
  const load = { members: MEMBERS, payloadBytes, seconds: REGIONS_SECONDS, intervalMs: 0 };
  return await measure(machines, load);
}

async function onBridge(
  { hasOffloads }: Setup,
  contender: Contender,
  measurement: Measurement,
  runs: Runs = "cold",
): Promise<Figures> {
  // The extra machine is for systems that need a process to start the run.
  await using machines = await Machines.startOnBridge(measurement.members + 1);
  if (!hasOffloads) await machines.disableOffloads();
  const run = await contender.start(machines, FOLDER, measurement.members);
  const cold = await runOnce(machines, run, measurement);
  if (runs === "cold") return cold;
  for (let i = 1; i < WARM_UP_RUNS; i++) await runOnce(machines, run, measurement);
  const { perSecond, p50Us, p99Us } = await runOnce(machines, run, measurement);
  return { ...cold, warmPerSecond: perSecond, warmP50Us: p50Us, warmP99Us: p99Us };
}

async function pauseAfterKill({ executable }: Setup): Promise<Figures> {
  const outcome = await play(mpcommWithLogs("lamport", launcherOf(executable)), KILL, FOLDER);
  if (!outcome.isSame || outcome.misplaced > 0) throw new Error("the survivors' logs are wrong");
  if (outcome.falselyLeft > 0) throw new Error("a live member was excluded");
  // Shorter pauses aren't recorded.
  return { pauseMs: Math.max(outcome.gapMs, MIN_GAP_MS) };
}

/** The rate of many clients and the latency of one, after a warm-up. The data is on disk. */
async function durablePuts({ executable }: Setup): Promise<Figures> {
  const { replicas, clients, keys, seconds } = STORE;
  Deno.env.set("MPCOMM", executable); // Stores starts this executable.
  using workspace = new Workspace();
  const generator = await Generator.build(workspace.folder, HTTP);
  await using stores = await Stores.startDurable(replicas, workspace.folder);
  const servers = stores.replicas.map(({ port }) => `${LOCALHOST.address}:${port}`);
  const load = { request: HTTP.put(VALUE_BYTES), servers, keys, seconds };
  await generator.closedLoop(LOCALHOST, clients, load);
  const { perSecond } = await generator.closedLoop(LOCALHOST, clients, load);
  const { p50Ms } = await generator.closedLoop(LOCALHOST, 1, load);
  return { perSecond, p50Us: p50Ms * 1000 };
}

/** The default lab, which has six processes in six regions, with these options. */
function lastDelivery(...options: string[]): Experiment {
  return {
    system: "mpcomm",
    title: "mpcomm",
    async measure({ executable }) {
      const { code, stdout } = await new Deno.Command(executable, {
        args: ["lab", "--json", "--quiet", "--topology", "aws-2020", "--seed", "1", ...options],
        stderr: "inherit",
      }).output();
      // The exit code is 0 only if all promised properties hold.
      if (code !== 0) throw new Error(`lab exited with code ${code}`);
      const summary: RunSummary = JSON.parse(new TextDecoder().decode(stdout));
      return { p50Ms: summary.latencyMs?.p50 ?? NaN };
    },
  };
}

if (import.meta.main) {
  const [name = "", executable, option] = Deno.args;
  const hasOffloads = option !== "--no-offloads";
  const argumentCount = hasOffloads ? 2 : 3;
  if (!Object.hasOwn(EXPERIMENTS, name) || Deno.args.length !== argumentCount) {
    complain("usage: experiments.ts NAME EXECUTABLE [--no-offloads]");
    Deno.exit(2);
  }
  const experiment: Experiment = EXPERIMENTS[name as ExperimentName];
  await enterNamespaces();
  try {
    useOpenGroups(executable);
    write(JSON.stringify(await experiment.measure({ executable: executable!, hasOffloads })));
    Deno.exit(0);
  } catch (error) {
    complain((error as Error).message);
    Deno.exit(1);
  }
}
