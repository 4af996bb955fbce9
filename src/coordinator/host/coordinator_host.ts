/** Runs a single coordinator with a SQLite store. */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import type { TcpServer } from "../../net/tcp_server.ts";
import { Coordinator } from "../../persistent/protocol/coordinator.ts";
import { type Loss, recordRestore } from "../../persistent/protocol/store_history.ts";
import { ActiveCoordinator, PUSH_OPTIONS } from "./active_coordinator.ts";
import type {
  Acknowledgement,
  CoordinatorEvent,
  CoordinatorStats,
  CoordinatorStatus,
  RunningCoordinator,
} from "./coordinator_events.ts";
import { MachineClock, readBoot } from "./machine_clock.ts";
import { listenForRequests } from "./request_connections.ts";
import type { SqliteMessageLog } from "./sqlite/sqlite_message_log.ts";
import { lossSince, MarkerWriter, readMarker } from "./sqlite/store_marker.ts";

/**
 * How often to look for data to delete, and the pause between two deletion steps, which leaves most
 * of the time for serving members.
 */
const CLEANING_MS = 1000;
const CLEANING_PAUSE_MS = 10;

export interface CoordinatorHostOptions {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  /**
   * The store, which the host closes when it stops. If it is a function, it is called once the port
   * is bound, so that a failed start changes nothing.
   */
  readonly log: SqliteMessageLog | (() => SqliteMessageLog);
  /** The store's location, for the status. */
  readonly location?: string;
  /** Authenticates peers. By default all are admitted. */
  readonly authenticator?: Authenticator | undefined;
  readonly onEvent?: (event: CoordinatorEvent) => void;
}

export class CoordinatorHost implements RunningCoordinator {
  readonly acknowledgement: Acknowledgement;
  readonly #options: CoordinatorHostOptions;
  readonly #log: SqliteMessageLog;
  readonly #marker: MarkerWriter | null;
  readonly #server: TcpServer;
  readonly #active: ActiveCoordinator<Coordinator>;
  readonly #failed = Promise.withResolvers<never>();
  #cleaning: ReturnType<typeof setTimeout> | undefined;
  #maintainedAt = 0;
  #storeFailure: string | null = null;
  #closed: Promise<void> | undefined;

  /**
   * Listens on `address` and resumes from the store's state. Port 0 picks a free port.
   *
   * @throws {Error} with a one-line message that names the address or the store. The store is then
   * closed.
   */
  static async listen(address: Address, options: CoordinatorHostOptions): Promise<CoordinatorHost> {
    await using cleanup = new AsyncDisposableStack();
    if (typeof options.log !== "function") cleanup.use(options.log);
    const boot = await readBoot();
    const server = await listenForRequests(
      address,
      // `host` is initialized before any connection is accepted, because nothing is awaited in
      // between.
      (connection) => host.#active.serve(connection),
      options.authenticator,
      (error) => host.#failed.reject(error),
    );
    cleanup.defer(() => server.close());
    const log = typeof options.log === "function" ? cleanup.use(options.log()) : options.log;
    const host: CoordinatorHost = new CoordinatorHost(options, log, server, boot);
    cleanup.move();
    host.#active.wake();
    host.#scheduleCleaning(CLEANING_MS);
    return host;
  }

  private constructor(
    options: CoordinatorHostOptions,
    log: SqliteMessageLog,
    server: TcpServer,
    boot: string,
  ) {
    const { tdMs, authenticator } = options;
    this.#options = options;
    this.#log = log;
    this.#server = server;
    this.acknowledgement = { means: log.isInMemory ? "memory" : "disk" };
    const clock = new MachineClock(boot);
    const loss = log.isInMemory ? null : recordIfRestored(log, clock.now());
    // Defer these events, so that the caller can first report that it is listening.
    const emitLater = (event: CoordinatorEvent) => setImmediate(() => options.onEvent?.(event));
    for (const reason of log.file.warnings) emitLater({ type: "warning", reason });
    if (loss !== null) emitLater({ type: "restored", id: null, loss });
    this.#marker = log.isInMemory ? null : new MarkerWriter(
      log.file.realPath,
      log,
      (reason) => emitLater({ type: "warning", reason }),
    );
    log.file.onCheckpoint = (id) => this.#marker?.noteCheckpoint(id);
    // Two microtasks, because the replies are written in one that is queued after the commit.
    log.file.afterCommit = (work) => queueMicrotask(() => queueMicrotask(work));
    const epoch = crypto.randomUUID().slice(-12); // 48 random bits.
    this.#active = new ActiveCoordinator({
      tdMs,
      authenticator,
      now: () => clock.now(),
      createCore: (outbox) =>
        new Coordinator({ tdMs, log, epoch, ...PUSH_OPTIONS }, outbox, clock.now()),
      log: () => log,
      confirm: (_, onConfirmed) => onConfirmed(),
      describe: () => ({ acknowledgement: this.acknowledgement, location: options.location }),
      onTurn: () => {
        this.#marker?.update(log);
        this.#reportFailure();
      },
      onEvent: (event) => options.onEvent?.(event),
      onError: this.#failed.reject,
    });
    clock.subscribe(log.clockReading, (note, aheadMs) => {
      if (aheadMs > 0) this.#active.core.clockSetAhead(aheadMs, note.at);
      log.saveClockReading(note);
    });
    this.#failed.promise.catch(() => {}); // The caller may never await it.
  }

  get address(): Address {
    return this.#server.address;
  }

  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  status(): CoordinatorStatus {
    return this.#active.status();
  }

  get stats(): CoordinatorStats {
    const { delivered } = this.#active.core;
    const storeFailure = this.#storeFailure;
    return { ...this.#server.counters, status: this.status(), delivered, storeFailure };
  }

  /** Answers the pending requests first. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(): Promise<void> {
    clearTimeout(this.#cleaning);
    this.#active.endTurn();
    await this.#active.close();
    await this.#server.close();
    this.#log.close();
    this.#marker?.flush();
  }

  #scheduleCleaning(ms: Millis): void {
    this.#cleaning = setTimeout(() => {
      let hasMore = false;
      try {
        hasMore = this.#log.clean();
      } catch {
        // The store records the failure, and cleaning is retried later.
      }
      this.#maintain();
      this.#reportFailure();
      this.#scheduleCleaning(hasMore ? CLEANING_PAUSE_MS : CLEANING_MS);
    }, ms);
  }

  #maintain(): void {
    if (performance.now() - this.#maintainedAt < CLEANING_MS / 2) return;
    this.#maintainedAt = performance.now();
    try {
      this.#log.file.maintain();
    } catch (error) {
      this.#failed.reject(error);
    }
  }

  #reportFailure(): void {
    const { failure } = this.#log;
    if (failure === this.#storeFailure) return;
    this.#storeFailure = failure;
    this.#options.onEvent?.({ type: "store", failure });
  }
}

/**
 * Records a restore if the store is a backup or is behind its marker file. Returns the loss, or
 * null.
 *
 * @throws {Error} with a one-line message that names the file, if the restore can't be recorded.
 */
function recordIfRestored(log: SqliteMessageLog, now: Millis): Loss | null {
  const marker = readMarker(log.file.realPath);
  const unknown = log.isBackup ? { after: log.lastSeq, upTo: log.lastSeq } : null;
  const loss = (marker && lossSince(marker, log)) ?? unknown;
  if (loss === null) return null;
  recordRestore(log, crypto.randomUUID(), loss, Math.max(now, log.lastAt));
  log.markAsBackup(false);
  log.commit();
  return loss;
}
