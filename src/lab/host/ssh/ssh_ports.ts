/**
 * The ports of a host's 127.0.0.1, reached through the connection that is open.
 *
 * @module
 */

import { collect, lastLine } from "../child_output.ts";
import { endsWithin } from "../lab_place.ts";
import { SSH_FAILED } from "./ssh_reasons.ts";
import { startProgram } from "../../../core/host/subprocess.ts";

/** The longest time that a request to the connection takes. */
const CONTROL_MS = 5000;

/** Ports behind a connection. */
export class SshPorts {
  readonly #name: string;
  readonly #socket: string;

  /** Uses the connection with this socket. */
  constructor(name: string, socket: string) {
    this.#name = name;
    this.#socket = socket;
  }

  /**
   * Forwards a port of this machine to the same port there, both on 127.0.0.1.
   *
   * @throws {Error} in one line, if that isn't possible.
   */
  async forward(port: number): Promise<void> {
    const where = `127.0.0.1:${port}`;
    const { code, stderr } = await this.#control("forward", ["-L", `${where}:${where}`]);
    if (code !== 0) throw new Error(`port ${port} can't be forwarded: ${lastLine(stderr)}`);
  }

  /** Whether something listens at a port there.
   *
   * @throws {Error} in one line, if ssh may not look. */
  async isTaken(port: number): Promise<boolean> {
    const { code, stderr } = await this.#control(null, ["-W", `127.0.0.1:${port}`]);
    if (code !== SSH_FAILED) return true;
    if (/refused/i.test(stderr)) return false;
    throw new Error(`ports can't be forwarded: ${lastLine(stderr)}`);
  }

  /** Runs ssh without a script or input. */
  async #control(
    command: "forward" | null,
    words: readonly string[],
  ): Promise<{ readonly code: number; readonly stderr: string }> {
    const args = [
      ...(command === null ? [] : ["-O", command]),
      // Without the user's configuration: otherwise -O forward would also request the ports that it
      // forwards.
      "-F",
      "none",
      "-S",
      this.#socket,
      "-o",
      "BatchMode=yes",
      "-o",
      "LogLevel=ERROR",
      "-o",
      "ControlMaster=no",
      "-o",
      "ProxyCommand=false",
      ...words,
      "--",
      this.#name,
    ];
    const output = { stdin: "null", stdout: "null", stderr: "piped" } as const;
    const child = startProgram("ssh", { args, ...output, detached: true });
    const complaints = collect(child.stderr);
    await endsWithin(child, CONTROL_MS);
    return { code: (await child.status).code, stderr: await complaints };
  }
}
