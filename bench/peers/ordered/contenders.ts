/** The systems whose ordered multicast is compared. */

import { selfCommand } from "../../../src/os/self_command.ts";
import type { RunSummary } from "../../../src/report/run_event.ts";
import type { Launcher } from "../launcher.ts";
import { type Cluster, reportOf, startDaemons } from "../machines/corosync.ts";
import { startMembers } from "../machines/jgroups.ts";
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
    // Latency is measured without bundling, so once is enough.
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
    // A lone sender would be the sequencer itself, whose messages have a shorter way.
    async start(machines, _folder, members) {
      const { peers, compare } = await startPeers(machines, members, { commonOptions, launch });
      return async (measurement) => {
        const comparison = compare("--json", "--order", order, ...loadOptions(measurement));
        const summary = await comparison.until<RunSummary>("run");
        const { code } = await comparison.process.status;
        if (code !== 0) throw new Error(`compare exited with code ${code}`);
        const peaks = await Promise.all(peers.map(({ process }) => peakKiB(process.pid)));
        const peakMiB = Math.max(...peaks.map((kib) => kib ?? NaN)) / 1024;
        const datagramsPerMessage = (summary.datagrams ?? NaN) / summary.messages!;
        return { ...resultOf(summary, measurement), peakMiB, datagramsPerMessage };
      };
    },
  };
}
