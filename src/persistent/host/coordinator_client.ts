/**
 * A client that sends each request to a coordinator on a new connection.
 *
 * An unanswered request is resent with the same ID until it is answered or times out; the
 * coordinator executes it only once. Several coordinators are tried in rounds, with a backoff
 * between rounds.
 */

import { addAbortListener } from "node:events";
import { ReconnectBackoff } from "../protocol/reconnect_backoff.ts";
import { ConnectionFence } from "../protocol/fencing.ts";
import type { Reply, Request } from "../protocol/messages.ts";
import { isOutbound } from "../protocol/outbound_address.ts";
import { type Address, formatAddress, isLoopback } from "../../core/protocol/address.ts";
import {
  type CoordinatorReply,
  type CoordinatorRequest,
  type CoordinatorStatus,
  decodeCoordinatorReply,
} from "../wire/persistent_messages.ts";
import {
  CoordinatorChoice,
  type Coordinators,
  Failures,
  Misunderstanding,
  NoAnswer,
  NoLeader,
} from "./coordinator_choice.ts";
import { StallDiagnosis, type StallOptions } from "./stall_diagnosis.ts";
import { outwardHosts } from "../../core/host/own_addresses.ts";
import { pause } from "../../core/host/pause.ts";
import type { Door } from "../../core/host/door.ts";
import { connectTcp } from "../../core/host/tcp_client.ts";
import { foundInstead } from "../../core/host/who_listens.ts";
import type { TcpConnection } from "../../core/host/tcp_connection.ts";
import { isNoLeaderReply } from "../wire/no_leader.ts";

export interface AskOptions {
  /**
   * How long to keep retrying.
   *
   * @default {10000}
   */
  readonly patienceMs?: number;
  /** Whether to try each coordinator only once.
   *
   * @default {false} */
  readonly isOnce?: boolean;
  /** Cancels the request. */
  readonly signal?: AbortSignal;
  /** Called once with the reason if the first round of attempts fails and the client retries. */
  readonly onTrouble?: (reason: string) => void;
  /** Called once per cause when a coordinator explains why it can't answer. */
  readonly onCause?: (cause: string) => void;
}

/** The timeout for one attempt, after which the client opens another connection. */
const ATTEMPT_TIMEOUT_MS = 5000;

/** The default time to keep retrying. */
export const PATIENCE_MS = 10_000;

export function newRequestId(): string {
  return crypto.randomUUID();
}

/**
 * Returns a member's state for display, in which a suspected member counts as offline. Older
 * coordinators don't report suspicion.
 */
export function shownState(
  { state, offlineMs }: Pick<CoordinatorStatus["members"][number], "state" | "offlineMs">,
): "online" | "offline" {
  return offlineMs === null ? state : "offline";
}

/** Returns a member in its `--json` form. */
export function shownMember(member: CoordinatorStatus["members"][number]): Record<string, unknown> {
  const { address } = member;
  const state = shownState(member);
  return { ...member, state, address: formatAddress(address), outbound: isOutbound(address) };
}

/** A well-formed but unexpected reply. The server is known to be a coordinator. */
class UnexpectedReply extends Misunderstanding {}

/** An operation on a connection to the coordinator at `address`. */
type Operation<T> = (connection: TcpConnection, address: Address) => Promise<T>;

export class CoordinatorClient {
  readonly #selector: CoordinatorChoice;
  readonly #door: Door | undefined;

  /**
   * Doesn't connect yet.
   *
   * @param authenticator Encrypts the connections if the group is closed.
   */
  constructor(coordinators: Coordinators | CoordinatorChoice, door?: Door) {
    this.#selector = CoordinatorChoice.of(coordinators);
    this.#door = door;
  }

