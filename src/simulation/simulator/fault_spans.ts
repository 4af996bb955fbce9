/**
 * Records when faults start and end, for reports. Recording affects neither the run nor its trace
 * hash.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { FaultKind, FaultSpan } from "../../history/network_trace.ts";
import type { Link } from "./fault_schedule.ts";
import type { VirtualTime } from "./virtual_time.ts";

/** The kinds of fault during which a machine has no running process. */
const DOWNTIME_KINDS = ["late", "crash", "leave"] as const;

/** Limits memory use. Reports show far fewer spans than this. */
const MAX_SPANS = 10_000;

export class FaultSpans {
  readonly #time: VirtualTime;
  readonly #spans: { -readonly [Key in keyof FaultSpan]: FaultSpan[Key] }[] = [];

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  /** All spans, in order of their start. */
  get all(): readonly FaultSpan[] {
    return this.#spans;
  }

  /** Records the start of a fault, unless it is already active. */
  start(kind: FaultKind, process: ProcessId | null): void {
    if (this.#findActive(kind, process) === undefined) this.#add(kind, process, [], null);
  }

  /** Records the end of a fault, if it is active. */
  end(kind: FaultKind, process: ProcessId | null): void {
    const span = this.#findActive(kind, process);
    if (span !== undefined) span.end = this.#time.nowMs;
  }

  /** Records that a process has started, which ends its downtime. */
  endDowntime(process: ProcessId): void {
    for (const kind of DOWNTIME_KINDS) this.end(kind, process);
  }

  /** Records that links are cut or clogged from now until `end`. */
  addLinkFault(kind: "cut" | "clog", links: readonly Link[], end: Millis): void {
    this.#add(kind, null, links, end);
  }

  /** Records an instantaneous fault. */
  addInstantFault(kind: FaultKind, process: ProcessId | null): void {
    this.#add(kind, process, [], this.#time.nowMs);
  }

  #findActive(kind: FaultKind, process: ProcessId | null) {
    return this.#spans.findLast((span) =>
      span.kind === kind && span.process === process && span.end === null
    );
  }

  #add(
    kind: FaultKind,
    process: ProcessId | null,
    links: readonly Link[],
    end: Millis | null,
  ): void {
    if (this.#spans.length >= MAX_SPANS) return;
    this.#spans.push({ kind, process, links, at: this.#time.nowMs, end });
  }
}
