/**
 * Identifies the server at a TCP port, so that a client that got an unexpected reply can report
 * what kind of server it reached.
 */

import type { Address } from "../base/address.ts";
import type { Authenticator } from "./authenticator.ts";
import { identifyFromReply, probeServer } from "./server_probe.ts";
import { openTcp } from "./tcp_client.ts";
import {
  airPlayHint,
  connectError,
  HandshakeTimeoutError,
  WrongServerError,
} from "./tcp_errors.ts";

/** The timeout for a server that may never reply. */
export const SILENT_SERVER_TIMEOUT_MS = 1000;

/** The timeout for a server that has just replied to something else, and may merely be busy. */
const REPLYING_SERVER_TIMEOUT_MS = 5000;

/**
 * Returns an error that names the server found instead of `expectedKind`, such as "manager".
 * Returns the original error if the server can't be identified, or is the expected one after all.
 */
export async function explainWrongServer(
  expectedKind: string,
  address: Address,
  error: Error,
  { authenticator, hasReplied }: { authenticator?: Authenticator | undefined; hasReplied: boolean },
): Promise<Error> {
  // A server of a text protocol waits for a line break, which a handshake doesn't have.
  const isSilent = error.cause instanceof HandshakeTimeoutError;
  const actualServer = await identifyServer(
    address,
    isSilent ? undefined : authenticator,
    hasReplied ? REPLYING_SERVER_TIMEOUT_MS : SILENT_SERVER_TIMEOUT_MS,
  );
  if (actualServer === null && !isSilent) error.message += airPlayHint(address.port);
  if (actualServer === null || actualServer.includes(expectedKind)) return error;
  return connectError(new WrongServerError(actualServer, { cause: error }), expectedKind, address);
}

/**
 * Describes the server at an address, such as "an HTTP server". Returns null if none is listening
 * or it can't be identified.
 */
export async function identifyServer(
  address: Address,
  authenticator?: Authenticator,
  timeoutMs = SILENT_SERVER_TIMEOUT_MS,
): Promise<string | null> {
  return await openTcp("server", address, { timeoutMs, authenticator }).then(
    async (connection) =>
      identifyFromReply(await probeServer(connection, AbortSignal.timeout(timeoutMs))),
    ({ cause }) => cause instanceof WrongServerError ? cause.message : null,
  );
}
