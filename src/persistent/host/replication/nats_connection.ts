/**
 * Connects and logs in to NATS servers.
 *
 * @module
 */

import { isIP, Socket } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { fileReason } from "../../../core/host/files.ts";
import { TransientError } from "../../../core/host/transient_error.ts";
import { type Address, formatAddress } from "../../../core/protocol/address.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { MAX_ENTRY_BYTES } from "../../protocol/replication/limits.ts";
import { connectError, Unusable } from "./nats_errors.ts";

/** Where a replicated store is, and how to get in. */
export interface NatsPlace {
  readonly servers: readonly Address[];
  /** Of the stream and of the bucket. */
  readonly name: string;
  /** Whether to insist on TLS. It is used anyway if the servers do. */
  readonly isTls: boolean;
  readonly user?: string | undefined;
  readonly pass?: string | undefined;
  readonly token?: string | undefined;
  /** The file with the certificate of the authority that the servers' certificates are from. */
  readonly caFile?: string | undefined;
}

/** How long one server may take to accept a connection and a login. */
const CONNECT_MS: Millis = 2000;

// The library (3.4.0) takes all listeners off a socket that it is done with, or hands on. An error that
// comes just then, such as a reset by a server that was killed, would end the process.
const { removeAllListeners } = Socket.prototype;
Socket.prototype.removeAllListeners = function (this: Socket, ...names: [string?]) {
  removeAllListeners.apply(this, names);
  return names.length === 0 ? this.on("error", () => {}) : this;
};

/** Connects to any of the servers. The connection moves to another one when its own fails.
 *
 * @throws {Unusable | Error} in one line; after a plain `Error`, another attempt may succeed. */
export async function connectToNats(place: NatsPlace): Promise<NatsConnection> {
  const { servers, isTls, user, pass, token, caFile } = place;
  const connection = await connect({
    ...JSON.parse(JSON.stringify({ user, pass, token })), // Without those that are undefined.
    ...(isTls || caFile ? { tls: await tlsOptions(place) } : {}),
    servers: servers.map(formatAddress),
    name: "mpcomm coordinator",
    timeout: CONNECT_MS,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 200,
    ignoreAuthErrorAbort: true,
    // A server that is stopped or cut off is left after two pings without an answer.
    pingInterval: 1000,
    maxPingOut: 2,
    noAsyncTraces: true,
  }).catch((error) => {
    throw connectError(error);
  });
  const { jetstream: isEnabled, max_payload: maxBytes } = connection.info!;
  if (!isEnabled) {
    await connection.close();
    throw new Unusable("the server runs without JetStream: start it with --jetstream", {
      cause: new TransientError("A server also disables JetStream when its disk is full"),
    });
  }
  if (maxBytes < MAX_ENTRY_BYTES + 128) {
    await connection.close();
    throw new Unusable(
      `the server's max_payload is ${maxBytes} bytes: messages need its default, 1 MB`,
    );
  }
  return connection;
}

/** The library checks a server that is named by its IP address against "localhost". Here it may have
 * any of the addresses that are named.
 *
 * @throws {Unusable} if the authority's file can't be read. */
async function tlsOptions({ servers, caFile }: NatsPlace) {
  const hosts = servers.map(({ host }) => host);
  const check = (name: string, certificate: PeerCertificate) => {
    const names = hosts.filter((host) => host === name || name === "localhost" && isIP(host) !== 0);
    const failures = (names.length > 0 ? names : [name])
      .map((one) => checkServerIdentity(one, certificate));
    return failures.includes(undefined) ? undefined : failures[0];
  };
  const ca = caFile && await Deno.readTextFile(caFile).catch((error) => {
    throw new Unusable(`NATS_CA: ${caFile}: ${fileReason(error)}`, { cause: error });
  });
  return { checkServerIdentity: check, ...(ca ? { ca } : {}) };
}
