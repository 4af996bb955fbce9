/** Waits until the processes of a run have registered. */

import { formatAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { nameList } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { WAITING_FOR_MANAGER } from "../../manager/cli/local_manager.ts";
import {
  fetchMemberList,
  listMembers,
  ManagerUnavailableError,
  type MemberList,
} from "../../manager/host/manager_client.ts";
import type { Member } from "../../manager/wire/manager_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { pause } from "../../os/pause.ts";
import { DEFAULT_WAIT_MS } from "../host/run_deadline.ts";
import type { CompareRunOptions } from "./compare_options.ts";

/** The polling interval while processes are missing. */
const POLL_INTERVAL_MS: Millis = 150;

/**
 * If the number of processes is unknown, the run starts after this long without a new registration.
 * Starting each process by hand takes a few seconds.
 */
const SETTLE_MS: Millis = 5000;

/** Finds the registered processes that should take part in a comparison server's run. */
export class PeerWaiter {
  readonly #options: CompareRunOptions;
  readonly #authenticator: Authenticator;
  readonly #terminal: Terminal;
  readonly #stop: AbortSignal;
  readonly #onMembers: (members: readonly Member[]) => void;

  /**
   * @param stop Cancels the wait.
   * @param onMembers Called with the members that have registered so far.
   */
  constructor(
    options: CompareRunOptions,
    authenticator: Authenticator,
    terminal: Terminal,
    stop: AbortSignal,
    onMembers: (members: readonly Member[]) => void,
  ) {
    this.#options = options;
    this.#authenticator = authenticator;
    this.#terminal = terminal;
    this.#stop = stop;
    this.#onMembers = onMembers;
  }

  /** How many processes should take part; undefined for all that are registered. */
  get expectedCount(): number | undefined {
    return this.#options.names?.length ?? this.#options.peers;
  }

  /**
   * Waits for the expected number of members, and returns all eligible ones. Returns null on a
   * timeout or a signal.
   */
  async wait(): Promise<readonly Member[] | null> {
    const deadline = performance.now() + (this.#options.timeoutMs ?? DEFAULT_WAIT_MS);
    const { expectedCount } = this;
    let eligibleCount = 0;
    // If members are already registered at the first poll, don't wait for more.
    let settledAt = 0;
    for (let isFirstPoll = true;; isFirstPoll = false) {
      const list = await this.#fetchList(deadline);
      if (list === null) return null;
      const registered = list.members;
      const members = this.#filterEligible(registered);
      this.#onMembers(members);
      const now = performance.now();
      if (!isFirstPoll && members.length !== eligibleCount) settledAt = now + SETTLE_MS;
      eligibleCount = members.length;
      // Peers that were started before their manager need a few seconds to find it.
      const mayBeIncomplete = this.#options.isDefaultManager && !list.isComplete;
      const isSettled = expectedCount !== undefined || now >= deadline ||
        now >= settledAt && !mayBeIncomplete;
      if (eligibleCount >= (expectedCount ?? 1) && isSettled) {
        this.#terminal.progress("");
        this.#reportExcluded(registered.filter((member) => !members.includes(member)));
        return members;
      }
      if (isFirstPoll) this.#printWait(eligibleCount);
      this.#terminal.progress(
        `${eligibleCount}${expectedCount === undefined ? "" : ` of ${expectedCount}`} registered`,
      );
      if (this.#stop.aborted) return null;
      if (now >= deadline) {
        this.#reportTimeout(members);
        return null;
      }
      await pause(POLL_INTERVAL_MS, this.#stop);
    }
  }

  /** Lists the eligible members. There are none if the default manager isn't running. */
  async listEligible(): Promise<readonly Member[]> {
    try {
      return this.#filterEligible(
        await listMembers(this.#options.manager, { authenticator: this.#authenticator }),
      );
    } catch (error) {
      if (this.#isDefaultManagerDown(error)) return [];
      throw error;
    }
  }

  #filterEligible(registered: readonly Member[]): readonly Member[] {
    const { names } = this.#options;
    return registered.filter(({ name }) => names?.includes(name) ?? true);
  }

  /**
   * Fetches the manager's list, or returns null if a signal arrives first. Waits for the default
   * manager until the deadline.
   */
  async #fetchList(deadline: Millis): Promise<MemberList | null> {
    for (let isFirstAttempt = true; !this.#stop.aborted; isFirstAttempt = false) {
      try {
        return await fetchMemberList(this.#options.manager, {
          signal: this.#stop,
          authenticator: this.#authenticator,
        });
      } catch (error) {
        if (this.#stop.aborted) break;
        if (!this.#isDefaultManagerDown(error) || performance.now() >= deadline) throw error;
        if (isFirstAttempt) this.#terminal.notice(WAITING_FOR_MANAGER);
        await pause(POLL_INTERVAL_MS, this.#stop);
      }
    }
    return null;
  }

  #isDefaultManagerDown(error: unknown): boolean {
    return this.#options.isDefaultManager && error instanceof ManagerUnavailableError;
  }

  #printWait(eligibleCount: number): void {
    const { expectedCount } = this;
    this.#terminal.print(describeWait(expectedCount));
    if (this.#options.isDefaultManager && eligibleCount < (expectedCount ?? 1)) {
      this.#terminal.print("Run 'mpcomm peer' in a separate terminal for each process");
    }
  }

  #reportExcluded(excludedMembers: readonly Member[]): void {
    if (excludedMembers.length === 0) return;
    this.#terminal.print(
      `Registered, but excluded: ${nameList(excludedMembers.map(({ name }) => name))}`,
    );
  }

  #reportTimeout(members: readonly Member[]): void {
    const { manager, names } = this.#options;
    const missing = names?.filter((name) => !members.some((member) => member.name === name));
    this.#terminal.error(
      `only ${members.length} of ${
        this.expectedCount ?? 1
      } processes registered in time with the ` +
        `manager at ${formatAddress(manager)}` +
        (missing === undefined ? "" : `; missing: ${nameList(missing)}`),
    );
  }
}

function describeWait(expectedCount: number | undefined): string {
  if (expectedCount === 1) return "Waiting for 1 process to register";
  if (expectedCount !== undefined) return `Waiting for ${expectedCount} processes to register`;
  return `Waiting for processes to register: the run starts ${
    SETTLE_MS / 1000
  } s after the last one, ` +
    "or with --peers N as soon as there are N";
}
