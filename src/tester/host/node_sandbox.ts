/** Isolates the nodes of a JSON run. They share one host of a virtual network, and its folder. */

import { PERFECT_LINK } from "../../net/emulation/link_spec.ts";
import { commandScenario, instantiate } from "../protocol/sockets/scenario.ts";
import type { Program } from "./node_process.ts";
import { planSandbox, type SandboxRequest } from "./sandbox_plan.ts";
import { VirtualNetwork } from "./sockets/virtual_network.ts";
import { WorkingFolders } from "./sockets/working_folders.ts";

export interface NodeSandbox {
  readonly network: VirtualNetwork;
  /** It runs the nodes' command in the sandbox. */
  readonly command: readonly string[];
}

/**
 * @param source The folder of which the nodes get a working copy.
 * @throws {Error} with one line of advice, if this machine can't isolate programs.
 */
export async function openNodeSandbox(
  request: SandboxRequest,
  runFolder: string,
  source: string,
  command: Program["command"],
): Promise<NodeSandbox> {
  const scenario = commandScenario(command, 1);
  const folders = new WorkingFolders(runFolder, source, scenario);
  const sandbox = planSandbox(request, runFolder, [command]);
  const { instances } = instantiate(scenario, folders, []);
  await folders.create(instances, sandbox, new AbortController().signal);
  const network = await VirtualNetwork.open({
    hosts: scenario.hosts,
    links: [[PERFECT_LINK]],
    seed: 0,
    captureFile: null,
    keepsFlights: false,
    readOnlyRoot: folders.readOnlyRoot,
    sandbox,
  });
  return { network, command: network.wrap(0, command, folders.paths[0]!) };
}
