/**
 * A scenario: everything that determines a run. Its text form is the URL's fragment, in which
 * values have the syntax of `mpcomm simulate`: `order?order=lamport&send=0@1s&cut=0/1@2s-3s`.
 */

import { formatMessage } from "@optique/core/message";
import type { ValueParser } from "@optique/core/valueparser";
import { type IntervalFault, processesOf } from "../../base/fault_plan.ts";
import { GRAPH_SHAPES, type GraphShape } from "../../base/graph_shape.ts";
import { ORDER_TRAITS } from "../../base/order_traits.ts";
import { type Order, ORDERS } from "../../base/process.ts";
import { quote } from "../../cli/quote.ts";
import { checkProcessesExist } from "../../cli/values/fault_plan.ts";
import { parseKeyword } from "../../cli/values/keywords.ts";
import { anyText } from "../../cli/values/value_parser.ts";
import { checkPlannedEvents } from "../../simulation/cli/check_plan.ts";
import { createParser, lookUpRegions } from "../../simulation/cli/knobs.ts";
import { count, oneOf, PLANNED_PAUSES, SHARE, SWITCH } from "../../simulation/simulator/knob.ts";
import {
  NO_PLANNED_EVENTS,
  PLAN_KNOBS,
  type PlannedEvents,
} from "../../simulation/simulator/planned_events.ts";
import { type Regions, REGIONS_KNOB } from "../../simulation/simulator/regions.ts";
import { GOSSIP_SCENE } from "./scenes/gossip.ts";
import { ORDER_SCENE } from "./scenes/order.ts";
import { PERSISTENT_SCENE } from "./scenes/persistent.ts";
import { RING_SCENE } from "./scenes/ring.ts";

export { lookUpRegions, REGION_NAMES } from "../../simulation/cli/knobs.ts";

/** The scenes, by their name in `mpcomm simulate`. */
export const SCENES = {
  order: ORDER_SCENE,
  tokenring: RING_SCENE,
  gossip: GOSSIP_SCENE,
  persistent: PERSISTENT_SCENE,
};

export type SceneName = keyof typeof SCENES;

export const SCENE_NAMES = Object.keys(SCENES) as readonly SceneName[];

/** These limits keep the map readable, and every run short. */
export const MIN_PEERS = 2;
export const MAX_PEERS = 8;
const MAX_LOSS_RATE = 0.5;
const MAX_ACTIONS = 200;
const MAX_TEXT_LENGTH = 8000;

/** The visitor's actions. */
export interface Plan extends PlannedEvents {
  /** In persistent multicast: when participants are disconnected. */
  readonly offlinePlan: readonly IntervalFault[];
}

export const EMPTY_PLAN: Plan = { ...NO_PLANNED_EVENTS, offlinePlan: [] };

export const PLAN_KEYS = Object.keys(EMPTY_PLAN) as readonly (keyof Plan)[];

interface Settings extends Plan {
  /** The lesson or challenge that guides the visitor. */
  readonly lesson: string | null;
  readonly order: Order;
  /** A second order, which gets the same workload and plan. */
  readonly comparedOrder: Order | null;
  readonly bug: string | null;
  readonly peers: number;
  /** In gossip: which nodes are neighbors; null if all gossip with each other. */
  readonly shape: GraphShape | null;
  readonly regions: Regions;
  readonly lossRate: number;
  /** Whether processes also send by themselves. */
  readonly hasWorkload: boolean;
  readonly seed: number;
}

export interface Scenario extends Settings {
  readonly scene: SceneName;
}

const DEFAULTS: Settings = {
  lesson: null,
  order: "none",
  comparedOrder: null,
  bug: null,
  peers: 3,
  shape: null,
  regions: lookUpRegions(["us-east-1", "eu-central-1", "ap-northeast-1"]),
  lossRate: 0,
  hasWorkload: true,
  seed: 1,
  ...EMPTY_PLAN,
};

interface Parameter {
  readonly name: string;
  readonly key: keyof Settings;
  readonly parser: ValueParser<"sync", unknown>;
}

const ORDER_PARSER = createParser(oneOf({ metavar: "ORDER", noun: "order", keywords: ORDERS }));

const SHAPE_PARSER = createParser(
  oneOf({ metavar: "SHAPE", noun: "shape", keywords: GRAPH_SHAPES }),
);

const PARAMETERS: readonly Parameter[] = [
  { name: "lesson", key: "lesson", parser: anyText("NAME") },
  { name: "order", key: "order", parser: ORDER_PARSER },
  { name: "compare", key: "comparedOrder", parser: ORDER_PARSER },
  { name: "bug", key: "bug", parser: anyText("NAME") },
  { name: "peers", key: "peers", parser: createParser(count(MIN_PEERS, MAX_PEERS)) },
  { name: "neighbors", key: "shape", parser: SHAPE_PARSER },
  { name: "regions", key: "regions", parser: createParser(REGIONS_KNOB.kind) },
  { name: "loss", key: "lossRate", parser: createParser(SHARE) },
  { name: "workload", key: "hasWorkload", parser: createParser(SWITCH) },
  { name: "seed", key: "seed", parser: createParser(count(0, 2 ** 32 - 1)) },
  ...Object.entries(PLAN_KNOBS).map(([key, { flag, kind }]) => ({
    name: flag.slice("--".length),
    key: key as keyof Plan,
    parser: createParser<unknown>(kind),
  })),
  { name: "offline", key: "offlinePlan", parser: createParser(PLANNED_PAUSES) },
];

