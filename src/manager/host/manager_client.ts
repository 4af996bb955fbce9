/** The client of the group manager: keeps a process registered, and reads the list of members. */

import { type Address, formatAddress, isLoopback, isUnspecified } from "../../base/address.ts";
import { type Authenticator, RejectedError } from "../../net/authenticator.ts";
import { explainWrongServer } from "../../net/identify_server.ts";
import { describeAddress } from "../../net/named_hosts.ts";
import { isOwnHost } from "../../net/own_addresses.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import { HandshakeTimeoutError } from "../../net/tcp_errors.ts";
import { pause } from "../../os/pause.ts";
import {
  type AddressConflict,
  findAddressConflict,
  needsAddressCheck,
} from "../protocol/address_conflict.ts";
import { CHAT_GROUP, parseGroupName, qualifyName } from "../protocol/group_record.ts";
import {
  haveAllRegistered,
  LeaseHolder,
  type RegistrationState,
  retryDelayMs,
} from "../protocol/lease_holder.ts";
import { isReplyTo, type LeaseRequest } from "../protocol/lease_requests.ts";
import type { ForgetOutcome, ForgetRequest } from "../protocol/registry.ts";
import {
  decodeManagerReply,
  type LostMember,
  type ManagerReply,
  type ManagerRequest,
  type Member,
  type Registrant,
} from "../wire/manager_messages.ts";
import { probeAddress } from "./address_probe.ts";
import {
  explainUnreachable,
  findExternalHost,
  isLocalManager,
  withReachableAddresses,
} from "./advertised_address.ts";

export interface RequestOptions {
  /** Authenticates and encrypts the connection, if the group has a secret. */
  readonly authenticator?: Authenticator | undefined;
  /**
   * The timeout for connecting. The same timeout then applies to the reply.
   *
   * @default {5000}
   */
  readonly timeoutMs?: number;
  /** Cancels the request. */
  readonly signal?: AbortSignal | undefined;
}

/** The manager is unreachable or doesn't reply. Retrying may help. */
export class ManagerUnavailableError extends Error {}

/**
 * Sends one request to a manager, and returns the reply.
 *
 * @throws {Error} with a one-line message that names the manager, if it is unreachable, times out,
 * sends an invalid reply, or refuses the request.
 */
export async function sendManagerRequest(
  manager: Address,
  request: ManagerRequest,
  options: RequestOptions = {},
): Promise<Exclude<ManagerReply, { type: "error" }>> {
  const { timeoutMs = 5000, signal, authenticator } = options;
  const connection = await connectTcp("manager", manager, {
    timeoutMs,
    deadlineMs: timeoutMs,
    peerIsServer: true,
    authenticator,
    ...(signal && { signal }),
  }).catch(async (error: Error) => {
    const { message, cause } = error;
    if (cause instanceof RejectedError) throw error;
    const unavailable = new ManagerUnavailableError(message, { cause });
    throw cause instanceof HandshakeTimeoutError
      ? await explainWrongServer("manager", manager, unavailable, { hasReplied: false })
      : unavailable;
  });
  const managerLabel = `The manager at ${describeAddress(manager)}`;
  const cancel = () => connection.close();
  signal?.addEventListener("abort", cancel);
  try {
    void connection.send(request);
    const rawReply = await connection.receive();
    if (rawReply === undefined) {
      throw new ManagerUnavailableError(
        `${managerLabel} didn't answer (${connection.closeReason})`,
      );
    }
    const reply = decodeReply(rawReply, manager);
    if (reply.type === "error") throw new Error(`${managerLabel} refused: ${reply.reason}`);
    return reply;
  } catch (error) {
    if (signal?.aborted) throw error;
    const hasReplied = !(error instanceof ManagerUnavailableError);
    throw await explainWrongServer("manager", manager, error as Error, {
      authenticator,
      hasReplied,
    });
  } finally {
    signal?.removeEventListener("abort", cancel);
    connection.close();
  }
}

/** The options for waiting for a manager that is down, or whose name doesn't resolve yet. */
export interface RetryOptions {
  /** Cancels the wait; its reason is thrown. */
  readonly signal: AbortSignal;
  /** Called with a warning after the first failed attempt only. */
  readonly onWarning: (reason: string) => void;
}

/**
 * Repeats `attempt` while the manager is unavailable. Without `retry` there is only one attempt.
 *
 * @throws {Error} if retrying can't help, as with a wrong secret or another program on the port.
 */
