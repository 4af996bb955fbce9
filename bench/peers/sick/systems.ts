/** Durable stores with three replicas on emulated machines, of which one will be sick. */

import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { Cluster } from "../etcd/cluster.ts";
import type { Host } from "../host.ts";
import { end } from "../machines/machines.ts";
import { linesOf } from "../persistent/lines.ts";
import { GRPC, HTTP, type Protocol } from "../store/load.ts";

const STORE = fileURLToPath(new URL("../../../examples/14_store/store.py", import.meta.url));
const MEMBER_PORT = 7000;
const HTTP_PORT = 8000;

/** The replica that will be sick. */
export interface Victim {
  /** Its index among the hosts. */
  readonly index: number;
  /** The process that replicates and syncs. */
  readonly memberPid: number;
  /** The process that has the state machine. In etcd, that is the same one. */
  readonly programPid: number;
}

/** Running replicas. */
export interface Replicas extends AsyncDisposable {
  /** ADDRESS:PORT of each. */
  readonly servers: readonly string[];
  victim(): Promise<Victim>;
}

/** A system, and which of its members is sick. */
export interface System {
  readonly protocol: Protocol;
  /** How many of its groups two cores can run under a light load, with time to spare. */
  readonly groupsAtOnce: number;
  start(hosts: readonly Host[], folder: string): Promise<Replicas>;
}

/** `examples/14_store` with `--data`. The executable's name must be mpcomm. */
export function mpcomm(executable: string, victimIndex: number): System {
  return {
    protocol: HTTP,
    groupsAtOnce: 4,
    async start(hosts, folder) {
      const lines = hosts.map(({ address }, i) => `r${i} ${address}:${MEMBER_PORT}\n`);
      await Deno.writeTextFile(`${folder}/machines.txt`, lines.join(""));
      const servers = hosts.map(({ address }) => `${address}:${HTTP_PORT}`);
      const programs = hosts.map((host, i) =>
        host.spawn("env", [
          `PATH=${dirname(executable)}:/usr/bin:/bin`,
          `XDG_STATE_HOME=${folder}`,
          "PYTHONDONTWRITEBYTECODE=1",
          "python3",
          STORE,
          servers[i]!,
          ...["--machines", `${folder}/machines.txt`],
          ...["--name", `r${i}`],
          ...["--data", `${folder}/r${i}`],
        ])
      );
      await Promise.all(programs.map((program) => untilView(program, hosts.length)));
      const victim = programs[victimIndex]!;
      return {
        servers,
        victim: () =>
          Promise.resolve({
            index: victimIndex,
            memberPid: childrenOf(victim)[0]!,
            programPid: victim.pid,
          }),
        async [Symbol.asyncDispose]() {
          for (const pid of programs.flatMap(childrenOf)) Deno.kill(pid, "SIGKILL");
          await Promise.all(programs.map(end));
        },
      };
    },
  };
}

/** A store's only child is its member. */
function childrenOf({ pid }: Deno.ChildProcess): number[] {
  const path = `/proc/${pid}/task/${pid}/children`;
  const pids = existsSync(path) ? Deno.readTextFileSync(path).match(/\d+/g) : null;
  return pids?.map(Number) ?? [];
}

/** Resolves when a store has printed a view of this size, and discards its further output. */
async function untilView({ stdout }: Deno.ChildProcess, size: number): Promise<void> {
  const lines = linesOf(stdout);
  for (;;) {
    const { value, done } = await lines.next();
    if (done) throw new Error("a store ended before its group was complete");
    if (value.startsWith("Replicas:") && value.split(" ").length === 1 + size) break;
  }
  void Array.fromAsync(lines);
}

/**
 * etcd, whose sick member has this role when the fault begins.
 *
 * @param firstLeader By default, the member that wins the election.
 */
export function etcd(role: "follower" | "leader", firstLeader?: number): System {
  return {
    protocol: GRPC,
    groupsAtOnce: 7,
    async start(hosts, folder) {
      const cluster = await Cluster.start(folder, hosts);
      if (firstLeader !== undefined) await cluster.moveLeader(firstLeader);
      return {
        servers: cluster.servers,
        async victim() {
          const leader = await cluster.leader();
          const index = role === "leader" ? leader : (leader + 1) % hosts.length;
          return { index, memberPid: cluster.pidOf(index), programPid: cluster.pidOf(index) };
        },
        [Symbol.asyncDispose]: () => cluster.end(),
      };
    },
  };
}
