/** The map: machines, links and messages in flight, each of which the visitor can click. */

import { areAdjacent } from "../../base/graph_shape.ts";
import { h, svgElement } from "../../report/page/elements.ts";
import {
  type Action,
  affectsLink,
  type Link,
  linkDelayMs,
  listDropActions,
  listLinkActions,
  listLinks,
  listMachineActions,
} from "../model/actions.ts";
import type { Transmission } from "../model/run_state.ts";
import { countMachines, regionOf, type Scenario, SCENES } from "../model/scenario.ts";
import { ActionMenu } from "./action_menu.ts";
import type { Frame, Player } from "./player.ts";
import { chipElement, colorStyle, setText, syncChildren } from "./widgets.ts";

interface Point {
  readonly x: number;
  readonly y: number;
}

interface LinkElements {
  readonly link: Link;
  readonly group: SVGElement;
  readonly label: SVGElement;
}

/** The room that a machine needs around its centre. */
const MARGIN_REM: Point = { x: 3.7, y: 2.4 };
/** The two directions of a link are this far from its line. */
const LANE_OFFSET_PX = 12;
/** Messages start and end at the edge of a machine. */
const MACHINE_RADIUS_PX = 48;
/** With more links, only those with a fault have a label. */
const MAX_LABELLED_LINKS = 8;

export class NetworkMap {
  readonly element: HTMLElement;
  readonly #player: Player;
  readonly #menu: ActionMenu;
  readonly #machineLayer = h("div");
  readonly #linkLayer = svgElement("svg", { role: "group", "aria-label": "Links" });
  /** Keyboards and screen readers reach the messages through the menus of the links. */
  readonly #flightLayer = h("div", { class: "flights", "aria-hidden": "true" });
  readonly #flights = new Map<number, HTMLElement>();
  #links: readonly LinkElements[] = [];
  #positions: readonly Point[] = [];
  #frame: Frame | null = null;

  constructor(player: Player) {
    this.#player = player;
    this.#menu = new ActionMenu(player);
    this.element = h(
      "div",
      { class: "map" },
      this.#machineLayer,
      this.#linkLayer,
      this.#flightLayer,
      this.#menu.element,
    );
    player.onFrame((frame) => {
      const previous = this.#frame?.scenario;
      const { scene, peers, shape } = frame.scenario;
      this.#frame = frame;
      if (previous?.scene !== scene || previous.peers !== peers || previous.shape !== shape) {
        this.#build(frame.scenario);
      }
      if (previous !== frame.scenario) this.#removeFlights(this.#flights.keys());
      this.#draw(frame);
    });
    new ResizeObserver(() => {
      if (this.#frame === null) return;
      this.#layOut(this.#frame.scenario);
      this.#draw(this.#frame);
    }).observe(this.element);
  }

  #build(scenario: Scenario): void {
    const machines = Array.from({ length: countMachines(scenario) }, (_, machine) =>
      h("button", {
        type: "button",
        class: "machine",
        "aria-haspopup": "dialog",
        onclick: (event) => this.#openMachineMenu(machine, event),
      }));
    this.#machineLayer.replaceChildren(...machines);
    this.#links = listLinks(scenario).map((link) => this.#createLink(link));
    this.#linkLayer.replaceChildren(...this.#links.map(({ group }) => group));
    this.#layOut(scenario);
  }

