/** Sizes canvases, and strokes lines on them. */

/** The maximum number of pixels in a canvas. Larger canvases get a lower resolution. */
const MAX_PIXELS = 12e6;

/**
 * Resizes and clears a canvas. Returns a context that paints in CSS pixels, or null if the browser
 * provides no 2D context.
 */
export function resetCanvas(
  canvas: HTMLCanvasElement,
  width: number,
  height: number,
): CanvasRenderingContext2D | null {
  const pixelRatio = Math.min(devicePixelRatio, Math.sqrt(MAX_PIXELS / (width * height)));
  const pixelWidth = Math.ceil(width * pixelRatio);
  const pixelHeight = Math.ceil(height * pixelRatio);
  if (canvas.width !== pixelWidth || canvas.height !== pixelHeight) {
    canvas.width = pixelWidth;
    canvas.height = pixelHeight;
    canvas.style.width = `${width}px`;
    canvas.style.height = `${height}px`;
  }
  const context = canvas.getContext("2d");
  context?.setTransform(pixelRatio, 0, 0, pixelRatio, 0, 0);
  context?.clearRect(0, 0, width, height);
  return context;
}

type Line = Readonly<Record<"x1" | "y1" | "x2" | "y2", number>>;

/** Strokes lines in the current style. They form one path, since each stroke call is slow. */
export function strokeLines(context: CanvasRenderingContext2D, lines: readonly Line[]): void {
  context.beginPath();
  for (const { x1, y1, x2, y2 } of lines) {
    context.moveTo(x1, y1);
    context.lineTo(x2, y2);
  }
  context.stroke();
}
