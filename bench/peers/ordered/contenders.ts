/** The systems whose ordered multicast is compared. */

import { fileURLToPath } from "node:url";
import { selfCommand } from "../../../src/os/self_command.ts";
import type { RunSummary } from "../../../src/report/run_event.ts";
import type { Launcher } from "../launcher.ts";
import { type Cluster, reportOf, startDaemons } from "../machines/corosync.ts";
import type { Load } from "../machines/group.ts";
import { PACKET_BUNDLE_BYTES, startMembers } from "../machines/jgroups.ts";
import { addressOf, type Machines } from "../machines/machines.ts";
import { startPeers } from "../machines/mpcomm.ts";
import { combine, type MemberResult, peakKiB } from "../measurement.ts";
import { loadOptions, resultOf } from "../mpcomm.ts";
import type { Contender } from "./course.ts";

/**
 * Closed process groups (CPG) with agreed order, over knet. By default, corosync's daemons have
 * real-time priority and starve their own clients if there are few cores, so they get normal
 * priority here.
 */
export function corosync(options: Pick<Cluster, "keyFile" | "totem"> = {}): Contender {
  return {
    system: "corosync",
    setup: "normal priority",
    async start(machines, folder, members) {
      const cluster = { ...options, priority: "normal" } as const;
      const { client, daemons } = await startDaemons(machines, folder, members, cluster);
      let groups = 0;
      return async (measurement) => {
        const { senders, messages, payloadBytes, outstanding } = measurement;
        const args = [`bench${++groups}`, members, senders, messages, payloadBytes, outstanding];
        const clients = daemons.map((_, i) => machines.spawn(i + 1, client, args.map(String)));
        return combine(await Promise.all(clients.map(reportOf<MemberResult>)), measurement);
      };
    },
  };
}

/**
 * The supplied stack `sequencer.xml`, over UDP with IP multicast. Its bundling raises the
 * throughput but holds messages back for up to 30 ms, so it is off when latency is measured.
 */
export function jgroups(bundleBytes: number): Contender {
  return {
    system: "JGroups",
    setup: `bundles of ${bundleBytes} B`,
    // Latency is measured without bundling, so once is enough.
    skips: ({ of }) => of === "latency" && bundleBytes !== PACKET_BUNDLE_BYTES,
    async start(machines, folder, members) {
      const oneMessageEach = [members, 1, 64, 0];
      const group = await startMembers(machines, folder, members, oneMessageEach, { bundleBytes });
      const readAll = () => Promise.all(group.map((member) => member.line()));
      const tellAll = (line: string) => Promise.all(group.map((member) => member.tell(line)));
      await readAll();
      return async (measurement) => {
        const { senders, messages, payloadBytes, outstanding } = measurement;
        await tellAll([senders, messages, payloadBytes, outstanding].join(" "));
        await readAll();
        await tellAll("go");
        return combine((await readAll()).map((line) => JSON.parse(line)), measurement);
      };
    },
  };
}

/** Which mpcomm runs, and whether its group is closed. */
interface MpcommSetup {
  readonly secretFile?: string;
  readonly launch?: Launcher;
}

/** `mpcomm peer` on each machine and `mpcomm compare`, with journals and checkers on. */
export function mpcomm(
  order: "lamport" | "sequencer",
  { secretFile, launch = selfCommand }: MpcommSetup = {},
): Contender {
  const commonOptions = secretFile === undefined ? [] : ["--secret-file", secretFile];
  return {
    system: "mpcomm",
    setup: order,
    // A lone sender would be the sequencer itself, whose messages have a shorter way.
    skips: ({ senders, members }) => order === "sequencer" && senders < members,
    async start(machines, _folder, members) {
      const { peers, compare } = await startPeers(machines, members, { commonOptions, launch });
      return async (measurement) => {
        const comparison = compare("--json", "--order", order, ...loadOptions(measurement));
        const summary = await comparison.until<RunSummary>("run");
        const { code } = await comparison.process.status;
        if (code !== 0) throw new Error(`compare exited with code ${code}`);
        const peaks = await Promise.all(peers.map(({ process }) => peakKiB(process.pid)));
        const peakMiB = Math.max(...peaks.map((kib) => kib ?? NaN)) / 1024;
        return { ...resultOf(summary, measurement), peakMiB };
      };
    },
  };
}

/** What each program of {@linkcode floodMembers} multicasts, until either limit is reached. */
interface Flood extends Pick<Load, "members" | "payloadBytes" | "seconds"> {
  readonly messages: number;
}

/**
 * `mpcomm member` on each machine, each with a Python program that multicasts as fast as it can, in
 * msgpack. Returns the rate at the slowest program.
 *
 * @throws {Error} unless all programs read all messages, in the same order.
 */
export async function floodMembers(
  machines: Machines,
  folder: string,
  { members, messages, seconds, payloadBytes }: Flood,
  launch: Launcher,
): Promise<number> {
  const program = fileURLToPath(new URL("../programs/flood.py", import.meta.url));
  const nodes = Array.from({ length: members }, (_, i) => i + 1);
  const file = `${folder}/machines.txt`;
  await Deno.writeTextFile(file, nodes.map((n) => `m${n} ${addressOf(n)}:7000\n`).join(""));
  const options = ["--machines", file, "--from-now-on", "--format", "msgpack"];
  const programs = nodes.map((node) => {
    const { command, args } = launch(["member", "--name", `m${node}`, ...options]);
    const sizes = [node, members, messages, seconds, payloadBytes].map(String);
    return machines.spawn(node, "python3", [program, ...sizes, command, ...args]);
  });
  const reports = await Promise.all(programs.map(reportOf<MemberResult & { sent: number }>));
  const total = reports.reduce((sum, { sent }) => sum + sent, 0);
  if (reports.some(({ order, delivered }) => order !== reports[0]!.order || delivered !== total)) {
    throw new Error("the members delivered differently");
  }
  return Math.min(...reports.map(({ perSecond }) => perSecond));
}
