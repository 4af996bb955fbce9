/**
 * One process of a group in one run: the protocol, on a real socket and a real clock.
 *
 * @module
 */

import { DeliveryDigest } from "../../core/history/delivery_digest.ts";
import { isLoopback } from "../../core/protocol/address.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { sum } from "../../core/protocol/sum.ts";
import type { Load } from "../wire/control_messages.ts";
import { largerDatagramBytes, PATH_DATAGRAM_BYTES } from "../../core/host/datagram_sizes.ts";
import type { DatagramSocket } from "../../core/host/datagram_socket.ts";
import { pause } from "../../core/host/pause.ts";
import type { LinkSpec } from "../../core/host/links/link_spec.ts";
import { Payloads } from "./payload.ts";
import { WakeUpTimer } from "../../core/host/wake_up_timer.ts";
import { WallClock } from "../../core/host/wall_clock.ts";
import { Workload, workloadRandom } from "../protocol/workload.ts";
import { Journal, type Recorder } from "../../core/history/journal.ts";
import { MAX_GROUP_SIZE } from "../protocol/frame.ts";
import { LOCAL_LIMITS } from "../protocol/limits.ts";
import {
  type GroupNews,
  LastingGroup,
  type LastingOutbox,
} from "../protocol/views/lasting_group.ts";
import { figuresOf, type GroupCounts, type GroupFigures } from "../protocol/views/group_figures.ts";
import type { Member, MemberPath } from "../protocol/views/view.ts";
import type { ViewMessage } from "../protocol/views/view_messages.ts";
import { restoreDeliveries, saveDeliveries } from "./delivery_log.ts";
import { GroupNetwork } from "./group_network.ts";
import type { Lifelines } from "./lifelines.ts";
import { MemberLinks } from "./member_links.ts";

/** A turn ends after this many multicasts, even if there is room for more. */
const MAX_MULTICASTS_PER_TURN = 512;

/** Where messages aren't acknowledged, round trips are measured at this interval, if the
 * workload depends on them. */
const MEASURE_EVERY_MS: Millis = 1000;

/** What a run is. */
export interface GroupHostOptions extends Load {
  /** Distinguishes this run's datagrams from others. */
  readonly run: number;
  readonly self: ProcessId;
  /** All processes of the run, by number. Their hosts are IP literals. */
  readonly members: readonly Member[];
  /** The emulated link to each process; null for no emulation. */
  readonly links: ((to: ProcessId) => LinkSpec) | null;
  /** How long a member may be silent before the others go on without it. If omitted, the members
   * never change; nor do they without an order, or without a log for those who join.
   *
   * @default {Infinity} */
  readonly patienceMs?: Millis | undefined;
  /** Whether all members know probes, side ports and notices. With `patienceMs` they do anyway.
   *
   * @default {false} */
  readonly probes?: boolean | undefined;
  /** Whether the run is on already, and this process asks to be let in.
   *
   * @default {false} */
  readonly joins?: boolean | undefined;
  /** Whether to go on after the last own message, until {@linkcode GroupHost.stop}.
   *
   * @default {false} */
  readonly stays?: boolean | undefined;
  /** Called when members have changed, or too few are left. */
  readonly onNews?: (news: GroupNews) => void;
  /** Shows when others end. */
  readonly lifelines?: Pick<Lifelines, "watch" | "rest">;
  /** The largest datagram between processes on one machine, which saves system calls.
   *
   * @default {1232} */
  readonly loopbackBytes?: number;
}

/** A process in a run. It starts at once and runs until closed: even after it has delivered
 * everything, others may still need it. */
