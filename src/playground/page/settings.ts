/** The controls that change the scenario as a whole. */

import { GRAPH_SHAPES } from "../../base/graph_shape.ts";
import { ORDER_TEXTS } from "../../base/order_texts.ts";
import { type Order, ORDERS } from "../../base/process.ts";
import { button, h, sectionElement } from "../../report/page/elements.ts";
import {
  countMachines,
  listBugs,
  lookUpRegions,
  MAX_PEERS,
  MIN_PEERS,
  REGION_NAMES,
  regionOf,
} from "../model/scenario.ts";
import type { Frame, Player } from "./player.ts";
import { dropdown, onSettings, replaceControls } from "./widgets.ts";

const LOSS_RATES = [0, 0.01, 0.05, 0.1, 0.2, 0.3, 0.5];

function toOptions(values: readonly (string | number)[]): [string, string][] {
  return values.map((value) => [String(value), String(value)]);
}

export function orderSwitch(player: Player): HTMLElement {
  const element = h("div", { class: "row orders", role: "group", "aria-label": "Order" });
  onSettings(player, ({ scenario }) => {
    const buttons = ORDERS.map((order) =>
      h("button", {
        type: "button",
        title: ORDER_TEXTS[order].summary,
        "aria-pressed": String(order === scenario.order),
        onclick: () => player.change({ order }),
      }, order)
    );
    element.hidden = scenario.scene !== "order";
    replaceControls(element, h("span", {}, "Order"), ...buttons);
  });
  return element;
}

export function shapeSwitch(player: Player): HTMLElement {
  const element = h("div", { class: "row orders", role: "group", "aria-label": "Neighbors" });
  onSettings(player, ({ scenario }) => {
    const buttons = [null, ...GRAPH_SHAPES].map((shape) =>
      h("button", {
        type: "button",
        "aria-pressed": String(shape === scenario.shape),
        onclick: () => player.change({ shape }),
      }, shape ?? "all")
    );
    element.hidden = scenario.scene !== "gossip";
    replaceControls(element, h("span", {}, "Neighbors"), ...buttons);
  });
  return element;
}

export function comparisonSwitch(player: Player): HTMLElement {
  const element = h("div", { class: "row comparison" });
  onSettings(player, ({ scenario }) => {
    element.hidden = scenario.scene !== "order";
    replaceControls(
      element,
      dropdown(
        "Compare with",
        [["", "–"], ...toOptions(ORDERS)],
        scenario.comparedOrder ?? "",
        (order) => player.change({ comparedOrder: order === "" ? null : order as Order }),
      ),
    );
  });
  return element;
}

export function settingsPanel(player: Player): HTMLElement {
  const content = h("div");
  onSettings(player, (frame) => {
    const { bugExplanation } = frame;
    replaceControls(
      content,
      h("div", { class: "row" }, ...generalSettings(player, frame)),
      bugExplanation === null ? null : h("p", {}, `The bug: ${bugExplanation}.`),
      h("div", { class: "row" }, ...regionSettings(player, frame)),
    );
  });
  return sectionElement("settings", "Settings", content);
}

function generalSettings(player: Player, { scenario }: Frame): HTMLElement[] {
  const { peers, lossRate, hasWorkload, bug, seed } = scenario;
  const sizes = Array.from({ length: MAX_PEERS - MIN_PEERS + 1 }, (_, i) => MIN_PEERS + i);
  const lossOptions = [...new Set([...LOSS_RATES, lossRate])].map((rate) =>
    [String(rate), `${Number((100 * rate).toPrecision(6))}%`] as const
  );
  return [
    dropdown(
      "Processes",
      toOptions(sizes),
      String(peers),
      (size) => player.change({ peers: Number(size) }),
    ),
    dropdown(
      "Loss",
      lossOptions,
      String(lossRate),
      (rate) => player.change({ lossRate: Number(rate) }),
    ),
    dropdown(
      "Workload",
      [["on", "automatic"], ["off", "only by hand"]],
      hasWorkload ? "on" : "off",
      (value) => player.change({ hasWorkload: value === "on" }),
    ),
    dropdown(
      "Planted bug",
      [["", "–"], ...toOptions(listBugs(scenario))],
      bug ?? "",
      (name) => player.change({ bug: name === "" ? null : name }),
    ),
    button("Next seed", () => player.change({ seed: (seed + 1) % 2 ** 32 })),
  ];
}

function regionSettings(player: Player, { scenario, snapshots }: Frame): HTMLElement[] {
  const regions = Array.from(
    { length: countMachines(scenario) },
    (_, machine) => regionOf(scenario, machine),
  );
  return snapshots[0]!.processes.map(({ name }, machine) =>
    dropdown(
      `Region of ${name}`,
      toOptions(REGION_NAMES),
      regions[machine]!,
      (region) => player.change({ regions: lookUpRegions(regions.with(machine, region)) }),
    )
  );
}
