/** The live page's model of a run in progress. */

import { DELIVER, Journal, MULTICAST, RECEIVE } from "../history/journal.ts";
import type { DeliveredRounds, EventColumns } from "./event_columns.ts";
import { LinearOrder } from "./linear_order.ts";
import type {
  LiveEvents,
  LiveJoined,
  LiveProgress,
  LiveRestarted,
  LiveRunStart,
  LiveView,
} from "./live_message.ts";
import { DeliveryMatrix } from "./model/delivery_matrix.ts";
import type { MulticastRunReport, ReportedProcess, ReportedView } from "./report_data.ts";
import { reconstructViews } from "./reported_views.ts";
import { REPORTED_PROPERTIES, type ReportedProperty } from "./run_event.ts";

/**
 * Processes report their events with a delay of up to this many milliseconds. Newer events are
 * held back, so that events on the screen don't move when the reports of other processes arrive.
 */
const MAX_REPORT_DELAY_MS = 250;

/** The event counts of one process. */
export interface LiveCounts {
  readonly multicast: number;
  /**
   * Null if unknown: when the run keeps no logs, or once the process has reached its event limit.
   */
  readonly received: number | null;
  readonly delivered: number;
}

/** A run and its events so far, in the form that the page's sections expect. */
export interface LiveSnapshot {
  readonly report: MulticastRunReport;
  readonly events: EventColumns;
}

export class LiveRun {
  readonly order: LiveRunStart;
  /** The number of reported events, indexed by process and then by event kind. */
  readonly #eventCounts: Uint32Array[];
  #progress: Omit<LiveProgress, "type"> = { multicast: [], delivered: [] };
  readonly #journals: Journal[];
  readonly #names: string[];
  readonly #previousIncarnations = new Map<number, number>();
  readonly #regions: (string | null)[];
  readonly #clockIds = new Set<number>();
  #newestEventAt = -Infinity;
  #eventCount = 0;

  constructor(order: LiveRunStart) {
    this.order = order;
    this.#journals = order.processes.map((_, process) => new Journal(process));
    this.#eventCounts = order.processes.map(() => new Uint32Array(3));
    this.#regions = order.processes.map(({ region }) => region);
    this.#names = order.processes.map(({ name }) => name);
  }

  /** The display name of each process. */
  get names(): readonly string[] {
    return this.#names.map((name, p) => this.#previousIncarnations.has(p) ? `${name} again` : name);
  }

  /** The maximum number of events that each process reports. */
  get maxEventsPerProcess(): number {
    const { maxEvents, processes } = this.order;
    return maxEvents === 0 ? 0 : Math.max(1, Math.floor(maxEvents / processes.length));
  }

  /** The number of distinct clocks among the processes. */
  get clockCount(): number {
    return this.#clockIds.size;
  }

  /** The number of events so far. */
  get length(): number {
    return this.#eventCount;
  }

  /** The region of each process, if known. */
  get regions(): readonly (string | null)[] {
    return this.#regions;
  }

  /** Records that a process joined, and its region. */
  join({ process, region, clock }: Omit<LiveJoined, "type">): void {
    this.#regions[process] = region ?? this.#regions[process] ?? null;
    this.#clockIds.add(clock);
  }

