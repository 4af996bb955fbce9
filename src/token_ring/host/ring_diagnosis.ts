/**
 * Explains a node's state to its user: which machines it reaches, and why it can't grant the lock.
 * Nothing here affects the protocol.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { UdpMonitor } from "../../net/udp_monitor.ts";
import { commandLine } from "../../os/shell_quote.ts";
import type { RingView } from "../protocol/messages.ts";
import { majoritySize } from "../protocol/ring_options.ts";
import { findOverruledMembers } from "../protocol/ring_view.ts";
import { lineAddress, lineName, type Lines } from "../protocol/state_file.ts";
import type { TokenRing } from "../protocol/token_ring.ts";
import type { RingConfig } from "../wire/list_datagrams.ts";
import {
  MAX_REASON_LENGTH,
  type QuorumReport,
  type StartQuorum,
} from "../wire/ring_control_messages.ts";
import { PeerActivity } from "./peer_activity.ts";
import { nodeNames } from "./ring_machines.ts";

/**
 * What can keep a node from granting the lock even if a majority is running: nobody has started the
 * ring, the first token needs all machines, or the ring must start again, as after a change of
 * the machines file.
 */
export const BLOCK_REASONS = ["unstarted", "start_quorum", "list_change"] as const;

export type BlockReason = (typeof BLOCK_REASONS)[number];

/** A wait for a start is reported once its reason has been the same for this long. */
const WAIT_WARNING_DELAY_MS: Millis = 1000;

const MAX_NAMES_IN_MESSAGE = 5;

interface DiagnosisOptions extends RingConfig {
  readonly self: ProcessId;
  readonly clientArgs?: readonly string[];
  readonly isTemporary?: boolean;
  /** Returns the node's start quorum, which a client may change. */
  readonly startQuorum: () => StartQuorum;
}

export class RingDiagnosis {
  readonly #options: DiagnosisOptions;
  readonly #ring: TokenRing;
  readonly #udpMonitor: UdpMonitor;
  readonly activity: PeerActivity;
  /** The current wait for a start, and whether it has been reported. */
  #wait: { readonly text: string; readonly since: Millis; isReported: boolean } | null = null;

  constructor(options: DiagnosisOptions, ring: TokenRing, udpMonitor: UdpMonitor) {
    this.#options = options;
    this.#ring = ring;
    this.#udpMonitor = udpMonitor;
    this.activity = new PeerActivity(options);
  }

