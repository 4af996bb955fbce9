/**
 * Requests to a coordinator, one connection each.
 *
 * An unanswered request is resent with the same ID until there is an answer or patience runs out;
 * the coordinator does it only once. Several coordinators are tried in rounds, with a pause between.
 *
 * @module
 */

import { addAbortListener } from "node:events";
import { Backoff } from "../protocol/backoff.ts";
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

/** How to ask. */
export interface AskOptions {
  /** How long to keep trying, in milliseconds.
   *
   * @default {10000} */
  readonly patienceMs?: number;
  /** Whether to try each coordinator only once.
   *
   * @default {false} */
  readonly isOnce?: boolean;
  /** Gives up when aborted. */
  readonly signal?: AbortSignal;
  /** Told once why the first attempt at each coordinator failed, while retrying. */
  readonly onTrouble?: (reason: string) => void;
  /** Told why a coordinator says that it can't answer, while retrying: once for each cause. */
  readonly onCause?: (cause: string) => void;
}

/** If the coordinator doesn't answer within this time, try another connection. */
const ANSWER_MS = 5000;

/** How long to keep trying by default, in milliseconds. */
export const PATIENCE_MS = 10_000;

/** A new, unique request ID. */
export function newRequestId(): string {
  return crypto.randomUUID();
}

/** A member's state as shown to people: one that seems to have died counts as offline. Coordinators
 * of earlier versions don't say which those are. */
export function shownState(
  { state, offlineMs }: Pick<CoordinatorStatus["members"][number], "state" | "offlineMs">,
): "online" | "offline" {
  return offlineMs === null ? state : "offline";
}

/** A member as `--json` shows it. */
export function shownMember(member: CoordinatorStatus["members"][number]): Record<string, unknown> {
  const { address } = member;
  const state = shownState(member);
  return { ...member, state, address: formatAddress(address), outbound: isOutbound(address) };
}

/** An answer in a coordinator's words, but not one that fits: it is no other kind of server. */
class WrongAnswer extends Misunderstanding {}

/** What to do on a connection to the coordinator at an address. */
type Act<T> = (connection: TcpConnection, address: Address) => Promise<T>;

/** Asks a coordinator. */
export class CoordinatorClient {
  readonly #choice: CoordinatorChoice;
  readonly #door: Door | undefined;

  /** For the one at this address, or any of several; sends nothing yet.
   *
   * @param door Seals what is said, if the group is closed. */
  constructor(coordinators: Coordinators | CoordinatorChoice, door?: Door) {
    this.#choice = CoordinatorChoice.of(coordinators);
    this.#door = door;
  }

  /**
   * Sends a request until it is answered.
   *
   * @throws {Error} in one line, if there is no answer, or on abort. Then the request may or may
   * not have been done.
   */
  async ask(request: Request, options: AskOptions = {}): Promise<Reply> {
    const { patienceMs: timeoutMs = PATIENCE_MS, isOnce, signal, onCause } = options;
    const since = performance.now();
    using stall = isOnce ? null : this.diagnose({ timeoutMs, waitingSince: () => since, onCause });
    try {
      return await this.#until(
        options,
        (connection, at) => exchangeFenced(connection, at, request),
      );
    } catch (error) {
      throw stall === null || signal?.aborted ? error : stall.explain(error as Error);
    }
  }

  /** Looks for the cause whenever a request of the caller stays unanswered, until it is disposed of. */
  diagnose(options: StallOptions): StallDiagnosis {
    return new StallDiagnosis(
      this.#choice.addresses,
      (address, signal) => this.#attempt(address, ANSWER_MS, signal, exchangeStatus),
      options,
    );
  }

  /**
   * Asks for the coordinator's status.
   *
   * @throws {Error} in one line, if there is no answer, or no coordinator leads.
   */
  status(options: AskOptions = {}): Promise<CoordinatorStatus> {
    return this.#until(options, exchangeStatus);
  }

  /**
   * This machine's address on the way to the coordinators, and so one where all of them may reach
   * this machine.
   *
   * @throws {Error} in one line, if none can be reached.
   */
  async localHost(options: AskOptions = {}): Promise<string> {
    const { round, addresses } = this.#choice;
    const remote = round.filter(({ host }) => !isLoopback(host));
    if (remote.length === 0) return round[0]!.host;
    const host = await this.#until(options, localHostOf);
    if (!isLoopback(host) || addresses.length === 1) return host;
    // That one is on this machine, but any of the others may come to lead.
    let isAnyAway = false;
    for (const address of remote) {
      const other = await this.#attempt(
        address,
        this.#choice.silenceMs(PATIENCE_MS),
        options.signal,
        localHostOf,
      )
        .catch(() => null);
      if (other !== null && !isLoopback(other)) return other;
      isAnyAway ||= other === null;
    }
    return isAnyAway ? outwardHosts()[0] ?? host : host;
  }

  /** Connects and does something, repeatedly until it succeeds. */
  async #until<T>(
    { patienceMs = PATIENCE_MS, isOnce = false, signal, onTrouble }: AskOptions,
    act: Act<T>,
  ): Promise<T> {
    const end = performance.now() + patienceMs;
    const silenceMs = Math.min(ANSWER_MS, this.#choice.silenceMs(patienceMs));
    const backoff = new Backoff();
    const failures = new Failures(this.#choice);
    for (let round = 1;; round++) {
      for (const address of this.#choice.round) {
        const deadlineMs = Math.ceil(Math.max(1, Math.min(silenceMs, end - performance.now())));
        try {
          const result = await this.#attempt(address, deadlineMs, signal, act);
          this.#choice.stayWith(address);
          return result;
        } catch (error) {
          if (signal?.aborted) throw signal.reason;
          this.#choice.leave(address);
          failures.add(address, error as Error);
        }
        if (performance.now() >= end) break;
      }
      if (failures.isHopeless) throw await this.#explain(failures.error);
      const retryAt = isOnce ? Infinity : backoff.after(performance.now());
      if (retryAt >= end) throw failures.error;
      if (round === 1) onTrouble?.(failures.error.message);
      await pause(retryAt - performance.now(), signal);
    }
  }

  async #attempt<T>(
    address: Address,
    deadlineMs: number,
    signal: AbortSignal | undefined,
    act: Act<T>,
  ): Promise<T> {
    using connection = await connectTcp("coordinator", address, {
      timeoutMs: deadlineMs,
      deadlineMs,
      isServer: true,
      door: this.#door,
      ...(signal === undefined ? {} : { signal }),
    });
    using _stop = signal && addAbortListener(signal, () => connection.close());
    return await act(connection, address);
  }

  /** Says what listens instead of a single coordinator. */
  async #explain(error: Error): Promise<Error> {
    const [only, ...others] = this.#choice.addresses;
    if (others.length > 0 || error instanceof WrongAnswer) return error;
    return await foundInstead("coordinator", only!, error, this.#door);
  }
}

function localHostOf(connection: TcpConnection): Promise<string> {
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
      throw new WrongAnswer(address, "it answered a different request");
    }
    // If the coordinator could not read the request, its answer has no ID.
    if (!fence.mustRepeat(reply)) return { ...reply, request: request.request };
  }
}

async function exchangeStatus(
  connection: TcpConnection,
  address: Address,
): Promise<CoordinatorStatus> {
  const reply = await exchange(connection, address, { type: "status" });
  if (reply.type === "ok") throw new WrongAnswer(address, "it answered a different request");
  if (reply.type === "status") {
    const { type: _type, ...status } = reply;
    return status;
  }
  throw isNoLeaderReply(reply) ? new NoLeader(reply.reason) : new WrongAnswer(address, reply.reason);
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
