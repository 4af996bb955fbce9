/**
 * Reads a store's file from outside, while its coordinator may be running.
 *
 * A read transaction keeps the coordinator from checkpointing, so its write-ahead log would grow for as long
 * as a copy takes. Therefore each part is read in a transaction of its own.
 *
 * @module
 */

import { setImmediate } from "node:timers/promises";
import { LOAD_BYTES } from "../../protocol/loaded_messages.ts";
import type { Message } from "../../protocol/messages.ts";
import type { Loss } from "../../protocol/store_history.ts";
import { hasChecksum, verifyChecksum } from "../sqlite_backup.ts";
import { IN_USE, storeError, transientError } from "../sqlite_errors.ts";
import { lockWal } from "../sqlite_open.ts";
import { StoreReader } from "../sqlite_reader.ts";
import { lossSince, readMarker } from "../store_marker.ts";
import {
  MOMENTS_MAX,
  overtaken,
  PART_ITEMS,
  runSteps,
  type StoreSink,
  type StoreState,
} from "./store_copy.ts";

/** A store's state, and the number of its latest answer. */
interface Moment {
  readonly state: StoreState;
  readonly lastAnswer: number;
}

/** A store's file, of any format, as the source of a copy. */
export class FileSource implements Disposable {
  /** Not null if it is a backup, or another copy that is known to be older than its original. */
  readonly loss: Loss | null;
  readonly #path: string;
  readonly #reader: StoreReader;
  readonly #resources: DisposableStack;
  /** If not, the file isn't in use, and is read in one transaction. */
  readonly #seesChanges: boolean;
  readonly #modified: string;
  #isVerified: boolean;

  /**
   * Opens the store at `path`.
   *
   * @param mayRun Whether its coordinator may be running. If not, none can start until this is closed.
   * @throws {Error} in one line that names the file.
   */
  static open(path: string, mayRun: boolean): FileSource {
    try {
      return new FileSource(path, mayRun);
    } catch (error) {
      const described = storeError(error, path);
      if (!mayRun || !described.message.endsWith(IN_USE)) throw described;
      throw transientError(
        path,
        `${IN_USE}, and lets nobody read it; a coordinator of an earlier version must be stopped first`,
      );
    }
  }

  private constructor(path: string, mayRun: boolean) {
    using resources = new DisposableStack();
    const reader = this.#reader = resources.use(StoreReader.open(path));
    if (!mayRun) resources.use(lockWal(path));
    const { lastSeq, isBackup } = reader;
    const marker = readMarker(path);
    const asBackup = isBackup ? { after: lastSeq, upTo: lastSeq } : null;
    this.loss = (marker && lossSince(marker, reader)) ?? asBackup;
    this.#path = path;
    this.#seesChanges = reader.seesChanges;
    this.#modified = modifiedOf(path);
    this.#isVerified = !hasChecksum(reader.db);
    this.#endTransaction();
    this.#resources = resources.move();
  }

  /** Reads it as a `StoreSource`: first all messages, then all answers. */
  async copyTo(sink: StoreSink, signal?: AbortSignal): Promise<StoreState> {
    if (!this.#isVerified) {
      await runSteps(verifyChecksum(this.#reader.db, this.#path), signal).catch((error) => {
        throw storeError(error, this.#path);
      });
      this.#isVerified = true;
    }
    const { store } = this.#reader;
    const moment = await this.#copyMessages(sink);
    await this.#copyAnswers(sink, moment);
    if (this.#reader.store !== store) throw this.#replaced();
    // A reader without the permission to write takes no locks.
    if (!this.#seesChanges && modifiedOf(this.#path) !== this.#modified) throw this.#replaced();
    return moment.state;
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }

  async #copyMessages(sink: StoreSink): Promise<Moment> {
    let moment = this.#moment();
    for (let after = moment.state.prunedUpTo, moments = 1; after < moment.state.lastSeq;) {
      const messages = partOf(this.#reader.messages(after), moment.state.lastSeq);
      if (messages[0]?.seq !== after + 1 && this.#prunedUpTo() > after) {
        if (++moments > MOMENTS_MAX) throw overtaken();
        moment = this.#moment();
        after = moment.state.prunedUpTo;
        continue;
      }
      if (messages.length === 0) break; // The rest was lost.
      after = messages.at(-1)!.seq;
      await this.#betweenParts();
      await sink.addMessages(messages);
    }
    return moment;
  }

  /** Those that the coordinator has forgotten since the moment are left out. */
  async #copyAnswers(sink: StoreSink, { state, lastAnswer }: Moment): Promise<void> {
    for (let after = 0;;) {
      const answers = this.#reader.answers(after).take(PART_ITEMS).toArray()
        // A coordinator that starts without any answers counts them from 1 again.
        .filter(({ n, seq }) => n <= lastAnswer && seq <= state.lastSeq);
      await this.#betweenParts();
      if (answers.length === 0) return;
      const { n, at } = answers.at(-1)!;
      after = n;
      await sink.addAnswers(answers, at);
    }
  }

  #moment(): Moment {
    const { store, history, lastSeq, lastAt, lastAnswer } = this.#reader;
    const prunedUpTo = this.#prunedUpTo();
const members = this.#reader.members();
    return { state: { store, history, lastSeq, lastAt, prunedUpTo, members }, lastAnswer };
  }

  #prunedUpTo(): number {
    const [first] = this.#reader.messages();
    return first === undefined ? this.#reader.lastSeq : first.seq - 1;
  }

  async #betweenParts(): Promise<void> {
    this.#endTransaction();
    await setImmediate(); // A signal arrives only while the event loop runs.
  }

  #endTransaction(): void {
    if (this.#seesChanges) this.#reader.renew();
  }

  #replaced(): Error {
    return transientError(this.#path, "the store was changed or replaced meanwhile; try again");
  }
}

/** One part of consecutive messages, up to a number. */
function partOf(messages: Iterable<Message>, lastSeq: number): Message[] {
  const part: Message[] = [];
  let bytes = 0;
  for (const message of messages) {
    const isNext = part.length === 0 || message.seq === part.at(-1)!.seq + 1;
    if (!isNext || message.seq > lastSeq) break;
    bytes += message.payload.length;
    if (part.push(message) >= PART_ITEMS || bytes >= LOAD_BYTES) break;
  }
  return part;
}

function modifiedOf(path: string): string {
  const { size, mtime } = Deno.statSync(path);
  return `${size} ${mtime?.getTime()}`;
}
