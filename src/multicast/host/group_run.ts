/**
 * One run of a group, as the comparison server follows it: who takes part, what befalls them, and when
 * it is over.
 *
 * A group outlives its members if all of them can. Then the run goes on without those who are gone, and
 * whoever is started again in their place is let in. Otherwise nobody can finish without them, and the
 * run is cut short.
 *
 * @module
 */

import type { TracedFault } from "../../core/history/network_trace.ts";
import { pause } from "../../core/host/pause.ts";
import { WallClock } from "../../core/host/wall_clock.ts";
import { slowestOf } from "../../core/protocol/path_state.ts";
import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import type { ViewRecord } from "../../core/protocol/view_record.ts";
import { crashedIn, linksBetween } from "../history/fault_trace.ts";
import { MAX_GROUP_SIZE } from "../protocol/frame.ts";
import { MAX_LIVE_EVENTS, MAX_SILENCE_MS, type Start } from "../wire/control_messages.ts";
import { isQuorum } from "../protocol/views/view.ts";
import type { Member } from "../wire/manager_messages.ts";
import { type Contact, contact } from "./contact.ts";
import { FaultPlayer, isPlanned, plannedMs } from "./fault_player.ts";
import { PeerLink } from "./peer_link.ts";
import { type RunNews, ViewNews } from "./run_news.ts";
import type { RunFollower, RunProgress, RunSpec } from "./run_spec.ts";

/** When those who are left have finished, or can't, the others get this much time. */
const GRACE_MS: Millis = 2000;

/** The same if too few hear each other to go on: the others may be back soon. */
const STANDSTILL_MS: Millis = 10_000;

/** How often the processes are told that this comparison server is still there. */
const ALIVE_MS: Millis = MAX_SILENCE_MS / 5;

/** How often to ask who has been started again. */
const POLL_MS: Millis = 150;

/** A planned restart that nobody has seen to is told after this time: a machine may be slow. */
const AWAITED_MS: Millis = 3000;

/** Several processes that stand still are told together, if no more than this lies between them. */
const GATHER_MS: Millis = 400;

/** Whether a group of these can outlive its members. Where nothing is ordered, there is nothing to
 * agree on; and a digest can't be handed to somebody who joins. */
export function isLasting(
  members: readonly Member[],
  { order, log }: Pick<RunSpec, "order" | "log">,
): boolean {
  return order !== "none" && log && members.every(({ lasting }) => lasting === true);
}

/** Whose older version keeps a group from outliving its members; null if nobody's. */
export function outdatedOf(members: readonly Member[]): string | null {
  const old = members.find(({ lasting }) => lasting !== true);
  if (old === undefined) return null;
  return old.lasting === false ? old.name : "the manager";
}

/** Who is the slowest is found out this often. */
const SLOWEST_MS: Millis = 1000;

/** The place of a process in the group, which another one takes if it is gone. */
interface Place {
  /** Who has it now. */
  link: PeerLink;
  /** How many messages that one multicasts. */
  messages: number;
  /** Whether somebody may take it, and whether that is planned. */
  open: "planned" | "unplanned" | null;
  /** When to tell that nobody takes it, though that is planned. */
  awaitedAt: Millis;
}

/** A run from its start to its end. */
export class GroupRun {
  readonly #spec: RunSpec;
  readonly #follow: RunFollower;
  readonly #isLasting: boolean;
  readonly #start: Omit<Start, "process" | "members" | "messages">;
  readonly #shownEvents: number;
  readonly #limits: { processes: number; maxEvents: number };
  readonly #player: FaultPlayer;
  readonly #views: ViewNews;
  readonly #cut = new AbortController();
  readonly #over = Promise.withResolvers<void>();
  readonly #places: readonly Place[];
  /** Whether the processes wait for `stop`. */
  #stays: boolean;
  #end: { readonly afterMs: Millis; readonly timer: ReturnType<typeof setTimeout> } | null = null;
  #halted = "";
  /** Whether it has been said that the run ends early. */
  #isTold = false;
  #haltedTimer: ReturnType<typeof setTimeout> | undefined;
  #slowest: ProcessId | null = null;
  /** When to find that out again. */
  #lookAt: Millis = 0;

