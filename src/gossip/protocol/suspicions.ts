/**
 * Which members may have crashed, and how long they can contradict (SWIM, section 4.2).
 *
 * Each node that hears of a suspicion times it itself. One whose own probe found it also keeps
 * telling the suspect, which might not hear of it otherwise (the buddy system of Lifeguard).
 * Halfway through, it also asks others to tell the suspect and to bring back the answer: if only a few
 * members reach both, the news alone may not find its way in time.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { NodeName } from "./messages.ts";

/** A suspicion. */
interface Suspicion {
  readonly beganAt: Millis;
  readonly expiresAt: Millis;
  /** When to tell the suspect next; Infinity if others do. */
  tellAt: Millis;
  /** When to ask others; null until this node's own probe has failed, and Infinity afterwards. */
  askAt: Millis | null;
}

/** All suspicions of a node. */
export class Suspicions {
  readonly #lastMs: Millis;
  readonly #tellMs: Millis;
  readonly #suspects = new Map<NodeName, Suspicion>();

  /**
   * @param lastMs How long each lasts.
   * @param tellMs The pause between tellings.
   */
  constructor(lastMs: Millis, tellMs: Millis) {
    this.#lastMs = lastMs;
    this.#tellMs = tellMs;
  }

  /** When there is something to do. */
  get deadline(): Millis {
    let at = Infinity;
    for (const { expiresAt, tellAt, askAt } of this.#suspects.values()) {
      at = Math.min(at, expiresAt, tellAt, askAt ?? Infinity);
    }
    return at;
  }

  /** The suspects. */
  get names(): IterableIterator<NodeName> {
    return this.#suspects.keys();
  }

  /** Starts a suspicion, of another incarnation of the node than the one before, if any. */
  begin(name: NodeName, now: Millis): void {
    this.#suspects.set(name, {
      beganAt: now,
      expiresAt: now + this.#lastMs,
      tellAt: Infinity,
      askAt: null,
    });
  }

  /** Ends it: the node is alive or gone. */
  end(name: NodeName): void {
    this.#suspects.delete(name);
  }

  /** The suspect hasn't answered this node's own probe. */
  confirm(name: NodeName, now: Millis): void {
    const suspicion = this.#suspects.get(name);
    if (suspicion === undefined) return;
    suspicion.askAt ??= Math.max(now, suspicion.beganAt + this.#lastMs / 2);
    this.startTelling(name, now);
  }

  /** Starts telling the suspect. */
  startTelling(name: NodeName, now: Millis): void {
    const suspicion = this.#suspects.get(name);
    if (suspicion?.tellAt === Infinity) suspicion.tellAt = now;
  }

  /** Suspects whose time is up. */
  expired(now: Millis): NodeName[] {
    return this.#select(({ expiresAt }) => expiresAt <= now);
  }

  /** Suspects to tell now. */
  takeUntold(now: Millis): NodeName[] {
    const names = this.#select(({ tellAt }) => tellAt <= now);
    for (const name of names) this.#suspects.get(name)!.tellAt = now + this.#tellMs;
    return names;
  }

  /** Suspects to ask others about now. */
  takeUnasked(now: Millis): NodeName[] {
    const names = this.#select(({ askAt }) => askAt !== null && askAt <= now);
    for (const name of names) this.#suspects.get(name)!.askAt = Infinity;
    return names;
  }

  #select(isMeant: (suspicion: Suspicion) => boolean): NodeName[] {
    return [...this.#suspects].flatMap(([name, suspicion]) => isMeant(suspicion) ? [name] : []);
  }
}
