/** Probes and forwards a host's loopback ports through the master connection. */

import { startProgram } from "../../../os/subprocess.ts";
import { extractErrorLine, readTail } from "../child_output.ts";
import { waitOrKill } from "../launcher.ts";
import { BATCH_ARGS, SESSION_ARGS } from "./ssh_args.ts";
import { SSH_ERROR_EXIT_CODE } from "./ssh_errors.ts";

const CONTROL_TIMEOUT_MS = 5000;

export class SshPorts {
  readonly #hostName: string;
  readonly #controlSocket: string;

  /** @param socket The control socket of the master connection. */
  constructor(name: string, socket: string) {
    this.#hostName = name;
    this.#controlSocket = socket;
  }

  /**
   * Forwards a local port to the same port on the host, both on 127.0.0.1.
   *
   * @throws {Error} with a one-line message, if that fails.
   */
  async forward(port: number): Promise<void> {
    const address = `127.0.0.1:${port}`;
    const { code, stderr } = await this.#runSsh(["-O", "forward", "-L", `${address}:${address}`]);
    if (code !== 0) throw new Error(`port ${port} can't be forwarded: ${extractErrorLine(stderr)}`);
  }

  /**
   * Returns whether anything listens on the host's port.
   *
   * @throws {Error} with a one-line message, if port forwarding isn't allowed.
   */
  async isTaken(port: number): Promise<boolean> {
    const { code, stderr } = await this.#runSsh(["-W", `127.0.0.1:${port}`]);
    if (code !== SSH_ERROR_EXIT_CODE) return true;
    if (/refused/i.test(stderr)) return false;
    throw new Error(`ports can't be forwarded: ${extractErrorLine(stderr)}`);
  }

  /** Runs ssh on the control socket, without a remote script or input. */
  async #runSsh(
    extraArgs: readonly string[],
  ): Promise<{ readonly code: number; readonly stderr: string }> {
    const args = [
      // Skip the user's configuration, or -O forward would also request the forwards listed there.
      "-F",
      "none",
      "-S",
      this.#controlSocket,
      ...BATCH_ARGS,
      ...SESSION_ARGS,
      ...extraArgs,
      "--",
      this.#hostName,
    ];
    const stdio = { stdin: "null", stdout: "null", stderr: "piped" } as const;
    const child = startProgram("ssh", { args, ...stdio, detached: true });
    const stderr = readTail(child.stderr);
    await waitOrKill(child, CONTROL_TIMEOUT_MS);
    return { code: (await child.status).code, stderr: await stderr };
  }
}
