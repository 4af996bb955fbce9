/** The legend of the diagram. It lists only the symbols that occur in the run. */

import { DELIVER, MULTICAST, RECEIVE } from "../../../history/journal.ts";
import { NONE } from "../../model/event_index.ts";
import { EXTENT_SUFFIX } from "../../model/event_text.ts";
import type { FlightStyle } from "../../model/flight_lines.ts";
import type { GroupHistory } from "../../model/group_history.ts";
import type { HoldBackLane } from "../../model/hold_backs.ts";
import type { Scene } from "../../model/scene.ts";
import { h, svgElement } from "../elements.ts";

/** A symbol, as SVG paths in a 34 by 16 box, and its meaning. */
interface LegendEntry {
  readonly shapes: readonly (readonly [path: string, style: string])[];
  readonly text: string;
}

const SOLID_FILL = "fill:var(--s0);stroke:none";
const LINE_STROKE = "fill:none;stroke:var(--s0);stroke-width:1.5";
const ERROR_STROKE = "fill:none;stroke:var(--bad);stroke-width:2";
const TEXT_STROKE = "fill:none;stroke:var(--fg);stroke-width:1.5";
const WARNING_STROKE = "fill:none;stroke:var(--warn);stroke-width:1.5";

const SENDING: LegendEntry = { shapes: [[circle(17, 8, 5), LINE_STROKE]], text: "multicast" };
const MESSAGE: LegendEntry = {
  shapes: [["M4 2 L30 14", LINE_STROKE]],
  text: "message, in its sender's colour",
};
const RECEIPT: LegendEntry = {
  shapes: [["M6 3 L20 10", LINE_STROKE], ["M27 13.5 L17 12.7 L20.4 5.9Z", SOLID_FILL]],
  text: "received",
};
const DELIVERY: LegendEntry = { shapes: [[circle(17, 8, 4.6), SOLID_FILL]], text: "delivered" };
const IMMEDIATE_DELIVERY: LegendEntry = {
  shapes: [[circle(17, 8, 5.5), LINE_STROKE], [circle(17, 8, 2.8), SOLID_FILL]],
  text: "multicast, and delivered immediately by its sender",
};
const HELD_BACK: LegendEntry = {
  shapes: [["M3 6 H31 V10 H3Z", SOLID_FILL]],
  text: "held back until delivery",
};
const DASHED_BAR = "M3 6 H11 V10 H3Z M14 6 H22 V10 H14Z M25 6 H33 V10 H25Z";
const IGNORED: LegendEntry = {
  shapes: [["M3 2 L24 9", LINE_STROKE], ["M22 6.5 h5 v5 h-5Z", `${LINE_STROKE};fill:var(--bg)`]],
  text: "arrived, but not accepted: out of order, or already received",
};
const VIOLATION: LegendEntry = {
  shapes: [[circle(19, 8, 7), ERROR_STROKE], [circle(19, 8, 4), SOLID_FILL], [
    "M6 2 V10 M6 12 V14",
    ERROR_STROKE,
  ]],
  text: "violates a property",
};
const PAST: LegendEntry = {
  shapes: [["M2 8 H32", "stroke:var(--past);stroke-width:11;opacity:.45"]],
  text: "causal past of the selected event",
};
const PAST_BY_MESSAGES: LegendEntry = {
  ...PAST,
  text: `${PAST.text}, according to messages alone`,
};
const FUTURE: LegendEntry = {
  shapes: [["M2 8 H32", "stroke:var(--future);stroke-width:11;stroke-dasharray:8 4;opacity:.45"]],
  text: "its causal future",
};
const CROSS = "M20 6 L28 14 M28 6 L20 14";
const STUB = "M3 2 L24 10";

