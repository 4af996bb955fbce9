/**
 * The coordinator of a persistent multicast that has a file to itself.
 *
 * @module
 */

import type { Door } from "../../core/host/door.ts";
import type { TcpServer } from "../../core/host/tcp_server.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { Coordinator } from "../protocol/coordinator.ts";
import { type Loss, recordRestore } from "../protocol/store_history.ts";
import { ActingCoordinator, PUSHING } from "./acting_coordinator.ts";
import { listenForRequests } from "./coordinator_clients.ts";
import type {
  Acknowledgement,
  CoordinatorEvent,
  CoordinatorFigures,
  CoordinatorStatus,
  RunningCoordinator,
} from "./coordinator_news.ts";
import { MachineClock, readBoot } from "./machine_time.ts";
import type { SqliteMessageLog } from "./sqlite_message_log.ts";
import { lossSince, MarkerWriter, readMarker } from "./store_marker.ts";

/** How often to look for what can be deleted; and the pause between two steps of that, which leaves
 * most of the time to members. */
const CLEANING_MS = 1000;
const CLEANING_PAUSE_MS = 10;

/** How a coordinator runs. */
export interface CoordinatorHostOptions {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  /** The store, which the host closes at the end; or a function that opens it once the port is bound, so
   * that a start that fails changes nothing. */
  readonly log: SqliteMessageLog | (() => SqliteMessageLog);
  /** Where the status says that the store is. */
  readonly location?: string;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
  /** Called for every change. */
  readonly onEvent?: (event: CoordinatorEvent) => void;
}

/** A coordinator that listens. */
export class CoordinatorHost implements RunningCoordinator {
  readonly acknowledgement: Acknowledgement;
  readonly #options: CoordinatorHostOptions;
  readonly #log: SqliteMessageLog;
  readonly #marker: MarkerWriter | null;
  readonly #server: TcpServer;
  readonly #acting: ActingCoordinator<Coordinator>;
  readonly #failed = Promise.withResolvers<never>();
  #cleaning: ReturnType<typeof setTimeout> | undefined;
  #maintainedAt = 0;
  #storeFailure: string | null = null;
  #closed: Promise<void> | undefined;

  /**
   * Listens on `address`, port 0 for any, and continues with what is in the store.
   *
   * @throws {Error} in one line that names the address or the store, if that fails. The store is then closed.
   */
  static async listen(address: Address, options: CoordinatorHostOptions): Promise<CoordinatorHost> {
    await using cleanup = new AsyncDisposableStack();
    if (typeof options.log !== "function") cleanup.use(options.log);
    const boot = await readBoot();
    const server = await listenForRequests(
      address,
      // No connection is accepted before the host exists: nothing is awaited until then.
      (connection) => host.#acting.serve(connection),
      options.door,
      (error) => host.#failed.reject(error),
    );
    cleanup.defer(() => server.close());
    const log = typeof options.log === "function" ? cleanup.use(options.log()) : options.log;
    const host: CoordinatorHost = new CoordinatorHost(options, log, server, boot);
    cleanup.move();
    host.#acting.wake();
    host.#cleanAfter(CLEANING_MS);
    return host;
  }

  private constructor(
    options: CoordinatorHostOptions,
    log: SqliteMessageLog,
    server: TcpServer,
    boot: string,
  ) {
    const { tdMs, door } = options;
    this.#options = options;
    this.#log = log;
    this.#server = server;
    this.acknowledgement = { means: log.isInMemory ? "memory" : "disk" };
    const clock = new MachineClock(boot);
    const loss = log.isInMemory ? null : recordIfRestored(log, clock.now());
    // The caller first says that it listens.
    const tellSoon = (event: CoordinatorEvent) => setImmediate(() => options.onEvent?.(event));
    for (const reason of log.file.warnings) tellSoon({ type: "warning", reason });
    if (loss !== null) tellSoon({ type: "restored", id: null, loss });
    this.#marker = log.isInMemory ? null : new MarkerWriter(
      log.file.realPath,
      log,
      (reason) => tellSoon({ type: "warning", reason }),
    );
    log.file.onCheckpoint = (id) => this.#marker?.noteCheckpoint(id);
    // Answers are written in a microtask that is queued after the commit.
    log.file.afterCommit = (work) => queueMicrotask(() => queueMicrotask(work));
    const epoch = crypto.randomUUID().slice(-12); // 48 random bits.
    this.#acting = new ActingCoordinator({
      tdMs,
      door,
      now: () => clock.now(),
      begin: (outbox) => new Coordinator({ tdMs, log, epoch, ...PUSHING }, outbox, clock.now()),
      log: () => log,
      confirm: (_, onConfirmed) => onConfirmed(),
      describe: () => ({ acknowledgement: this.acknowledgement, location: options.location }),
      onTurn: () => {
        this.#marker?.update(log);
        this.#noticeFailure();
      },
      onEvent: (event) => options.onEvent?.(event),
      onError: this.#failed.reject,
    });
    clock.follow(log.clockNote, (note, aheadMs) => {
      if (aheadMs > 0) this.#acting.core.clockSetAhead(aheadMs, note.at);
      log.noteClock(note);
    });
    this.#failed.promise.catch(() => {}); // It may not be awaited.
  }

  get address(): Address {
    return this.#server.address;
  }

  get failed(): Promise<never> {
    return this.#failed.promise;
  }

  /** Its status and its members'. */
  status(): CoordinatorStatus {
    return this.#acting.status();
  }

  get figures(): CoordinatorFigures {
    const { delivered } = this.#acting.core;
    const storeFailure = this.#storeFailure;
    return { ...this.#server.counters, status: this.status(), delivered, storeFailure };
  }

  /** Answers what has come first. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(): Promise<void> {
    clearTimeout(this.#cleaning);
    this.#acting.endTurn();
    await this.#acting.close();
    await this.#server.close();
    this.#log.close();
    this.#marker?.flush();
  }

  #cleanAfter(ms: Millis): void {
    this.#cleaning = setTimeout(() => {
      let isMore = false;
      try {
        isMore = this.#log.clean();
      } catch {
        // The store says why, and cleaning is retried later.
      }
      this.#maintain();
      this.#noticeFailure();
      this.#cleanAfter(isMore ? CLEANING_PAUSE_MS : CLEANING_MS);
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

  #noticeFailure(): void {
    const { failure } = this.#log;
    if (failure === this.#storeFailure) return;
    this.#storeFailure = failure;
    this.#options.onEvent?.({ type: "store", failure });
  }
}

/** Records a restore if the store is a backup, or behind its marker. Returns what was lost, or null.
 *
 * @throws {Error} in one line that names the file, if that can't be stored. */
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
