/**
 * A peer: a UDP socket for multicasts, and a TCP control port on which comparison servers start
 * runs and fetch journals.
 */

import {
  type Address,
  formatAddress,
  isUnspecified,
  type ListenAddress,
} from "../../base/address.ts";
import { ORDER_TRAITS } from "../../base/order_traits.ts";
import { isThrottled } from "../../base/path_state.ts";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import type { UdpStatus } from "../../codec/udp_status.ts";
import type { Journal } from "../../history/journal.ts";
import { answerProbe } from "../../manager/host/address_probe.ts";
import { EndpointHost, type GroupTraffic } from "../../multicast/host/endpoint_host.ts";
import { GROUP_LIMITS } from "../../multicast/protocol/limits.ts";
import type { TraceEvent, TraceListener } from "../../multicast/protocol/trace/trace_event.ts";
import { EMPTY_GROUP_STATS, type GroupStats } from "../../multicast/protocol/views/group_stats.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import type { ViewSyncEvent } from "../../multicast/protocol/views/view_sync_group.ts";
import {
  type ControlReply,
  decodeControlRequest,
  type ReportedPath,
  type StartRequest,
} from "../../multicast/wire/control_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { isIPv6 } from "../../net/resolve.ts";
import { resolveReachable } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { TcpServer } from "../../net/tcp_server.ts";
import type { SocketOptions } from "../../net/udp/udp_driver.ts";
import { explainsSilence } from "../../net/udp_monitor.ts";
import { blockThread } from "../../os/pause.ts";
import { type LoadCounts, LoadMeter, readLoadCounts } from "../../os/process_load.ts";
import { startProgram } from "../../os/subprocess.ts";
import { type Delivery, GroupHost } from "./group_host.ts";
import { JournalTransfer } from "./journal_transfer.ts";
import { computeMachineId } from "./machine_id.ts";
import { buildLinks, computeMinDelays, type LinkSettings, ownRegion } from "./run_links.ts";
import { RunOwner } from "./run_owner.ts";

/** The interval of progress reports to the comparison server. */
const PROGRESS_INTERVAL_MS: Millis = 250;

/** The paths change slowly, so they are included only once in this many progress reports. */
const PROGRESS_REPORTS_PER_PATH_REPORT = 4;

/**
 * A control connection that sends no request within this time is closed, so that idle connections
 * don't use up the connection limit.
 */
const REQUEST_TIMEOUT_MS: Millis = 10_000;

export type PeerEvent =
  | {
    readonly type: "started";
    /** The run's ID, which is the same in all its processes. */
    readonly run: number;
    readonly order: Order;
    readonly process: ProcessId;
    /** This process's name in the group. */
    readonly name: string;
    readonly size: number;
    /** Whether the group is already running, so that this process has to be admitted. */
    readonly joins: boolean;
    /** Grows until the run has ended; null if the run keeps no log. */
    readonly journal: Journal | null;
  }
  | {
    readonly type: "ended";
    readonly order: Order;
    readonly complete: boolean;
    /** Null if the run keeps no log. */
    readonly journal: Journal | null;
  }
  | {
    /** Emitted a few times per second during a run. */
    readonly type: "progress";
    readonly order: Order;
    /** Messages multicast and delivered so far. */
    readonly multicast: number;
    readonly delivered: number;
    /**
     * The members that limit this process's sending rate, because they or their network paths are
     * slow.
     */
    readonly slowMembers: readonly string[];
  }
  | { readonly type: "refused"; readonly reason: string }
  | { readonly type: "warning"; readonly reason: string }
  | MembershipEvent;

/** A membership event during a run. Processes are identified by name. */
export type MembershipEvent =
  /** A new view. */
  | {
    readonly type: "view";
    readonly number: number;
    readonly members: readonly string[];
    readonly left: readonly { readonly name: string; readonly why: "left" | "ended" | "silent" }[];
  }
  /**
   * The group has lost its quorum, because the members in `without` are unreachable. An empty list
   * means that the quorum is restored. `halted` is the event's name in the JSON output.
   */
  | { readonly type: "halted"; readonly without: readonly string[] }
  /**
   * The group has excluded this process, which is trying to rejoin. `outside` is the event's name
   * in the JSON output.
   */
  | { readonly type: "outside" };

