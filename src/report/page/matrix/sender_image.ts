/**
 * Renders the cells of a matrix as an image that is then stretched to size, which is as fast for a
 * hundred thousand cells as for ten.
 *
 * Cells too narrow for a name have a dash whose height identifies the sender. Rows can then be
 * compared in greyscale prints and by colour-blind readers.
 */

import type { DeliveryMatrix } from "../../model/delivery_matrix.ts";
import { processCanvasColor, themeColor } from "../theme.ts";
import { dashSlot } from "./matrix_geometry.ts";

/** Deliveries recovered by state transfer are translucent, so that the hatching shows through. */
const MISSED_ALPHA = 120;

/** Each cell is a column of `steps` pixels. */
export class SenderImage {
  readonly canvas = document.createElement("canvas");
  /** 1 if cells have no dash. */
  readonly steps: number;

  constructor(matrix: DeliveryMatrix, steps: number) {
    this.steps = steps;
    const { processes, columns } = matrix;
    this.canvas.width = Math.max(1, columns);
    this.canvas.height = Math.max(1, processes * steps);
    const colors = Array.from({ length: 8 }, (_, i) => toPixel(processCanvasColor(i)));
    const pale = Array.from({ length: 8 }, (_, i) => toPixel(processCanvasColor(i), MISSED_ALPHA));
    const dashColor = toPixel(themeColor("--bg"));
    const dashes = Array.from({ length: processes }, (_, i) => dashSlot(i, processes, steps));
    const pixels = new Uint32Array(this.canvas.width * this.canvas.height);
    for (let process = 0; process < processes; process++) {
      for (let column = 0; column < columns; column++) {
        const sender = matrix.senderAt(process, column);
        if (sender < 0) continue;
        const top = process * steps * columns + column;
        const color = (matrix.isRestored(process, column) ? pale : colors)[sender % 8]!;
        for (let step = 0; step < steps; step++) pixels[top + step * columns] = color;
        const dash = dashes[sender] ?? null;
        if (dash !== null) pixels[top + dash * columns] = dashColor;
      }
    }
    const { width, height } = this.canvas;
    const image = new ImageData(new Uint8ClampedArray(pixels.buffer), width, height);
    this.canvas.getContext("2d")!.putImageData(image, 0, 0);
  }
}

/** Converts `#rrggbb` to a pixel of an `ImageData`. */
function toPixel(color: string, alpha = 255): number {
  const [red, green, blue] = channels(color);
  return new Uint32Array(new Uint8Array([red, green, blue, alpha]).buffer)[0]!;
}

/** Returns black or white, whichever is more readable on the colour. */
export function contrastColor(color: string): string {
  const [red, green, blue] = channels(color);
  return red * 0.299 + green * 0.587 + blue * 0.114 > 140 ? "#000000" : "#ffffff";
}

function channels(color: string): [red: number, green: number, blue: number] {
  const number = parseInt(color.slice(1), 16);
  return [number >> 16 & 255, number >> 8 & 255, number & 255];
}
