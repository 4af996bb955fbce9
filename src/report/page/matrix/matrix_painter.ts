/** Paints the visible part of a matrix. */

import type { DeliveryMatrix } from "../../model/delivery_matrix.ts";
import { shortenInMiddle } from "../labels.ts";
import { processCanvasColor, themeColor } from "../theme.ts";
import {
  type Cell,
  MARKS_HEIGHT_PX,
  type MatrixGeometry,
  TEXT_ROW_HEIGHT_PX,
  tickStep,
} from "./matrix_geometry.ts";

/** Deliveries recovered by state transfer are translucent, so that the hatching shows through. */
const RECOVERED_ALPHA = 120;

/**
 * Returns the cells of a matrix as an image with a pixel for each cell, to be stretched to size.
 * Drawing it is as fast for a hundred thousand cells as for ten.
 */
function createSenderImage(matrix: DeliveryMatrix): HTMLCanvasElement {
  const { processes, columns } = matrix;
  const canvas = document.createElement("canvas");
  canvas.width = Math.max(1, columns);
  canvas.height = Math.max(1, processes);
  const colors = Array.from({ length: 8 }, (_, i) => toPixel(processCanvasColor(i)));
  const translucentColors = Array.from(
    { length: 8 },
    (_, i) => toPixel(processCanvasColor(i), RECOVERED_ALPHA),
  );
  const pixels = new Uint32Array(canvas.width * canvas.height);
  for (let process = 0; process < processes; process++) {
    for (let column = 0; column < columns; column++) {
      const sender = matrix.senderAt(process, column);
      if (sender < 0) continue;
      const palette = matrix.isRestored(process, column) ? translucentColors : colors;
      pixels[process * columns + column] = palette[sender % 8]!;
    }
  }
  const image = new ImageData(new Uint8ClampedArray(pixels.buffer), canvas.width, canvas.height);
  canvas.getContext("2d")!.putImageData(image, 0, 0);
  return canvas;
}

/** Converts `#rrggbb` to a pixel of an `ImageData`. */
function toPixel(color: string, alpha = 255): number {
  const [red, green, blue] = parseRgb(color);
  return new Uint32Array(new Uint8Array([red, green, blue, alpha]).buffer)[0]!;
}

/** Returns black or white, whichever is more readable on the colour. */
function contrastColor(color: string): string {
  const [red, green, blue] = parseRgb(color);
  return red * 0.299 + green * 0.587 + blue * 0.114 > 140 ? "#000000" : "#ffffff";
}

function parseRgb(color: string): [red: number, green: number, blue: number] {
  const rgb = parseInt(color.slice(1), 16);
  return [rgb >> 16 & 255, rgb >> 8 & 255, rgb & 255];
}

const FONT = "12px system-ui, sans-serif";
/** The minimum cell sizes for drawing grid lines. */
const MIN_GRID_WIDTH_PX = 6;
const MIN_GRID_HEIGHT_PX = 5;
/** The padding around the name of a message. */
const NAME_GAP_PX = 4;
/** The limits of a column's initial width, and the padding around a name at that width. */
const MIN_READABLE_COLUMN_PX = 36;
const MAX_READABLE_COLUMN_PX = 140;
const MAX_TEXT_COLUMN_PX = 240;
const READABLE_GAP_PX = 10;
const TICK_DISTANCE_PX = 64;

/** The highlighted cells. */
export interface Highlights {
  /** The cell under the pointer or with the focus. */
  readonly cursor: Cell | null;
  /**
   * The cells that contain the message under the cursor or, without a cursor, the selected message.
   */
  readonly sameMessageCells: readonly Cell[];
  /** The cell of the selected event, and the other cells of its violation. */
  readonly selected: Cell | null;
  readonly violation: readonly Cell[];
}

export class MatrixPainter {
  readonly #matrix: DeliveryMatrix;
  readonly #names: readonly string[];
  #image: HTMLCanvasElement | null = null;
  #longestName: string | null = null;

