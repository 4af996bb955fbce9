/**
 * Runs probes on several hosts to test the paths between the hosts. Each host needs one `ssh`
 * session, regardless of the number of paths.
 *
 * Probes send from the ports that the processes will use, because stateful firewalls treat other
 * ports differently. All probes listen before any sends, so silence means that the path is blocked.
 * A deployed peer that holds the port answers probes itself. The comparison server couldn't
 * diagnose this: it notices only after a timeout, and can't tell the direction.
 */

import type { Millis } from "../../../base/process.ts";
import { OUTPUT_MARKER, skipPreamble } from "../ssh/preamble.ts";
import { waitAtMost } from "../../../os/pause.ts";
import type { NetworkPath, PathUpdate } from "../../protocol/messages.ts";
import { PathResults } from "../../protocol/path_results.ts";
import { extractErrorLine, readLines, readTail } from "../child_output.ts";
import { closeInput, signalChild, waitOrKill, writeText } from "../launcher.ts";
import {
  buildExecScript,
  type InstalledHost,
  type RemoteExecutable,
} from "../remote_executable.ts";
import type { SshHost } from "../ssh/ssh_host.ts";
import { PROBE_OPTION } from "./probe_entry.ts";
import type {
  ProbeCommand,
  ProbePlan,
  ProbePort,
  ProbeReady,
  ProbeStarted,
} from "./probe_messages.ts";

/**
 * The check stops after this many send rounds without a new result. These rounds take 3.5 s, or
 * longer on busy hosts, which covers TCP's SYN retransmissions after 1 s and 3 s.
 */
const MAX_QUIET_ROUNDS = 7;
/** The timeout for output from a probe. */
const OUTPUT_TIMEOUT_MS: Millis = 30_000;
/** The timeout for a probe to exit. */
const EXIT_TIMEOUT_MS: Millis = 3000;

export interface ProbedHost extends InstalledHost {
  /** The ports of the host's processes. */
  readonly listen: readonly ProbePort[];
  /** The secret of deployed processes that may already hold these ports, if any. */
  readonly secret: string | null;
}

/** The result of probing one host. */
export interface HostProbeResult {
  /** Why the probe failed; null if it ran. */
  readonly error: string | null;
  readonly taken: ProbeReady["taken"];
  /** The index of another host that is the same machine, if any. */
  readonly sameAs: number | undefined;
  /**
   * The offset of the host's clock from this machine's clock. `clockErrorMs` is the offset's error
   * bound.
   */
  readonly clockMs: Millis;
  readonly clockErrorMs: Millis;
}

export interface NetworkProbeResult {
  /** In the same order as the `hosts` argument. */
  readonly hosts: readonly HostProbeResult[];
  readonly paths: PathResults["outcomes"];
}

/**
 * Tests the paths between hosts, and releases all ports afterwards.
 *
 * @param onProgress Called with the number of finished paths.
 */
export async function probeNetwork(
  hosts: readonly ProbedHost[],
  paths: readonly NetworkPath[],
  signal: AbortSignal,
  onProgress: (done: number, total: number) => void = () => {},
): Promise<NetworkProbeResult> {
  const check = crypto.randomUUID().replaceAll("-", "");
  const sends = paths.some(({ transport }) => transport === "udp");
  const probes = hosts.map(({ ssh, executable, listen, secret }, self) =>
    new HostProbe(ssh, executable, { check, self, listen, secret, sends })
  );
  const killProbes = () => probes.forEach((probe) => probe.kill());
  signal.addEventListener("abort", killProbes);
  try {
    await Promise.all(probes.map((probe) => probe.ready));
    const testablePaths = paths.filter(({ from, to, transport, address }) =>
      probes[from]!.isRunning && probes[to]!.canReply(transport, address.port)
    );
    const results = new PathResults(testablePaths);
    const pathsByHost = Map.groupBy(testablePaths.entries(), ([, { from }]) => from);
    let nextUpdate = Promise.withResolvers<boolean>();
    for (const [self, probe] of probes.entries()) {
      if (!probe.isRunning) continue;
      const targets = (pathsByHost.get(self) ?? []).map(([path, { to, transport, address }]) => {
        const isServed = probes[to]!.findTaken(transport, address.port) !== undefined;
        return { path, transport, ...address, to, isServed };
      });
      probe.start({ targets }, (update) => {
        if (results.apply(self, update)) probes.forEach((otherProbe) => otherProbe.quietRounds = 0);
        nextUpdate.resolve(true);
      });
    }
    while (!results.isComplete && !probes.every((probe) => probe.isQuiet)) {
      onProgress(results.finalCount, testablePaths.length);
      const hasUpdate = await waitAtMost(OUTPUT_TIMEOUT_MS, nextUpdate.promise);
      if (!hasUpdate || signal.aborted) break;
      nextUpdate = Promise.withResolvers();
    }
    await Promise.all(probes.map((probe) => probe.stop()));
    const outcomes = results.outcomes.filter(([{ from, to }]) =>
      probes[from]!.isRunning && probes[to]!.isRunning
    );
    return { hosts: probes.map(({ result }) => result), paths: outcomes };
  } finally {
    signal.removeEventListener("abort", killProbes);
  }
}

