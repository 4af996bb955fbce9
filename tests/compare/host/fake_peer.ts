/**
 * A peer that says what a test wants: it speaks to comparison servers and takes part in nothing.
 */

import { Journal } from "../../../src/history/journal.ts";
import type { Member } from "../../../src/manager/wire/manager_messages.ts";
import {
  type ControlReply,
  type ControlRequest,
  decodeControlRequest,
  type EndReply,
  type StartRequest,
} from "../../../src/multicast/wire/control_messages.ts";
import { type ServerOptions, TcpServer } from "../../../src/net/tcp_server.ts";
import { journalChunks } from "../../../src/peer/host/journal_transfer.ts";

/** What a peer does when a run starts; `say` resolves when the message is on its way. */
export type PeerScript = (
  say: (reply: ControlReply) => Promise<unknown>,
  start: StartRequest,
) => Promise<void>;

/** A peer that comparison servers can connect to. */
export class FakePeer implements AsyncDisposable {
  readonly #server: TcpServer;
  readonly #awaited = new Map<ControlRequest["type"], PromiseWithResolvers<void>>();
  /** What it has been asked, in the order in which it was. */
  readonly requests: ControlRequest["type"][] = [];
  /** The latest run that it was asked to take part in. */
  start: StartRequest | null = null;
  readonly member: Member;

  private constructor(name: string, server: TcpServer, more: Partial<Member>) {
    this.#server = server;
    const udp = { host: "127.0.0.1", port: 1 + server.address.port % 1000 };
    this.member = { name, udp, control: server.address, region: null, ageMs: 0, ...more };
  }

  /** Starts listening. A crash request closes the connection. */
  static async open(
    name: string,
    script: PeerScript,
    more: Partial<Member> = {},
    options: ServerOptions = {},
  ): Promise<FakePeer> {
    const server = await TcpServer.listen({ host: "127.0.0.1", port: 0 }, async (connection) => {
      for await (const message of connection) {
        const request = decodeControlRequest(message);
        peer.requests.push(request.type);
        peer.#awaitedOf(request.type).resolve();
        if (request.type === "crash") return connection.close();
        if (request.type !== "start") continue;
        peer.start = request;
        // Further requests may come before it has said everything.
        void script((reply) => connection.send(reply), request);
      }
    }, options);
    const peer = new FakePeer(name, server, more);
    return peer;
  }

  /** Resolves once it has been asked this. */
  async asked(type: ControlRequest["type"]): Promise<void> {
    await this.#awaitedOf(type).promise;
  }

  #awaitedOf(type: ControlRequest["type"]): PromiseWithResolvers<void> {
    const known = this.#awaited.get(type) ?? Promise.withResolvers<void>();
    this.#awaited.set(type, known);
    return known;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.close();
  }
}

/** It takes part. */
export const ACCEPTED: ControlReply = {
  type: "accepted",
  machine: "one",
  region: null,
  delaysMs: null,
};

/** It is at the end. */
export const END: EndReply = {
  type: "end",
  complete: true,
  waitingFor: [],
  datagrams: 4,
  bytes: 100,
  malformed: 0,
  corrupted: 0,
  retransmitted: 0,
  digest: null,
};

/** The messages that hand a journal over. */
export function handOver(process: number, write: (journal: Journal) => void): ControlReply[] {
  const journal = new Journal(process);
  write(journal);
  return [...journalChunks(journal)].map((chunk) => structuredClone(chunk));
}
