/**
 * A worker thread for checkpoints that would block the event loop for too long. The thread is
 * started on first use and then reused, because starting a thread also blocks the event loop.
 */

import { Worker } from "node:worker_threads";

const WORKER_SOURCE = `
  const { parentPort } = require("node:worker_threads");
  const { DatabaseSync } = require("node:sqlite");
  parentPort.on("message", ({ path, sql }) => {
    let db;
    let failure = null;
    try {
      db = new DatabaseSync(path);
      db.exec(sql);
    } catch (error) {
      failure = error.message;
    }
    db?.close();
    parentPort.postMessage(failure);
  });
`;

/** Runs one checkpoint at a time, on a separate connection. */
export class CheckpointThread {
  #worker: Worker | null = null;
  #onDone: ((error: Error | null) => void) | null = null;
  #isUsable = true;

  /** False once the thread has failed. The caller must then run checkpoints itself. */
  get isUsable(): boolean {
    return this.#isUsable;
  }

  /** Whether a checkpoint is in progress. */
  get isBusy(): boolean {
    return this.#onDone !== null;
  }

  /** Runs `sql` on the database at `path`, and calls back when it has succeeded or failed. */
  run(path: string, sql: string, onDone: (error: Error | null) => void): void {
    this.#isUsable = false; // Stays false if starting the thread throws.
    this.#worker ??= this.#start();
    this.#isUsable = true;
    this.#worker.postMessage({ path, sql });
    this.#onDone = onDone;
  }

  /** Terminates the thread without calling back. */
  close(): void {
    this.#onDone = null;
    void this.#worker?.terminate();
  }

  #start(): Worker {
    const worker = new Worker(WORKER_SOURCE, { eval: true });
    worker.on(
      "message",
      (failure: string | null) => this.#finish(failure === null ? null : new Error(failure)),
    );
    worker.on("error", () => {
      this.#isUsable = false;
      this.#finish(null);
    });
    return worker;
  }

  #finish(error: Error | null): void {
    const onDone = this.#onDone;
    this.#onDone = null;
    onDone?.(error);
  }
}