/** A handle to the probe process on a host. */
class HostProbe {
  readonly #child: Deno.ChildProcess;
  readonly #ssh: SshHost;
  #readyMessage: ProbeReady = { taken: [] };
  #error: string | null = null;
  #startedAt = 0;
  #clockOffsetMs: Millis = 0;
  #clockErrorMs: Millis = Infinity;
  #onUpdate: (update: PathUpdate) => void = () => {};
  #roundCount = 0;
  #isStopping = false;
  /** The number of send rounds that the probe has completed since the last new result. */
  quietRounds = 0;
  /** Resolves when the probe is listening or has failed. */
  readonly ready: Promise<void>;

  constructor(ssh: SshHost, executable: RemoteExecutable, plan: ProbePlan) {
    this.#ssh = ssh;
    this.#child = ssh.spawn(
      `echo '${OUTPUT_MARKER}'; ${buildExecScript(executable, [PROBE_OPTION])}`,
    );
    this.ready = this.#open(plan);
  }

  get isRunning(): boolean {
    return this.#error === null;
  }

  get result(): HostProbeResult {
    const { taken, sameAs } = this.#readyMessage;
    return {
      taken,
      sameAs,
      error: this.#error,
      clockMs: this.#clockOffsetMs,
      clockErrorMs: this.#clockErrorMs,
    };
  }

  /** Whether no more results are expected from the probe. */
  get isQuiet(): boolean {
    return !this.isRunning || this.quietRounds >= MAX_QUIET_ROUNDS;
  }

  /** Returns the port if another program holds it. */
  findTaken(transport: string, port: number): ProbeReady["taken"][number] | undefined {
    return this.#readyMessage.taken.find((each) =>
      each.transport === transport && each.port === port
    );
  }

  /** Returns whether anything on the host would reply to a probe at this port. */
  canReply(transport: string, port: number): boolean {
    const answers = this.findTaken(transport, port)?.answers ?? true;
    return this.isRunning && (transport !== "udp" || answers);
  }

  start(command: ProbeCommand, onUpdate: (update: PathUpdate) => void): void {
    this.#onUpdate = onUpdate;
    this.#startedAt = Date.now();
    void this.#send(command);
  }

  /** Stops the probe, and resolves when it has released its ports. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    void closeInput(this.#child);
    await waitOrKill(this.#child, EXIT_TIMEOUT_MS);
  }

  kill(): void {
    signalChild(this.#child, "SIGKILL");
  }

  async #open(plan: ProbePlan): Promise<void> {
    const ready = Promise.withResolvers<boolean>();
    const stderr = readTail(this.#child.stderr);
    void readLines(ReadableStream.from(skipPreamble(this.#child.stdout)), (line) => {
      const message = JSON.parse(line);
      if ("taken" in message) {
        this.#readyMessage = message as ProbeReady;
        ready.resolve(true);
      } else if ("clock" in message) this.#measureClockOffset(message as ProbeStarted);
      else this.#handleUpdate(message);
    }).catch(() => {}).then(() => {
      ready.resolve(false);
      if (!this.#isStopping) this.#error = "it has exited";
      this.#onUpdate({});
    });
    let fallbackReason = "it exited immediately";
    const timer = setTimeout(() => {
      fallbackReason = `it hasn't answered for ${OUTPUT_TIMEOUT_MS / 1000} s`;
      ready.resolve(false);
    }, OUTPUT_TIMEOUT_MS);
    await this.#send(plan);
    const isReady = await ready.promise;
    clearTimeout(timer);
    if (isReady) return;
    this.kill();
    const { code } = await this.#child.status;
    const output = await stderr;
    const reason = code === 0 ? null : extractErrorLine(output);
    this.#error = await this.#ssh.explainTransportError(code, output) ?? reason ??
      fallbackReason;
  }

  #handleUpdate(update: PathUpdate): void {
    const { rounds = 0 } = update;
    this.quietRounds += rounds - this.#roundCount;
    this.#roundCount = rounds;
    this.#onUpdate(update);
  }

  #measureClockOffset({ clock }: ProbeStarted): void {
    const now = Date.now();
    this.#clockErrorMs = (now - this.#startedAt) / 2;
    this.#clockOffsetMs = clock - (now + this.#startedAt) / 2;
  }

  async #send(message: ProbePlan | ProbeCommand): Promise<void> {
    await writeText(this.#child, `${JSON.stringify(message)}\n`);
  }
}
