/** Runs `mpcomm gossip`: an interactive gossip node. */

import type { Millis } from "../../base/process.ts";
import { plural } from "../../base/plural.ts";
import { Random } from "../../base/random.ts";
import { AUTHENTICATOR_METRICS } from "../../cli/common_metrics.ts";
import type { Warn } from "../../cli/config_files/config_file.ts";
import { inputError } from "../../cli/exit_codes.ts";
import { findMachinesFile } from "../../cli/local_node.ts";
import type { GroupMember } from "../../cli/members_file.ts";
import { ChatGenerator } from "../../cli/random_lines.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { reportReadiness, serveMetrics } from "../../cli/service.ts";
import { Prompt } from "../../cli/terminal/prompt.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { resolveSocketOptions } from "../../cli/udp_option.ts";
import {
  describeMalformed,
  explainBinding,
  hintIfAlone,
  warnIfBoundToLoopback,
} from "../../cli/warnings.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { SYSTEM_CLOCK } from "../../net/emulation/link_clock.ts";
import { pause } from "../../os/pause.ts";
import { GossipHost, type GossipHostOptions } from "../host/gossip_host.ts";
import type { GossipOptions } from "./gossip_command_options.ts";
import { chooseSelfAndPeers, loadGossipMachines, type SelfAndPeers } from "./gossip_machines.ts";
import { GOSSIP_METRICS } from "./gossip_metrics.ts";
import { GossipOutput } from "./gossip_output.ts";
import { GossipSession } from "./gossip_session.ts";
import { selectedReaction } from "./mongering_options.ts";
import { loadWords } from "./word_list.ts";

/** A node that takes longer than this to leave says why. */
const LEAVE_NOTICE_MS: Millis = 1000;

/** Runs a node until it is stopped. Returns the exit code. */
export async function runGossip(options: GossipOptions, terminal: Terminal): Promise<number> {
  using prompt = new Prompt(terminal);
  const { signals } = prompt;
  const path = await findMachinesFile(options.machines, terminal);
  const machines = await loadGossipMachines(path, (text) => terminal.warn(text));
  const words = await loadWords(options.words, (text) => terminal.warn(text)).catch((error) => {
    throw inputError(error, "--words");
  });
  const authenticator = await createAuthenticator(options, terminal);
  const selfAndPeers = await chooseSelfAndPeers(machines, options, terminal, prompt);
  if (selfAndPeers === null) return signals.exitCode(0);
  const { name: self } = selfAndPeers.self;
  const output = new GossipOutput(terminal, self);
  let session: GossipSession | null = null;
  const node = await openNode(
    options,
    selfAndPeers,
    authenticator,
    (event) => session?.handleEvent(event),
    (reason) => terminal.warn(reason),
  );
  node.setMachines(machines);
  session = new GossipSession({ machines, self }, node, output);
  const generator = createGenerator(words, (word) => void node.say(word));
  const { peers } = selfAndPeers;
  using _hint = hintIfAlone(
    machines,
    () => peers.length > 0 && node.report.up + node.report.down === 0,
    terminal,
  );
  await using _watcher = watchMachines(
    path,
    machines,
    (machines) => {
      node.setMachines(machines);
      session.updateMachines(machines);
    },
    (text) => terminal.warn(text),
  );
  try {
    explainBinding(
      { listen: options.listen, listed: selfAndPeers.self.address },
      node.address,
      terminal,
    );
    const usesFileAddress = options.listen === undefined && options.advertise === undefined;
    if (usesFileAddress) {
      warnIfBoundToLoopback(node.address.host, selfAndPeers.self, machines, terminal);
    }
    output.printListening(node.address, selfAndPeers.peers);
    serveMetrics(terminal, AUTHENTICATOR_METRICS, () => authenticator);
    serveMetrics(terminal, GOSSIP_METRICS, () => node.report);
    reportReadiness(terminal, { isReady: false, status: "fetching the earlier rumors" });
    void node.whenReady.then(() => reportReadiness(terminal, { isReady: true, status: "" }));
    session.addInitialPeers(selfAndPeers.peers);
    const { generate: perSecond = 0 } = options;
    if (perSecond > 0) generator.start(perSecond);
    await prompt.open({
      output,
      // As after `quit`, ignore the remaining lines: a node that is leaving could lose a new rumor.
      feed: (line) => signals.stop.aborted ? undefined : session.feed(line),
    });
    await Promise.race([signals.untilStopped(), session.quit, node.failed]);
    generator.stop();
    reportReadiness(terminal, { isReady: false, status: "handing over its rumors" });
    const notice = "Waiting for another node to take over the stored rumors";
    const timer = setTimeout(() => terminal.notice(notice), LEAVE_NOTICE_MS);
    await Promise.race([node.leave(), node.failed]).finally(() => clearTimeout(timer));
  } finally {
    generator.stop();
    prompt.close();
    await node.close();
    // A node that loses a name conflict prints its summary too.
    printSummary(node, output, terminal);
  }
  const { abandonedCount } = node.report;
  if (abandonedCount === 0) return signals.exitCode(0);
  throw new Error(
    `no other node has confirmed that it has ${
      plural(abandonedCount, "rumor")
    } that ${self} stored, ` +
      "though one may be running. Check with 'list' at another node, and 'say' again what is missing",
  );
}

