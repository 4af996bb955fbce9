/** Runs a scenario for a test. As a program, it takes a folder and the roles as JSON. */

import { EMPTY_FAULT_PLAN } from "../../../../src/base/fault_plan.ts";
import { PERFECT_LINK } from "../../../../src/net/emulation/link_spec.ts";
import { countEntries } from "../../../../src/tester/checkers/sockets/host_logs.ts";
import { parseScenario } from "../../../../src/tester/cli/sockets/scenario_file.ts";
import { executeSocketRun } from "../../../../src/tester/host/sockets/socket_run_host.ts";
import { BOUND_MS } from "../../../waiter.ts";

const DELAY_MS = 20;

/** Takes the roles, or a whole scenario. */
export async function runRoles(folder, roles, settings = {}, hooks = {}) {
  const scenario = parseScenario(JSON.stringify(Array.isArray(roles) ? { roles } : roles), "f");
  const { hosts } = scenario;
  const links = hosts.map(() => hosts.map(() => ({ ...PERFECT_LINK, delayMs: DELAY_MS })));
  const decoder = new TextDecoder();
  const result = await executeSocketRun({
    scenario: { ...scenario, folder: `${folder}` },
    folder: `${folder}`,
    plan: EMPTY_FAULT_PLAN,
    timeMs: BOUND_MS,
    settleMs: 0,
    timeoutMs: BOUND_MS,
    readyTimeoutMs: BOUND_MS,
    delayMs: DELAY_MS,
    deliveries: null,
    memoryBytes: 2 ** 30,
    comparesLogs: true,
    hasPattern: false,
    countEntries: (log) => countEntries(log, { source: "output" }),
    selectText: (log) => decoder.decode(log),
    network: { links, seed: 1, captureFile: null, keepsFlights: true },
    ...settings,
  }, { stop: new AbortController().signal, isTranscribed: true, ...hooks });
  if (result === null) throw new Error("The run was stopped");
  return (
    { ...result, logs: result.hosts.flatMap(({ log }) => log ? [decoder.decode(log.bytes)] : []) }
  );
}

if (import.meta.main) {
  const onStdout = (_host, bytes) => Deno.stdout.writeSync(bytes);
  await runRoles(Deno.args[0], JSON.parse(Deno.args[1]), {}, { onStdout });
}
