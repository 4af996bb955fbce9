/** The shapes that identify processes in scatter plots, and their legend. */

import { processColor } from "../../model/formats.ts";
import { processShape } from "../../model/shapes.ts";
import { h } from "../elements.ts";
import { createLegend, type LegendEntry } from "./legend.ts";

/** A longer legend would take more room than the plot. */
const MAX_LEGEND_PROCESSES = 24;

/** Observable Plot's interface for custom symbols. `size` is an area. */
interface PlotSymbol {
  draw(context: CanvasPath, size: number): void;
}

export function processSymbol(process: number): PlotSymbol {
  return {
    draw(context, size) {
      const radius = Math.sqrt(size / Math.PI);
      processShape(process).forEach(([x, y], i) => {
        if (i === 0) context.moveTo(radius * x, radius * y);
        else context.lineTo(radius * x, radius * y);
      });
      context.closePath();
    },
  };
}

/** Lists the processes with their shapes and colours. */
export function createProcessLegend(names: readonly string[]): HTMLElement {
  const entries = names.slice(0, MAX_LEGEND_PROCESSES).map((text, process): LegendEntry => {
    const corners = processShape(process).map(([x, y]) => `${11 + 4 * x} ${7 + 4 * y}`);
    const attributes = { d: `M${corners.join("L")}Z`, fill: processColor(process) };
    return { icon: { tag: "path", attributes }, text };
  });
  const legend = createLegend(entries);
  const omittedCount = names.length - entries.length;
  if (omittedCount > 0) {
    legend.append(h("li", {}, `and ${omittedCount} more, reusing shapes and colours`));
  }
  return legend;
}
