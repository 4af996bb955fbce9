/**
 * Machines in virtual time, whose nodes can restart with another list or without their state file.
 *
 * A machine's address is a letter. The list "abc" has three machines that are named after their
 * addresses, and "a@x" is the name `a` at the address `x`. Each node's user requests the lock in a
 * loop. Every grant is checked for mutual exclusion and a growing fencing number, across all lists.
 */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import type { RingMessage } from "../../../src/token_ring/protocol/messages.ts";
import type { TokenRingOutbox } from "../../../src/token_ring/protocol/outbox.ts";
import { TokenRing } from "../../../src/token_ring/protocol/token_ring.ts";
import { SimulatedStateFolder } from "../../../src/token_ring/simulator/simulated_state_folder.ts";
import { RingDatagramCodec } from "../../../src/token_ring/wire/ring_datagrams.ts";
import { VirtualProcess, VirtualWorld } from "../../base/virtual_world.ts";

export const LEASE_MS = 1000;

/** Long enough for a quarantine, a start and an election. */
const SETTLE_MS = 6 * LEASE_MS;

const HOP_MS = 1;

interface BootOptions {
  readonly startQuorum?: "majority";
  /** The names that the operator declares dead. */
  readonly dead?: string;
  /** The chosen successor of each machine. */
  readonly next?: Readonly<Record<string, string>>;
  readonly leaseMs?: number;
  /** Whether the operator types `start`; true by default. */
  readonly starts?: boolean;
  /** Whether the user requests the lock; true by default. */
  readonly locks?: boolean;
}

/** Returns a list's `NAME HOST:PORT` lines. */
export function linesOf(list: string): string[] {
  return list.match(/\w(@\w)?/g)!.map((entry) => `${entry[0]} ${entry.at(-1)}:1`);
}

const addressOf = (line: string) => line[2]!;
const ignore = () => {};

export class Machines extends VirtualWorld {
  readonly #nodes = new Map();
  readonly #folders = new Map<string, SimulatedStateFolder>();
  #incarnation = 0;
  #use = { machine: "", until: -Infinity };
  readonly grants: { at: number; machine: string; list: string; fence: number }[] = [];
  /** Decides which datagrams arrive. */
  isDelivered = (_from: string, _to: string, _message: RingMessage) => true;
  /** How long a user keeps the lock. */
  holdMs = 200;
  /** The time of day at which the world began. */
  originUnixMs = 1_800_000_000_000;

  /** Returns machines whose ring has granted the lock. */
  static running(list: string, options: BootOptions = {}): Machines {
    const machines = new Machines();
    machines.boot(linesOf(list).map(addressOf).join(""), list, options);
    machines.run(2 * LEASE_MS);
    assert.notDeepEqual(machines.grants, []);
    return machines;
  }

  // --- actions

  /** Starts a node with this list on each machine, after killing the one that runs there. */
  boot(machines: string, list: string, options: BootOptions = {}): void {
    this.kill(machines);
    for (const machine of machines) this.#boot(machine, list, options);
  }

  kill(machines: string): void {
    for (const machine of machines) {
      this.#nodes.get(machine)?.process.end();
      this.#nodes.delete(machine);
    }
  }

  /** Kills the nodes, and deletes their state files. */
  erase(machines: string): void {
    this.kill(machines);
    for (const machine of machines) this.#folders.delete(machine);
  }

  /** Kills both nodes, and gives the first machine's state files to the second. */
  moveDisk(from: string, to: string): void {
    this.kill(from + to);
    this.#folders.set(to, this.#folders.get(from)!);
    this.#folders.delete(from);
  }

  /** Drops all datagrams between these machines and the others. */
  isolate(machines: string): void {
    this.isDelivered = (from, to) => machines.includes(from) === machines.includes(to);
  }

  heal(): void {
    this.isDelivered = () => true;
  }

  /** Passes an input to a machine's node. */
  do(machine: string, input: (ring: TokenRing, now: number) => void): void {
    this.#nodes.get(machine).process.do(input);
  }

  // --- observations

  ring(machine: string): TokenRing {
    return this.#nodes.get(machine).process.protocol;
  }

  /** Lets the nodes settle, and returns the machines that then get the lock. */
  served(): string {
    this.run(SETTLE_MS);
    const count = this.grants.length;
    this.run(3 * LEASE_MS);
    return [...new Set(this.grants.slice(count).map(({ machine }) => machine))].sort().join("");
  }

