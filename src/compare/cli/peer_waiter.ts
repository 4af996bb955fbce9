/** Waits until the processes of a run have registered. */

import { formatAddress } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { nameList } from "../../cli/quote.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { listMembers, type Member } from "../../manager/host/manager_client.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { pause } from "../../os/pause.ts";
import type { CompareRunOptions } from "./compare_options.ts";

/** The polling interval while processes are missing. */
const POLL_MS: Millis = 150;

/**
 * If the number of processes is unknown, the run starts after this long without a new registration.
 * Starting each process by hand takes a few seconds.
 */
const SETTLE_MS: Millis = 5000;

/** Finds the registered processes that a comparison server should run. */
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
  get wanted(): number | undefined {
    return this.#options.names?.length ?? this.#options.peers;
  }

  /**
   * Waits for the wanted number of members, and returns all eligible ones. Returns null on a
   * timeout or a signal.
   */
  async wait(): Promise<readonly Member[] | null> {
    const end = performance.now() + this.#options.timeoutMs;
    const { wanted } = this;
    let count = 0;
    // If members are already registered at the first poll, don't wait for more.
    let settledAt = 0;
    for (let isFirst = true;; isFirst = false) {
      const registered = await this.#list();
      if (registered === null) return null;
      const members = this.#eligible(registered);
      this.#onMembers(members);
      const now = performance.now();
      if (!isFirst && members.length !== count) settledAt = now + SETTLE_MS;
      count = members.length;
      const isSettled = wanted !== undefined || now >= Math.min(settledAt, end);
      if (count >= (wanted ?? 1) && isSettled) {
        this.#terminal.progress("");
        this.#reportExcluded(registered.filter((member) => !members.includes(member)));
        return members;
      }
      if (isFirst) this.#terminal.print(describeWait(wanted));
      this.#terminal.progress(`${count}${wanted === undefined ? "" : ` of ${wanted}`} registered`);
      if (this.#stop.aborted) return null;
      if (now >= end) {
        this.#reportTimeout(members);
        return null;
      }
      await pause(POLL_MS, this.#stop);
    }
  }

  /** Returns the members that are eligible now. */
  async now(): Promise<readonly Member[]> {
    return this.#eligible(
      await listMembers(this.#options.manager, { authenticator: this.#authenticator }),
    );
  }

  #eligible(registered: readonly Member[]): readonly Member[] {
    const { names } = this.#options;
    return registered.filter(({ name }) => names?.includes(name) ?? true);
  }

  /** Lists the registered members, or returns null if a signal arrives first. */
  async #list(): Promise<readonly Member[] | null> {
    try {
      return await listMembers(this.#options.manager, {
        signal: this.#stop,
        authenticator: this.#authenticator,
      });
    } catch (error) {
      if (this.#stop.aborted) return null;
      throw error;
    }
  }

  #reportExcluded(others: readonly Member[]): void {
    if (others.length === 0) return;
    this.#terminal.print(`Registered, but excluded: ${nameList(others.map(({ name }) => name))}`);
  }

  #reportTimeout(members: readonly Member[]): void {
    const { manager, names } = this.#options;
    const missing = names?.filter((name) => !members.some((member) => member.name === name));
    this.#terminal.error(
      `only ${members.length} of ${this.wanted ?? 1} processes registered in time with the ` +
        `manager at ${formatAddress(manager)}` +
        (missing === undefined ? "" : `; missing: ${nameList(missing)}`),
    );
  }
}

function describeWait(wanted: number | undefined): string {
  if (wanted === 1) return "Waiting for 1 process to register";
  if (wanted !== undefined) return `Waiting for ${wanted} processes to register`;
  return `Waiting for processes to register: the run starts ${
    SETTLE_MS / 1000
  } s after the last one, ` +
    "or with --peers N as soon as there are N";
}
