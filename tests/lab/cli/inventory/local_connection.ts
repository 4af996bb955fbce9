import { writeText } from "../../../../src/lab/host/launcher.ts";

/** A connection to this machine, in place of one through ssh. */
export class LocalConnection {
  closeReason: string | null = null;
  closesStdinOnKill = false;
  readonly #lost = Promise.withResolvers<string>();
  readonly #env: Record<string, string>;
  readonly #uid: number | undefined;
  readonly #children: Deno.ChildProcess[] = [];

  constructor(env: Record<string, string>, uid?: number) {
    this.#env = env;
    this.#uid = uid;
  }

  spawn(script: string): Deno.ChildProcess {
    const child = new Deno.Command("/bin/sh", {
      args: ["-c", this.closeReason === null ? script : "exit 255"],
      env: this.#env,
      ...(this.#uid === undefined ? {} : { uid: this.#uid, cwd: "/" }),
      stdin: "piped",
      stdout: "piped",
      stderr: "piped",
      detached: true,
    }).spawn();
    this.#children.push(child);
    return child;
  }

  async run(script: string, { bytes } = { bytes: new Uint8Array() }): Promise<string> {
    const child = this.spawn(script);
    await writeText(child, new TextDecoder().decode(bytes));
    const { success, stdout, stderr } = await child.output();
    if (!success) throw new Error(new TextDecoder().decode(stderr).trim().split("\n").at(-1));
    return new TextDecoder().decode(stdout);
  }

  async *read(script: string): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode(await this.run(script));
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

  untilLost = () => this.#lost.promise;
  explainTransportError = () => Promise.resolve(this.closeReason);
}
