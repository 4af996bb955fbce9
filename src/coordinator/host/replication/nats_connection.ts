/**
 * A connection to any usable NATS server of a store. While no server is usable, the connection
 * diagnoses why.
 */

import { X509Certificate } from "node:crypto";
import { isIP, Socket } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import {
  connect,
  type ConnectionOptions,
  errors,
  type NatsConnection,
  type NatsConnectionImpl,
} from "@nats-io/transport-node";
import { type Address, formatAddress } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import { pause } from "../../../os/pause.ts";
import { isTransient, TransientError } from "../../../os/transient_error.ts";
import { UnusableStoreError } from "./nats_errors.ts";
import { type Credentials, type NatsLogin, readCredentials } from "./nats_login.ts";
import { isNotTls, isTlsAlert, probe, type ProbeResult } from "./nats_probe.ts";
import { MAX_PUBLICATION_BYTES } from "./stream_config.ts";

/** The address and login of a replicated store. */
export interface NatsLocation extends NatsLogin {
  readonly servers: readonly Address[];
  /** The name of the stream and the bucket. */
  readonly name: string;
  /** Whether to require TLS. It is also used if the servers require it. */
  readonly isTls: boolean;
  /** Whether the TLS handshake comes before the server's greeting. */
  readonly isTlsFirst?: boolean;
}

/** The timeout for connecting and logging in to one server. */
const CONNECT_TIMEOUT_MS: Millis = 2000;

/**
 * How long the client may look for a usable server before a diagnosis starts, and the interval
 * between diagnoses.
 */
const DIAGNOSIS_INTERVAL_MS: Millis = 1000;

// The NATS library (3.4.0) removes all listeners from a socket when it closes the socket or hands
// it over. An error at that moment, such as a reset from a killed server, would crash the process.
const { removeAllListeners } = Socket.prototype;
Socket.prototype.removeAllListeners = function (this: Socket, ...names: [string?]) {
  removeAllListeners.apply(this, names);
  return names.length === 0 ? this.on("error", () => {}) : this;
};

/**
 * The addresses that sent no greeting on the last attempt. The NATS library leaks its socket in
 * that case, so these addresses are probed before the library connects to them again.
 */
const silentAddresses = new Set<string>();

/** Nothing responds at a server's address. The message is only the reason, such as "timeout". */
class UnreachableError extends Error {}

/**
 * A connection that fails over to another server when the connected server fails or is unsuitable.
 */
export class NatsLink {
  readonly connection: NatsConnection;
  /** Called whenever {@linkcode problem} may have changed. */
  onChange: () => void = () => {};
  readonly #dialer: Dialer;
  readonly #closing = new AbortController();
  #isConnected = true;
  /** Counts disconnects and reconnects, so that a stale diagnosis can be discarded. */
  #statusChangeCount = 0;
  #problem: string | null = null;
  #isDiagnosing = false;

  /**
   * Connects to a usable server.
   *
   * @throws {UnusableStoreError | Error} with a one-line message. After a plain `Error`, a retry
   * may succeed.
   */
  static async open(location: NatsLocation): Promise<NatsLink> {
    const dialer = new Dialer(location, await readCredentials(location));
    return new NatsLink(await dialer.connect(), dialer);
  }

  private constructor(connection: NatsConnection, dialer: Dialer) {
    this.connection = connection;
    this.#dialer = dialer;
    void this.#watchStatus();
  }

  /**
   * The reason why none of the reachable servers can be used, such as a refused login. Otherwise
   * null.
   */
  get problem(): string | null {
    return this.#problem;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.connection.close();
  }

  async #watchStatus(): Promise<void> {
    for await (const { type } of this.connection.status()) {
      if (type === "staleConnection" || type === "forceReconnect") this.#closeSocket();
      if (type !== "disconnect" && type !== "reconnect") continue;
      this.#isConnected = type === "reconnect";
      this.#statusChangeCount++;
      if (this.#isConnected) void this.#checkServer();
      else if (!this.#isDiagnosing) void this.#diagnoseUntilConnected();
    }
  }

  /**
   * Before the library (3.4.0) leaves a server, it waits until all unsent bytes are written, which a
   * dead server never allows. Closing its internal transport discards them and starts the failover.
   */
  #closeSocket(): void {
    void (this.connection as NatsConnectionImpl).protocol.transport.close();
  }

