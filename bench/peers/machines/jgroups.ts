/**
 * Groups of JGroups: a virtual machine for each member, with the stack `sequencer.xml` that it ships.
 */

import { fileURLToPath } from "node:url";
import { runTool } from "../measurement.ts";
import { linesOf } from "../persistent/lines.ts";
import type { Group, Load, MemberReport } from "./group.ts";
import { addressOf, type Machines } from "./machines.ts";

/** The library. */
export const JAR = "/usr/share/java/jgroups.jar";

/** With its headers, such a bundle fits an MTU of 1500, like the other systems' datagrams. */
export const PACKET_BUNDLE_BYTES = 1420;
/** The bundle size of `sequencer.xml`. IP splits such a datagram into packets. */
export const DEFAULT_BUNDLE_BYTES = 64_000;

/** Departures from `sequencer.xml`. */
export interface Stack {
  readonly bundleBytes: number;
  /** How long a silent member stays in the group. */
  readonly failureTimeoutMs?: number;
}

/** Starts a group; resolves when all members have connected. */
export async function startJgroups(
  machines: Machines,
  folder: string,
  { members: count, payloadBytes, seconds, intervalMs }: Load,
  stack: Stack,
): Promise<Group> {
  const load = [count, 0, payloadBytes, 0, seconds, intervalMs];
  const members = await startMembers(machines, folder, count, load, stack);
  return {
    kill: (member) => members[member - 1]!.process.kill("SIGKILL"),
    reports: (victim) =>
      Promise.all(
        members.filter((_, i) => i + 1 !== victim)
          .map(async (member) => JSON.parse(await member.line()) as MemberReport),
      ),
  };
}

/**
 * Starts the members; resolves when all have connected.
 *
 * @param load The arguments of SequencerBench from SENDERS on.
 */
export async function startMembers(
  machines: Machines,
  folder: string,
  count: number,
  load: readonly number[],
  { bundleBytes, failureTimeoutMs }: Stack,
): Promise<Member[]> {
  const source = fileURLToPath(new URL("../jgroups/SequencerBench.java", import.meta.url));
  await runTool("javac", ["-nowarn", "-cp", JAR, "-d", folder, source]);
  // Else it warns of each receive buffer that the system makes smaller.
  await Deno.writeTextFile(`${folder}/logging.properties`, ".level=SEVERE\n");
  const members: Member[] = [];
  const join = async () => {
    const node = members.length + 1;
    const member = new Member(machines.spawn(node, "java", [
      ...["-Xms256m", "-Xmx512m", "-Djava.net.preferIPv4Stack=true"],
      `-DbundleBytes=${bundleBytes}`,
      ...(failureTimeoutMs === undefined ? [] : [`-DfailureTimeoutMs=${failureTimeoutMs}`]),
      `-Djgroups.bind_addr=${addressOf(node)}`,
      `-Djava.util.logging.config.file=${folder}/logging.properties`,
      ...["-cp", `${folder}:${JAR}`, "SequencerBench", "sequencer.xml"],
      ...[node, count, ...load].map(String),
    ]));
    members.push(member);
    await member.line();
  };
  // Two that start at once would found a cluster each.
  await join();
  await Promise.all(Array.from({ length: count - 1 }, join));
  return members;
}

/** A running SequencerBench. */
export class Member {
  readonly process: Deno.ChildProcess;
  readonly #lines: AsyncGenerator<string>;
  readonly #input: WritableStreamDefaultWriter<Uint8Array>;

  constructor(process: Deno.ChildProcess) {
    this.process = process;
    this.#lines = linesOf(process.stdout);
    this.#input = process.stdin.getWriter();
  }

  /** Writes a line to its input. */
  tell(line: string): Promise<void> {
    return this.#input.write(new TextEncoder().encode(`${line}\n`));
  }

  /** The next line that it prints. */
  async line(): Promise<string> {
    const { value, done } = await this.#lines.next();
    if (done) throw new Error("a member ended without a report");
    return value;
  }
}
