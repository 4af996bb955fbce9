/**
 * `mpcomm member` on each machine, with a Python program in front of it. Like corosync's, these
 * messages pass between a client and a daemon.
 */

import { fileURLToPath } from "node:url";
import type { Launcher } from "../launcher.ts";
import { reportOf } from "../machines/corosync.ts";
import type { Load } from "../machines/group.ts";
import { addressOf, FOLDER, type Machines } from "../machines/machines.ts";
import type { MemberResult } from "../measurement.ts";
import type { Report } from "../programs/mpcomm.ts";

/** Which mpcomm runs, and options for all members. */
export interface MemberSetup {
  readonly launch: Launcher;
  readonly options: readonly string[];
}

/** What each program of {@linkcode floodMembers} multicasts, until either limit is reached. */
interface Flood extends Pick<Load, "members" | "payloadBytes" | "seconds"> {
  readonly messages: number;
}

/** The size of the messages that `pipes.py` times. */
export const TIMED_PAYLOAD_BYTES = 20;

/**
 * Each program multicasts as fast as it can, in msgpack. Returns the rate at the slowest one.
 *
 * @throws {Error} unless all programs read all messages, in the same order.
 */
export async function floodMembers(
  machines: Machines,
  { members, messages, seconds, payloadBytes }: Flood,
  setup: MemberSetup,
): Promise<number> {
  const commands = await prepareMembers(members, setup, ["--format", "msgpack"]);
  const programs = commands.map((command, i) => {
    const sizes = [i + 1, members, messages, seconds, payloadBytes].map(String);
    return machines.spawn(i + 1, "python3", [pathOf("flood.py"), ...sizes, ...command]);
  });
  const reports = await Promise.all(programs.map(reportOf<MemberResult & { sent: number }>));
  const total = reports.reduce((sum, { sent }) => sum + sent, 0);
  if (reports.some(({ order, delivered }) => order !== reports[0]!.order || delivered !== total)) {
    throw new Error("the members delivered differently");
  }
  return Math.min(...reports.map(({ perSecond }) => perSecond));
}

/**
 * The first member's program multicasts one message at a time, after a warm-up of twice as many.
 * The other members' programs only read.
 */
export async function timeMembers(
  machines: Machines,
  members: number,
  messages: number,
  setup: MemberSetup,
): Promise<Report> {
  const [first, ...others] = await prepareMembers(members, setup, []);
  for (const [i, command] of others.entries()) {
    machines.spawn(i + 2, "sh", ["-c", '"$@" | cat >/dev/null', "sh", ...command]);
  }
  const sizes = [members, messages].map(String);
  return await reportOf(machines.spawn(1, "python3", [pathOf("pipes.py"), ...sizes, ...first!]));
}

/** Writes the file of machines, and returns the command line of each member. */
async function prepareMembers(
  members: number,
  { launch, options }: MemberSetup,
  formatOptions: readonly string[],
): Promise<string[][]> {
  const nodes = Array.from({ length: members }, (_, i) => i + 1);
  const file = `${FOLDER}/machines.txt`;
  await Deno.writeTextFile(file, nodes.map((n) => `m${n} ${addressOf(n)}:7000\n`).join(""));
  const common = ["--machines", file, "--from-now-on", ...formatOptions, ...options];
  return nodes.map((node) => {
    const { command, args } = launch(["member", "--name", `m${node}`, ...common]);
    return [command, ...args];
  });
}

function pathOf(program: string): string {
  return fileURLToPath(new URL(`../programs/${program}`, import.meta.url));
}
