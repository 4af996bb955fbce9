/** The positions of a matrix's cells, in pixels. */

export interface Cell {
  readonly process: number;
  readonly column: number;
}

/** The space above the cells for marking rounds that are out of order. */
export const MARKS_HEIGHT_PX = 12;
/** The space below the cells for the round numbers. */
const AXIS_HEIGHT_PX = 22;

/** The target height of all rows together, at which two matrices fit on a projector's screen. */
const TARGET_HEIGHT_PX = 170;
/** Rows stay high enough for text until the matrix has this height. */
const MAX_HEIGHT_PX = 480;
const MIN_ROW_HEIGHT_PX = 2;
const MAX_ROW_HEIGHT_PX = 24;
/** The minimum height of a row that contains text. */
export const TEXT_ROW_HEIGHT_PX = 14;

/** The columns of a short run are stretched up to this width. */
const MAX_STRETCHED_COLUMN_PX = 44;

/** Keeps a division that should give a whole number from being rounded down. */
const ROUNDING_TOLERANCE = 1e-6;

/** The inputs of the geometry. */
export interface MatrixDimensions {
  readonly processes: number;
  readonly columns: number;
  /** The width of the column of process names. */
  readonly gutter: number;
  /** The visible width. */
  readonly width: number;
  /** Columns are at least this wide; with 0, the whole matrix fits the visible width. */
  readonly minColumnWidth: number;
  /** The horizontal scroll position. */
  readonly scrollLeft: number;
}

export class MatrixGeometry {
  readonly dimensions: MatrixDimensions;
  readonly rowHeight: number;
  readonly columnWidth: number;

  constructor(dimensions: MatrixDimensions) {
    this.dimensions = dimensions;
    this.rowHeight = chooseRowHeight(dimensions.processes);
    this.columnWidth = chooseColumnWidth(dimensions);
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

  /** Whether all columns are visible. */
  get showsAll(): boolean {
    return this.columnWidth <= fittingColumnWidth(this.dimensions);
  }

  /** The visible columns, from `from` up to but excluding `to`. */
  get visibleColumns(): { readonly from: number; readonly to: number } {
    const { columns, scrollLeft, width, gutter } = this.dimensions;
    // Browsers round the scroll position, so ignore a sliver of up to a pixel at either edge.
    const sliver = this.columnWidth > 2 ? 1 : 0;
    const from = Math.max(0, Math.floor((scrollLeft + sliver) / this.columnWidth));
    const end = (scrollLeft + width - gutter - sliver) / this.columnWidth;
    const to = Math.min(columns, Math.ceil(end));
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

function chooseRowHeight(processes: number): number {
  const target = Math.min(MAX_ROW_HEIGHT_PX, Math.floor(TARGET_HEIGHT_PX / processes));
  const limit = Math.max(MIN_ROW_HEIGHT_PX, Math.floor(MAX_HEIGHT_PX / processes));
  return Math.min(limit, Math.max(TEXT_ROW_HEIGHT_PX, target));
}

/** Stretches the columns so that a whole number of them fills the visible width. */
function chooseColumnWidth(dimensions: MatrixDimensions): number {
  const { width, gutter, minColumnWidth } = dimensions;
  const fittingWidth = fittingColumnWidth(dimensions);
  if (minColumnWidth <= fittingWidth) return fittingWidth;
  const visibleCount = Math.floor((width - gutter) / minColumnWidth + ROUNDING_TOLERANCE);
  return visibleCount < 1 ? minColumnWidth : (width - gutter) / visibleCount;
}

function fittingColumnWidth({ width, gutter, columns }: MatrixDimensions): number {
  return Math.min(MAX_STRETCHED_COLUMN_PX, Math.max(1, width - gutter) / Math.max(1, columns));
}

/** Returns the smallest of 1, 2 and 5 times a power of ten that is at least `minStep`. */
export function tickStep(minStep: number): number {
  if (minStep <= 1) return 1;
  const power = 10 ** Math.floor(Math.log10(minStep));
  return power * ([1, 2, 5].find((factor) => factor * power >= minStep) ?? 10);
}
