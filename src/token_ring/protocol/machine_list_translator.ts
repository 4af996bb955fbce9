/**
 * Translates between the entries of machines files and the protocol's machine IDs, and describes
 * what a node is waiting for after the file has changed.
 */

import { type Address, readAddress } from "../../base/address.ts";
import { fnv1a } from "../../base/fnv.ts";
import type { StoppedMachineReport } from "./durable_state.ts";
import type { ListWait, StoppedMachine } from "./list_layer.ts";
import type { MachineId, MachineList, Rival } from "./messages.ts";
import type { ListHistory } from "./ring_options.ts";
import { lineAddress, lineName, type StoredLists } from "./state_file.ts";

const MAX_NAMES_IN_MESSAGE = 5;

/** The maximum number of machines remembered from other nodes' lists. */
const MAX_KNOWN_MACHINES = 2048;

export class MachineListTranslator {
  readonly #machines: readonly { readonly name: string }[];
  readonly #lists: StoredLists;
  readonly #linesById = new Map<MachineId, string>();

  constructor(machines: readonly { readonly name: string }[], lists: StoredLists) {
    this.#machines = machines;
    this.#lists = lists;
    for (const list of lists.previous) this.#register(list);
    for (const { list } of lists.rivals ?? []) this.#register(list);
  }

  /**
   * Returns the protocol's initial list history.
   *
   * @param deadNames Names of removed machines that the operator declared dead with `--dead`.
   * Machines still listed at the same address are ignored, so that a `--dead` left in a service
   * file is harmless at the next change of the machines file.
   */
  initialHistory(deadNames: readonly string[]): ListHistory {
    const { current, previous, floor: epochFloor, isUsed, own: ownLines } = this.#lists;
    const deadLines = this.#removedLines.filter((line) => deadNames.includes(lineName(line)));
    const replacementIds = new Map<MachineId, MachineId>();
    for (const line of this.#removedLines) {
      const replacementLine = current.find((other) => lineAddress(other) === lineAddress(line));
      if (replacementLine !== undefined) {
        replacementIds.set(computeMachineId(line), computeMachineId(replacementLine));
      }
    }
    return {
      previous: previous.map((list) => list.map(computeMachineId)),
      floor: epochFloor,
      isUsed,
      ids: ownLines.map(computeMachineId),
      deadIds: deadLines.map(computeMachineId),
      replacements: replacementIds,
      previousLeaseMs: this.#lists.previousLeaseMs,
      reportedIn: this.#lists.reportedIn,
      rivals: this.#lists.rivals?.map((rival) => mapMachines(rival, computeMachineId)),
    };
  }

