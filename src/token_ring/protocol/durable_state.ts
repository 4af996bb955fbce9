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
 * Returns whether a file in the default folder, where each list has its own path, was left by the
 * owner. Separate rings never share an address.
 */
export function isOwnFile(
  file: VoteFileContents,
  owner: Pick<StateOwner, "node" | "ring" | "lines" | "boundAddress">,
): boolean {
  return file.node === owner.node &&
    ([file.ring, ...file.earlier].includes(owner.ring) ||
      file.boundAddress === owner.boundAddress || shareAddress(file.lines, owner.lines));
}

/** Returns the files that no later process has inherited from. Only format 1 can leave several. */
export function currentFiles(files: readonly VoteFileContents[]): VoteFileContents[] {
  const latest = Math.max(...files.map(({ generation }) => generation));
  return files.filter(({ generation }) => generation === latest);
}

/** Returns a state in which all lists of these files are earlier ones. */
function asEarlierLists(files: readonly VoteFileContents[]): ListState {
  const previous = files.flatMap(({ listState }) => earlierLists(listState, []));
  const leases = files.flatMap(({ leaseMs, listState }) => [leaseMs, listState.longestLeaseMs]);
  return {
    ...NEW_LIST_STATE,
    previous: earlierLists({ ...NEW_LIST_STATE, previous }, []),
    longestLeaseMs: Math.max(0, ...leases),
    floor: Math.max(0, ...files.map(({ listState }) => listState.floor)),
  };
}

function inheritListState(files: readonly VoteFileContents[]): ListState {
  const merged = asEarlierLists(files);
  if (files.length === 1) return { ...files[0]!.listState, longestLeaseMs: merged.longestLeaseMs };
  // It is unknown which of the lists came last.
  return { ...merged, hasTakenPart: files.some(({ listState }) => listState.hasTakenPart) };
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
   * @param formerFiles The files of nodes with other names that had its address. A renamed node
   * must account for their lists.
   */
  constructor(
    owner: StateOwner,
    ownFiles: readonly VoteFileContents[],
    disk: StateDisk,
    formerFiles: readonly VoteFileContents[] = [],
  ) {
    const { ring, list, lines, boundAddress, node, leaseMs } = owner;
    const files = currentFiles(ownFiles);
    const earlier = new Set(files.flatMap((file) => [file.ring, ...file.earlier]));
    this.#disk = disk;
    this.quarantineMs = Math.max(
      0,
      ...files.map((file) => remainingQuarantineMs(file, leaseMs, disk.uptimeSeconds())),
    );
    this.#contents = {
      format: VOTE_FILE_FORMAT,
      generation: (files[0]?.generation ?? 0) + 1,
      node,
      ring,
      list,
      lines,
      boundAddress,
      earlier: [...earlier].slice(0, MAX_EARLIER_RINGS),
      ...inheritVote(files, owner),
      fenceLimit: Math.max(0, ...files.map(({ fenceLimit }) => fenceLimit)),
      leaseMs,
      supportsUntilSeconds: null,
      listState: files.length > 0 ? inheritListState(files) : asEarlierLists(formerFiles),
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