export class GroupHost {
  readonly #options: GroupHostOptions;
  readonly #socket: DatagramSocket;
  readonly #network: GroupNetwork;
  readonly #links: MemberLinks;
  readonly #group: LastingGroup;
  readonly #payloads: Payloads;
  readonly #workload: Workload;
  /** Whether members may come and go. */
  readonly #isLasting: boolean;
  readonly #completed = Promise.withResolvers<void>();
  readonly #recorder: Recorder;
  readonly #sentBefore: { readonly datagrams: number; readonly bytes: number };
  readonly #clock = new WallClock();
  readonly #startedAt: Millis = performance.now();
  #now: Millis = this.#startedAt;
  /** The same moment by the wall clock. */
  #at: Millis = this.#clock.at(this.#now);
  readonly #timer = new WakeUpTimer(() => this.endTurn());
  readonly #closing = new AbortController();
  #measureAt: Millis = Infinity;
  #stays: boolean;
  #isComplete = false;
  /** How many of its own messages it has delivered. */
  #ownDelivered = 0;
  /** How many deliveries came with the group's state, for the view that begins next. */
  #restored = 0;

  /** What happened here; null if no log is kept. */
  readonly journal: Journal | null;
  /** Replaces the journal if no log is kept; otherwise null. */
  readonly digest: DeliveryDigest | null;
  /** Deliveries whose payload isn't what its sender multicast. */
  corrupted = 0;
  /** Without whom the group can't go on, because too few are left; nobody if it can. */
  haltedBy: readonly ProcessId[] = [];