/** The state of a peer's current group, and its totals over all runs. */
export interface PeerStats extends GroupStats, GroupTraffic {
  /** The numbers of completed runs and of aborted runs. */
  readonly completeRuns: number;
  readonly incompleteRuns: number;
}

export interface PeerHostOptions extends LinkSettings {
  /** The UDP address for multicasts; port 0 means any port. */
  readonly listen: ListenAddress;
  /** The TCP port for control; 0 for any. */
  readonly controlPort: number;
  /** Authenticates other processes. By default all are accepted. */
  readonly authenticator?: Authenticator | undefined;
  readonly socketOptions?: SocketOptions | undefined;
  /**
   * Whether the peer is the only work of its thread, which it may then block briefly.
   *
   * @default {false}
   */
  readonly ownsThread?: boolean;
  readonly onEvent?: (event: PeerEvent) => void;
  readonly onDeliver?: ((delivery: Delivery) => void) | undefined;
  /** Called with each step of the multicast protocol. */
  readonly onTrace?: TraceListener | undefined;
}

/** The run in progress. */
interface CurrentRun {
  readonly host: GroupHost;
  /** The journal's transfer; null if the run keeps no log. */
  readonly transfer: JournalTransfer | null;
  readonly order: Order;
  readonly owner: RunOwner;
  /** Measures whether this process keeps up with the run. */
  readonly loadMeter: LoadMeter;
  /** Resolves when the comparison server aborts the run. */
  readonly aborted: PromiseWithResolvers<void>;
  /** Resolves when the run is released. */
  readonly released: PromiseWithResolvers<void>;
}

export class PeerHost {
  readonly #options: PeerHostOptions;
  readonly #quitRequested = Promise.withResolvers<void>();
  readonly #host: EndpointHost;
  #server!: TcpServer;
  #machineId = "";
  #run: CurrentRun | null = null;

  /** The totals of finished runs. */
  #totals = EMPTY_GROUP_STATS;
  #malformedCount = 0;
  #completeRuns = 0;
  #incompleteRuns = 0;

  /** Distinguishes this process from others that advertise the same address. */
  readonly id: number = crypto.getRandomValues(new Uint32Array(1))[0]!;

