/** Holds back the work of a simulated process while it is paused, and drops it after a crash. */
export class PauseGate {
  /** The work that is held back, in order; null while the process runs. */
  #queuedActions: (() => void)[] | null = null;
  #isCrashed = false;

  get isPaused(): boolean {
    return this.#queuedActions !== null;
  }

  get isCrashed(): boolean {
    return this.#isCrashed;
  }

  /** Runs `action` now, or when the process resumes, or never if it crashes first. */
  run(action: () => void): void {
    if (this.#isCrashed) return;
    if (this.#queuedActions === null) action();
    else this.#queuedActions.push(action);
  }

  /** Returns false if the process was already paused. */
  pause(): boolean {
    if (this.#queuedActions !== null) return false;
    this.#queuedActions = [];
    return true;
  }

  /** Runs the queued work. */
  resume(): void {
    const queuedActions = this.#queuedActions ?? [];
    this.#queuedActions = null;
    for (const action of queuedActions) this.run(action);
  }

  crash(): void {
    this.#isCrashed = true;
  }
}
