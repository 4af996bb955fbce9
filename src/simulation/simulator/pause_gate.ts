/** Queues the actions of a simulated process while it is paused, and drops them after a crash. */
export class PauseGate {
  /** The actions queued during the pause, in order; null if the process is not paused. */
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

  /** Pauses the process. Returns false if it was already paused. */
  pause(): boolean {
    if (this.#queuedActions !== null) return false;
    this.#queuedActions = [];
    return true;
  }

  /** Ends the pause, and runs the queued actions. */
  resume(): void {
    const queuedActions = this.#queuedActions ?? [];
    this.#queuedActions = null;
    for (const action of queuedActions) this.run(action);
  }

  crash(): void {
    this.#isCrashed = true;
  }
}
