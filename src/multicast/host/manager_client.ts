/**
 * A process and its group manager: staying in the list as long as wanted, and reading it.
 *
 * @module
 */

import { type Address, formatAddress, isLoopback } from "../../core/protocol/address.ts";
import {
  decodeManagerReply,
  type LostMember,
  type ManagerReply,
  type ManagerRequest,
  type Member,
  type Registrant,
  type Report,
} from "../wire/manager_messages.ts";
import { groupNameOf, type ReportedView } from "../protocol/group_record.ts";
import type { ForgetOutcome, ForgetRequest } from "../protocol/registry.ts";
import { findable, hiddenAdvice, isBeside, outwardHostOf } from "./whereabouts.ts";
import { ClosedInHandshake, type Door, NotLetIn } from "../../core/host/door.ts";
import { isOwnHost } from "../../core/host/own_addresses.ts";
import { pause } from "../../core/host/pause.ts";
import { connectTcp } from "../../core/host/tcp_client.ts";
import { foundInstead } from "../../core/host/who_listens.ts";

export type { Member };

/** How to ask. */
export interface RequestOptions {
  /** Seals what is said, if the group is closed. */
  readonly door?: Door | undefined;
  /** For connecting, and again for the answer.
   *
   * @default {5000} */
  readonly timeoutMs?: number;
  /** Gives up when aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** The manager can't be reached or doesn't answer, which may change by itself. */
class ManagerUnavailable extends Error {}

/**
 * Asks a manager one thing.
 *
 * @throws {Error} in one line that names the manager: it is unreachable, doesn't answer in time or
 * as a manager does, or says why it can't grant the request.
 */
export async function askManager(
  manager: Address,
  request: ManagerRequest,
  options: RequestOptions = {},
): Promise<Exclude<ManagerReply, { type: "error" }>> {
  const { timeoutMs = 5000, signal, door } = options;
  const connection = await connectTcp("manager", manager, {
    timeoutMs,
    deadlineMs: timeoutMs,
    isServer: true,
    door,
    ...(signal && { signal }),
  }).catch((error: Error) => {
    const { message, cause } = error;
    throw cause instanceof NotLetIn && !(cause instanceof ClosedInHandshake)
      ? error
      : new ManagerUnavailable(message, { cause });
  });
  const where = `The manager at ${formatAddress(manager)}`;
  const giveUp = () => connection.close();
  signal?.addEventListener("abort", giveUp);
  try {
    void connection.send(request);
    const answer = await connection.receive();
    if (answer === undefined) {
      throw new ManagerUnavailable(`${where} didn't answer (${connection.ending})`);
    }
    const reply = typed(answer, manager);
    if (reply.type === "error") throw new Error(`${where} refused: ${reply.reason}`);
    return reply;
  } catch (error) {
    throw signal?.aborted ? error : await foundInstead("manager", manager, error as Error, door);
  } finally {
    signal?.removeEventListener("abort", giveUp);
    connection.close();
  }
}

/** How to wait for a manager that is down, or whose name doesn't resolve yet. */
export interface Retry {
  /** Ends the wait; its reason is thrown. */
  readonly signal: AbortSignal;
  /** Called with a line about the first failure. */
  readonly onTrouble: (reason: string) => void;
}

/**
 * Repeats `attempt` while the manager is unavailable. Without `retry` there is only one attempt.
 *
 * @throws {Error} that retrying can't fix, such as a wrong secret or another program on the port.
 */
export async function retryWhileUnavailable<Result>(
  attempt: () => Promise<Result>,
  retry: Retry | undefined,
): Promise<Result> {
  for (let failures = 1;; failures++) {
    retry?.signal.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      retry?.signal.throwIfAborted();
      if (retry === undefined || !(error instanceof ManagerUnavailable)) throw error;
      if (failures === 1) retry.onTrouble(`${error.message}; trying again`);
      await pause(backoffMs(failures), retry.signal);
    }
  }
}

/** What a manager knows. */
export interface MemberList {
  /** In order of registration. */
  readonly members: readonly Member[];
  /** Whether all are among them who can reach it. After a restart it takes a while until they have
   * registered again. */
  readonly knowsAll: boolean;
  /** Those who can't reach it any more. They may still be there. */
  readonly lost: readonly LostMember[];
  /** Whether a group was asked for, and the manager keeps track of groups. Older ones list everybody,
   * and can't forget a process. */
  readonly isForGroup: boolean;
  /** If so, the host from which the request came, as the manager saw it. */
  readonly seenAt: string | undefined;
}

