/** The client side of framed TCP connections. */

import { type Address, isLoopback, isUnspecified, unmapHost } from "../base/address.ts";
import { type Authenticator, RejectedError, remoteReason } from "./authenticator.ts";
import { externalHosts, isOwnHost, OWN_HOST_VARIABLE } from "./own_addresses.ts";
import { isIP, resolveAll } from "./resolve.ts";
import { identifyFromReply, identifyMpcommServer, probeServer } from "./server_probe.ts";
import { type ByteStream, type ConnectionOptions, TcpConnection } from "./tcp_connection.ts";
import {
  connectError,
  HandshakeTimeoutError,
  NoHandshakeError,
  shortReason,
  WrongServerError,
} from "./tcp_errors.ts";

/**
 * How long a connection attempt may be pending before the next address is tried in parallel (RFC
 * 8305, section 5).
 */
const ATTEMPT_DELAY_MS = 250;

/** How long to probe a host's addresses for one that accepts connections. */
const PROBE_TIMEOUT_MS = 2000;

/** How long the lookup of this machine's own name may delay a connection over loopback. */
const OWN_LOOKUP_MS = 500;

export interface ConnectOptions extends ConnectionOptions {
  /**
   * The timeout for connecting. Without one, the operating system would try for two minutes.
   *
   * @default {5000}
   */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Encrypts the connection if the group has a secret. */
  readonly authenticator?: Authenticator | undefined;
  /**
   * Whether users start the peer with `--listen`, so that the error can suggest that option.
   *
   * @default {false}
   */
  readonly peerIsServer?: boolean;
}

/**
 * Connects to `address`. `peerKind` names the peer in error messages, such as "manager".
 *
 * @throws {Error} if the connection fails or the host is unknown.
 */
export async function connectTcp(
  peerKind: string,
  address: Address,
  options: ConnectOptions = {},
): Promise<TcpConnection> {
  const stream = await openTcp(peerKind, address, options);
  return new TcpConnection(stream, {
    ...options,
    // An open process has no handshake, so a closed server's refusal is its first reply.
    onFirstMessage(message) {
      if ((message as { readonly reason?: unknown } | null)?.reason !== remoteReason("open")) {
        return;
      }
      const host = unmapHost(stream.remoteAddr.hostname);
      options.authenticator?.onRefusedBy(host, "open", options.peerIsServer);
    },
  });
}