  constructor(matrix: DeliveryMatrix, names: readonly string[]) {
    this.#matrix = matrix;
    this.#names = names;
  }

  /** Discards the cached image, so that the next frame uses the current theme's colours. */
  invalidateColors(): void {
    this.#image = null;
  }

  /** Returns the width needed for the process names, up to a limit. */
  measureGutter(context: CanvasRenderingContext2D): number {
    context.font = FONT;
    const widest = Math.max(...this.#names.map((name) => context.measureText(name).width));
    return Math.ceil(Math.min(130, Math.max(44, widest + 12)));
  }

  /** Returns a column width at which the names of the messages are easy to read. */
  measureReadableColumn(context: CanvasRenderingContext2D): number {
    context.font = FONT;
    this.#longestName ??= this.#matrix.longestName();
    const width = Math.ceil(context.measureText(this.#longestName).width) + READABLE_GAP_PX;
    const maxWidth = this.#matrix.texts === undefined ? MAX_READABLE_COLUMN_PX : MAX_TEXT_COLUMN_PX;
    return Math.min(maxWidth, Math.max(MIN_READABLE_COLUMN_PX, width));
  }

  paint(context: CanvasRenderingContext2D, geometry: MatrixGeometry, highlights: Highlights): void {
    const { width, gutter } = geometry.dimensions;
    context.font = FONT;
    context.textBaseline = "middle";
    context.save();
    context.beginPath();
    context.rect(gutter - 1, 0, width, geometry.height);
    context.clip();
    this.#paintCells(context, geometry);
    this.#paintGrid(context, geometry);
    this.#paintMessageNames(context, geometry);
    this.#paintOutOfOrderMarks(context, geometry);
    this.#paintHighlights(context, geometry, highlights);
    this.#paintAxis(context, geometry);
    context.restore();
    this.#paintProcessNames(context, geometry);
  }

  #paintCells(context: CanvasRenderingContext2D, geometry: MatrixGeometry): void {
    const { from, to } = geometry.visibleColumns;
    const x = geometry.left(from);
    const width = (to - from) * geometry.columnWidth;
    if (width <= 0) return;
    // Cells without a delivery stay hatched, or blank if the delivery may still come.
    context.fillStyle = this.#matrix.isGrowing
      ? themeColor("--panel")
      : createHatchPattern(context);
    context.fillRect(x, geometry.top(0), width, geometry.rowsHeight);
    context.imageSmoothingEnabled = false;
    const canvas = this.#image ??= createSenderImage(this.#matrix);
    context.drawImage(
      canvas,
      from,
      0,
      to - from,
      canvas.height,
      x,
      geometry.top(0),
      width,
      geometry.rowsHeight,
    );
  }

  /**
   * Returns what fits in all cells: the message's name, or only its sender's name, so that colour
   * isn't the only cue. Returns null if neither fits.
   */
  #chooseCellText(
    context: CanvasRenderingContext2D,
    { rowHeight, columnWidth }: MatrixGeometry,
  ): ((messageName: string) => string) | null {
    if (rowHeight < TEXT_ROW_HEIGHT_PX) return null;
    if (this.#matrix.texts !== undefined) {
      if (columnWidth < MIN_READABLE_COLUMN_PX) return null;
      return (text) => fitText(context, text, columnWidth - NAME_GAP_PX);
    }
    const longestName = this.#longestName ??= this.#matrix.longestName();
    const candidates = [
      (name: string) => name,
      (name: string) => name.slice(0, name.lastIndexOf(":")),
    ];
    return candidates.find((textOf) =>
      context.measureText(textOf(longestName)).width <= columnWidth - NAME_GAP_PX
    ) ?? null;
  }

  #paintGrid(context: CanvasRenderingContext2D, geometry: MatrixGeometry): void {
    const { from, to } = geometry.visibleColumns;
    const { columnWidth, rowHeight, rowsHeight } = geometry;
    context.fillStyle = themeColor("--bg");
    if (columnWidth >= MIN_GRID_WIDTH_PX) {
      for (let column = from; column <= to; column++) {
        context.fillRect(geometry.left(column) - 0.5, geometry.top(0), 1, rowsHeight);
      }
    }
    if (rowHeight < MIN_GRID_HEIGHT_PX) return;
    for (let process = 0; process <= this.#matrix.processes; process++) {
      const width = (to - from) * columnWidth;
      context.fillRect(geometry.left(from), geometry.top(process) - 0.5, width, 1);
    }
  }

