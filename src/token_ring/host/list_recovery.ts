/** Finds the machine list behind the hash in an older release's state file. */

import type { VoteFileContents } from "../protocol/state_file.ts";
import { initialLists } from "../protocol/state_inheritance.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import { computeRingId, toMachineLines, withLines } from "./ring_machines.ts";
import type { VoteFileOwner } from "./vote_file_format.ts";

/**
 * How many candidate lists are tried to recover the list of a file from an older release. This
 * covers all additions in rings of up to 11 machines, and additions of one or two machines in rings
 * of up to 45.
 */
const MAX_LIST_GUESSES = 1024;

/**
 * Recovers the machine list of a file from an older release, which stored only the list's hash.
 * This succeeds if the owner's list is the same or has only gained machines.
 */
export async function recoverList(
  contents: VoteFileContents,
  owner: VoteFileOwner,
): Promise<VoteFileContents> {
  if (contents.lists !== undefined) return contents;
  const ringId = contents.ring === owner.list ? owner.ring : contents.machines;
  if (ringId === undefined) return contents;
  for (const machines of sublists(owner.machines, owner.node).take(MAX_LIST_GUESSES)) {
    if (await computeRingId(machines) !== ringId) continue;
    const lists = {
      ...initialLists(withLines(owner)),
      current: toMachineLines(machines),
      isUsed: true,
    };
    return { ...contents, machines: ringId, lists };
  }
  return contents;
}

/** Yields the subsets of `machines` that contain `node`, largest first. */
function* sublists(machines: readonly RingMachine[], node: string): Generator<RingMachine[]> {
  const ownEntries = machines.filter(({ name }) => name === node);
  const otherMachines = machines.filter(({ name }) => name !== node);
  for (let removedCount = 0; removedCount <= otherMachines.length; removedCount++) {
    for (const rest of subsetsWithout(otherMachines, removedCount, otherMachines.length)) {
      yield [...ownEntries, ...rest];
    }
  }
}

/**
 * Yields every way of removing `count` of the items before index `end`. Later items are removed
 * first, because machines are usually added at the end of the file.
 */
function* subsetsWithout<T>(
  items: readonly T[],
  count: number,
  end: number,
): Generator<readonly T[]> {
  if (count === 0) return yield items;
  for (let i = end - 1; i >= count - 1; i--) {
    yield* subsetsWithout(items.toSpliced(i, 1), count - 1, i);
  }
}
