/**
 * A participant inside the test's own process: it speaks the protocol over real sockets, and keeps what
 * comes in memory.
 */

import assert from "node:assert/strict";
import type { Address } from "../../../src/base/address.ts";
import type { Authenticator } from "../../../src/net/authenticator.ts";
import type { TcpConnection } from "../../../src/net/tcp_connection.ts";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import {
  CoordinatorClient,
  newRequestId,
} from "../../../src/persistent/host/coordinator_client.ts";
import type { LinkCloseReason } from "../../../src/persistent/protocol/messages.ts";
import {
  decodeDeliveryMessage,
  type DeliveryReply,
} from "../../../src/persistent/wire/persistent_messages.ts";
import { Waiter } from "../../waiter.ts";

/** The protocol requires a heartbeat each second. */
const HEARTBEAT_MS = 500;

/** Accepts deliveries, and by default acknowledges them. */
export class Receiver implements AsyncDisposable {
  /** The texts received, in order. */
  readonly texts: string[] = [];
  /** Why connections were closed. */
  readonly closes: LinkCloseReason[] = [];
  acknowledges = true;
  /** The number of heartbeats received. */
  signs = 0;
  readonly #changed = new Waiter(() => `${this.texts.length} messages have come`);
  #server!: TcpServer;
  #isConnected = false;
  #seq = 0;
  #acknowledged = 0;

  /** Listens, without registering yet. */
  static async listen(authenticator?: Authenticator): Promise<Receiver> {
    const receiver = new Receiver();
    receiver.#server = await TcpServer.listen(
      { host: "127.0.0.1", port: 0 },
      (connection) => receiver.#serve(connection),
      { authenticator },
    );
    return receiver;
  }

  /** Registers; resolves when the coordinator has connected. */
  static async register(
    id: string,
    coordinator: Address,
    authenticator?: Authenticator,
  ): Promise<Receiver> {
    const receiver = await Receiver.listen(authenticator);
    const { address } = receiver;
    const request = newRequestId();
    const reply = await new CoordinatorClient(coordinator, authenticator)
      .send({ type: "register", request, id, address, takeOver: false });
    assert.equal(reply.type, "ok", JSON.stringify(reply));
    await receiver.until(() => receiver.#isConnected);
    return receiver;
  }

  get address(): Address {
    return this.#server.address;
  }

  /** Resolves when the condition holds. It is checked after each message. */
  async until(isSo: () => boolean): Promise<void> {
    await this.#changed.until("such messages", isSo);
  }

  /** Waits for these texts. */
  async has(texts: readonly string[]): Promise<void> {
    await this.until(() => this.texts.length >= texts.length);
    assert.deepEqual(this.texts, texts);
  }

  /** Closes without disconnecting. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.close();
  }

  async #serve(connection: TcpConnection): Promise<void> {
    const say = (reply: DeliveryReply) => void connection.send(reply);
    const acknowledge = () => say({ type: "logged", seq: this.#acknowledged });
    const signs = setInterval(acknowledge, HEARTBEAT_MS);
    for await (const value of connection) {
      const message = decodeDeliveryMessage(value);
      if (message.type === "close") {
        this.closes.push(message.why);
      } else if (message.type === "open") {
        const { id, session, after } = message;
        this.#seq = this.#acknowledged = Math.max(this.#seq, after);
        say({ type: "opened", id, session, logged: this.#seq, watches: message.alive === true });
        this.#isConnected = true;
      } else if (message.type === "alive") {
        this.signs++;
      } else {
        for (const { seq, payload } of message.messages) {
          assert.equal(seq, this.#seq + 1);
          this.#seq = seq;
          this.texts.push(new TextDecoder().decode(payload));
        }
        if (this.acknowledges) this.#acknowledged = this.#seq;
        if (this.acknowledges) acknowledge();
      }
      this.#changed.notify();
    }
    clearInterval(signs);
  }
}
