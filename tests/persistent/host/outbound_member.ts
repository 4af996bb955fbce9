/** A member without a port, as a client written from the protocol's description would be. */

import assert from "node:assert/strict";
import type { Address } from "../../../src/base/address.ts";
import type { Authenticator } from "../../../src/net/authenticator.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import type { TcpConnection } from "../../../src/net/tcp_connection.ts";
import { CoordinatorClient } from "../../../src/persistent/host/coordinator_client.ts";
import {
  decodeDeliveryMessage,
  type DeliveryMessage,
} from "../../../src/persistent/wire/persistent_messages.ts";
import { inTime } from "../../waiter.ts";

/** A session with an outbound address. */
export class OutboundMember {
  readonly session: string = crypto.randomUUID();
  readonly address: Address = { host: `${crypto.randomUUID()}.outbound.invalid`, port: 1 };

  constructor(
    readonly id: string,
    readonly coordinator: Address,
    readonly authenticator?: Authenticator,
  ) {}

  /** Begins the session, by default at its outbound address. */
  async register(address = this.address, takeOver = false): Promise<this> {
    const { id, session: request } = this;
    const reply = await new CoordinatorClient(this.coordinator, this.authenticator)
      .send({ type: "register", request, id, address, takeOver }, { timeoutMs: 60_000 });
    assert.equal(reply.type, "ok", JSON.stringify(reply));
    return this;
  }

  /** Opens a connection with `receive`. */
  async offer(fields: Record<string, unknown> = {}): Promise<TcpConnection> {
    const connection = await connectTcp("coordinator", this.coordinator, {
      timeoutMs: 60_000,
      authenticator: this.authenticator,
    });
    void connection.send({ type: "receive", id: this.id, session: this.session, ...fields });
    return connection;
  }

  /** The same, and answers `open`. */
  async connect(fields: Record<string, unknown> = {}): Promise<TcpConnection> {
    const connection = await this.offer();
    const open = await hear(connection);
    assert.ok(open?.type === "open", JSON.stringify(open));
    const { id, session } = this;
    void connection.send({ type: "opened", id, session, logged: open.after, ...fields });
    return connection;
  }
}

/** Returns the coordinator's next message, or null if it has closed the connection. */
export async function hear(connection: TcpConnection): Promise<DeliveryMessage | null> {
  const message = await inTime(connection.receive(), "message from the coordinator");
  return message === undefined ? null : decodeDeliveryMessage(message);
}

/** The texts of the next `deliver`. */
export async function delivered(connection: TcpConnection): Promise<string[]> {
  const message = await hear(connection);
  assert.ok(message?.type === "deliver", JSON.stringify(message));
  return message.messages.map(({ payload }) => new TextDecoder().decode(payload));
}
