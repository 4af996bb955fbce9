/**
 * Simulates one process of `mpcomm member --data`: the real endpoint and protocol, with a simulated
 * disk and program.
 */

import type { Address } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import { decodeValue, encodeValue } from "../../../codec/msgpack.ts";
import type { Source } from "../../../multicast/endpoint/group_endpoint.ts";
import { hashNames } from "../../../multicast/protocol/discovery/list_hash.ts";
import type {
  Contact,
  NamedGroupEvent,
} from "../../../multicast/protocol/discovery/named_group_events.ts";
import type { Member } from "../../../multicast/protocol/views/view.ts";
import { TCP_RETRANSMIT_MS } from "../../../multicast/simulator/simulated_connection.ts";
import { DurableEndpoint } from "../../endpoint/durable_endpoint.ts";
import type { ExitKind, MessageNumber } from "../../history/member_history.ts";
import { claimStore } from "../../protocol/durable/disaster_recovery.ts";
import type { DurableGroup, DurableOutbox } from "../../protocol/durable/durable_group.ts";
import { viewAt } from "../../protocol/durable/durable_log.ts";
import { readContent } from "../../protocol/durable/log_entry.ts";
import {
  type DurableMessage,
  type FetchReply,
  type FetchRequest,
  isPathProbe,
  type PaxosMessage,
} from "../../protocol/durable/messages.ts";
import { KEEPS_ITS_DATA } from "../../protocol/durable/rollback.ts";
import {
  type DurableView,
  learnersOf,
  type Roster,
  votersOf,
} from "../../protocol/durable/roster.ts";
import { type MemberState, StorageError } from "../../protocol/durable/store.ts";
import type { TurnHost } from "../../protocol/durable/turn.ts";
import { decodeFetchReply, decodeFetchRequest } from "../../wire/durable_messages.ts";
import type { Datagram, Machine, Socket } from "../machine_network.ts";
import { toProcessNumber } from "../member_world.ts";
import { SETTINGS_HASH, SimulatedEndpointHost } from "../simulated_endpoint_host.ts";
import type { Moment } from "./durable_options.ts";
import type { DurableWorld } from "./durable_world.ts";
import type { MessageType } from "./message_scheduler.ts";
import { decodeMessage } from "./program_state.ts";
import { type SimulatedDisk, SimulatedStore } from "./simulated_disk.ts";
import { type ProgramHost, SimulatedDurableProgram } from "./simulated_durable_program.ts";

/** A black hole stalls a request or reply above this size. */
const TUNNEL_MTU_BYTES = 1400;

/** More turns than this without a wait indicate an endless loop. */
const MAX_IMMEDIATE_TURNS = 1000;

/** Simulated messages are tiny, so each entry of a reply stands for a packet of this size. */
const PACKET_BYTES = 1400;

/** Unwinds the stack of a process that has been stopped in the middle of a turn. */
const HALTED = new Error("The process has stopped");

type Action = (group: DurableGroup) => void;

/** The TCP connection that a process keeps for its fetches; see `FetchClient`. */
interface FetchConnection {
  readonly providerId: number;
  /** Whether a firewall silently drops its packets. */
  isForgotten: boolean;
  /** How much of the awaited reply has arrived; null if none is awaited. */
  receivedPackets: number | null;
}

/** The parameters with which a process is started. */
export interface DurableLaunch {
  /** The name and the address that the process advertises. */
  readonly contact: Contact;
  readonly machine: Machine;
  readonly disk: SimulatedDisk;
  /** The members file. */
  readonly contacts: readonly Contact[];
  /** All processes so far, indexed by number. The new process adds itself. */
  readonly processes: DurableProcess[];
  /** Returns the IP address from which a machine's datagrams arrive. */
  sourceHostOf(machine: Machine): string;
  /** May stop any process, including this one. */
  onMoment(moment: Moment, process: DurableProcess): void;
  /** Called when a process has synced a view. Returns whether it is the first to do so. */
  onViewStored(groupId: string, view: DurableView): boolean;
  /** Called when the program has been told of the stored view. */
  onView(state: MemberState): void;
  /** `isDiskUnusable`: whether the error tells the operator to start with an empty directory. */
  onExit(isDiskUnusable: boolean): void;
}

