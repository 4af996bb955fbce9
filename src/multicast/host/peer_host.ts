/**
 * A process of the group between and during runs: a UDP socket for multicasts, and a TCP server on
 * which comparison servers start runs and fetch journals.
 *
 * @module
 */

import type { Journal } from "../../core/history/journal.ts";
import { isHeldUp } from "../../core/protocol/path_state.ts";
import type { Millis, Order, ProcessId } from "../../core/protocol/process.ts";
import { type Address, formatAddress, isUnspecified } from "../../core/protocol/address.ts";
import {
  type ControlReply,
  decodeControlRequest,
  type Start,
  type ToldPath,
} from "../wire/control_messages.ts";
import { loopbackDatagramBytes } from "../../core/host/datagram_sizes.ts";
import { type DatagramHandler, DatagramSocket } from "../../core/host/datagram_socket.ts";
import type { Door } from "../../core/host/door.ts";
import { GroupHost } from "./group_host.ts";
import type { GroupTraffic } from "./group_network.ts";
import { JournalTransfer } from "./journal_transfer.ts";
import { Lifelines } from "./lifelines.ts";
import { LoadMeter } from "../../core/host/process_load.ts";
import { machineId } from "./machine_id.ts";
import { crash, standStill } from "./own_faults.ts";
import { answerProbe, PROBE_BEGINS } from "../wire/probe_datagram.ts";
import { RunOwner } from "./run_owner.ts";
import { delaysOf, linksOf, type LinkSource, placeOf } from "./run_links.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { TcpServer } from "../../core/host/tcp_server.ts";
import { isIPv6 } from "../../core/host/resolve.ts";
import { resolveReachable } from "../../core/host/tcp_client.ts";
import { type GroupFigures, NO_FIGURES } from "../protocol/views/group_figures.ts";
import type { GroupNews } from "../protocol/views/lasting_group.ts";
import type { Member } from "../protocol/views/view.ts";

/** How often a comparison server is sent the progress. */
const PROGRESS_INTERVAL_MS: Millis = 250;

/** Only each so many of these tell of the paths, which change slowly. */
const PATHS_EVERY = 4;

/** A control connection without a request for this long after opening is closed: idle ones must
 * not use up the places that comparison servers need. */
const FIRST_REQUEST_MS: Millis = 10_000;

/** What a peer tells its user. */
export type PeerEvent =
  | {
    readonly type: "started";
    /** The run's number, the same at all its processes. */
    readonly run: number;
    readonly order: Order;
    readonly process: ProcessId;
    /** How the group calls this process. */
    readonly name: string;
    readonly size: number;
    /** Whether the group runs already, and this process has to be let in. */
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
    /** Comes a few times a second while a run is on. */
    readonly type: "progress";
    readonly order: Order;
    /** Messages multicast and delivered so far. */
    readonly multicast: number;
    readonly delivered: number;
    /** Who keeps this process from multicasting faster, or whose network does. */
    readonly slow: readonly string[];
  }
  | { readonly type: "refused"; readonly reason: string }
  | GroupEvent;

/** What changes in a group while a run is on. Processes are called by their names. */
export type GroupEvent =
  /** It goes on with these, and without those who have left. */
  | {
    readonly type: "view";
    readonly number: number;
    readonly members: readonly string[];
    readonly left: readonly { readonly name: string; readonly why: "left" | "ended" | "silent" }[];
  }
  /** It stands still, because too few are left without these; nobody if it goes on. */
  | { readonly type: "halted"; readonly without: readonly string[] }
  /** It has gone on without this process, which asks to be let in again. */
  | { readonly type: "outside" };

/** How a peer's present group is, and what it has done in all runs. */
export interface PeerFigures extends GroupFigures, GroupTraffic {
  /** How many runs have ended because everything was delivered, and how many before that. */
  readonly completeRuns: number;
  readonly incompleteRuns: number;
}

