/** The positions of a matrix's cells, in pixels. */

export interface Cell {
  readonly process: number;
  readonly column: number;
}

/** The space above the cells for marking rounds that are out of order. */
export const MARKS_HEIGHT_PX = 12;
/** The space below the cells for the round numbers. */
const AXIS_HEIGHT_PX = 22;

/** The target height of all rows together, and limits for one row. */
const TARGET_HEIGHT_PX = 480;
const MIN_ROW_HEIGHT_PX = 2;
export const MAX_ROW_HEIGHT_PX = 22;

/**
 * The maximum width of a column, before and after zooming. A message's name fits in both widths.
 */
const MAX_UNZOOMED_COLUMN_PX = 44;
const MAX_ZOOMED_COLUMN_PX = 64;

/** The inputs of the geometry. */
export interface MatrixDimensions {
  readonly processes: number;
  readonly columns: number;
  /** The width of the column of process names. */
  readonly gutter: number;
  /** The visible width. */
  readonly width: number;
  /** The zoom factor, relative to the column width at which the whole matrix fits; at least 1. */
  readonly zoom: number;
  /** The horizontal scroll position. */
  readonly scrollLeft: number;
}

export class MatrixGeometry {
  readonly dimensions: MatrixDimensions;
  readonly rowHeight: number;
  readonly columnWidth: number;

  constructor(dimensions: MatrixDimensions) {
    this.dimensions = dimensions;
    this.rowHeight = Math.min(
      MAX_ROW_HEIGHT_PX,
      Math.max(MIN_ROW_HEIGHT_PX, Math.floor(TARGET_HEIGHT_PX / dimensions.processes)),
    );
    const unzoomedWidth = unzoomedColumnWidth(dimensions);
    this.columnWidth = Math.max(
      unzoomedWidth,
      Math.min(MAX_ZOOMED_COLUMN_PX, unzoomedWidth * dimensions.zoom),
    );
  }

  get height(): number {
    return MARKS_HEIGHT_PX + this.rowsHeight + AXIS_HEIGHT_PX;
  }

  get rowsHeight(): number {
    return this.rowHeight * this.dimensions.processes;
  }

  /** The total width, including the parts scrolled out of view. */
  get fullWidth(): number {
    return this.dimensions.gutter + this.columnWidth * this.dimensions.columns;
  }

  /** Whether columns have reached their maximum width. */
  get isWidest(): boolean {
    return this.columnWidth >= MAX_ZOOMED_COLUMN_PX;
  }

  /** The visible columns, from `from` up to but excluding `to`. */
  get visibleColumns(): { readonly from: number; readonly to: number } {
    const { columns, scrollLeft, width, gutter } = this.dimensions;
    const from = Math.max(0, Math.floor(scrollLeft / this.columnWidth));
    const to = Math.min(columns, Math.ceil((scrollLeft + width - gutter) / this.columnWidth));
    return { from, to };
  }

  left(column: number): number {
    return this.dimensions.gutter + column * this.columnWidth - this.dimensions.scrollLeft;
  }

  top(process: number): number {
    return MARKS_HEIGHT_PX + process * this.rowHeight;
  }

  /** Returns the cell at a point, or null. */
  cellAt(x: number, y: number): Cell | null {
    const { gutter, scrollLeft, columns, processes } = this.dimensions;
    const column = Math.floor((x - gutter + scrollLeft) / this.columnWidth);
    const process = Math.floor((y - MARKS_HEIGHT_PX) / this.rowHeight);
    const isInside = x >= gutter && column >= 0 && column < columns && process >= 0 &&
      process < processes;
    return isInside ? { process, column } : null;
  }

  /**
   * Returns a scroll position that shows a column: the current one if the column is visible,
   * otherwise one that centres it.
   */
  scrollLeftFor(column: number): number {
    const { width, gutter, scrollLeft } = this.dimensions;
    const available = width - gutter;
    const x = column * this.columnWidth;
    if (x >= scrollLeft && x + this.columnWidth <= scrollLeft + available) return scrollLeft;
    return Math.max(0, x - (available - this.columnWidth) / 2);
  }
}

/** The height of the dash in a cell, in pixels. */
const DASH_HEIGHT_PX = 1.57;

/**
 * Returns how many dashes would fill a cell from top to bottom; 1 if there is no room for dashes.
 */
export function countDashSlots(rowHeight: number): number {
  const slots = Math.floor(rowHeight / DASH_HEIGHT_PX);
  return slots < 4 ? 1 : slots;
}

/**
 * Returns the slot of a sender's dash, counted from the top. The first and last slots stay free.
 * Returns null if there are no dashes.
 */
export function dashSlot(sender: number, senders: number, slots: number): number | null {
  const available = slots - 2;
  if (available < 2) return null;
  return 1 +
    (senders <= available ? Math.floor((sender + 0.5) * available / senders) : sender % available);
}

function unzoomedColumnWidth({ width, gutter, columns }: MatrixDimensions): number {
  return Math.min(MAX_UNZOOMED_COLUMN_PX, Math.max(1, width - gutter) / Math.max(1, columns));
}

/** Returns the smallest of 1, 2 and 5 times a power of ten that is at least `minStep`. */
export function tickStep(minStep: number): number {
  if (minStep <= 1) return 1;
  const power = 10 ** Math.floor(Math.log10(minStep));
  return power * ([1, 2, 5].find((factor) => factor * power >= minStep) ?? 10);
}
