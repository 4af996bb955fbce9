/**
 * The suspicion timers of SWIM (section 4.2): which members may have crashed, and how long they
 * have to refute the suspicion.
 *
 * Each node that learns of a suspicion runs its own timer. A node whose own probe has failed also
 * keeps notifying the suspect, which might not learn of the suspicion otherwise (Lifeguard's buddy
 * system). Halfway through the suspicion, that node also asks other members to notify the suspect
 * and relay the reply: if only a few members can reach both the node and the suspect, piggybacked
 * updates alone may be too slow.
 */

import type { Millis } from "../../base/process.ts";
import type { NodeName } from "./messages.ts";

interface Suspicion {
  readonly startedAt: Millis;
  readonly expiresAt: Millis;
  /** When to notify the suspect next; Infinity if that is left to other nodes. */
  notifyAt: Millis;
  /**
   * When to ask other members to probe the suspect; null until this node's own probe has failed,
   * and Infinity once they have been asked.
   */
  indirectProbeAt: Millis | null;
}

export class Suspicions {
  readonly #timeoutMs: Millis;
  readonly #notifyIntervalMs: Millis;
  readonly #suspects = new Map<NodeName, Suspicion>();

  /** @param timeoutMs How long a suspicion lasts. */
  constructor(timeoutMs: Millis, notifyIntervalMs: Millis) {
    this.#timeoutMs = timeoutMs;
    this.#notifyIntervalMs = notifyIntervalMs;
  }

  /** When the next timer is due. */
  get deadline(): Millis {
    let earliestAt = Infinity;
    for (const { expiresAt, notifyAt, indirectProbeAt } of this.#suspects.values()) {
      earliestAt = Math.min(earliestAt, expiresAt, notifyAt, indirectProbeAt ?? Infinity);
    }
    return earliestAt;
  }

  /** When the first suspicion expires; Infinity if there is none. */
  get firstExpiresAt(): Millis {
    return Math.min(...this.#suspects.values().map(({ expiresAt }) => expiresAt));
  }

  get names(): IterableIterator<NodeName> {
    return this.#suspects.keys();
  }

  /** Starts a suspicion, replacing any suspicion of an earlier incarnation. */
  start(name: NodeName, now: Millis): void {
    this.#suspects.set(name, {
      startedAt: now,
      expiresAt: now + this.#timeoutMs,
      notifyAt: Infinity,
      indirectProbeAt: null,
    });
  }

  /** Ends a suspicion, because the node is alive, dead or has left. */
  end(name: NodeName): void {
    this.#suspects.delete(name);
  }

  /** Records that the suspect hasn't replied to this node's own probe. */
  recordFailedProbe(name: NodeName, now: Millis): void {
    const suspicion = this.#suspects.get(name);
    if (suspicion === undefined) return;
    suspicion.indirectProbeAt ??= Math.max(now, suspicion.startedAt + this.#timeoutMs / 2);
    this.startNotifying(name, now);
  }

  startNotifying(name: NodeName, now: Millis): void {
    const suspicion = this.#suspects.get(name);
    if (suspicion?.notifyAt === Infinity) suspicion.notifyAt = now;
  }

  /** Returns the suspects whose timeout has expired. */
  expired(now: Millis): NodeName[] {
    return this.#namesWhere(({ expiresAt }) => expiresAt <= now);
  }

  /** Returns the suspects to notify now, and schedules their next notification. */
  takeDueNotifications(now: Millis): NodeName[] {
    const names = this.#namesWhere(({ notifyAt }) => notifyAt <= now);
    for (const name of names) this.#suspects.get(name)!.notifyAt = now + this.#notifyIntervalMs;
    return names;
  }

  /** Returns the suspects to probe through other members now. Each is returned once. */
  takeDueIndirectProbes(now: Millis): NodeName[] {
    const names = this.#namesWhere(({ indirectProbeAt }) =>
      indirectProbeAt !== null && indirectProbeAt <= now
    );
    for (const name of names) this.#suspects.get(name)!.indirectProbeAt = Infinity;
    return names;
  }

  #namesWhere(predicate: (suspicion: Suspicion) => boolean): NodeName[] {
    return [...this.#suspects].flatMap(([name, suspicion]) => predicate(suspicion) ? [name] : []);
  }
}
