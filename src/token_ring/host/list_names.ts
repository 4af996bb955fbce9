/**
 * Translates between the machines in lists and the protocol's machine IDs, and describes what a
 * node is waiting for after a list change.
 */

import type { ListWait, StoppedMachine } from "../protocol/list_change.ts";
import type { MachineId, MachineList } from "../protocol/messages.ts";
import type { ListHistory } from "../protocol/ring_options.ts";
import {
  computeMachineId,
  lineAddress,
  lineName,
  type RingMachine,
  toLines,
} from "./ring_machines.ts";
import type { SwitchedFile } from "./ring_vote_file.ts";
import type { StoredLists } from "./vote_file_format.ts";

/** The maximum number of machines named in a message. */
const MAX_NAMED = 5;

/** The maximum number of machines remembered from other nodes' lists. */
const MAX_KNOWN = 2048;

export class ListNames {
  readonly #machines: readonly RingMachine[];
  readonly #lists: StoredLists;
  readonly #lines = new Map<MachineId, string>();

  constructor(machines: readonly RingMachine[], lists: StoredLists) {
    this.#machines = machines;
    this.#lists = lists;
    for (const list of lists.previous) this.#register(list);
  }

  /**
   * Returns the protocol's initial list history.
   *
   * @param dead Names of machines. Machines still listed at the same address are ignored, so that a
   * `--dead` left in a service file is harmless at the next change.
   */
  history(dead: readonly string[]): ListHistory {
    const { current, previous, floor, isUsed, own } = this.#lists;
    const deadLines = this.#removed.filter((line) => dead.includes(lineName(line)));
    const successors = new Map<MachineId, MachineId>();
    for (const line of this.#removed) {
      const successor = current.find((other) => lineAddress(other) === lineAddress(line));
      if (successor !== undefined) {
        successors.set(computeMachineId(line), computeMachineId(successor));
      }
    }
    return {
      previous: previous.map((list) => list.map(computeMachineId)),
      floor,
      isUsed,
      ids: own.map(computeMachineId),
      dead: deadLines.map(computeMachineId),
      successors,
    };
  }

  /** Returns a warning about names in `--dead` that have no effect, or null. */
  warnIgnoredDead(dead: readonly string[]): string | null {
    const removed = this.#removed.map(lineName);
    const ignored = dead.filter((name) => !removed.includes(name));
    if (ignored.length === 0) return null;
    return `--dead has no effect for ${formatNames(ignored)}: ` +
      (removed.length === 0
        ? "this node waits for no machine that was removed from its machines file"
        : `the machines that were removed or moved are ${formatNames([...new Set(removed)])}`);
  }

  /** Converts a stopped machine's file for the protocol. */
  toStoppedMachine({ own, previous, floor, quarantineMs }: SwitchedFile): StoppedMachine {
    const lists = previous.map((list) => list.map(computeMachineId));
    return { ids: own.map(computeMachineId), previous: lists, floor, quarantineMs };
  }

  /** The lines of previous lists that are missing from the current one. */
  get #removed(): string[] {
    const { current, previous } = this.#lists;
    return previous.flat().filter((line) => !current.includes(line));
  }

  /**
   * Returns the IDs of another node and of its list; null if that list has the same machines, or
   * shares none.
   */
  learn(
    sender: RingMachine,
    machines: readonly RingMachine[],
  ): { readonly sender: MachineId; readonly list: MachineList } | null {
    const { current } = this.#lists;
    const lines = toLines(machines);
    const shared = lines.filter((line) => current.includes(line)).length;
    const isSame = shared === current.length && shared === lines.length;
    if (shared === 0 || isSame || this.#lines.size > MAX_KNOWN) return null;
    return { sender: computeMachineId(toLines([sender])[0]!), list: this.#register(lines) };
  }

  /** Returns one or two sentences without a final full stop. */
  describe(wait: ListWait): string {
    switch (wait.reason) {
      case "previous-list": {
        const { missing, needed } = wait;
        const awaited = `${needed < missing.length ? `${needed} of ` : ""}${
          this.#formatIds(missing)
        }`;
        return "the machines file has changed, and nodes with the previous one could still grant the " +
          `lock: waiting for ${awaited} to run with the new file. For machines that are permanently ` +
          "gone, remove them from the file and restart with --dead NAME,...";
      }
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
          "this machines file. If that ring has been shut down permanently, restart this node";
    }
  }

  #register(lines: readonly string[]): MachineList {
    for (const line of lines) this.#lines.set(computeMachineId(line), line);
    return lines.map(computeMachineId);
  }

  #formatIds(ids: readonly MachineId[]): string {
    return formatNames(ids.map((id) => lineName(this.#lines.get(id)!)));
  }
}

function formatNames(names: readonly string[]): string {
  const more = names.length - MAX_NAMED;
  return names.slice(0, MAX_NAMED).join(", ") + (more > 0 ? ` and ${more} more` : "");
}