  /**
   * Sends a request until it is answered.
   *
   * @throws {Error} with a one-line message on timeout or abort. The request may or may not have
   * been executed.
   */
  async ask(request: Request, options: AskOptions = {}): Promise<Reply> {
    const { patienceMs: timeoutMs = PATIENCE_MS, isOnce, signal, onCause } = options;
    const since = performance.now();
    using stall = isOnce ? null : this.diagnose({ timeoutMs, waitingSince: () => since, onCause });
    try {
      return await this.#withRetries(
        options,
        (connection, at) => exchangeFenced(connection, at, request),
      );
    } catch (error) {
      throw stall === null || signal?.aborted ? error : stall.explain(error as Error);
    }
  }

  /**
   * Returns a diagnosis that looks for the cause whenever one of the caller's requests stalls,
   * until it is disposed of.
   */
  diagnose(options: StallOptions): StallDiagnosis {
    return new StallDiagnosis(
      this.#selector.addresses,
      (address, signal) => this.#attempt(address, ATTEMPT_TIMEOUT_MS, signal, exchangeStatus),
      options,
    );
  }

  /**
   * Requests the coordinator's status.
   *
   * @throws {Error} with a one-line message if there is no answer or no leader.
   */
  status(options: AskOptions = {}): Promise<CoordinatorStatus> {
    return this.#withRetries(options, exchangeStatus);
  }

  /**
   * Returns the local address of the route to the coordinators, at which all of them can probably
   * reach this machine.
   *
   * @throws {Error} with a one-line message if none can be reached.
   */
  async localHost(options: AskOptions = {}): Promise<string> {
    const { round, addresses } = this.#selector;
    const remote = round.filter(({ host }) => !isLoopback(host));
    if (remote.length === 0) return round[0]!.host;
    const host = await this.#withRetries(options, getLocalHost);
    if (!isLoopback(host) || addresses.length === 1) return host;
    // That coordinator is on this machine, but any of the others may become the leader.
    let isAnyUnreachable = false;
    for (const address of remote) {
      const other = await this.#attempt(
        address,
        this.#selector.silenceMs(PATIENCE_MS),
        options.signal,
        getLocalHost,
      )
        .catch(() => null);
      if (other !== null && !isLoopback(other)) return other;
      isAnyUnreachable ||= other === null;
    }
    return isAnyUnreachable ? outwardHosts()[0] ?? host : host;
  }

  /** Connects and runs an operation, retrying until it succeeds or times out. */
  async #withRetries<T>(
    { patienceMs: timeoutMs = PATIENCE_MS, isOnce = false, signal, onTrouble: onWarning }:
      AskOptions,
    operation: Operation<T>,
  ): Promise<T> {
    const end = performance.now() + timeoutMs;
    const attemptTimeoutMs = Math.min(ATTEMPT_TIMEOUT_MS, this.#selector.silenceMs(timeoutMs));
    const backoff = new ReconnectBackoff();
    const failures = new Failures(this.#selector);
    for (let round = 1;; round++) {
      for (const address of this.#selector.round) {
        const deadlineMs = Math.ceil(
          Math.max(1, Math.min(attemptTimeoutMs, end - performance.now())),
        );
        try {
          const result = await this.#attempt(address, deadlineMs, signal, operation);
          this.#selector.stayWith(address);
          return result;
        } catch (error) {
          if (signal?.aborted) throw signal.reason;
          this.#selector.leave(address);
          failures.add(address, error as Error);
        }
        if (performance.now() >= end) break;
      }
      if (failures.isHopeless) throw await this.#explain(failures.error);
      const retryAt = isOnce ? Infinity : backoff.after(performance.now());
      if (retryAt >= end) throw failures.error;
      if (round === 1) onWarning?.(failures.error.message);
      await pause(retryAt - performance.now(), signal);
    }
  }

  async #attempt<T>(
    address: Address,
    deadlineMs: number,
    signal: AbortSignal | undefined,
    operation: Operation<T>,
  ): Promise<T> {
    using connection = await connectTcp("coordinator", address, {
      timeoutMs: deadlineMs,
      deadlineMs,
      isServer: true,
      door: this.#door,
      ...(signal === undefined ? {} : { signal }),
    });
    using _stop = signal && addAbortListener(signal, () => connection.close());
    return await operation(connection, address);
  }

  /** For a single address, finds out what kind of server is listening there instead. */
  async #explain(error: Error): Promise<Error> {
    const [only, ...others] = this.#selector.addresses;
    if (others.length > 0 || error instanceof UnexpectedReply) return error;
    return await foundInstead("coordinator", only!, error, this.#door);
  }
}

function getLocalHost(connection: TcpConnection): Promise<string> {
  return Promise.resolve(connection.local.host);
}

/** Gets a fencing token for the connection, and sends the request with it. */
async function exchangeFenced(
  connection: TcpConnection,
  address: Address,
  request: Request,
): Promise<Reply> {
  for (const fence = new ConnectionFence();;) {
    const reply = await exchange(connection, address, fence.stamp(request));
    if (reply.type === "status" || reply.request !== request.request && reply.type === "ok") {
      throw new UnexpectedReply(address, "it answered a different request");
    }
    // If the coordinator couldn't parse the request, its reply has no ID.
    if (!fence.mustRepeat(reply)) return { ...reply, request: request.request };
  }
}

async function exchangeStatus(
  connection: TcpConnection,
  address: Address,
): Promise<CoordinatorStatus> {
  const reply = await exchange(connection, address, { type: "status" });
  if (reply.type === "ok") throw new UnexpectedReply(address, "it answered a different request");
  if (reply.type === "status") {
    const { type: _type, ...status } = reply;
    return status;
  }
  throw isNoLeaderReply(reply)
    ? new NoLeader(reply.reason)
    : new UnexpectedReply(address, reply.reason);
}

async function exchange(
  connection: TcpConnection,
  address: Address,
  request: CoordinatorRequest,
): Promise<CoordinatorReply> {
  void connection.send(request);
  const message = await connection.receive();
  if (message === undefined) {
    const why = connection.ending ?? "no answer";
    throw connection.malformed ? new Misunderstanding(address, why) : new NoAnswer(address, why);
  }
  try {
    return decodeCoordinatorReply(message);
  } catch (error) {
    throw new Misunderstanding(address, (error as Error).message);
  }
}