  /** The machines that are in contact with this node's ring, including this one. */
  get reachableNodes(): ProcessId[] {
    const { machines, self } = this.#options;
    const { hasQuorum, view, owner, fence } = this.#ring.status;
    const now = performance.now();
    const isActive = (node: ProcessId) => node === self || this.activity.isActive(node, now);
    const { listWait } = this.#ring;
    if (listWait?.reason === "machines") {
      return [...machines.keys()].filter((node) => !listWait.missing.includes(node));
    }
    const members = view.members.map(({ node }) => node);
    // A node outside a working ring exchanges messages with all machines. Inside one, only the
    // token's owner does, and the others rely on its view unless the lock is held.
    if (!hasQuorum || !members.includes(self)) return [...machines.keys()].filter(isActive);
    if (owner !== self && fence === null) return members;
    return members.filter((node) => isActive(node) || !this.#ring.isAwaited(node));
  }

  get reachableCount(): number {
    const { length } = this.reachableNodes;
    const { hasQuorum } = this.#ring.status;
    return hasQuorum === null || this.blockReason !== null
      ? length
      : this.#clampToQuorum(length, hasQuorum);
  }

  /** Returns the count to report when `repliedCount` machines have decided a quorum check. */
  countAtQuorumChange(repliedCount: number, hasQuorum: boolean): number {
    return this.blockReason === null
      ? this.#clampToQuorum(repliedCount, hasQuorum)
      : this.reachableCount;
  }

  /**
   * Keeps a count of machines consistent with `hasQuorum`: a machine that sent a message a moment
   * ago may have left since, or may be unable to receive.
   */
  #clampToQuorum(count: number, hasQuorum: boolean): number {
    const needed = majoritySize(this.#options.machines.length);
    return hasQuorum ? Math.max(count, needed) : Math.max(1, Math.min(count, needed - 1));
  }

  get blockReason(): BlockReason | null {
    if (this.#ring.listWait === null) return null;
    if (this.#ring.isChangingList) return "list_change";
    return this.#ring.isStarted ? "start_quorum" : "unstarted";
  }

  /** Describes what the start of the ring waits for, and what ends the wait. */
  get waitDescription(): string | undefined {
    return this.#describeWait()?.slice(0, MAX_REASON_LENGTH);
  }

  #describeWait(): string | undefined {
    const wait = this.#ring.listWait;
    switch (wait?.reason) {
      case undefined:
        return undefined;
      case "machines":
        return this.#describeMissing(wait.missing);
      case "previous-list":
        return this.#describeRemaining(wait.remaining);
      case "other-nodes":
        return "machines of an earlier machines file could still grant the lock: see the status of " +
          formatNames(nodeNames(this.#options.machines, wait.nodes));
      case "confirmation":
        return this.#ring.isChangingList
          ? "the machines file has changed, or a state file is new: waiting for earlier leases to " +
            "expire"
          : undefined;
    }
  }

  #describeMissing(missing: readonly ProcessId[]): string {
    const { machines, startQuorum } = this.#options;
    const { isChangingList } = this.#ring;
    const presentCount = machines.length - missing.length;
    const neededCount = majoritySize(machines.length) - presentCount;
    const names = formatNames(nodeNames(machines, missing));
    const subject = isChangingList
      ? "a changed machines file or a new state file"
      : "the ring's first token";
    const need = startQuorum() === "all"
      ? `all machines: waiting for ${names}`
      : `a majority: waiting for ${
        neededCount < missing.length ? `${neededCount} of ` : ""
      }${names}`;
    const count = `${presentCount} of ${machines.length} ${presentCount === 1 ? "is" : "are"} here`;
    const [them, theyAre] = missing.length === 1 ? [names, `${names} is`] : ["them", "they are"];
    const text = `${subject} needs ${need} (${count}). If ${theyAre} in no other ring, you can ` +
      `start without ${them}: shorten the machines file and restart the nodes`;
    if (isChangingList || neededCount > 0) return text;
    return `${text}, or ${this.#describeStart("--start-quorum", "majority")}`;
  }

  #describeRemaining(remaining: Lines): string {
    const machines = remaining.map((line) => `${lineName(line)} at ${lineAddress(line)}`);
    const text = `${
      formatNames(machines)
    } could still grant the lock with an earlier machines file`;
    // After a start without a minority, some may still be listed, and so can't be declared dead.
    const { removedLines } = this.#ring;
    const names = [
      ...new Set(remaining.filter((line) => removedLines.includes(line)).map(lineName)),
    ];
    if (names.length === 0) return `${text}. Restart those nodes with the new file`;
    const condition = names.length === 1
      ? "has stopped for good, and isn't"
      : "have stopped for good, and aren't";
    return `${text}. If ${formatNames(names)} ${condition} just unreachable, ` +
      this.#describeStart("--dead", names.join(","));
  }

  /** Says how to start the ring with an option. A temporary node may be gone when that is read. */
  #describeStart(...option: string[]): string {
    const { isTemporary, clientArgs = [] } = this.#options;
    return isTemporary
      ? `run the lock command again with ${commandLine(option)}`
      : `run: mpcomm tokenring ${commandLine(["start", ...clientArgs, ...option])}`;
  }

  /** Returns a warning about names in `--dead` that have no effect, or null. */
  describeIgnoredDeadNames(deadNames: readonly string[]): string | null {
    const removedNames = [...new Set(this.#ring.removedLines.map(lineName))];
    const ignoredNames = deadNames.filter((name) => !removedNames.includes(name));
    if (ignoredNames.length === 0) return null;
    return `--dead has no effect for ${formatNames(ignoredNames)}: ` +
      (removedNames.length === 0
        ? "this node isn't waiting for any removed machine"
        : `the machines that were removed or moved are ${formatNames(removedNames)}`);
  }

  /** Returns a warning if the successors that the members chose don't form one ring, or null. */
  describeOverruledSuccessors({ members }: RingView): string | null {
    const name = (node: ProcessId) => this.#options.machines[node]!.name;
    const links = findOverruledMembers(members)
      .map(({ node, next }) => `from ${name(node)} to ${name(next!)}`);
    if (links.length === 0) return null;
    return "the chosen next nodes don't form one ring, so the token doesn't go " +
      `${formatNames(links)}. To change that, restart a node with another --next`;
  }

  /** Why the node can't take part in the ring, if more is known than that too few machines reply. */
  get obstacle(): string | undefined {
    const wait = this.waitDescription;
    const reason = this.#ring.listWait?.reason ?? "machines";
    if (reason !== "machines" || this.#ring.status.hasQuorum) return wait;
    const silence = this.#udpMonitor.warning;
    const cause = this.activity.describeMismatch(performance.now()) ??
      (silence && explainSilence(silence));
    const text = wait !== undefined && cause !== undefined ? `${cause}; ${wait}` : wait ?? cause;
    return text?.slice(0, MAX_REASON_LENGTH);
  }

  /** What waiting clients are told while there is no quorum. */
  get noQuorumReport(): QuorumReport {
    const machines = this.#options.machines.length;
    return { hasQuorum: false, reached: this.reachableCount, machines, waitsFor: this.obstacle };
  }

  /** Returns, once, the description of a wait that hasn't ended quickly; otherwise null. */
  takeLongWait(now: Millis): string | null {
    const text = this.waitDescription;
    if (text !== this.#wait?.text) {
      this.#wait = text === undefined ? null : { text, since: now, isReported: false };
    }
    const wait = this.#wait;
    if (wait === null || wait.isReported || now < wait.since + WAIT_WARNING_DELAY_MS) return null;
    wait.isReported = true;
    return wait.text;
  }
}

/** Adds a cause to a warning about a silent machine: a node may ignore another version's datagrams. */
export function explainSilence(warning: string): string {
  return `${warning}. Also check that all nodes run the same version of mpcomm`;
}

/** Lists the first few names, and counts the rest. */
function formatNames(names: readonly string[]): string {
  const omittedCount = names.length - MAX_NAMES_IN_MESSAGE;
  return names.slice(0, MAX_NAMES_IN_MESSAGE).join(", ") +
    (omittedCount > 0 ? ` and ${omittedCount} more` : "");
}