  /** @throws {RangeError} if the group is larger than 200 processes. */
  constructor(options: GroupHostOptions, socket: DatagramSocket) {
    const { run, self, members, order, payloadBytes, links, seed, log } = options;
    const size = members.length;
    if (size > MAX_GROUP_SIZE) {
      throw new RangeError(`A group has at most ${MAX_GROUP_SIZE} processes, not ${size}`);
    }
    const pathBytes = socket.roomIn(PATH_DATAGRAM_BYTES);
    const loopbackBytes = socket.roomIn(options.loopbackBytes ?? PATH_DATAGRAM_BYTES);
    const isLocal = members.every(({ host }) => isLoopback(host));
    const isOneMachine = isLocal && links === null;
    const maxDatagramBytes = isOneMachine ? loopbackBytes : pathBytes;
    // Older members would take probes for nonsense.
    const { probes = options.patienceMs !== undefined } = options;
    const knowProbes = probes && maxDatagramBytes === pathBytes;
    const largerDatagrams = !knowProbes
      ? []
      : isLocal
      ? [loopbackBytes]
      : largerDatagramBytes(members[self]!.host).map((bytes) => socket.roomIn(bytes));
    this.#options = options;
    this.#socket = socket;
    this.#sentBefore = { ...socket.counts };
    this.#isLasting = options.patienceMs !== undefined && order !== "none" && log;
    this.#stays = this.#isLasting && options.stays === true;
    this.#links = new MemberLinks(
      {
        run,
        seed,
        self,
        members,
        links,
        // Older members know no side ports, and on one machine they are of no use.
        roundTripMs: (id) => knowProbes ? this.#roundTripMs(id) : null,
      },
      socket,
    );
    this.#network = new GroupNetwork({
      order,
      maxDatagramBytes,
      send: (...datagram) => this.#links.send(...datagram),
      hears: (from, message) => this.#hears(from, message),
    });
    this.#payloads = new Payloads(payloadBytes);
    this.#workload = new Workload(options, workloadRandom(seed, self));
    if (order === "none" && options.outstanding !== null) this.#measureAt = -Infinity;
    // Each process multicasts this many: each message is received and delivered everywhere.
    this.journal = log ? Journal.withRoom(self, 2 * size * options.messages) : null;
    this.digest = log ? null : new DeliveryDigest(self, size);
    this.#recorder = (this.journal ?? this.digest)!;
    const { fragmentBytes } = this.#network;
    const patienceMs = this.#isLasting ? options.patienceMs! : Infinity;
    this.#group = new LastingGroup(
      members[self]!,
      {
        order,
        fragmentBytes,
        patienceMs,
        datagramBytes: maxDatagramBytes,
        largerDatagrams,
        ...(isOneMachine ? { isLocal: true, limits: LOCAL_LIMITS } : {}),
      },
      this.#outbox(),
    );
    if (options.joins) this.#group.join(members, run);
    else this.#group.found(run, members, this.#now);
    socket.scheduleTurn();
  }

  /** The protocol, read-only. */
  get group(): Readonly<
    Pick<
      LastingGroup,
      "state" | "waitingFor" | "multicastCount" | "deliveredCount" | "retransmitted"
    >
  > {
    return this.#group;
  }

  /** How the group is, in numbers, with what this process had done before. */
  figures(before: GroupCounts): GroupFigures {
    return figuresOf(this.#group, before);
  }

  /** The paths to the other members. */
  get paths(): MemberPath[] {
    return this.#group.paths.map(({ to, path }) => ({ to, path: this.#network.sized(path) }));
  }

  /** Resolves when everything is delivered everywhere, as far as this process knows. */
  get completed(): Promise<void> {
    return this.#completed.promise;
  }

  /** Has everything been delivered everywhere? */
  get complete(): boolean {
    return this.#isComplete;
  }

  /** Invalid datagrams and frames. */
  get malformed(): number {
    return this.#network.malformed;
  }

  /** Datagrams sent in this run. */
  get datagrams(): number {
    return this.#socket.counts.datagrams - this.#sentBefore.datagrams;
  }

  /** Bytes in the datagrams sent in this run. */
  get bytes(): number {
    return this.#socket.counts.bytes - this.#sentBefore.bytes;
  }

  /** How far the machine's clock has jumped during this run, because it was set or the machine
   * slept; 0 if it hasn't. */
  get clockJumpMs(): Millis {
    return this.#clock.aheadMs + this.#clock.backMs;
  }

  /** Nothing more befalls the group: comes to an end after the last own message. */
  stop(): void {
    this.#stays = false;
    this.#socket.scheduleTurn();
  }

  /** Loses everything from and to these processes for this long. */
  cut(from: readonly ProcessId[], ms: Millis): void {
    this.#links.cut(from, ms);
  }

  /** This member has closed its connection, and its port refuses new ones. */
  suspect(member: Member): Promise<void> {
    return this.#afterLinkDelay(member, () => this.#group.suspect(member));
  }

  /** The local kernel has proved that this member's process has exited. */
  end(member: Member): Promise<void> {
    return this.#afterLinkDelay(member, () => this.#group.end(member));
  }

  /** News of a crash takes as long over emulated links as it would over real ones. */
  async #afterLinkDelay(member: Member, tell: () => void): Promise<void> {
    const { signal } = this.#closing;
    const delayMs = this.#links.newsDelayMs(member);
    if (delayMs > 0) await pause(delayMs, signal);
    if (signal.aborted || !this.#isLasting) return;
    tell();
    this.#socket.scheduleTurn();
  }

  /** Leaves the run. The journal or digest stays as it is. */
  close(): void {
    this.#closing.abort();
    this.#options.lifelines?.rest();
    this.#links.close();
    this.#timer.stop();
  }

  /** Takes in a datagram. Those of other runs are ignored. */
  receive(bytes: Uint8Array): void {
    if (this.#closing.signal.aborted || this.#links.receive(bytes)) return;
    this.#look();
    this.#network.receive(bytes, this.#group, this.#now);
  }

  /** Does what is due, and sets the timer for the rest. */
  endTurn(): void {
    if (this.#closing.signal.aborted) return;
    this.#look();
    // First deliver, then multicast in response: acknowledgements ride on that.
    const isDue = this.#group.deadline <= this.#now;
    if (isDue) this.#group.advance(this.#now);
    if (this.#multicastDue() || isDue) this.#group.tick(this.#now);
    if (!this.#isComplete && this.#group.complete) {
      this.#isComplete = true;
      this.#completed.resolve();
    }
    this.#schedule();
  }

  #roundTripMs(id: number): Millis | null {
    return this.#group.paths.find(({ to }) => to.id === id)?.path.roundTripMs ?? null;
  }

  #look(): void {
    this.#now = performance.now();
    this.#at = this.#clock.at(this.#now);
  }

  /** Whoever has finished hands its log over, and lets nobody in any more. */
  #hears(from: Member, message: ViewMessage | null): boolean {
    if (this.#links.isCut(from)) return false;
    if (message === null) return true;
    const isOver = this.#isComplete && message.news.type === "join";
    return this.#isLasting && message.group === this.#options.run && !isOver;
  }

  // --- the group

  #outbox(): LastingOutbox {
    const network = this.#network;
    return {
      open: (...channel) => network.open(...channel),
      close: (run) => network.close(run),
      tell: (to, message) => {
        // Older members know nothing of views.
        if (this.#isLasting) network.tell(to, message);
      },
      multicasted: (seq, time, sizeBytes) => {
        this.#recorder.multicast(seq, time, this.#at, sizeBytes);
      },
      received: (sender, seq, time) => this.#recorder.receive(sender, seq, time, this.#at),
      deliver: (sender, seq, time, payload) => this.#deliver(sender, seq, time, payload),
      save: () => saveDeliveries(this.journal!),
      restore: (state) => this.#restore(state),
      news: (news) => this.#hear(news),
    };
  }

  #deliver(sender: ProcessId, seq: number, time: number, payload: Uint8Array): void {
    if (sender === this.#options.self) {
      // Without a total order it delivers its own messages at once. If it was left out, they come again.
      if (this.#isLasting && seq <= this.#ownDelivered) return;
      this.#ownDelivered = seq;
      this.#workload.delivered(this.#now, this.#group.roundTripMs);
    }
    this.#recorder.deliver(sender, seq, time, this.#at);
    if (!this.#payloads.check(sender, seq, payload)) this.corrupted++;
  }

  /** Takes in what the others have delivered without this process. */
  #restore(state: Uint8Array): void {
    const missed = restoreDeliveries(this.journal!, state);
    this.#restored = sum(missed);
    const missedOwn = missed[this.#options.self]!;
    this.#ownDelivered += missedOwn;
    for (let i = missedOwn; i > 0; i--) this.#workload.delivered(this.#now, 0);
  }

  #hear(news: GroupNews): void {
    if (!this.#isLasting) return;
    if (news.type !== "view" || news.number > 1) this.#options.onNews?.(news);
    if (news.type === "halted") this.haltedBy = news.from.map(({ id }) => id);
    if (news.type !== "view") return;
    this.#options.lifelines?.watch(this.#options.run, this.#group.self, news.members);
    if (this.#isComplete) return; // The log is being handed over.
    this.journal!.view({
      after: this.journal!.length,
      restored: this.#restored,
      number: news.number,
      members: news.members.map(({ id }) => id),
      left: news.left.map(({ member, why }) => ({ process: member.id, why })),
      since: this.#at - (this.#now - Math.max(news.since, this.#startedAt)),
      at: this.#at,
    });
    this.#restored = 0;
  }

  // --- the workload

  /** Multicasts what is due, as far as there is room. Returns whether it sent any. */
  #multicastDue(): boolean {
    const group = this.#group;
    if (!group.ready) return false;
    this.#workload.begin(this.#now);
    if (this.#measureAt <= this.#now && this.#workload.left > 0) {
      group.measure(this.#now);
      this.#measureAt = this.#now + MEASURE_EVERY_MS;
    }
    let count = 0;
    while (
      this.#workload.nextAt <= this.#now && group.writable && !this.#socket.isCongested &&
      count < MAX_MULTICASTS_PER_TURN
    ) {
      this.#workload.take(this.#now);
      const payload = this.#payloads.make(this.#options.self, group.multicastCount + 1);
      group.multicast(payload, this.#now);
      count++;
    }
    if (this.#workload.left === 0 && !this.#stays && group.state === "running") {
      group.stop(this.#now);
      count++;
    }
    return count > 0;
  }

  #schedule(): void {
    const nextMulticast = this.#group.writable ? this.#workload.nextAt : Infinity;
    const at = Math.min(this.#group.deadline, nextMulticast);
    if (at <= this.#now) {
      this.#socket.scheduleTurn();
    } else {
      this.#timer.set(at, this.#now);
    }
  }
}
