/**
 * Loads the machines file of a gossip network, and determines a node's name and initial peers from
 * the options or by prompting.
 */

import type { Warn } from "../../cli/config_files/config_file.ts";
import { inputError, UsageError, withInputError } from "../../cli/exit_codes.ts";
import { chooseLocalNode, findMachine } from "../../cli/local_node.ts";
import { type GroupMember, loadMembers } from "../../cli/members_file.ts";
import { givenName } from "../../cli/node_options.ts";
import type { Prompt } from "../../cli/terminal/prompt.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { parseWholeNumber } from "../../cli/values/numbers.ts";
import { isIP } from "../../net/resolve.ts";
import { MAX_MEMBERS } from "../protocol/messages.ts";
import type { GossipOptions } from "./gossip_command_options.ts";

/** A machines file, and the name of the local node in that file. */
export interface GossipMachines {
  readonly machines: readonly GroupMember[];
  readonly self: string;
}

/** A node, and the peers that it adds at start-up. */
export interface SelfAndPeers {
  readonly self: GroupMember;
  readonly peers: readonly string[];
  /** Whether rumors follow only the added links: with `--neighbors`, or if the user was asked for them. */
  readonly usesNeighbors: boolean;
}

/**
 * Reads the machines file.
 *
 * @throws {UsageError} naming the file and line, if it is invalid or has too many machines.
 */
export async function loadGossipMachines(
  path: string,
  warn: Warn,
): Promise<readonly GroupMember[]> {
  return await loadMembers(path, MAX_MEMBERS, warn).catch((error) => {
    throw inputError(error, "--machines");
  });
}

/**
 * Checks that the named node can be added as a peer.
 *
 * @throws {UsageError} with the reason, if the node can't be added.
 */
export function assertCanAdd(
  name: string,
  { machines, self }: GossipMachines,
  addedNames: readonly string[],
): void {
  if (name === self) throw new UsageError(`${name} is this node`);
  const otherMachines = machines.filter((machine) => machine.name !== self);
  if (otherMachines.length === 0) throw new UsageError("the machines file lists no other node");
  findMachine(name, otherMachines);
  if (addedNames.includes(name)) throw new UsageError(`${name} has already been added`);
  const ipVersion = (node: string) =>
    isIP(machines.find((machine) => machine.name === node)?.address.host ?? "");
  const ownVersion = ipVersion(self);
  const peerVersion = ipVersion(name);
  if (ownVersion === peerVersion || ownVersion === 0 || peerVersion === 0) return;
  throw new UsageError(
    `${name} has an IPv${peerVersion} address, and ${self} an IPv${ownVersion} address: they can't reach ` +
      "each other",
  );
}

/**
 * Determines the node and its initial peers. Returns null if the input ends or a signal arrives
 * during a prompt.
 *
 * @throws {UsageError} naming the invalid or missing option.
 */
export async function chooseSelfAndPeers(
  machines: readonly GroupMember[],
  options: GossipOptions,
  terminal: Terminal,
  prompt: Prompt,
): Promise<SelfAndPeers | null> {
  const { peers, neighbors: usesNeighbors } = options;
  const self = await chooseLocalNode(givenName(options), machines, terminal, prompt);
  if (self === null) return null;
  const file = { machines, self: self.name };
  if (peers !== undefined) {
    withInputError("--add", () => peers.forEach((peer) => assertCanAdd(peer, file, [])));
    return { self, peers, usesNeighbors };
  }
  if (!terminal.interactive || machines.length === 1) return { self, peers: [], usesNeighbors };
  terminal.notice("Rumors go only to neighbors: the nodes that you add, and those that add you.");
  const chosenPeers = await askForPeers(prompt, file);
  return chosenPeers === null ? null : { self, peers: chosenPeers, usesNeighbors: true };
}

async function askForPeers(prompt: Prompt, file: GossipMachines): Promise<string[] | null> {
  const answer = await prompt.ask(
    "How many nodes to add (or their names, or all)? [0]",
    (text) => parsePeersAnswer(text, file),
  );
  if (typeof answer !== "number") return answer;
  const peers: string[] = [];
  while (peers.length < answer) {
    const peer = await prompt.ask(`Name of node ${peers.length + 1}?`, (name) => {
      assertCanAdd(name, file, peers);
      return name;
    });
    if (peer === null) return null;
    peers.push(peer);
  }
  return peers;
}

/** Returns the number of nodes to ask for, or the nodes themselves. */
function parsePeersAnswer(answer: string, file: GossipMachines): number | string[] {
  const otherNames = file.machines.map(({ name }) => name).filter((name) => name !== file.self);
  if (answer === "") return 0;
  if (/^\d+$/.test(answer)) return parseWholeNumber(answer, { min: 0, max: otherNames.length });
  const isAll = answer === "all" && !otherNames.includes(answer);
  const names = isAll ? otherNames : answer.split(/[\s,]+/).filter((name) => name !== "");
  names.forEach((name, i) => assertCanAdd(name, file, names.slice(0, i)));
  return names;
}
