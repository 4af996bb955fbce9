/**
 * The command session of a gossip node: runs the commands from stdin, and prints one response to
 * each command.
 */

import { formatAddress } from "../../base/address.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import type { GroupMember } from "../../cli/members_file.ts";
import { SessionCommands } from "../../cli/terminal/session_commands.ts";
import { formatRumorId, type GossipEvent, type GossipHost } from "../host/gossip_host.ts";
import { assertCanAdd, type GossipMachines } from "./gossip_machines.ts";
import { type GossipOutput, isUp } from "./gossip_output.ts";

/** The part of a node that a session uses. */
export type SessionNode = Pick<GossipHost, "join" | "say" | "rumors" | "report">;

export const GOSSIP_COMMANDS: SessionCommands<GossipSession> = new SessionCommands({
  add: {
    argumentSyntax: "NAME",
    description: "connect to a node from the machines file",
    synonyms: ["connect", "join"],
    run: (session, rest) => session.add(rest),
  },
  say: {
    argumentSyntax: "TEXT",
    description: "spread a rumor to all nodes",
    synonyms: ["send", "msend", "spread", "gossip", "rumor"],
    run: (session, rest) => session.say(rest.slice(1)),
  },
  list: {
    description: "show the stored rumors, oldest first",
    run: (session) => session.list(),
  },
  status: {
    description: "show which nodes are up, and traffic statistics",
    run: (session) => session.status(),
  },
  help: { description: "show the commands", run: ({ output }) => output.help(GOSSIP_COMMANDS) },
  quit: {
    description: "notify the other nodes and exit",
    run: (session) => session.requestQuit(),
  },
}, { textCommand: "say" });

export class GossipSession {
  readonly output: GossipOutput;
  #machinesFile: GossipMachines;
  readonly #node: SessionNode;
  readonly #addedNames = new Set<string>();
  /**
   * The new addresses of nodes whose entry in the file has changed, until they are contacted there.
   */
  readonly #movedAddresses = new Map<string, GroupMember["address"]>();
  readonly #quitResolvers = Promise.withResolvers<void>();
  /** Whether another node has been up. The membership list may have forgotten it since. */
  #hasMetPeer = false;
  #hasQuit = false;

  constructor(file: GossipMachines, node: SessionNode, output: GossipOutput) {
    this.#machinesFile = file;
    this.#node = node;
    this.output = output;
  }

  /** Resolves after `quit`. */
  get quit(): Promise<void> {
    return this.#quitResolvers.promise;
  }

  /** Prints an event of the node. */
  handleEvent(event: GossipEvent): void {
    if (event.type === "peer") this.#hasMetPeer = true;
    this.output.printEvent(event);
  }

  /** Adds the initial peers, which have already been validated. */
  addInitialPeers(names: readonly string[]): void {
    for (const name of names) this.#join(name);
  }

  /**
   * Applies the machines file's current contents. A node that the user has added is contacted at
   * its new address immediately. Any other known node is contacted there once it is down.
   */
  updateMachines(machines: readonly GroupMember[]): void {
    if (machines !== this.#machinesFile.machines) this.#recordAddressChanges(machines);
    if (this.#movedAddresses.size === 0) return;
    const { peers } = this.#node.report;
    for (const [name, address] of this.#movedAddresses) {
      const record = peers.find((peer) => peer.name === name);
      const isPeerUp = record !== undefined && isUp(record);
      if (this.#addedNames.has(name) || (record !== undefined && !isPeerUp)) {
        this.#node.join(name, address);
      } else if (isPeerUp && record.address !== formatAddress(address)) continue; // The node is still up at its old address, so try later.
      this.#movedAddresses.delete(name);
    }
  }

  #recordAddressChanges(machines: readonly GroupMember[]): void {
    const oldAddresses = new Map(
      this.#machinesFile.machines.map(({ name, address }) => [name, formatAddress(address)]),
    );
    for (const { name, address } of machines) {
      if (oldAddresses.get(name) !== formatAddress(address)) {
        this.#movedAddresses.set(name, address);
      }
    }
    this.#machinesFile = { ...this.#machinesFile, machines };
  }

  /** Runs a line of input. Ignores all lines after `quit`. */
  async feed(line: string): Promise<void> {
    if (!this.#hasQuit) await GOSSIP_COMMANDS.execute(line, this);
  }

  /** Spreads `text` as a rumor, without trimming or otherwise changing it. */
  say(text: string): void {
    if (text.trim() === "") throw new UsageError("the rumor's text is missing: say TEXT");
    try {
      const rumor = this.#node.say(text);
      this.output.ok("say", "", { id: formatRumorId(rumor) });
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.output.reject("say", error.message);
    }
  }

  /** Adds the named node from the file. */
  add(args: string): void {
    const [name = "", ...extraArgs] = args.trim().split(/\s+/);
    if (name === "") throw new UsageError("the node's name is missing: add NAME");
    if (extraArgs.length > 0) throw new UsageError("expected only one name");
    const isPeerUp = this.#node.report.peers.some((peer) => peer.name === name && isUp(peer));
    // A node that isn't up may be in another network by now, which only a new `add` joins.
    const mayAddAgain = !isPeerUp && this.#hasMetPeer;
    assertCanAdd(name, this.#machinesFile, mayAddAgain ? [] : [...this.#addedNames]);
    this.#join(name);
    this.output.ok("add", isPeerUp ? `connected to ${name}` : `looking for ${name}`, { name });
  }

  list(): void {
    this.output.printList(this.#node.rumors);
  }

  status(): void {
    this.output.printStatus(this.#node.report);
  }

  /** Resolves {@linkcode quit}, so that the node is closed. */
  requestQuit(): void {
    this.#hasQuit = true;
    this.output.ok("quit", "goodbye");
    this.#quitResolvers.resolve();
  }

  #join(name: string): void {
    this.#addedNames.add(name);
    this.#node.join(
      name,
      this.#machinesFile.machines.find((machine) => machine.name === name)!.address,
    );
  }
}
