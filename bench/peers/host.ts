/** Where a benchmark starts a program: on this machine, or on an emulated one. */

/** A machine. */
export interface Host {
  readonly address: string;
  /** Starts a program whose stdin and stdout are piped. */
  spawn(command: string, args: readonly string[]): Deno.ChildProcess;
}

/** This machine, on loopback. */
export const LOCALHOST: Host = {
  address: "127.0.0.1",
  spawn: (command, args) =>
    new Deno.Command(command, { args: [...args], stdin: "piped", stdout: "piped" }).spawn(),
};