  /**
   * Opens both ports.
   *
   * @throws {Error} with a one-line message that names the address, if that fails.
   */
  static async open(options: PeerHostOptions): Promise<PeerHost> {
    const peer = new PeerHost(options);
    const { listen, controlPort, authenticator } = options;
    peer.#machineId = await computeMachineId();
    // If both ports have the same number, liveness connections share the control port.
    const sharesControlPort = controlPort !== 0 && controlPort === listen.port;
    await peer.#host.bind(listen, !sharesControlPort);
    try {
      const control = { host: peer.udp.host, port: controlPort };
      peer.#server = await TcpServer.listen(control, (connection) => peer.#serve(connection), {
        emulatesSilence: explainsSilence(options.link ?? {}),
        authenticator,
      });
    } catch (error) {
      await peer.#host.close();
      throw error;
    }
    return peer;
  }

  private constructor(options: PeerHostOptions) {
    this.#options = options;
    this.#host = new EndpointHost({
      onSuspect: (member) => void this.#run?.host.suspect(member),
      onExit: (member) => void this.#run?.host.markDead(member),
      handleSession: (request, connection) => answerProbe(request, connection, this.id),
      authenticator: options.authenticator,
      socketOptions: options.socketOptions,
      emulatesSilence: explainsSilence(options.link ?? {}),
    });
  }

  /** The UDP address for multicasts. */
  get udp(): Address {
    return this.#host.socket.address;
  }

  get udpStatus(): UdpStatus {
    return this.#host.socket.status;
  }

  /** The TCP control address. */
  get control(): Address {
    return this.#server.address;
  }

  /** The number of control connections that sent invalid data. */
  get malformedConnections(): number {
    return this.#server.counters.malformed;
  }

  /** The number of datagrams that arrived between runs. */
  get strayDatagrams(): number {
    return this.#host.strayCount;
  }

  get stats(): PeerStats {
    const host = this.#run?.host;
    return {
      ...host?.stats(this.#totals) ?? this.#totals,
      ...this.#host.socket.counts,
      malformed: this.#malformedCount + (host?.malformedCount ?? 0),
      completeRuns: this.#completeRuns,
      incompleteRuns: this.#incompleteRuns,
    };
  }

  /** Resolves when a comparison server asks this process to exit. */
  get quit(): Promise<void> {
    return this.#quitRequested.promise;
  }

  /** Resolves when no run is in progress. */
  async untilIdle(): Promise<void> {
    while (this.#run !== null) await this.#run.released.promise;
  }

  /** Leaves the run and closes both ports. */
  async close(): Promise<void> {
    this.#releaseRun();
    await this.#server.close();
    await this.#host.close();
  }

  // --- control

  async #serve(connection: TcpConnection): Promise<void> {
    const timer = setTimeout(() => connection.close(), REQUEST_TIMEOUT_MS);
    try {
      for await (const message of connection) {
        clearTimeout(timer);
        const answer = answerProbe(message, connection, this.id);
        if (answer !== null) return await answer;
        const run = this.#run?.owner.connection === connection ? this.#run : null;
        run?.owner.recordMessage();
        let request;
        try {
          request = decodeControlRequest(message);
        } catch (error) {
          const { message: reason } = error as Error;
          await connection.send({ type: "error", reason } satisfies ControlReply);
          return await connection.reject(reason);
        }
        switch (request.type) {
          case "start":
            await this.#startRun(request, connection);
            break;
          case "finish":
            run?.aborted.resolve();
            break;
          case "release":
            if (run !== null) this.#releaseRun();
            break;
          case "alive":
            break;
          case "crash":
            if (run !== null) await this.#crash(run);
            break;
          case "pause":
            if (run !== null) pauseSelf(request.ms);
            break;
          case "cut":
            run?.host.cut(request.from, request.ms);
            break;
          case "stop":
            run?.host.stop();
            break;
          case "quit":
            this.#quitRequested.resolve();
            return;
          case "watch":
            return await this.#host.liveness.acceptWatcher(connection, request);
        }
      }
    } finally {
      clearTimeout(timer);
      // The comparison server has disconnected, so its run is over.
      if (this.#run?.owner.connection === connection) this.#releaseRun();
    }
  }

  async #startRun(start: StartRequest, connection: TcpConnection): Promise<void> {
    if (this.#run?.owner.connection === connection) this.#releaseRun();
    let host: GroupHost;
    let links: ReturnType<typeof buildLinks>;
    let loadCounts: LoadCounts | null;
    const { onTrace } = this.#options;
    // The host installs its first view at once, but the trace must follow the `started` event.
    const initialTrace: TraceEvent[] = [];
    let trace: TraceListener = (event) => initialTrace.push(event);
    try {
      const members = await this.#resolveMembers(start);
      loadCounts = await readLoadCounts();
      // Another comparison server may start a run during any of these awaits.
      while (this.#run !== null) await this.#releaseAbandonedRun(this.#run);
      const regions = start.members.map(({ region }) => region);
      links = buildLinks(this.#options, start.process, regions);
      const { process: self } = start;
      const onGroupEvent = (event: ViewSyncEvent) =>
        this.#options.onEvent?.(toMembershipEvent(event));
      // `patienceMs` is the wire name of the failure timeout.
      const { patienceMs: failureTimeoutMs, ...settings } = start;
      host = new GroupHost(
        {
          ...settings,
          failureTimeoutMs,
          self,
          members,
          givenHosts: start.members.map(({ udp }) => udp.host),
          links,
          onEvent: onGroupEvent,
          onDeliver: this.#options.onDeliver,
          onTrace: onTrace && ((event) => trace(event)),
          onWarning: (reason) => this.#options.onEvent?.({ type: "warning", reason }),
        },
        this.#host,
      );
    } catch (error) {
      const reason = (error as Error).message;
      this.#options.onEvent?.({ type: "refused", reason });
      await connection.send({ type: "refused", reason } satisfies ControlReply);
      return;
    }
    const { order, process, members: { [process]: self, length: size } } = start;
    const run: CurrentRun = {
      host,
      transfer: host.journal === null ? null : new JournalTransfer(host.journal, connection),
      order,
      owner: new RunOwner(connection, start.silenceMs),
      loadMeter: new LoadMeter(loadCounts),
      aborted: Promise.withResolvers(),
      released: Promise.withResolvers(),
    };
    this.#run = run;
    // The link emulator needs punctual timers. In a large group, polling would only add wake-ups.
    this.#host.isExclusive = this.#options.ownsThread === true && links === null &&
      start.members.length <= GROUP_LIMITS.smallGroupSize;
    this.#options.onEvent?.({
      type: "started",
      run: start.run,
      order,
      process,
      name: self!.name,
      size,
      joins: start.joins === true,
      journal: host.journal,
    });
    if (onTrace !== undefined) trace = onTrace;
    for (const event of initialTrace) trace(event);
    await connection.send(
      {
        type: "accepted",
        machine: this.#machineId,
        region: ownRegion(this.#options, process),
        delaysMs: computeMinDelays(links, process, size),
        hearsAlive: true,
        plays: true,
        placesSequencer: true,
      } satisfies ControlReply,
    );
    void this.#reportUntilEnd(run, start);
  }

  /**
   * Reports progress until the run ends, and then sends the journal. The first `liveEvents` events
   * are streamed during the run.
   */
  async #reportUntilEnd(run: CurrentRun, start: StartRequest): Promise<void> {
    const { host, transfer, owner: { connection: ownerConnection } } = run;
    const liveStream = transfer?.stream(start.liveEvents ?? 0);
    let reportCount = 0;
    const timer = setInterval(() => {
      const { state, multicastCount: multicast, deliveredCount: delivered, waitingFor } =
        host.group;
      const { unreachableMembers, silentMembers } = host;
      ownerConnection.send({
        type: "progress",
        state,
        multicast,
        delivered,
        waitingFor,
        ...(unreachableMembers.length === 0 ? {} : { haltedBy: unreachableMembers }),
        ...(silentMembers && { silent: silentMembers }),
        ...(++reportCount % PROGRESS_REPORTS_PER_PATH_REPORT === 0 ? buildPathReport(run) : {}),
      });
      const slowMembers = host.group.paths.filter(({ path }) => isThrottled(path))
        .map(({ to }) => to.name);
      const { order } = run;
      this.#options.onEvent?.({ type: "progress", order, multicast, delivered, slowMembers });
    }, PROGRESS_INTERVAL_MS);
    try {
      await Promise.race([host.completed, run.aborted.promise]);
    } finally {
      clearInterval(timer);
      liveStream?.stop();
    }
    const { isComplete } = host;
    if (isComplete) this.#completeRuns++;
    else this.#incompleteRuns++;
    const waitingFor = isComplete ? [] : host.group.waitingFor;
    const paths = buildPathReport(run);
    const sequencer = start.sequencer === undefined ? null : host.group.sequencer;
    const load = run.loadMeter.read(this.udp.port);
    // If the run was aborted, leave the group now: the journal must not grow during the transfer.
    if (!isComplete) host.close();
    this.#options.onEvent?.({
      type: "ended",
      order: run.order,
      complete: isComplete,
      journal: host.journal,
    });
    if (this.#run !== run) return; // The connection is gone, so the journal is no longer needed.
    if (transfer !== null && !await transfer.sendRest()) return;
    await ownerConnection.send(
      {
        type: "end",
        complete: isComplete,
        waitingFor,
        datagrams: host.datagrams,
        bytes: host.bytes,
        malformed: host.malformedCount,
        corrupted: host.corruptedCount,
        retransmitted: host.group.retransmittedCount,
        digest: host.digest?.summary() ?? null,
        clockJumpMs: host.clockJumpMs,
        ...paths,
        ...(sequencer === null ? {} : { sequencer: sequencer.id }),
        ...await load,
      } satisfies ControlReply,
    );
  }

  /** Sends the comparison server the journal recorded so far, and then simulates a crash. */
  async #crash({ host, transfer }: CurrentRun): Promise<void> {
    host.close();
    await transfer?.sendRest();
    crashSelf();
  }

  /**
   * Releases a run whose comparison server is gone.
   *
   * @throws {Error} if that server is still alive.
   */
  async #releaseAbandonedRun(run: CurrentRun): Promise<void> {
    if (!await run.owner.hasTimedOut()) throw new Error("It takes part in another run");
    run.owner.connection.close();
    if (this.#run === run) this.#releaseRun();
  }

  #releaseRun(): void {
    const { multicastCount, deliveredCount, retransmittedCount, malformed } = this.stats;
    this.#totals = { ...EMPTY_GROUP_STATS, multicastCount, deliveredCount, retransmittedCount };
    this.#malformedCount = malformed;
    this.#run?.owner.release();
    this.#run?.host.close();
    this.#run?.loadMeter.stop();
    this.#run?.aborted.resolve();
    this.#run?.released.resolve();
    this.#run = null;
    this.#host.isExclusive = false;
  }

  /** Resolves the members' addresses for this socket's IP version. */
  async #resolveMembers(start: StartRequest): Promise<Member[]> {
    const family = isIPv6(this.udp.host) ? 6 : 4;
    return await Promise.all(start.members.map(async ({ name, udp }, process) => {
      const member = { id: process, incarnation: 0, name, port: udp.port };
      const isSelf = process === start.process;
      if (!isSelf && (isUnspecified(udp.host) || udp.port === 0)) {
        throw new Error(`Process ${process} (${name}) has no usable address ${formatAddress(udp)}`);
      }
      try {
        return { ...member, host: await resolveReachable(udp, family) };
      } catch (error) {
        // A process never sends to itself, and only joiners learn this address.
        if (isSelf) return { ...member, host: this.udp.host };
        throw error;
      }
    }));
  }
}

