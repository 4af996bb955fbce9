import assert from "node:assert/strict";
import {
  type MatrixDimensions,
  MatrixGeometry,
  tickStep,
} from "../../../../src/report/page/matrix/matrix_geometry.ts";

function geometry(shape: Partial<MatrixDimensions> = {}): MatrixGeometry {
  return new MatrixGeometry({
    processes: 6,
    columns: 300,
    gutter: 50,
    width: 1250,
    minColumnWidth: 0,
    scrollLeft: 0,
    ...shape,
  });
}

Deno.test("a whole run fits the box, and zooming shows only some columns", () => {
  const whole = geometry();
  assert.equal(whole.columnWidth, 4);
  assert.equal(whole.fullWidth, 1250);
  assert.deepEqual(whole.visibleColumns, { from: 0, to: 300 });
  const zoomed = geometry({ minColumnWidth: 16, scrollLeft: 1608 });
  assert.equal(zoomed.fullWidth, 50 + 300 * 16);
  assert.deepEqual(zoomed.visibleColumns, { from: 100, to: 176 });
  assert.equal(zoomed.left(100), 42, "half of it lies under the names");
});

Deno.test("a point maps to the cell that contains it", () => {
  const zoomed = geometry({ minColumnWidth: 16, scrollLeft: 1608 });
  for (const cell of [{ process: 0, column: 101 }, { process: 5, column: 150 }]) {
    const x = zoomed.left(cell.column);
    const y = zoomed.top(cell.process);
    assert.deepEqual(zoomed.cellAt(x, y), cell);
    assert.deepEqual(zoomed.cellAt(x + 15.9, y + zoomed.rowHeight - 0.1), cell);
  }
  assert.equal(zoomed.cellAt(49, 30), null, "a name");
  assert.equal(zoomed.cellAt(300, 5), null, "a mark");
  assert.equal(zoomed.cellAt(300, zoomed.height - 1), null, "the axis");
  assert.equal(geometry({ columns: 3 }).cellAt(1000, 30), null, "beyond the last round");
});

Deno.test("short runs have wide columns, and thousands of rounds still fit", () => {
  assert.equal(geometry({ columns: 3 }).columnWidth, 44);
  assert.equal(geometry({ columns: 5000 }).columnWidth, 0.24);
  assert.ok(geometry({ processes: 200 }).rowsHeight <= 500);
});

Deno.test("a column is scrolled to the middle unless it is visible", () => {
  const zoomed = geometry({ minColumnWidth: 16, scrollLeft: 1600 });
  assert.equal(zoomed.scrollLeftFor(100), 1600);
  assert.equal(zoomed.scrollLeftFor(0), 0);
  assert.equal(zoomed.scrollLeftFor(250), 250 * 16 - (1200 - 16) / 2);
});

Deno.test("numbers on the axis are 1, 2 or 5 times a power of ten apart", () => {
  const steps = [0.5, 1, 1.1, 3, 6, 11, 99, 201].map(tickStep);
  assert.deepEqual(steps, [1, 1, 2, 5, 10, 20, 100, 500]);
});

Deno.test("columns are stretched so that none is cut off at the edge", () => {
  const readable = geometry({ minColumnWidth: 38 });
  assert.equal(readable.columnWidth, 1200 / 31);
  assert.deepEqual(readable.visibleColumns, { from: 0, to: 31 });
  assert.equal(readable.showsAll, false);
});
