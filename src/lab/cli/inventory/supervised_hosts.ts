/**
 * Keeps a lab's remote processes running when a connection is lost, and reports each lost
 * connection to the user.
 */

import type { Millis } from "../../../base/process.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import type { RemoteLauncher } from "../../host/remote_launcher.ts";
import type { SshHost } from "../../host/ssh/ssh_host.ts";
import { SupervisedHost } from "../../host/supervisor/supervised_host.ts";
import type { InventoryHost } from "./inventory_file.ts";
import type { LabHosts } from "./lab_hosts.ts";

/**
 * A host stops all its processes after this long without contact with the lab. The timeout is long
 * enough for the user's laptop to sleep over lunch.
 */
const ORPHAN_TIMEOUT_MS: Millis = 7_200_000;
/** The environment variable that overrides the orphan timeout, in milliseconds. */
const ORPHAN_TIMEOUT_VARIABLE = "MPCOMM_LAB_SILENCE";
/**
 * The lab stops trying to reach the compare host after this many failed attempts during which other
 * hosts were reachable. In total, these attempts take one to eight minutes.
 */
const MAX_RECONNECT_ATTEMPTS = 30;

/** The hosts on which a lab runs supervised processes. */
export class SupervisedHosts {
  readonly #labHosts: Pick<LabHosts, "connect">;
  readonly #secret: string | null;
  readonly #terminal: Terminal;
  readonly #stopSignal: AbortSignal;
  readonly #maxAttempts: number;
  readonly #hosts = new Map<InventoryHost, SupervisedHost>();
  readonly #forwardedPorts = new Map<InventoryHost, number>();

  /**
   * @param secret The group's secret, as a line of a secret file; null if the group is open.
   * @param stop Cancels all attempts to reconnect.
   */
  constructor(
    labHosts: Pick<LabHosts, "connect">,
    secret: string | null,
    terminal: Terminal,
    stop: AbortSignal,
    maxAttempts = MAX_RECONNECT_ATTEMPTS,
  ) {
    this.#labHosts = labHosts;
    this.#secret = secret;
    this.#terminal = terminal;
    this.#stopSignal = stop;
    this.#maxAttempts = maxAttempts;
  }

  /** Returns a launcher for the executable `file` on a host. */
  createLauncher(host: InventoryHost, ssh: SshHost, file: string): RemoteLauncher {
    const abandonController = new AbortController();
    let failedAttempts = 0;
    const supervisedHost = new SupervisedHost(ssh, {
      secret: this.#secret,
      orphanTimeoutMs: Number(Deno.env.get(ORPHAN_TIMEOUT_VARIABLE)) || ORPHAN_TIMEOUT_MS,
      connect: async () => {
        try {
          return await this.#labHosts.connect(host);
        } catch (error) {
          failedAttempts = this.#isOtherHostConnected(host) ? failedAttempts + 1 : 0;
          // Without the comparison server, there won't be any results.
          if (failedAttempts === this.#maxAttempts && host.roles.has("compare")) {
            abandonController.abort();
          }
          throw error;
        }
      },
      stop: AbortSignal.any([this.#stopSignal, abandonController.signal]),
      onLost: (deadline) => {
        if (this.#stopSignal.aborted) return;
        this.#terminal.warn(
          `${host.host}: the connection was lost, but the run continues there: trying again until ` +
            formatTime(deadline),
        );
      },
      onReconnected: async (newConnection) => {
        failedAttempts = 0;
        this.#terminal.notice(`${host.host}: connected again`);
        const port = this.#forwardedPorts.get(host);
        if (port === undefined) return;
        await newConnection.ports.forward(port).catch(({ message }) => {
          this.#terminal.warn(`${host.host}: the live page can't be reached: ${message}`);
        });
      },
    });
    this.#hosts.set(host, supervisedHost);
    return supervisedHost.createLauncher(file, host.peer.host);
  }

  /** Returns whether another host is connected, which rules out a local network failure. */
  #isOtherHostConnected(host: InventoryHost): boolean {
    return this.#hosts.entries().some(([otherHost, { orphanDeadline }]) =>
      otherHost !== host && orphanDeadline === null
    );
  }

  /** Records a forwarded port, so that it is forwarded again after a reconnect. */
  recordForwardedPort(host: InventoryHost, port: number): void {
    this.#forwardedPorts.set(host, port);
  }

  /** Stops all remote processes, and warns about unreachable hosts. */
  async close(): Promise<void> {
    await Promise.all(this.#hosts.values().map((supervisedHost) => supervisedHost.close()));
    for (const [{ host }, { orphanDeadline }] of this.#hosts) {
      if (orphanDeadline === null) continue;
      this.#terminal.warn(
        `${host}: can't be reached; what the lab started there ends by itself by ${
          formatTime(orphanDeadline)
        }`,
      );
    }
  }
}

/** Formats a date as local `hh:mm`. */
function formatTime(date: Date): string {
  return date.toTimeString().slice(0, "hh:mm".length);
}
