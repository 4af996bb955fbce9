/** Runs `mpcomm gossip`: an interactive gossip node. */

import { Random } from "../../base/random.ts";
import { inputError } from "../../cli/exit_codes.ts";
import { ChatGenerator } from "../../cli/random_lines.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { serve } from "../../cli/service.ts";
import { Prompt } from "../../cli/terminal/prompt.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import {
  describeMalformed,
  hintIfAlone,
  warnIfBoundToLoopback,
  warnIfExposed,
} from "../../cli/warnings.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { SYSTEM_CLOCK } from "../../net/emulation/link_clock.ts";
import { GossipHost, type GossipHostOptions } from "../host/gossip_host.ts";
import type { GossipOptions } from "./gossip_command_options.ts";
import { chooseSelfAndPeers, type GossipStart, loadGossipMachines } from "./gossip_machines.ts";
import { GOSSIP_METRICS } from "./gossip_metrics.ts";
import { GossipOutput } from "./gossip_output.ts";
import { GossipSession } from "./gossip_session.ts";
import { watchMachines } from "./machines_watcher.ts";
import { selectedReaction } from "./mongering_options.ts";
import { loadWords } from "./word_list.ts";

/** Runs a node until it is stopped. Returns the exit code. */
export async function runGossip(options: GossipOptions, terminal: Terminal): Promise<number> {
  using prompt = new Prompt(terminal);
  const { signals } = prompt;
  const { machines: path } = options;
  const machines = await loadGossipMachines(path, (text) => terminal.warn(text));
  const words = await loadWords(options.words).catch((error) => {
    throw inputError(error, "--words");
  });
  const authenticator = await createAuthenticator(options, terminal);
  const start = await chooseSelfAndPeers(machines, options, terminal, prompt);
  if (start === null) return signals.exitCode(0);
  const { name: self } = start.self;
  const output = new GossipOutput(terminal, self);
  let session: GossipSession | null = null;
  const node = await openNode(
    options,
    start,
    authenticator,
    (event) => session?.handleEvent(event),
  );
  session = new GossipSession({ machines, path, self }, node, output);
  const generator = createGenerator(words, (word) => void node.say(word));
  const { peers } = start;
  using _hint = hintIfAlone(
    machines,
    () => peers.length > 0 && node.report.up + node.report.down === 0,
    terminal,
  );
  await using _watcher = watchMachines(
    path,
    machines,
    (machines) => session.updateMachines(machines),
    (text) => terminal.warn(text),
  );
  try {
    warnIfExposed(node.address.host, authenticator, terminal);
    const isAsInFile = options.listen === undefined && options.advertise === undefined;
    if (isAsInFile) warnIfBoundToLoopback(node.address.host, start.self, machines, terminal);
    output.listening(node.address, start.peers);
    serve(terminal, authenticator, GOSSIP_METRICS, () => node.report);
    session.addInitialPeers(start.peers);
    if (options.generate !== undefined) generator.start(1000 / options.generate);
    await prompt.open({ output, feed: (line) => session.feed(line) });
    await Promise.race([signals.untilStopped(), session.quit, node.failed]);
    generator.stop();
    await node.leave();
  } finally {
    generator.stop();
    prompt.close();
    await node.close();
    // A node that loses a name conflict prints its summary too.
    printSummary(node, output, terminal);
  }
  return signals.exitCode(0);
}

function printSummary(node: GossipHost, output: GossipOutput, terminal: Terminal): void {
  output.summary(node.report);
  const { malformed, unheard } = node.report;
  if (unheard > 0) {
    terminal.warn(`No other node has confirmed ${unheard} of the rumors said here`);
  }
  if (malformed > 0) terminal.warn(describeMalformed(malformed));
}

function openNode(
  { mode, blind, stop, k, fanout, interval, antiEntropy, link, listen, advertise }: GossipOptions,
  { self }: GossipStart,
  authenticator: Authenticator,
  onEvent: GossipHostOptions["onEvent"],
): Promise<GossipHost> {
  return GossipHost.open({
    ...self,
    listen,
    advertise,
    mode,
    stop,
    k,
    fanout,
    intervalMs: interval,
    antiEntropyMs: antiEntropy,
    reaction: selectedReaction({ blind }),
    ...(link === undefined ? {} : { link }),
    authenticator,
    onEvent,
  });
}

function createGenerator(words: readonly string[], say: (word: string) => void): ChatGenerator {
  const random = new Random([...crypto.getRandomValues(new Uint32Array(2))]);
  return new ChatGenerator(random, say, SYSTEM_CLOCK, (random) => {
    return words[random.below(words.length)]!;
  });
}
