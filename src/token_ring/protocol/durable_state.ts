/**
 * Decides what a node's process inherits from the state files of earlier processes, which may have
 * had another list or lease, and what it stores.
 */

import type { Millis } from "../../base/process.ts";
import { renumberedVote } from "./acceptor.ts";
import type { Vote } from "./messages.ts";
import { remainingQuarantineMs, supportExpirySeconds } from "./quarantine.ts";
import {
  earlierLists,
  lineName,
  type Lines,
  type ListState,
  MAX_EARLIER_RINGS,
  NEW_LIST_STATE,
  shareAddress,
  type StateOwner,
  VOTE_FILE_FORMAT,
  type VoteFileContents,
} from "./state_file.ts";

/** Access to one state file. */
export interface StateDisk {
  /** Replaces the file atomically and durably, or throws. */
  readonly write: (contents: VoteFileContents) => void;
  readonly uptimeSeconds: () => number;
}

/**
 * Returns the owner's files among those in the default folder, where each list has its own path.
 * Separate rings never share an address, and a renamed node keeps the state of its address.
 */
export function findOwnFiles(
  folder: ReadonlyMap<string, VoteFileContents>,
  owner: Pick<StateOwner, "node" | "ring" | "lines" | "boundAddress">,
): Map<string, VoteFileContents> {
  const hasOwnName = (file: VoteFileContents) =>
    file.node === owner.node &&
    ([file.ring, ...file.earlier].includes(owner.ring) ||
      file.boundAddress === owner.boundAddress || shareAddress(file.lines, owner.lines));
  // Format 1 left the files of former names behind, so they only count if there is no other.
  const minGeneration = folder.values().some(hasOwnName) ? 1 : 0;
  const hasOwnAddress = (file: VoteFileContents) =>
    file.generation >= minGeneration && shareAddress(ownLines(file), ownLines(owner));
  return new Map(folder.entries().filter(([, file]) => hasOwnName(file) || hasOwnAddress(file)));
}

function ownLines({ node, lines }: Pick<StateOwner, "node" | "lines">): Lines {
  return lines.filter((line) => lineName(line) === node);
}

/** Returns the files that no later process with the same name has inherited from. */
export function currentFiles(files: readonly VoteFileContents[]): VoteFileContents[] {
  return files.filter(({ node, generation }) =>
    !files.some((other) => other.node === node && other.generation > generation)
  );
}

function inheritListState(files: readonly VoteFileContents[]): ListState {
  const states = files.map(({ listState }) => listState);
  const leases = files.flatMap(({ leaseMs, listState }) => [leaseMs, listState.longestLeaseMs]);
  const longestLeaseMs = Math.max(0, ...leases);
  if (states.length === 1) return { ...states[0]!, longestLeaseMs };
  // It is unknown which of the lists came last, so they are all earlier ones.
  const previous = states.flatMap((state) => earlierLists(state, []));
  return {
    ...NEW_LIST_STATE,
    previous: earlierLists({ ...NEW_LIST_STATE, previous }, []),
    longestLeaseMs,
    floor: Math.max(0, ...states.map(({ floor }) => floor)),
    hasTakenPart: states.some(({ hasTakenPart }) => hasTakenPart),
  };
}

function inheritVote(files: readonly VoteFileContents[], { list, self }: StateOwner): Vote {
  const [latest] = files.toSorted((one, other) => other.epoch - one.epoch);
  if (latest === undefined) return { epoch: 0, candidate: 0 };
  const { epoch, candidate } = latest;
  return latest.list === list ? { epoch, candidate } : renumberedVote(latest, self);
}

export class DurableState {
  readonly #disk: StateDisk;
  #contents: VoteFileContents;

  /** How long the node must not vote, because an earlier process may have promised support. */
  readonly quarantineMs: Millis;

  /**
   * @param ownFiles The node's files in this ring, with any list.
   * @param folderFiles All files in its folder. One with its name may be from the same ring at other
   * addresses, so the fencing numbers continue above that file's.
   */
  constructor(
    owner: StateOwner,
    ownFiles: readonly VoteFileContents[],
    disk: StateDisk,
    folderFiles: readonly VoteFileContents[] = [],
  ) {
    const { ring, list, lines, boundAddress, node, leaseMs } = owner;
    const files = currentFiles(ownFiles);
    const earlier = new Set(files.flatMap((file) => [file.ring, ...file.earlier]));
    const relatedFiles = [...files, ...folderFiles.filter((file) => file.node === node)];
    this.#disk = disk;
    this.quarantineMs = Math.max(
      0,
      ...files.map((file) => remainingQuarantineMs(file, leaseMs, disk.uptimeSeconds())),
    );
    this.#contents = {
      format: VOTE_FILE_FORMAT,
      generation: Math.max(0, ...files.map(({ generation }) => generation)) + 1,
      node,
      ring,
      list,
      lines,
      boundAddress,
      earlier: [...earlier].slice(0, MAX_EARLIER_RINGS),
      ...inheritVote(files, owner),
      fenceLimit: Math.max(0, ...relatedFiles.map(({ fenceLimit }) => fenceLimit)),
      leaseMs,
      supportsUntilSeconds: null,
      listState: inheritListState(files),
    };
  }

  /** The last vote; its epoch is 0 if the node has never voted. */
  get vote(): Vote {
    const { epoch, candidate } = this.#contents;
    return { epoch, candidate };
  }

  get fenceLimit(): number {
    return this.#contents.fenceLimit;
  }

  get listState(): ListState {
    return this.#contents.listState;
  }

  /** How long to wait before starting the protocol, whose own quarantine lasts only one lease. */
  get startDelayMs(): Millis {
    return Math.max(0, this.quarantineMs - this.#contents.leaseMs);
  }

  /** Stores the initial state. Call this first. */
  recordStart(): void {
    // If this process is killed during its quarantine, the next process has to wait as well.
    const leaseMs = Math.max(this.#contents.leaseMs, this.quarantineMs);
    this.#disk.write({ ...this.#contents, leaseMs });
  }

  /** Stores a vote durably. */
  store({ epoch, candidate }: Vote): void {
    this.#update({ epoch, candidate });
  }

  storeFenceLimit(fenceLimit: number): void {
    this.#update({ fenceLimit });
  }

  storeListState(listState: ListState): void {
    this.#update({ listState });
  }

  /**
   * Records a clean exit, after which the node's support lasts for another `supportMs`. A process
   * started after that time needs no quarantine.
   */
  recordExit(supportMs: Millis): void {
    const supportsUntilSeconds = supportExpirySeconds(supportMs, this.#disk.uptimeSeconds());
    this.#update({ supportsUntilSeconds });
  }

  #update(changes: Partial<VoteFileContents>): void {
    this.#contents = { ...this.#contents, ...changes };
    this.#disk.write(this.#contents);
  }
}
