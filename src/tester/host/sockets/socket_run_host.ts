/** Executes a run of socket programs with real processes, on a virtual network. */

import type { Buffer } from "node:buffer";
import { addAbortListener } from "node:events";
import { existsSync, readdirSync } from "node:fs";
import { resolve } from "node:path";
import { indicesWhere } from "../../../base/indices.ts";
import { sumBy } from "../../../base/sum.ts";
import type { Millis } from "../../../base/process.ts";
import { CommandError, findCommand } from "../../../os/find_command.ts";
import { tryToRead } from "../../../os/open_files.ts";
import { WakeUpTimer } from "../../../os/wake_up_timer.ts";
import type { RunRecord } from "../../protocol/run_record.ts";
import type { NetworkRecord } from "../../protocol/sockets/network_record.ts";
import { type Instance, instantiate, type Scenario } from "../../protocol/sockets/scenario.ts";
import type { NetworkRequest, Step } from "../../protocol/sockets/script.ts";
import type { HostLog, HostRecord, SocketRunRecord } from "../../protocol/sockets/socket_record.ts";
import { type EntryCount, type RunRules, SocketRun } from "../../protocol/sockets/socket_run.ts";
import { Reaper } from "../reaper.ts";
import { RunClock } from "../run_clock.ts";
import { planSandbox, receivedRequest } from "../sandbox_plan.ts";
import type { RunHooks, RunResult } from "../test_run_host.ts";
import { Transcript } from "../transcript.ts";
import { type OutputStream, type ProcessListener, SocketProcess } from "./socket_process.ts";
import { type NetworkSettings, VirtualNetwork } from "./virtual_network.ts";
import { WorkingFolders } from "./working_folders.ts";

export interface SocketRunSettings extends RunRules {
  readonly scenario: Scenario;
  /** The programs' folder, of which each host gets a copy. */
  readonly folder: string;
  /** The memory limit of a program, including its children. */
  readonly memoryBytes: number;
  readonly network: Omit<NetworkSettings, "hosts">;
  readonly countEntries: (log: Uint8Array) => EntryCount;
  /** Returns the part of a log that the script's checks see. */
  readonly selectText: (log: Uint8Array) => string;
}

export interface SocketRunHooks extends Omit<RunHooks, "onStopped" | "onProgress"> {
  readonly onStdout?: ((host: number, bytes: Uint8Array) => void) | undefined;
  /** Called four times a second. Entries are counted only if a number of them is expected. */
  readonly onProgress?: ((elapsedMs: Millis, entryCounts: readonly number[]) => void) | undefined;
}

/** The record's nodes are the hosts, and its plan has only the faults that began. */
export interface SocketRunResult extends RunResult, SocketRunRecord {}

/**
 * Executes a run, and leaves no process or file behind. Returns null if it was stopped.
 *
 * @throws {Error} if a command is missing, or the folders or the network can't be set up.
 */
export async function executeSocketRun(
  settings: SocketRunSettings,
  hooks: SocketRunHooks,
): Promise<SocketRunResult | null> {
  const { scenario, folder } = settings;
  let host: SocketRunHost | null = null;
  await using reaper = new Reaper(() => host?.inspect());
  const folders = new WorkingFolders(reaper.folder, folder, scenario);
  const programFiles = tryToRead(() => readdirSync(folder)) ?? [];
  const { instances, script } = instantiate(scenario, folders, programFiles);
  await checkCommands(instances, scenario, folder);
  const request = receivedRequest();
  const commands = instances.map(({ command }) => command);
  const sandbox = request && planSandbox(request, reaper.folder, commands);
  const notes = await folders.create(instances, sandbox, hooks.stop);
  if (hooks.stop.aborted) return null;
  await using network = await VirtualNetwork.open({
    ...settings.network,
    hosts: scenario.hosts,
    readOnlyRoot: folders.readOnlyRoot,
    sandbox,
  });
  if (hooks.stop.aborted) return null;
  host = new SocketRunHost(settings, hooks, { instances, script, reaper, folders, network });
  const result = await host.run();
  const absentFiles = instances.flatMap(({ files }) => files)
    .flatMap(({ path, appends }) => appends && !existsSync(resolve(folder, path)) ? path : []);
  return result && { ...result, notes, absentFiles };
}

/** Checks that the commands exist, except for paths that a build step may create. */
async function checkCommands(
  instances: readonly Instance[],
  scenario: Scenario,
  folder: string,
): Promise<void> {
  let followsBuildStep = false;
  for (const { label, command: [program], environment, ready } of instances) {
    const isPath = program.includes("/");
    try {
      if (!isPath) await findCommand(program, environment["PATH"]);
      else if (!followsBuildStep) await findCommand(resolve(folder, program));
    } catch (error) {
      // Grading blames a student for a missing program, unless a scenario has chosen its name.
      const isStudentsFile = isPath && !program.startsWith("/") && scenario.folder === undefined;
      if (isStudentsFile || !(error instanceof CommandError)) throw error;
      throw new CommandError(`${label}: ${error.message}`, error.exitCode);
    }
    followsBuildStep ||= ready.kind === "exit";
  }
}