  toStoredRivals(rivals: readonly Rival[]): Rival<string>[] {
    return rivals.map((rival) => mapMachines(rival, (id) => this.#linesById.get(id)!));
  }

  nameOf(id: MachineId): string {
    return lineName(this.#linesById.get(id)!);
  }

  /** Returns a warning about names in `--dead` that have no effect, or null. */
  describeIgnoredDeadNames(deadNames: readonly string[]): string | null {
    const removedNames = this.#removedLines.map(lineName);
    const ignoredNames = deadNames.filter((name) => !removedNames.includes(name));
    if (ignoredNames.length === 0) return null;
    return `--dead has no effect for ${formatNames(ignoredNames)}: ` +
      (removedNames.length === 0
        ? "this node isn't waiting for any removed machine"
        : `the machines that were removed or moved are ${formatNames([...new Set(removedNames)])}`);
  }

  /** Converts the report from a stopped machine's state file to the protocol's form. */
  toStoppedMachine(
    { own: ownLines, previous, floor: epochFloor, quarantineMs }: StoppedMachineReport,
  ): StoppedMachine {
    const previousLists = previous.map((list) => list.map(computeMachineId));
    return {
      ids: ownLines.map(computeMachineId),
      previous: previousLists,
      floor: epochFloor,
      quarantineMs,
    };
  }

  /** The lines of previous lists and of stored rivals that are missing from the current list. */
  get #removedLines(): string[] {
    const { current, previous } = this.#lists;
    return [...previous.flat(), ...this.#rivalLines].filter((line) => !current.includes(line));
  }

  get #rivalLines(): string[] {
    return this.#lists.rivals?.flatMap(({ list }) => list) ?? [];
  }

  /**
   * Records another node's list, and returns the IDs of that node and of the machines in its list.
   * Returns null if the list has the same machines as ours, or if it has no machine in common with
   * ours and the node isn't a stored rival's.
   */
  registerRemoteList(
    senderLine: string,
    lines: readonly string[],
  ): { readonly sender: MachineId; readonly list: MachineList } | null {
    const { current } = this.#lists;
    const sharedCount = lines.filter((line) => current.includes(line)).length;
    const isSame = sharedCount === current.length && sharedCount === lines.length;
    const isUnrelated = sharedCount === 0 && !this.#rivalLines.includes(senderLine);
    if (isUnrelated || isSame || this.#linesById.size > MAX_KNOWN_MACHINES) return null;
    return { sender: computeMachineId(senderLine), list: this.#register(lines) };
  }

  /** Returns the address of a machine in another node's list; null if our list has that address. */
  findUnlistedAddress(id: MachineId): Address | null {
    const address = lineAddress(this.#linesById.get(id)!);
    const isListed = this.#lists.current.some((line) => lineAddress(line) === address);
    return isListed ? null : readAddress(address);
  }

  /** Describes the wait and what ends it, without a final full stop. */
  describeWait(wait: ListWait, deadNames: readonly string[] = []): string {
    switch (wait.reason) {
      case "previous-list":
        return "the machines file has changed, and nodes with the previous one could still grant the " +
          `lock: ${this.#describePreviousListWait(wait.missing, wait.needed, deadNames)}`;
      case "other-nodes": {
        const names = wait.nodes.map((node) => this.#machines[node]!.name);
        return "the machines file has changed: waiting for " +
          (names.length === 0
            ? "this node's last promise to expire"
            : `${
              formatNames(names)
            } to finish the change; their status shows what is missing. Start ` +
              "any of them that has stopped; if it is permanently gone, restart this node");
      }
      case "other-list":
        return "another ring with some of these machines is running, in which " +
          `${
            this.#formatIds(wait.missing)
          } could grant the lock: waiting for its nodes to run with ` +
          `this machines file. That ring has ${formatLines(this.#linesOf(wait.missing))}`;
    }
  }

  #describePreviousListWait(
    missing: readonly MachineId[],
    needed: number,
    deadNames: readonly string[],
  ): string {
    // `--dead` has no effect on a machine that is still listed at the same address.
    const removed = this.#linesOf(missing).filter((line) => !this.#lists.current.includes(line));
    const dead = removed.filter((line) => deadNames.includes(lineName(line)));
    if (dead.length >= needed) return `waiting for the leases of ${formatLines(dead)} to expire`;
    const share = needed < missing.length ? `${needed} of ` : "";
    const wait = `waiting for ${share}${this.#formatIds(missing)} to run with the new file`;
    const checks = "Restart them with it, or check its addresses and the firewall";
    if (removed.length === 0) {
      return `${wait}. ${checks}. For machines that are permanently gone, remove them from the ` +
        "file and restart with --dead NAME,...";
    }
    const names = new Set([...deadNames, ...removed.map(lineName)]);
    return `${wait} and their old state. ${checks}. The previous file has ${
      formatLines(removed)
    }. ` +
      "If those lines were wrong, or if those machines were deleted or recreated, or have " +
      "stopped for good, and aren't just unreachable, restart this node, this time only, with " +
      `--dead ${[...names].join(",")}`;
  }

  #linesOf(ids: readonly MachineId[]): string[] {
    return ids.map((id) => this.#linesById.get(id)!);
  }

  #register(lines: readonly string[]): MachineList {
    for (const line of lines) this.#linesById.set(computeMachineId(line), line);
    return lines.map(computeMachineId);
  }

  #formatIds(ids: readonly MachineId[]): string {
    return formatNames(ids.map((id) => this.nameOf(id)));
  }
}

function mapMachines<From, To>(
  { sender, list, stopped = [], ...rest }: Rival<From>,
  convert: (machine: From) => To,
): Rival<To> {
  return {
    ...rest,
    sender: convert(sender),
    list: list.map(convert),
    stopped: stopped.map(convert),
  };
}

/** Returns the ID of the machine in a line: the line's 32-bit FNV-1a hash. */
function computeMachineId(line: string): MachineId {
  return fnv1a(new TextEncoder().encode(line));
}

function formatLines(lines: readonly string[]): string {
  return formatNames(lines.map((line) => `${lineName(line)} at ${lineAddress(line)}`));
}

/** Lists the first few names, and counts the rest. */
export function formatNames(names: readonly string[]): string {
  const omittedCount = names.length - MAX_NAMES_IN_MESSAGE;
  return names.slice(0, MAX_NAMES_IN_MESSAGE).join(", ") +
    (omittedCount > 0 ? ` and ${omittedCount} more` : "");
}
