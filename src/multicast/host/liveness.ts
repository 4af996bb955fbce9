/**
 * Liveness connections: TCP connections that detect a crash faster than heartbeats do.
 *
 * Each process listens on the TCP port that has the same number as its UDP port, and connects to
 * the next few members of its view. A member never closes these connections or stops listening.
 * When a process exits, its kernel closes the connections and the port; while a process is paused,
 * they stay open. A watcher can reach two conclusions:
 *
 * - **Suspicion**: the connection was closed, and the port then refuses a new one. A firewall or a
 *   proxy can cause the same symptoms for a live member, so this only speeds up the majority's
 *   decision.
 * - **Proof**: the connection has ended, and the process's kernel confirms that the process has
 *   exited. A member on the same machine asks that kernel directly; other members get the
 *   confirmation from a process restarted on that machine.
 *
 * A machine that vanishes closes nothing, and its connections stay half open for hours. Windows
 * resets the connections of a process that exits. Neither causes a suspicion before the heartbeats do.
 */

import { type Address, formatAddress, type ListenAddress } from "../../base/address.ts";
import { Backoff } from "../../base/backoff.ts";
import type { Millis } from "../../base/process.ts";
import type { ProcessIdentity } from "../../codec/process_identity.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { type DatagramHandler, DatagramSocket } from "../../net/datagram_socket.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { airPlayHint } from "../../net/tcp_errors.ts";
import { TcpServer } from "../../net/tcp_server.ts";
import type { SocketOptions } from "../../net/udp/udp_driver.ts";
import { pause, waitAtMost } from "../../os/pause.ts";
import { hasExited, ownIdentity, processState } from "../../os/process_identity.ts";
import { ExitDetector } from "../protocol/views/exit_detector.ts";
import { isSameMember, type Member } from "../protocol/views/view.ts";
import {
  decodeWatchReply,
  decodeWatchRequest,
  type ExitedReply,
  type HereReply,
  type WatchRequest,
} from "../wire/liveness_messages.ts";

/** A connection that sends no request within this time is closed. */
const REQUEST_TIMEOUT_MS: Millis = 10_000;

/** The number of ephemeral ports to try until one is free for both UDP and TCP. */
const MAX_PORT_ATTEMPTS = 5;

/** The initial and maximum delay between attempts to connect. */
const INITIAL_BACKOFF_MS: Millis = 1;
const MAX_BACKOFF_MS: Millis = 1000;

/**
 * How long to wait for proof of a local process's exit before suspecting the process. The kernel
 * closes a process's files before it reports the exit. Without this wait, the survivor in a group
 * of two would briefly report that it has no quorum.
 */
const PROOF_WAIT_MS: Millis = 100;

export interface LivenessOptions {
  /** This process's ID, if it is random. The process then confirms it in any group, or in none. */
  readonly uniqueId?: number;
  /** Called when a watched member has closed its connection, and its port refuses a new one. */
  readonly onSuspect: (member: Member) => void;
  /** Called when a watched member's kernel proves that its process has exited. */
  readonly onExit: (member: Member) => void;
  readonly authenticator?: Authenticator | undefined;
  /** See `ServerOptions`. */
  readonly emulatesSilence?: boolean;
  readonly socketOptions?: SocketOptions | undefined;
  /**
   * Handles any request other than `watch`.
   *
   * @throws {Error} if the request is invalid.
   */
  readonly handleRequest?: (request: unknown) => object;
  /**
   * Takes over a connection whose first request starts a longer exchange. Returns null for any other
   * request.
   */
  readonly handleSession?: (request: unknown, connection: TcpConnection) => Promise<void> | null;
  /** Takes over a connection whose `watch` request offers a backlog. By default it is closed. */
  readonly acceptBacklog?: (
    watch: WatchRequest,
    connection: TcpConnection,
  ) => Promise<void> | undefined;
}

/** The incoming and outgoing liveness connections of one process. */
export class LivenessMonitor {
  readonly #options: LivenessOptions;
  /** Null while not listening, for example because another program uses the port. */
  #server: TcpServer | null = null;
  #listenError: unknown;
  /** The incoming connections, each with its `watch` request. */
  readonly #watchers = new Map<TcpConnection, WatchRequest>();
  #self: Omit<WatchRequest, "type"> | null = null;
  #outgoing: readonly LivenessConnection[] = [];
  /** The connections to prospective members. */
  #inAdvance: readonly LivenessConnection[] = [];

  constructor(options: LivenessOptions) {
    this.#options = options;
  }