  /** Paints the names of messages if cells are large enough. */
  #paintMessageNames(context: CanvasRenderingContext2D, geometry: MatrixGeometry): void {
    const textOf = this.#chooseCellText(context, geometry);
    if (textOf === null) return;
    const { columnWidth, rowHeight } = geometry;
    const { from, to } = geometry.visibleColumns;
    const textColors = Array.from({ length: 8 }, (_, i) => contrastColor(processCanvasColor(i)));
    context.textAlign = "center";
    for (let process = 0; process < this.#matrix.processes; process++) {
      for (let column = from; column < to; column++) {
        const name = this.#matrix.nameAt(process, column);
        if (name === null) continue;
        context.fillStyle = textColors[this.#matrix.senderAt(process, column) % 8]!;
        const x = geometry.left(column) + columnWidth / 2;
        context.fillText(textOf(name), x, geometry.top(process) + rowHeight / 2 + 1);
      }
    }
  }

  /** Marks each out-of-order round with a triangle, or with a bar if columns are narrow. */
  #paintOutOfOrderMarks(context: CanvasRenderingContext2D, geometry: MatrixGeometry): void {
    const { from, to } = geometry.visibleColumns;
    const { columnWidth } = geometry;
    context.fillStyle = themeColor("--bad");
    for (let column = from; column < to; column++) {
      if (!this.#matrix.isOutOfOrder(column)) continue;
      const x = geometry.left(column);
      if (columnWidth < 7) {
        context.fillRect(x, 2, Math.max(1, columnWidth * 0.7), MARKS_HEIGHT_PX - 4);
        continue;
      }
      const halfWidth = Math.min(5, columnWidth / 2 - 1);
      const middle = x + columnWidth / 2;
      context.beginPath();
      context.moveTo(middle - halfWidth, 2);
      context.lineTo(middle + halfWidth, 2);
      context.lineTo(middle, MARKS_HEIGHT_PX - 2);
      context.fill();
    }
  }