/**
 * Reads who is registered; with `group`, who may be in that group of programs.
 *
 * @throws {Error} as {@linkcode askManager} does.
 */
export async function readList(
  manager: Address,
  options: RequestOptions & { readonly group?: string | undefined } = {},
): Promise<MemberList> {
  const { group } = options;
  const reply = await askManager(manager, { type: "list", ...(group && { group }) }, options);
  if (reply.type !== "members") throw unexpected(manager, reply);
  const { members, upMs = Infinity, lost = [], isTruncated = false, seenAt } = reply;
  const knowsAll = upMs >= KNOWS_ALL_AFTER_MS && !isTruncated;
  return { members, knowsAll, lost, isForGroup: reply.group !== undefined, seenAt };
}

/**
 * The lost members of the groups of programs that appear in the manager's list.
 *
 * @throws {Error} as {@linkcode askManager} does.
 */
export async function listLostInGroups(
  manager: Address,
  options: RequestOptions = {},
): Promise<readonly LostMember[]> {
  const all = await readList(manager, options);
  const groups = [...all.members, ...all.lost].flatMap(({ name }) => groupNameOf(name) ?? []);
  const found: LostMember[] = [];
  for (const group of new Set(groups)) {
    // Only a group's own list has its superseded members.
    const { lost } = await readList(manager, { ...options, group });
    found.push(...lost.filter(({ name }) => groupNameOf(name) === group));
  }
  return found;
}

/**
 * Declares members of a group of programs dead. Only for a manager whose list `isForGroup`.
 *
 * @throws {Error} as {@linkcode askManager} does.
 */
export async function askToForget(
  manager: Address,
  request: ForgetRequest,
  options: RequestOptions = {},
): Promise<ForgetOutcome> {
  const reply = await askManager(manager, { type: "forget", ...request }, options);
  const { type } = reply;
  if (type === "forgotten" || type === "heard" || type === "unknown") return type;
  throw unexpected(manager, reply);
}

/** How often to ask whether a process is still heard. */
const HEARD_POLL_MS = 250;

/**
 * Makes the manager forget the lost and silent processes called `name` in a group of programs, on an
 * operator's word. If one holds a lease, this waits until it renews or is late: a few seconds.
 *
 * @returns `heard` if nothing was forgotten and the process renews its lease; `unknown` if the manager
 * lists no such process; `unsupported` if the manager is too old.
 * @throws {Error} as {@linkcode askManager} does.
 */
export async function forgetMember(
  manager: Address,
  group: string,
  name: string,
  options: RequestOptions = {},
): Promise<ForgetOutcome | "unsupported"> {
  const listed = `${group}/${name}`;
  const since = performance.now();
  for (;;) {
    const waitedMs = performance.now() - since;
    const { members, isForGroup } = await readList(manager, { ...options, group });
    if (!isForGroup) return "unsupported";
    const outcome = await askToForget(manager, { by: "operator", name: listed }, options);
    const silentMs = members.find((member) => member.name === listed)?.silentMs ?? Infinity;
    if (outcome !== "heard" || silentMs < waitedMs) return outcome;
    await pause(HEARD_POLL_MS, options.signal);
  }
}

/**
 * The members of the group, in order of registration.
 *
 * @throws {Error} as {@linkcode askManager} does.
 */
export async function listMembers(
  manager: Address,
  options: RequestOptions = {},
): Promise<readonly Member[]> {
  return (await readList(manager, options)).members;
}

/**
 * Where a process receives unless told otherwise: any port of 127.0.0.1 if the manager is on this
 * machine's loopback address, or else of the address from which the manager is reached, so that the
 * group's other machines reach it too. If they also reach the manager of a closed group on this machine, it
 * is all addresses. With `retry`, it first waits until the manager answers.
 *
 * @throws {Error} in one line that names the manager, if it can't be reached.
 */
export async function usualAddress(
  manager: Address,
  options: Pick<RequestOptions, "timeoutMs" | "door"> & { readonly retry?: Retry | undefined } = {},
): Promise<Address> {
  const { timeoutMs = 5000, door, retry } = options;
  if (retry !== undefined) {
    const ask = () => listMembers(manager, { timeoutMs, door, signal: retry.signal });
    await retryWhileUnavailable(ask, retry);
  }
  const isForOthers = door?.seal && await outwardHostOf(manager, 4) !== null;
  const here = { host: isForOthers ? "0.0.0.0" : "127.0.0.1", port: 0 };
  if (isLoopback(manager.host)) return here;
  const connection = await connectTcp("manager", manager, { timeoutMs, isServer: true });
  const { host } = connection.local;
  connection.close();
  return isLoopback(host) ? here : { host, port: 0 };
}