  /** Adds a restarted process. */
  addRestarted({ process, previousIncarnation, name, region }: Omit<LiveRestarted, "type">): void {
    if (process !== this.#journals.length) return;
    this.#journals.push(new Journal(process));
    this.#eventCounts.push(new Uint32Array(3));
    this.#regions.push(region);
    this.#names.push(name);
    this.#previousIncarnations.set(process, previousIncarnation);
  }

  /** Records that a process installed a view. */
  recordView({ process, ...record }: Omit<LiveView, "type">): void {
    this.#journals[process]?.recordView(record);
  }

  /**
   * Updates the progress counts. The reported events may be ahead of these counts, or may have
   * stopped at the event limit.
   */
  updateProgress(progress: Omit<LiveProgress, "type">): void {
    this.#progress = progress;
  }

  /** The counts, indexed by process number. */
  get counts(): readonly LiveCounts[] {
    const { multicast, delivered } = this.#progress;
    return this.#eventCounts.map((eventCounts, process) => ({
      multicast: Math.max(eventCounts[MULTICAST]!, multicast[process] ?? 0),
      received: this.#journals[process]!.length < this.maxEventsPerProcess
        ? eventCounts[RECEIVE]!
        : null,
      delivered: Math.max(eventCounts[DELIVER]!, delivered[process] ?? 0),
    }));
  }

  add({ process, kind, sender, seq, time, at }: LiveEvents): void {
    const journal = this.#journals[process];
    const eventCounts = this.#eventCounts[process];
    if (journal === undefined || eventCounts === undefined) return;
    for (let i = 0; i < kind.length; i++) {
      const atMs = at[i] ?? NaN;
      journal.append(kind[i]!, sender[i]!, seq[i]!, time[i] ?? NaN, atMs, -1);
      if (atMs > this.#newestEventAt) this.#newestEventAt = atMs;
      eventCounts[kind[i]!]!++;
    }
    this.#eventCount += kind.length;
  }

  /**
   * Returns the events so far. The newest ones are omitted unless `isFinal` is true, which means
   * that no older events can still arrive.
   */
  snapshot(isFinal: boolean): LiveSnapshot {
    const until = isFinal ? Infinity : this.#newestEventAt - MAX_REPORT_DELAY_MS;
    const journals = this.#journals.map((journal) => truncateAt(journal, until));
    const run = {
      processes: journals.length,
      journals: new Map(journals.map((journal) => [journal.process, journal])),
      incomplete: new Set<number>(),
    };
    const linearOrder = new LinearOrder(run, true);
    const events = linearOrder.columns();
    return {
      report: this.#buildReport(events.kind.length, reconstructViews(run, linearOrder)),
      events,
    };
  }

  /** Returns the deliveries so far. There are at most `order.maxEvents` of them. */
  matrix(): DeliveryMatrix {
    const rounds = this.#journals.map((journal): DeliveredRounds => {
      const { kind, sender, seq } = journal.columns();
      const isDelivery = (_: number, event: number) => kind[event] === DELIVER;
      return { sender: sender.filter(isDelivery), seq: seq.filter(isDelivery) };
    });
    const count = Math.max(0, ...rounds.map(({ seq }) => seq.length));
    return new DeliveryMatrix(
      rounds,
      { first: 0, count, total: count, isGrowing: true },
      rounds.map(() => ({ hasLog: true })),
    );
  }

  /** Builds a report that has no verdicts yet. */
  #buildReport(eventCount: number, views: readonly ReportedView[] | null): MulticastRunReport {
    const { order } = this.order;
    const inconclusiveProperties = Object.fromEntries(
      REPORTED_PROPERTIES.map((property) => [property, "inconclusive"]),
    ) as Record<ReportedProperty, "inconclusive">;
    return {
      summary: {
        event: "run",
        order,
        peers: this.#names.length,
        messagesPerPeer: 0,
        messages: null,
        rounds: 0,
        roundsOutOfOrder: null,
        lost: null,
        duplicated: null,
        properties: inconclusiveProperties,
        promised: [],
        witness: null,
        latencyMs: null,
        latencyOf: "last-delivery",
        ownLatencyMs: null,
        datagrams: null,
        bytes: null,
      },
      verdicts: [],
      processes: this.#names.map((name, p): ReportedProcess => ({
        name,
        region: this.#regions[p] ?? null,
        // A process stops reporting at the limit, so its later events are unknown.
        isComplete: this.#journals[p]!.length < this.maxEventsPerProcess,
        hasLog: true,
        ...(this.#previousIncarnations.has(p)
          ? { previousIncarnation: this.#previousIncarnations.get(p)! }
          : {}),
      })),
      log: {
        total: eventCount,
        first: 0,
        count: eventCount,
        startAt: null,
        base64: "",
        deliveredBefore: this.#names.map(() => 0),
      },
      matrix: null,
      latency: null,
      trace: null,
      ...(views === null ? {} : { views }),
    };
  }
}

/** Returns the events of a journal up to a time. Events without a time are included. */
function truncateAt(journal: Journal, until: number): Journal {
  const columns = journal.columns();
  let end = columns.at.length;
  while (end > 0 && columns.at[end - 1]! > until) end--;
  if (end === columns.at.length) return journal;
  const truncated = new Journal(journal.process, {
    kind: columns.kind.subarray(0, end),
    sender: columns.sender.subarray(0, end),
    seq: columns.seq.subarray(0, end),
    time: columns.time.subarray(0, end),
    at: columns.at.subarray(0, end),
    size: columns.size.subarray(0, end),
  });
  for (const view of journal.views) {
    if (view.after <= end && view.at <= until) truncated.recordView(view);
  }
  return truncated;
}
