/** A run of socket programs in virtual time, in which spawning takes none. */

import { EMPTY_FAULT_PLAN } from "../../../../src/base/fault_plan.ts";
import { parseScenario } from "../../../../src/tester/cli/sockets/scenario_file.ts";
import { instantiate } from "../../../../src/tester/protocol/sockets/scenario.ts";
import { SocketRun } from "../../../../src/tester/protocol/sockets/socket_run.ts";
import { LivelockDetector } from "../../../bounded_loops.ts";

const PROGRAM_FILES = ["ada.py", "bin", ".git"];

/**
 * One exchange takes 100 ms. The script sees what a test puts into `programs`, whose `onLine` gets
 * each typed line.
 */
export function virtualRun(file, rules = {}, roleCommands?) {
  const scenario = parseScenario(JSON.stringify(file), "f", roleCommands);
  const paths = { machines: "m", shared: "s" };
  const { instances, script } = instantiate(scenario, paths, PROGRAM_FILES);
  const actions: string[] = [];
  const spawning: number[] = [];
  const programs = {
    logs: instances.map(() => ""),
    stderr: instances.map(() => ""),
    ports: new Set<number>(),
    deaf: new Set<number>(),
    packets: 0,
    sightings: [] as { host: number; count: number }[],
    isRunnable: false,
    hasPendingRequests: false,
    onLine(_id: number, _line: string) {},
  };
  let now = 0;
  const run = new SocketRun(instances, script, {
    plan: EMPTY_FAULT_PLAN,
    timeMs: 5000,
    settleMs: 1000,
    timeoutMs: 1500,
    readyTimeoutMs: 2000,
    delayMs: 25,
    deliveries: null,
    comparesLogs: script.every(({ kind }) => kind !== "check"),
    hasPattern: false,
    ...rules,
  }, {
    spawn: (id) => spawning.push(id),
    control: (id, action) => actions.push(`${now} ${action} ${id}`),
    startClock: () => actions.push(`${now} clock`),
    request: (request) => actions.push(`${now} ${JSON.stringify(request)}`),
    hasPendingRequests: () => programs.hasPendingRequests,
    sightings: programs.sightings,
    stdoutTail: () => "",
    stderrTail: (id) => programs.stderr[id],
    isPortOpen: (_, port) => programs.ports.has(port),
    isPortUsed: (_, port) => programs.ports.has(port),
    type(id, line) {
      actions.push(`${now} type ${id} ${line}`);
      programs.onLine(id, line);
    },
    hasUnreadInput: (id) =>
      programs.deaf.has(id) && actions.some((action) => action.includes(` type ${id} `)),
    read: (id) => programs.logs[id],
    countPackets: () => programs.packets,
    isAnyRunnable: () => programs.isRunnable,
  });
  /** Advances to a time, or to the end. Returns the ending and the time. */
  const until = (time = Infinity, onTick = (_now: number) => {}) => {
    const livelock = new LivelockDetector();
    for (;;) {
      livelock.turn(now);
      onTick(now);
      run.tick(now);
      if (spawning.length > 0) run.handleSpawned(spawning.shift()!);
      else if (run.ending !== null || now === time) return `${run.ending} ${now}`;
      else now = Math.min(run.deadline, time);
    }
  };
  until(0);
  return { run, actions, programs, until };
}
