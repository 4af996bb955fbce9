/**
 * A participant's way to its coordinators: a kept connection for `msend`, and one of its own for each
 * other request.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Reply, Request } from "../protocol/messages.ts";
import type { CoordinatorStatus } from "../wire/persistent_messages.ts";
import { CoordinatorChoice } from "./coordinator_choice.ts";
import { type AskOptions, CoordinatorClient } from "./coordinator_client.ts";
import type { ParticipantHostOptions } from "./participant_options.ts";
import { RequestStream } from "./request_stream.ts";

/** How long a request that isn't repeated waits for each coordinator. */
const STATUS_MS: Millis = 2000;

/** Sends a participant's requests. */
export class ParticipantRequests {
  readonly #options: ParticipantHostOptions;
  readonly #onTrouble: (reason: string) => void;
  readonly #choice: CoordinatorChoice;
  readonly #client: CoordinatorClient;
  #stream: RequestStream | null = null;
  #stopping = new AbortController();

  /** @param onTrouble Told why a request has no answer yet. */
  constructor(options: ParticipantHostOptions, onTrouble: (reason: string) => void) {
    this.#options = options;
    this.#onTrouble = onTrouble;
    this.#choice = CoordinatorChoice.of(options.coordinator);
    this.#client = new CoordinatorClient(this.#choice, options.door);
  }

  /** Whose turn it is among the coordinators. */
  get choice(): CoordinatorChoice {
    return this.#choice;
  }

  /** Aborted by the next `giveUp`. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Sends a request until it is answered.
   *
   * @throws {Error} in one line, if there is no answer. */
  async send(request: Request, patienceMs: Millis | undefined): Promise<Reply> {
    const patience = this.#patience(patienceMs);
    if (request.type !== "msend") {
      // An attempt may still be under way, which the next message must not overtake.
      return await this.#client.ask(request, patience).finally(() => this.#stream?.reconnect());
    }
    const { door } = this.#options;
    const stream = this.#stream ??= new RequestStream(this.#choice, { ...patience, door });
    try {
      return await stream.send(request);
    } catch (error) {
      if (this.#stream === stream) this.#stream = null; // It has failed for good.
      throw error;
    }
  }

  /** The coordinator's status, or why none gives it soon. */
  status(): Promise<CoordinatorStatus | Error> {
    return this.#client.status(this.#once()).catch((error: Error) => error);
  }

  /** The coordinator's status, with the patience of a command that goes online.
   *
   * @throws {Error} in one line, if there is no answer. */
  awaitStatus(): Promise<CoordinatorStatus> {
    return this.#client.status(this.#patience(this.#options.startPatienceMs));
  }

  /** Sends a request to each coordinator at most once; null if none answers soon. */
  sendOnce(request: Request): Promise<Reply | null> {
    return this.#client.ask(request, this.#once()).catch(() => null);
  }

  /** Like {@linkcode localHost}; null if no coordinator is reached soon. */
  localHostOnce(): Promise<string | null> {
    return this.#client.localHost(this.#once()).catch(() => null);
  }

  /** See {@linkcode CoordinatorClient.localHost}. */
  localHost(): Promise<string> {
    return this.#client.localHost(this.#patience(this.#options.startPatienceMs));
  }

  /** Abandons all requests that have no answer yet. */
  giveUp(): void {
    this.#stopping.abort(new Error("given up"));
    this.#stopping = new AbortController();
    void this.dropStream();
  }

  /** Closes the kept connection. */
  async dropStream(): Promise<void> {
    const stream = this.#stream;
    this.#stream = null;
    await stream?.close();
  }

  #once(): AskOptions {
    const patienceMs = STATUS_MS * this.#choice.addresses.length;
    return { patienceMs, isOnce: true, signal: this.signal };
  }

  #patience(patienceMs = this.#options.patienceMs) {
    const onCause = (cause: string) =>
      this.#options.onEvent({ type: "warning", reason: `${cause}; trying again` });
    return { patienceMs, signal: this.signal, onTrouble: this.#onTrouble, onCause };
  }
}
