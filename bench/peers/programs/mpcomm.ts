/**
 * Three `mpcomm member` processes on one machine, of which one serves a Python program that
 * multicasts and measures.
 */

import { fileURLToPath } from "node:url";
import { ManagerServer } from "../../../src/manager/host/manager_server.ts";
import { selfCommand } from "../../../src/os/self_command.ts";
import type { Launcher } from "../launcher.ts";

/** The members' names. */
export const MEMBERS = ["a", "b", "c"] as const;

const PROGRAM = fileURLToPath(new URL("pipes.py", import.meta.url));

/**
 * What the program prints: microseconds from a multicast to its own delivery, and messages of 100
 * bytes a second.
 */
export interface Report {
  readonly p50: number;
  readonly p99: number;
  readonly perSecond: number;
}

/** Sends `messages` one at a time, and then fifty times as many at full speed. */
export async function measurePrograms(
  messages: number,
  launch: Launcher = selfCommand,
): Promise<Report> {
  const manager = await ManagerServer.listen({ host: "127.0.0.1", port: 0 });
  const { host, port } = manager.address;
  const options = ["--manager", `${host}:${port}`, "--group", "bench", "--bootstrap", "always"];
  const commandOf = (name: string) => launch(["member", ...options, "--name", name]);
  const [first, ...others] = MEMBERS.map(commandOf);
  const silent = others.map(({ command, args }) =>
    new Deno.Command(command, { args, stdin: "piped", stdout: "null" }).spawn()
  );
  const program = new Deno.Command("python3", {
    args: [PROGRAM, `${MEMBERS.length}`, `${messages}`, first!.command, ...first!.args],
    stderr: "inherit",
  });
  const { success, stdout } = await program.output();
  await Promise.all(silent.map(async (child) => {
    await child.stdin.close();
    await child.status;
  }));
  await manager.close();
  if (!success) throw new Error("the program failed");
  return JSON.parse(new TextDecoder().decode(stdout));
}
