/**
 * What `mpcomm tokenring ... start`, `lock` and `unlock` do: tell the running node the same as at its
 * own prompt.
 *
 * @module
 */

import { openDoor } from "../../core/cli/secret_option.ts";
import { printable } from "../../core/cli/quote.ts";
import { catchSignals } from "../../core/cli/signals.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { AwakeTimer } from "../host/awake_timer.ts";
import { NotLetIn } from "../../core/host/door.ts";
import { RingClient } from "../host/ring_client.ts";
import { addressOf, type RingNodeAddress } from "../host/ring_machines.ts";
import type { RingCommand } from "../host/ring_lock.ts";
import { listenOf, loadMachines, placeOf } from "./machines_file.ts";
import { EXIT_BUSY, EXIT_TIMEOUT } from "./run_tokenring_lock.ts";
import type { TokenringOptions } from "./tokenring_options.ts";
import { describeMinority, TokenringOutput } from "./tokenring_output.ts";

/** Gives the command, waits until it is done, and returns the exit code. */
export async function runTokenringTold(
  options: TokenringOptions,
  command: RingCommand,
  terminal: Terminal,
): Promise<number> {
  const { machines: path, name, lease, timeout } = options;
  const machines = await loadMachines(path, (text) => terminal.warn(text));
  const self = placeOf(name, machines, "--name", path);
  const node = await addressOf({
    machines,
    self,
    leaseMs: lease,
    listen: await listenOf(options, machines[self]!, terminal),
    door: await openDoor(options, terminal),
  });
  using output = new TokenringOutput(terminal, node.node);
  await assertTakes(node, command);
  using signals = catchSignals();
  // Ending the connection takes a wish for the lock back.
  const client = await RingClient.connect(node);
  const stopped = Promise.withResolvers<number>();
  let obstacle = "";
  const timer = new AwakeTimer(timeout ?? Infinity, () => {
    output.refuse(command, `timed out while waiting for the lock${obstacle}`);
    stopped.resolve(EXIT_TIMEOUT);
  });
  void signals.untilStopped().then(() => stopped.resolve(signals.exitCode(1)));
  const told = client.command(command, {
    busy(holder, fence) {
      const story = `${printable(holder)} has the lock (fence ${fence})`;
      obstacle = `: ${story}`;
      if (!options.try) return terminal.progress(`Waiting for the lock${obstacle}`);
      output.refuse(command, story);
      stopped.resolve(EXIT_BUSY);
    },
    quorum(hasQuorum, reached, machines, waitsFor) {
      const minority = describeMinority(reached, machines, waitsFor);
      obstacle = hasQuorum ? "" : `: ${minority}`;
      if (!hasQuorum) terminal.warn(minority);
    },
  }).then(({ isDone, story, fence }) => {
    terminal.progress("");
    if (!isDone) output.refuse(command, story);
    else if (fence === null) output.ok(command, story);
    else output.locked(fence);
    return isDone ? 0 : 1;
  });
  told.catch(() => {}); // Whoever has stopped needn't know.
  try {
    return await Promise.race([told, stopped.promise]);
  } finally {
    timer.stop();
    terminal.progress("");
    client.close();
  }
}

/** @throws {Error} in one line, if no node runs that takes the command. */
async function assertTakes(node: RingNodeAddress, command: RingCommand): Promise<void> {
  const client = await RingClient.connect(node).catch((error) => {
    if (error.cause instanceof NotLetIn) throw error;
    const hint = command === "lock" ? ", or use lock -- COMMAND" : "";
    throw new Error(`${(error as Error).message}: run ${node.node} first${hint}`, { cause: error });
  });
  try {
    const { takesCommands, isTemporary } = await client.status();
    if (takesCommands) return;
    throw new Error(
      isTemporary
        ? `${node.node} is only there for a lock -- COMMAND: start a node first`
        : `${node.node} runs an earlier version of mpcomm: type ${command} in its own terminal`,
    );
  } finally {
    client.close();
  }
}