export function openingScenario(scene: SceneName): Scenario {
  return parseScenario(`${scene}?${SCENES[scene].opening}`);
}

/** @throws {Error} with a message for the visitor, if the scenario is malformed or too large. */
export function parseScenario(text: string): Scenario {
  if (text.length > MAX_TEXT_LENGTH) {
    throw new RangeError(`It has ${text.length} characters, and the limit is ${MAX_TEXT_LENGTH}`);
  }
  const [sceneText = ""] = text.split("?", 1);
  const scene = parseKeyword(sceneText, { noun: "scene", keywords: SCENE_NAMES });
  const names = PARAMETERS.map(({ name }) => name);
  const settings: Partial<Record<keyof Settings, unknown>> = {};
  for (const [name, valueText] of new URLSearchParams(text.slice(sceneText.length))) {
    parseKeyword(name, { noun: "setting", keywords: names });
    const { key, parser } = PARAMETERS[names.indexOf(name)]!;
    if (key in settings) throw new SyntaxError(`${name} is given twice`);
    const result = parser.parse(valueText);
    if (!result.success) throw new SyntaxError(`${name}: ${formatMessage(result.error)}`);
    settings[key] = result.value;
  }
  const scenario = { scene, ...DEFAULTS, ...settings as Partial<Settings> };
  checkScenario(scenario);
  return scenario;
}

export function formatScenario(scenario: Scenario): string {
  const pairs = PARAMETERS.flatMap(({ name, key, parser }) => {
    const format = (value: unknown) => value === null ? null : parser.format(value);
    const text = format(scenario[key]);
    return text === null || text === format(DEFAULTS[key]) ? [] : [`${name}=${encodeURI(text)}`];
  });
  return pairs.length === 0 ? scenario.scene : `${scenario.scene}?${pairs.join("&")}`;
}

/** @throws {Error} with a message for the visitor, if the scenario is impossible or too large. */
export function checkScenario(scenario: Scenario): void {
  const { scene, order, comparedOrder, bug, shape, lossRate } = scenario;
  if (lossRate > MAX_LOSS_RATE) throw new RangeError(`loss: the limit is ${100 * MAX_LOSS_RATE}%`);
  if (scene !== "order" && (order !== DEFAULTS.order || comparedOrder !== null)) {
    throw new RangeError("Only ordered multicast has a choice of orders");
  }
  if (scene !== "gossip" && shape !== null) throw new RangeError("Only gossip has neighbors");
  if (bug !== null && !listBugs(scenario).includes(bug)) {
    throw new RangeError(`There is no bug ${quote(bug)} in ${scene === "order" ? order : scene}`);
  }
  checkActions(scenario);
}

function checkActions(scenario: Scenario): void {
  const { scene, order, comparedOrder, peers, sendPlan, restartPlan, offlinePlan } = scenario;
  const { faultPeriodMs, hasCoordinator } = SCENES[scene];
  const actions = PLAN_KEYS.flatMap((key) => [...scenario[key]]);
  if (actions.length > MAX_ACTIONS) {
    throw new RangeError(`A scenario can have at most ${MAX_ACTIONS} actions`);
  }
  for (const action of actions) {
    const isLate = "atMs" in action ? action.atMs >= faultPeriodMs : action.untilMs > faultPeriodMs;
    if (isLate) throw new RangeError(`Actions must be within the first ${faultPeriodMs / 1000} s`);
  }
  checkPlannedEvents(scenario, countMachines(scenario));
  checkProcessesExist("--send", sendPlan, peers);
  checkProcessesExist("--offline", offlinePlan, peers);
  const linkFaults = [...scenario.cutPlan, ...scenario.slowLinkPlan, ...scenario.dropPlan];
  if (hasCoordinator && !linkFaults.every((fault) => processesOf(fault).includes(peers))) {
    throw new RangeError(`All links lead to the coordinator, which is process ${peers}`);
  }
  if (offlinePlan.length > 0 && !hasCoordinator) {
    throw new RangeError("Only the participants of persistent multicast can go offline");
  }
  const bestEffort = [order, comparedOrder ?? order].find((name) => !ORDER_TRAITS[name].isReliable);
  if (scene === "order" && restartPlan.length > 0 && bestEffort !== undefined) {
    throw new RangeError(
      `The order ${bestEffort} has a fixed membership, so a run with a restart needs another order`,
    );
  }
}

/** Lists the planted bugs that fit the scene and its order. */
export function listBugs({ scene, order }: Scenario): string[] {
  return SCENES[scene].bugs.filter((bug) => (bug.order ?? order) === order).map(({ name }) => name);
}

export function countMachines({ scene, peers }: Scenario): number {
  return SCENES[scene].hasCoordinator ? peers + 1 : peers;
}

export function regionOf({ regions: { names } }: Scenario, machine: number): string {
  return names[machine % names.length]!;
}
