/**
 * The output of a token ring node: the token's arrivals, the lock's holder, and a reply to each
 * command.
 */

import { type Address, formatAddress } from "../../base/address.ts";
import { nameList } from "../../cli/quote.ts";
import { SessionOutput } from "../../cli/terminal/session_output.ts";
import { describeUdp } from "../../cli/udp_option.ts";
import { describeRefusals } from "../../cli/warnings.ts";
import { isOnOneHost } from "../host/ring_machines.ts";
import type { RingHostEvent } from "../host/ring_node.ts";
import { majoritySize } from "../protocol/ring_options.ts";
import type { RingMachine } from "../wire/list_datagrams.ts";
import type { QuorumReport, RingNodeStatus } from "../wire/ring_control_messages.ts";

/** The minimum interval between two token arrivals that are printed in text output. */
const TOKEN_PRINT_INTERVAL_MS = 1000;

/**
 * JSON output includes every token arrival, but buffers the events for this long: one write per
 * arrival would take longer than passing the token.
 */
const FLUSH_INTERVAL_MS = 20;

export class TokenringOutput extends SessionOutput implements Disposable {
  #flushedAt = -Infinity;
  #flushTimer: ReturnType<typeof setTimeout> | undefined;
  #tokenPrintedAt = -Infinity;
  /** The reachable machines as last printed; null unless the node has said that they are too few. */
  #printedCount: number | null = null;
  #sampledCount: number | null = null;
  #machines: readonly RingMachine[] = [];
  #hasSeenRing = false;

  /** Prints the node's address and, unless the ring is started, how to start it. */
  printListening(address: Address, machines: readonly RingMachine[], isStarted: boolean): void {
    this.#machines = machines;
    const machineCount = machines.length;
    const formattedAddress = formatAddress(address);
    this.event({
      event: "listening",
      address: formattedAddress,
      name: this.self,
      machines: machineCount,
    });
    const ringDescription = machineCount === 1
      ? "a ring of one"
      : `one of ${machineCount} machines`;
    const hint = isStarted
      ? "type 'lock' to keep the token when it arrives"
      : "type 'start' at any node to create the token, if there is none";
    this.notice(`${this.self} at ${formattedAddress}, ${ringDescription}: ${hint}`);
  }

  /**
   * Prints an event. If `isWaiting` (the user is waiting for the lock), this node isn't announced
   * as the holder, since `locked` prints the grant.
   */
  printEvent(event: RingHostEvent, isWaiting: boolean): void {
    switch (event.type) {
      case "token":
        return this.#printToken(event.value, event.epoch, isWaiting);
      case "view": {
        const { number, members } = event;
        this.#hasSeenRing = true;
        this.event({ event: "view", number, members });
        const count = `${members.length} of ${this.#machines.length}`;
        return this.notice(`In the ring: ${nameList(members)} (${count})`);
      }
      case "holder":
        return this.#printHolder(event, isWaiting && event.name === this.self);
      case "quorum":
        return this.#printQuorum(event);
      case "warning":
        this.event({ event: "warning", reason: event.reason });
        if (event.isStartWait && this.showsText) {
          this.notice(event.reason.replace(/^./, (letter) => letter.toUpperCase()));
        } else this.terminal.warn(event.reason);
    }
  }

  /**
   * While too few machines are reachable, prints their number once two samples in a row show a new
   * one. Quorum events occur only when it crosses the majority.
   */
  sampleReachability({ reached, machines }: RingNodeStatus): void {
    const isSettled = reached === this.#sampledCount;
    this.#sampledCount = reached;
    if (this.#printedCount === null || !isSettled || reached === this.#printedCount) return;
    if (reached < majoritySize(machines)) this.#printTooFew(reached, machines);
  }

  /** Reports a command from another terminal. */
  printRemoteCommand(command: string): void {
    this.notice(`From another terminal: ${command}`);
  }

  locked(fence: number): void {
    this.event({ event: "locked", fence });
    this.terminal.result(`${this.terminal.green("You have the lock")} (fence ${fence})`);
  }

  unlocked(): void {
    this.event({ event: "unlocked" });
  }

  /** Reports that the user has lost the lock, or that the pending request has failed. */
  lost(reason: string): void {
    this.event({ event: "lost", reason });
    this.terminal.error(`the lock is lost: ${reason}`);
  }

  /** Reports the holder of the lock that the user is waiting for. */
  busy(holder: string, fence: number): void {
    this.event({ event: "busy", holder, fence });
  }

  /** Prints the reply to the `status` command. */
  status(status: RingNodeStatus, state: string): void {
    this.ok("status", describeStatus(status, state), { ...status, state });
    if (status.udp !== undefined) this.notice(`UDP: ${describeUdp(status.udp)}`);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#flushTimer);
    this.flush();
  }

  #printToken(value: number, epoch: number, isWaiting: boolean): void {
    const now = performance.now();
    if (this.terminal.json) {
      this.lines.text(`{"event":"token","value":${value},"epoch":${epoch}}\n`);
      // If the user is waiting, a grant follows, and both go out in one write.
      if (isWaiting || now - this.#flushedAt >= FLUSH_INTERVAL_MS) this.flush();
      else this.#flushTimer ??= setTimeout(this.#onFlushTimer, FLUSH_INTERVAL_MS);
    } else if (now - this.#tokenPrintedAt >= TOKEN_PRINT_INTERVAL_MS) {
      this.#tokenPrintedAt = now;
      this.terminal.result(`Token ${value} ${this.terminal.dim(`(epoch ${epoch})`)}`);
    }
  }

  #printHolder(
    { name, fence, isUnknown }: Extract<RingHostEvent, { type: "holder" }>,
    isHeldByUser: boolean,
  ): void {
    this.event({ event: "holder", name, fence });
    if (name === null) {
      this.notice(isUnknown ? "No holder of the lock is known" : "The lock is free");
    } else if (!isHeldByUser) this.notice(`${name} has the lock (fence ${fence})`);
  }

