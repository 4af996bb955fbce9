/** A group in virtual time in which process 0 sends, over scripted UDP paths and connections. */

import type { Order } from "../../../../src/base/process.ts";
import { splitFrames } from "../../../../src/codec/framing.ts";
import type { ConnectionState } from "../../../../src/multicast/protocol/frame.ts";
import { GroupProcess } from "../../../../src/multicast/protocol/group_process.ts";
import { createMember } from "../../../../src/multicast/simulator/simulated_channels.ts";
import { SOURCE, TestEndpoint } from "../../endpoint/test_endpoint.ts";
import { VirtualTime } from "../../../../src/simulation/simulator/virtual_time.ts";
import { stepUntil } from "../../../bounded_loops.ts";

const SIZE = 3;
const RUN = 1;
export const MESSAGE_BYTES = 1000;

/** A queue in front of a link whose rate, in bytes per millisecond, may change. */
class Pipe {
  #freeAt = 0;

  /** Returns when these bytes will have left. */
  pass(bytes: number, rate: number, now: number): number {
    return this.#freeAt = Math.max(this.#freeAt, now) + bytes / rate;
  }
}

export class CarrierWorld {
  readonly time = new VirtualTime();
  readonly processes: GroupProcess[] = [];
  /** The numbers of process 0's messages that each process has delivered. */
  readonly delivered: number[][] = Array.from({ length: SIZE }, () => []);
  readonly connections: { state: ConnectionState }[] = [];
  readonly #networks: TestEndpoint[] = [];
  readonly #oneWayMs: number;
  /** For each process that is paused, what has arrived meanwhile. */
  readonly #unread = new Map<number, Uint8Array[]>();
  readonly #udpPipes = Array.from({ length: SIZE }, () => new Pipe());

  /** In bytes per millisecond, to each member. A connection with the rate 0 is stalled. */
  udpRate = 3000;
  tcpRates = [Infinity, 6000, 6000];
  refusingProcess = -1;
  dropsAcks = false;
  /** The number of further data datagrams to process 2 that are lost, or this much late. */
  lossCount = 0;
  lostDelayMs = Infinity;
  /** The number of further data datagrams from process 2 to process 0 that are lost. */
  incomingLossCount = 0;
  /** The messages that wait for process 0 to become writable. */
  waitingCount = 0;

  /** What process 0 has sent to process 2. */
  udpBytes = 0;
  tcpBytes = 0;

  constructor({ order = "lamport" as Order, roundTripMs = 40, expectsBacklog = false } = {}) {
    this.#oneWayMs = roundTripMs / 2;
    const members = Array.from({ length: SIZE }, (_, p) => createMember(p, p));
    for (let self = 0; self < SIZE; self++) {
      const network = new TestEndpoint(order, {
        send: (bytes, { id }) => this.#sendDatagram(self, id, bytes.slice()),
        connect: self === 0 ? ({ id }) => this.#connect(id) : undefined,
      });
      const fragmentBytes = network.fragmentBytes(SIZE);
      this.#networks.push(network);
      this.processes.push(
        new GroupProcess({ self, size: SIZE, order, fragmentBytes, expectsBacklog }, {
          ...network.channels.open(RUN, members, self),
          onMulticast() {},
          onReceive() {},
          deliver: (sender, _seq, _time, payload) => {
            if (sender !== 0) return;
            this.delivered[self]!.push(new DataView(payload.slice(0, 4).buffer).getUint32(0));
          },
        }),
      );
      const process = network.group = this.processes[self]!;
      network.receiver = {
        receive: () => false,
        receiveFrame: (_run, frame, now) => process.receive(frame, now),
      };
      network.workload = () => self === 0 && this.#multicastWaiting();
    }
    stepUntil(() => this.processes.every(({ isReady }) => isReady), () => this.run(1));
  }

  get sender(): GroupProcess {
    return this.processes[0]!;
  }

  get malformedCount(): number {
    return this.#networks.reduce((count, { malformedCount }) => count + malformedCount, 0);
  }

  /** Runs in turns of a millisecond, and returns what each carrier has taken meanwhile. */
  run(ms: number, messagesPerMs = 0) {
    const { udpBytes, tcpBytes, time } = this;
    for (let i = 0; i < ms; i++) {
      this.waitingCount += messagesPerMs;
      let isDue = false;
      time.after(1, () => isDue = true);
      while (!isDue) time.step();
      for (const [p, network] of this.#networks.entries()) {
        if (!this.#unread.has(p)) network.endTurn(time.nowMs);
      }
    }
    return { udp: this.udpBytes - udpBytes, tcp: this.tcpBytes - tcpBytes };
  }

  /** Runs while a process gets no CPU time. Its kernel keeps what arrives. */
  pause(p: number, ms: number, { readsFirst = false } = {}): void {
    const unread: Uint8Array[] = [];
    this.#unread.set(p, unread);
    this.run(ms);
    this.#unread.delete(p);
    if (!readsFirst) this.run(1);
    for (const bytes of unread) this.#receive(p, bytes);
  }

  #multicastWaiting(): boolean {
    const { multicastCount } = this.sender;
    for (; this.waitingCount >= 1 && this.sender.isWritable; this.waitingCount--) {
      const payload = new Uint8Array(MESSAGE_BYTES);
      new DataView(payload.buffer).setUint32(0, this.sender.multicastCount);
      this.sender.multicast(payload, this.time.nowMs);
    }
    return this.sender.multicastCount > multicastCount;
  }

  #sendDatagram(from: number, to: number, bytes: Uint8Array): void {
    const { nowMs } = this.time;
    if (from === 0 && to === 2) this.udpBytes += bytes.length;
    if (from !== 0 && this.dropsAcks) return;
    const isIncoming = from === 2 && to === 0 && bytes.length > MESSAGE_BYTES / 2;
    if (isIncoming && this.incomingLossCount-- > 0) return;
    const isLost = to === 2 && bytes.length > MESSAGE_BYTES / 2 && this.lossCount-- > 0;
    const delayMs = this.#oneWayMs + (isLost ? this.lostDelayMs : 0);
    if (delayMs === Infinity) return;
    const leftAt = from === 0 ? this.#udpPipes[to]!.pass(bytes.length, this.udpRate, nowMs) : nowMs;
    this.time.at(leftAt + delayMs, () => this.#receive(to, bytes));
  }

  #connect(to: number) {
    const pipe = new Pipe();
    let isStalled = false;
    const connection = {
      state: "opening" as ConnectionState,
      close: () => void (connection.state = "closed"),
      send: (frames: Uint8Array) => {
        if (to === 2) this.tcpBytes += frames.length;
        isStalled ||= this.tcpRates[to] === 0;
        if (isStalled) return;
        for (const datagram of splitFrames(frames)) {
          const leftAt = pipe.pass(datagram.length, this.tcpRates[to]!, this.time.nowMs);
          this.time.at(leftAt + this.#oneWayMs, () => {
            if (connection.state === "open") this.#receive(to, datagram);
          });
        }
      },
    };
    this.time.after(4 * this.#oneWayMs, () => {
      if (connection.state !== "opening") return;
      connection.state = to === this.refusingProcess ? "closed" : "open";
    });
    this.connections.push(connection);
    return connection;
  }

  #receive(to: number, bytes: Uint8Array): void {
    if (this.#unread.has(to)) return void this.#unread.get(to)!.push(bytes);
    this.#networks[to]!.receive(bytes, SOURCE, this.time.nowMs);
  }
}