export class DurableProcess extends SimulatedEndpointHost<DurableGroup> implements ProgramHost {
  readonly #world: DurableWorld;
  readonly #launch: DurableLaunch;
  /** The members of each view in which the process has multicast, or been a learner. */
  readonly #views: (readonly Member[])[] = [];
  #group: DurableGroup | null = null;
  #inbox: Action[] = [];
  /** Whether the process is in a turn or in a sync. */
  #isBusy = false;
  /** The rest of the turn that is blocked in a sync. */
  #turn: Generator<void, void> | null = null;
  /** Whether the time of the next sync has already passed. */
  #hasWaitedForSync = false;
  /** The virtual time at which a slow disk finishes the syncs in the middle of this turn. */
  #blockedUntil: Millis = 0;
  #failure: { readonly reason: string; readonly isPermanent: boolean } | null = null;
  /** The type of what the endpoint is sending. */
  #sentType: MessageType = "frame";
  #acknowledgedView = -1;
  #lastVote = "";
  #syncedTruncationCount = 0;
  /** That of the latest fetch. */
  #connection: FetchConnection | null = null;

  protected readonly endpoint: DurableEndpoint;
  readonly store: SimulatedStore;
  readonly program: SimulatedDurableProgram;
  /** The number of the last view that the program has been told of. */
  reportedView: number | null = null;
  /** The processes that it hears, as of its latest heartbeat. */
  heardIds: readonly number[] = [];
  /** The indices of the snapshots that have been the member's latest during this process. */
  readonly snapshotIndices: number[] = [];