  #createLink(link: Link): LinkElements {
    const group = svgElement("g", { role: "button", tabindex: 0, "aria-haspopup": "dialog" });
    const label = svgElement("text", {});
    group.append(
      svgElement("path", { class: "target" }),
      svgElement("path", { class: "wire" }),
      label,
    );
    group.addEventListener("click", (event) => this.#openLinkMenu(link, event));
    group.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      this.#openLinkMenu(link, event);
    });
    return { link, group, label };
  }

  #layOut(scenario: Scenario): void {
    this.#positions = placeMachines(scenario, this.element.clientWidth, this.element.clientHeight);
    for (const [machine, position] of this.#positions.entries()) {
      moveTo(this.#machineLayer.children[machine] as HTMLElement, position);
    }
    for (const { link: [a, b], group, label } of this.#links) {
      const from = this.#positions[a]!;
      const to = this.#positions[b]!;
      for (const path of group.querySelectorAll("path")) {
        path.setAttribute("d", `M${from.x} ${from.y}L${to.x} ${to.y}`);
      }
      // The links between opposite machines all cross at their middle.
      const isDiameter = scenario.shape === null && scenario.peers > 2 && b < scenario.peers &&
        2 * (b - a) === scenario.peers;
      const { x, y } = pointOnLink(from, to, isDiameter ? 0.25 : 0.5, 0);
      label.setAttribute("transform", `translate(${x} ${y})`);
    }
  }

  #draw(frame: Frame): void {
    const { scenario, snapshots } = frame;
    for (const [machine, { name, process, status, badge }] of snapshots[0]!.processes.entries()) {
      const face = { name, process, status, badge, region: regionOf(scenario, machine) };
      syncChildren(this.#machineLayer.children[machine]!, [face], () =>
        h(
          "span",
          { class: status, style: colorStyle(process) },
          h("strong", {}, name),
          h("small", {}, face.region),
          h("em", {}, status === "running" ? badge : status),
        ));
    }
    for (const elements of this.#links) this.#drawLink(elements, frame);
    this.#drawFlights(frame);
  }

  #drawLink({ link, group, label }: LinkElements, { scenario, timeMs }: Frame): void {
    const isCut = affectsLink(scenario.cutPlan, link, timeMs);
    const isSlow = affectsLink(scenario.slowLinkPlan, link, timeMs);
    const delay = `${Math.round(linkDelayMs(scenario, link, timeMs))} ms`;
    const state = isCut ? "✂ cut" : isSlow ? `slow: ${delay}` : delay;
    const description = `${this.#nameLink(link)}, ${state}`;
    if (group.getAttribute("aria-label") === description) return;
    group.setAttribute("aria-label", description);
    const { shape, peers } = scenario;
    const isUnused = shape !== null && !areAdjacent(shape, ...link, peers);
    const hasFewLinks = shape !== null || this.#links.length <= MAX_LABELLED_LINKS;
    group.setAttribute("class", isCut ? "cut" : isSlow ? "slow" : isUnused ? "unused" : "");
    setText(label, isCut || isSlow || hasFewLinks ? state : "");
  }

  #drawFlights({ flights }: Frame): void {
    const landedIds = new Set(this.#flights.keys());
    for (const flight of flights) {
      const { id, from, to, progress } = flight;
      landedIds.delete(id);
      const element = this.#flights.getOrInsertComputed(id, () => this.#addFlight(flight));
      moveTo(
        element,
        pointOnLink(this.#positions[from]!, this.#positions[to]!, progress, LANE_OFFSET_PX),
      );
    }
    this.#removeFlights(landedIds);
  }

  #removeFlights(ids: Iterable<number>): void {
    for (const id of ids) {
      this.#flights.get(id)!.remove();
      this.#flights.delete(id);
    }
  }

  #addFlight(transmission: Transmission): HTMLElement {
    const { chip, arrivesAtMs } = transmission;
    const element = chip === null ? h("span", { class: "dot" }) : chipElement(chip);
    element.classList.toggle("lost", arrivesAtMs === null);
    element.classList.toggle("control", chip?.process === null);
    element.title = `Drop the ${transmission.description} to ${this.#nameOf(transmission.to)}`;
    element.addEventListener("pointerdown", () => this.#holdWhilePressed());
    element.addEventListener("click", () => {
      for (const action of this.#listDrops(transmission)) this.#player.perform(action);
    });
    return this.#flightLayer.appendChild(element);
  }

  /** Stops the time, or a moving message would be gone before the click is complete. */
  #holdWhilePressed(): void {
    const pressed = new AbortController();
    this.#player.isHeld = true;
    for (const type of ["pointerup", "pointercancel", "contextmenu"]) {
      addEventListener(type, () => {
        this.#player.isHeld = false;
        pressed.abort();
      }, { signal: pressed.signal });
    }
  }

  #openMachineMenu(machine: number, event: Event): void {
    const { scenario, timeMs } = this.#player;
    this.#menu.open(this.#nameOf(machine), listMachineActions(scenario, machine, timeMs), event);
  }

  #openLinkMenu(link: Link, event: Event): void {
    const { scenario, timeMs } = this.#player;
    const drops = this.#frame!.flights
      .filter(({ from, to }) => link.includes(from) && link.includes(to))
      .flatMap((transmission) => this.#listDrops(transmission));
    this.#menu.open(
      this.#nameLink(link),
      [...listLinkActions(scenario, link, timeMs), ...drops],
      event,
    );
  }

  #listDrops(transmission: Transmission): Action[] {
    const { scenario, timeMs } = this.#player;
    return listDropActions(scenario, transmission, timeMs).map((action) => ({
      ...action,
      label: `${action.label} to ${this.#nameOf(transmission.to)}`,
    }));
  }

  #nameOf(machine: number): string {
    return this.#frame!.snapshots[0]!.processes[machine]!.name;
  }

  #nameLink([a, b]: Link): string {
    return `Link between ${this.#nameOf(a)} and ${this.#nameOf(b)}`;
  }
}