  #printQuorum({ hasQuorum, reached, machines, waitsFor }: QuorumReport): void {
    const needed = majoritySize(machines);
    this.event({ event: "quorum", quorum: hasQuorum, reached, needed, machines });
    this.#sampledCount = null;
    if (hasQuorum && this.#printedCount !== null) this.notice("Enough nodes answer now");
    this.#printedCount = null;
    // A wait for a start of the ring has its own warning.
    if (!hasQuorum && waitsFor === undefined) this.#printTooFew(reached, machines);
  }

  #printTooFew(reached: number, machines: number): void {
    this.#printedCount = reached;
    const needed = majoritySize(machines);
    const remedy = `start ${Math.max(1, needed - reached)} more`;
    // Here, nodes are absent because the user starts and stops them one by one.
    const isExpected = isOnOneHost(this.#machines) || this.interactive || !this.#hasSeenRing;
    if (isExpected && this.showsText) {
      const verb = reached === 1 ? "answers" : "answer";
      this.notice(
        `Only ${reached} of ${machines} nodes ${verb}, and the token needs ${needed}: ${remedy}`,
      );
    } else this.terminal.warn(`${describeNoQuorum({ reached, machines })}; ${remedy}`);
  }

  /** Other flushes leave the timer running, which costs less than setting it for each token. */
  readonly #onFlushTimer = (): void => {
    this.#flushTimer = undefined;
    this.flush();
  };

  protected override flush(): void {
    this.#flushedAt = performance.now();
    super.flush();
  }
}

/** Describes why this node can't get the lock. */
export function describeNoQuorum(
  { reached, machines, waitsFor }: Omit<QuorumReport, "hasQuorum">,
): string {
  if (waitsFor !== undefined) return `no quorum: ${waitsFor}`;
  const verb = reached === 1 ? "answers" : "answer";
  return `no quorum: only ${reached} of ${machines} machines ${verb}; ` +
    `${majoritySize(machines)} are needed, so this node can't get the lock`;
}

/**
 * Formats a node's status as one line. `state` is the state of the node's session, or null if there
 * is no session.
 */
export function describeStatus(status: RingNodeStatus, state: string | null): string {
  const { node, isStarted, epoch, value, view, holder, fence, hasQuorum, reached, machines } =
    status;
  const subject = state === null ? node : `${node} is ${state}`;
  const refusalsText = describeRefusals(status.refused);
  const { waitsFor } = status;
  const parts: string[] = [];
  if (waitsFor === undefined && !isStarted) parts.push("no token is known yet");
  else if (waitsFor === undefined) {
    parts.push(
      epoch === 0 ? "the token hasn't been seen yet" : `token ${value} of epoch ${epoch}`,
      view.length === 0 ? "not in the ring yet" : `in the ring: ${nameList(view)}`,
    );
  }
  // Without a quorum, a node can't know that the lock is free: the majority may be using it.
  if (holder !== null) parts.push(`${holder} has the lock (fence ${fence})`);
  else if (epoch > 0 && hasQuorum && waitsFor === undefined) parts.push("the lock is free");
  if (hasQuorum === false && reached < majoritySize(machines)) {
    parts.push(describeNoQuorum({ reached, machines }));
  }
  if (status.waiting > 0) parts.push(`waiting here: ${status.waiting}`);
  if (status.malformed > 0) parts.push(`malformed datagrams: ${status.malformed}`);
  if (refusalsText !== null) parts.push(refusalsText);
  if (waitsFor !== undefined) parts.push(waitsFor); // It may end with a command to copy.
  return `${subject}: ${parts.join("; ")}`;
}