  /**
   * Checks the server after a reconnect, because the library connects to any server that accepts
   * the login.
   */
  async #checkServer(): Promise<void> {
    const statusChangeCount = this.#statusChangeCount;
    const checkError = await checkServer(this.connection).then(() => null, (error) => error);
    if (statusChangeCount !== this.#statusChangeCount) return;
    this.#setProblem(checkError instanceof UnusableStoreError ? checkError.message : null);
    if (this.#problem === null) return;
    await pause(DIAGNOSIS_INTERVAL_MS, this.#closing.signal);
    if (statusChangeCount === this.#statusChangeCount && !this.#closing.signal.aborted) {
      await this.connection.reconnect();
    }
  }

  /**
   * Diagnoses the outage periodically. The library doesn't report why its reconnects fail, so this
   * method makes its own connection attempts to find the cause.
   */
  async #diagnoseUntilConnected(): Promise<void> {
    const { signal } = this.#closing;
    this.#isDiagnosing = true;
    for (;;) {
      await pause(DIAGNOSIS_INTERVAL_MS, signal);
      if (signal.aborted || this.#isConnected) break;
      const statusChangeCount = this.#statusChangeCount;
      const problem = await this.#dialer.diagnose();
      if (statusChangeCount === this.#statusChangeCount) this.#setProblem(problem);
    }
    this.#isDiagnosing = false;
  }

  #setProblem(problem: string | null): void {
    this.#problem = problem;
    if (!this.#closing.signal.aborted) this.onChange();
  }
}

/** Connects to one server at a time, so that each server's failure can be reported separately. */
class Dialer {
  readonly #location: NatsLocation;
  /** The library reads this object at each reconnection. */
  readonly #tls: NonNullable<ConnectionOptions["tls"]>;
  #credentials: Credentials;

  constructor(location: NatsLocation, credentials: Credentials) {
    this.#location = location;
    this.#credentials = credentials;
    const options = {
      ...credentials.tls,
      handshakeFirst: location.isTlsFirst === true,
      checkServerIdentity: createIdentityCheck(location),
    };
    this.#tls = options;
  }

  /**
   * Returns a connection that can fail over to all configured servers and to those that the cluster
   * announces.
   *
   * @throws {UnusableStoreError | Error} as {@linkcode NatsLink.open} does.
   */
  async connect(): Promise<NatsConnection> {
    const { servers } = this.#location;
    let [connection, address] = await this.#dialAny();
    if (connection.info?.cluster) {
      await connection.close();
      connection = await this.#dial(address, true).catch((error) => {
        throw combineFailures([address], [error], servers.length);
      });
    }
    const announcedServers = connection.getServers().map(({ listen }) => listen);
    connection.setServers([...new Set([...announcedServers, ...servers.map(formatAddress)])]);
    return connection;
  }

  /** Tries the servers in turn, starting with a random one. */
  async #dialAny(): Promise<[NatsConnection, Address]> {
    const { servers } = this.#location;
    const startIndex = Math.floor(Math.random() * servers.length);
    const failures: Error[] = [];
    for (let count = 0; count < servers.length; count++) {
      const index = (startIndex + count) % servers.length;
      try {
        return [await this.#dial(servers[index]!, false), servers[index]!];
      } catch (error) {
        failures[index] = error as Error;
      }
    }
    throw combineFailures(servers, failures, servers.length);
  }

  /**
   * Rereads the login files and tries to log in. Returns the problem, or null if the login works or
   * no server is reachable.
   */
  async diagnose(): Promise<string | null> {
    let readError: string | null = null;
    try {
      this.#credentials = await readCredentials(this.#location);
      Object.assign(this.#tls, this.#credentials.tls);
    } catch (error) {
      readError = (error as Error).message; // The old login may still work.
    }
    try {
      const [connection] = await this.#dialAny();
      await connection.close();
      return null;
    } catch (error) {
      if (error instanceof UnreachableError) return null;
      return (error as Error).message + (readError === null ? "" : `; ${readError}`);
    }
  }

  /**
   * @param usesDiscovery Whether to also use the servers that this server announces. If this server
   * refuses the connection, the library then tries the announced servers too, and reports only the
   * last failure.
   */
  async #dial(address: Address, usesDiscovery: boolean): Promise<NatsConnection> {
    const server = formatAddress(address);
    const probeError = silentAddresses.has(server) ? await this.#probe(address) : null;
    if (probeError !== null) throw probeError;
    const { isTls, isTlsFirst } = this.#location;
    const hasTls = isTls || isTlsFirst || Object.keys(this.#credentials.tls).length > 0;
    const connection = await connect({
      servers: [server],
      ignoreClusterUpdates: !usesDiscovery,
      name: "mpcomm coordinator",
      authenticator: (nonce) => this.#credentials.authenticator(nonce),
      ...(hasTls ? { tls: this.#tls } : {}),
      timeout: CONNECT_TIMEOUT_MS,
      maxReconnectAttempts: -1,
      reconnectTimeWait: 200,
      ignoreAuthErrorAbort: true,
      // Disconnect from a paused or partitioned server after two pings without a reply.
      pingInterval: 1000,
      maxPingOut: 2,
      noAsyncTraces: true,
    }).catch(async (error: Error) => {
      const needsProbe = error instanceof errors.TimeoutError || isNotTls(error) ||
        isUnexplainedClose(error);
      throw (needsProbe ? await this.#probe(address) : null) ?? this.#explain(error);
    });
    try {
      await checkServer(connection);
      return connection;
    } catch (error) {
      await connection.close();
      throw error instanceof UnusableStoreError
        ? error
        : new UnreachableError((error as Error).message);
    }
  }

  /** Returns null if the probe finds no problem. */
  async #probe(address: Address): Promise<Error | null> {
    const probeResult = await probe(address, this.#location.isTlsFirst === true, this.#credentials);
    if (probeResult.type === "nats") silentAddresses.delete(formatAddress(address));
    else silentAddresses.add(formatAddress(address));
    return this.#explainProbeResult(probeResult);
  }

  #explainProbeResult(probeResult: ProbeResult): Error | null {
    switch (probeResult.type) {
      case "nats":
        return null;
      case "tlsFirst":
        return new UnusableStoreError(
          "the server expects the TLS handshake first (handshake_first): set NATS_TLS_FIRST=true",
        );
      case "greetsFirst":
        return new UnusableStoreError(
          "the server doesn't expect the TLS handshake first (handshake_first): unset NATS_TLS_FIRST",
        );
      case "otherProgram":
        return notNatsError();
      case "silent":
        return new Error(
          "the port accepts connections but sends no NATS greeting: the server is stalled, or " +
            "it is another program",
        );
      case "failed":
        return this.#explain(probeResult.error);
    }
  }

  #explain(error: Error): Error {
    const reason = error.message.split("\n")[0] || "refused";
    const isRefusal = error instanceof errors.AuthorizationError && !/timeout/i.test(reason) ||
      error instanceof errors.UserAuthenticationExpiredError ||
      /Authentication Revoked/i.test(reason);
    if (isRefusal) return new UnusableStoreError(this.#credentials.describeRefusal());
    if (/attempted to connect to \w+ port/.test(reason)) {
      return new UnusableStoreError(`this isn't the server's port for clients (${reason})`);
    }
    if (error instanceof errors.ProtocolError || error instanceof errors.AuthorizationError) {
      return new Error(`the server refuses the connection (${reason})`);
    }
    if (error instanceof SyntaxError || /unexpected response/.test(reason)) return notNatsError();
    if (/server does not support 'tls'/.test(reason)) {
      return new UnusableStoreError(
        "TLS fails: the server doesn't offer it, but tls://, NATS_CA or NATS_CERT asks for it",
      );
    }
    if (isTlsAlert(error) && /Certificate|UnknownCA|AccessDenied/.test(reason)) {
      return certificateRejectedError(this.#credentials.tls.cert, reason);
    }
    const isTls = isTlsAlert(error) || /certificate|\btls\b|UnknownIssuer/i.test(reason);
    // A server that exits during the handshake counts as unreachable, like one that exits before
    // it.
    if (!isTls || /socket disconnected|handshake eof/.test(reason)) {
      return new UnreachableError(reason);
    }
    // Deno gives this message for an unknown authority, but also for a certificate that has expired or
    // isn't valid yet, as when the clock is behind after a boot.
    if (/unable to verify the first certificate/.test(reason)) {
      return new UnusableStoreError(
        `TLS fails: ${reason} (check its dates, NATS_CA and the clock)`,
        {
          cause: new TransientError(reason),
        },
      );
    }
    return new UnusableStoreError(`TLS fails: ${reason}`);
  }
}

/** Whether the connection closed before the greeting. The library may have missed a TLS alert. */
function isUnexplainedClose({ message }: Error): boolean {
  return /node provided an undefined error/.test(message);
}

function notNatsError(): Error {
  return new Error("the program at this port isn't a NATS server, or this isn't its client port");
}

function certificateRejectedError(cert: string | undefined, alert: string): UnusableStoreError {
  if (cert === undefined) {
    return new UnusableStoreError(
      "TLS fails: the server requires a client certificate: set NATS_CERT and NATS_KEY",
    );
  }
  const { validFrom, validTo } = new X509Certificate(cert);
  const prefix = "TLS fails: the server rejects the client certificate in NATS_CERT";
  if (Date.parse(validTo) < Date.now()) {
    return new UnusableStoreError(`${prefix}: it expired on ${validTo}`);
  }
  if (Date.parse(validFrom) > Date.now()) {
    return new UnusableStoreError(`${prefix}: it isn't valid before ${validFrom}`, {
      cause: new TransientError(alert),
    });
  }
  return new UnusableStoreError(
    `${prefix} (${alert}): it must allow client authentication, and be signed by a CA in the ` +
      "server's ca_file",
  );
}

/**
 * Combines the failures of these servers into one error. The error is permanent only if at least
 * half of the configured servers refuse the connection, since the other servers may not have
 * started yet.
 */
function combineFailures(
  servers: readonly Address[],
  failures: readonly Error[],
  configuredCount: number,
): Error {
  const reachableFailures = failures.filter((failure) => !(failure instanceof UnreachableError));
  if (reachableFailures.length === 0) {
    const reasons = new Set(failures.map(({ message }) => message));
    return new UnreachableError(`no NATS server answers (${[...reasons].join(", ")})`);
  }
  const byReason = Map.groupBy(servers, (_, index) => {
    const failure = failures[index]!;
    return failure instanceof UnreachableError ? `no answer (${failure.message})` : failure.message;
  });
  const message = [...byReason].map(([reason, group]) =>
    byReason.size === 1 ? reason : `${group.map(formatAddress).join(", ")}: ${reason}`
  ).join("; ");
  const refusals = failures.filter((failure) => failure instanceof UnusableStoreError);
  if (2 * refusals.length < configuredCount) return new Error(message);
  return new UnusableStoreError(message, { cause: refusals.find(isTransient) });
}

/**
 * @throws {UnusableStoreError} if the store can't be used through this connection's server.
 * @throws {Error} if the connection fails.
 */
async function checkServer(connection: NatsConnection): Promise<void> {
  // The limits of the login's account arrive in a second greeting, after the first PONG.
  await connection.flush();
  const { jetstream: hasJetStream, cluster, max_payload: maxBytes } = connection.info!;
  if (maxBytes < MAX_PUBLICATION_BYTES) {
    throw new UnusableStoreError(
      `the server's max_payload is ${maxBytes} bytes for this login: mpcomm needs the default, 1 ` +
        "MB",
    );
  }
  if (hasJetStream || cluster && await forwardsToJetStream(connection)) return;
  throw new UnusableStoreError("the server runs without JetStream: start it with --jetstream", {
    cause: new TransientError("A server also disables JetStream when its disk is full"),
  });
}

/**
 * Whether the connected server forwards JetStream calls. A server without JetStream does so if any
 * other server in its cluster has JetStream.
 */
async function forwardsToJetStream(connection: NatsConnection): Promise<boolean> {
  try {
    await connection.request("$JS.API.INFO", undefined, { timeout: CONNECT_TIMEOUT_MS });
    return true;
  } catch (error) {
    // A timeout means that servers with JetStream exist, but have no leader yet.
    return !(error instanceof errors.RequestError && error.isNoResponders());
  }
}

/**
 * Returns a check of the server's certificate. When connecting to an IP address, the library checks
 * the certificate against "localhost". This check accepts any of the configured addresses instead.
 */
function createIdentityCheck({ servers }: NatsLocation) {
  const hosts = servers.map(({ host }) => host);
  return (name: string, certificate: PeerCertificate): Error | undefined => {
    const names = hosts.filter((host) => host === name || name === "localhost" && isIP(host) !== 0);
    const failures = (names.length > 0 ? names : [name])
      .map((candidate) => checkServerIdentity(candidate, certificate));
    return failures.includes(undefined) ? undefined : failures[0];
  };
}
