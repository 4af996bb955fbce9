/**
 * Draws conclusions from the liveness connections to one member. A closed and then refused
 * connection only raises suspicion, because a firewall or a proxy can cause it too. Proof of an exit
 * comes only from the member's kernel.
 */

export interface ExitDetectorOptions<Identity> {
  /** Queries the local kernel. */
  stateOf(identity: Identity): "running" | "exited" | "unknown";
  isSameIdentity(a: Identity, b: Identity): boolean;
  onSuspect(): void;
  onExit(): void;
}

export class ExitDetector<Identity> {
  readonly #options: ExitDetectorOptions<Identity>;
  #identity: Identity | undefined;
  /**
   * The member's identity, if the local kernel has confirmed that the process runs on this machine.
   * A matching boot ID isn't enough, because virtual machines restored from the same snapshot share
   * their boot ID.
   */
  #localIdentity: Identity | null = null;
  /** Whether the member confirmed its identity and then closed the connection. */
  #hasClosed = false;
  #isReporting = false;
  /** The callback that waits for `startReporting`. */
  #deferredReport: (() => void) | null = null;

  /** Whether the member has replied while it ran, so that its exit can be detected. */
  isConfirmed = false;

  constructor(options: ExitDetectorOptions<Identity>) {
    this.#options = options;
  }

  /** The member's identity, on whichever machine it runs. Each new connection asks about it. */
  get identity(): Identity | undefined {
    return this.#identity;
  }

  /** Whether `checkKernel` can prove the member's exit. */
  get isLocal(): boolean {
    return this.#localIdentity !== null;
  }

  /** Called once the process is in the watcher's view. Reports what has happened to it before. */
  startReporting(): void {
    if (this.#isReporting) return;
    this.#isReporting = true;
    this.#deferredReport?.();
  }

  /** Called when the member replies on a new connection. */
  handleConfirmation(identity: Identity | undefined): void {
    const { stateOf, isSameIdentity } = this.#options;
    const known = this.#localIdentity;
    // A process that was seen running may have exited since it sent this reply.
    const isLocal = identity !== undefined &&
      (known !== null && isSameIdentity(identity, known) || stateOf(identity) === "running");
    this.#identity = identity;
    this.#localIdentity = isLocal ? identity : null;
    this.isConfirmed ||= isLocal || identity === undefined || stateOf(identity) === "unknown";
    this.#deferredReport = null;
  }

  /** Called when another process at the member's address replies that the member has exited. */
  handleAttestation(): void {
    if (this.#identity !== undefined) this.#report(this.#options.onExit);
  }

  /** Called when a connection ends after the member's confirmation. */
  handleDisconnect(how: "closed" | "broken"): void {
    this.#hasClosed = how === "closed";
  }

  handleRefusal(): void {
    if (!this.#hasClosed) return;
    this.#hasClosed = false;
    this.#report(this.#options.onSuspect);
  }

  /** Reports the member's exit if the local kernel proves it, and returns whether it does. */
  checkKernel(): boolean {
    const identity = this.#localIdentity;
    const hasExited = identity !== null && this.#options.stateOf(identity) === "exited";
    if (hasExited) this.#report(this.#options.onExit);
    return hasExited;
  }

  #report(callback: () => void): void {
    if (this.#isReporting) callback();
    else if (this.#deferredReport !== this.#options.onExit) this.#deferredReport = callback;
  }
}
