/**
 * Groups of JGroups: a virtual machine for each member, with the stack `sequencer.xml` that it ships.
 */

import { fileURLToPath } from "node:url";
import { JAR } from "../jgroups.ts";
import { runTool } from "../measurement.ts";
import { linesOf } from "../persistent/lines.ts";
import type { Group, Load, MemberReport } from "./group.ts";
import { addressOf, type Machines } from "./machines.ts";

/** Starts a group; resolves when all members have connected. */
export async function startJgroups(
  machines: Machines,
  folder: string,
  load: Load,
): Promise<Group> {
  const source = fileURLToPath(new URL("../jgroups/SequencerBench.java", import.meta.url));
  await runTool("javac", ["-nowarn", "-cp", JAR, "-d", folder, source]);
  // Else it warns of each receive buffer that the system makes smaller.
  await Deno.writeTextFile(`${folder}/logging.properties`, ".level=SEVERE\n");
  const members: Member[] = [];
  const join = async () => {
    const member = new Member(machines, folder, members.length + 1, load);
    members.push(member);
    await member.line();
  };
  // Two that start at once would found a cluster each.
  await join();
  await Promise.all(Array.from({ length: load.members - 1 }, join));
  return {
    kill: (member) => members[member - 1]!.process.kill("SIGKILL"),
    reports: (victim) =>
      Promise.all(
        members.filter((_, i) => i + 1 !== victim)
          .map(async (member) => JSON.parse(await member.line()) as MemberReport),
      ),
  };
}

class Member {
  readonly process: Deno.ChildProcess;
  readonly #lines: AsyncGenerator<string>;

  constructor(machines: Machines, folder: string, node: number, load: Load) {
    const { members, payloadBytes, seconds, intervalMs } = load;
    const sizes = [node, members, members, 0, payloadBytes, 0, seconds, intervalMs];
    this.process = machines.spawn(node, "java", [
      ...["-Xms256m", "-Xmx512m", "-Djava.net.preferIPv4Stack=true"],
      `-Djgroups.bind_addr=${addressOf(node)}`,
      `-Djava.util.logging.config.file=${folder}/logging.properties`,
      ...["-cp", `${folder}:${JAR}`, "SequencerBench", "sequencer.xml", ...sizes.map(String)],
    ]);
    this.#lines = linesOf(this.process.stdout);
  }

  /** The next line that it prints. */
  async line(): Promise<string> {
    const { value, done } = await this.#lines.next();
    if (done) throw new Error("a member ended without a report");
    return value;
  }
}
