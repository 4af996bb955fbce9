/** Runs `mpcomm chat`. */

import { Random } from "../../base/random.ts";
import { chooseLocalNode, findMachinesFile } from "../../cli/local_node.ts";
import { givenName } from "../../cli/node_options.ts";
import { ChatGenerator } from "../../cli/random_lines.ts";
import { createAuthenticator } from "../../cli/secret_option.ts";
import { serve } from "../../cli/service.ts";
import type { Signals } from "../../cli/signals.ts";
import { Prompt } from "../../cli/terminal/prompt.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { resolveSocketOptions } from "../../cli/udp_option.ts";
import { describeMalformed, hintIfAlone } from "../../cli/warnings.ts";
import { GROUP_METRICS } from "../../multicast/cli/group_metrics.ts";
import {
  createManagerSource,
  createStaticSource,
  loadGroupMembers,
  warnAboutAddress,
} from "../../multicast/cli/group_source.ts";
import { createTracePrinter } from "../../multicast/cli/trace_option.ts";
import type { GroupSource } from "../../multicast/host/named_group_host.ts";
import type { TraceListener } from "../../multicast/protocol/trace/trace_event.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { type ChatEvent, type ChatHost, openChat } from "../host/chat_host.ts";
import type { ChatOptions } from "./chat_options.ts";
import { ChatOutput } from "./chat_output.ts";
import { ChatSession } from "./chat_session.ts";

/** The user's name, and the group to join. */
interface Membership {
  readonly name: string;
  readonly group: GroupSource;
}

/** The user gets a notice if leaving takes longer than this. */
const SLOW_LEAVE_NOTICE_MS = 1500;

/** Runs a chat member until it is stopped, and returns the exit code. */
export async function runChat(options: ChatOptions, terminal: Terminal): Promise<number> {
  using prompt = new Prompt(terminal);
  const { signals } = prompt;
  const membership = await chooseMembership(options, terminal, prompt);
  if (membership === null) return signals.exitCode(0);
  const { name, group: groupSource } = membership;
  const authenticator = await createAuthenticator(options, terminal);
  const { listen, witness } = options;
  using output = new ChatOutput(terminal, name);
  const random = createRandom(name, options.seed);
  const session = new ChatSession({
    output,
    isWitness: witness,
    generatePerSecond: witness ? 0 : options.generate ?? 0,
    createGenerator: (sendLine) => new ChatGenerator(random, sendLine),
  });
  const onTrace = options.trace ? createTracePrinter(terminal) : undefined;
  const onEvent = (event: ChatEvent): void => {
    session.handleEvent(event);
    if (event.type !== "listening") return;
    warnAboutAddress(
      event.address,
      { name, group: groupSource, listen },
      terminal,
    );
  };
  const host = await openHost(options, membership, authenticator, signals.stop, onTrace, onEvent);
  if (host === null) return signals.exitCode(0);
  const isAlone = () =>
    !host.memberStatuses.some(({ state, self }) => state !== "missing" && !self);
  using _hint = hintIfAlone(
    groupSource.kind === "static" ? groupSource.members : [],
    isAlone,
    terminal,
  );
  try {
    session.attach(host);
    serve(terminal, authenticator, GROUP_METRICS, () => host.stats);
    await prompt.open({
      output,
      feed: (line) => session.handleScriptLine(line, signals.stop),
      onTypedLine: (line) => session.handleTypedLine(line),
      onQuit: () => session.end(),
      needsTerminal: !witness,
    });
    await Promise.race([signals.untilStopped(), session.quit]);
    terminal.checkForHangUp();
    session.end();
    prompt.close();
    if (session.rejectionReason === null) await leaveChat(host, signals, output);
    else await host.leave();
  } finally {
    prompt.close();
    await host.close();
  }
  const { malformedCount } = host;
  const undeliveredCount = host.group.unreplicatedCount + session.backlogLength;
  if (undeliveredCount > 0) output.reportUndelivered(undeliveredCount);
  if (session.rejectionReason !== null) throw new Error(session.rejectionReason);
  if (malformedCount > 0) terminal.warn(describeMalformed(malformedCount));
  // A person has seen the warning, and could type the line again.
  const hasSkippedLines = session.refusedCount > 0 && !terminal.isStdinTerminal;
  return signals.exitCode(undeliveredCount > 0 || hasSkippedLines ? 1 : 0);
}

/** Returns null if the input ends or a signal arrives while the user is asked for a name. */
async function chooseMembership(
  options: ChatOptions,
  terminal: Terminal,
  prompt: Prompt,
): Promise<Membership | null> {
  const { machines, manager, advertise } = options;
  const name = givenName(options);
  // The command's check has ensured that a name comes with --manager.
  if (manager !== undefined) {
    return { name: name!, group: createManagerSource({ manager, advertise }) };
  }
  const path = await findMachinesFile(machines, terminal, "--machines FILE or --manager HOST:PORT");
  const members = await loadGroupMembers("--machines", path, (text) => terminal.warn(text));
  const self = await chooseLocalNode(name, members, terminal, prompt);
  return self === null ? null : { name: self.name, group: createStaticSource(members, advertise) };
}

/**
 * Opens the chat host, or returns null if `stop` ends the wait for a manager. Events are buffered
 * until the host is open or warns, so that a failed start prints only its error.
 */
async function openHost(
  options: ChatOptions,
  { name, group }: Membership,
  authenticator: Authenticator,
  stop: AbortSignal,
  onTrace: TraceListener | undefined,
  onEvent: (event: ChatEvent) => void,
): Promise<ChatHost | null> {
  const { listen, link } = options;
  const bufferedReports: (() => void)[] = [];
  let emit: (report: () => void) => void = (report) => bufferedReports.push(report);
  const stopBuffering = (): void => {
    emit = (report) => report();
    for (const report of bufferedReports.splice(0)) report();
  };
  const host = await openChat({
    name,
    group,
    authenticator,
    signal: stop,
    socketOptions: resolveSocketOptions(options),
    ...(listen === undefined ? {} : { listen }),
    ...(link === undefined ? {} : { link }),
    onEvent: (event) => {
      if (event.type === "warning") stopBuffering();
      emit(() => onEvent(event));
    },
    onTrace: onTrace && ((event) => emit(() => onTrace(event))),
  }).catch((error) => {
    if (!stop.aborted) throw error;
    return null;
  });
  if (host !== null) stopBuffering();
  return host;
}

/** Creates the PRNG for generated lines. Mixing in the name lets a whole group share one seed. */
function createRandom(
  name: string,
  seed = crypto.getRandomValues(new Uint32Array(1))[0]!,
): Random {
  return new Random([seed, ...Array.from(name, (character) => character.codePointAt(0)!)]);
}

/**
 * Leaves the chat gracefully. After `/quit`, one SIGINT or SIGTERM ends the wait for the other
 * members. If a signal stopped the chat, a second signal is needed. SIGHUP (a closed terminal
 * window) never ends the wait.
 */
async function leaveChat(host: ChatHost, signals: Signals, output: ChatOutput): Promise<void> {
  output.reportLeaving(host.group.inFlightCount);
  const noticeTimer = setTimeout(() => {
    output.notice("The others haven't answered yet; press Ctrl-C to quit immediately");
  }, SLOW_LEAVE_NOTICE_MS);
  const leavePromise = host.leave();
  const isInterruptible = !signals.stop.aborted;
  if (isInterruptible) await Promise.race([leavePromise, signals.untilStopped()]);
  const { caught } = signals;
  if (!isInterruptible || caught !== "SIGINT" && caught !== "SIGTERM") await leavePromise;
  clearTimeout(noticeTimer);
}
