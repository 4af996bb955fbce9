/** Queues the actions of a simulated process while it is paused, and drops them after a crash. */
export class PauseGate {
  /** The number of overlapping pauses in effect. */
  #pauseCount = 0;
  readonly #queuedActions: (() => void)[] = [];
  #isCrashed = false;

  get isPaused(): boolean {
    return this.#pauseCount > 0;
  }

  get isCrashed(): boolean {
    return this.#isCrashed;
  }

  get queuedCount(): number {
    return this.#queuedActions.length;
  }

  /** Runs `action` now, or when the process resumes, or never if it crashes first. */
  run(action: () => void): void {
    if (this.#isCrashed) return;
    if (this.isPaused) this.#queuedActions.push(action);
    else action();
  }

  /** Starts a pause. Returns false if the process was already paused. */
  pause(): boolean {
    return ++this.#pauseCount === 1;
  }

  /** Ends one pause, and returns whether it was the last. If so, call `runQueued`. */
  endPause(): boolean {
    return this.isPaused && --this.#pauseCount === 0;
  }

  /** Runs the queued actions in order, until one of them pauses the process again. */
  runQueued(): void {
    while (this.queuedCount > 0 && !this.isPaused) this.run(this.#queuedActions.shift()!);
  }

  /** Ends all pauses, and runs the queued actions. */
  resume(): void {
    this.#pauseCount = 0;
    this.runQueued();
  }

  crash(): void {
    this.#isCrashed = true;
  }
}
