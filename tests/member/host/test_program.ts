/** A member on real sockets, with streams in place of its program. */

import { PassThrough } from "node:stream";
import { FrameReader } from "../../../src/codec/framing.ts";
import { decodeValue } from "../../../src/codec/msgpack.ts";
import { ManagerServer } from "../../../src/manager/host/manager_server.ts";
import {
  ProgramMember,
  type ProgramMemberOptions,
} from "../../../src/member/host/program_member.ts";
import type { MemberPhase } from "../../../src/member/protocol/program_readiness.ts";
import { Authenticator } from "../../../src/net/authenticator.ts";
import { Waiter } from "../../waiter.ts";

/** An event that a program reads. */
export type Event = { readonly event: string } & Record<string, unknown>;

/** A program that says what the test wants, and remembers what it reads. */
export class TestProgram implements AsyncDisposable {
  readonly input = new PassThrough();
  readonly output = new PassThrough();
  readonly events: Event[] = [];
  member!: ProgramMember;
  phase: MemberPhase = "joining";
  /** Whether it answers `snapshot-wanted`, with the number of messages that it has read. */
  givesSnapshots = false;
  readonly #changed = new Waiter(() =>
    `last: ${JSON.stringify(this.events.slice(-3)).slice(0, 500)}`
  );

  static async start(
    options: Partial<ProgramMemberOptions> & Pick<ProgramMemberOptions, "name" | "group">,
  ): Promise<TestProgram> {
    const program = new TestProgram();
    const { format = "json" } = options;
    program.#read(format);
    program.member = await ProgramMember.open({
      authenticator: new Authenticator(),
      order: "lamport",
      failureTimeoutMs: 2000,
      keepsLog: true,
      startConditions: { policy: "first", hasRunBefore: false },
      format,
      title: "test",
      input: program.input,
      output: program.output,
      onPhase(phase) {
        program.phase = phase;
        program.#changed.notify();
      },
      ...options,
    });
    return program;
  }

  say(request: Record<string, unknown>): void {
    this.input.write(`${JSON.stringify(request)}\n`);
  }

  of(type: string): Event[] {
    return this.events.filter(({ event }) => event === type);
  }

  get texts(): unknown[] {
    return this.of("deliver").map(({ text }) => text);
  }

  /** Resolves once this holds. */
  async until(holds: () => boolean): Promise<void> {
    await this.#changed.until(String(holds), holds);
  }

  async untilTogether(...names: string[]): Promise<void> {
    const wanted = names.toSorted().join();
    await this.until(() => {
      const members = this.of("view").at(-1)?.members as string[] | undefined;
      return members?.toSorted().join() === wanted;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.member.close();
  }

  #hear(event: Event): void {
    this.events.push(event);
    if (event.event === "snapshot-wanted" && this.givesSnapshots) {
      this.say({ snapshot: this.texts.length });
    }
  }

  #read(format: "json" | "msgpack"): void {
    const frames = new FrameReader(2 ** 28);
    let rest = "";
    this.output.on("data", (bytes: Uint8Array) => {
      if (format === "msgpack") {
        frames.push(bytes);
        for (let frame = frames.read(); frame; frame = frames.read()) {
          this.events.push(decodeValue(frame) as Event);
        }
      } else {
        const lines = (rest + new TextDecoder().decode(bytes)).split("\n");
        rest = lines.pop()!;
        for (const line of lines) this.#hear(JSON.parse(line));
      }
      this.#changed.notify();
    });
  }
}

/** A group at a manager of its own. */
export async function withManager(
  test: (group: ProgramMemberOptions["group"] & { kind: "manager" }) => Promise<void>,
  leaseMs?: number,
): Promise<void> {
  // It has been there for long: nobody waits for members that it may have forgotten.
  const beginning = performance.now() - 60_000;
  let now = () => beginning;
  const manager = await ManagerServer.listen({ host: "127.0.0.1", port: 0 }, {
    now: () => now(),
    ...(leaseMs !== undefined && { leaseMs }),
  });
  now = () => performance.now();
  try {
    await test({ kind: "manager", manager: manager.address });
  } finally {
    await manager.close();
  }
}
