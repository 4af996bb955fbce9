/**
 * Keeps a temporary node in the ring after its `lock` has exited, as long as another node holds or
 * awaits the lock. Otherwise the majority would leave with the commands that didn't get the lock.
 *
 * A background process takes the node over. A start may take longer than the outage that a holder
 * survives, so the process first loads its code and reports that on stdout. The temporary node then
 * leaves, and sends the settings on stdin. The process opens the node, and reports the result.
 */

import type { Millis } from "../../base/process.ts";
import { Authenticator } from "../../net/authenticator.ts";
import { cipherFromSecretLine } from "../../net/secret_file.ts";
import { libc } from "../../os/libc.ts";
import { listInheritableDescriptors } from "../../os/open_files.ts";
import { pause, waitAtMost } from "../../os/pause.ts";
import { spawnSelf } from "../../os/self_command.ts";
import { LINGER_FLAG } from "./linger_entry.ts";
import type { LockHandle } from "./ring_lock.ts";
import { isAddressInUse } from "./ring_machines.ts";
import { RingNode, type TokenRingHostOptions } from "./ring_node.ts";

/** The node leaves once the lock has been idle for this long, which spans a hop of the token. */
const IDLE_MS: Millis = 1000;
const POLL_INTERVAL_MS: Millis = 50;
const REPORT_TIMEOUT_MS: Millis = 10_000;

/** The report of a step that has succeeded. Any other text describes a failure. */
const SUCCESS = "ok";

export interface LingerOptions extends TokenRingHostOptions {
  /** The ring's secret as text, since its file may be a pipe; null for an open ring. */
  readonly secretLine: string | null;
}

/** What the process reads from stdin, as JSON. */
interface LingerSettings extends Omit<LingerOptions, "onEvent" | "authenticator"> {
  /** The process closes these, so that nobody waits for it at a pipe or a file lock. */
  readonly inheritedDescriptors: readonly number[];
}

/** Releases a temporary node's lock, and leaves the ring or hands the node over. */
export async function leaveOrLinger(
  node: RingNode,
  handle: LockHandle | null,
  options: LingerOptions,
): Promise<void> {
  // A node that is leaving already is being replaced.
  const mayLinger = !node.isLeaving;
  const isNeeded = mayLinger && node.isNeeded;
  // Dismiss the waiting clients first, or they would get the lock from a node that is about to exit.
  const dismissed = isNeeded ? node.dismissClients() : node.leave();
  await handle?.unlock();
  await dismissed;
  // A request may also have arrived while the node was leaving.
  if (!isNeeded && !(mayLinger && node.isNeeded)) return;
  await handOver(node, options).catch(async (error: Error) => {
    const reason = `this node can't stay in the ring (${error.message}), so another machine may ` +
      "lose the lock: run a permanent node on each machine";
    options.onEvent({ type: "warning", reason });
    await node.leave();
  });
}

async function handOver(node: RingNode, options: LingerOptions): Promise<void> {
  const { authenticator: _authenticator, deadNames: _deadNames, ...nodeSettings } = options;
  const settings: LingerSettings = {
    ...nodeSettings,
    inheritedDescriptors: listInheritableDescriptors(),
  };
  const child = spawnSelf([LINGER_FLAG], {
    stdin: "piped",
    stdout: "piped",
    stderr: "null",
    detached: true,
  });
  const reports = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
  try {
    await expectSuccess(reports);
    await node.leave();
    await new Blob([JSON.stringify(settings)]).stream().pipeTo(child.stdin);
    await expectSuccess(reports);
  } finally {
    child.unref();
  }
}

async function expectSuccess(reports: ReadableStreamDefaultReader<string>): Promise<void> {
  let report = "its background process doesn't respond";
  await waitAtMost(REPORT_TIMEOUT_MS, reports.read().then(({ value }) => report = value ?? report));
  if (report !== SUCCESS) throw new Error(report);
}

/** The background process. Returns its exit code. */
export async function runLingeringNode(): Promise<number> {
  const stop = new AbortController();
  Deno.addSignalListener("SIGTERM", () => stop.abort());
  await report(SUCCESS);
  const settings: LingerSettings = await new Response(Deno.stdin.readable).json();
  const { inheritedDescriptors, secretLine } = settings;
  for (const descriptor of inheritedDescriptors) libc("close")(descriptor);
  const cipher = secretLine === null ? null : cipherFromSecretLine(secretLine);
  const authenticator = new Authenticator(cipher, () => {});
  try {
    for (let isNeeded = true; isNeeded;) {
      const node = await RingNode.open({ ...settings, authenticator, onEvent: () => {} });
      await report(SUCCESS);
      await waitUntilIdle(node, settings.leaseMs, stop.signal);
      const isDismissed = node.isLeaving || stop.signal.aborted;
      await node.leave();
      isNeeded = !isDismissed && node.isNeeded;
    }
    return 0;
  } catch (error) {
    // If the address is taken, another `lock` or a permanent node has become the node.
    await report(isAddressInUse(error) ? SUCCESS : (error as Error).message);
    return 1;
  }
}

async function waitUntilIdle(node: RingNode, leaseMs: Millis, stop: AbortSignal): Promise<void> {
  const startedAt = performance.now();
  let usedAt = startedAt;
  while (performance.now() < usedAt + IDLE_MS && !node.isLeaving && !stop.aborted) {
    await Promise.race([pause(POLL_INTERVAL_MS), node.failed]);
    const { epoch, waiting } = node.status;
    // An outage may delay the holder's first heartbeat to this process.
    const isUnknown = epoch === 0 && performance.now() < startedAt + leaseMs;
    if (isUnknown || node.isNeeded || node.isHolding || waiting > 0) usedAt = performance.now();
  }
}

async function report(text: string): Promise<void> {
  await Deno.stdout.write(new TextEncoder().encode(text)).catch(() => {}); // `lock` has exited.
}
