/** Finds out who infected whom: a process learns a rumor from the first copy that reaches it. */

import type { Millis, ProcessId } from "../../base/process.ts";
import {
  type GossipEvent,
  type HistoryRumorId,
  rumorKey,
} from "../../gossip/history/gossip_history.ts";
import type { Infection } from "../model/run_state.ts";

interface RumorCopy {
  readonly from: ProcessId;
  readonly to: ProcessId;
  readonly arrivesAtMs: Millis;
}

export class InfectionTracker {
  readonly #copiesByRumor = new Map<string, RumorCopy[]>();

  addCopy(rumor: HistoryRumorId, copy: RumorCopy): void {
    this.#copiesByRumor.getOrInsert(rumorKey(rumor), []).push(copy);
  }

  /** A node that is infected again after a restart keeps its first edge, so this is a tree. */
  buildTree(rumor: HistoryRumorId, events: readonly GossipEvent[]): Infection[] {
    const key = rumorKey(rumor);
    const copies = (this.#copiesByRumor.get(key) ?? [])
      .toSorted((a, b) => a.arrivesAtMs - b.arrivesAtMs);
    const startTimes = new Map<ProcessId, Millis>();
    const infections = new Map<ProcessId, Infection>();
    for (const event of events) {
      const { node, at } = event;
      if (event.event === "began") startTimes.set(node, at);
      if (event.event !== "heard" || node === rumor.origin || rumorKey(event.rumor) !== key) {
        continue;
      }
      const { from } = copies.find(({ to, arrivesAtMs }) =>
        to === node && arrivesAtMs >= startTimes.get(node)!
      )!;
      infections.getOrInsert(node, { from, to: node, isRepair: event.by === "supply" });
    }
    return [...infections.values()];
  }
}