export async function retryWhileUnavailable<Result>(
  attempt: () => Promise<Result>,
  retry: RetryOptions | undefined,
): Promise<Result> {
  for (let failureCount = 1;; failureCount++) {
    retry?.signal.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      retry?.signal.throwIfAborted();
      if (retry === undefined || !(error instanceof ManagerUnavailableError)) throw error;
      if (failureCount === 1) retry.onWarning(`${error.message}; trying again`);
      await pause(retryDelayMs(failureCount, Math.random()), retry.signal);
    }
  }
}

export interface MemberList {
  /** In order of registration. */
  readonly members: readonly Member[];
  /**
   * Whether the list includes every process that can reach the manager. After the manager restarts,
   * the processes need some time to register again.
   */
  readonly isComplete: boolean;
  /** The processes that have stopped renewing their leases, but may still be alive. */
  readonly lost: readonly LostMember[];
  /** The source host of the request, as the manager saw it. Set only in the list of one group. */
  readonly seenAt: string | undefined;
}

/**
 * Lists the registered processes or, with `group`, the possible members of that program group.
 *
 * @throws {Error} like {@linkcode sendManagerRequest}.
 */
export async function fetchMemberList(
  manager: Address,
  options: RequestOptions & { readonly group?: string | undefined } = {},
): Promise<MemberList> {
  const { group } = options;
  const reply = await sendManagerRequest(
    manager,
    { type: "list", ...(group && { group }) },
    options,
  );
  if (reply.type !== "members") throw unexpectedReplyError(manager, reply);
  const { members, upMs = Infinity, lost = [], isTruncated = false, seenAt } = reply;
  const isComplete = haveAllRegistered(upMs) && !isTruncated;
  return { members, isComplete, lost, seenAt };
}

/**
 * Returns the lost members of the chat and of all program groups in the manager's list.
 *
 * @throws {Error} like {@linkcode sendManagerRequest}.
 */
export async function listLostGroupMembers(
  manager: Address,
  options: RequestOptions = {},
): Promise<readonly LostMember[]> {
  const fullList = await fetchMemberList(manager, options);
  const groupNames = [...fullList.members, ...fullList.lost].flatMap(({ name }) =>
    parseGroupName(name) ?? CHAT_GROUP
  );
  const lostMembers: LostMember[] = [];
  for (const group of new Set(groupNames)) {
    // Superseded members are listed only when the request names their group.
    const { lost } = await fetchMemberList(manager, { ...options, group });
    lostMembers.push(...lost);
  }
  return lostMembers;
}

/**
 * Sends one request to declare members of a program group dead.
 *
 * @throws {Error} like {@linkcode sendManagerRequest}.
 */
export async function sendForgetRequest(
  manager: Address,
  request: ForgetRequest,
  options: RequestOptions = {},
): Promise<ForgetOutcome> {
  const reply = await sendManagerRequest(manager, { type: "forget", ...request }, options);
  const { type } = reply;
  if (type === "forgotten" || type === "heard" || type === "unknown") return type;
  throw unexpectedReplyError(manager, reply);
}

/** The interval for polling whether a process still renews its lease. */
const RENEWAL_POLL_MS = 250;

/**
 * Makes the manager forget the lost and silent processes called `name` in a program group, at an
 * operator's request. If such a process holds a lease, this waits a few seconds, until the process
 * renews the lease or the renewal is overdue.
 *
 * @returns `heard` if nothing was forgotten because the process is still renewing its lease;
 * `unknown` if the manager lists no such process.
 * @throws {Error} like {@linkcode sendManagerRequest}.
 */
export async function forgetMember(
  manager: Address,
  group: string,
  name: string,
  options: RequestOptions = {},
): Promise<ForgetOutcome> {
  const qualifiedName = qualifyName(group, name);
  const startedAt = performance.now();
  for (;;) {
    const waitedMs = performance.now() - startedAt;
    const { members } = await fetchMemberList(manager, { ...options, group });
    const outcome = await sendForgetRequest(
      manager,
      { by: "operator", name: qualifiedName },
      options,
    );
    const silentMs = members.find((member) => member.name === qualifiedName)?.silentMs ?? Infinity;
    if (outcome !== "heard" || silentMs < waitedMs) return outcome;
    await pause(RENEWAL_POLL_MS, options.signal);
  }
}

/**
 * Returns the registered members, in order of registration.
 *
 * @throws {Error} like {@linkcode sendManagerRequest}.
 */
export async function listMembers(
  manager: Address,
  options: RequestOptions = {},
): Promise<readonly Member[]> {
  return (await fetchMemberList(manager, options)).members;
}

/**
 * Returns the default listen address, with port 0. The host is the local address from which the
 * manager is reached, so that the group's other machines can reach it too. For a manager on
 * loopback it is 127.0.0.1, or 0.0.0.0 if other machines can reach that manager.
 * With `retry`, this first waits until the manager replies.
 *
 * @throws {Error} with a one-line message that names the manager, if it is unreachable.
 */
