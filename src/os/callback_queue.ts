/**
 * Defers callbacks until the call into the protocol has returned, because they may re-enter the
 * protocol.
 */

export class CallbackQueue {
  #callbacks: (() => void)[] = [];
  #isRunning = false;

  add(callback: () => void): void {
    this.#callbacks.push(callback);
  }

  /**
   * Runs all callbacks in order, including those added meanwhile. A re-entrant call does nothing.
   */
  runAll(): void {
    if (this.#isRunning || this.#callbacks.length === 0) return;
    this.#isRunning = true;
    try {
      while (this.#callbacks.length > 0) {
        const callbacks = this.#callbacks;
        this.#callbacks = [];
        for (const callback of callbacks) callback();
      }
    } finally {
      this.#isRunning = false;
    }
  }
}
