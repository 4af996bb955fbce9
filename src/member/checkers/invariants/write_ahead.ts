/** Checks that entries, views, votes and snapshots are synced before anything refers to them. */

import type {
  DiskImage,
  DurableMessage,
  LogServed,
  PaxosMessage,
  ProcessStatus,
} from "../../history/durable_steps.ts";
import type { Fault, Invariant } from "./invariant.ts";
import type { Sync } from "./observed_cluster.ts";
import { type ObservedProcess, storedViewOf } from "./observed_disk.ts";

export class WriteAheadChecker implements Invariant {
  readonly property = "write-ahead";

  checkSync({ after: { lacksSnapshotFile, state } }: Sync): Fault {
    if (!lacksSnapshotFile) return null;
    return `has synced the snapshot of entry ${
      state.snapshot!.index
    }, whose file a power cut may lose`;
  }

  checkSent({ disk: { image } }: ObservedProcess, message: DurableMessage): Fault {
    switch (message.type) {
      case "heartbeat":
        return checkStatus(image, message.status);
      case "stored":
        return checkLog(image, "acknowledged", message.view, message.index);
      case "read-index-reply":
        return checkLog(image, "answered a read with", message.view, message.index);
      case "paxos":
        return checkVote(image, message);
      default:
        return null; // The other messages say nothing about the disk.
    }
  }

  /** A reply may have unsynced entries, because the view's order fixes them. */
  checkServed({ disk: { image } }: ObservedProcess, { view }: LogServed): Fault {
    return view > storedViewOf(image) ? `served view ${view} before syncing it` : null;
  }
}

/** The length of the log is only a hint, and may be ahead of the disk. */
function checkStatus(image: DiskImage, { diskId, groupId, view }: ProcessStatus): Fault {
  if (diskId !== image.state?.diskId) return "announced a disk ID before syncing it";
  if (groupId !== null && groupId !== image.state.groupId) {
    return "announced a group before syncing it";
  }
  return view > storedViewOf(image) ? `announced view ${view} before syncing it` : null;
}

function checkLog(image: DiskImage, verb: string, view: number, index: number): Fault {
  if (view > storedViewOf(image)) return `${verb} entry ${index} before syncing view ${view}`;
  if (view < storedViewOf(image) || index <= image.lastIndex) return null;
  return `${verb} entry ${index} in view ${view}, but has synced only ${image.lastIndex} entries`;
}

function checkVote(image: DiskImage, { view, body }: PaxosMessage): Fault {
  if (body.type === "outbid") return null; // A rejection is only a hint.
  if (body.type === "decided") {
    return view < storedViewOf(image) ? null : `announced view ${view + 1} before syncing it`;
  }
  const what = `sent ${body.type} in view ${view} before syncing`;
  if (view > storedViewOf(image)) return `${what} that view`;
  if (view < storedViewOf(image)) return null; // See `OneSuccessorChecker`.
  const { promisedBallot, accepted } = image.state!.vote;
  if (promisedBallot < body.ballot) return `${what} its ballot`;
  if (body.type === "freeze") return null;
  const acceptedBallot = body.type === "frozen" ? body.accepted?.ballot ?? 0 : body.ballot;
  if ((accepted?.ballot ?? 0) < acceptedBallot) return `${what} its acceptance`;
  return body.type === "frozen" ? checkLog(image, "promised with", view, body.held[0]!) : null;
}
