/** Holds back the work of a simulated process while it is paused, and drops it after a crash. */
export class PauseGate {
  /** The work that is held back, in order; null while the process runs. */
  #queued: (() => void)[] | null = null;
  #isCrashed = false;

  get isPaused(): boolean {
    return this.#queued !== null;
  }

  get isCrashed(): boolean {
    return this.#isCrashed;
  }

  /** Runs `action` now, or when the process resumes, or never if it crashes first. */
  run(action: () => void): void {
    if (this.#isCrashed) return;
    if (this.#queued === null) action();
    else this.#queued.push(action);
  }

  /** Returns false if the process was already paused. */
  pause(): boolean {
    if (this.#queued !== null) return false;
    this.#queued = [];
    return true;
  }

  /** Runs the queued work. */
  resume(): void {
    const queued = this.#queued ?? [];
    this.#queued = null;
    for (const action of queued) this.run(action);
  }

  crash(): void {
    this.#isCrashed = true;
  }
}