  constructor(world: DurableWorld, launch: DurableLaunch) {
    super(world, launch, launch.processes);
    const { contact, disk } = launch;
    this.#world = world;
    this.#launch = launch;
    this.endpoint = new DurableEndpoint(launch.contacts, this.#turnHost, this.createNetwork());
    this.endpoint.tap = {
      onSend: (message: DurableMessage, to, address) =>
        message.type !== "heartbeat" || this.sampleForEncoding(message, to, address),
      onReceive: (message: DurableMessage) => world.recorder.recordReceived(this.number, message),
    };
    this.store = new SimulatedStore(disk, {
      onSyncStart: () => this.#startSync(),
      onSynced: (previous, state) => this.#observeSync(previous, state),
      onSnapshotStep: () => this.reach("snapshot"),
    }, () => this.now);
    this.program = new SimulatedDurableProgram(world, this);
    const listed = launch.contacts.map(({ name }) => name);
    world.record({ event: "started", process: this.number, name: contact.name, listed });
    world.recorder.recordStart({ process: this.number, name: this.name, id: this.id }, disk);
    if (this.store.isCopy !== disk.cached.isCopy) {
      const verdict = this.store.isCopy
        ? "its own directory for a copy"
        : "a copy for the original";
      this.reportDefect(`took ${verdict}`);
    }
    world.time.after(0, () => this.#runTurn());
  }

  /** The members file as of the start. */
  get contacts(): readonly Contact[] {
    return this.#launch.contacts;
  }

  get disk(): SimulatedDisk {
    return this.#launch.disk;
  }

  /** The protocol instance, for reading only; null until the first turn. */
  get group(): Readonly<DurableGroup> | null {
    return this.#group;
  }

  /** Runs an action in the process's next turn, unless the process has exited. */
  act(action: Action): void {
    if (!this.isRunning) return;
    this.#inbox.push(action);
    this.#runTurn();
  }

  /** Calls `act` after a delay. */
  after(delayMs: Millis, action: Action): void {
    this.#world.time.after(delayMs, () => this.act(action));
  }

  /** Lets a fault that is aimed at this moment strike. Doesn't return if it stops this process. */
  reach(moment: Moment): void {
    this.#launch.onMoment(moment, this);
    if (!this.isRunning) throw HALTED;
  }

  /** Asks the process to leave, as SIGTERM does. */
  leave(): void {
    if (this.isLeaving) return;
    this.isLeaving = true;
    this.#world.record({ event: "leaving", process: this.number });
    this.act((group) => {
      this.program.pipe.readiness.leave();
      group.leave();
      this.pollLeave(group);
    });
  }

  /** Makes the program send a message in the next turn. */
  sendWhenReady(onSent: (message: MessageNumber) => void): void {
    this.program.send(onSent);
  }

  /** @param isSilent Whether its connections stay open, because the whole machine is down. */
  kill(isSilent: boolean): void {
    if (!this.isRunning) return;
    if (this.#world.diskRandom.chance(0.5)) this.store.writeToCache();
    this.#exit("crashed", null, isSilent);
  }

  /** Closes the liveness connection to a process, if both are in this one's view. */
  loseConnectionTo({ id, machine }: DurableProcess): void {
    const member = this.#group?.view?.members.find((each) => each.id === id);
    if (member === undefined || !this.isRunning) return;
    this.#world.counts.suspicions++;
    const roundTripMs = this.#world.network.roundTripBetween(this.machine, machine);
    this.after(1.5 * roundTripMs, (group) => group.suspect(member, this.now));
  }

  /** Makes a firewall drop the packets of the open connection for fetches. A new one works. */
  forgetConnection(): void {
    if (this.#connection === null) return;
    this.#connection.isForgotten = true;
    this.#world.note("has a TCP connection that a firewall has forgotten", this.number);
  }

  /** Handles an event that the protocol reports to the program. */
  handleEvent(event: NamedGroupEvent): void {
    const world = this.#world;
    if (this.#group !== null) this.program.pipe.handleEvent(event, this.#group);
    switch (event.type) {
      case "view":
        this.reportedView = event.number;
        this.disk.isRestored = false;
        world.record({ event: "view", process: this.number, number: event.number });
        return this.#launch.onView(this.store.state!);
      case "failed":
        this.#failure = { reason: event.reason, isPermanent: event.isPermanent === true };
        return this.#recordRefusedCut(event.reason);
      default:
        return this.noteEvent(event);
    }
  }

  /**
   * Returns the members of the latest view whose disks haven't synced this entry. Returns none if an
   * earlier view of this process has, since a replay may go on through a view change.
   */
  listUnsynced(index: number, message: MessageNumber): string[] {
    const lacksEntry = ({ id }: Member) => {
      const { state, firstIndex, entries } = this.#findProcess(id)!.disk.synced;
      if (index <= (state?.snapshot?.index ?? 0)) return false;
      const entry = entries.get(index - firstIndex);
      return entry === undefined || decodeMessage(readContent(entry)) !== message;
    };
    if (this.#views.findLast((members) => !members.some(lacksEntry)) !== undefined) return [];
    return this.#views.at(-1)?.filter(lacksEntry).map(({ name }) => name) ?? [this.name];
  }

  // --- Turns

  readonly #turnHost: TurnHost = {
    now: () => this.now,
    flush: () => {}, // A simulated socket sends at once.
    serveProgram: () => this.program.pipe.endTurn(this.#group!, this.now),
    receiveReplies: () => this.#readInbox(this.#group!),
  };

  protected override onTimer(): void {
    this.#runTurn();
  }

  protected get queuedCount(): number {
    return this.#inbox.length;
  }

  protected handleInput(action: Action): void {
    this.act(action);
  }

  /** The input has waited in the inbox, as it does during a sync. */
  protected override onResume(): void {
    super.onResume();
    this.#runTurn();
  }

  #runTurn(): void {
    if (!this.isRunning || this.#isBusy || this.isPaused) return;
    this.#isBusy = true;
    try {
      this.#work(this.#group ??= this.endpoint.group = this.#makeGroup());
    } catch (error) {
      if (error instanceof StorageError) this.#stopAfter(error);
      else if (error !== HALTED) this.reportDefect(`threw ${error}`);
    }
  }

  #work(group: DurableGroup): void {
    for (let turns = 0; turns < MAX_IMMEDIATE_TURNS; turns++) {
      if (this.#turn === null) this.#readInbox(group);
      this.#turn ??= this.endpoint.beginTurn();
      while (!this.#turn.next().done) if (this.store.hasUnsyncedChanges) return this.#blockInSync();
      this.#turn = null;
      if (this.#blockedMs > 0) return this.#continueAfter(this.#blockedMs);
      if (group.hasLeft) return this.#exitAfterLeaving(group);
      this.#turnHost.serveProgram();
      const deadline = Math.min(group.deadline, this.program.pipe.deadline);
      if (deadline <= this.now || this.#inbox.length > 0) continue;
      this.#isBusy = false;
      return this.wakeBy(deadline);
    }
    throw new Error("its deadline never advances past the current time");
  }

  /** Returns whether there was any input. */
  #readInbox(group: DurableGroup): boolean {
    const inbox = this.#inbox;
    this.#inbox = [];
    for (const action of inbox) if (!group.hasLeft) action(group);
    return inbox.length > 0;
  }

  /** The protocol's `commit` is called when the sync ends, so a crash before then finds it undone. */
  #blockInSync(): void {
    const world = this.#world;
    this.reach("write");
    const syncMs = world.drawDuration(world.options.faults.syncMaxMs) + this.disk.extraSyncMs;
    this.#hasWaitedForSync = true;
    this.#continueAfter(this.#blockedMs + syncMs);
  }

  /**
   * Virtual time can't pass during a sync that the protocol makes in the middle of a turn, as for a
   * vote. So a slow disk delays what the process sends after it, and the next turn.
   */
  #startSync(): void {
    if (!this.#hasWaitedForSync) {
      this.#blockedUntil = this.#world.time.nowMs + this.#blockedMs + this.disk.extraSyncMs;
    }
    this.#hasWaitedForSync = false;
    this.reach("sync");
  }

  get #blockedMs(): Millis {
    return Math.max(0, Math.round(this.#blockedUntil - this.#world.time.nowMs));
  }

  #continueAfter(delayMs: Millis): void {
    this.#world.time.after(delayMs, () => {
      this.#isBusy = false;
      this.#runTurn();
    });
  }

  #makeGroup(): DurableGroup {
    const world = this.#world;
    const { failureTimeoutMs, logBytes, fetchBytes } = world.options;
    const { contact, contacts } = this.#launch;
    const { channels, fragmentBytes } = this.endpoint;
    const outbox: DurableOutbox = {
      open: (channelId, members, self) => {
        this.#views.push(members);
        return channels.open(channelId, members, self);
      },
      close: channels.close,
      send: (to, message) => this.#send(to, message),
      fetch: (to, requestId, request) => this.#fetch(to, requestId, request),
      fetchedBytes: () => PACKET_BYTES * (this.#connection?.receivedPackets ?? 0),
    };
    const options = {
      self: { ...contact, id: this.id },
      store: this.store,
      directory: `data/${contact.name}`,
      contacts,
      settingsHash: SETTINGS_HASH,
      listHash: hashNames(contacts.map(({ name }) => name)),
      failureTimeoutMs,
      fragmentBytes,
      pathHints: this.pathHints,
      randomId: () => world.drawId(),
      logBytes,
      fetchBytes,
    };
    const refusal = claimStore(this.store, contact.name, contacts, options.randomId);
    if (refusal !== null) throw new Error(`its directory ${refusal}`);
    const group = world.parts.makeGroup(options, this.program, outbox, this.now);
    this.id = group.self.id;
    return group;
  }

  #observeSync(previous: MemberState | null, state: MemberState): void {
    const { view, groupId, vote, snapshot } = state;
    const snapshotIndex = snapshot?.index ?? 0;
    if (this.snapshotIndices.at(-1) !== snapshotIndex) this.snapshotIndices.push(snapshotIndex);
    if (view === null) return this.reach("bootstrap");
    const isNewView = view.number !== previous?.view?.number || groupId !== previous.groupId;
    if (isNewView) this.#recordView(groupId!, view);
    if (view.number === 0) this.reach("bootstrap");
    if (isNewView && learnersOf(view).some(({ id }) => id === this.id)) this.reach("learner");
    if (state.isUnconfirmedCopy) this.reach("copy");
    const isAheadOfView = viewAt(state.viewStarts, this.store.lastIndex) > view.number;
    const isTruncated = this.store.truncationCount > this.#syncedTruncationCount;
    this.#syncedTruncationCount = this.store.truncationCount;
    if (isAheadOfView || isTruncated) this.reach("truncation");
    const oldRoster = isNewView ? previous?.view?.roster : vote.accepted?.successor.roster;
    if (oldRoster !== undefined && !areRostersEqual(oldRoster, view.roster)) this.reach("roster");
  }

  #recordView(group: string, view: DurableView): void {
    if (learnersOf(view).some(({ id }) => id === this.id)) this.#views.push(view.members);
    this.#world.record({
      event: "view-stored",
      process: this.number,
      group,
      number: view.number,
      members: view.members.map(toProcessNumber),
      learners: learnersOf(view).map(toProcessNumber),
      voters: votersOf(view.roster).map(({ name }) => name),
      baseIndex: view.baseIndex,
    });
    if (this.#launch.onViewStored(group, view)) this.reach("decision");
  }

  // --- Exits

  #stopAfter({ kind, message: reason, isPermanent }: StorageError): void {
    if (kind === "damaged") {
      const { hasRotted } = this.disk;
      this.#world.counts.damageFound++;
      this.#world.record({ event: "damage-found", process: this.number, reason, hasRotted });
    }
    this.#failure = { reason, isPermanent };
    this.#exit("failed", reason);
  }

