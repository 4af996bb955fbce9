/** An interactive matrix that can be scrolled, pointed at, and explored with the arrow keys. */

import type { DeliveryMatrix } from "../../model/delivery_matrix.ts";
import { resetCanvas } from "../canvas.ts";
import { h, runKeyAction } from "../elements.ts";
import type { Cell } from "./matrix_geometry.ts";
import { MatrixGeometry } from "./matrix_geometry.ts";
import { MatrixPainter } from "./matrix_painter.ts";

/** Receives user input from a `MatrixView`. */
export interface MatrixListener {
  /** The pointer or the focus moved to a cell, or left the matrix. */
  hover(cell: Cell | null): void;
  /** The user clicked a cell or pressed Enter on it. */
  activate(cell: Cell): void;
  scroll(left: number): void;
  /** Other columns may have become visible. */
  paint(): void;
}

export class MatrixView {
  /** The scrolling box. */
  readonly element: HTMLElement;
  readonly #names: readonly string[];
  readonly #listener: MatrixListener;
  readonly #canvas: HTMLCanvasElement;
  readonly #context: CanvasRenderingContext2D;
  readonly #track: HTMLElement;
  readonly #gutter: number;
  #matrix: DeliveryMatrix;
  #painter: MatrixPainter;
  #minColumnWidth = 0;
  /** The column to scroll to once the box has a width. */
  #pendingColumn: number | null = null;
  /** The position that `scrollTo` set. It isn't reported, so that aligned matrices don't fight. */
  #alignedLeft: number | null = null;
  /** Whether the view stays at the newest rounds of a run in progress. */
  #isFollowing: boolean;
  #cursor: Cell | null = null;
  #selected: Cell | null = null;
  #violationCells: readonly Cell[] = [];
  #isDrawScheduled = false;

