/**
 * Keeps a member of a named group registered with the manager, and reads the list of other members.
 *
 * Experiment peers may use the same manager. A member refuses any run that a comparison server
 * starts on its control address, and the peers then continue without it.
 */

import { type Address, isUnspecified } from "../../base/address.ts";
import { answerProbe } from "../../manager/host/address_probe.ts";
import {
  fetchMemberList,
  forgetMember,
  type MemberList,
  Registration,
  retryWhileUnavailable,
  sendForgetRequest,
} from "../../manager/host/manager_client.ts";
import { CHAT_GROUP } from "../../manager/protocol/group_record.ts";
import type { RegistrationState } from "../../manager/protocol/lease_holder.ts";
import type { LostMember, ProcessDetails } from "../../manager/wire/manager_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { isOwnHost } from "../../net/own_addresses.ts";
import { isIP, resolveHost } from "../../net/resolve.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";
import { TcpServer } from "../../net/tcp_server.ts";
import { isFromOtherBoot, ownIdentity, processState } from "../../os/process_identity.ts";
import type { LocalKernel } from "../protocol/discovery/death_proof.ts";
import {
  type DirectoryCall,
  type DirectoryOutcome,
  type DirectoryTask,
  GroupDirectory,
  LIST_POLL_INTERVAL_MS,
  type PollingGroup,
} from "../protocol/discovery/group_directory.ts";
import type { GroupList } from "../protocol/discovery/group_list.ts";
import type { View } from "../protocol/views/view.ts";
import {
  type ControlReply,
  type ControlRequest,
  decodeControlReply,
} from "../wire/control_messages.ts";

/**
 * If a process that is registered under the same name doesn't reply within this time, it is assumed
 * to have exited or to be paused.
 */
const CONFLICT_CHECK_TIMEOUT_MS = 1000;

export const LOCAL_KERNEL: LocalKernel<LostMember> = {
  stateOf({ identity }) {
    if (identity === undefined) return "unknown";
    const state = processState(identity);
    return state === "unknown" && isFromOtherBoot(identity) ? "other-boot" : state;
  },
  isIpAddress: (host) => isIP(host) !== 0,
  isOwnHost,
  canBind,
};

export interface GroupRegistrationOptions {
  readonly manager: Address;
  readonly authenticator: Authenticator | undefined;
  readonly name: string;
  readonly title: string | undefined;
  /** This process's ID in views. */
  readonly id: number;
  /** The advertised UDP address. */
  readonly udp: Address;
  /**
   * Whether `udp` belongs to a NAT router or proxy rather than to this process's socket.
   *
   * @default {false}
   */
  readonly isAddressForwarded?: boolean | undefined;
  /**
   * If a signal is given, the member waits for an unavailable manager until the signal aborts. A
   * chat waits only for a manager that has replied once.
   */
  readonly signal?: AbortSignal | undefined;
  /** The host to listen on for comparison servers. */
  readonly controlHost: string;
  readonly onWarning: (reason: string) => void;
}

/** A member's entry in the manager's list. */
export class GroupRegistration {
  readonly #options: GroupRegistrationOptions;
  readonly #abortController = new AbortController();
  readonly #directory: GroupDirectory<LostMember>;
  #server!: TcpServer;
  #registration!: Registration;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #pendingPoll: Promise<void> = Promise.resolve();
  #hasWarnedOfConflict = false;

  /**
   * Registers the member.
   *
   * @throws {Error} with a one-line message, if that fails or another process has this name or
   * address; or the signal's reason.
   */
  static async open(options: GroupRegistrationOptions): Promise<GroupRegistration> {
    const { manager, authenticator, title, signal, onWarning } = options;
    // A chat's user prefers an immediate error. But a process that gave up later might stay listed,
    // and all newcomers would wait for it.
    if (title === undefined) {
      await fetchMemberList(manager, { signal, authenticator, group: CHAT_GROUP });
    }
    const registration = new GroupRegistration(options);
    registration.#server = await TcpServer.listen(
      { host: options.controlHost, port: 0 },
      (connection) => registration.#refuseRequest(connection),
      { deadlineMs: 10_000, authenticator: options.authenticator },
    );
    try {
      await retryWhileUnavailable(() => registration.#register(), signal && { signal, onWarning });
    } catch (error) {
      await registration.#server.close();
      throw error;
    }
    return registration;
  }

  private constructor(options: GroupRegistrationOptions) {
    this.#options = options;
    this.#directory = new GroupDirectory(options, LOCAL_KERNEL);
  }

  /** @throws {Error} with a one-line message that names the manager, if it doesn't reply. */
  read(): Promise<GroupList> {
    return this.#run(this.#directory.read(this.#registration.lease));
  }

  /** Reports this member's view to the manager; null means that it is in no view. */
  reportView(view: Omit<View, "joiners"> | null): void {
    this.#directory.reportView(view, this.#registration.lease);
  }

  /**
   * Makes the manager forget the superseded processes with this name. Returns whether the manager
   * had listed any.
   *
   * @throws {Error} like `read`.
   */
  forget(name: string): Promise<boolean> {
    return this.#run(this.#directory.forgetSuperseded(name));
  }