/**
 * Returns the paths to the other members. Returns none for the order `none`, which has no
 * acknowledgements to measure paths with.
 */
function buildPathReport({ host, order }: CurrentRun): { paths?: readonly ReportedPath[] } {
  if (!ORDER_TRAITS[order].isReliable) return {};
  return {
    paths: host.group.paths.map(({ to: { id: to }, path }) => {
      // Lost retransmissions count too, so the rate can exceed 1.
      return { to, ...path, lostRate: Math.min(1, path.lostRate) };
    }),
  };
}

function toMembershipEvent(event: ViewSyncEvent): MembershipEvent {
  const toNames = (members: readonly Member[]) => members.map(({ name }) => name);
  if (event.type === "outside") return event;
  if (event.type === "halted") return { type: "halted", without: toNames(event.unreachable) };
  const { type, number, members, departures } = event;
  return {
    type,
    number,
    members: toNames(members),
    left: departures.map(({ member: { name }, why }) => ({ name, why })),
  };
}

/** Kills this process immediately, like `kill -9`. Only the kernel closes its connections. */
function crashSelf(): void {
  Deno.kill(Deno.pid, "SIGKILL");
}

/**
 * Pauses this process for `ms`, starting shortly after the call. Meanwhile, the kernel keeps
 * queueing datagrams and connections.
 *
 * A helper shell stops and continues the process. On Windows, or if the user's shell would take the
 * terminal back from a stopped process, the thread is blocked instead, which looks the same to
 * other processes.
 */
function pauseSelf(ms: Millis): void {
  if (Deno.build.os === "windows" || Deno.stdin.isTerminal()) return blockThread(ms);
  const script = 'kill -STOP "$1"; sleep "$0"; kill -CONT "$1"';
  const args = ["-c", script, (ms / 1000).toFixed(3), `${Deno.pid}`];
  try {
    startProgram("sh", { args, stdin: "null", stdout: "null", stderr: "null" }).unref();
  } catch {
    blockThread(ms); // There is no shell.
  }
}
