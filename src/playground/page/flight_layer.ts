/** The messages in flight on the map. Each points to its receiver, and keeps clear of the machines. */

import { h } from "../../report/page/elements.ts";
import { type Box, findFreePlace, type Size } from "../model/label_placement.ts";
import type { Flight } from "../model/run_state.ts";
import { moveTo, pointOnLink } from "./map_geometry.ts";
import { chipElement } from "./widgets.ts";

/** The two directions of a link are this far from its line. */
const LANE_OFFSET_PX = 11;

/** The size of a message without a label. */
const ARROW_SIZE: Size = { width: 10, height: 10 };

interface DrawnFlight {
  readonly element: HTMLElement;
  readonly size: Size;
}

export class FlightLayer {
  /** Keyboards and screen readers reach the messages through the menus of the links. */
  readonly element = h("div", { class: "flights", "aria-hidden": "true" });
  readonly #onAdd: (element: HTMLElement, flight: Flight) => void;
  readonly #drawn = new Map<number, DrawnFlight>();
  /** Measuring forces a layout, so labels that differ only in their digits share one size. */
  readonly #labelSizes = new Map<string, Size>();

  constructor(onAdd: (element: HTMLElement, flight: Flight) => void) {
    this.#onAdd = onAdd;
    // The font's size follows the window's.
    addEventListener("resize", () => this.#labelSizes.clear());
  }

  clear(): void {
    this.#remove(this.#drawn.keys());
  }

  /** @param isPaused Labels then avoid each other too. In motion, that would make them jump. */
  draw(flights: readonly Flight[], machines: readonly Box[], area: Size, isPaused: boolean): void {
    const landedIds = new Set(this.#drawn.keys());
    const obstacles = [...machines];
    for (const flight of flights.toSorted((a, b) => Number(isControl(a)) - Number(isControl(b)))) {
      const { id, progress, chip } = flight;
      const from = machines[flight.from]!;
      const to = machines[flight.to]!;
      landedIds.delete(id);
      const { element, size } = this.#drawn.getOrInsertComputed(
        id,
        () => this.#add(flight, from, to),
      );
      const wanted = { ...size, ...pointOnLink(from, to, progress, LANE_OFFSET_PX, size) };
      const place = chip === null ? null : findFreePlace(wanted, obstacles, area);
      element.classList.toggle("unlabelled", place === null);
      moveTo(element, place ?? wanted);
      if (place !== null && isPaused) obstacles.push(place);
    }
    this.#remove(landedIds);
  }

  #add(flight: Flight, from: Box, to: Box): DrawnFlight {
    const { chip, arrivesAtMs } = flight;
    const element = chip === null ? h("span", { class: "routine" }) : chipElement(chip);
    element.classList.toggle("lost", arrivesAtMs === null);
    element.classList.toggle("control", isControl(flight));
    element.classList.toggle("leftwards", to.x < from.x);
    element.style.setProperty("--direction", `${Math.atan2(to.y - from.y, to.x - from.x)}rad`);
    this.#onAdd(element, flight);
    this.element.append(element);
    if (chip === null) return { element, size: ARROW_SIZE };
    const size = this.#labelSizes.getOrInsertComputed(
      `${element.className} ${chip.text.replaceAll(/\d/g, "0")}`,
      () => ({ width: element.offsetWidth, height: element.offsetHeight }),
    );
    return { element, size };
  }

  #remove(ids: Iterable<number>): void {
    for (const id of ids) {
      this.#drawn.get(id)!.element.remove();
      this.#drawn.delete(id);
    }
  }
}

function isControl({ chip }: Flight): boolean {
  return chip?.process === null;
}
