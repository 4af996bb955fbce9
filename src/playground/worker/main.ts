/** The entry point of the worker: answers each of the page's requests with the state of the run. */

import "../../base/polyfills.ts";
import type { WorkerReply, WorkerRequest } from "../model/run_state.ts";
import { parseScenario, type SceneName } from "../model/scenario.ts";
import { GossipRun } from "./gossip_run.ts";
import { OrderRun } from "./order_run.ts";
import { PersistentRun } from "./persistent_run.ts";
import { Replay, type SceneRunClass } from "./replay.ts";
import { RingRun } from "./ring_run.ts";

declare function postMessage(reply: WorkerReply): void;

const RUN_CLASSES: Readonly<Record<SceneName, SceneRunClass>> = {
  order: OrderRun,
  tokenring: RingRun,
  gossip: GossipRun,
  persistent: PersistentRun,
};

/** The latest scenario, with its run and the one that it is compared with. */
let latest: { readonly text: string; readonly replays: readonly Replay[] } | null = null;

function createReplays(text: string): Replay[] {
  const scenario = parseScenario(text);
  const { scene, comparedOrder } = scenario;
  const compared = comparedOrder === null ? [] : [{ ...scenario, order: comparedOrder, bug: null }];
  return [scenario, ...compared].map((each) => new Replay(each, RUN_CLASSES[scene]));
}

async function answer(
  { scenario: text, timeMs, needsTimeline, needsDiagram }: WorkerRequest,
): Promise<WorkerReply> {
  if (latest?.text !== text) latest = { text, replays: createReplays(text) };
  const { replays } = latest;
  return {
    timeline: needsTimeline ? replays[0]!.timeline() : null,
    snapshots: replays.map((replay) => replay.snapshot(timeMs)),
    flights: replays[0]!.flights(timeMs),
    bugExplanation: replays[0]!.bugExplanation,
    diagram: needsDiagram ? await replays[0]!.diagram() : null,
  };
}

addEventListener("message", async (event) => {
  try {
    postMessage(await answer((event as MessageEvent<WorkerRequest>).data));
  } catch (error) {
    latest = null;
    postMessage({ error: error instanceof Error ? error.message : String(error) });
  }
});