const FLIGHT_ENTRIES: Readonly<Record<FlightStyle, LegendEntry | null>> = {
  message: null,
  retransmission: {
    shapes: [
      ["M3 2 L31 14", `${LINE_STROKE};stroke-width:2;stroke-dasharray:5 4`],
      ["M14 11 a4 4 0 1 1 -4 -4 M7 4 L10.5 7 L7 10", LINE_STROKE],
    ],
    text: "retransmitted",
  },
  duplicate: {
    shapes: [["M3 2 L31 14", `${LINE_STROKE};stroke-dasharray:9 3 2 3`]],
    text: "duplicated by the network",
  },
  lost: { shapes: [[STUB, LINE_STROKE], [CROSS, ERROR_STROKE]], text: "lost" },
  cut: {
    shapes: [[STUB, LINE_STROKE], ["M22 15 L27 4", ERROR_STROKE]],
    text: "cut by a partition",
  },
  overflowed: {
    shapes: [["M3 2 L24 8", LINE_STROKE], [`${CROSS} M18 4 H30 V16 H18Z`, ERROR_STROKE]],
    text: "lost: the receiver's buffer was full",
  },
  unheard: {
    shapes: [["M3 2 L24 8", LINE_STROKE], [`${CROSS} ${circle(24, 10, 6)}`, ERROR_STROKE]],
    text: "arrived at a crashed process",
  },
  underway: {
    shapes: [["M3 2 L31 14", `${LINE_STROKE};stroke-dasharray:2 3`]],
    text: "still in transit at the end",
  },
};

const CRASHED: LegendEntry = {
  shapes: [["M6 2 V14", `${ERROR_STROKE};stroke-width:3`], shadedBox("--bad")],
  text: "crashed",
};

/** Entries for membership changes. */
const STALL: LegendEntry = {
  shapes: [[
    "M11 1 H23 V15 H11Z M11 8 L18 1 M11 15 L23 3 M16 15 L23 8",
    `${TEXT_STROKE};stroke-width:1`,
  ]],
  text: "stalled for a view change",
};
const STATE_TRANSFER: LegendEntry = {
  shapes: [["M12 1 H22 V15 H12Z M14.5 5 H19.5 M14.5 8 H19.5 M14.5 11 H19.5", TEXT_STROKE]],
  text: "received the missed deliveries by state transfer",
};
const EXCLUDED: LegendEntry = {
  shapes: [["M2 8 H32", `${TEXT_STROKE};stroke-dasharray:2 5;opacity:.6`]],
  text: "excluded from the group",
};

const IN_TRANSIT: LegendEntry = {
  shapes: [["M5 2 L27 13", `${LINE_STROKE};stroke-dasharray:2 3`]],
  text: "in transit, not received yet",
};

const FAULT_ENTRIES: Readonly<Record<string, LegendEntry>> = {
  pause: { shapes: [["M6 2 V14 M28 2 V14", WARNING_STROKE], shadedBox("--warn")], text: "paused" },
  slow: { shapes: [["M6 2 V14 M28 2 V14", WARNING_STROKE], shadedBox("--warn")], text: "slow" },
  crash: CRASHED,
  partition: { shapes: [["M3 5 V12 H31", ERROR_STROKE], shadedBox("--bad")], text: "partition" },
  clog: {
    shapes: [["M3 5 V12 H31", `${WARNING_STROKE};stroke-dasharray:3 2`]],
    text: "slow links: messages are delayed",
  },
};
const HEALED: LegendEntry = {
  shapes: [["M17 0 V16", "stroke:var(--good);stroke-width:2;stroke-dasharray:5 3"]],
  text: "network healed",
};

export function createDiagramLegend(
  scene: Scene,
  holdBackLanes: readonly HoldBackLane[],
): HTMLElement {
  return h(
    "ul",
    { class: "diagram-legend", "aria-label": "Legend" },
    ...listEntries(scene, holdBackLanes).map(
      ({ shapes, text }) => h("li", {}, createIcon(shapes), text),
    ),
  );
}