/** Places the peers clockwise on a polygon, around any coordinator or hub, or else as a tree. */
function arrangeMachines({ scene, peers, shape }: Scenario): Point[] {
  const centre = { x: 0, y: 0 };
  if (SCENES[scene].hasCoordinator) return [...polygon(peers), centre];
  if (shape === "star" && peers > 3) return [centre, ...polygon(peers - 1)];
  return shape === "tree" ? binaryTree(peers) : polygon(peers);
}

function polygon(size: number): Point[] {
  const firstAngle = size % 4 === 0 ? -Math.PI / size : size === 2 ? -Math.PI / 4 : 0;
  return Array.from({ length: size }, (_, i) => {
    const angle = firstAngle + 2 * Math.PI * i / size;
    return { x: Math.sin(angle), y: -Math.cos(angle) };
  });
}

function binaryTree(size: number): Point[] {
  return Array.from({ length: size }, (_, i) => {
    const depth = 31 - Math.clz32(i + 1);
    const indexInLevel = i + 1 - 2 ** depth;
    return { x: (indexInLevel + 0.5) / 2 ** depth, y: depth };
  });
}

/** Scales the arrangement so that it fills the map. */
function placeMachines(scenario: Scenario, width: number, height: number): Point[] {
  const points = arrangeMachines(scenario);
  const remPx = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const scale = (point: Point, axis: keyof Point, size: number) => {
    const values = points.map((each) => each[axis]);
    const share = (point[axis] - Math.min(...values)) / (Math.max(...values) - Math.min(...values));
    const marginPx = MARGIN_REM[axis] * remPx;
    return marginPx + share * (size - 2 * marginPx);
  };
  return points.map((point) => ({ x: scale(point, "x", width), y: scale(point, "y", height) }));
}

/** Returns a point between the edges of two machines, `offsetPx` to the right of their link. */
function pointOnLink(from: Point, to: Point, progress: number, offsetPx: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const direction = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  const inset = Math.min(MACHINE_RADIUS_PX, length / 4);
  const distance = inset + progress * (length - 2 * inset);
  return {
    x: from.x + distance * direction.x - offsetPx * direction.y,
    y: from.y + distance * direction.y + offsetPx * direction.x,
  };
}

function moveTo(element: HTMLElement, { x, y }: Point): void {
  element.style.transform = `translate(${x}px, ${y}px) translate(-50%, -50%)`;
}