/** Whether others can find the process.
 *
 * - `registered`: it is in the list.
 * - `unreachable`: the manager is absent or refuses; retries go on. It may still be in the list.
 * - `replaced`: the process `by` has taken its name or one of its addresses. It doesn't register
 *   again by itself, but still reports its view. */
export type RegistrationState =
  | { readonly type: "registered" }
  | { readonly type: "unreachable"; readonly reason: string }
  | { readonly type: "replaced"; readonly by: string };

/** The pause after the first failure. It doubles each time, and varies by half so that a group
 * doesn't return all at once. */
const RETRY_MS = 250;

/** The longest pause: how long after a manager's return a process may be missing from its list. */
const MAX_RETRY_MS = 3000;

/** So long after its start, a manager knows all who can reach it. */
const KNOWS_ALL_AFTER_MS = MAX_RETRY_MS + 500;

function backoffMs(failures: number): number {
  return Math.min(RETRY_MS * 2 ** (failures - 1), MAX_RETRY_MS) * (0.5 + Math.random() / 2);
}

/** How to stay registered. */
export interface RegistrationOptions extends Pick<RequestOptions, "door"> {
  /** For connecting to the manager, and again for its answer.
   *
   * @default {5000} */
  readonly timeoutMs?: number;
  /** How long a graceful end may take, including a pending request.
   *
   * @default {1000} */
  readonly closeMs?: number;
  /** Called when the state changes, and on each new registration. */
  readonly onState?: (state: RegistrationState) => void;
  /** Called once, with a line for people, if others are on other machines and this process
   * registered an address that they can't reach. */
  readonly onHidden?: (advice: string) => void;
}

/** A process's place in the manager's list, kept until closed. */
export class Registration {
  readonly #manager: Address;
  readonly #registrant: Registrant;
  /** The same as others can reach it now. */
  #found: Registrant;
  readonly #options: RegistrationOptions;
  readonly #abort = new AbortController();
  #state: RegistrationState = { type: "registered" };
  /** The lease and its length, once there is one; renewal starts from it. */
  #lease: { readonly id: string; readonly leaseMs: number } | undefined;
  #failures = 0;
  /** Whether it reaches the manager through loopback. */
  readonly #isBeside: boolean;
  #isHiddenTold = false;
  #hasExisted: boolean | undefined;
  /** The view to report. One that the process has left is kept until it has been reported once. */
  #view: ReportedView | null = null;
  #isInView = false;
  /** Whether to take the name back from a process that replaced this one. */
  #isReclaiming = false;
  #isClosing = false;
  /** Ends the pause before the next request. */
  #wake = new AbortController();
  #keeping: Promise<void> = Promise.resolve();
  #closed: Promise<void> | undefined;

  /**
   * Registers a process, and keeps it registered: renews after a third of the lease, registers
   * again if the manager was restarted, and keeps trying while the manager is away.
   *
   * @throws {Error} in one line that names the manager, if the first registration fails.
   */
  static async open(
    manager: Address,
    registrant: Registrant,
    options: RegistrationOptions = {},
  ): Promise<Registration> {
    const isNear = await isBeside(manager, options.timeoutMs);
    const registration = new Registration(manager, registrant, options, isNear);
    await registration.#register();
    registration.#keeping = registration.#keep();
    return registration;
  }

  private constructor(
    manager: Address,
    registrant: Registrant,
    options: RegistrationOptions,
    isNear: boolean,
  ) {
    this.#isBeside = isNear;
    this.#manager = manager;
    this.#registrant = this.#found = registrant;
    this.#options = options;
  }

  /** Whether others can find the process, as far as known. */
  get state(): RegistrationState {
    return this.#state;
  }

  /** Whether its group of programs had had a view before the first registration. */
  get hasExisted(): boolean {
    return this.#hasExisted ?? false;
  }

  /** Sends the view now and with every renewal; null if the process is in none any more. */
  report(view: ReportedView | null): void {
    this.#isInView = view !== null;
    if (view === null) return;
    this.#view = view;
    this.#wake.abort();
  }

  /** Registers again after being replaced. */
  reclaim(): void {
    this.#isReclaiming = true;
    this.#wake.abort();
  }