  #recordRefusedCut(reason: string): void {
    if (!reason.startsWith(KEEPS_ITS_DATA)) return;
    this.#world.record({ event: "cut-refused", process: this.number });
  }

  #exitAfterLeaving({ leaveFailure }: DurableGroup): void {
    const failure = this.#failure?.reason ?? this.program.pipe.failure;
    if (failure !== null) return this.#exit("failed", failure);
    this.program.recordStop();
    this.#exit(leaveFailure === null ? "left" : "leave-failed", leaveFailure);
  }

  #exit(how: ExitKind, reason: string | null, isSilent = false): void {
    const world = this.#world;
    this.terminate(how, reason);
    for (const other of isSilent ? [] : this.#launch.processes) {
      if (world.network.canConnect(this.machine, other.machine)) other.loseConnectionTo(this);
    }
    this.#launch.onExit(this.#failure?.isPermanent ?? false);
  }

  // --- Network

  #send(to: Member, message: DurableMessage): void {
    this.#world.recorder.recordSent(this.number, message);
    if (message.type === "heartbeat") this.heardIds = message.status.hears;
    this.#sentType = message.type === "paxos" ? message.body.type : message.type;
    this.endpoint.sendMessage(to, message);
    this.#sentType = "frame";
    if (message.type === "paxos") this.#recordVote(message);
    if (message.type === "stored" && message.view !== this.#acknowledgedView) {
      this.#acknowledgedView = message.view;
      this.reach("view");
    }
  }

  #recordVote({ view, body, isUnconfirmedCopy }: PaxosMessage): void {
    if (body.type === "decided" || body.type === "outbid") return;
    const { type, ballot } = body;
    const summary = `${type} ${view} ${ballot}`;
    if (summary !== this.#lastVote) {
      this.#lastVote = summary;
      this.#world.record({ event: "voted", process: this.number, type, view, ballot });
    }
    this.reach(type === "propose" ? "proposal" : "vote");
    if (isUnconfirmedCopy) this.reach("copy");
  }

  protected sourceOf({ machine, port }: Socket): Source {
    return { hostname: this.#launch.sourceHostOf(machine), port };
  }

  protected transmit(datagram: Datagram, to: Member, { host, port }: Address): void {
    const { network, scheduler, time, recorder } = this.#world;
    const type = this.#sentType;
    if (type === "frame") recorder.recordFrame(this.number, this.disk);
    const send = () =>
      scheduler.sendDatagram(
        { from: this.name, to: to.name, type },
        () => network.transmit(this.socket, network.lookUp(host)!, port, datagram),
      );
    if (this.#blockedMs === 0) return send();
    time.after(this.#blockedMs, () => {
      if (this.isRunning) send();
    });
  }

  /** Simulates a request over TCP. It fails if the provider exits, is elsewhere, or is cut off. */
  #fetch(to: Member, requestId: number, request: FetchRequest): void {
    const world = this.#world;
    const { network, scheduler, counts } = world;
    const provider = this.#findProcess(to.id)!;
    const isElsewhere = network.lookUp(this.endpoint.addressOf(to).host) !== provider.machine;
    const encodedRequest = encodeValue(request).slice();
    const roundTripMs = () => network.roundTripBetween(this.machine, provider.machine);
    const kept = isPathProbe(request) ? null : this.#connection;
    const connection = kept?.providerId === to.id && kept.receivedPackets === null
      ? kept
      : { providerId: to.id, isForgotten: false, receivedPackets: null };
    if (!isPathProbe(request)) this.#connection = connection;
    connection.receivedPackets = 0;
    const transfer = (packetCount: number, onPacket: () => void, onEnd: () => void) => {
      if (connection.isForgotten) return;
      for (; packetCount > 0 && !network.drawLoss(this.machine, provider.machine); packetCount--) {
        onPacket();
      }
      if (packetCount === 0) onEnd();
      else world.time.after(TCP_RETRANSMIT_MS, () => transfer(packetCount, onPacket, onEnd));
    };
    const isBroken = () =>
      isElsewhere || !provider.isRunning || !network.canConnect(this.machine, provider.machine) ||
      world.drawFault(world.options.faults.fetchFailureRate / 2);
    const isDropped = ({ length }: Uint8Array, from: DurableProcess, to: DurableProcess) =>
      length > TUNNEL_MTU_BYTES && network.dropsLargePackets(from.machine, to.machine);
    const fail = () => {
      counts.failedFetches++;
      this.after(
        roundTripMs(),
        (group) => group.receiveFetchReply(requestId, null, this.now),
      );
    };
    const respond = (reply: FetchReply) => {
      world.recorder.recordServed(provider.number, reply);
      if (isBroken()) return fail();
      const encodedReply = encodeValue(reply).slice();
      if (isDropped(encodedReply, provider, this)) return;
      const holdMs = scheduler.drawHoldTime({ from: to.name, to: this.name, type: "fetch-reply" });
      const packetCount = 1 + (reply.type === "log" ? reply.entries.length : 0);
      const deliver = (own: DurableGroup) => {
        connection.receivedPackets = null;
        own.receiveFetchReply(requestId, decodeFetchReply(decodeValue(encodedReply)), this.now);
        if (isPathProbe(request)) return;
        this.reach("catch-up");
        if (own.isLearner) this.reach("learner");
      };
      world.time.after(
        holdMs + roundTripMs() / 2,
        () => transfer(packetCount, () => connection.receivedPackets!++, () => this.act(deliver)),
      );
    };
    const serve = (group: DurableGroup) =>
      group.serve(decodeFetchRequest(decodeValue(encodedRequest)), respond, provider.now);
    counts.fetches++;
    if (isDropped(encodedRequest, this, provider)) return;
    const holdMs = scheduler.drawHoldTime({ from: this.name, to: to.name, type: "fetch" });
    world.time.after(
      this.#blockedMs + holdMs + roundTripMs() / 2,
      () => transfer(1, () => {}, () => isBroken() ? fail() : provider.act(serve)),
    );
  }

  #findProcess(id: number): DurableProcess | undefined {
    return this.#launch.processes.findLast((process) => process.id === id);
  }
}

function areRostersEqual(a: Roster, b: Roster): boolean {
  return a.length === b.length && a.every(({ diskId }, i) => diskId === b[i]!.diskId);
}
