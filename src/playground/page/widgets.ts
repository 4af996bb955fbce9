/** The small parts that the page's panels share. */

import { processColor } from "../../report/model/formats.ts";
import { h } from "../../report/page/elements.ts";
import type { Point } from "../model/label_placement.ts";
import type { Chip } from "../model/run_state.ts";
import { EMPTY_PLAN, formatScenario } from "../model/scenario.ts";
import type { Frame, Player } from "./player.ts";

/** Creates a labelled drop-down list. */
export function dropdown(
  label: string,
  options: readonly (readonly [value: string, text: string])[],
  selected: string,
  onChange: (value: string) => void,
): HTMLElement {
  const select: HTMLSelectElement = h(
    "select",
    { "aria-label": label, onchange: () => onChange(select.value) },
    ...options.map(([value, text]) => h("option", { value, selected: value === selected }, text)),
  );
  return h("label", {}, h("span", {}, label), select);
}

/** Returns the inline style that gives an element a process's colour. */
export function colorStyle(process: number | null): string {
  return `--color: ${process === null ? "var(--muted)" : processColor(process)}`;
}

export function chipElement({ text, process, isFlagged = false }: Chip): HTMLElement {
  return h(
    "span",
    { class: isFlagged ? "chip flagged" : "chip", style: colorStyle(process) },
    text,
  );
}

/** The angle between an arrow and each side of its head, in radians. */
const ARROWHEAD_ANGLE = 0.35;

/** In radians, clockwise from the right. */
export function directionOf(from: Point, to: Point): number {
  return Math.atan2(to.y - from.y, to.x - from.x);
}

/** Returns the SVG path of an arrow, whose head is to be filled. */
export function arrowPath(start: Point, tip: Point, headPx = 7): string {
  const direction = directionOf(start, tip);
  const sidePx = Math.min(headPx, Math.hypot(tip.x - start.x, tip.y - start.y));
  return `M${start.x} ${start.y}L${tip.x} ${tip.y}${arrowheadPath(tip, direction, sidePx)}`;
}

export function arrowheadPath(tip: Point, direction: number, sidePx: number): string {
  const cornerAt = (angle: number) =>
    `${tip.x - sidePx * Math.cos(angle)} ${tip.y - sidePx * Math.sin(angle)}`;
  const corners = [direction - ARROWHEAD_ANGLE, direction + ARROWHEAD_ANGLE].map(cornerAt);
  return `M${tip.x} ${tip.y}L${corners.join(" ")}z`;
}

export function prefersReducedMotion(): boolean {
  return matchMedia("(prefers-reduced-motion: reduce)").matches;
}

export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

const renderedLists = new WeakMap<Element, string>();
const renderedItems = new WeakMap<Element, string>();

/**
 * Gives a container one child for each item. Only the children whose items have changed are
 * rendered again, which makes this cheap enough for every frame.
 */
export function syncChildren<T>(
  container: Element,
  items: readonly T[],
  render: (item: T) => Element,
): void {
  const listKey = JSON.stringify(items);
  if (renderedLists.get(container) === listKey) return;
  renderedLists.set(container, listKey);
  const children = [...container.children];
  for (const [i, item] of items.entries()) {
    const key = JSON.stringify(item);
    const child = children[i];
    if (child !== undefined && renderedItems.get(child) === key) continue;
    const element = render(item);
    renderedItems.set(element, key);
    if (child === undefined) container.append(element);
    else child.replaceWith(element);
  }
  for (const child of children.slice(items.length)) child.remove();
}

/** Calls a listener with the first frame of each scenario. */
export function onScenario(player: Player, listener: (frame: Frame) => void): void {
  let previous: Frame | null = null;
  player.onFrame((frame) => {
    if (frame.scenario !== previous?.scenario) listener(frame);
    previous = frame;
  });
}

/** Like `onScenario`, but ignores the visitor's actions unless they rename a process. */
export function onSettings(player: Player, listener: (frame: Frame) => void): void {
  let previous: { readonly settings: string; readonly scenario: string } | null = null;
  onScenario(player, (frame) => {
    const names = frame.snapshots[0]!.processes.map(({ name }) => name);
    const settings = `${formatScenario({ ...frame.scenario, ...EMPTY_PLAN })} ${names}`;
    const scenario = formatScenario(frame.scenario);
    // An equal scenario means that a change was refused, and its control must be reset.
    if (settings !== previous?.settings || scenario === previous.scenario) listener(frame);
    previous = { settings, scenario };
  });
}

/** Replaces the children, and moves the keyboard focus to the control in the same position. */
export function replaceControls(container: Element, ...children: readonly (Node | null)[]): void {
  const listControls = () => [...container.querySelectorAll<HTMLElement>("button, select, a")];
  const focusIndex = listControls().findIndex((control) => control === document.activeElement);
  container.replaceChildren(...children.filter((child) => child !== null));
  listControls()[focusIndex]?.focus({ preventScroll: true });
}