  /**
   * Opens a UDP socket, and listens on TCP at the same port number. If the TCP port is taken and
   * `udp.port` is 0, tries another port. Without a TCP port, other members detect this process's
   * exit only by heartbeats.
   *
   * @throws {Error} in the same cases as `DatagramSocket.open`.
   */
  async open(udp: ListenAddress, handler: DatagramHandler): Promise<DatagramSocket> {
    const { authenticator, socketOptions } = this.#options;
    for (let attempt = 1;; attempt++) {
      const socket = await DatagramSocket.open(udp, handler, authenticator, socketOptions);
      const isLastAttempt = udp.port !== 0 || attempt === MAX_PORT_ATTEMPTS;
      if (await this.listen(socket.address) || isLastAttempt) return socket;
      await socket.close();
    }
  }

  /** Whether other members can watch this process. */
  get isListening(): boolean {
    return this.#server !== null;
  }

  /** @throws {Error} naming the address, if its TCP port was taken. */
  requireListening(address: Address): void {
    if (this.isListening) return;
    throw new Error(
      `Another program is listening on ${formatAddress(address)} (TCP), where the other members ` +
        `expect this member${airPlayHint(address.port)}`,
      { cause: this.#listenError },
    );
  }

  /** Listens on TCP at this process's UDP address. Returns false if the port is taken. */
  async listen(udp: Address): Promise<boolean> {
    const serve = (connection: TcpConnection) => this.#serve(connection);
    try {
      this.#server = await TcpServer.listen(udp, serve, {
        firstDeadlineMs: REQUEST_TIMEOUT_MS,
        emulatesSilence: this.#options.emulatesSilence,
        authenticator: this.#options.authenticator,
      });
      return true;
    } catch (error) {
      this.#listenError = error;
      return false;
    }
  }

  /**
   * Identifies this process as `self` to its watchers, and watches the next few members after it.
   *
   * @param group A number that all members of the group share, and outsiders don't know.
   * @param watchedCount The number of members to watch. Each costs one connection. This process
   * can't prove the exit of a member that it doesn't watch.
   */
  watch(group: number, self: Member, members: readonly Member[], watchedCount = 3): void {
    this.#self = { group, id: self.id };
    for (const [connection, watch] of this.#watchers) this.#confirmIdentity(connection, watch);
    const selfIndex = members.findIndex((member) => isSameMember(member, self));
    const followingMembers = [
      ...members.slice(selfIndex + 1),
      ...members.slice(0, Math.max(selfIndex, 0)),
    ];
    const membersToWatch = followingMembers.slice(0, watchedCount);
    const previousConnections = this.#outgoing;
    this.#outgoing = membersToWatch.map((member) =>
      previousConnections.find((connection) =>
        connection.group === group && isSameMember(connection.member, member)
      ) ??
        this.#findConfirmed(member) ?? new LivenessConnection(group, member, this.#options)
    );
    this.#inAdvance = this.#inAdvance.filter((connection) => !this.#outgoing.includes(connection));
    for (const connection of this.#outgoing) {
      connection.group = group;
      connection.detector.startReporting();
    }
    for (const connection of previousConnections) {
      if (!this.#outgoing.includes(connection)) connection.close();
    }
  }

  /** Connects to prospective members. Their exits are reported once `watch` names them. */
  watchInAdvance(targets: readonly Pick<LivenessConnection, "group" | "member">[]): void {
    const previousConnections = this.#inAdvance;
    this.#inAdvance = targets.map(({ group, member }) =>
      previousConnections.find((connection) => isSameMember(connection.member, member)) ??
        new LivenessConnection(group, member, this.#options)
    );
    for (const connection of previousConnections) {
      if (!this.#inAdvance.includes(connection)) connection.close();
    }
  }

  isWatchedInAdvance(member: Member): boolean {
    return this.#findConfirmed(member) !== undefined;
  }

  /** Stops watching the members, and stops identifying as a member. */
  unwatch(): void {
    this.#self = null;
    for (const connection of this.#outgoing) connection.close();
    this.#outgoing = [];
  }

  /**
   * Holds a watcher's connection open, and replies as soon as this process has become the member
   * that the request names.
   */
  async acceptWatcher(connection: TcpConnection, watch: WatchRequest): Promise<void> {
    if (watch.backlog !== undefined) return await this.#options.acceptBacklog?.(watch, connection);
    if (watch.identity !== undefined && hasExited(watch.identity)) {
      await connection.send({ type: "exited" } satisfies ExitedReply);
    }
    this.#watchers.set(connection, watch);
    this.#confirmIdentity(connection, watch);
    // Drain the input. Closing a connection with unread data would send a TCP reset.
    while (await connection.receive() !== undefined);
    this.#watchers.delete(connection);
  }

  async close(): Promise<void> {
    this.unwatch();
    this.watchInAdvance([]);
    await this.#server?.close();
  }

  #findConfirmed(member: Member): LivenessConnection | undefined {
    return this.#inAdvance.find((connection) =>
      connection.detector.isConfirmed && isSameMember(connection.member, member)
    );
  }

  #confirmIdentity(connection: TcpConnection, { group, id }: WatchRequest): void {
    const isMember = this.#self?.group === group && this.#self.id === id;
    if (!isMember && id !== this.#options.uniqueId) return;
    const identity = ownIdentity();
    void connection.send({ type: "here", ...(identity && { identity }) } satisfies HereReply);
  }

  async #serve(connection: TcpConnection): Promise<void> {
    const request = await connection.receive();
    if (request === undefined) return;
    const { handleRequest, handleSession } = this.#options;
    const isWatch = (request as { readonly type?: unknown } | null)?.type === "watch";
    try {
      const session = handleSession?.(request, connection);
      if (session) await session;
      else if (isWatch || handleRequest === undefined) {
        await this.acceptWatcher(connection, decodeWatchRequest(request));
      } else await connection.send(handleRequest(request));
    } catch (error) {
      const { message: reason } = error as Error;
      await connection.send({ type: "error", reason });
      await connection.reject(reason);
    }
  }
}

