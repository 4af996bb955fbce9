/**
 * Runs `mpcomm tokenring ... start`, `lock` and `unlock`, which send a command to the running node.
 */

import { escapeControls } from "../../cli/quote.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { catchSignals } from "../../cli/signals.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { RejectedError } from "../../net/authenticator.ts";
import { NoHandshakeError } from "../../net/tcp_errors.ts";
import { AwakeTimer } from "../host/awake_timer.ts";
import { RingClient } from "../host/ring_client.ts";
import { computeRingId, localNodeAddress, type RingNodeAddress } from "../host/ring_machines.ts";
import type { RingCommand } from "../wire/ring_control_messages.ts";
import { findNodeIndex, loadMachines, resolveListenAddress } from "./machines_file.ts";
import { checkNesting } from "./nested_lock.ts";
import { EXIT_BUSY, EXIT_TIMEOUT, nestedLockExitCode } from "./run_tokenring_lock.ts";
import type { TokenringOptions } from "./tokenring_options.ts";
import { describeNoQuorum, TokenringOutput } from "./tokenring_output.ts";
import { TryTimer } from "./try_timer.ts";

/** Sends the command, waits until it has completed, and returns the exit code. */
export async function runTokenringAction(
  options: TokenringOptions,
  command: RingCommand,
  terminal: Terminal,
): Promise<number> {
  const { machines: path, name, lease, timeout } = options;
  const startQuorum = command === "unlock" ? undefined : options.startQuorum;
  const machines = await loadMachines(path, (text) => terminal.warn(text));
  const self = findNodeIndex(name, machines);
  const nodeAddress = await localNodeAddress({
    machines,
    self,
    leaseMs: lease,
    listen: await resolveListenAddress(options, machines[self]!, terminal),
    authenticator: await createAuthenticator(options, terminal),
  });
  using output = new TokenringOutput(terminal, nodeAddress.node);
  const refusal = command === "lock"
    ? await checkNesting(await computeRingId(machines), options.try, (text) => terminal.warn(text))
    : null;
  if (refusal !== null) {
    output.reject(command, refusal);
    return nestedLockExitCode(options);
  }
  const checkedAddress = await checkNode(nodeAddress, command, options.dead);
  using signals = catchSignals();
  // Closing the connection cancels a lock request.
  using client = await RingClient.connect(checkedAddress);
  const interruption = Promise.withResolvers<number>();
  let waitReasonSuffix = "";
  const timer = new AwakeTimer(timeout ?? Infinity, () => {
    output.reject(command, `timed out while waiting for the lock${waitReasonSuffix}`);
    interruption.resolve(EXIT_TIMEOUT);
  });
  const tryTimer = options.try && timeout === undefined
    ? new TryTimer((reason) => {
      output.reject(command, `${reason}${waitReasonSuffix}`);
      interruption.resolve(1);
    })
    : null;
  tryTimer?.allowTakeover(checkedAddress.leaseMs);
  void signals.untilStopped().then(() => interruption.resolve(signals.exitCode(1)));
  const completion = client.command(
    command,
    {
      busy(holder, fence) {
        const summary = `${escapeControls(holder)} has the lock (fence ${fence})`;
        waitReasonSuffix = `: ${summary}`;
        if (!options.try) return terminal.progress(`Waiting for the lock${waitReasonSuffix}`);
        output.reject(command, summary);
        interruption.resolve(EXIT_BUSY);
      },
      quorum(report) {
        const noQuorumMessage = describeNoQuorum(report);
        waitReasonSuffix = report.hasQuorum ? "" : `: ${noQuorumMessage}`;
        if (!report.hasQuorum) terminal.warn(noQuorumMessage);
      },
    },
    startQuorum,
    options.dead,
  ).then(({ isDone, summary, fence }) => {
    terminal.progress("");
    if (!isDone) output.reject(command, summary);
    else if (fence === null) output.ok(command, summary);
    else output.locked(fence);
    return isDone ? 0 : 1;
  });
  completion.catch(() => {}); // After a timeout or a signal, the error no longer matters.
  try {
    return await Promise.race([completion, interruption.promise]);
  } finally {
    timer.stop();
    tryTimer?.stop();
    terminal.progress("");
  }
}

/**
 * Returns the address with the node's lease.
 *
 * @throws {Error} if no running node accepts the command.
 */
async function checkNode(
  nodeAddress: RingNodeAddress,
  command: RingCommand,
  deadNames: readonly string[] | undefined,
): Promise<RingNodeAddress> {
  using client = await RingClient.connect(nodeAddress).catch((error) => {
    if (error.cause instanceof RejectedError || error.cause instanceof NoHandshakeError) {
      throw error;
    }
    const hint = command === "lock" ? ", or use lock -- COMMAND" : "";
    throw new Error(`${(error as Error).message}: run ${nodeAddress.node} first${hint}`, {
      cause: error,
    });
  });
  const status = await client.status();
  if (status.takesCommands || deadNames !== undefined) return client.nodeAddress;
  throw new Error(
    `${nodeAddress.node} is a temporary node, started by 'lock -- COMMAND': start a permanent ` +
      "node first",
  );
}
