/**
 * Reports a named group's events to the application. Duplicates are suppressed, and a restored
 * quorum is reported only once it is certain.
 */

import type { Millis } from "../../../base/process.ts";
import type { Application } from "./application.ts";
import type { AwaitedMembers, NamedGroupEvent } from "./named_group_events.ts";

/**
 * A process that reconnects to the other members learns within this time whether they have excluded
 * it.
 */
const EXCLUSION_NOTICE_MS: Millis = 1000;

const MAX_REMEMBERED_WARNINGS = 1000;

export class EventNotifier {
  readonly #application: Pick<Application, "onEvent">;
  readonly #reportedWarnings = new Set<string>();
  #lastWaitingKey = "";
  #lastNoQuorumKey = "";
  #hasReportedNoQuorum = false;
  /**
   * Whether the other members are reachable again, but the restored quorum hasn't been reported
   * yet.
   */
  #isQuorumReportPending = false;
  #reachableSince: Millis = Infinity;

  /** Suppresses all events. Set while the process stays in the group only in order to leave. */
  isMuted = false;

  constructor(application: Pick<Application, "onEvent">) {
    this.#application = application;
  }

  /** Whether `tick` has to be called regularly. */
  get needsPolling(): boolean {
    return this.#isQuorumReportPending;
  }

  emit(...events: readonly NamedGroupEvent[]): void {
    if (this.isMuted) return;
    for (const event of events) this.#application.onEvent(event);
  }

  /** Reports that this process isn't a member yet, and which processes it is waiting for. */
  reportWaiting(awaited: AwaitedMembers): void {
    const key = awaited.names.length === 0 ? "" : JSON.stringify(awaited);
    if (key === this.#lastWaitingKey) return;
    this.#lastWaitingKey = key;
    this.emit({ type: "waiting", ...awaited });
  }

  /**
   * Reports that this process has no quorum. Empty `names` means that all members are reachable
   * again; `tick` reports the restored quorum after a delay, because this process may have been
   * excluded in the meantime.
   */
  reportNoQuorum({ names, reason = "unreachable" }: AwaitedMembers): void {
    const key = names.length === 0 ? "" : JSON.stringify([names, reason]);
    if (key === this.#lastNoQuorumKey) return;
    this.#lastNoQuorumKey = key;
    this.#isQuorumReportPending = names.length === 0;
    this.#reachableSince = Infinity;
    if (this.#isQuorumReportPending) return;
    this.#hasReportedNoQuorum = true;
    this.emit({ type: "blocked", names, reason });
  }

  /** Reports that this process is in a view with a quorum. */
  reportQuorumRestored(): void {
    this.#lastNoQuorumKey = "";
    this.#isQuorumReportPending = false;
    if (this.#hasReportedNoQuorum) this.emit({ type: "blocked", names: [] });
    this.#hasReportedNoQuorum = false;
  }

  /** Reports the restored quorum once enough time has passed without an exclusion. */
  tick(now: Millis, isNonMember: boolean): void {
    if (!this.#isQuorumReportPending || isNonMember) return;
    this.#reachableSince = Math.min(this.#reachableSince, now);
    if (now - this.#reachableSince >= EXCLUSION_NOTICE_MS) this.reportQuorumRestored();
  }

  /** Reports a warning, unless the same one was reported before. */
  warn(reason: string, isNameTaken = false): void {
    if (
      this.#reportedWarnings.size >= MAX_REMEMBERED_WARNINGS || this.#reportedWarnings.has(reason)
    ) return;
    this.#reportedWarnings.add(reason);
    this.emit({ type: "warning", reason, isNameTaken });
  }
}
