/** A hand-written run with membership changes: process 2 crashes and rejoins as process 3. */

import type { ViewRecord } from "../../src/base/view_record.ts";
import { Journal } from "../../src/history/journal.ts";
import type { Run } from "../../src/history/run.ts";
import { LinearOrder } from "../../src/report/linear_order.ts";
import { createScene, type Scene } from "../../src/report/model/scene.ts";
import type { MulticastRunReport } from "../../src/report/report_data.ts";
import { reconstructViews } from "../../src/report/reported_views.ts";

/** The time of the first event. */
const START = 1000;

/**
 * Builds a journal from events such as "m0:1 10", "r0:1 15" and "d0:1 20". A delivery without a
 * time came by state transfer. Objects are views.
 */
export function journalOf(
  process: number,
  ...events: readonly (string | Partial<ViewRecord>)[]
): Journal {
  const journal = new Journal(process);
  for (const event of events) {
    if (typeof event !== "string") {
      const { since = 0, at = since, ...rest } = event;
      const record = {
        number: 1,
        members: [0, 1, 2],
        left: [],
        restored: 0,
        after: journal.length,
      };
      journal.recordView({ ...record, ...rest, since: START + since, at: START + at });
      continue;
    }
    const [, kind, sender, seq, at] = /^([mrd])(\d+):(\d+)(?: (\d+))?$/.exec(event)!;
    const time = at === undefined ? NaN : START + Number(at);
    journal.append("mrd".indexOf(kind!), Number(sender), Number(seq), NaN, time, -1);
  }
  return journal;
}

const second = { number: 2, members: [0, 1], left: [{ process: 2, why: "ended" as const }] };
const third = { number: 3, members: [0, 1, 3] };

const JOURNALS = [
  journalOf(
    0,
    {},
    "m0:1 0",
    "d0:1 20",
    "m0:2 30",
    { ...second, since: 40, at: 60 },
    "d0:2 70",
    { ...third, since: 95, at: 100 },
    "m0:3 110",
    "d0:3 120",
  ),
  journalOf(
    1,
    {},
    "r0:1 15",
    "d0:1 20",
    "r0:2 35",
    "r2:1 39",
    {
      ...second,
      since: 42,
      at: 62,
    },
    "d0:2 72",
    { ...third, since: 96, at: 101 },
    "r0:3 115",
    "d0:3 121",
  ),
  journalOf(2, {}, "r0:1 14", "d0:1 21", "m2:1 35"),
  journalOf(3, "d0:1", "d0:2", { ...third, since: 105, restored: 2 }, "r0:3 116", "d0:3 122"),
];

export const CHANGED: Run = {
  processes: JOURNALS.length,
  journals: new Map(JOURNALS.map((journal) => [journal.process, journal])),
  incomplete: new Set([2]),
  returns: new Map([[3, 2]]),
};

/** Builds the diagram's scene for a run. */
export function sceneOf(run: Run): Scene {
  const order = new LinearOrder(run, true);
  const events = order.columns();
  const report = {
    summary: { order: "lamport", latencyOf: "last-delivery", messages: 4 },
    processes: Array.from({ length: run.processes }, (_, process) => ({
      name: `p${process}`,
      ...(run.returns?.has(process) ? { previousIncarnation: run.returns.get(process)! } : {}),
    })),
    verdicts: [],
    log: { total: order.length, first: 0, count: order.length, startAt: order.startAt },
    trace: null,
    views: reconstructViews(run, order) ?? undefined,
  };
  return createScene(report as unknown as MulticastRunReport, events);
}