  /** Returns how long it takes until a machine's node takes part in the ring. */
  runUntilJoined(machine: string): number {
    return this.runUntil(() => this.ring(machine).listWait === null, 10 * SETTLE_MS);
  }

  // --- the nodes

  #boot(machine: string, list: string, options: BootOptions): void {
    const { startQuorum, dead = "", next = {}, leaseMs = LEASE_MS, starts = true } = options;
    const lines = linesOf(list);
    const addresses = lines.map(addressOf);
    const [self, size] = [addresses.indexOf(machine), lines.length];
    const folder = this.#folders.getOrInsert(machine, new SimulatedStateFolder(() => 0));
    const node = lines[self]![0]!;
    const owner = { ring: list, list, lines, boundAddress: machine, node, self, leaseMs };
    const state = folder.open(owner);
    const codec = new RingDatagramCodec({ group: 1, self, size });
    const outbox: TokenRingOutbox = {
      send: (to, message) => this.#send(machine, addresses[to]!, message, codec.encode(message)),
      storeVote: (vote) => state.store(vote),
      storeFenceLimit: (limit) => state.storeFenceLimit(limit),
      storeListState: (listState) => state.storeListState(listState),
      granted: (request, fence, until) => {
        this.#recordGrant(machine, list, fence, until);
        const use = this.#use;
        if (this.holdMs === Infinity) return;
        this.after(this.holdMs, () => {
          process.do((ring, now) => {
            use.until = Math.min(use.until, now);
            ring.unlock(request, now);
            ring.lock(request + 1, now);
          });
        });
      },
      extended: (_request, until) => void (this.#use.until = until),
      tokenArrived: ignore,
      viewChanged: ignore,
      quorumChanged: ignore,
      lost: ignore,
      busy: ignore,
      left: ignore,
    };
    const incarnation = ++this.#incarnation;
    const ringOptions = {
      self,
      size,
      incarnation,
      next: machine in next ? addresses.indexOf(next[machine]!) : null,
      leaseMs,
      idleHoldMs: 100,
      vote: state.vote,
      fenceLimit: state.fenceLimit,
      isQuarantined: state.quarantineMs > 0,
      startQuorum,
      history: {
        lines,
        state: state.listState,
        deadNames: [...dead],
        unixTimeMs: () => this.originUnixMs + this.now,
      },
    };
    const create = () => new TokenRing(ringOptions, outbox, new Random(incarnation), this.now);
    const process = new VirtualProcess(this, create);
    this.#nodes.set(machine, { list, lines, leaseMs, codec, process });
    if (starts) process.do((ring, now) => ring.start(now));
    if (options.locks ?? true) process.do((ring, now) => ring.lock(1, now));
  }

  /** Delivers a datagram. Nodes with different lists or leases exchange their lists instead. */
  #send(from: string, to: string, message: RingMessage, bytes: Uint8Array): void {
    if (!this.isDelivered(from, to, message)) return;
    const sender = this.#nodes.get(from);
    this.after(HOP_MS, () => {
      const receiver = this.#nodes.get(to);
      if (receiver === undefined) return;
      if (receiver.list === sender.list && receiver.leaseMs === sender.leaseMs) {
        const datagram = receiver.codec.decode(bytes);
        assert.notEqual(datagram, "malformed", `${from}'s ${message.type}`);
        return receiver.process.do((ring, now) =>
          ring.receive(datagram.from, datagram.message, now)
        );
      }
      for (const [one, { lines, leaseMs, process }] of [[sender, receiver], [receiver, sender]]) {
        one.process.do((ring, now) =>
          ring.onOtherList(lines, leaseMs, process.protocol.phase, now)
        );
      }
    });
  }

  #recordGrant(machine: string, list: string, fence: number, until: number): void {
    const lastFence = this.grants.at(-1)?.fence ?? 0;
    assert.ok(this.now >= this.#use.until, `${machine} and ${this.#use.machine} hold the lock`);
    assert.ok(fence > lastFence && Number.isSafeInteger(fence), `${fence} after ${lastFence}`);
    this.#use = { machine, until };
    this.grants.push({ at: this.now, machine, list, fence });
  }
}
