/** The colours of the diagram in the current theme. */

import { themeColor } from "../theme.ts";

/** Colours for canvases. */
export interface Palette {
  readonly bg: string;
  readonly fg: string;
  readonly muted: string;
  readonly line: string;
  readonly bad: string;
  readonly warn: string;
  readonly good: string;
  readonly accent: string;
  /** The colours of the causal past and future. */
  readonly past: string;
  readonly future: string;
  /** The colours of processes, indexed by process number modulo the number of colours. */
  readonly processes: readonly string[];
  readonly fontFamily: string;
}

/** Reads the colours of the current theme. */
export function readPalette(): Palette {
  return {
    bg: themeColor("--bg"),
    fg: themeColor("--fg"),
    muted: themeColor("--muted"),
    line: themeColor("--line"),
    bad: themeColor("--bad"),
    warn: themeColor("--warn"),
    good: themeColor("--good"),
    accent: themeColor("--accent"),
    past: themeColor("--past"),
    future: themeColor("--future"),
    processes: Array.from({ length: 8 }, (_, p) => themeColor(`--s${p}`)),
    fontFamily: getComputedStyle(document.body).fontFamily,
  };
}
