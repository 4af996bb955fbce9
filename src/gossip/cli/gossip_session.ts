/**
 * The user of a node of a gossip network: does what is typed or read, and answers each command once.
 *
 * @module
 */

import { type GossipEvent, type GossipHost, rumorName } from "../host/gossip_host.ts";
import { type GossipMachines, refuseToAdd } from "./gossip_machines.ts";
import { type GossipOutput, isUp } from "./gossip_output.ts";
import { SessionCommands } from "../../core/cli/terminal/session_commands.ts";
import type { GroupMember } from "../../core/cli/members_file.ts";
import { formatAddress } from "../../core/protocol/address.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";

/** What a session needs of a node. */
export type GossipPort = Pick<GossipHost, "join" | "say" | "rumors" | "report">;

/** What people and scripts tell a node to do. */
export const GOSSIP_COMMANDS: SessionCommands<GossipSession> = new SessionCommands({
  add: {
    takes: "NAME",
    does: "connect to this node from the file",
    run: (session, rest) => session.add(rest),
  },
  say: {
    takes: "TEXT",
    does: "tell everybody",
    run: (session, rest) => session.say(rest.slice(1)),
  },
  list: {
    does: "show the rumors that are kept, oldest first",
    run: (session) => session.list(),
  },
  status: {
    does: "show which nodes are up, and what spreading costs",
    run: (session) => session.status(),
  },
  help: { does: "show the commands", run: ({ output }) => output.help(GOSSIP_COMMANDS) },
  quit: { does: "say goodbye and exit", run: (session) => session.goodbye() },
}, { ignoresCase: true });

/** Does commands. */
export class GossipSession {
  readonly output: GossipOutput;
  #file: GossipMachines;
  readonly #node: GossipPort;
  readonly #added = new Set<string>();
  /** Nodes whose address in the file has changed, and that haven't been sought there yet. */
  readonly #moved = new Map<string, GroupMember["address"]>();
  readonly #quit = Promise.withResolvers<void>();
  #hasQuit = false;

  constructor(file: GossipMachines, node: GossipPort, output: GossipOutput) {
    this.#file = file;
    this.#node = node;
    this.output = output;
  }

  /** Resolves after `quit`. */
  get quit(): Promise<void> {
    return this.#quit.promise;
  }

  /** Follows what happens to the node. */
  follow(event: GossipEvent): void {
    this.output.report(event);
  }

  /** Adds nodes that are known to be in the file. */
  begin(names: readonly string[]): void {
    for (const name of names) this.#join(name);
  }

  /** Takes the file's current content. Added nodes, and known ones once they are down, are sought at
   * their new addresses. */
  updateMachines(machines: readonly GroupMember[]): void {
    if (machines !== this.#file.machines) this.#noteMoves(machines);
    if (this.#moved.size === 0) return;
    const { peers } = this.#node.report;
    for (const [name, address] of this.#moved) {
      const known = peers.find((peer) => peer.name === name);
      const isThere = known !== undefined && isUp(known);
      if (this.#added.has(name) || (known !== undefined && !isThere)) {
        this.#node.join(name, address);
      } else if (isThere && known.address !== formatAddress(address)) continue; // It may move soon.
      this.#moved.delete(name);
    }
  }

  #noteMoves(machines: readonly GroupMember[]): void {
    const before = new Map(
      this.#file.machines.map(({ name, address }) => [name, formatAddress(address)]),
    );
    for (const { name, address } of machines) {
      if (before.get(name) !== formatAddress(address)) this.#moved.set(name, address);
    }
    this.#file = { ...this.#file, machines };
  }

  /** Does what a line says, until one says `quit`. */
  async feed(line: string): Promise<void> {
    if (!this.#hasQuit) await GOSSIP_COMMANDS.obey(line, this);
  }

  /** Tells everybody a text, unchanged. */
  say(text: string): void {
    if (text.trim() === "") throw new UsageError("there is nothing to say: say TEXT");
    try {
      const rumor = this.#node.say(text);
      this.output.ok("say", "", { id: rumorName(rumor) });
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.output.refuse("say", error.message);
    }
  }

  /** Adds the node of the file that is named. */
  add(words: string): void {
    const [name = "", ...others] = words.trim().split(/\s+/);
    if (name === "") throw new UsageError("which node? add NAME");
    if (others.length > 0) throw new UsageError("one name at a time");
    const known = this.#node.report.peers.find((peer) => peer.name === name);
    // A node that said goodbye is no longer looked for, so it can be added again.
    const added = known?.state === "left" ? [] : [...this.#added];
    refuseToAdd(name, this.#file, added);
    this.#join(name);
    const isThere = known !== undefined && isUp(known);
    this.output.ok("add", isThere ? `${name} is already up` : `looking for ${name}`, { name });
  }

  /** Shows the rumors that the node keeps. */
  list(): void {
    this.output.list(this.#node.rumors);
  }

  /** Shows the node's status. */
  status(): void {
    this.output.status(this.#node.report);
  }

  /** Resolves {@linkcode quit}, so that the node is closed. */
  goodbye(): void {
    this.#hasQuit = true;
    this.output.ok("quit", "goodbye");
    this.#quit.resolve();
  }

  #join(name: string): void {
    this.#added.add(name);
    this.#node.join(name, this.#file.machines.find((machine) => machine.name === name)!.address);
  }
}
