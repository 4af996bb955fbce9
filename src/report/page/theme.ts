/**
 * The light or dark theme. It follows the system setting until the user presses the theme button.
 */

import { h } from "./elements.ts";

/** The themes, as named in the style sheet. */
type Theme = "light" | "dark";

const listeners: (() => void)[] = [];

function currentTheme(): Theme {
  const override = document.documentElement.dataset["theme"];
  if (override === "light" || override === "dark") return override;
  return darkModeQuery().matches ? "dark" : "light";
}

/** Adds a listener that is called after the colours have changed. */
export function onThemeChange(listener: () => void): void {
  listeners.push(listener);
}

/** Returns the value of a CSS colour variable, such as `--fg`, in the current theme. */
export function themeColor(variable: `--${string}`): string {
  return getComputedStyle(document.documentElement).getPropertyValue(variable).trim();
}

/** Returns a process's resolved colour, for canvases. */
export function processCanvasColor(process: number): string {
  return themeColor(`--s${process % 8}`);
}

/** Creates the button that switches the theme. */
export function createThemeButton(): HTMLElement {
  const button = h("button", { type: "button", class: "theme", onclick: toggleTheme });
  const updateLabel = () => {
    button.textContent = currentTheme() === "dark" ? "Light theme" : "Dark theme";
  };
  updateLabel();
  onThemeChange(updateLabel);
  darkModeQuery().addEventListener("change", notifyListeners);
  return button;
}

function toggleTheme(): void {
  document.documentElement.dataset["theme"] = currentTheme() === "dark" ? "light" : "dark";
  notifyListeners();
}

function notifyListeners(): void {
  for (const listener of listeners) listener();
}

function darkModeQuery(): MediaQueryList {
  return matchMedia("(prefers-color-scheme: dark)");
}