/** Like {@linkcode connectTcp}, for callers that handle raw bytes. */
export async function openTcp(
  peerKind: string,
  address: Address,
  options: Pick<ConnectOptions, "timeoutMs" | "signal" | "peerIsServer" | "authenticator"> = {},
): Promise<ByteStream> {
  const { timeoutMs = 5000 } = options;
  // Unix connects a wildcard address to this machine, but Windows refuses it.
  const isLocal = isUnspecified(address.host) || address.host === Deno.env.get(OWN_HOST_VARIABLE);
  const hostnames = isLocal
    ? [address.host.includes(":") ? "::1" : "127.0.0.1"]
    : [...await resolveAll(address.host, { timeoutMs })];
  if (isLocal) {
    // A server may have bound only the address itself, or the private one that its name stands for.
    const ips = await resolveAll(address.host, { timeoutMs: OWN_LOOKUP_MS }).catch(() => []);
    hostnames.push(...ips.filter((ip) => isOwnHost(ip) && !hostnames.includes(ip)));
  }
  const timeout = new AbortController();
  const timer = setTimeout(
    () => timeout.abort(new DOMException(`no answer within ${timeoutMs} ms`, "TimeoutError")),
    timeoutMs,
  );
  const signal = AbortSignal.any([timeout.signal, ...(options.signal ? [options.signal] : [])]);
  try {
    const conn = await connectToAny(
      hostnames,
      (hostname, signal) => connect(hostname, address.port, signal),
      signal,
      Math.min(ATTEMPT_DELAY_MS, timeoutMs / hostnames.length),
    );
    const { authenticator, peerIsServer } = options;
    if (!authenticator?.cipher) return conn;
    return await handshake(conn, authenticator, signal).catch(async (error) => {
      throw signal.aborted
        ? new HandshakeTimeoutError(`it sent nothing for ${timeoutMs} ms`)
        : await diagnoseHandshake(error, conn.remoteAddr, authenticator, peerIsServer, signal);
    });
  } catch (error) {
    const isTimeout = timeout.signal.aborted && !(error instanceof NoHandshakeError);
    throw connectError(
      options.signal?.aborted || isTimeout ? signal.reason : error,
      peerKind,
      address,
      options.peerIsServer,
      hostnames,
    );
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Whether either end has changed its address since the connection to `address` was opened. If so, a
 * silent connection should be replaced rather than waited for.
 */
export async function hasAddressChanged(
  { local, remote }: Pick<TcpConnection, "local" | "remote">,
  address: Address,
): Promise<boolean> {
  if (isLoopback(remote.host)) return false;
  if (externalHosts().length > 0 && !isOwnHost(local.host)) return true;
  if (isIP(address.host) !== 0) return false;
  return await resolveAll(address.host).then((hosts) => !hosts.includes(remote.host), () => false);
}

/**
 * Picks one address of a host. If the host has several, returns the first that accepts a TCP
 * connection on the port. If none does, returns the first address.
 *
 * @throws {Error} naming the host, if it has no address of that family.
 */
export async function resolveReachable({ host, port }: Address, family: 4 | 6): Promise<string> {
  const hostnames = await resolveAll(host, { family });
  if (hostnames.length === 1) return hostnames[0]!;
  try {
    using conn = await connectToAny(
      hostnames,
      (hostname, signal) => connect(hostname, port, signal),
      AbortSignal.timeout(PROBE_TIMEOUT_MS),
      Math.min(ATTEMPT_DELAY_MS, PROBE_TIMEOUT_MS / hostnames.length),
    );
    return conn.remoteAddr.hostname;
  } catch {
    return hostnames[0]!; // The host's firewall may allow only UDP.
  }
}

/**
 * Returns the first connection that any of the addresses accepts ("Happy Eyeballs", RFC 8305).
 * Attempts overlap: the next one starts after `delayMs`, or as soon as one fails.
 *
 * @throws The most informative error, once all attempts have failed.
 */
export async function connectToAny<Connection extends { close(): void }>(
  hostnames: readonly string[],
  connect: (hostname: string, signal: AbortSignal) => Promise<Connection>,
  signal: AbortSignal,
  delayMs: number,
): Promise<Connection> {
  const result = Promise.withResolvers<Connection>();
  const attempts: AbortController[] = [];
  const errors: unknown[] = [];
  let isConnected = false;
  let timer: ReturnType<typeof setTimeout> | undefined;

  function startNext(): void {
    clearTimeout(timer);
    const hostname = hostnames[attempts.length];
    if (hostname === undefined) return;
    const attempt = new AbortController();
    attempts.push(attempt);
    if (attempts.length < hostnames.length) timer = setTimeout(startNext, delayMs);
    connect(hostname, AbortSignal.any([signal, attempt.signal])).then((connection) => {
      if (isConnected) return connection.close();
      isConnected = true;
      clearTimeout(timer);
      for (const otherAttempt of attempts) if (otherAttempt !== attempt) otherAttempt.abort();
      result.resolve(connection);
    }, (error) => {
      if (isConnected) return;
      if (errors.push(error) === hostnames.length) result.reject(pickError(errors));
      else startNext();
    });
  }

  startNext();
  return await result.promise;
}

/**
 * Picks the most informative error. Callers take "connection refused" to mean that no server is
 * listening, so that error is picked only if every routable address refused.
 */
function pickError(errors: readonly unknown[]): unknown {
  const isRefused = (error: unknown) => error instanceof Deno.errors.ConnectionRefused;
  return errors.find((error) => !isRefused(error) && !isUnroutable(error)) ??
    errors.find(isRefused) ?? errors[0];
}

/** Whether this machine can't use the address at all, as when it has no IPv6. */
function isUnroutable(error: unknown): boolean {
  const { code, message } = error as Error & { readonly code?: string };
  return code === "EADDRNOTAVAIL" || code === "ENETUNREACH" ||
    /^Address family not supported/.test(message);
}

async function connect(hostname: string, port: number, signal: AbortSignal): Promise<Deno.TcpConn> {
  const conn = await Deno.connect({ hostname, port, signal });
  if (!isSelfConnection(conn)) return conn;
  conn.close();
  throw new Deno.errors.ConnectionRefused();
}

/** Runs the handshake and returns the encrypted stream. */
async function handshake(
  conn: Deno.TcpConn,
  authenticator: Authenticator,
  signal: AbortSignal,
): Promise<ByteStream> {
  const abort = () => conn.close();
  signal.addEventListener("abort", abort, { once: true });
  try {
    const host = unmapHost(conn.remoteAddr.hostname);
    const stream = await authenticator.cipher!.connect(
      conn,
      () => authenticator.recordRefusal(host, "changed"),
    );
    signal.throwIfAborted();
    return stream;
  } catch (error) {
    if (!signal.aborted) conn.close();
    throw error;
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

/**
 * Returns why a handshake has failed, and reports a mismatch of secrets. An open server closes the
 * connection without a word, as one that is stopping does, so only an unencrypted probe tells them
 * apart. Its reply proves nothing, and leads to nothing but an error.
 */
async function diagnoseHandshake(
  error: unknown,
  { hostname, port }: Deno.NetAddr,
  authenticator: Authenticator,
  isServer: boolean | undefined,
  signal: AbortSignal,
): Promise<Error> {
  const host = unmapHost(hostname);
  if (error instanceof RejectedError) {
    authenticator.onRefusedBy(host, "foreign", isServer);
    return error;
  }
  const reply = await connect(hostname, port, signal)
    .then((connection) => probeServer(connection, signal), () => new Uint8Array());
  if (identifyMpcommServer(reply) !== null) {
    authenticator.onRefusedBy(host, "sealed", isServer);
    return new RejectedError(remoteReason("sealed")!);
  }
  const server = identifyFromReply(reply);
  return server === null ? new NoHandshakeError(shortReason(error)) : new WrongServerError(server);
}

/**
 * Whether the socket is connected to itself. That can happen if no server listens on the target
 * port and the operating system picks the same port for our end. Such a connection would keep a
 * restarting server from binding the port.
 */
function isSelfConnection({ localAddr, remoteAddr }: Deno.TcpConn): boolean {
  return localAddr.port === remoteAddr.port && localAddr.hostname === remoteAddr.hostname;
}
