/** Upgrades a manager and its peers, each in the middle of a run of `compare`. */

import assert from "node:assert/strict";
import { ORDERS } from "../../src/base/process.ts";
import { Programs } from "../cli/nodes.ts";
import {
  assertClean,
  type Ending,
  type RunningProcess,
  runsOf,
  runToEnd,
} from "../cli/processes.ts";
import { cleanRuns } from "../compare/cli/group.ts";
import { freePort } from "../free_ports.ts";
import { poll } from "../waiter.ts";
import { install, rollingUpgrade, Service, startAll, type Upgrade } from "./rolling_upgrade.ts";

const NAMES = ["p0", "p1", "p2"];
const MESSAGES_PER_PEER = 10;

export async function upgradePeers(upgrade: Upgrade): Promise<void> {
  await using programs = new Programs();
  const address = `127.0.0.1:${freePort()}`;
  const manager = managerService(programs, address, NAMES);
  const peers = NAMES.map((name) => {
    const words = ["peer", "--manager", address, "--name", name, "--json"];
    const listen = `127.0.0.1:${freePort()}`;
    return new Service(name, async () => {
      const process = programs.runProcess([...words, "--listen", listen]);
      await process.event("listening");
      await untilListed(address, NAMES);
      return process;
    });
  });
  const services = peers.toSpliced(1, 0, manager);
  const compareWords = ["compare", "--manager", address, "--names", NAMES.join(), "--json"];
  const compare = (...words: string[]): RunningProcess =>
    programs.runProcess([...compareWords, "--failure-timeout", "10s", ...words]);

  await startAll(services);
  /** The run during which the next process restarts. */
  let background: RunningProcess | null = null;
  await rollingUpgrade(upgrade, services, async (isLastStep) => {
    if (background !== null) assertSurvived(await background.end());
    for (const version of ["old", "new"] as const) {
      install(upgrade, version);
      const run = compare("--messages", `${MESSAGES_PER_PEER}`, "--order", ORDERS.join());
      const ending = await run.end();
      assert.equal(ending.code, 0, ending.stderr);
      cleanRuns(ending, MESSAGES_PER_PEER * NAMES.length);
    }
    if (!isLastStep) {
      const runCounts = peers.map(({ process }) => process.events("started").length);
      background = compare("--messages", "200");
      await Promise.all(peers.map(({ process }, i) => process.count("started", runCounts[i] + 1)));
    }
    return "each order kept its promises, under the old compare and the new one";
  });
}

/** Asserts that a run kept its order's promises. Its exit code is 1 if a peer has left it. */
function assertSurvived(ending: Ending): void {
  const [run] = runsOf(ending);
  assert.ok(ending.code <= 1, ending.stderr);
  assertClean(run, run?.rounds);
}

/** A manager with a state file. It counts as started when it lists all these names. */
export function managerService(
  programs: Programs,
  address: string,
  names: readonly string[],
): Service {
  const words = ["manager", "--listen", address, "--state", `${programs.folder}/manager.json`];
  return new Service("manager", async () => {
    const process = programs.runProcess([...words, "--json"]);
    await process.event("listening");
    await untilListed(address, names);
    return process;
  });
}

async function untilListed(address: string, names: readonly string[]): Promise<void> {
  let output = "";
  await poll(() => `list with ${names}: ${output}`, async () => {
    const words = ["manager", "list", "--manager", address, "--json"];
    const { events, stdout, stderr } = await runToEnd(words);
    output = stdout + stderr;
    return names.every((name) => events.some((event) => event.name === name));
  }, 200);
}
