/** The small parts that the page's panels share. */

import type { Millis } from "../../base/process.ts";
import { processColor } from "../../report/model/formats.ts";
import { h } from "../../report/page/elements.ts";
import type { Point } from "../model/label_placement.ts";
import type { Chip } from "../model/run_state.ts";
import type { Frame, Player } from "./player.ts";

export function button(label: string, onclick: () => void): HTMLButtonElement {
  return h("button", { type: "button", onclick }, label);
}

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

/** Returns the SVG path of an arrow, whose head is to be filled. */
export function arrowPath(start: Point, tip: Point, headPx = 7): string {
  const direction = Math.atan2(tip.y - start.y, tip.x - start.x);
  const sidePx = Math.min(headPx, Math.hypot(tip.x - start.x, tip.y - start.y));
  const corners = [direction - ARROWHEAD_ANGLE, direction + ARROWHEAD_ANGLE].map((angle) =>
    `L${tip.x - sidePx * Math.cos(angle)} ${tip.y - sidePx * Math.sin(angle)}`
  );
  return `M${start.x} ${start.y}L${tip.x} ${tip.y}m0 0${corners.join("")}z`;
}

export function formatSeconds(ms: Millis): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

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

/** Replaces the children, and moves the keyboard focus to the control in the same position. */
export function replaceControls(container: Element, ...children: readonly (Node | null)[]): void {
  const listControls = () => [...container.querySelectorAll<HTMLElement>("button, select, a")];
  const focusIndex = listControls().findIndex((control) => control === document.activeElement);
  container.replaceChildren(...children.filter((child) => child !== null));
  listControls()[focusIndex]?.focus({ preventScroll: true });
}
