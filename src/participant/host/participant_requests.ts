/**
 * Sends a participant's requests: `msend` over a persistent connection, and every other request
 * over a new one.
 */

import type { Millis } from "../../base/process.ts";
import {
  CoordinatorClient,
  type RequestOptions,
} from "../../persistent/host/coordinator_client.ts";
import { CoordinatorSelector } from "../../persistent/protocol/failover.ts";
import { RequestRouter } from "../../persistent/protocol/fencing.ts";
import type { Reply, Request } from "../../persistent/protocol/messages.ts";
import type { CoordinatorStatus } from "../../persistent/wire/persistent_messages.ts";
import type { ParticipantHostOptions } from "./participant_options.ts";
import { RequestStream } from "./request_stream.ts";

/** The timeout per coordinator for requests that aren't retried. */
const SINGLE_ATTEMPT_TIMEOUT_MS: Millis = 2000;

export class ParticipantRequests {
  readonly #options: ParticipantHostOptions;
  readonly #onWarning: (reason: string) => void;
  readonly selector: CoordinatorSelector;
  readonly #client: CoordinatorClient;
  readonly #router = new RequestRouter();
  #stream: RequestStream | null = null;
  #cancelController = new AbortController();

  /** @param onWarning Called with the reason why a request has had no reply yet. */
  constructor(options: ParticipantHostOptions, onWarning: (reason: string) => void) {
    this.#options = options;
    this.#onWarning = onWarning;
    this.selector = CoordinatorSelector.of(options.coordinator);
    this.#client = new CoordinatorClient(this.selector, options.authenticator);
  }

  /** Aborted by the next `cancel`. */
  get signal(): AbortSignal {
    return this.#cancelController.signal;
  }

  /**
   * Retries a request until a reply arrives.
   *
   * @throws {Error} with a one-line message on timeout.
   */
  async send(request: Request, timeoutMs: Millis | undefined): Promise<Reply> {
    const options = this.#retryOptions(timeoutMs);
    const route = this.#router.route(request);
    if (route === "own connection") return await this.#client.send(request, options);
    if (route === "reconnected stream") this.#stream?.reconnect();
    const { authenticator } = this.#options;
    const stream = this.#stream ??= new RequestStream(this.selector, {
      ...options,
      authenticator,
    });
    try {
      return await stream.send(request);
    } catch (error) {
      if (this.#stream === stream) this.#stream = null; // The stream has failed permanently.
      throw error;
    }
  }

  /** Returns the coordinator's status, or the error if no coordinator replies promptly. */
  status(): Promise<CoordinatorStatus | Error> {
    return this.#client.status(this.#singleAttemptOptions()).catch((error: Error) => error);
  }

  /** Sends a request to each coordinator at most once. Returns null if none replies promptly. */
  sendOnce(request: Request): Promise<Reply | null> {
    return this.#client.send(request, this.#singleAttemptOptions()).catch(() => null);
  }

  /** Like {@linkcode localHost}, but returns null if no coordinator is reached promptly. */
  localHostOnce(): Promise<string | null> {
    return this.#client.localHost(this.#singleAttemptOptions()).catch(() => null);
  }

  /** See {@linkcode CoordinatorClient.localHost}. */
  localHost(): Promise<string> {
    return this.#client.localHost(this.#retryOptions(this.#options.startTimeoutMs));
  }

  /** Abandons all pending requests. */
  cancel(): void {
    this.#cancelController.abort(new Error("cancelled"));
    this.#cancelController = new AbortController();
    void this.closeStream();
  }

  /** Closes the persistent connection. */
  async closeStream(): Promise<void> {
    const stream = this.#stream;
    this.#stream = null;
    await stream?.close();
  }

  #singleAttemptOptions(): RequestOptions {
    const timeoutMs = SINGLE_ATTEMPT_TIMEOUT_MS * this.selector.addresses.length;
    return { timeoutMs, isSingleAttempt: true, signal: this.signal };
  }

  #retryOptions(timeoutMs = this.#options.timeoutMs): RequestOptions {
    const onCause = (cause: string) =>
      this.#options.onEvent({ type: "warning", reason: `${cause}; trying again` });
    return { timeoutMs, signal: this.signal, onWarning: this.#onWarning, onCause };
  }
}