export async function defaultListenAddress(
  manager: Address,
  options: Pick<RequestOptions, "timeoutMs" | "authenticator"> & {
    readonly retry?: RetryOptions | undefined;
  } = {},
): Promise<Address> {
  const { timeoutMs = 5000, authenticator, retry } = options;
  if (retry !== undefined) {
    const requestList = () =>
      listMembers(manager, { timeoutMs, authenticator, signal: retry.signal });
    await retryWhileUnavailable(requestList, retry);
  }
  if (!isLoopback(manager.host)) {
    using connection = await connectTcp("manager", manager, { timeoutMs, peerIsServer: true });
    const { host } = connection.local;
    if (!isLoopback(host)) return { host, port: 0 };
  }
  const listensOnAllInterfaces = await findExternalHost(manager, 4) !== null;
  return { host: listensOnAllInterfaces ? "0.0.0.0" : "127.0.0.1", port: 0 };
}

export interface RegistrationOptions extends Pick<RequestOptions, "authenticator"> {
  /**
   * The timeout for connecting to the manager. The same timeout then applies to the reply.
   *
   * @default {5000}
   */
  readonly timeoutMs?: number;
  /**
   * How long `close` may take, including the wait for a pending request.
   *
   * @default {1000}
   */
  readonly closeTimeoutMs?: number;
  /** Called when the state changes, and on each new registration. */
  readonly onState?: (state: RegistrationState) => void;
  /**
   * Called once with advice for the user, if the registered address is unreachable from the other
   * members' machines.
   */
  readonly onUnreachable?: (advice: string) => void;
  /** Without this, the registration replaces a process at the same address even if it is alive. */
  readonly addressCheck?: {
    /** The ID with which this process's TCP ports answer probes; see `answerProbe`. */
    readonly ownId: number;
    /** Whether the UDP address is a host name, a NAT router's or a proxy's. */
    readonly isForwarded: boolean;
  };
}

/** A live process has registered one of this process's addresses. */
class AddressConflictError extends Error {
  readonly holderName: string;

  constructor({ holder, field }: AddressConflict) {
    const option = field === "udp" ? "--advertise" : "--control-port";
    super(
      `${holder.name} is registered at ${formatAddress(holder[field])}, and still answers: give ` +
        `this process its own address with ${option}, or stop the other one first`,
    );
    this.holderName = holder.name;
  }
}

/** A process's entry in the manager's list. Its lease is renewed until `close` is called. */
export class Registration {
  readonly #manager: Address;
  readonly #registrant: Registrant;
  /** The registrant with the addresses at which others can currently reach it. */
  #advertisedRegistrant: Registrant;
  readonly #options: RegistrationOptions;
  readonly #abortController = new AbortController();
  /** Whether the manager is reached through loopback. */
  readonly #isManagerLocal: boolean;
  #hasWarnedUnreachable = false;
  #isClosing = false;
  /** Aborted to end the wait before the next request early. */
  #wakeController = new AbortController();
  #renewLoopDone: Promise<void> = Promise.resolve();
  #closePromise: Promise<void> | undefined;

  readonly lease: LeaseHolder;

  /**
   * Registers a process and keeps it registered: renews the lease after a third of its duration,
   * registers again if the manager was restarted, and retries while the manager is down.
   *
   * @throws {Error} with a one-line message that names the manager, if the first registration
   * fails; or that names a live process with the same address.
   */
  static async open(
    manager: Address,
    registrant: Registrant,
    options: RegistrationOptions = {},
  ): Promise<Registration> {
    const isManagerLocal = await isLocalManager(manager, options.timeoutMs);
    const registration = new Registration(manager, registrant, options, isManagerLocal);
    await registration.#refresh();
    registration.#renewLoopDone = registration.#renewLoop();
    return registration;
  }

  private constructor(
    manager: Address,
    registrant: Registrant,
    options: RegistrationOptions,
    isManagerLocal: boolean,
  ) {
    this.#isManagerLocal = isManagerLocal;
    this.#manager = manager;
    this.#registrant = this.#advertisedRegistrant = registrant;
    this.#options = options;
    this.lease = new LeaseHolder(registrant, {
      onState: (state) => options.onState?.(state),
      onRequestDue: () => this.#wakeController.abort(),
    });
  }

  /**
   * Deregisters the process and stops renewing its lease. Never throws: if the manager can't be
   * reached in time, the lease expires.
   */
  close(): Promise<void> {
    return this.#closePromise ??= this.#close();
  }

