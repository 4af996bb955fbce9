/**
 * mpcomm as a user runs it on several machines: `mpcomm peer` on each, and `mpcomm manager` and
 * `mpcomm compare` on one more.
 */

import { selfCommand } from "../../../src/os/self_command.ts";
import type { Launcher } from "../launcher.ts";
import { linesOf } from "../persistent/lines.ts";
import { addressOf, type Machines } from "./machines.ts";

/** Peers that wait for a run. */
export interface Peers {
  readonly peers: readonly Program[];
  /** Lets all of them multicast, with these options for `compare`. */
  compare(...words: string[]): Program;
}

/** How the commands are started. */
export interface PeerSetup {
  /** Options for one peer. */
  readonly optionsOf?: (node: number) => readonly string[];
  /** Options for all commands. */
  readonly commonOptions?: readonly string[];
  readonly launch?: Launcher;
}

/** Starts a peer on each of the first machines. */
export async function startPeers(
  machines: Machines,
  members: number,
  { optionsOf = () => [], commonOptions = [], launch = selfCommand }: PeerSetup = {},
): Promise<Peers> {
  const server = members + 1;
  const manager = `${addressOf(server)}:5678`;
  const spawn = (machine: number, ...words: string[]) => {
    const { command, args } = launch([...words, ...commonOptions]);
    return new Program(machines.spawn(machine, command, args));
  };
  await spawn(server, "manager", "--listen", manager, "--json", "--quiet").until("listening");
  const nodes = Array.from({ length: members }, (_, i) => i + 1);
  const peers = nodes.map((node) => {
    const own = ["--name", String(node), ...optionsOf(node)];
    return spawn(node, "peer", "--manager", manager, ...own, "--json", "--quiet");
  });
  await Promise.all(peers.map((peer) => peer.until("listening")));
  const group = ["--manager", manager, "--names", nodes.join()];
  return { peers, compare: (...words) => spawn(server, "compare", ...group, "--quiet", ...words) };
}

/** A running command that tells of its events. */
export class Program {
  readonly process: Deno.ChildProcess;
  readonly #lines: AsyncGenerator<string>;

  constructor(process: Deno.ChildProcess) {
    this.process = process;
    this.#lines = linesOf(process.stdout);
  }

  /** Resolves with the next event of this kind. */
  async until<Event>(event: string): Promise<Event> {
    for (;;) {
      const { value, done } = await this.#lines.next();
      if (done) throw new Error(`a process ended before it had ${event}`);
      const found = JSON.parse(value);
      if (found.event === event) return found;
    }
  }

  /** Lets it come to an end. */
  async stop(): Promise<void> {
    this.process.kill("SIGTERM");
    await this.process.status;
  }
}
