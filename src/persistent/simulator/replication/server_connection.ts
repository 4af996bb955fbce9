/**
 * A coordinator's connection to one of the servers. It carries calls to the stream, and pings between
 * coordinators; each ends in an outcome or, after a time, in a failure.
 *
 * @module
 */

import type { Millis } from "../../../core/protocol/process.ts";
import type { Random } from "../../../core/protocol/random.ts";
import type { Pong } from "../../protocol/replication/entries.ts";
import { StreamFailure } from "../../protocol/replication/tasks.ts";
import { decodePong, encodePlain } from "../../wire/stored_data.ts";
import type { PersistentWorld } from "../persistent_world.ts";
import type { ServerCall } from "./replication_options.ts";
import type { Server, SimulatedServers } from "./simulated_servers.ts";

/** How long a host waits for the outcome of a call, and of a ping. */
const CALL_MS: Millis = 2000;
const PING_MS: Millis = 1000;

/** The longest that it takes to go to another server. */
const RECONNECT_MAX_MS: Millis = 500;

const NO_ANSWER = new StreamFailure("the servers don't answer");

/** What all connections share. */
export interface Cluster {
  readonly world: PersistentWorld;
  readonly random: Random;
  readonly servers: SimulatedServers;
  /** By the names of their processes, as long as the servers take those for alive. */
  readonly clients: Map<string, ServerConnection>;
}

/** The process at this end. */
export interface ServerClient {
  /** Does something as soon as the process runs; never, if it has crashed. */
  awake(action: () => void): void;
  pinged(): Pong;
}

/** A connection, made anew when its server crashes. */
export class ServerConnection {
  /** Nothing gets through before this. */
  cutUntil: Millis = 0;
  /** A firewall resets the connection, and rejects new ones, before this. */
  #rejectedUntil: Millis = 0;
  readonly #cluster: Cluster;
  readonly #client: ServerClient;
  #server: Server;
  /** How often that server had crashed when the connection was made. */
  #crashes: number;
  #isReconnecting = false;

  constructor(cluster: Cluster, client: ServerClient) {
    this.#cluster = cluster;
    this.#client = client;
    this.#server = this.#anyServer();
    this.#crashes = this.#server.crashes;
  }

  /** Makes a call. The process gets its outcome when it runs. */
  send(call: ServerCall, onOutcome: (outcome: unknown) => void): void {
    const { world: { time, counts }, servers, random } = this.#cluster;
    if (call.type === "pause") {
      return time.after(call.ms, () => this.#client.awake(() => onOutcome(null)));
    }
    const failsAt = time.nowMs + (call.type === "ping" ? PING_MS : CALL_MS);
    let isOver = false;
    const end = (outcome: unknown) => {
      if (isOver) return;
      isOver = true;
      this.#client.awake(() => {
        // A process that was stopped may see its timer first.
        if (time.nowMs > failsAt && random.chance(0.5)) outcome = NO_ANSWER;
        if (outcome instanceof StreamFailure) counts.failedCalls++;
        onOutcome(outcome);
      });
    };
    time.at(failsAt, () => end(NO_ANSWER));
    const answer = (outcome: unknown) => {
      if (!servers.isUnlucky()) this.#pass(() => end(outcome));
    };
    this.#pass((server) => {
      if (call.type === "ping") return this.#ping(server, call.name, answer);
      servers.receive(server, {
        call,
        answer,
        get hasFailed() {
          return isOver;
        },
      });
    });
  }

  /** Servers that are cut off from each other don't know each other's clients. */
  #ping(server: Server, name: string, answer: (pong: Pong | null) => void): void {
    const { world, servers, clients } = this.#cluster;
    const other = clients.get(name);
    if (server.outage === "stopped") return;
    if (other === undefined) return answer(null);
    const isApart = other.#server !== server &&
      [other.#server.outage, server.outage].includes("cut");
    if (isApart || !other.#isUp || servers.isUnlucky()) {
      world.counts.missedPings++;
      return answer(null);
    }
    if (other.#server.outage === "stopped") return;
    other.#pass(() =>
      other.#client.awake(() => {
        const bytes = encodePlain(other.#client.pinged());
        other.#pass(() => answer(decodePong(bytes)));
      })
    );
  }

  /** Takes something to its server, or from there. */
  #pass(onArrival: (server: Server) => void): void {
    const { world: { time }, servers } = this.#cluster;
    if (!this.#isUp) return this.#reconnect();
    const server = this.#server;
    const crashes = this.#crashes;
    time.at(Math.max(time.nowMs, this.cutUntil) + servers.delayMs(), () => {
      if (server.crashes === crashes) onArrival(server);
    });
  }

  /** A firewall rejects it until then. To the servers, the process seems to have exited. */
  reject(until: Millis): void {
    this.#rejectedUntil = Math.max(this.#rejectedUntil, until);
    this.check();
  }

  /** Its server may have crashed. */
  check(): void {
    if (!this.#isUp) this.#reconnect();
  }

  get #isUp(): boolean {
    if (this.#cluster.world.time.nowMs < this.#rejectedUntil) return false;
    return this.#server.crashes === this.#crashes && this.#server.outage !== "crashed";
  }

  #reconnect(): void {
    if (this.#isReconnecting) return;
    this.#isReconnecting = true;
    const { world: { time }, random } = this.#cluster;
    time.after(random.between(0, RECONNECT_MAX_MS), () =>
      this.#client.awake(() => {
        this.#isReconnecting = false;
        this.#server = this.#anyServer();
        this.#crashes = this.#server.crashes;
        this.check();
      }));
  }

  #anyServer(): Server {
    const { servers: { all }, random } = this.#cluster;
    return all[random.below(all.length)]!;
  }
}
