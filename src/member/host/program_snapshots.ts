/** Takes a program's answers to `snapshot-wanted`: into the group's memory, or into files. */

import type { NamedGroupHost } from "../../multicast/host/named_group_host.ts";
import type { ProgramGroup } from "../protocol/program_group.ts";
import type { Snapshot } from "../protocol/replica_log.ts";
import type { RequestHandler } from "./channel.ts";
import type { SnapshotExchange } from "./durable/snapshot_exchange.ts";
import type { MemberHost } from "./member_host.ts";

/** The delay before requesting another snapshot after a malformed one. */
const SNAPSHOT_RETRY_MS = 5000;

type Rejecter = Pick<RequestHandler, "rejectRequest">;

export abstract class ProgramSnapshots<Host extends MemberHost = MemberHost> {
  protected readonly host: Host;
  #retryTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(host: Host) {
    this.host = host;
  }

  /** Resolves when no snapshot is being saved. */
  abstract readonly idle: Promise<void>;

  /** @param snapshot Null if the program has written a file. */
  abstract accept(snapshot: Snapshot | null, digest: unknown, rejecter: Rejecter): void;

  /** Called after a malformed answer. Asks again after a delay, if a snapshot was wanted. */
  retryLater(): void {
    if (!this.host.group.rejectSnapshot()) return;
    clearTimeout(this.#retryTimer);
    this.#retryTimer = setTimeout(() => {
      this.host.act((group) => group.requestSnapshot());
    }, SNAPSHOT_RETRY_MS);
  }

  close(): void {
    clearTimeout(this.#retryTimer);
  }
}

export class MemorySnapshots extends ProgramSnapshots<NamedGroupHost<ProgramGroup>> {
  readonly idle = Promise.resolve();

  accept(snapshot: Snapshot | null, _digest: unknown, rejecter: Rejecter): void {
    if (snapshot === null) {
      return rejecter.rejectRequest(
        "only a member with --data takes a snapshot as a file",
        "snapshot",
      );
    }
    try {
      this.host.act((group) => group.acceptSnapshot(snapshot));
    } catch (error) {
      rejecter.rejectRequest((error as Error).message);
    }
  }
}

export class FileSnapshots extends ProgramSnapshots {
  readonly files: SnapshotExchange;

  constructor(host: MemberHost, files: SnapshotExchange) {
    super(host);
    this.files = files;
  }

  get idle(): Promise<void> {
    return this.files.idle;
  }

  accept(snapshot: Snapshot | null, digest: unknown, rejecter: Rejecter): void {
    if (!this.files.isAwaited) return rejecter.rejectRequest("no snapshot was wanted");
    if (digest !== undefined && digest !== null && typeof digest !== "string") {
      return rejecter.rejectRequest("a snapshot's digest must be a string or null", "snapshot");
    }
    this.files.save(snapshot, digest, (reason) => rejecter.rejectRequest(reason, "snapshot"));
  }

  /** A second answer must not cancel the one that is being saved. */
  override retryLater(): void {
    if (this.files.isAwaited) super.retryLater();
  }
}
