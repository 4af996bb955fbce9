/** Runs `mpcomm lab --check-hosts`. */

import { EXIT_FAILURE } from "../../../cli/exit_codes.ts";
import { catchSignals } from "../../../cli/signals.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { Executables } from "../inventory/executables.ts";
import { printFailures } from "../inventory/host_failures.ts";
import { readInventory } from "../inventory/inventory_file.ts";
import { LabHosts } from "../inventory/lab_hosts.ts";
import { resolveAliases } from "../inventory/ssh_aliases.ts";
import type { LabOptions } from "../lab_options.ts";
import { checkHosts } from "./check_hosts.ts";

/** Checks whether an experiment can run on the hosts of an inventory, and returns the exit code. */
export async function runCheck(
  options: LabOptions,
  inventoryPath: string,
  terminal: Terminal,
): Promise<number> {
  const inventory = await readInventory(inventoryPath, options.topology, terminal);
  const executables = await Executables.find(options.executables);
  using signals = catchSignals({ terminal });
  await using labHosts = new LabHosts(options, terminal, signals.stop);
  signals.stop.addEventListener("abort", () => labHosts.kill());
  try {
    await labHosts.open();
    const resolvedInventory = await resolveAliases(inventory, labHosts);
    return signals.exitCode(await checkHosts(resolvedInventory, labHosts, executables, terminal));
  } catch (error) {
    if (signals.stop.aborted) return signals.exitCode(EXIT_FAILURE);
    printFailures(error, terminal);
    return EXIT_FAILURE;
  }
}