/** How a peer runs. */
export interface PeerHostOptions extends LinkSource {
  /** Where to receive multicasts (UDP), port 0 for any. */
  readonly listen: Address;
  /** The TCP port for control; 0 for any. */
  readonly controlPort: number;
  /** Lets in who may take part; everybody by default. */
  readonly door?: Door | undefined;
  /** Called per event. */
  readonly onEvent?: (event: PeerEvent) => void;
}

/** A run that this process takes part in, and who started it. */
interface CurrentRun {
  readonly host: GroupHost;
  /** The journal's transfer; null if the run keeps no log. */
  readonly transfer: JournalTransfer | null;
  readonly order: Order;
  readonly owner: RunOwner;
  /** Whether this process keeps up with it. */
  readonly load: LoadMeter;
  /** Resolves when the comparison server cuts the run short. */
  readonly cut: PromiseWithResolvers<void>;
  /** Resolves when the run is released. */
  readonly released: PromiseWithResolvers<void>;
}

/** A process of the group, waiting for runs. */
export class PeerHost implements DatagramHandler {
  readonly #options: PeerHostOptions;
  readonly #quit = Promise.withResolvers<void>();
  #socket!: DatagramSocket;
  #server!: TcpServer;
  readonly #lifelines: Lifelines;
  #machine = "";
  #run: CurrentRun | null = null;

  /** What was done in runs that are over. */
  #before = NO_FIGURES;
  #malformed = 0;
  #completeRuns = 0;
  #incompleteRuns = 0;

  /** Datagrams that came between runs. */
  strays = 0;

