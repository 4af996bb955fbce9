/** Runs a single coordinator with a SQLite store. */

import { resolve } from "node:path";
import type { Address, ListenAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { TcpServer } from "../../net/tcp_server.ts";
import { Coordinator } from "../../persistent/protocol/coordinator.ts";
import { lossAtStart } from "../../persistent/protocol/progress_marker.ts";
import { type Loss, recordRestore } from "../../persistent/protocol/store_history.ts";
import type {
  Acknowledgement,
  CoordinatorStatus,
} from "../../persistent/wire/persistent_messages.ts";
import { ActiveCoordinator, PUSH_OPTIONS } from "./active_coordinator.ts";
import type {
  CoordinatorEvent,
  CoordinatorStats,
  RunningCoordinator,
} from "./coordinator_events.ts";
import { bootIdOrRandom, MachineClock } from "./machine_clock.ts";
import { listenForRequests } from "./request_connections.ts";
import type { SqliteMessageLog } from "./sqlite/sqlite_message_log.ts";
import { MarkerWriter, readMarker } from "./sqlite/store_marker.ts";

/**
 * How often to look for data to delete, and the pause between two deletion steps. The pause leaves
 * most of the time for serving members.
 */
const CLEANUP_INTERVAL_MS = 1000;
const CLEANUP_STEP_PAUSE_MS = 10;

export interface CoordinatorHostOptions {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  /**
   * The store, or a function that opens it. The host closes the store when it stops. The function
   * is called only after the port is bound, so that a failed start leaves the store unchanged.
   */
  readonly log: SqliteMessageLog | (() => SqliteMessageLog);
  /** Authenticates peers. By default every peer is accepted. */
  readonly authenticator?: Authenticator | undefined;
  readonly onEvent?: (event: CoordinatorEvent) => void;
}

export class CoordinatorHost implements RunningCoordinator {
  readonly acknowledgement: Acknowledgement;
  readonly #options: CoordinatorHostOptions;
  readonly #log: SqliteMessageLog;
  readonly #markerWriter: MarkerWriter | null;
  readonly #server: TcpServer;
  readonly #activeCoordinator: ActiveCoordinator<Coordinator>;
  readonly #fatalError = Promise.withResolvers<never>();
  #cleanupTimer: ReturnType<typeof setTimeout> | undefined;
  #maintainedAt = 0;
  #storeFailure: string | null = null;
  /** Whether `failed` has reported that the store can no longer be used. */
  #isStoreLost = false;
  #closePromise: Promise<void> | undefined;

  /**
   * Listens on `address` and resumes from the store's state. Port 0 picks a free port.
   *
   * @throws {Error} with a one-line message that names the address or the store. The store is then
   * closed.
   */
  static async listen(
    address: ListenAddress,
    options: CoordinatorHostOptions,
  ): Promise<CoordinatorHost> {
    await using cleanup = new AsyncDisposableStack();
    if (typeof options.log !== "function") cleanup.use(options.log);
    const bootId = await bootIdOrRandom();
    const server = await listenForRequests(
      address,
      // `host` is initialized before any connection is accepted, because nothing is awaited in
      // between.
      (connection) => host.#activeCoordinator.serve(connection),
      options.authenticator,
      (error) => host.#fatalError.reject(error),
    );
    cleanup.defer(() => server.close());
    const log = typeof options.log === "function" ? cleanup.use(options.log()) : options.log;
    const host: CoordinatorHost = new CoordinatorHost(options, log, server, bootId);
    cleanup.move();
    host.#activeCoordinator.wake();
    host.#scheduleCleanup(CLEANUP_INTERVAL_MS);
    return host;
  }

  private constructor(
    options: CoordinatorHostOptions,
    log: SqliteMessageLog,
    server: TcpServer,
    bootId: string,
  ) {
    const { tdMs, authenticator } = options;
    this.#options = options;
    this.#log = log;
    this.#server = server;
    this.acknowledgement = { means: log.isInMemory ? "memory" : "disk" };
    const location = log.isInMemory ? log.file.path : resolve(log.file.path);
    const clock = new MachineClock(bootId);
    const loss = log.isInMemory ? null : recordIfRestored(log, clock.now());
    // Defer these events, so that the caller can first report that the coordinator is listening.
    const emitLater = (event: CoordinatorEvent) => setImmediate(() => options.onEvent?.(event));
    for (const reason of log.file.opening.warnings) emitLater({ type: "warning", reason });
    if (loss !== null) emitLater({ type: "restored", id: null, loss });
    this.#markerWriter = log.isInMemory ? null : new MarkerWriter(
      log.file.realPath,
      log,
      (reason) => emitLater({ type: "warning", reason }),
    );
    log.file.onCheckpoint = (id) => this.#markerWriter?.recordCheckpoint(id);
    // Defer by two microtasks, to run after the microtask that writes the replies.
    log.file.afterCommit = (work) => queueMicrotask(() => queueMicrotask(work));
    const epoch = crypto.randomUUID().slice(-12); // 48 random bits.
    this.#activeCoordinator = new ActiveCoordinator({
      tdMs,
      authenticator,
      now: () => clock.now(),
      createCore: (outbox) =>
        new Coordinator({ tdMs, log, epoch, ...PUSH_OPTIONS }, outbox, clock.now()),
      storeSummary: () => log,
      confirmLeadership: (_, onConfirmed) => onConfirmed(),
      storeStatusFields: () => ({ acknowledgement: this.acknowledgement, location }),
      onTurn: () => {
        this.#markerWriter?.update(log);
        this.#reportStoreFailure();
      },
      onEvent: (event) => options.onEvent?.(event),
      onError: this.#fatalError.reject,
    });
    clock.subscribe(log.clockReading, (reading, aheadMs) => {
      if (aheadMs > 0) this.#activeCoordinator.core.clockSetAhead(aheadMs, reading.at);
      log.saveClockReading(reading);
    });
    this.#fatalError.promise.catch(() => {}); // The caller may never await this promise.
  }

  get address(): Address {
    return this.#server.address;
  }

  get failed(): Promise<never> {
    return this.#fatalError.promise;
  }

  status(): CoordinatorStatus {
    return this.#activeCoordinator.status();
  }

  get stats(): CoordinatorStats {
    const { deliveredCount } = this.#activeCoordinator.core;
    const storeFailure = this.#storeFailure;
    return {
      ...this.#server.counters,
      status: this.status(),
      delivered: deliveredCount,
      storeFailure,
    };
  }

  /** Replies to the pending requests, then closes the connections and the store. */
  close(): Promise<void> {
    return this.#closePromise ??= this.#close();
  }

  async #close(): Promise<void> {
    clearTimeout(this.#cleanupTimer);
    this.#activeCoordinator.endTurn();
    await this.#activeCoordinator.close();
    await this.#server.close();
    this.#log.close();
    this.#markerWriter?.flush();
    if (!this.#isStoreLost) this.#reportStoreFailure();
  }

  #scheduleCleanup(delayMs: Millis): void {
    this.#cleanupTimer = setTimeout(() => {
      let hasMore = false;
      try {
        hasMore = this.#log.clean();
      } catch {
        // The store records the failure, and the cleanup is retried later.
      }
      this.#maintain();
      this.#reportStoreFailure();
      this.#scheduleCleanup(hasMore ? CLEANUP_STEP_PAUSE_MS : CLEANUP_INTERVAL_MS);
    }, delayMs);
  }

  #maintain(): void {
    if (performance.now() - this.#maintainedAt < CLEANUP_INTERVAL_MS / 2) return;
    this.#maintainedAt = performance.now();
    try {
      this.#log.file.maintain();
    } catch (error) {
      this.#isStoreLost = true;
      this.#fatalError.reject(error);
    }
  }

  #reportStoreFailure(): void {
    const { failure } = this.#log;
    if (failure === this.#storeFailure) return;
    this.#storeFailure = failure;
    this.#options.onEvent?.({ type: "store", failure });
  }
}

/**
 * Records a restore if the store is a backup or is older than its marker file indicates. Returns
 * the range of lost messages, or null if there was no restore.
 *
 * @throws {Error} with a one-line message that names the file, if the restore can't be recorded.
 */
function recordIfRestored(log: SqliteMessageLog, now: Millis): Loss | null {
  const loss = lossAtStart(log, readMarker(log.file.realPath), log.isBackup);
  if (loss === null) return null;
  recordRestore(log, crypto.randomUUID(), loss, Math.max(now, log.lastAt));
  log.markAsBackup(false);
  log.commit();
  return { after: loss.after, upTo: loss.upTo };
}
