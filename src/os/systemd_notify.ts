/**
 * Notifies systemd of this process's state. Like sd_notify(3), it sends datagrams to the socket in
 * `NOTIFY_SOCKET`.
 */

/**
 * Matches a socket path, or `@` followed by an abstract socket's name. Other address types, which
 * virtual machines use to reach their hosts, are ignored.
 */
const SUPPORTED_ADDRESS = /^[/@]./;

/**
 * Sends a state such as `READY=1` to systemd. Does nothing without systemd.
 *
 * @throws {Error} if sending fails.
 */
export async function notifyServiceManager(
  state: string,
  address = Deno.env.get("NOTIFY_SOCKET") ?? "",
): Promise<void> {
  if (!SUPPORTED_ADDRESS.test(address)) return;
  const path = address.replace(/^@/, "\0");
  // Deno sends only from a bound socket, and an abstract address leaves no file.
  const localPath = `\0mpcomm-${crypto.randomUUID()}`;
  const socket = Deno.listenDatagram({ transport: "unixpacket", path: localPath });
  try {
    await socket.send(new TextEncoder().encode(state), { transport: "unixpacket", path });
  } finally {
    socket.close();
  }
}

/**
 * Until the process is ready, systemd's start timeout is extended by this much. The extension is
 * renewed when half of it has passed.
 */
const TIMEOUT_EXTENSION_MS = 3_600_000;

/** Reports a process's readiness to systemd: each change once, and in order. */
export class ServiceNotifier {
  readonly #onError: (error: Error) => void;
  readonly #address: string;
  #sendChain: Promise<void> = Promise.resolve();
  #status = "";
  #hasSentReady = false;
  #hasFailed = false;
  #extensionTimer: ReturnType<typeof setInterval> | undefined;

  /** `onError` is called for the first notification that fails. */
  constructor(onError: (error: Error) => void, address = Deno.env.get("NOTIFY_SOCKET") ?? "") {
    this.#onError = onError;
    this.#address = address;
  }

  /**
   * Sends `READY=1` the first time that the process is ready, and extends the start timeout until
   * then. systemd has no way to revoke readiness, so later changes appear only in the status text.
   */
  report(isReady: boolean, status: string): void {
    if (!SUPPORTED_ADDRESS.test(this.#address)) return;
    if (status !== this.#status) this.#send(`STATUS=${status.replaceAll("\n", " ")}`);
    this.#status = status;
    if (this.#hasSentReady) return;
    if (isReady) {
      this.#hasSentReady = true;
      clearInterval(this.#extensionTimer);
      this.#send("READY=1");
    } else if (this.#extensionTimer === undefined) {
      const extend = () => this.#send(`EXTEND_TIMEOUT_USEC=${TIMEOUT_EXTENSION_MS * 1000}`);
      this.#extensionTimer = setInterval(extend, TIMEOUT_EXTENSION_MS / 2);
      extend();
    }
  }

  /** Stops extending the start timeout. */
  stop(): void {
    clearInterval(this.#extensionTimer);
  }

  #send(state: string): void {
    this.#sendChain = this.#sendChain
      .then(() => notifyServiceManager(state, this.#address))
      .catch((error) => {
        if (!this.#hasFailed) this.#onError(error);
        this.#hasFailed = true;
      });
  }
}
