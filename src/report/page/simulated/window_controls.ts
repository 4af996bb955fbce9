/** Buttons, keys and pointer gestures that move and zoom a timeline's window. */

import { h } from "../elements.ts";

export interface WindowActions {
  readonly earlier: () => void;
  readonly later: () => void;
  readonly zoomIn: () => void;
  readonly zoomOut: () => void;
  readonly all: () => void;
}

/** Creates the bar with the buttons and a label for the current window. */
export function windowBar(actions: WindowActions, label: HTMLElement): HTMLElement {
  return h(
    "div",
    { class: "window", role: "group", "aria-label": "Time window" },
    ...buttons(actions),
    label,
    h("span", { class: "hint muted" }, "(drag to move, or use the arrow keys, + and −)"),
  );
}

function buttons(actions: WindowActions): HTMLElement[] {
  const button = (text: string, name: string, onclick: () => void) =>
    h("button", { type: "button", "aria-label": name, title: name, onclick }, text);
  return [
    button("←", "Earlier", actions.earlier),
    button("→", "Later", actions.later),
    button("+", "Zoom in", actions.zoomIn),
    button("−", "Zoom out", actions.zoomOut),
    button("All", "Show the whole run", actions.all),
  ];
}

/** Makes the plot focusable, and handles its keys. */
export function listenToKeys(plot: HTMLElement, actions: WindowActions): void {
  const keys: Readonly<Record<string, () => void>> = {
    ArrowLeft: actions.earlier,
    ArrowRight: actions.later,
    "+": actions.zoomIn,
    "=": actions.zoomIn,
    "-": actions.zoomOut,
    "0": actions.all,
  };
  plot.tabIndex = 0;
  plot.addEventListener("keydown", (event) => {
    const move = event.ctrlKey || event.metaKey || event.altKey ? undefined : keys[event.key];
    if (move === undefined) return;
    event.preventDefault();
    move();
  });
}

/** Pointer gestures; positions are in pixels from the plot's left edge. */
export interface PointerActions {
  readonly drag: (px: number) => void;
  readonly wheel: (px: number, factor: number) => void;
}

/** Dragging moves the window. The wheel zooms only with Ctrl, so that it can scroll the page. */
export function listenToPointer(plot: HTMLElement, { drag, wheel }: PointerActions): void {
  let last: number | null = null;
  // Use the capture phase, because Plot's own listeners stop the event.
  plot.addEventListener("pointerdown", (event) => {
    if (event.button === 0 && event.pointerType === "mouse") last = event.clientX;
  }, { capture: true });
  plot.addEventListener("pointermove", (event) => {
    if (last === null || Math.abs(event.clientX - last) < 4) return;
    plot.setPointerCapture(event.pointerId);
    const from = last;
    last = event.clientX;
    drag(event.clientX - from);
  });
  for (const end of ["pointerup", "pointercancel"] as const) {
    plot.addEventListener(end, () => last = null);
  }
  plot.addEventListener("wheel", (event) => {
    if (!event.ctrlKey) return;
    event.preventDefault();
    wheel(event.clientX - plot.getBoundingClientRect().left, Math.exp(event.deltaY / 300));
  }, { passive: false });
}
