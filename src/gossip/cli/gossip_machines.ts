/**
 * Loads the machines file of a gossip network, and determines a node's name and initial peers from
 * the options or by prompting.
 */

import type { Warn } from "../../cli/config_files/config_file.ts";
import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { type GroupMember, loadMembers } from "../../cli/members_file.ts";
import { nameList, quote } from "../../cli/quote.ts";
import type { Prompt } from "../../cli/terminal/prompt.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { parseWholeNumber } from "../../cli/values/numbers.ts";
import { isIP } from "../../net/resolve.ts";
import { MAX_MEMBERS } from "../host/gossip_host.ts";
import type { GossipOptions } from "./gossip_command_options.ts";

/** A machines file, and the name of the local node in that file. */
export interface GossipMachines {
  readonly machines: readonly GroupMember[];
  readonly path: string;
  readonly self: string;
}

/** A node, and the peers that it adds at start-up. */
export interface SelfAndPeers {
  readonly self: GroupMember;
  readonly peers: readonly string[];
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
  { machines, path, self }: GossipMachines,
  addedNames: readonly string[],
): void {
  if (name === self) throw new UsageError(`${name} is this node`);
  const names = machines.map((machine) => machine.name);
  if (!names.includes(name)) {
    throw new UsageError(`there is no ${quote(name)} in ${path}, only ${nameList(names)}`);
  }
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
  { machines: path, name, peers }: GossipOptions,
  terminal: Terminal,
  prompt: Prompt,
): Promise<SelfAndPeers | null> {
  const names = machines.map((machine) => machine.name);
  const findMachine = (name: string): GroupMember => {
    const match = machines.find((machine) => machine.name === name);
    if (match !== undefined) return match;
    const description = name === "" ? "node without a name" : name;
    throw new UsageError(`there is no ${description} in ${path}, only ${nameList(names)}`);
  };
  if (name === undefined && !terminal.interactive) {
    throw new UsageError(`--name is missing (in ${path}: ${nameList(names)})`);
  }
  const self = name === undefined
    ? await prompt.ask("Your name?", findMachine)
    : withOptionName("--name", () => findMachine(name));
  if (self === null) return null;
  const file = { machines, path, self: self.name };
  if (peers !== undefined) {
    withOptionName("--peers", () => peers.forEach((peer) => assertCanAdd(peer, file, [])));
    return { self, peers };
  }
  if (!terminal.interactive || machines.length === 1) return { self, peers: [] };
  const chosenPeers = await askForPeers(prompt, file);
  return chosenPeers === null ? null : { self, peers: chosenPeers };
}

async function askForPeers(prompt: Prompt, file: GossipMachines): Promise<string[] | null> {
  const maxPeers = file.machines.length - 1;
  const count = await prompt.ask(
    "How many nodes to add? [0]",
    (answer) => answer === "" ? 0 : parseWholeNumber(answer, { min: 0, max: maxPeers }),
  );
  if (count === null) return null;
  const peers: string[] = [];
  while (peers.length < count) {
    const peer = await prompt.ask(`Name of node ${peers.length + 1}?`, (name) => {
      assertCanAdd(name, file, peers);
      return name;
    });
    if (peer === null) return null;
    peers.push(peer);
  }
  return peers;
}

/** Prefixes a usage error with the option's name. */
function withOptionName<T>(option: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw inputError(error, option);
  }
}
