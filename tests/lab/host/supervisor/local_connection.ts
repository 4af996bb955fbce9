import { SshPorts } from "../../../../src/lab/host/ssh/ssh_ports.ts";

/** A connection to this machine, in place of one through ssh. */
export class LocalConnection {
  closeReason: string | null = null;
  closesStdinOnKill = false;
  readonly #lost = Promise.withResolvers<string>();
  readonly #folder: string;
  readonly #children: Deno.ChildProcess[] = [];

  constructor(folder: string) {
    this.#folder = folder;
  }

  spawn(script: string): Deno.ChildProcess {
    const child = new Deno.Command("sh", {
      args: ["-c", script],
      env: { TMPDIR: this.#folder },
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
      detached: true,
    }).spawn();
    this.#children.push(child);
    return child;
  }

  /** Ends all that belongs to it, without a last word. */
  break(): void {
    this.closeReason = "it broke";
    for (const { pid } of this.#children) {
      try {
        Deno.kill(-pid, "SIGKILL");
      } catch {
        // It has ended already.
      }
    }
    this.#lost.resolve(this.closeReason);
  }

  readonly ports = new SshPorts("", "");
  untilLost = () => this.#lost.promise;
  explainTransportError = () => Promise.resolve(this.closeReason);
}
