/**
 * Translates between the machines in lists and the IDs by which the protocol knows them, and says in
 * words what a node waits for after a change of its list.
 *
 * @module
 */

import type { ListWait, StoppedMachine } from "../protocol/list_change.ts";
import type { MachineId, MachineList } from "../protocol/messages.ts";
import type { ListHistory } from "../protocol/ring_options.ts";
import { addressIn, linesOf, machineIdOf, nameIn, type RingMachine } from "./ring_machines.ts";
import type { SwitchedFile } from "./ring_vote_file.ts";
import type { StoredLists } from "./vote_file_format.ts";

/** The most machines that are named in a message. */
const MAX_NAMED = 5;

/** The most machines that are remembered from other nodes' lists. */
const MAX_KNOWN = 2048;

/** The machines that a node has heard of. */
export class ListNames {
  readonly #machines: readonly RingMachine[];
  readonly #lists: StoredLists;
  readonly #lines = new Map<MachineId, string>();

  constructor(machines: readonly RingMachine[], lists: StoredLists) {
    this.#machines = machines;
    this.#lists = lists;
    for (const list of lists.previous) this.#idsOf(list);
  }

  /** What the protocol begins with.
   *
   * @param dead Names of machines. Those that are still listed at the same address don't count, so
   * that an option that is left in a service's file does no harm at the next change. */
  history(dead: readonly string[]): ListHistory {
    const { current, previous, floor, isUsed, own } = this.#lists;
    const gone = this.#removed.filter((line) => dead.includes(nameIn(line)));
    const successors = new Map<MachineId, MachineId>();
    for (const line of this.#removed) {
      const successor = current.find((other) => addressIn(other) === addressIn(line));
      if (successor !== undefined) successors.set(machineIdOf(line), machineIdOf(successor));
    }
    return {
      previous: previous.map((list) => list.map(machineIdOf)),
      floor,
      isUsed,
      ids: own.map(machineIdOf),
      dead: gone.map(machineIdOf),
      successors,
    };
  }

  /** A warning about names in `--dead` that have no effect; null if all have. */
  ignoredDead(dead: readonly string[]): string | null {
    const removed = this.#removed.map(nameIn);
    const ignored = dead.filter((name) => !removed.includes(name));
    if (ignored.length === 0) return null;
    return `--dead has no effect for ${listed(ignored)}: ` +
      (removed.length === 0
        ? "this node waits for no machine that was removed from its machines file"
        : `the machines that were removed or moved are ${listed([...new Set(removed)])}`);
  }

  /** A stopped machine's file, for the protocol. */
  stopped({ own, previous, floor, quarantineMs }: SwitchedFile): StoppedMachine {
    const lists = previous.map((list) => list.map(machineIdOf));
    return { ids: own.map(machineIdOf), previous: lists, floor, quarantineMs };
  }

  /** The lines of previous lists that the current one lacks. */
  get #removed(): string[] {
    const { current, previous } = this.#lists;
    return previous.flat().filter((line) => !current.includes(line));
  }

  /** The IDs of another node and its list; null if it has the same machines, or none of them. */
  learn(
    sender: RingMachine,
    machines: readonly RingMachine[],
  ): { readonly sender: MachineId; readonly list: MachineList } | null {
    const { current } = this.#lists;
    const lines = linesOf(machines);
    const shared = lines.filter((line) => current.includes(line)).length;
    const isSame = shared === current.length && shared === lines.length;
    if (shared === 0 || isSame || this.#lines.size > MAX_KNOWN) return null;
    return { sender: machineIdOf(linesOf([sender])[0]!), list: this.#idsOf(lines) };
  }

  /** One or two sentences without a full stop. */
  describe(wait: ListWait): string {
    switch (wait.reason) {
      case "previous-list": {
        const { missing, needed } = wait;
        const who = `${needed < missing.length ? `${needed} of ` : ""}${this.#named(missing)}`;
        return `the machines file has changed, and nodes with the previous one could still grant ` +
          `the lock: waiting for ${who} to run with the new file. For machines that are gone for ` +
          "good, remove them from the file and restart with --dead NAME,...";
      }
      case "other-nodes": {
        const names = wait.nodes.map((node) => this.#machines[node]!.name);
        return "the machines file has changed: waiting for " +
          (names.length === 0
            ? "this node's last promise to expire"
            : `${
              listed(names)
            } to finish the change; the status there says what is missing. Start ` +
              "any of them that has stopped; if it is gone for good, restart this node");
      }
      case "other-list":
        return `another ring with some of these machines is running, in which ` +
          `${this.#named(wait.missing)} could grant the lock: waiting for its nodes to run with ` +
          "this machines file. If that ring has been stopped for good, restart this node";
    }
  }

  #idsOf(lines: readonly string[]): MachineList {
    for (const line of lines) this.#lines.set(machineIdOf(line), line);
    return lines.map(machineIdOf);
  }

  #named(ids: readonly MachineId[]): string {
    return listed(ids.map((id) => nameIn(this.#lines.get(id)!)));
  }
}

function listed(names: readonly string[]): string {
  const more = names.length - MAX_NAMED;
  return names.slice(0, MAX_NAMED).join(", ") + (more > 0 ? ` and ${more} more` : "");
}