  async #close(): Promise<void> {
    const { closeTimeoutMs = 1000 } = this.#options;
    const timer = setTimeout(
      () => this.#abortController.abort(new Error("closed here")),
      closeTimeoutMs,
    );
    this.#isClosing = true;
    this.#wakeController.abort();
    // A pending request may still be granted a lease, which must then be released.
    await this.#renewLoopDone;
    const request = this.lease.finalRequest();
    if (request !== null) await this.#send(request).catch(() => {}); // The lease expires by itself.
    clearTimeout(timer);
  }

  async #renewLoop(): Promise<void> {
    while (!this.#isClosing) {
      await pause(this.lease.delayMs(Math.random()), this.#wakeController.signal);
      this.#wakeController = new AbortController();
      if (this.#isClosing) return;
      await this.#refresh().catch((error: Error) => {
        if (error instanceof AddressConflictError) this.lease.handleConflict(error.holderName);
        else this.lease.handleFailure(error.message);
      });
    }
  }

  async #refresh(): Promise<void> {
    // This machine may have moved to another network.
    const hasMoved = this.#advertisedRegistrant !== this.#registrant &&
      !isOwnHost(this.#advertisedRegistrant.udp.host);
    let request = this.lease.nextRequest(hasMoved);
    while (request !== null) {
      const reply = await this.#send(request);
      if (!isReplyTo(request, reply)) throw unexpectedReplyError(this.#manager, reply);
      request = this.lease.handleReply(request, reply);
      if (reply.type === "registered" || reply.type === "renewed") this.#warnIfUnreachable(reply);
    }
  }

  #warnIfUnreachable(reply: ManagerReply & { type: "registered" | "renewed" }): void {
    // With a loopback address and a remote manager, the user was already warned at start-up.
    if (
      this.#hasWarnedUnreachable ||
      isLoopback(this.#advertisedRegistrant.udp.host) && !this.#isManagerLocal
    ) return;
    const advice = explainUnreachable(this.#advertisedRegistrant.udp, this.#manager, reply);
    if (advice === null) return;
    this.#hasWarnedUnreachable = true;
    this.#options.onUnreachable?.(advice);
  }

  async #send(request: LeaseRequest): Promise<ManagerReply> {
    const { timeoutMs = 5000, authenticator } = this.#options;
    const options = { timeoutMs, authenticator, signal: this.#abortController.signal };
    if (request.type !== "register") {
      return await sendManagerRequest(this.#manager, request, options);
    }
    if (this.#isManagerLocal) {
      this.#advertisedRegistrant = await withReachableAddresses(this.#registrant, this.#manager);
    }
    const conflict = await this.#findConflict(options);
    if (conflict !== null) throw new AddressConflictError(conflict);
    const registration = { ...request, ...this.#advertisedRegistrant };
    return await sendManagerRequest(this.#manager, registration, options);
  }

  /** Returns the live process that a registration would evict from its address, if there is one. */
  async #findConflict(options: RequestOptions): Promise<AddressConflict | null> {
    const { addressCheck, authenticator } = this.#options;
    if (addressCheck === undefined) return null;
    const { name, udp, control } = this.#advertisedRegistrant;
    const isWildcard = isUnspecified(udp.host);
    const newcomer = {
      ...this.#advertisedRegistrant,
      // For a wildcard, the manager lists the host that it sees, which may be a NAT router's.
      isAddressForwarded: addressCheck.isForwarded || isWildcard,
      isFirstRegistration: !this.lease.hasRegistered,
    };
    if (!needsAddressCheck(newcomer)) return null;
    if (isWildcard) {
      // Only the list of a group has `seenAt`.
      const { seenAt } = await fetchMemberList(this.#manager, { ...options, group: name });
      newcomer.udp = { host: seenAt ?? udp.host, port: udp.port };
      newcomer.control = { host: seenAt ?? control.host, port: control.port };
    }
    const check = findAddressConflict(newcomer, await listMembers(this.#manager, options));
    const probeOptions = { authenticator, signal: this.#abortController.signal };
    let step = check.next();
    while (!step.done) {
      step = check.next(await probeAddress(step.value, addressCheck.ownId, probeOptions));
    }
    return step.value;
  }
}

function decodeReply(rawReply: unknown, manager: Address): ManagerReply {
  try {
    return decodeManagerReply(rawReply);
  } catch (error) {
    throw new Error(
      `${describeAddress(manager)} doesn't respond like a manager (${(error as Error).message})`,
      { cause: error },
    );
  }
}

function unexpectedReplyError(manager: Address, reply: ManagerReply): Error {
  return new Error(`${describeAddress(manager)} answered ${reply.type} to a different request`);
}
