/** Carries the requests of a process that is catching up over TCP, on one kept connection. */

import { type Address, formatAddress } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import { encodeFrame } from "../../../codec/framing.ts";
import type { Authenticator } from "../../../net/authenticator.ts";
import { connectTcp } from "../../../net/tcp_client.ts";
import type { TcpConnection } from "../../../net/tcp_connection.ts";
import type { FetchReply, FetchRequest } from "../../protocol/durable/messages.ts";
import { decodeFetchReply, MAX_FETCH_REPLY_BYTES } from "../../wire/durable_messages.ts";

/** A provider closes a connection after it has been idle for this long. */
const IDLE_TIMEOUT_MS: Millis = 60_000;

const STALL_REASON =
  "no answer on an open connection; if the path drops large packets, as a tunnel " +
  "may, lower the MTU of this machine's interface or route";

/** Whether the first message of a connection is a fetch. */
export function isFetchRequest(request: unknown): boolean {
  const { type } = Object(request);
  return type === "fetch-log" || type === "fetch-snapshot";
}

/** Answers requests until the connection closes, or `serve` throws. It may return a promise. */
export async function serveRequests(
  connection: TcpConnection,
  firstRequest: unknown,
  serve: (request: unknown) => unknown,
): Promise<void> {
  connection.setDeadline(IDLE_TIMEOUT_MS);
  for (let request = firstRequest; request !== undefined; request = await connection.receive()) {
    const frame = encodeFrame(await serve(request), MAX_FETCH_REPLY_BYTES);
    if (!await connection.sendFrame(frame)) return;
    // Free the frame now. The garbage collector would let dozens of them pile up.
    (frame.buffer as ArrayBuffer).transfer(0);
  }
}

interface OpenConnection {
  readonly addressText: string;
  readonly connection: Promise<TcpConnection>;
  readonly controller: AbortController;
  /** Set once `connection` has resolved. */
  established?: TcpConnection;
}

export class FetchClient {
  readonly #authenticator: Authenticator | undefined;
  /** The connection of the latest request. */
  #open: OpenConnection | null = null;
  #isBusy = false;

  constructor(authenticator: Authenticator | undefined) {
    this.#authenticator = authenticator;
  }

  /** How many bytes of the reply to the latest request have arrived. */
  get fetchedBytes(): number {
    return this.#open?.established?.pendingBytes ?? 0;
  }

  /**
   * Sends a request, and makes any earlier one fail.
   *
   * @throws {Error} with a one-line message.
   */
  async fetch(address: Address, request: FetchRequest): Promise<FetchReply> {
    if (this.#isBusy || this.#open?.addressText !== formatAddress(address)) this.close();
    const open = this.#open ??= this.#connect(address);
    this.#isBusy = true;
    try {
      const connection = open.established = await open.connection;
      void connection.send(request);
      const message = await connection.receive();
      if (message === undefined) throw new Error(connection.closeReason ?? "no answer");
      const reply = decodeFetchReply(message);
      if (this.#open === open) this.#isBusy = false;
      return reply;
    } catch (error) {
      if (this.#open !== open) throw new Error(open.established ? STALL_REASON : "no answer");
      this.close();
      throw error;
    }
  }

  close(): void {
    this.#open?.controller.abort();
    this.#open?.connection.then((connection) => connection.close(), () => {});
    this.#open = null;
    this.#isBusy = false;
  }

  #connect(address: Address): OpenConnection {
    const controller = new AbortController();
    const connection = connectTcp("member", address, {
      authenticator: this.#authenticator,
      signal: controller.signal,
      // `FetchTimer` gives up sooner, unless it has backed off behind a long queue.
      timeoutMs: IDLE_TIMEOUT_MS,
      maxFrameBytes: MAX_FETCH_REPLY_BYTES,
    });
    return { addressText: formatAddress(address), connection, controller };
  }
}