  /**
   * Makes the manager forget the silent processes with this name, as `member remove` does.
   *
   * @throws {Error} like `read`.
   */
  forgetSilent(name: string): ReturnType<typeof forgetMember> {
    const { manager, authenticator } = this.#options;
    const { signal } = this.#abortController;
    return forgetMember(manager, this.#directory.group, name, { signal, authenticator });
  }

  /** Reads the list whenever the group needs it. */
  watch(group: PollingGroup, onList: (list: GroupList) => void): void {
    this.#timer = setTimeout(() => {
      this.#pendingPoll = this.#poll(group, onList).then(() => {
        if (!this.#abortController.signal.aborted) this.watch(group, onList);
      });
    }, LIST_POLL_INTERVAL_MS);
  }

  async close(): Promise<void> {
    this.#abortController.abort(new Error("closed here"));
    clearTimeout(this.#timer);
    await this.#pendingPoll;
    await this.#registration.close();
    await this.#server.close();
  }

  async #run<Result>(task: DirectoryTask<Result>): Promise<Result> {
    let step = task.next();
    while (!step.done) {
      step = await this.#call(step.value).then(
        (outcome) => task.next(outcome),
        (error) => task.throw(error),
      );
    }
    return step.value;
  }

  async #call(call: DirectoryCall): Promise<DirectoryOutcome<LostMember>> {
    const { manager, authenticator } = this.#options;
    const options = { signal: this.#abortController.signal, authenticator };
    if (call.type === "forget") return await sendForgetRequest(manager, call.request, options);
    const list = await fetchMemberList(manager, { ...options, group: this.#directory.group });
    const receivedAt = performance.now();
    const isManagerLocal = isOwnHost(await resolveHost(manager.host).catch(() => manager.host));
    return { ...list, receivedAt, isManagerLocal };
  }

  get #groupNoun(): string {
    return this.#options.title === undefined ? "chat" : "group";
  }

  /** Refuses any request on the control port, other than a probe. */
  async #refuseRequest(connection: TcpConnection): Promise<void> {
    const { name, id, onWarning } = this.#options;
    for await (const request of connection) {
      const answer = answerProbe(request, connection, id);
      if (answer !== null) return await answer;
      const reason = `${name} is in a ${this.#groupNoun}, and can't take part in a run`;
      await connection.send({ type: "refused", reason } satisfies ControlReply);
      // Only a process that is checking for a name conflict sends "alive" as its first request.
      const isConflictCheck = (request as { readonly type?: unknown } | null)?.type === "alive";
      if (!isConflictCheck || this.#hasWarnedOfConflict) return;
      this.#hasWarnedOfConflict = true;
      return onWarning(`another process called ${name} tried to join, and was refused`);
    }
  }

  async #register(): Promise<void> {
    const { manager, authenticator, name, udp, signal, onWarning } = this.#options;
    const { group } = this.#directory;
    const list = await fetchMemberList(manager, { signal, authenticator, group });
    const nameHolder = this.#directory.findNameHolder(list.members);
    if (nameHolder !== undefined && await isLiveMember(nameHolder.control, authenticator)) {
      throw new Error(`${name} is already in the ${this.#groupNoun}; choose another name`);
    }
    const registrant = {
      name: this.#directory.listedName,
      udp,
      control: { host: udp.host, port: this.#server.address.port },
      region: null,
      lasting: true,
      ...this.#buildProcessDetails(list),
    };
    const { id, isAddressForwarded = false } = this.#options;
    this.#registration = await Registration.open(manager, registrant, {
      authenticator,
      addressCheck: { ownId: id, isForwarded: isAddressForwarded },
      onState: (state) => this.#warnAboutState(state),
      onUnreachable: onWarning,
    });
  }

  #buildProcessDetails({ seenAt }: MemberList): ProcessDetails {
    const { id, udp, isAddressForwarded = false } = this.#options;
    // The manager fills in the host that it sees, which may be a NAT router's.
    const isBehindNat = isUnspecified(udp.host) && seenAt !== undefined && !isOwnHost(seenAt);
    const identity = ownIdentity() ?? undefined;
    return { id, isAddressForwarded: isAddressForwarded || isBehindNat, identity };
  }

  async #poll(group: PollingGroup, onList: (list: GroupList) => void): Promise<void> {
    const task = this.#directory.poll(this.#registration.lease, group, performance.now());
    // `#registration` also notices a failure, and reports it.
    const list = await this.#run(task).catch(() => null);
    if (list !== null) onList(list);
  }

  #warnAboutState(state: RegistrationState): void {
    const { name, onWarning } = this.#options;
    if (state.type === "unreachable") onWarning(`${state.reason}; trying again`);
    if (state.type === "replaced") {
      const replacement = state.by === this.#directory.listedName ? `another ${name}` : state.by;
      onWarning(`${replacement} has registered in place of this process`);
    }
  }
}

/** Returns whether a live group member has this control address. */
async function isLiveMember(
  control: Address,
  authenticator: Authenticator | undefined,
): Promise<boolean> {
  const timeoutMs = CONFLICT_CHECK_TIMEOUT_MS;
  try {
    const connection = await connectTcp("process", control, {
      timeoutMs,
      authenticator,
      deadlineMs: timeoutMs,
    });
    try {
      void connection.send({ type: "alive" } satisfies ControlRequest);
      return decodeControlReply(await connection.receive()).type === "refused";
    } finally {
      connection.close();
    }
  } catch {
    return false;
  }
}

function canBind({ host: hostname, port }: Address, transport: "udp" | "tcp"): boolean {
  try {
    const socket = transport === "udp"
      ? Deno.listenDatagram({ hostname, port, transport })
      : Deno.listen({ hostname, port });
    socket.close();
    return true;
  } catch {
    return false; // In use, or not allowed: no proof either way.
  }
}