  /**
   * Opens both ports.
   *
   * @throws {Error} in one line that names the address, if that fails.
   */
  static async open(options: PeerHostOptions): Promise<PeerHost> {
    const peer = new PeerHost(options);
    const { listen, controlPort, door } = options;
    peer.#machine = await machineId();
    // If both ports have the same number, those who watch this process ask at the control port.
    const isShared = controlPort !== 0 && controlPort === listen.port;
    peer.#socket = isShared
      ? await DatagramSocket.open(listen, peer, door)
      : await peer.#lifelines.open(listen, peer);
    try {
      const control = { host: listen.host, port: controlPort };
      peer.#server = await TcpServer.listen(control, (connection) => peer.#serve(connection), {
        door,
      });
    } catch (error) {
      await peer.#lifelines.close();
      await peer.#socket.close();
      throw error;
    }
    return peer;
  }

  private constructor(options: PeerHostOptions) {
    this.#options = options;
    this.#lifelines = new Lifelines({
      onSuspect: (member) => void this.#run?.host.suspect(member),
      onExit: (member) => void this.#run?.host.end(member),
      door: options.door,
    });
  }

  /** Where multicasts are received. */
  get udp(): Address {
    return this.#socket.address;
  }

  /** Where runs are started. */
  get control(): Address {
    return this.#server.address;
  }

  /** Control connections that sent something invalid. */
  get malformedConnections(): number {
    return this.#server.counters.malformed;
  }

  /** What it has done, and how its group is. */
  get figures(): PeerFigures {
    const host = this.#run?.host;
    return {
      ...host?.figures(this.#before) ?? this.#before,
      ...this.#socket.counts,
      malformed: this.#malformed + (host?.malformed ?? 0),
      completeRuns: this.#completeRuns,
      incompleteRuns: this.#incompleteRuns,
    };
  }

  /** Resolves when a comparison server ends this process. */
  get quit(): Promise<void> {
    return this.#quit.promise;
  }

  /** Resolves when no run is on. */
  async untilIdle(): Promise<void> {
    while (this.#run !== null) await this.#run.released.promise;
  }

  /** Leaves the run and closes both ports. */
  async close(): Promise<void> {
    this.#release();
    await this.#server.close();
    await this.#lifelines.close();
    await this.#socket.close();
  }

  // --- DatagramHandler

  /** @ignore */
  receive(bytes: Uint8Array, from: Deno.NetAddr): void {
    if (bytes[0] === PROBE_BEGINS && this.#answer(bytes, from)) return;
    if (this.#run === null) this.strays++;
    else this.#run.host.receive(bytes);
  }

  /** @ignore */
  endTurn(): void {
    this.#run?.host.endTurn();
  }

  /** Answers a probe of the path to this process; returns whether it was one. */
  #answer(bytes: Uint8Array, from: Deno.NetAddr): boolean {
    const answer = answerProbe(bytes);
    if (answer !== null) this.#socket.send(answer, from);
    return answer !== null;
  }

  // --- control

  async #serve(connection: TcpConnection): Promise<void> {
    const timer = setTimeout(() => connection.close(), FIRST_REQUEST_MS);
    try {
      for await (const message of connection) {
        clearTimeout(timer);
        const run = this.#run?.owner.connection === connection ? this.#run : null;
        run?.owner.heard();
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
            await this.#start(request, connection);
            break;
          case "finish":
            run?.cut.resolve();
            break;
          case "release":
            if (run !== null) this.#release();
            break;
          case "alive":
            break;
          case "crash":
            if (run !== null) await this.#crash(run);
            break;
          case "pause":
            if (run !== null) standStill(request.ms);
            break;
          case "cut":
            run?.host.cut(request.from, request.ms);
            break;
          case "stop":
            run?.host.stop();
            break;
          case "quit":
            this.#quit.resolve();
            return;
          case "watch":
            return await this.#lifelines.hold(connection, request);
        }
      }
    } finally {
      clearTimeout(timer);
      // A comparison server that is gone fetches no journal.
      if (this.#run?.owner.connection === connection) this.#release();
    }
  }

  async #start(start: Start, connection: TcpConnection): Promise<void> {
    if (this.#run?.owner.connection === connection) this.#release();
    let host: GroupHost;
    let links: ReturnType<typeof linksOf>;
    let load: LoadMeter;
    try {
      const loopbackBytes = await loopbackDatagramBytes(
        (this.#options.door?.seal ?? null) !== null,
      );
      const members = await this.#resolveMembers(start);
      load = await LoadMeter.begin();
      // Another one may start a run during each wait.
      while (this.#run !== null) await this.#leaveAbandoned(this.#run);
      const regions = start.members.map(({ region }) => region);
      links = linksOf(this.#options, start.process, regions);
      const { process: self } = start;
      const lifelines = this.#lifelines;
      const onNews = (news: GroupNews) => this.#options.onEvent?.(eventOf(news));
      host = new GroupHost(
        { ...start, self, members, links, loopbackBytes, lifelines, onNews },
        this.#socket,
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
      load,
      cut: Promise.withResolvers(),
      released: Promise.withResolvers(),
    };
    this.#run = run;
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
    await connection.send(
      {
        type: "accepted",
        machine: this.#machine,
        region: placeOf(this.#options, process),
        delaysMs: delaysOf(links, process, size),
        hearsAlive: true,
        plays: true,
      } satisfies ControlReply,
    );
    void this.#report(run, start.liveEvents ?? 0);
  }

  /** Reports progress until the run has ended, then hands the journal over; its first `liveEvents`
   * earlier. */
  async #report(run: CurrentRun, liveEvents: number): Promise<void> {
    const { host, transfer, owner: { connection: owner } } = run;
    const live = transfer?.sendAlong(liveEvents);
    let reports = 0;
    const timer = setInterval(() => {
      const { state, multicastCount: multicast, deliveredCount: delivered, waitingFor } =
        host.group;
      const { haltedBy } = host;
      owner.send({
        type: "progress",
        state,
        multicast,
        delivered,
        waitingFor,
        ...(haltedBy.length === 0 ? {} : { haltedBy }),
        ...(++reports % PATHS_EVERY === 0 ? pathsOf(run) : {}),
      });
      const slow = host.paths.filter(({ path }) => isHeldUp(path))
        .map(({ to }) => to.name);
      const { order } = run;
      this.#options.onEvent?.({ type: "progress", order, multicast, delivered, slow });
    }, PROGRESS_INTERVAL_MS);
    try {
      await Promise.race([host.completed, run.cut.promise]);
    } finally {
      clearInterval(timer);
      live?.stop();
    }
    const { complete } = host;
    if (complete) this.#completeRuns++;
    else this.#incompleteRuns++;
    const waitingFor = complete ? [] : host.group.waitingFor;
    const ports = [this.udp.port, ...this.#socket.sidePorts];
    const paths = pathsOf(run);
    const load = run.load.read(ports);
    // If cut short, it leaves the group at once: the journal must not grow in transfer.
    if (!complete) host.close();
    this.#options.onEvent?.({ type: "ended", order: run.order, complete, journal: host.journal });
    if (this.#run !== run) return; // The connection is gone, so no one wants the journal.
    if (transfer !== null && !await transfer.sendRest()) return;
    await owner.send(
      {
        type: "end",
        complete,
        waitingFor,
        datagrams: host.datagrams,
        bytes: host.bytes,
        malformed: host.malformed,
        corrupted: host.corrupted,
        retransmitted: host.group.retransmitted,
        digest: host.digest?.summary() ?? null,
        clockJumpMs: host.clockJumpMs,
        ...paths,
        ...await load,
      } satisfies ControlReply,
    );
  }

  /** Ends this process like one that crashes. Only the comparison server still hears what it did. */
  async #crash({ host, transfer }: CurrentRun): Promise<void> {
    host.close();
    await transfer?.sendRest();
    crash();
  }

  /** Leaves a run if its comparison server is gone.
   *
   * @throws {Error} if it isn't. */
  async #leaveAbandoned(run: CurrentRun): Promise<void> {
    if (!await run.owner.isGone()) throw new Error("It takes part in another run");
    run.owner.connection.close();
    if (this.#run === run) this.#release();
  }

  #release(): void {
    const { multicast, delivered, resent, malformed } = this.figures;
    this.#before = { ...NO_FIGURES, multicast, delivered, resent };
    this.#malformed = malformed;
    this.#run?.owner.release();
    this.#run?.host.close();
    this.#run?.cut.resolve();
    this.#run?.released.resolve();
    this.#run = null;
  }

  /** All members, with addresses as this socket needs them. */
  async #resolveMembers(start: Start): Promise<Member[]> {
    const family = isIPv6(this.udp.host) ? 6 : 4;
    return await Promise.all(start.members.map(async ({ name, udp }, process) => {
      const member = { id: process, life: 0, name, port: udp.port };
      const isSelf = process === start.process;
      if (!isSelf && (isUnspecified(udp.host) || udp.port === 0)) {
        throw new Error(`Process ${process} (${name}) has no usable address ${formatAddress(udp)}`);
      }
      try {
        return { ...member, host: await resolveReachable(udp, family) };
      } catch (error) {
        // It never sends to itself. Others hear of this address only if they join.
        if (isSelf) return { ...member, host: this.udp.host };
        throw error;
      }
    }));
  }
}

/** The paths to the others. Without an order nothing is acknowledged, so nothing is known of them. */
function pathsOf({ host, order }: CurrentRun): { paths?: readonly ToldPath[] } {
  if (order === "none") return {};
  return {
    paths: host.paths.map(({ to: { id: to }, path }) => {
      // What is lost twice counts twice.
      return { to, ...path, lostRate: Math.min(1, path.lostRate) };
    }),
  };
}

function eventOf(news: GroupNews): GroupEvent {
  const namesOf = (members: readonly Member[]) => members.map(({ name }) => name);
  if (news.type === "outside") return news;
  if (news.type === "halted") return { type: "halted", without: namesOf(news.from) };
  const { type, number, members, left } = news;
  return {
    type,
    number,
    members: namesOf(members),
    left: left.map(({ member: { name }, why }) => ({ name, why })),
  };
}