  /** Those in whose place older versions were started. */
  readonly #outdated = new Set<ProcessId>();

  /** The processes, by number. */
  readonly links: PeerLink[];
  /** Those that were started again, by their new numbers: which ones they had been. */
  readonly returns = new Map<ProcessId, ProcessId>();
  /** What befell them. */
  readonly faults = new FaultNotes();

  constructor(contacts: readonly Contact[], spec: RunSpec, follow: RunFollower) {
    const { timeoutMs: _, senders, messages, plan, patienceMs, ...load } = spec;
    const processes = contacts.length;
    this.#spec = spec;
    this.#follow = follow;
    const members = contacts.map(({ member }) => member);
    this.#isLasting = isLasting(members, spec);
    this.#stays = this.#isLasting && isPlanned(plan);
    this.links = contacts.map((each, process) => new PeerLink(process, each));
    this.#places = this.links.map((link, place) => ({
      link,
      messages: place < senders ? messages : 0,
      open: null,
      awaitedAt: Infinity,
    }));
    this.#views = new ViewNews([...this.links.keys()]);
    // Multicast or received once, and delivered once.
    const maxEvents = 2 * Math.min(senders, processes) * messages + 16;
    this.#limits = { processes, maxEvents };
    const { viewer = null } = follow;
    this.#shownEvents = viewer === null ? 0 : Math.max(1, Math.floor(viewer.maxEvents / processes));
    // What a process has reported outlives it. But where the rate is measured, that would lower it.
    const isMeasured = load.intervalMaxMs === 0 && !isPlanned(plan);
    const wanted = this.#isLasting && !isMeasured ? maxEvents : this.#shownEvents;
    this.#start = {
      type: "start",
      ...load,
      ...(wanted === 0 ? {} : { liveEvents: Math.min(wanted, MAX_LIVE_EVENTS) }),
      silenceMs: MAX_SILENCE_MS,
      run: newRun(),
      ...(this.#isLasting
        ? { patienceMs }
        : load.order !== "none" && outdatedOf(members) === null
        ? { probes: true }
        : {}),
    };
    this.#player = new FaultPlayer(plan, {
      crash: (place) => this.#crash(this.#places[place]!.link),
      restart: (place) => {
        this.#places[place]!.open = "planned";
        this.#places[place]!.awaitedAt = performance.now() + AWAITED_MS;
      },
      stop: (place, ms) => this.#stop(this.#places[place]!.link, ms),
      cut: (parts, ms) => {
        const present = this.#cutOff(parts, ms);
        this.faults.cut(present, ms);
        this.#tell({ type: "cut", parts: present, ms });
      },
    });
  }

  /** Who has the places of the group. */
  get contacts(): readonly Contact[] {
    return this.#places.map(({ link }) => link.contact);
  }

  /** Runs until it is over. */
  async run(): Promise<void> {
    const { signal } = this.#follow;
    const cut = () => this.#cut.abort();
    const timer = setTimeout(cut, this.#spec.timeoutMs);
    const alive = setInterval(() => {
      for (const link of this.links) link.sayAlive();
    }, ALIVE_MS);
    signal.addEventListener("abort", cut);
    if (signal.aborted) cut();
    try {
      for (const place of this.#places) this.#begin(place);
      if (this.#isLasting) this.#letInOthers().catch(this.#over.reject);
      await this.#over.promise;
    } finally {
      this.#player.stop();
      this.#endAfter(null);
      clearTimeout(this.#haltedTimer);
      clearTimeout(timer);
      clearInterval(alive);
      signal.removeEventListener("abort", cut);
      cut();
    }
    for (const link of this.links) link.send({ type: "release" });
  }

  #begin({ link, messages }: Place, more: Pick<Start, "joins"> = {}): void {
    const members = this.links.map(({ contact: { member: { name, udp, region } } }) => ({
      name,
      udp,
      region,
    }));
    const stays = this.#stays ? { stays: true } : {};
    const start = { ...this.#start, process: link.process, messages, members, ...stays, ...more };
    link.run(start, {
      cut: this.#cut.signal,
      limits: this.#limits,
      plays: this.#stays,
      onChange: () => this.#look(),
      onView: (view) => this.#takeView(view),
      viewer: this.#follow.viewer ?? null,
      shownEvents: this.#shownEvents,
    }).catch(this.#over.reject);
  }

  /** Looks where the run stands. */
  #look(): void {
    this.#follow.onProgress(this.#progress());
    if (!this.#cut.signal.aborted) { // Then connections are given up.
      for (const { process, hasVanished, hasBegun, lastEventAt } of this.links) {
        if (hasVanished && hasBegun) this.faults.crashed(process, lastEventAt);
      }
    }
    if (this.#isLasting) { for (const place of this.#places) this.#noteDeath(place); }
    if (this.links.every(({ isOn }) => !isOn)) {
      if (this.#isLasting && this.links.every(({ hasVanished }) => hasVanished)) this.#tellLost();
      return this.#over.resolve();
    }
    const present = this.links.filter(({ isGone }) => !isGone);
    if (present.every(({ isReady }) => isReady)) this.#player.begin();
    if (this.#isLasting) {
      this.#noteHalted(present);
      if (this.#stays && this.#isSettled(present)) {
        this.#stays = false;
        for (const link of present) link.send({ type: "stop" });
      }
    }
    this.#endAfter(this.#hopelessAfter());
  }

  #progress(): RunProgress {
    const awaited = new Map<ProcessId, number>();
    let multicast = 0;
    let delivered = 0;
    for (const { progress, isOn } of this.links) {
      multicast += progress?.multicast ?? 0;
      delivered += progress?.delivered ?? 0;
      if (!isOn) continue;
      for (const p of progress?.waitingFor ?? []) awaited.set(p, (awaited.get(p) ?? 0) + 1);
    }
    const processes = this.links.map(({ progress }) => progress ?? { multicast: 0, delivered: 0 });
    return { multicast, delivered, processes, awaited, slowest: this.#findSlowest() };
  }

  /** Who keeps all others from going faster, as far as they have said. */
  #findSlowest(): ProcessId | null {
    const now = performance.now();
    if (now < this.#lookAt) return this.#slowest;
    this.#lookAt = now + SLOWEST_MS;
    return this.#slowest = slowestOf(
      this.links.flatMap(({ process: from, progress }) =>
        (progress?.paths ?? []).map((path) => ({ from, ...path }))
      ),
    );
  }

  #tell(news: RunNews): void {
    this.#follow.onNews?.(news, Math.max(0, this.#player.sinceBeginMs));
  }

  // --- when it is over

  /** Whether the group has got over all that was planned. */
  #isSettled(present: readonly PeerLink[]): boolean {
    return this.#player.sinceBeginMs >= plannedMs(this.#spec.plan, this.#spec.patienceMs) &&
      this.#places.every(({ open }) => open !== "planned") &&
      present.every((link) => link.isReady && !this.isLeftOut(link) && link.haltedBy.length === 0);
  }

  /** After what time a run ends in which nobody can finish any more; null if somebody can. */
  #hopelessAfter(): Millis | null {
    if (!this.#isLasting) return this.links.some(({ isGone }) => isGone) ? GRACE_MS : null;
    if (this.#isLost) return GRACE_MS;
    if (this.#player.isOn || this.#places.some(({ open }) => open === "planned")) return null;
    const inside = this.links.filter((link) => link.isOn && !this.isLeftOut(link));
    // Who has finished lets nobody in.
    if (inside.length === 0 && this.links.some(({ end }) => end?.complete)) return GRACE_MS;
    return inside.every(({ haltedBy }) => haltedBy.length > 0) ? STANDSTILL_MS : null;
  }

  /** Whether the group can never go on. Whoever is started again doesn't help: only a group that goes
   * on lets others in. */
  get #isLost(): boolean {
    const { members } = this.#views;
    const ended = members.filter((process) => this.links[process]!.hasVanished).length;
    return !isQuorum(members.length, members.length - ended, ended);
  }

  /** Whether the group has gone on without it, or hasn't let it in yet. */
  isLeftOut({ process }: PeerLink): boolean {
    return !this.#views.members.includes(process);
  }

  /** Cuts the run short after this time, unless something else is said before. */
  #endAfter(afterMs: Millis | null): void {
    if (afterMs === (this.#end?.afterMs ?? null)) return;
    clearTimeout(this.#end?.timer);
    this.#end = afterMs === null
      ? null
      : { afterMs, timer: setTimeout(() => this.#giveUp(), afterMs) };
  }

  #giveUp(): void {
    if (this.#isLasting && this.links.every(({ end }) => end === null)) this.#tellLost();
    this.#cut.abort();
  }

  /** Says that the run ends early, and who is left. */
  #tellLost(): void {
    if (this.#isTold) return;
    this.#isTold = true;
    const left = this.#views.members.filter((process) => this.links[process]!.isOn);
    this.#tell({ type: "lost", processes: left });
  }

  // --- what befalls the group

  #crash(link: PeerLink): void {
    if (!link.isOn) return;
    link.hasToCrash = true;
    link.send({ type: "crash" });
    this.faults.killed(link.process);
    this.#tell({ type: "crash", process: link.process });
  }

  #stop(link: PeerLink, ms: Millis): void {
    link.send({ type: "pause", ms });
    this.faults.stopped(link.process, ms);
    this.#tell({ type: "stop", process: link.process, ms });
  }

  /** Cuts the parts off from each other; returns the present numbers of those in them. */
  #cutOff(
    places: readonly (readonly ProcessId[])[],
    ms: Millis,
  ): readonly (readonly ProcessId[])[] {
    const parts = places.map((part) => part.map((place) => this.#places[place]!.link.process));
    for (const part of parts) {
      const from = parts.filter((other) => other !== part).flat();
      for (const process of part) this.links[process]!.send({ type: "cut", from, ms });
    }
    return parts;
  }

  #takeView(view: ViewRecord): void {
    const news = this.#views.take(view);
    if (news === null) return;
    // The members may only have missed somebody whose process has ended.
    const left = news.left.map(({ process, why }) => {
      const { hasVanished, hasToCrash } = this.links[process]!;
      const hasEnded = why === "silent" && (hasVanished || hasToCrash);
      return { process, why: hasEnded ? "ended" as const : why };
    });
    this.#tell({ ...news, left });
  }

  /** Tells of those that too few can hear. */
  #noteHalted(present: readonly PeerLink[]): void {
    const halted = present.filter(({ isOn, haltedBy }) => isOn && haltedBy.length > 0);
    const text = halted.map(({ process }) => process).join();
    if (text === this.#halted) return;
    this.#halted = text;
    clearTimeout(this.#haltedTimer);
    this.#haltedTimer = setTimeout(() => {
      const without = new Set(halted.flatMap(({ haltedBy }) => haltedBy));
      const processes = halted.map(({ process }) => process);
      this.#tell({ type: "halted", processes, without: [...without].sort((a, b) => a - b) });
    }, GATHER_MS);
  }

  // --- who comes back

  #noteDeath(place: Place): void {
    const { link, open } = place;
    if (!link.hasVanished || link.hasToCrash || open !== null) return;
    place.open = "unplanned";
    this.#tell({ type: "gone", process: link.process, reason: link.trouble! });
  }

  /** Lets in whoever is started again, until the run is over. */
  async #letInOthers(): Promise<void> {
    const { signal } = this.#cut;
    for (; !signal.aborted; await pause(POLL_MS, signal)) {
      const free = this.#places.filter(({ link, open }) => open !== null && link.hasVanished);
      if (free.length === 0) continue;
      const members = await this.#follow.registered?.().catch(() => []) ?? [];
      for (const place of free) {
        this.#tellAwaited(place);
        const { name } = place.link.contact.member;
        const member = members.find((each) => each.name === name);
        if (member === undefined) continue;
        if (!member.lasting) {
          this.#tellOutdated(place.link.process);
          continue;
        }
        const found = await contact(member, signal, this.#follow.door);
        if (found.connection === null) continue; // It is still the one that is gone.
        if (this.#mayJoin) this.#letIn(place, found);
        else found.connection.close();
      }
    }
  }

  #tellAwaited(place: Place): void {
    if (performance.now() < place.awaitedAt) return;
    place.awaitedAt = Infinity;
    this.#tell({ type: "awaited", process: place.link.process });
  }

  #tellOutdated(process: ProcessId): void {
    if (this.#outdated.has(process)) return;
    this.#outdated.add(process);
    this.#tell({ type: "outdated", process });
  }

  /** Whether the group lets others in. Once somebody has finished, it doesn't. */
  get #mayJoin(): boolean {
    return !this.#cut.signal.aborted && this.links.length < MAX_GROUP_SIZE &&
      this.links.every(({ end }) => end === null);
  }

  #letIn(place: Place, found: Contact): void {
    const before = place.link;
    const link = new PeerLink(this.links.length, found);
    this.links.push(link);
    this.returns.set(link.process, before.process);
    place.link = link;
    place.open = null;
    place.awaitedAt = Infinity;
    // It multicasts what the other one didn't.
    place.messages = Math.max(0, place.messages - before.multicastCount);
    this.#limits.processes++;
    this.#limits.maxEvents += 2 * place.messages;
    this.#follow.viewer?.onReturned(link.process, before.process, found.member);
    this.#tell({ type: "restart", process: link.process, formerly: before.process });
    this.#begin(place, { joins: true });
    for (const { parts, ms } of this.#player.cuts) this.#cutOff(parts, ms);
  }
}

/** A number no other run is likely to have, 1 to 2^48 - 1. */
function newRun(): number {
  const [high, low] = crypto.getRandomValues(new Uint32Array(2));
  return (high! & 0xffff) * 2 ** 32 + low! || 1;
}

/** The notes on one run. */
class FaultNotes {
  readonly #clock = new WallClock();
  readonly #all: TracedFault[] = [];
  readonly #killedAt = new Map<ProcessId, Millis>();

  /** All so far. */
  get all(): readonly TracedFault[] {
    return this.#all;
  }

  /** A process is told to crash, which takes a moment. */
  killed(process: ProcessId): void {
    this.#killedAt.set(process, this.#clock.now());
  }

  /** A process has ended, some time after its last event. Further calls change nothing. */
  crashed(process: ProcessId, lastEventAt: Millis): void {
    if (crashedIn(this.#all).has(process)) return;
    const at = Math.max(lastEventAt, this.#killedAt.get(process) ?? this.#clock.now());
    this.#all.push({ kind: "crash", process, links: [], at, end: null });
  }

  /** A process stands still for this long. */
  stopped(process: ProcessId, ms: Millis): void {
    this.#note({ kind: "pause", process }, ms);
  }

  /** These parts are cut off from each other for this long. */
  cut(parts: readonly (readonly ProcessId[])[], ms: Millis): void {
    this.#note({ kind: "partition", links: linksBetween(parts) }, ms);
  }

  #note(fault: Pick<TracedFault, "kind"> & Partial<TracedFault>, ms: Millis): void {
    const at = this.#clock.now();
    this.#all.push({ process: null, links: [], ...fault, at, end: at + ms });
  }
}
