/**
 * Decides which processes and messages of a run are shown: initially an excerpt of a large run,
 * then whatever the user selects.
 */

import { formatInteger } from "../../../base/plural.ts";
import { sumBy } from "../../../base/sum.ts";
import { MULTICAST } from "../../../history/journal.ts";
import { NONE } from "../../model/event_index.ts";
import { chooseExcerpt, type Excerpt } from "../../model/excerpt.ts";
import { countFaultRows } from "../../model/fault_bands.ts";
import { laneOrder } from "../../model/formats.ts";
import { findHoldBacks, type HoldBackLane } from "../../model/hold_backs.ts";
import { type LaneLayout, layOutLanes } from "../../model/lane_layout.ts";
import { MessageFilter } from "../../model/message_filter.ts";
import { filterScene, type Scene } from "../../model/scene.ts";
import { h, linkButton } from "../elements.ts";
import { type FilterChoices, FilterForm, NO_FILTER } from "./filter_form.ts";

function describeExcerpt(
  { index, report }: Scene,
  { hiddenProcesses, messages, description }: Excerpt,
): string {
  const processCount = index.processes;
  const messageCount = report.summary.messages ??
    sumBy(index.columns.kind, (kind) => kind === MULTICAST ? 1 : 0);
  const parts = [
    ...(hiddenProcesses.size === 0
      ? []
      : [`${processCount - hiddenProcesses.size} of ${processCount} processes`]),
    `${messages.length} of ${formatInteger(messageCount)} messages`,
  ];
  return `This is an excerpt: ${parts.join(" and ")}, ${description}.`;
}

/** A run with the filter applied. */
export interface FilteredRun {
  readonly scene: Scene;
  readonly layout: LaneLayout;
  /** By message: 1 if it is shown. */
  readonly isShown: Uint8Array;
  readonly holdBackLanes: readonly HoldBackLane[];
}

export interface DiagramOptions {
  /** Whether the run is in progress. Such a run is never reduced to an excerpt. */
  readonly isLive?: boolean;
  /** Returns the target height of all lanes in pixels, instead of the default. */
  readonly getLanesHeight?: () => number;
}

export class RunFilter {
  readonly #form: FilterForm;
  /** Says that the diagram shows an excerpt, and is hidden otherwise. */
  readonly #note = h("p", { class: "diagram-excerpt", hidden: true });
  readonly #noteText = h("span");
  readonly #onChange: () => void;
  readonly #options: DiagramOptions;

  /**
   * @param onChange Called when the filter changes.
   * @param showAll Called when the user asks to see the whole run instead of the excerpt.
   */
  constructor(onChange: () => void, showAll: () => void, options: DiagramOptions) {
    this.#onChange = onChange;
    this.#options = options;
    this.#form = new FilterForm(() => {
      this.#note.hidden = true;
      onChange();
    });
    this.#note.append(this.#noteText, " ", linkButton("Show everything", showAll));
  }

  get elements(): { readonly form: HTMLElement; readonly note: HTMLElement } {
    return { form: this.#form.element, note: this.#note };
  }

  /** The message filter, and whether it is an automatic excerpt. */
  get current(): { readonly filter: MessageFilter; readonly isExcerpt: boolean } {
    return { filter: this.#form.filter.messages, isExcerpt: !this.#note.hidden };
  }

  /** Resets the filter for a new run. */
  reset(scene: Scene, hasMessages: FilterChoices["hasMessages"]): FilteredRun {
    this.#form.setChoices(filterChoices(scene, hasMessages));
    this.#showExcerpt(scene, scene.initialViolation?.event ?? NONE);
    return this.apply(scene);
  }

  /** Adds the processes that have joined a run in progress. */
  extend(scene: Scene, hasMessages: FilterChoices["hasMessages"]): void {
    this.#form.setChoices(filterChoices(scene, hasMessages), this.#form.filter);
  }

  /** Applies the filter to a scene. */
  apply(scene: Scene): FilteredRun {
    const { index, faults } = scene;
    const { hiddenProcesses, messages } = this.#form.filter;
    const shownProcesses = laneOrder(scene.report.processes).filter((process) =>
      !hiddenProcesses.has(process)
    );
    const isShown = Uint8Array.from(
      { length: index.messages },
      (_, m) => messages.has(index.senderOf(m), index.seqOf(m)) ? 1 : 0,
    );
    const { process } = index.columns;
    const holdBackLanes = findHoldBacks(
      index,
      (message) => isShown[message] === 1,
      (arrival) => scene.group?.droppedAt(arrival) ?? NONE,
    );
    return {
      scene: filterScene(
        scene,
        (event) => isShown[index.messageOf[event]!] === 1 && !hiddenProcesses.has(process[event]!),
      ),
      layout: layOutLanes(index.processes, shownProcesses, {
        faultRows: countFaultRows(faults) + (scene.group === null ? 0 : 1),
        hasBars: shownProcesses.length > 0 && holdBackLanes[shownProcesses.at(-1)!]!.rows > 0,
        hasTimestamps: scene.hasTimestamps,
        height: this.#options.getLanesHeight?.(),
      }),
      isShown,
      holdBackLanes,
    };
  }

  /**
   * Makes events visible, by choosing a new excerpt around the first of them or by relaxing the
   * filter.
   */
  ensureVisible({ scene, isShown }: FilteredRun, events: readonly number[]): void {
    const { index: { columns: { process }, messageOf } } = scene;
    const { hiddenProcesses, messages } = this.#form.filter;
    const isFilteredOut = (event: number) => isShown[messageOf[event]!] === 0;
    if (!events.some((event) => isFilteredOut(event) || hiddenProcesses.has(process[event]!))) {
      return;
    }
    if (!this.#note.hidden) this.#showExcerpt(scene, events[0]!);
    else {
      const neededProcesses = new Set(events.map((event) => process[event]!));
      this.#form.set({
        hiddenProcesses: new Set(
          [...hiddenProcesses].filter((hiddenProcess) => !neededProcesses.has(hiddenProcess)),
        ),
        messages: events.some(isFilteredOut) ? MessageFilter.ALL : messages,
      });
    }
    this.#onChange();
  }

  /** Shows all processes and messages if the current filter is an excerpt. */
  endExcerpt(): void {
    if (this.#note.hidden) return;
    this.#form.set(NO_FILTER);
    this.#note.hidden = true;
    this.#onChange();
  }

  #showExcerpt(scene: Scene, event: number): void {
    // An excerpt from the start of the run might miss all view changes.
    const showsWholeRun = this.#options.isLive === true ||
      (scene.opensAtViewChange && event === NONE);
    const excerpt = showsWholeRun ? null : chooseExcerpt(scene, event);
    this.#note.hidden = excerpt === null;
    if (excerpt === null) return this.#form.set(NO_FILTER);
    const { index } = scene;
    const { hiddenProcesses, messages } = excerpt;
    const messageIds = messages.map((m) => ({ sender: index.senderOf(m), seq: index.seqOf(m) }));
    const nameOf = (sender: number) => index.senderNames[sender] ?? String(sender);
    this.#form.set({ hiddenProcesses, messages: MessageFilter.of(messageIds, nameOf) });
    this.#noteText.textContent = describeExcerpt(scene, excerpt);
  }
}

function filterChoices(
  { names, report }: Scene,
  hasMessages: FilterChoices["hasMessages"],
): FilterChoices {
  return {
    labels: names,
    names: report.processes.map(({ name, logName = name }) => logName),
    hasMessages,
  };
}
