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

/** How often to look for what can be deleted; and the pause between two steps of that, which leaves
 * most of the time to members. */
const CLEANING_MS = 1000;
const CLEANING_PAUSE_MS = 10;

/** How a coordinator runs. */
export interface CoordinatorHostOptions {
  /** The persistence threshold. */
  readonly tdMs: Millis;
  /** The store, which the host closes at the end. */
  readonly log: SqliteMessageLog;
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
  readonly #acting: ActingCoordinator<Coordinator>;
  readonly #failed = Promise.withResolvers<never>();
  #server: TcpServer | undefined;
  #cleaning: ReturnType<typeof setTimeout> | undefined;
  #storeFailure: string | null = null;
  #closed: Promise<void> | undefined;

  /**
   * Listens on `address`, port 0 for any, and continues with what is in the store.
   *
   * @throws {Error} in one line that names the address, if that fails. The store is then closed.
   */
  static async listen(address: Address, options: CoordinatorHostOptions): Promise<CoordinatorHost> {
    const host = new CoordinatorHost(options, await readBoot());
    try {
      host.#server = await listenForRequests(
        address,
        (connection) => host.#acting.serve(connection),
        options.door,
        host.#failed.reject,
      );
    } catch (error) {
      await host.close();
      throw error;
    }
    host.#acting.wake();
    host.#cleanAfter(CLEANING_MS);
    return host;
  }

  private constructor(options: CoordinatorHostOptions, boot: string) {
    const { log, tdMs, door } = options;
    this.#options = options;
    this.acknowledgement = { means: log.isInMemory ? "memory" : "disk" };
    const clock = new MachineClock(boot);
    const epoch = crypto.randomUUID().slice(-12); // 48 random bits.
    this.#acting = new ActingCoordinator({
      ...{ tdMs, door, now: () => clock.now() },
      begin: (outbox) => new Coordinator({ tdMs, log, epoch, ...PUSHING }, outbox, clock.now()),
      log: () => log,
      confirm: (_, onConfirmed) => onConfirmed(),
      describe: () => ({ acknowledgement: this.acknowledgement, location: options.location }),
      onTurn: () => this.#noticeFailure(),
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
    return this.#server!.address;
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
    return { ...this.#server!.counters, status: this.status(), delivered, storeFailure };
  }

  /** Answers what has come first. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(): Promise<void> {
    clearTimeout(this.#cleaning);
    if (this.#server !== undefined) this.#acting.endTurn();
    await this.#acting.close();
    await this.#server?.close();
    this.#options.log.close();
  }

  #cleanAfter(ms: Millis): void {
    this.#cleaning = setTimeout(() => {
      let isMore = false;
      try {
        isMore = this.#options.log.clean();
      } catch {
        // The store says why, and cleaning is retried later.
      }
      this.#noticeFailure();
      this.#cleanAfter(isMore ? CLEANING_PAUSE_MS : CLEANING_MS);
    }, ms);
  }

  #noticeFailure(): void {
    const { failure } = this.#options.log;
    if (failure === this.#storeFailure) return;
    this.#storeFailure = failure;
    this.#options.onEvent?.({ type: "store", failure });
  }
}
