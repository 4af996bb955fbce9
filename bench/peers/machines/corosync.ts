/** Groups of corosync: a daemon and a client on each machine. */

import { fileURLToPath } from "node:url";
import { pause } from "../../../src/os/pause.ts";
import { runTool } from "../measurement.ts";
import { linesOf } from "../persistent/lines.ts";
import type { Group, Load, MemberReport } from "./group.ts";
import type { Machines } from "./machines.ts";

/** Over long distances they take 20 s. */
const FAILURE_TIMEOUT_MS = 60_000;

/** The most that corosync.conf(5) advises, with an MTU of 1500. */
export const LARGEST_WINDOWS = "  window_size: 300\n  max_messages: 170";

/** Departures from corosync's defaults. */
export interface Cluster {
  /** Who is killed: a daemon, with which its client ends, or only a client. */
  readonly target?: "daemon" | "client";
  /** Lines for the section `totem` of its configuration. */
  readonly totem?: string;
  readonly priority?: "realtime" | "normal";
  /** With a key, messages are encrypted and authenticated. */
  readonly keyFile?: string;
}

interface Node {
  readonly daemon: Deno.ChildProcess;
  readonly client: Deno.ChildProcess;
}

/** Starts a group; resolves when all daemons have found each other. */
export async function startCorosync(
  machines: Machines,
  folder: string,
  { members, payloadBytes, seconds, intervalMs }: Load,
  cluster: Cluster = {},
): Promise<Group> {
  const { target = "daemon" } = cluster;
  const { client, daemons } = await startDaemons(machines, folder, members, cluster);
  const sizes = [members, members, 0, payloadBytes, 0, seconds, intervalMs];
  const nodes = daemons.map((daemon, i): Node => ({
    daemon,
    client: machines.spawn(i + 1, client, ["crash", ...sizes.map(String)]),
  }));
  return {
    kill: (member) => nodes[member - 1]![target].kill("SIGKILL"),
    reports: (victim) =>
      Promise.all(
        nodes.filter((_, i) => i + 1 !== victim).map(({ client }) =>
          reportOf<MemberReport>(client)
        ),
      ),
  };
}

/** Starts the daemons, and builds the client. Resolves when all daemons have found each other. */
export async function startDaemons(
  machines: Machines,
  folder: string,
  members: number,
  { totem = "", priority = "realtime", keyFile = "" }: Cluster,
): Promise<{ readonly client: string; readonly daemons: readonly Deno.ChildProcess[] }> {
  const client = `${folder}/cpg_bench`;
  await runTool("gcc", ["-O2", "-o", client, pathOf("cpg_bench.c"), "-lcpg"]);
  const numbers = Array.from({ length: members }, (_, i) => i + 1);
  const daemons = await Promise.all(numbers.map(async (node) => {
    const { stdout } = await new Deno.Command(pathOf("conf.sh"), {
      args: [String(members), priority, `${folder}/${node}.log`, totem],
      env: { CLUSTER_KEY: keyFile },
    }).output();
    await Deno.writeFile(`${folder}/${node}.conf`, stdout);
    // Unless the host has the name of its node, corosync looks up all names, which takes seconds.
    if (!await machines.run(node, "hostname", [`n${node}`])) throw new Error("hostname failed");
    return machines.spawn(node, "corosync", ["-f", "-c", `${folder}/${node}.conf`]);
  }));
  for (const node of numbers) await joined(machines, node, members);
  return { client, daemons };
}

/** Resolves when a node has all others in its ring. */
async function joined(machines: Machines, node: number, members: number): Promise<void> {
  const count = "corosync-cmapctl 2>/dev/null | grep -c 'members.*status.*= joined'";
  for (const since = Date.now(); Date.now() - since < FAILURE_TIMEOUT_MS; await pause(100)) {
    if (await machines.run(node, "sh", ["-c", `test "$(${count})" = ${members}`])) return;
  }
  throw new Error("the daemons didn't find each other");
}

/** Resolves with the line that a client prints at its end. */
export async function reportOf<Report>({ stdout }: Deno.ChildProcess): Promise<Report> {
  for await (const line of linesOf(stdout)) return JSON.parse(line) as Report;
  throw new Error("a member ended without a report");
}

function pathOf(file: string): string {
  return fileURLToPath(new URL(`../corosync/${file}`, import.meta.url));
}
