/**
 * The keyboard commands of the diagram. "step" moves the selection along its lane, "cross" moves it
 * to the same message in another lane, and "pick" selects the event in the middle of the window.
 */

export type KeyCommand =
  | { readonly action: "pan"; readonly fraction: number }
  | { readonly action: "zoom"; readonly factor: number }
  | { readonly action: "goto"; readonly end: "first" | "last" }
  | { readonly action: "step"; readonly direction: 1 | -1 }
  | { readonly action: "cross"; readonly direction: 1 | -1 }
  | { readonly action: "pick" | "clear" };

/** The keyboard help for screen readers. */
export const KEY_HELP =
  "Enter selects the event in the middle. Then the left and right arrows follow its lane, up and down " +
  "follow its message to other lanes, and Escape clears the selection. Without a selection, or with " +
  "Shift, the arrows move the window. Plus and minus zoom, Page Up and Page Down move by a page, and " +
  "Home and End go to the ends. Comma and full stop step through the run.";

/** A short hint about the pointer and keyboard controls. */
export const CONTROLS_HINT =
  "Drag or arrow keys: move. Wheel, pinch, + or -: zoom. Click or Enter: select an event; click again " +
  "for the one underneath. Then the arrow keys go from event to event, and Escape clears the selection.";

/** Returns the command for a key, or null if the key has none. */
export function keyToCommand(
  { key, shiftKey, ctrlKey, altKey, metaKey }: KeyboardEvent,
  hasSelection: boolean,
): KeyCommand | null {
  if (ctrlKey || altKey || metaKey) return null;
  const movesSelection = hasSelection && !shiftKey;
  switch (key) {
    case "ArrowLeft":
      return movesSelection
        ? { action: "step", direction: -1 }
        : { action: "pan", fraction: -0.15 };
    case "ArrowRight":
      return movesSelection ? { action: "step", direction: 1 } : { action: "pan", fraction: 0.15 };
    case "ArrowUp":
      return movesSelection ? { action: "cross", direction: -1 } : null;
    case "ArrowDown":
      return movesSelection ? { action: "cross", direction: 1 } : null;
    case "PageUp":
      return { action: "pan", fraction: -0.9 };
    case "PageDown":
      return { action: "pan", fraction: 0.9 };
    case "Home":
      return { action: "goto", end: "first" };
    case "End":
      return { action: "goto", end: "last" };
    case "+":
    case "=":
      return { action: "zoom", factor: 1 / 1.5 };
    case "-":
      return { action: "zoom", factor: 1.5 };
    case "Enter":
    case " ":
      return { action: "pick" };
    case "Escape":
      return hasSelection ? { action: "clear" } : null;
  }
  return null;
}
