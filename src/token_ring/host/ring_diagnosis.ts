/**
 * Explains a node's state to its user: which machines it reaches, and why it can't grant the lock.
 * Nothing here affects the protocol.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { UdpMonitor } from "../../net/udp_monitor.ts";
import { commandLine } from "../../os/shell_quote.ts";
import { formatNames, type MachineListTranslator } from "../protocol/machine_list_translator.ts";
import { majoritySize } from "../protocol/ring_options.ts";
import type { TokenRing } from "../protocol/token_ring.ts";
import type { RingConfig } from "../wire/list_datagrams.ts";
import { MAX_REASON_LENGTH } from "../wire/ring_control_messages.ts";
import { PeerActivity } from "./peer_activity.ts";
import { nodeNames } from "./ring_machines.ts";
import type { RingVoteFile } from "./ring_vote_file.ts";

/**
 * What can keep a node from granting the lock even if a majority is running: nobody has started the
 * ring, the first token needs all machines, or the machines file is being changed.
 */
export const BLOCK_REASONS = ["unstarted", "start_quorum", "list_change"] as const;

export type BlockReason = (typeof BLOCK_REASONS)[number];

/**
 * A wait for a list change or the start quorum is reported once the reason for the wait has been
 * the same for this long.
 */
const WAIT_WARNING_DELAY_MS: Millis = 1000;

interface DiagnosisOptions extends RingConfig {
  readonly self: ProcessId;
  readonly deadNames?: readonly string[] | undefined;
  readonly clientArgs?: readonly string[];
}

/** The parts of the node that the diagnosis reads. */
interface DiagnosisSources {
  readonly ring: TokenRing;
  readonly voteFile: RingVoteFile;
  readonly translator: MachineListTranslator;
  readonly udpMonitor: UdpMonitor;
}

export class RingDiagnosis {
  readonly #options: DiagnosisOptions;
  readonly #ring: TokenRing;
  readonly #voteFile: RingVoteFile;
  readonly #translator: MachineListTranslator;
  readonly #udpMonitor: UdpMonitor;
  readonly activity: PeerActivity;
  /** The current wait for a list change or the start quorum, and whether it has been reported. */
  #wait: { readonly text: string; readonly since: Millis; isReported: boolean } | null = null;

  constructor(options: DiagnosisOptions, sources: DiagnosisSources) {
    this.#options = options;
    this.#ring = sources.ring;
    this.#voteFile = sources.voteFile;
    this.#translator = sources.translator;
    this.#udpMonitor = sources.udpMonitor;
    this.activity = new PeerActivity(options);
  }

  /** The machines that are in contact with this node's ring, including this one. */
  get reachableNodes(): ProcessId[] {
    const { machines, self } = this.#options;
    const { hasQuorum, view, owner, fence } = this.#ring.status;
    const now = performance.now();
    const isActive = (node: ProcessId) => node === self || this.activity.isActive(node, now);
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
    if (this.#ring.listWait !== null) return "list_change";
    if (!this.#ring.isStarted) return "unstarted";
    return this.#ring.startWait.length > 0 ? "start_quorum" : null;
  }

  get waitDescription(): string | undefined {
    const { listWait, startWait } = this.#ring;
    if (listWait?.reason === "other-list") {
      const dead = listWait.missing.map((id) => this.#translator.nameOf(id)).join(",");
      const args = ["start", ...this.#options.clientArgs ?? [], "--dead", dead];
      const text = `${this.#translator.describeWait(listWait)}. If they have stopped for good, ` +
        `and aren't just unreachable, run: mpcomm tokenring ${commandLine(args)}`;
      return text.slice(0, MAX_REASON_LENGTH);
    }
    if (listWait !== null) {
      const text = this.#translator.describeWait(listWait, this.#options.deadNames);
      return text.slice(0, MAX_REASON_LENGTH);
    }
    if (startWait.length === 0) return undefined;
    const names = formatNames(nodeNames(this.#options.machines, startWait));
    // A node that has been in the ring without ever voting has no proof that there was a token.
    return this.#voteFile.lists.isUsed
      ? `no token is known (--start-quorum all): waiting for ${names}, or any node that knows of one`
      : `the ring's first token needs all machines (--start-quorum all): waiting for ${names}`;
  }

  /** Why the node can't take part in the ring, if more is known than that too few machines reply. */
  get obstacle(): string | undefined {
    const wait = this.waitDescription;
    if (this.#ring.listWait !== null || this.#ring.status.hasQuorum) return wait;
    const cause = this.activity.describeMismatch(performance.now()) ?? this.#udpMonitor.warning;
    const text = wait !== undefined && cause !== undefined ? `${wait}; ${cause}` : wait ?? cause;
    return text?.slice(0, MAX_REASON_LENGTH);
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