function listEntries(scene: Scene, holdBackLanes: readonly HoldBackLane[]): LegendEntry[] {
  const { flights, faults, healedAt, violations, unloggedCauses, extent, index, group } = scene;
  const { columns, causeOf } = index;
  const bars = holdBackLanes.flatMap(({ holdBacks }) => holdBacks);
  const flightStyles = new Set(flights.map(({ style }) => style));
  const faultKinds = new Set(faults.map(({ fault }) => fault.kind));
  return [
    ...(columns.kind.includes(MULTICAST) ? [SENDING] : []),
    ...(columns.kind.includes(RECEIVE) ? [RECEIPT] : []),
    ...(columns.kind.includes(DELIVER) ? [DELIVERY] : []),
    ...(hasImmediateDelivery(scene) ? [IMMEDIATE_DELIVERY] : []),
    ...(causeOf.some((cause) => cause !== NONE) || flights.length > 0 ? [MESSAGE] : []),
    ...(extent === "growing" ? [IN_TRANSIT] : []),
    ...(bars.some(({ deliveryEvent }) => deliveryEvent !== NONE) ? [HELD_BACK] : []),
    ...(bars.some(({ deliveryEvent }) => deliveryEvent === NONE) ? [undeliveredEntry(scene)] : []),
    ...(violations.length > 0 ? [VIOLATION] : []),
    ...Object.entries(FLIGHT_ENTRIES).flatMap(([style, entry]) =>
      entry !== null && flightStyles.has(style as FlightStyle) ? [entry] : []
    ),
    ...(flights.some(({ isIgnored }) => isIgnored) ? [IGNORED] : []),
    ...Object.entries(FAULT_ENTRIES).flatMap(([kind, entry]) =>
      [...faultKinds].includes(kind as never) && (kind !== "crash" || group === null) ? [entry] : []
    ),
    ...(healedAt === null ? [] : [HEALED]),
    ...(group === null ? [] : viewChangeEntries(scene, group, faultKinds.has("crash"))),
    unloggedCauses === null ? PAST : PAST_BY_MESSAGES,
    FUTURE,
  ];
}

function viewChangeEntries(
  { report }: Scene,
  group: GroupHistory,
  hasCrash: boolean,
): LegendEntry[] {
  const installations = group.views.slice(1).flatMap((view) => view.installations);
  return [
    ...(hasCrash || report.processes.some((_, process) => group.exitReason(process) === "crashed")
      ? [CRASHED]
      : []),
    STALL,
    ...(installations.some(({ restored }) => restored > 0) ? [STATE_TRANSFER] : []),
    ...(report.processes.some((_, process) => group.wasExcluded(process)) ? [EXCLUDED] : []),
  ];
}

function undeliveredEntry({ extent, group }: Scene): LegendEntry {
  // If the membership changed, a view change may have discarded the message before the end.
  const endSuffix = group === null ? " by the end" : "";
  const text = `not delivered${EXTENT_SUFFIX[extent] || endSuffix}`;
  return { shapes: [[DASHED_BAR, SOLID_FILL]], text: `held back, ${text}` };
}

/** Whether any sender delivered its own message without holding it back. */
function hasImmediateDelivery({ index }: Scene): boolean {
  return index.arrivalOf.some((arrival, e) =>
    arrival !== NONE && index.columns.kind[arrival] === MULTICAST && !index.isHeldBack(e)
  );
}

function createIcon(shapes: LegendEntry["shapes"]): SVGElement {
  const attributes = { viewBox: "0 0 34 16", width: 34, height: 16, "aria-hidden": true };
  const paths = shapes.map(([d, style]) => svgElement("path", { d, style }));
  return svgElement("svg", attributes, ...paths);
}

function circle(x: number, y: number, r: number): string {
  return `M${x - r} ${y} a${r} ${r} 0 1 0 ${2 * r} 0 a${r} ${r} 0 1 0 ${-2 * r} 0`;
}

function shadedBox(colourVariable: string): [path: string, style: string] {
  return ["M6 2 H28 V14 H6Z", `fill:var(${colourVariable});opacity:.18`];
}
