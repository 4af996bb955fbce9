/**
 * Waits until the processes of a run have registered.
 *
 * @module
 */

import { nameList } from "../../core/cli/quote.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import type { Door } from "../../core/host/door.ts";
import { pause } from "../../core/host/pause.ts";
import { formatAddress } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { listMembers, type Member } from "../host/manager_client.ts";
import type { CompareRunOptions } from "./compare_options.ts";

/** How often to ask the manager while processes are missing. */
const POLL_MS: Millis = 150;

/** If nobody knows how many will come, the run begins when none has come for this long: people need a
 * few seconds to start each by hand. */
const SETTLE_MS: Millis = 5000;

/** The processes that a comparison server is to run. */
export class Gathering {
  readonly #options: CompareRunOptions;
  readonly #door: Door;
  readonly #terminal: Terminal;
  readonly #stop: AbortSignal;
  readonly #onMembers: (members: readonly Member[]) => void;

  /** `onMembers` is called with those who have registered so far, and `stop` ends the wait. */
  constructor(
    options: CompareRunOptions,
    door: Door,
    terminal: Terminal,
    stop: AbortSignal,
    onMembers: (members: readonly Member[]) => void,
  ) {
    this.#options = options;
    this.#door = door;
    this.#terminal = terminal;
    this.#stop = stop;
    this.#onMembers = onMembers;
  }

  /** How many processes should take part; undefined for all that are registered. */
  get wanted(): number | undefined {
    return this.#options.names?.length ?? this.#options.peers;
  }

  /** Returns all members that can take part, at least as many as wanted; null if the time runs out
   * first, or at a signal. */
  async wait(): Promise<readonly Member[] | null> {
    const end = performance.now() + this.#options.timeoutMs;
    const { wanted } = this;
    let count = 0;
    // Whoever is there at the first look needn't wait for others.
    let settledAt = 0;
    for (let isFirst = true;; isFirst = false) {
      const registered = await this.#list();
      if (registered === null) return null;
      const members = this.#chosen(registered);
      this.#onMembers(members);
      const now = performance.now();
      if (!isFirst && members.length !== count) settledAt = now + SETTLE_MS;
      count = members.length;
      const isSettled = wanted !== undefined || now >= Math.min(settledAt, end);
      if (count >= (wanted ?? 1) && isSettled) {
        this.#terminal.progress("");
        this.#tellLeftOut(registered.filter((member) => !members.includes(member)));
        return members;
      }
      if (isFirst) this.#terminal.say(waitingFor(wanted));
      this.#terminal.progress(`${count}${wanted === undefined ? "" : ` of ${wanted}`} registered`);
      if (this.#stop.aborted) return null;
      if (now >= end) {
        this.#giveUp(members);
        return null;
      }
      await pause(POLL_MS, this.#stop);
    }
  }

  /** The members that can take part now. */
  async now(): Promise<readonly Member[]> {
    return this.#chosen(await listMembers(this.#options.manager, { door: this.#door }));
  }

  #chosen(registered: readonly Member[]): readonly Member[] {
    const { names } = this.#options;
    return registered.filter(({ name }) => names?.includes(name) ?? true);
  }

  /** The members now; null if a signal came before the manager's answer. */
  async #list(): Promise<readonly Member[] | null> {
    try {
      return await listMembers(this.#options.manager, { signal: this.#stop, door: this.#door });
    } catch (error) {
      if (this.#stop.aborted) return null;
      throw error;
    }
  }

  #tellLeftOut(others: readonly Member[]): void {
    if (others.length === 0) return;
    this.#terminal.say(`Registered, but left out: ${nameList(others.map(({ name }) => name))}`);
  }

  #giveUp(members: readonly Member[]): void {
    const { manager, names } = this.#options;
    const missing = names?.filter((name) => !members.some((member) => member.name === name));
    this.#terminal.error(
      `only ${members.length} of ${this.wanted ?? 1} processes registered in time with the ` +
        `manager at ${formatAddress(manager)}` +
        (missing === undefined ? "" : `; missing: ${nameList(missing)}`),
    );
  }
}

function waitingFor(wanted: number | undefined): string {
  if (wanted === 1) return "Waiting for 1 process to register";
  if (wanted !== undefined) return `Waiting for ${wanted} processes to register`;
  return `Waiting for processes to register: the run begins ${SETTLE_MS / 1000} s after the last ` +
    "one, or with --peers N as soon as there are N";
}
