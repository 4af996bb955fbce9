import assert from "node:assert/strict";
import { once } from "node:events";
import { Writable } from "node:stream";
import { ProgramOutput } from "../../../src/member/host/program_output.ts";

const MIB = 2 ** 20;

/** A program that reads only when the test says so. */
class Reader {
  /** The reasons for which it was given up. */
  readonly failures: string[] = [];
  readonly output: ProgramOutput;
  readonly #stream = new Writable({ writev: (_, done) => this.#done = done });
  #done = () => {};
  #waitingBytes = 0;

  constructor(slackBytes?: number) {
    const waitingBytes = () => this.#waitingBytes;
    const channel = {
      get bufferedBytes() {
        return waitingBytes();
      },
      takeOutput: () => {
        const taken = new Uint8Array(this.#waitingBytes);
        this.#waitingBytes = 0;
        return taken;
      },
    };
    this.output = new ProgramOutput(this.#stream, channel, {
      onProgress() {},
      onTooSlow: (reason) => this.failures.push(reason),
    }, slackBytes);
  }

  /** Adds events of 1 MiB each. */
  add(count: number): void {
    for (let i = 0; i < count; i++) {
      this.#waitingBytes += MIB;
      this.output.takeChunkIfFull();
    }
    this.output.flush();
  }

  /** Like a socket, it takes all that the stream has at once. */
  async read(): Promise<void> {
    const drained = once(this.#stream, "drain");
    this.#done();
    await drained;
  }

  async close(): Promise<void> {
    await once(this.#stream.destroy(), "close");
  }
}

Deno.test("a program with a large backlog shows its progress, and is behind until it has read all", async () => {
  const reader = new Reader();
  const { output } = reader;
  reader.add(20);
  while (output.readBytes < 20 * MIB) {
    assert.ok(output.backlog.isLagging);
    const before = output.readBytes;
    await reader.read();
    assert.ok(output.readBytes > before && output.readBytes <= before + MIB);
  }
  assert.ok(!output.backlog.isLagging);
  assert.deepEqual(reader.failures, []);
});

Deno.test("a program that has closed its input isn't behind, and nothing is kept for it", async () => {
  const reader = new Reader();
  reader.add(20);
  await reader.close();
  reader.add(20);
  assert.deepEqual([reader.output.backlog.isLagging, reader.output.unreadBytes], [false, 0]);
});

Deno.test("a joiner's backlog may exceed a catch-up of any size by the slack, and no more", () => {
  const reader = new Reader(4 * MIB);
  reader.output.backlog.startCatchUp();
  reader.add(30);
  reader.output.backlog.limitCatchUp();
  reader.add(4);
  reader.output.backlog.limitCatchUp(); // Another view doesn't raise the bound.
  assert.equal(reader.failures.length, 0);
  reader.add(1);
  assert.match(reader.failures.join(), /^the program can't catch up: .* 4 MiB behind/);
  assert.equal(reader.output.unreadBytes, MIB, "only the event that it has begun to read is kept");
});
