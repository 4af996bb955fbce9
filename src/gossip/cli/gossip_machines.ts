/**
 * The machines file of a gossip network: who a node is in it, and whom it adds, told by options or asked
 * for on a terminal.
 *
 * @module
 */

import { type GroupMember, loadMembers } from "../../core/cli/members_file.ts";
import type { Warn } from "../../core/cli/typed_files/typed_file.ts";
import { nameList, quote } from "../../core/cli/quote.ts";
import type { Prompt } from "../../core/cli/terminal/prompt.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { parseWholeNumber } from "../../core/cli/values/numbers.ts";
import { isIP } from "../../core/host/resolve.ts";
import { MAX_MEMBERS } from "../host/gossip_host.ts";
import type { GossipOptions } from "./gossip_command_options.ts";

/** A machines file, and the node's own name in it. */
export interface GossipMachines {
  /** What stands in the file. */
  readonly machines: readonly GroupMember[];
  /** The file's name. */
  readonly path: string;
  /** The node's own name. */
  readonly self: string;
}

/** A node, and those that it adds at the start. */
export interface GossipPlace {
  readonly self: GroupMember;
  readonly peers: readonly string[];
}

/**
 * Reads the file.
 *
 * @throws {UsageError} naming file and line, if it is none, or has too many machines.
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
 * Refuses a node that can't be added.
 *
 * @param added The nodes that have been added so far.
 * @throws {UsageError} that says why.
 */
export function refuseToAdd(
  name: string,
  { machines, path, self }: GossipMachines,
  added: readonly string[],
): void {
  if (name === self) throw new UsageError(`${name} is this node`);
  const names = machines.map((machine) => machine.name);
  if (!names.includes(name)) {
    throw new UsageError(`there is no ${quote(name)} in ${path}, only ${nameList(names)}`);
  }
  if (added.includes(name)) throw new UsageError(`${name} has already been added`);
  const ipVersion = (node: string) =>
isIP(machines.find((machine) => machine.name === node)?.address.host ?? "");
const own = ipVersion(self);
const its = ipVersion(name);
  if (own === its || own === 0 || its === 0) return;
  throw new UsageError(
    `${name} has an IPv${its} address, and ${self} an IPv${own} address: they can't reach ` +
      "each other",
  );
}

/**
 * Who the node is; null if the input ends, or a signal comes, while it is asked for.
 *
 * @throws {UsageError} naming the option that is wrong or missing.
 */
export async function placeInGossip(
  machines: readonly GroupMember[],
  { machines: path, name, peers }: GossipOptions,
  terminal: Terminal,
  prompt: Prompt,
): Promise<GossipPlace | null> {
  const names = machines.map((machine) => machine.name);
  const find = (name: string): GroupMember => {
    const self = machines.find((machine) => machine.name === name);
    if (self !== undefined) return self;
    const what = name === "" ? "node without a name" : name;
    throw new UsageError(`there is no ${what} in ${path}, only ${nameList(names)}`);
  };
  if (name === undefined && !terminal.interactive) {
    throw new UsageError(`--name is missing (in ${path}: ${nameList(names)})`);
  }
  const self = name === undefined
    ? await prompt.ask("Your name?", find)
    : inContext("--name", () => find(name));
  if (self === null) return null;
  const file = { machines, path, self: self.name };
  if (peers !== undefined) {
    inContext("--peers", () => peers.forEach((peer) => refuseToAdd(peer, file, [])));
    return { self, peers };
  }
  if (!terminal.interactive || machines.length === 1) return { self, peers: [] };
  const asked = await askForPeers(prompt, file);
  return asked === null ? null : { self, peers: asked };
}

async function askForPeers(prompt: Prompt, file: GossipMachines): Promise<string[] | null> {
  const max = file.machines.length - 1;
  const count = await prompt.ask(
    "How many nodes to add? [0]",
    (answer) => answer === "" ? 0 : parseWholeNumber(answer, { min: 0, max }),
  );
  if (count === null) return null;
  const peers: string[] = [];
  while (peers.length < count) {
    const peer = await prompt.ask(`Name of node ${peers.length + 1}?`, (name) => {
      refuseToAdd(name, file, peers);
      return name;
    });
    if (peer === null) return null;
    peers.push(peer);
  }
  return peers;
}

/** Puts the option's name before what is wrong with it. */
function inContext<T>(option: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw inputError(error, option);
  }
}