  constructor(
    matrix: DeliveryMatrix,
    names: readonly string[],
    label: string,
    listener: MatrixListener,
  ) {
    this.#matrix = matrix;
    this.#names = names;
    this.#isFollowing = matrix.isGrowing;
    this.#painter = new MatrixPainter(matrix, names);
    this.#listener = listener;
    this.#canvas = h("canvas", {
      tabindex: 0,
      role: "application",
      "aria-roledescription": "delivery matrix",
      "aria-label": label,
      onpointermove: (event) => this.#setCursor(this.#cellAt(event as PointerEvent)),
      onpointerleave: () => this.#setCursor(null),
      onclick: (event) => this.#activate(this.#cellAt(event as PointerEvent)),
      onkeydown: (event) => this.#handleKey(event as KeyboardEvent),
      onfocus: () => this.#setCursor(this.#cursor ?? this.#selected ?? this.#firstVisibleCell()),
      onblur: () => this.#setCursor(null),
    });
    this.#context = this.#canvas.getContext("2d")!;
    this.#gutter = this.#painter.measureGutter(this.#context);
    this.#track = h("div", { class: "matrix-track" }, this.#canvas);
    this.element = h(
      "div",
      { class: "matrix-box", onscroll: () => this.#onScroll() },
      this.#track,
    );
    new ResizeObserver(() => {
      const column = this.#isFollowing ? this.#matrix.columns - 1 : this.#pendingColumn;
      if (column !== null) this.scrollToColumn(column);
      this.#scheduleDraw();
    }).observe(this.element);
  }

  /** The current positions of the cells. */
  get geometry(): MatrixGeometry {
    return new MatrixGeometry({
      processes: this.#matrix.processes,
      columns: this.#matrix.columns,
      gutter: this.#gutter,
      width: this.element.clientWidth,
      minColumnWidth: this.#minColumnWidth,
      scrollLeft: this.element.scrollLeft,
    });
  }

  /** A column width at which the names of the messages are easy to read. */
  get readableColumnWidth(): number {
    return this.#painter.measureReadableColumn(this.#context);
  }

  /**
   * Shows a later state of a run in progress. A view of the newest rounds follows them, and any
   * other view stays where it is.
   */
  grow(matrix: DeliveryMatrix, label: string): void {
    this.#matrix = matrix;
    this.#painter = new MatrixPainter(matrix, this.#names);
    this.#canvas.setAttribute("aria-label", label);
    this.#minColumnWidth = this.readableColumnWidth;
    this.#updateTrack();
    if (this.#isFollowing) this.scrollToColumn(matrix.columns - 1);
    this.#scheduleDraw();
  }

  /**
   * Sets the minimum width of the columns; 0 shows the whole matrix. The middle stays fixed, unless
   * the first round is visible.
   */
  zoomTo(minColumnWidth: number): void {
    const { dimensions: { scrollLeft, width, gutter }, columnWidth } = this.geometry;
    const halfWidth = (width - gutter) / 2;
    const middle = (scrollLeft + halfWidth) / columnWidth;
    this.#minColumnWidth = minColumnWidth;
    this.#updateTrack();
    if (scrollLeft > 0) this.element.scrollLeft = middle * this.geometry.columnWidth - halfWidth;
    this.#scheduleDraw();
  }

  /** Scrolls horizontally, to stay aligned with another matrix. */
  scrollTo(left: number): void {
    const previousLeft = this.element.scrollLeft;
    this.element.scrollLeft = left;
    if (this.element.scrollLeft !== previousLeft) this.#alignedLeft = this.element.scrollLeft;
  }

  /** Scrolls by the visible width, to earlier (-1) or later (1) rounds. */
  turnPage(direction: -1 | 1): void {
    const { columnWidth, dimensions: { width, gutter, scrollLeft } } = this.geometry;
    const pageColumns = Math.max(1, Math.round((width - gutter) / columnWidth));
    const column = Math.round(scrollLeft / columnWidth) + direction * pageColumns;
    this.element.scrollLeft = column * columnWidth;
  }

  /** Outlines a cell and the other cells of its violation, and scrolls to the cell. */
  select(cell: Cell | null, violation: readonly Cell[]): void {
    this.#selected = cell;
    this.#violationCells = violation;
    if (cell !== null) this.scrollToColumn(cell.column);
    this.#scheduleDraw();
  }

  /** Redraws in the colours of the current theme. */
  recolor(): void {
    this.#painter.invalidateColors();
    this.#scheduleDraw();
  }

  /** Scrolls until a column is visible. */
  scrollToColumn(column: number): void {
    this.#isFollowing = this.#matrix.isGrowing && column === this.#matrix.columns - 1;
    this.#pendingColumn = this.element.clientWidth === 0 ? column : null;
    if (this.#pendingColumn !== null) return;
    this.#updateTrack();
    this.element.scrollLeft = this.geometry.scrollLeftFor(column);
  }

  #updateTrack(): void {
    this.#track.style.width = `${Math.floor(this.geometry.fullWidth)}px`;
  }

  #onScroll(): void {
    const { scrollLeft } = this.element;
    if (scrollLeft !== this.#alignedLeft) this.#listener.scroll(scrollLeft);
    this.#alignedLeft = null;
    this.#isFollowing = this.#matrix.isGrowing &&
      this.geometry.visibleColumns.to >= this.#matrix.columns;
    this.#scheduleDraw();
  }

  #firstVisibleCell(): Cell {
    return { process: 0, column: this.geometry.visibleColumns.from };
  }

  #cellAt(event: PointerEvent): Cell | null {
    return this.geometry.cellAt(event.offsetX, event.offsetY);
  }

  #setCursor(cell: Cell | null): void {
    const isSame = cell?.process === this.#cursor?.process && cell?.column === this.#cursor?.column;
    this.#cursor = cell;
    if (isSame) return;
    this.#listener.hover(cell);
    this.#scheduleDraw();
  }

  #activate(cell: Cell | null): void {
    if (cell !== null) this.#listener.activate(cell);
  }

  #handleKey(event: KeyboardEvent): void {
    const cell = this.#cursor ?? this.#firstVisibleCell();
    const { process, column } = cell;
    runKeyAction(event, {
      ArrowLeft: () => this.#moveCursor(process, column - 1),
      ArrowRight: () => this.#moveCursor(process, column + 1),
      ArrowUp: () => this.#moveCursor(process - 1, column),
      ArrowDown: () => this.#moveCursor(process + 1, column),
      Home: () => this.#moveCursor(process, 0),
      End: () => this.#moveCursor(process, Infinity),
      Enter: () => this.#activate(cell),
      " ": () => this.#activate(cell),
    });
  }

  /** Moves the cursor to the nearest cell of the matrix, and scrolls there. */
  #moveCursor(process: number, column: number): void {
    const cell = {
      process: Math.min(this.#matrix.processes - 1, Math.max(0, process)),
      column: Math.min(this.#matrix.columns - 1, Math.max(0, column)),
    };
    this.#setCursor(cell);
    this.scrollToColumn(cell.column);
  }

  /** Schedules a redraw for the next frame. Further calls before that frame have no effect. */
  #scheduleDraw(): void {
    if (this.#isDrawScheduled) return;
    this.#isDrawScheduled = true;
    requestAnimationFrame(() => {
      this.#isDrawScheduled = false;
      this.#drawNow();
    });
  }

  #drawNow(): void {
    const geometry = this.geometry;
    const { height, dimensions: { width } } = geometry;
    if (width === 0) return;
    resetCanvas(this.#canvas, width, height);
    this.#updateTrack();
    this.#painter.paint(this.#context, geometry, {
      cursor: this.#cursor,
      sameMessageCells: this.#findSameMessageCells(),
      selected: this.#selected,
      violation: this.#violationCells,
    });
    this.#listener.paint();
  }

  /**
   * Returns all cells that contain the message under the cursor or, without a cursor, the selected
   * message.
   */
  #findSameMessageCells(): Cell[] {
    const cell = this.#cursor ?? this.#selected;
    const message = cell === null ? null : this.#matrix.at(cell.process, cell.column);
    if (message === null) return [];
    const cells: Cell[] = [];
    for (let process = 0; process < this.#matrix.processes; process++) {
      const column = this.#matrix.find(process, message);
      if (column >= 0) cells.push({ process, column });
    }
    return cells;
  }
}