interface RunResources {
  readonly instances: readonly Instance[];
  readonly script: readonly Step[];
  readonly reaper: Reaper;
  readonly folders: WorkingFolders;
  readonly network: VirtualNetwork;
}

class SocketRunHost {
  readonly #settings: SocketRunSettings;
  readonly #hooks: SocketRunHooks;
  readonly #resources: RunResources;
  readonly #run: SocketRun;
  readonly #transcript: Transcript;
  readonly #clock = new RunClock();
  readonly #timer = new WakeUpTimer(() => this.#step());
  /** The processes of the instances that have been spawned. */
  readonly #processes: SocketProcess[] = [];
  readonly #finished = Promise.withResolvers<void>();
  #isClosing = false;
  #pendingRequests = 0;
  #packetCount = 0;
  #lastPacketAt: Millis | null = null;
  #lastOutputAt: Millis | null = null;

  constructor(settings: SocketRunSettings, hooks: SocketRunHooks, resources: RunResources) {
    const { instances, script, network } = resources;
    this.#settings = settings;
    this.#hooks = hooks;
    this.#resources = resources;
    this.#run = new SocketRun(instances, script, settings, {
      spawn: (id) => this.#spawn(id),
      control: (id, action) => this.#processes[id]!.control(action),
      startClock: () => network.startClock(settings.plan.cuts).catch(this.#finished.reject),
      request: (request) => this.#request(request).catch(this.#finished.reject),
      hasPendingRequests: () => this.#pendingRequests > 0,
      sightings: network.sightings,
      stdoutTail: (id) => this.#processes[id]!.stdoutTail,
      stderrTail: (id) => this.#processes[id]!.stderrTail,
      isPortOpen: (id, port) => this.#processes[id]!.isPortOpen(port),
      isPortUsed: (id, port) => this.#processes[id]!.isPortUsed(port),
      type: (id, line) => this.#processes[id]!.type(line),
      hasUnreadInput: (id) => this.#processes[id]!.hasUnreadInput(),
      read: (id, source) => this.#processes[id]!.readText(source),
      countPackets: () => this.#countPackets(),
      isAnyRunnable: () => this.#processes.some((process) => process.isRunnable()),
    });
    const listener = hooks.createListener?.((at) =>
      this.#run.clockStartedAt === null ? null : at - this.#origin
    );
    this.#transcript = new Transcript(hooks.isTranscribed, listener ?? null);
  }

  async run(): Promise<Omit<SocketRunResult, "notes" | "absentFiles"> | null> {
    const { reaper, network } = this.#resources;
    using _abort = addAbortListener(this.#hooks.stop, () => this.#finished.resolve());
    void network.failed.then(this.#finished.reject);
    let networkRecord: NetworkRecord;
    try {
      using _inspections = this.#clock.scheduleInspections(() => reaper.requestUpdate());
      this.#step();
      await this.#finished.promise;
    } finally {
      networkRecord = await this.#close();
    }
    return this.#run.ending === null ? null : this.#result(networkRecord);
  }

  inspect(): void {
    if (this.#isClosing) return;
    const { network, reaper } = this.#resources;
    this.#clock.isPaused = network.isSandbox && reaper.isCompilingGo;
    this.#step(() => {
      for (const process of this.#processes) process.inspect();
      this.#countPackets();
    });
    const entryCounts = this.#settings.deliveries === null ? [] : this.#run.entryCounts;
    this.#hooks.onProgress?.(this.#run.elapsedMs, entryCounts);
  }

  /** The time from which the result's times count. */
  get #origin(): Millis {
    return this.#run.clockStartedAt ?? 0;
  }

  #toRunTime(at: Millis | null): Millis | null {
    return at === null ? null : at - this.#origin;
  }

  /** Handles an event, if there is one, and runs the work that is due. */
  #step(handleEvent?: (now: Millis) => void): void {
    try {
      handleEvent?.(this.#clock.now());
      if (this.#isClosing) return;
      this.#run.tick(this.#clock.now());
      if (this.#run.ending !== null) this.#finished.resolve();
      else this.#timer.set(this.#run.deadline, this.#clock.now());
    } catch (error) {
      this.#finished.reject(error);
    }
  }

  async #request(request: NetworkRequest): Promise<void> {
    this.#pendingRequests++;
    await this.#resources.network.request(request);
    this.#step(() => this.#pendingRequests--);
  }

  /** Asks the kernel instead of the switch, which doesn't see the packets within a host. */
  #countPackets(): number {
    const count = sumBy(this.#processes, (process) => process.countPackets());
    if (count !== this.#packetCount) this.#lastPacketAt = this.#clock.now();
    return this.#packetCount = count;
  }

  #spawn(id: number): void {
    const { instances, script, reaper, folders, network } = this.#resources;
    const { memoryBytes, deliveries, countEntries, selectText } = this.#settings;
    const instance = instances[id]!;
    this.#processes[id] = new SocketProcess(instance, {
      network,
      reaper,
      folder: folders.paths[instance.host]!,
      memoryBytes,
      countEntries: deliveries === null ? null : countEntries,
      selectText,
      keepsOutput: script.some((step) =>
        step.kind === "check" && step.source === "output" && step.programs.includes(id)
      ),
      now: () => this.#clock.now(),
    }, this.#createListener(id, instance.host));
  }

  #createListener(id: number, host: number): ProcessListener {
    const run = this.#run;
    return {
      onSpawned: () => this.#step(() => run.handleSpawned(id)),
      onReady: () => this.#step(() => run.handleReady(id)),
      onOutput: (stream, bytes) => this.#handleOutput(host, stream, bytes),
      onLogGrowth: () => run.handleLogGrowth(id, this.#clock.now()),
      onEntryCount: (count) => run.handleEntryCount(id, count),
      onExit: () => this.#step((now) => run.handleExit(id, now)),
      onError: (kind, diagnostic) =>
        this.#step((now) => run.handleError(id, kind, diagnostic, now)),
      onFailure: this.#finished.reject,
    };
  }

  #handleOutput(host: number, stream: OutputStream, bytes: Buffer): void {
    if (!this.#isClosing) this.#lastOutputAt = this.#clock.now();
    if (stream === "stdout") return this.#hooks.onStdout?.(host, bytes);
    this.#hooks.onStderr?.(host, bytes);
    this.#transcript.addStderr(host, bytes, this.#clock.now());
  }

  async #close(): Promise<NetworkRecord> {
    this.#isClosing = true;
    this.#timer.stop();
    // Stop all programs first, so that none logs its reaction to the end of another.
    for (const process of this.#processes) process.control("stop");
    for (const process of this.#processes) process.freeze();
    try {
      return await this.#resources.network.close();
    } finally {
      await Promise.all(this.#processes.map((process) => process.close()));
      this.#transcript.close(this.#clock.now());
    }
  }

  #result(network: NetworkRecord): Omit<SocketRunResult, "notes" | "absentFiles"> {
    if (this.#settings.comparesLogs) this.#checkLogNames();
    // Reading a log may reveal an error, so this comes first.
    const hosts = this.#settings.scenario.hosts.map(({ name, address }, host): HostRecord => ({
      name,
      address,
      log: this.#readLog(host),
      end: this.#run.hostState(host),
      stderrTail: this.#transcript.stderrExcerpt(host)?.lines ?? [],
    }));
    const origin = this.#origin;
    for (const flight of network.flights) {
      const { sentAt, endedAt } = flight;
      this.#transcript.observe?.({ ...flight, sentAt: origin + sentAt, endedAt: origin + endedAt });
    }
    const transcript = this.#transcript.relativeTo(origin);
    return {
      record: this.#record(network),
      transcript: { ...transcript, isComplete: transcript.isComplete && !network.hitFlightLimit },
      stderrExcerpt: this.#transcript.stderrExcerpt(this.#run.nodeError?.node ?? null),
      ending: this.#run.ending!,
      missedFaults: this.#run.missedFaults,
      hosts,
      programs: this.#run.programRecords,
      network,
      lastPacketAt: this.#toRunTime(this.#lastPacketAt),
      lastOutputAt: this.#toRunTime(this.#lastOutputAt),
      script: { steps: this.#resources.script, ...this.#run.scriptRecord },
    };
  }

  /** If all programs wrote other files than their logs, the scenario may name the wrong ones. */
  #checkLogNames(): void {
    const ids = indicesWhere(this.#resources.instances, ({ log }) => log !== null);
    const names = ids.map((id) => this.#processes[id]?.findSubstituteLog());
    if (names.includes(undefined)) return;
    const sentence = `wrote ${JSON.stringify(names[0])}, but not its log`;
    const advice = `Check the role's "log" in the scenario`;
    this.#run.handleError(ids[0]!, "setUp", { sentence, advice }, this.#clock.now());
  }

  #readLog(host: number): HostLog | null {
    const { instances } = this.#resources;
    const id = instances.findIndex((instance) => instance.host === host && instance.log !== null);
    if (id < 0) return null;
    const log = this.#processes[id]?.readLog();
    return {
      bytes: log?.bytes ?? new Uint8Array(),
      lineTimes: log?.lineTimes?.map((at) => at - this.#origin) ?? null,
      grewAt: this.#toRunTime(this.#run.logGrewAt(id)),
      warning: log?.warning ? `${instances[id]!.label} ${log.warning}` : null,
    };
  }

  #record({ traffic }: NetworkRecord): RunRecord {
    return {
      nodes: this.#settings.scenario.hosts.length,
      requests: [],
      deliveries: [],
      traffic,
      plan: this.#run.injectedFaults,
      healedAt: this.#settings.timeMs,
      endedAt: this.#run.elapsedMs,
      skipped: 0,
      hitReplyLimit: false,
      isReadOnce: false,
      nodeError: this.#run.nodeError,
    };
  }
}
