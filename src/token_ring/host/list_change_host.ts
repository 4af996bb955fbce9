/**
 * The I/O of a change of the machines file: feeds the protocol the lists of other rings, and the
 * state files of stopped machines. The rules are in `protocol/list_layer.ts`.
 */

import type { Millis } from "../../base/process.ts";
import type { MachineListTranslator } from "../protocol/machine_list_translator.ts";
import type { TokenRing } from "../protocol/token_ring.ts";
import type { RingConfig, RingMachine } from "../wire/list_datagrams.ts";
import { toMachineLines } from "./ring_machines.ts";
import type { RingVoteFile } from "./ring_vote_file.ts";

/**
 * How often a node that is waiting for the machines of its previous list looks for the state files
 * of stopped machines.
 */
const STOPPED_MACHINE_SEARCH_INTERVAL_MS: Millis = 500;

interface ChangingNode {
  readonly ring: TokenRing;
  readonly voteFile: RingVoteFile;
  readonly translator: MachineListTranslator;
  /** False with `--state`, whose folder may contain unrelated files, and so isn't searched. */
  readonly isDefaultFolder: boolean;
  /** Runs a call to `ring`, unless the node has stopped. */
  readonly applyInput: (input: (now: Millis) => void) => void;
  readonly warn: (reason: string) => void;
}

export class ListChangeHost {
  readonly #node: ChangingNode;
  /** When to next look for the state files of stopped machines; Infinity during a search. */
  #searchAt: Millis;
  /** Whether the node uses this list for the first time, and hasn't received `start`. */
  #isNewList: boolean;

  constructor(node: ChangingNode) {
    const { isUsed, previous } = node.voteFile.lists;
    this.#node = node;
    this.#searchAt = node.isDefaultFolder ? 0 : Infinity;
    this.#isNewList = !isUsed || previous.length > 0;
  }

  /** Whether the list has changed since the ring last had a token, and `start` hasn't followed. */
  get expectsStart(): boolean {
    return this.#isNewList && this.#node.voteFile.lists.floor > 0;
  }

  recordStart(): void {
    this.#isNewList = false;
  }

  /** Handles the list of another ring. Returns whether the node yields because of it. */
  onOtherList(
    sender: RingMachine,
    { machines, leaseMs }: RingConfig,
    ageMs?: Millis | null,
  ): boolean {
    const { ring, translator, applyInput } = this.#node;
    const ids = translator.registerRemoteList(
      toMachineLines([sender])[0]!,
      toMachineLines(machines),
    );
    if (ids === null) return false;
    let isYielding = false;
    applyInput((now) => {
      isYielding = ageMs === null
        ? ring.onStopNotice(ids.sender, now)
        : ring.onOtherList({ ...ids, leaseMs, hasQuorum: ageMs !== undefined }, now);
    });
    return isYielding;
  }

  /** Switches the state files of stopped machines to this node's list, if it waits for them. */
  searchIfDue(now: Millis): void {
    if (now >= this.#searchAt && this.#node.ring.maySwitchStoppedMachines) void this.#search();
  }

  async #search(): Promise<void> {
    const { ring, voteFile, translator, applyInput, warn } = this.#node;
    this.#searchAt = Infinity;
    try {
      for (const report of await voteFile.switchStoppedMachines()) {
        applyInput((now) => ring.addStoppedMachine(translator.toStoppedMachine(report), now));
      }
      this.#searchAt = performance.now() + STOPPED_MACHINE_SEARCH_INTERVAL_MS;
    } catch (error) {
      // Don't retry. The warning about the wait tells the user what else to do.
      warn((error as Error).message);
    }
  }
}
