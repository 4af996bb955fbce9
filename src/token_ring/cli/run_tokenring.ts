/**
 * What `mpcomm tokenring` does: a node with a user; and with `status`, a question to the node that runs.
 *
 * @module
 */

import { openDoor } from "../../core/cli/secret_option.ts";
import { serve } from "../../core/cli/service.ts";
import { Prompt } from "../../core/cli/terminal/prompt.ts";
import { nameList } from "../../core/cli/quote.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { UsageError } from "../../core/cli/exit_codes.ts";
import type { Door } from "../../core/host/door.ts";
import { RingClient } from "../host/ring_client.ts";
import { addressOf, type RingMachine } from "../host/ring_machines.ts";
import type { RingEvent, RingNode } from "../host/ring_node.ts";
import { openToStay } from "../host/ring_place.ts";
import { asUsageError, listenOf, loadMachines, nextOf, placeOf } from "./machines_file.ts";
import { RING_METRICS } from "./ring_metrics.ts";
import type { TokenringOptions } from "./tokenring_options.ts";
import { describeStatus, TokenringOutput } from "./tokenring_output.ts";
import { TokenringSession } from "./tokenring_session.ts";
import { hintIfAlone, warnIfExposed, warnIfHidden } from "../../core/cli/warnings.ts";

/** Who a node is in the file. */
interface Place {
  readonly self: number;
  readonly next: number | null;
}

/** Takes part until it is told to stop; returns the exit code. */
export async function runTokenring(
  options: TokenringOptions,
  terminal: Terminal,
): Promise<number> {
  using prompt = new Prompt(terminal);
  const { signals } = prompt;
  const machines = await loadMachines(options.machines, (text) => terminal.warn(text));
  const door = await openDoor(options, terminal);
  const place = await placeIn(machines, options, terminal, prompt);
  if (place === null) return signals.exitCode(0);
  const { name } = machines[place.self]!;
  using output = new TokenringOutput(terminal, name);
  const listen = await listenOf(options, machines[place.self]!, terminal);
  const opened = await openNode(
    { ...options, listen },
    door,
    machines,
    place,
    output,
    signals.stop,
  );
  if (opened === null) return signals.exitCode(0);
  const [node, tell] = opened;
  const session = new TokenringSession(node, output);
  const isAlone = () => {
    const { hasQuorum, reached } = node.status;
    return hasQuorum === null ? null : !hasQuorum && reached <= 1;
  };
  using _hint = hintIfAlone(machines, isAlone, terminal);
  try {
    warnIfExposed(node.address.host, door, terminal);
    // With --listen, a proxy may stand between a loopback address and the others.
    if (listen === undefined) {
      warnIfHidden(node.address.host, machines[place.self]!, machines, terminal);
    }
    output.listening(node.address, machines.length, node.isStarted);
    serve(terminal, door, RING_METRICS, () => node.figures);
    tell((event) => session.follow(event));
    node.user = session;
    if (options.start && !node.isStarted) session.do("start");
    await prompt.open({ output, feed: (line) => session.feed(line) });
    await Promise.race([signals.untilStopped(), session.quit, node.failed]);
  } finally {
    prompt.close();
    node.user = null;
    session.end();
    await node.leave();
  }
  return signals.exitCode(node.isEndUnsaved ? 1 : 0);
}

/** Opens the node, or returns null if stopped before that. Warnings are told at once, and what else
 * happens before somebody listens is told then. */
async function openNode(
  { lease, pace, state, listen, dead }: TokenringOptions,
  door: Door,
  machines: readonly RingMachine[],
  place: Place,
  output: TokenringOutput,
  stop: AbortSignal,
): Promise<[RingNode, (listener: (event: RingEvent) => void) => void] | null> {
  const early: RingEvent[] = [];
  let onEvent = (event: RingEvent): void => {
    if (event.type === "warning") output.report(event, false);
    else early.push(event);
  };
  const options = {
    machines,
    ...place,
    leaseMs: lease,
    paceMs: pace,
    stateFile: state,
    listen,
    dead,
    door,
    onEvent: (event: RingEvent) => onEvent(event),
  };
  const node = await openToStay(options, stop).catch((error) => {
    throw asUsageError(error);
  });
  if (node === null) return null;
  return [node, (listener) => {
    onEvent = listener;
    for (const event of early) listener(event);
  }];
}

/** Who the node is; null if the input ends, or a signal comes, while it is asked for. */
async function placeIn(
  machines: readonly RingMachine[],
  { name, next, machines: path }: TokenringOptions,
  terminal: Terminal,
  prompt: Prompt,
): Promise<Place | null> {
  if (name !== undefined || !terminal.interactive) {
    const self = placeOf(name, machines, "--name", path);
    return { self, next: nextOf({ next, path, self }, machines) };
  }
  const names = machines.map((machine) => machine.name);
  const accept = (answer: string, choice: readonly string[]) => {
    if (choice.includes(answer)) return names.indexOf(answer);
    throw new UsageError(`one of ${nameList(choice)}`);
  };
  const self = await prompt.ask("Your name?", (answer) => accept(answer, names));
  if (self === null) return null;
  if (next !== undefined || machines.length === 1) {
    return { self, next: nextOf({ next, path, self }, machines) };
  }
  const following = (self + 1) % machines.length;
  const others = names.toSpliced(self, 1);
  const chosen = await prompt.ask(
    `Pass the token to whom? [${names[following]}]`,
    (answer) => answer === "" ? following : accept(answer, others),
  );
  return chosen === null ? null : { self, next: chosen === following ? null : chosen };
}

/** Prints how the node is that runs; returns the exit code. */
export async function runTokenringStatus(
  options: TokenringOptions,
  terminal: Terminal,
): Promise<number> {
  const { machines: path, name, lease } = options;
  const door = await openDoor(options, terminal);
  const machines = await loadMachines(path, (text) => terminal.warn(text));
  const self = placeOf(name, machines, "--name", path);
  const listen = await listenOf(options, machines[self]!, terminal);
  const client = await RingClient.connect(
    await addressOf({ machines, self, leaseMs: lease, door, listen }),
  );
  try {
    const status = await client.status();
    terminal.event({ event: "status", ...status });
    terminal.result(describeStatus(status, null));
  } finally {
    client.close();
  }
  return 0;
}
