/** The space-time diagram of a run in progress. */

import type { EventColumns } from "../../event_columns.ts";
import type { LiveSnapshot } from "../../live_run.ts";
import type { OrderReport } from "../../report_data.ts";
import { SpaceTimeDiagram } from "../diagram/space_time_diagram.ts";
import { h } from "../elements.ts";

/** The approximate height of the toolbar, the axis and the overview, in pixels. */
const CONTROLS_PX = 180;
const LANES_MIN_PX = 250;

/** Follows the newest events, unless the user has scrolled away from them. */
export class LiveDiagram {
  readonly element = h("div", { id: "live-diagram" });
  #diagram: SpaceTimeDiagram | null = null;

  /** Clears the diagram for the next run. */
  clear(): void {
    this.#diagram = null;
    this.element.replaceChildren();
  }

  /** Shows the run so far. */
  show({ report, events }: LiveSnapshot): void {
    if (events.kind.length === 0) return;
    this.#diagram ??= this.#createDiagram(report, events);
    this.#diagram.show({ report, events, rounds: null }, { grown: true });
  }

  /**
   * Starts with only the first event. The window then covers the whole run, so it follows the
   * newest events however many have already arrived.
   */
  #createDiagram(report: OrderReport, events: EventColumns): SpaceTimeDiagram {
    const diagram = new SpaceTimeDiagram(() => {
      // Nothing else on this page follows the selection.
    }, () => Math.max(LANES_MIN_PX, innerHeight - CONTROLS_PX - this.#top));
    this.element.replaceChildren(diagram.element);
    diagram.show({ report, events: firstEvent(events), rounds: null });
    return diagram;
  }

  /** The distance from the top of the page. */
  get #top(): number {
    return this.element.getBoundingClientRect().top + scrollY;
  }
}

function firstEvent({ kind, process, sender, seq, time, at }: EventColumns): EventColumns {
  return {
    kind: kind.subarray(0, 1),
    process: process.subarray(0, 1),
    sender: sender.subarray(0, 1),
    seq: seq.subarray(0, 1),
    time: time.subarray(0, 1),
    at: at.subarray(0, 1),
  };
}
