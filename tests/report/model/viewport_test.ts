import assert from "node:assert/strict";
import {
  clampViewport,
  panViewport,
  revealPosition,
  zoomViewport,
} from "../../../src/report/model/viewport.ts";

const WHOLE = { start: 0, end: 100 };

Deno.test("a window stays within the whole, and keeps its width there", () => {
  assert.deepEqual(clampViewport(WHOLE, { start: -10, end: 20 }, 1), { start: 0, end: 30 });
  assert.deepEqual(clampViewport(WHOLE, { start: 90, end: 110 }, 1), { start: 80, end: 100 });
  assert.deepEqual(clampViewport(WHOLE, { start: -50, end: 200 }, 1), WHOLE);
});

Deno.test("a window is never too narrow", () => {
  assert.deepEqual(clampViewport(WHOLE, { start: 50, end: 50 }, 4), { start: 48, end: 52 });
  assert.deepEqual(clampViewport({ start: 0, end: 2 }, { start: 0, end: 1 }, 4), {
    start: 0,
    end: 2,
  });
});

Deno.test("zooming keeps the fixed point in place", () => {
  assert.deepEqual(zoomViewport({ start: 20, end: 40 }, 0.5, 25), { start: 22.5, end: 32.5 });
  assert.deepEqual(panViewport({ start: 20, end: 40 }, -0.5), { start: 10, end: 30 });
});

Deno.test("a position is centred unless it is already well in view", () => {
  const window = { start: 20, end: 40 };
  assert.equal(revealPosition(window, 23), window);
  assert.deepEqual(revealPosition(window, 41), { start: 31, end: 51 });
  assert.deepEqual(revealPosition(window, 21), { start: 11, end: 31 });
});
