/**
 * A group whose store only grows: the member `away` is offline, so all messages stay, and the member
 * `online` logs them.
 */

import { pause } from "../../../src/os/pause.ts";
import { CoordinatorClient } from "../../../src/persistent/host/coordinator_client.ts";
import { endServer } from "./broker.ts";
import { EXECUTABLE } from "./executable.ts";

/** The two members of a running coordinator. Disposing of it ends the online one. */
export class BacklogGroup implements AsyncDisposable {
  readonly client: CoordinatorClient;
  readonly online: Deno.ChildProcess;

  /** Joins both, with their logs in this folder. Resolves when the online one is connected. */
  static async start(port: number, folder: string, executable = EXECUTABLE): Promise<BacklogGroup> {
    const join = (id: string, commands: string) => {
      const place = ["--coordinator", `127.0.0.1:${port}`, "--log", `${folder}/${id}.log`];
      const args = ["participant", "--id", id, ...place, "--quiet", "--exec", commands];
      return new Deno.Command(executable, { args, stdin: "null", stdout: "null" }).spawn();
    };
    if (!(await join("away", "join; quit").status).success) throw new Error("A member can't join");
    await using undo = new AsyncDisposableStack();
    const group = undo.use(new BacklogGroup(port, join("online", "join")));
    await group.untilCaughtUp();
    undo.move();
    return group;
  }

  private constructor(port: number, online: Deno.ChildProcess) {
    this.client = new CoordinatorClient({ host: "127.0.0.1", port });
    this.online = online;
  }

  /** Resolves when the online member has logged all messages. */
  async untilCaughtUp(): Promise<void> {
    for (;; await pause(20)) {
      const { members } = await this.client.status();
      if (members.some(({ connected, backlog }) => connected && backlog === 0)) return;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return endServer(this.online);
  }
}
