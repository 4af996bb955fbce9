/**
 * Formats text tables with aligned columns.
 *
 * ```ts
 * import { formatTable } from "./table.ts";
 *
 * const table = formatTable(["order", "rounds"], [["none", "300"], ["lamport", "7"]], {
 *   alignRight: [1],
 * });
 * console.assert(table === "order    rounds\nnone        300\nlamport       7");
 * ```
 */

import { displayWidth } from "./display_width.ts";

export interface TableOptions {
  /** Columns, counted from 0, whose cells are right-aligned, such as numbers. */
  readonly alignRight?: readonly number[];
  /** Styles each cell of the header after alignment, for example as bold. */
  readonly styleHeader?: (text: string) => string;
  /**
   * Columns that don't fit continue in another table below, with the first column repeated.
   *
   * @default {Infinity}
   */
  readonly maxWidth?: number;
}

const COLUMN_GAP = "  ";

/**
 * Formats a table: one line for the header and one for each row, with two spaces between columns
 * and none at the end of a line. Cells may contain ANSI styles and wide characters. Rows may be
 * shorter than the header.
 *
 * @throws {RangeError} If a row is longer than the header, or a cell has a line break in it.
 */
export function formatTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
  options: TableOptions = {},
): string {
  const widths = header.map(displayWidth);
  for (const row of rows) {
    if (row.length > header.length) throw new RangeError("A row has more cells than the header");
    for (const [column, cell] of row.entries()) {
      if (/[\r\n]/.test(cell)) throw new RangeError("A cell has a line break in it");
      widths[column] = Math.max(widths[column] ?? 0, displayWidth(cell));
    }
  }
  const rightAligned = new Set(options.alignRight);
  const formatRow = (
    row: readonly string[],
    columns: readonly number[],
    style = (text: string) => text,
  ) =>
    columns.map((column) => {
      const cell = row[column] ?? "";
      const padding = " ".repeat(widths[column]! - displayWidth(cell));
      const styledCell = cell === "" ? "" : style(cell);
      return rightAligned.has(column) ? padding + styledCell : styledCell + padding;
    }).join(COLUMN_GAP).trimEnd();
  return splitColumns(widths, options.maxWidth ?? Infinity).map((columns) =>
    [formatRow(header, columns, options.styleHeader), ...rows.map((row) => formatRow(row, columns))]
      .join("\n")
  ).join("\n\n");
}

/** Splits the columns into groups that each fit in `maxWidth`. Each group starts with column 0. */
function splitColumns(widths: readonly number[], maxWidth: number): number[][] {
  const groups = [[0]];
  let usedWidth = widths[0]!;
  for (let column = 1; column < widths.length; column++) {
    const neededWidth = COLUMN_GAP.length + widths[column]!;
    if (usedWidth + neededWidth > maxWidth && groups.at(-1)!.length > 1) {
      groups.push([0]);
      usedWidth = widths[0]!;
    }
    groups.at(-1)!.push(column);
    usedWidth += neededWidth;
  }
  return groups;
}