function printSummary(node: GossipHost, output: GossipOutput, terminal: Terminal): void {
  output.printSummary(node.report);
  const { malformed, unconfirmedCount } = node.report;
  if (unconfirmedCount > 0) {
    terminal.warn(`No other node has confirmed ${unconfirmedCount} of your rumors`);
  }
  if (malformed > 0) terminal.warn(describeMalformed(malformed));
}

function openNode(
  options: GossipOptions,
  { self, usesNeighbors }: SelfAndPeers,
  authenticator: Authenticator,
  onEvent: GossipHostOptions["onEvent"],
  onWarning: Warn,
): Promise<GossipHost> {
  return GossipHost.open({
    ...self,
    listen: options.listen,
    advertise: options.advertise,
    mode: options.mode,
    stop: options.stop,
    k: options.k,
    fanout: options.fanout,
    usesNeighbors,
    intervalMs: options.interval,
    antiEntropyMs: options.antiEntropy,
    reaction: selectedReaction(options),
    link: options.link,
    socketOptions: resolveSocketOptions(options),
    authenticator,
    onEvent,
    onWarning,
  });
}

function createGenerator(words: readonly string[], say: (word: string) => void): ChatGenerator {
  const random = new Random([...crypto.getRandomValues(new Uint32Array(2))]);
  return new ChatGenerator(random, say, SYSTEM_CLOCK, (random) => {
    return random.pick(words);
  });
}

/**
 * How often the machines file is polled. Polling also detects a file that is replaced through a
 * symbolic link, as Kubernetes does.
 */
const POLL_INTERVAL_MS: Millis = 1000;

/**
 * Reloads the machines file when it changes. This is the only way to find a node that has restarted
 * at a new address and knows no other node. Calls `onPoll` with the latest valid contents after
 * each poll, until the watcher is disposed of.
 *
 * @param machines The initial contents.
 * @param warn Called once for each invalid version of the file.
 */
export function watchMachines(
  path: string,
  machines: readonly GroupMember[],
  onPoll: (machines: readonly GroupMember[]) => void,
  warn: Warn,
  pollMs: Millis = POLL_INTERVAL_MS,
): AsyncDisposable {
  const stop = new AbortController();
  const pollLoop = poll();
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await pollLoop;
    },
  };

  async function poll(): Promise<void> {
    let previousVersion: string | null = null;
    let loadedVersion: string | null = null;
    for (await pause(pollMs, stop.signal); !stop.signal.aborted; await pause(pollMs, stop.signal)) {
      const version = await fileVersion(path);
      // A file that has just changed may be half written.
      if (version !== null && version === previousVersion && version !== loadedVersion) {
        loadedVersion = version;
        try {
          machines = await loadGossipMachines(path, () => {}); // Warnings were printed at start-up.
        } catch (error) {
          warn(`${(error as Error).message}; keeping the previous addresses`);
        }
      }
      previousVersion = version;
      if (!stop.signal.aborted) onPoll(machines);
    }
  }
}

/**
 * Returns a string that changes whenever the file changes. Returns null if the file is missing or
 * is a pipe, since a pipe can't be read twice.
 */
async function fileVersion(path: string): Promise<string | null> {
  const info = await Deno.stat(path).catch(() => null);
  return info?.isFile ? `${info.ino} ${info.size} ${info.mtime?.getTime()}` : null;
}
