/** Runs `mpcomm tokenring`: an interactive node, or the `status` query to a running node. */

import { chooseLocalNode, findMachine } from "../../cli/local_node.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { serve } from "../../cli/service.ts";
import { Prompt } from "../../cli/terminal/prompt.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { describeUdp, resolveSocketOptions } from "../../cli/udp_option.ts";
import { explainBinding, hintIfAlone, warnIfBoundToLoopback } from "../../cli/warnings.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { openPermanentNode } from "../host/permanent_node.ts";
import { RingClient } from "../host/ring_client.ts";
import { defaultLeaseMs, localNodeAddress } from "../host/ring_machines.ts";
import type { RingHostEvent, RingNode } from "../host/ring_node.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import {
  asUsageError,
  findNodeIndex,
  listClientArgs,
  loadMachines,
  resolveListenAddress,
  resolveNext,
} from "./machines_file.ts";
import { RING_METRICS } from "./ring_metrics.ts";
import type { TokenringOptions } from "./tokenring_options.ts";
import { describeStatus, TokenringOutput } from "./tokenring_output.ts";
import { TokenringSession } from "./tokenring_session.ts";

const REACHABILITY_SAMPLE_INTERVAL_MS = 500;

/** The indices, in the machines file, of a node and of its preferred successor. */
interface RingPosition {
  readonly self: number;
  readonly next: number | null;
}

/** Runs a node until it is stopped. Returns the exit code. */
export async function runTokenring(
  options: TokenringOptions,
  terminal: Terminal,
): Promise<number> {
  using prompt = new Prompt(terminal);
  const { signals } = prompt;
  const machines = await loadMachines(options.machines, (text) => terminal.warn(text));
  const authenticator = await createAuthenticator(options, terminal);
  const position = await choosePosition(machines, options, terminal, prompt);
  if (position === null) return signals.exitCode(0);
  const { name, address: listed } = machines[position.self]!;
  using output = new TokenringOutput(terminal, name);
  const listen = await resolveListenAddress(options, machines[position.self]!, terminal);
  const opened = await openNode(
    { ...options, listen },
    authenticator,
    machines,
    position,
    output,
    signals.stop,
  );
  if (opened === null) return signals.exitCode(0);
  const [node, subscribe] = opened;
  const session = new TokenringSession(node, output);
  const isAlone = () => {
    const { hasQuorum, reached, epoch } = node.status;
    return hasQuorum === null ? null : !hasQuorum && reached <= 1 && epoch === 0;
  };
  using _hint = hintIfAlone(machines, isAlone, terminal);
  const sampleTimer = setInterval(
    () => output.sampleReachability(node.status),
    REACHABILITY_SAMPLE_INTERVAL_MS,
  );
  try {
    explainBinding({ listen, listed }, node.address, terminal);
    // With --listen, a proxy may forward traffic to a loopback address.
    if (listen === undefined) {
      warnIfBoundToLoopback(node.address.host, machines[position.self]!, machines, terminal);
    }
    output.printListening(node.address, machines, node.isStarted || options.start);
    serve(terminal, authenticator, RING_METRICS, () => node.stats);
    subscribe((event) => session.handleEvent(event));
    node.commandHandler = session;
    if (options.start && !node.isStarted) session.runCommand("start");
    await prompt.open({ output, feed: (line) => session.feed(line) });
    await Promise.race([signals.untilStopped(), session.quit, node.failed]);
  } finally {
    clearInterval(sampleTimer);
    prompt.close();
    node.commandHandler = null;
    session.releaseLock();
    await node.leave();
  }
  return signals.exitCode(node.hasFailedToRecordExit ? 1 : 0);
}

/**
 * Opens the node, and returns it with a function that subscribes to its events. Returns null if
 * `stop` aborts first. Warnings are printed immediately; other events are buffered until a listener
 * subscribes.
 */
async function openNode(
  options: TokenringOptions,
  authenticator: Authenticator,
  machines: readonly RingMachine[],
  position: RingPosition,
  output: TokenringOutput,
  stop: AbortSignal,
): Promise<[RingNode, (listener: (event: RingHostEvent) => void) => void] | null> {
  const { lease, startQuorum, pace, state, listen, dead: deadNames } = options;
  const bufferedEvents: RingHostEvent[] = [];
  let onEvent = (event: RingHostEvent): void => {
    if (event.type === "warning") output.printEvent(event, false);
    else bufferedEvents.push(event);
  };
  const nodeOptions = {
    machines,
    ...position,
    leaseMs: lease ?? defaultLeaseMs(machines),
    startQuorum,
    idleHoldMs: pace,
    stateFile: state,
    listen,
    deadNames,
    clientArgs: listClientArgs(options, machines[position.self]!),
    authenticator,
    socketOptions: resolveSocketOptions(options),
    onEvent: (event: RingHostEvent) => onEvent(event),
  };
  const node = await openPermanentNode(nodeOptions, stop).catch((error) => {
    throw asUsageError(error, options.state);
  });
  if (node === null) return null;
  return [node, (listener) => {
    onEvent = listener;
    for (const event of bufferedEvents) listener(event);
  }];
}

/**
 * Determines the node's position from the options or by prompting. Returns null if the input ends
 * or a signal arrives during a prompt.
 */
async function choosePosition(
  machines: readonly RingMachine[],
  { name, next }: TokenringOptions,
  terminal: Terminal,
  prompt: Prompt,
): Promise<RingPosition | null> {
  const ownMachine = await chooseLocalNode(name, machines, terminal, prompt);
  if (ownMachine === null) return null;
  const self = machines.indexOf(ownMachine);
  if (name !== undefined || next !== undefined || machines.length === 1) {
    return { self, next: resolveNext({ next, self }, machines) };
  }
  const defaultNext = (self + 1) % machines.length;
  const otherMachines = machines.toSpliced(self, 1);
  const chosenNext = await prompt.ask(
    `Next node in the ring? [${machines[defaultNext]!.name}]`,
    (answer) => answer === "" ? defaultNext : machines.indexOf(findMachine(answer, otherMachines)),
  );
  return chosenNext === null ? null : { self, next: chosenNext };
}

/** Prints the status of the running node. Returns the exit code. */
export async function runTokenringStatus(
  options: TokenringOptions,
  terminal: Terminal,
): Promise<number> {
  const { machines: path, name, lease } = options;
  const authenticator = await createAuthenticator(options, terminal);
  const machines = await loadMachines(path, (text) => terminal.warn(text));
  const self = findNodeIndex(name, machines);
  const listen = await resolveListenAddress(options, machines[self]!, terminal);
  using client = await RingClient.connect(
    await localNodeAddress({ machines, self, leaseMs: lease, authenticator, listen }),
  );
  const status = await client.status();
  terminal.event({ event: "status", ...status });
  terminal.result(describeStatus(status, null));
  if (status.udp !== undefined) terminal.result(`UDP: ${describeUdp(status.udp)}`);
  return 0;
}
