/**
 * Text that accompanies the diagram: the selection's details, the screen reader label and the list
 * of faults.
 */

import { formatInteger } from "../../../base/plural.ts";
import { propertyTitle } from "../../../base/property_title.ts";
import { sumBy } from "../../../base/sum.ts";
import { DELIVER, MULTICAST } from "../../../history/journal.ts";
import { isPropertyRequired } from "../../checked_properties.ts";
import type { CausalCones } from "../../model/causal_cones.ts";
import {
  describeCones,
  describeEvent,
  EXTENT_SUFFIX,
  formatMillis,
} from "../../model/event_text.ts";
import { describeFault } from "../../model/fault_bands.ts";
import type { Scene } from "../../model/scene.ts";
import { formatRunTitle } from "../../run_event.ts";
import { h, linkButton } from "../elements.ts";

const CLICK_HINT =
  "Click an event to see what could have caused it, and what it could have caused.";

/** The keyboard help for screen readers. */
const KEY_HELP =
  "Enter selects the event in the middle. Then the left and right arrows follow its lane, up and down " +
  "follow its message to other lanes, and Escape clears the selection. Without a selection, or with " +
  "Shift, the arrows move the window. Plus and minus zoom, Page Up and Page Down move by a page, and " +
  "Home and End go to the ends. Comma and full stop step through the run.";

/** A short hint about the pointer and keyboard controls. */
export const CONTROLS_HINT =
  "Drag or arrow keys: move. Wheel, pinch, + or -: zoom. Click or Enter: select an event; click again " +
  "for the one underneath. Then the arrow keys go from event to event, and Escape clears the selection.";

export const TIMESTAMP_NOTE =
  "Bold numbers are Lamport timestamps. Deliveries (●) go by timestamp, then by sender.";

/** Describes the selected event or, if there is none, the violation at which the diagram opened. */
export function describeSelection(scene: Scene, cones: CausalCones | null): string {
  if (cones === null) return [...describeInitialViolation(scene), CLICK_HINT].join(" ");
  const violationTexts = new Set(
    scene.violations.filter(({ event }) => event === cones.event)
      .map(({ verdict: { property, sentence } }) =>
        ` Violates ${propertyTitle(property)}: ${sentence}.`
      ),
  );
  return `${describeEvent(scene, cones.event)}. ${describeCones(scene, cones)}.${
    [...violationTexts].join("")
  }`;
}

/** Returns the diagram's label for screen readers. */
export function formatDiagramLabel(
  { index, report, names, extent }: Scene,
  shownProcesses: readonly number[],
): string {
  const { kind } = index.columns;
  const countEvents = (wantedKind: number) =>
    formatInteger(sumBy(kind, (eventKind) => eventKind === wantedKind ? 1 : 0));
  const laneNames = shownProcesses.map((process) => names[process]).join(", ");
  const deliveriesText = `${countEvents(DELIVER)} deliveries${EXTENT_SUFFIX[extent]}`;
  return `Space-time diagram of the run with ${
    formatRunTitle(report.summary)
  }: ${shownProcesses.length} lanes (${laneNames}), ` +
    `${countEvents(MULTICAST)} multicasts, ${deliveriesText}. Time runs to the right. ${KEY_HELP}`;
}

function describeInitialViolation({ initialViolation }: Scene): string[] {
  if (initialViolation === null) return [];
  const { verdict } = initialViolation;
  const { property, isPromised, sentence } = verdict;
  const status = !isPropertyRequired(verdict)
    ? "not promised"
    : isPromised
    ? "promised"
    : "checked";
  return [
    `The diagram opens where ${propertyTitle(property)} was violated (${status}): ${
      sentence ?? ""
    }.`,
  ];
}

/**
 * Creates the list of faults, if there were any. `goTo` moves the diagram to a time, in
 * milliseconds since the run's first event.
 */
export function createFaultList(
  { faults, healedAt }: Scene,
  goTo: (ms: number) => void,
): HTMLElement[] {
  if (faults.length === 0) return [];
  const items = [
    ...faults.map((band) => ({ text: describeFault(band), at: band.from })),
    ...(healedAt === null
      ? []
      : [{ text: `The network healed at ${formatMillis(healedAt)}`, at: healedAt }]),
  ].sort((a, b) => a.at - b.at);
  const links = items.map(({ text, at }) => h("li", {}, linkButton(text, () => goTo(at))));
  const summary = h("summary", {}, `Faults (${faults.length})`);
  return [h("details", { class: "diagram-faults" }, summary, h("ol", {}, ...links))];
}