  /** Leaves the list and stops renewing. Never throws: if the manager can't be reached in time,
   * the lease simply expires. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(): Promise<void> {
    const { closeMs = 1000 } = this.#options;
    const timer = setTimeout(() => this.#abort.abort(new Error("closed here")), closeMs);
    this.#isClosing = true;
    this.#wake.abort();
    // A pending request may still bring a lease, which must then be given back.
    await this.#keeping;
    const { name, id } = this.#registrant;
    // A member of a group of programs is still listed after it was replaced.
    if (this.#lease !== undefined && (this.#state.type !== "replaced" || id !== undefined)) {
      try {
        await this.#ask({ type: "deregister", name, lease: this.#lease.id });
      } catch {
        // The lease expires by itself.
      }
    }
    clearTimeout(timer);
  }

  async #keep(): Promise<void> {
    while (!this.#isClosing) {
      const pauseMs = this.#failures === 0 ? this.#lease!.leaseMs / 3 : backoffMs(this.#failures);
      await pause(pauseMs, this.#wake.signal);
      this.#wake = new AbortController();
      if (!this.#isClosing) await this.#refresh();
    }
  }

  async #refresh(): Promise<void> {
    try {
      if (this.#state.type === "replaced") await this.#refreshReplaced(this.#lease!.id);
      else await this.#renew(this.#lease!.id);
      this.#failures = 0;
    } catch (error) {
      this.#failures++;
      if (this.#state.type === "replaced") return; // It must not register when the manager is back.
      this.#enter({ type: "unreachable", reason: (error as Error).message });
    }
  }

  async #refreshReplaced(lease: string): Promise<void> {
    if (this.#isReclaiming) {
      this.#isReclaiming = false;
      return await this.#register();
    }
    // The lease is invalid, but the report keeps this process and its group listed.
    if (this.#view !== null) await this.#ask({ type: "renew", name: this.#registrant.name, lease });
  }

  async #renew(lease: string): Promise<void> {
    // This machine may be in another network since.
    const hasMoved = this.#found !== this.#registrant && !isOwnHost(this.#found.udp.host);
    if (hasMoved) return await this.#register();
    const reply = await this.#ask({ type: "renew", name: this.#registrant.name, lease });
    if (reply.type === "unknown") return await this.#register();
    if (reply.type === "replaced") return this.#enter(reply);
    if (reply.type !== "renewed") throw unexpected(this.#manager, reply);
    this.#lease = { id: lease, leaseMs: reply.leaseMs };
    this.#enter({ type: "registered" });
    this.#tellIfHidden(reply);
  }

  async #register(): Promise<void> {
    if (this.#isBeside) this.#found = await findable(this.#registrant, this.#manager);
    const reply = await this.#ask({ type: "register", ...this.#found });
    if (reply.type !== "registered") throw unexpected(this.#manager, reply);
    this.#lease = { id: reply.lease, leaseMs: reply.leaseMs };
    this.#hasExisted ??= reply.hasExisted ?? false;
    this.#isReclaiming = false;
    this.#state = { type: "registered" };
    this.#options.onState?.(this.#state);
    this.#tellIfHidden(reply);
  }

  #tellIfHidden(reply: ManagerReply & { type: "registered" | "renewed" }): void {
    // If the manager is on another machine, the user has been warned already.
    if (this.#isHiddenTold || isLoopback(this.#found.udp.host) && !this.#isBeside) return;
    const advice = hiddenAdvice(this.#found.udp, this.#manager, reply);
    if (advice === null) return;
    this.#isHiddenTold = true;
    this.#options.onHidden?.(advice);
  }

  #enter(state: RegistrationState): void {
    if (state.type === this.#state.type) return;
    this.#state = state;
    this.#options.onState?.(state);
  }

  /** Asks, and adds the report. */
  async #ask(request: Exclude<ManagerRequest, { type: "list" | "forget" }>) {
    const { timeoutMs = 5000, door } = this.#options;
    const { id } = this.#registrant;
    const view = this.#view;
    const report: Report = { ...(id === undefined ? {} : { id }), ...(view && { view }) };
    const options = { timeoutMs, door, signal: this.#abort.signal };
    const reply = await askManager(this.#manager, { ...request, ...report }, options);
    if (!this.#isInView && this.#view === view) this.#view = null;
    return reply;
  }
}

function typed(answer: unknown, manager: Address): ManagerReply {
  try {
    return decodeManagerReply(answer);
  } catch (error) {
    throw new Error(
      `${formatAddress(manager)} doesn't answer like a manager (${(error as Error).message})`,
      { cause: error },
    );
  }
}

function unexpected(manager: Address, reply: ManagerReply): Error {
  return new Error(`${formatAddress(manager)} answered ${reply.type} to a different request`);
}