/** The outgoing liveness connection to one member. */
class LivenessConnection {
  readonly #options: LivenessOptions;
  readonly #closeController = new AbortController();
  readonly detector = new ExitDetector<ProcessIdentity>({
    stateOf: processState,
    isSameIdentity,
    onSuspect: () => this.#options.onSuspect(this.member),
    onExit: () => this.#reportExit(),
  });
  /** Cancels polling the kernel; null while not polling. */
  #pollController: AbortController | null = null;

  group: number;
  readonly member: Member;

  constructor(group: number, member: Member, options: LivenessOptions) {
    this.group = group;
    this.member = member;
    this.#options = options;
    void this.#watch();
  }

  close(): void {
    this.#closeController.abort();
    this.#stopPolling();
  }

  async #watch(): Promise<void> {
    const { signal } = this.#closeController;
    const backoff = new Backoff(INITIAL_BACKOFF_MS, MAX_BACKOFF_MS);
    while (!signal.aborted) {
      const startedAt = performance.now();
      const outcome = await this.#connect();
      if (signal.aborted) return;
      if (outcome === "refused") this.detector.handleRefusal();
      if (outcome === "closed" || outcome === "broken") {
        this.detector.handleDisconnect(outcome);
        backoff.reset();
        if (this.detector.isLocal) await waitAtMost(PROOF_WAIT_MS, this.#pollForExit());
        if (performance.now() - startedAt > MAX_BACKOFF_MS) continue;
      }
      await pause(backoff.next(), signal);
    }
  }

  /** Polls the kernel until the process has exited or replies on a new connection. */
  async #pollForExit(): Promise<void> {
    const { signal } = this.#pollController = new AbortController();
    const backoff = new Backoff(INITIAL_BACKOFF_MS, MAX_BACKOFF_MS);
    while (!signal.aborted) {
      if (this.detector.checkKernel()) return;
      await pause(backoff.next(), signal);
    }
  }

  #reportExit(): void {
    this.close();
    this.#options.onExit(this.member);
  }

  #stopPolling(): void {
    this.#pollController?.abort();
    this.#pollController = null;
  }

  /**
   * Connects and waits for the connection to end. Returns `refused` if the port refused the
   * connection, `closed` or `broken` if the connection ended after the member had confirmed its
   * identity, and otherwise `unknown`.
   */
  async #connect(): Promise<"refused" | "closed" | "broken" | "unknown"> {
    const { signal } = this.#closeController;
    const { group, member: { id, host, port } } = this;
    let connection: TcpConnection;
    try {
      connection = await connectTcp("member", { host, port }, {
        signal,
        authenticator: this.#options.authenticator,
      });
    } catch (error) {
      const { cause } = error as Error;
      return cause instanceof Deno.errors.ConnectionRefused ? "refused" : "unknown";
    }
    const close = () => connection.close();
    signal.addEventListener("abort", close);
    try {
      const { identity } = this.detector;
      const identityField = identity && { identity };
      void connection.send({ type: "watch", group, id, ...identityField } satisfies WatchRequest);
      const reply = decodeWatchReply(await connection.receive());
      if (reply.type === "exited") {
        this.detector.handleAttestation();
        return "unknown";
      }
      this.#stopPolling();
      this.detector.handleConfirmation(reply.identity);
      while (await connection.receive() !== undefined);
      return connection.isClosedByPeer ? "closed" : "broken";
    } catch {
      return "unknown";
    } finally {
      signal.removeEventListener("abort", close);
      connection.close();
    }
  }
}

function isSameIdentity(a: ProcessIdentity, b: ProcessIdentity): boolean {
  return a.scope === b.scope && a.pid === b.pid && a.startTicks === b.startTicks;
}
