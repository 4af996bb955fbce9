/** The entry point of the page: builds the panels, and keeps the scenario and the URL in step. */

import "../../base/polyfills.ts";
import { startMs } from "../../base/fault_plan.ts";
import type { Millis } from "../../base/process.ts";
import { h } from "../../report/page/elements.ts";
import { pageRoot } from "../../report/page/page_data.ts";
import { createThemeButton } from "../../report/page/theme.ts";
import { CHALLENGES } from "../model/challenges.ts";
import { exerciseScenario, type Panel } from "../model/guidance.ts";
import {
  formatScenario,
  openingScenario,
  parseScenario,
  PLAN_KEYS,
  type Scenario,
  SCENES,
} from "../model/scenario.ts";
import { codePanel } from "./code_panel.ts";
import { COURSE, type CourseEntry, createMenus } from "./course.ts";
import { DiagramPanel } from "./diagram_panel.ts";
import { Guide } from "./guide.ts";
import { LiveDiagram } from "./live_diagram.ts";
import { NetworkMap } from "./network_map.ts";
import { type Frame, Player } from "./player.ts";
import { comparisonSwitch, orderSwitch, settingsPanel, shapeSwitch } from "./settings.ts";
import { sharePanel } from "./share_panel.ts";
import { costPanel, logsPanel, processesPanel, verdictsPanel } from "./state_panels.ts";
import { timeControls } from "./time_controls.ts";
import { onScenario, prefersReducedMotion } from "./widgets.ts";

const MAP_HINT = "Click a process or a link to act on it, or a message to drop it. Grey " +
  "arrows are heartbeats and other routine traffic. Near the end of the run, the network " +
  "heals. Keys: k plays and pauses; comma and full stop step.";

/** Outside lessons, the cost is part of the checkers' table. */
const DEFAULT_PANELS: readonly Panel[] = ["map", "logs", "code", "inside"];

/** The pseudocode doesn't have the bug, and would push the checkers off the screen. */
const CHALLENGE_PANELS: readonly Panel[] = ["map", "logs", "inside"];

/** The worker's script is in the document, so that the page is one file. */
function startWorker(): Worker {
  const script: string = JSON.parse(document.getElementById("worker")!.textContent);
  return new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" })));
}

const notice = h("p", { class: "notice", role: "alert" });
const navigation = h("nav", { "aria-label": "Lessons, challenges and free play" });
const main = h("main", { class: "no-scenario" });
const player = new Player(
  startWorker(),
  openingScenario("order"),
  (message) => notice.textContent = message,
);

/** The fragment that the player's scenario belongs to. It differs during a navigation. */
let loadedHash: string | null = null;

// This listener comes first, because the panels measure the page and read the URL.
onScenario(player, ({ scenario }) => {
  if (location.hash !== loadedHash) return;
  main.classList.remove("no-scenario");
  history.replaceState(null, "", `#${formatScenario(scenario)}`);
  loadedHash = location.hash;
});

player.onBusyChange = (isBusy) => main.ariaBusy = String(isBusy);

const guide = new Guide(player);

const panels: Readonly<Record<Panel, HTMLElement>> = {
  map: new NetworkMap(player, guide).element,
  logs: logsPanel(player),
  inside: processesPanel(player, guide),
  code: codePanel(player, guide),
  cost: costPanel(player, guide),
};

/** Chooses the panels. `lesson.css` arranges them. */
function applyLayout({ scenario }: Frame): void {
  const { layout } = guide;
  const isChallenge = CHALLENGES.some(({ id }) => id === scenario.lesson);
  const shownPanels = layout?.panels ?? (isChallenge ? CHALLENGE_PANELS : DEFAULT_PANELS);
  document.body.classList.toggle("in-lesson", layout !== null);
  for (const [name, element] of Object.entries(panels) as [Panel, HTMLElement][]) {
    element.toggleAttribute("hidden", !shownPanels.includes(name));
    element.classList.toggle("unfocused", layout?.focus.panels.includes(name) === false);
  }
}

/** Reads a scenario, or the name of a lesson. An address without either opens the first lesson. */
function readHash(): { scenario: Scenario; lesson: CourseEntry | null } {
  const text = location.hash.slice(1) || COURSE[0]!.id;
  const namedLesson = COURSE.find(({ id }) => id === text);
  const scenario = namedLesson === undefined ? parseScenario(text) : exerciseScenario(namedLesson);
  if (scenario.lesson === null) return { scenario, lesson: null };
  const lesson = COURSE.find(({ id }) => id === scenario.lesson);
  if (lesson !== undefined && exerciseScenario(lesson).scene === scenario.scene) {
    return { scenario, lesson };
  }
  throw new RangeError("This scene has no such lesson");
}

function loadFromUrl(): void {
  try {
    const { scenario, lesson } = readHash();
    loadedHash = location.hash;
    player.speed = lesson?.speed ?? 1;
    player.load(scenario, chooseStartMs(scenario));
    guide.start(scenario, lesson);
    navigation.replaceChildren(...createMenus(scenario));
    if (lesson === null && !prefersReducedMotion()) player.play();
  } catch (error) {
    loadedHash = null;
    player.pause();
    main.classList.add("no-scenario");
    notice.textContent = `The scenario in this link can't be opened. ${(error as Error).message}`;
    navigation.replaceChildren(...createMenus(null));
  }
}

/** Without a workload, there is nothing to see before the first action. */
function chooseStartMs(scenario: Scenario): Millis {
  const times = PLAN_KEYS.flatMap((key) => scenario[key].map(startMs));
  const startsAtAction = scenario.lesson === null && !scenario.hasWorkload && times.length > 0;
  return startsAtAction ? Math.min(...times) : SCENES[scenario.scene].startMs;
}

main.append(
  notice,
  guide.element,
  h(
    "div",
    { class: "columns stage" },
    h(
      "div",
      {},
      orderSwitch(player),
      shapeSwitch(player),
      panels.map,
      new LiveDiagram(player, guide).element,
      timeControls(player, guide),
      h("p", { class: "legend muted map-hint" }, MAP_HINT),
    ),
    h(
      "div",
      {},
      comparisonSwitch(player),
      panels.logs,
      panels.code,
      panels.inside,
      panels.cost,
      verdictsPanel(player),
    ),
  ),
  new DiagramPanel(player).element,
  h("div", { class: "columns" }, settingsPanel(player), sharePanel(player)),
);
pageRoot().append(
  h("header", {}, h("h1", {}, "mpcomm playground"), navigation, createThemeButton()),
  main,
);
player.onFrame(applyLayout);
addEventListener("hashchange", () => {
  loadFromUrl();
  scrollTo(0, 0);
  guide.focus();
});
loadFromUrl();