  #paintHighlights(
    context: CanvasRenderingContext2D,
    geometry: MatrixGeometry,
    { cursor, sameMessageCells, selected, violation }: Highlights,
  ): void {
    const color = themeColor("--fg");
    const halo = themeColor("--bg");
    for (const cell of sameMessageCells) outlineCell(context, geometry, cell, color, halo, 1.5);
    const violationColor = themeColor("--bad");
    for (const cell of violation) outlineCell(context, geometry, cell, violationColor, halo, 2.5);
    if (cursor !== null) outlineCell(context, geometry, cursor, color, halo, 2.5);
    if (selected !== null) outlineCell(context, geometry, selected, color, halo, 3);
    if (selected === null) return;
    // Mark the selected round, because a single cell may be too small to find.
    const middle = geometry.left(selected.column) + geometry.columnWidth / 2;
    const top = geometry.top(0) + geometry.rowsHeight;
    context.fillStyle = color;
    context.beginPath();
    context.moveTo(middle, top + 1);
    context.lineTo(middle - 5, top + 8);
    context.lineTo(middle + 5, top + 8);
    context.fill();
  }

  #paintAxis(context: CanvasRenderingContext2D, geometry: MatrixGeometry): void {
    const { from, to } = geometry.visibleColumns;
    const { first } = this.#matrix;
    const { gutter, width } = geometry.dimensions;
    const step = tickStep(TICK_DISTANCE_PX / geometry.columnWidth);
    const y = geometry.top(0) + geometry.rowsHeight;
    context.fillStyle = themeColor("--muted");
    context.textAlign = "center";
    for (let column = from; column < to; column++) {
      const round = first + column + 1;
      if (round % step !== 0 && !(round === 1 && step > 1)) continue;
      const x = geometry.left(column) + geometry.columnWidth / 2;
      if (x < gutter || x > width) continue;
      context.fillRect(x - 0.5, y, 1, 4);
      const halfWidth = context.measureText(String(round)).width / 2;
      const middle = Math.min(width - halfWidth, Math.max(x, gutter + halfWidth - 1));
      context.fillText(String(round), middle, y + 14);
    }
  }

  #paintProcessNames(context: CanvasRenderingContext2D, geometry: MatrixGeometry): void {
    const rowStride = Math.ceil(TEXT_ROW_HEIGHT_PX / geometry.rowHeight);
    const { gutter } = geometry.dimensions;
    context.textAlign = "left";
    for (let process = 0; process < this.#matrix.processes; process += rowStride) {
      const y = geometry.top(process) + geometry.rowHeight / 2;
      context.fillStyle = themeColor(this.#matrix.hasLog(process) ? "--fg" : "--muted");
      const name = this.#names[process] ?? "";
      context.fillText(truncateLabel(context, name, gutter - 8), 0, Math.max(y, 6));
    }
    context.fillStyle = themeColor("--muted");
    context.fillText("round", 0, geometry.top(0) + geometry.rowsHeight + 14);
  }
}

function outlineCell(
  context: CanvasRenderingContext2D,
  geometry: MatrixGeometry,
  { process, column }: Cell,
  color: string,
  halo: string,
  lineWidth: number,
): void {
  const { columnWidth, rowHeight } = geometry;
  const boxWidth = Math.max(columnWidth, 3);
  const box = [geometry.left(column), geometry.top(process), boxWidth, rowHeight] as const;
  context.strokeStyle = halo;
  context.lineWidth = lineWidth + 2;
  context.strokeRect(...box);
  context.strokeStyle = color;
  context.lineWidth = lineWidth;
  context.strokeRect(...box);
}

/** Returns a hatch pattern for rounds without a delivery. */
function createHatchPattern(context: CanvasRenderingContext2D): CanvasPattern | string {
  const tile = document.createElement("canvas");
  tile.width = tile.height = 6;
  const tileContext = tile.getContext("2d")!;
  tileContext.strokeStyle = themeColor("--muted");
  tileContext.lineWidth = 1;
  tileContext.beginPath();
  for (const shift of [-6, 0, 6]) {
    tileContext.moveTo(shift - 1, 7);
    tileContext.lineTo(shift + 7, -1);
  }
  tileContext.stroke();
  return context.createPattern(tile, "repeat") ?? themeColor("--line");
}

/** Shortens an entry's text in the middle until it fits. */
function fitText(context: CanvasRenderingContext2D, text: string, maxWidth: number): string {
  let length = Math.floor(text.length * maxWidth / context.measureText(text).width);
  if (text === "" || length >= text.length) return text;
  while (length > 1 && context.measureText(shortenInMiddle(text, length)).width > maxWidth) {
    length--;
  }
  return shortenInMiddle(text, Math.max(1, length));
}

/** Truncates a label to fit, keeping any number at its end. */
function truncateLabel(context: CanvasRenderingContext2D, label: string, maxWidth: number): string {
  if (context.measureText(label).width <= maxWidth) return label;
  const suffix = `…${/ \(\d+\)$/.exec(label)?.[0] ?? ""}`;
  let length = label.length - suffix.length;
  while (length > 1 && context.measureText(label.slice(0, length) + suffix).width > maxWidth) {
    length--;
  }
  return label.slice(0, length) + suffix;
}
