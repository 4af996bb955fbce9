import assert from "node:assert/strict";
import fc from "fast-check";
import { QueueFile } from "../../../src/participant/host/queue_file.ts";
import {
  MAX_QUEUE_MESSAGES,
  MessageQueue,
} from "../../../src/persistent/protocol/participant_queue.ts";
import { failFolderSyncs } from "../../failing_disk.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const TITLE = "# mpcomm queue 1 for a\n";
const bytesOf = (text: string) => new TextEncoder().encode(text);

/** What a new process finds in the queue of a log. */
async function found(log: string) {
  const queue = new QueueFile(log, "a");
  await queue.load();
  await queue.close();
  return queue.messages;
}

ioTest(
  "a queue is the same after a restart at any step, and its file is gone when it is empty",
  async () => {
    const step = fc.oneof(
      fc.uint8Array(),
      fc.constantFrom("markSending", "removeFirst", "restart"),
    );
    await fc.assert(
      fc.asyncProperty(fc.array(step), async (steps) => {
        using folder = new TemporaryFolder();
        let queue = new QueueFile(`${folder}/a.log`, "a");
        for (const [i, step] of [...steps, "restart" as const].entries()) {
          if (typeof step !== "string") await queue.add(`r${i}`, step);
          else if (step === "restart") {
            const { messages } = queue;
            await queue.close();
            await (queue = new QueueFile(`${folder}/a.log`, "a")).load();
            assert.deepEqual(queue.messages, messages);
          } else if (queue.messages.length > 0) await queue[step]();
          const names = [...Deno.readDirSync(`${folder}`)].map(({ name }) => name).filter((name) =>
            !name.endsWith("-lock")
          );
          assert.deepEqual(names, queue.messages.length === 0 ? [] : ["a.log.queue"]);
        }
        await queue.close();
      }),
      { numRuns: 30 },
    );
  },
);

ioTest("a queue of format 1 opens, also torn by a crash or saved by an editor", async () => {
  using folder = new TemporaryFolder();
  const whole = `${TITLE}+\tr1\tone\n?\tr2\ttwo\\n\n-\tr3\t\n`;
  const saved = `\ufeff${whole.replaceAll("\n", "\r\n")}\r\n`;
  for (const text of [whole, `${whole}-\tr4\tfo`, `${whole}\0\0\0ur\n`, saved]) {
    await Deno.writeTextFile(`${folder}/a.log.queue`, text);
    const queue = new QueueFile(`${folder}/a.log`, "a");
    await queue.load();
    assert.deepEqual(queue.messages[0], {
      request: "r2",
      payload: bytesOf("two\n"),
      mayHaveBeenSent: true,
    });
    await queue.add("r5", bytesOf("five"));
    await queue.removeFirst();
    await queue.close();
    assert.deepEqual((await found(`${folder}/a.log`)).map(({ request }) => request), ["r3", "r5"]);
  }
});

ioTest("a file that isn't this member's queue is refused, and stays as it is", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/a.log.queue`;
  for (
    const [text, reason] of [
      ["milk\neggs", /a\.log\.queue: it isn't the queue of a participant/],
      ["# mpcomm queue 1 for b\n", /it is the queue of b, not of a/],
      ["# mpcomm queue 2 of a\n", /format 2, which needs a later version/],
      [`${TITLE}-\tr1\0\0\n-\tr2\ttwo\n`, /line 2 is damaged/],
    ] as const
  ) {
    await Deno.writeTextFile(path, text);
    await assert.rejects(found(`${folder}/a.log`), reason);
    assert.equal(await Deno.readTextFile(path), text);
  }
});

ioTest(
  "a queue in use can't be opened again, and is rewritten if it is deleted",
  async () => {
    using folder = new TemporaryFolder();
    const queue = new QueueFile(`${folder}/a.log`, "a");
    await queue.add("r1", bytesOf("one"));
    await assert.rejects(found(`${folder}/a.log`), /another process is using it/);
    await Deno.remove(queue.path);
    await queue.add("r2", bytesOf("two"));
    await queue.close();
    assert.equal(await Deno.readTextFile(queue.path), `${TITLE}-\tr1\tone\n-\tr2\ttwo\n`);
  },
);

ioTest("a message that can't be written isn't queued", async () => {
  using folder = new TemporaryFolder();
  const queue = new QueueFile(`${folder}/a.log`, "a");
  await Deno.mkdir(`${queue.path}.new/in the way`, { recursive: true });
  await assert.rejects(queue.add("r1", bytesOf("one")), /^Error: Cannot write .*a\.log\.queue: /);
  assert.deepEqual(queue.messages, []);
});

Deno.test("a queue limits its messages and bytes", () => {
  for (
    const [count, bytes, limit] of [[MAX_QUEUE_MESSAGES, 0, /10000 messages/], [
      16,
      2 ** 20,
      /16 MiB/,
    ]] as const
  ) {
    const queue = new MessageQueue();
    const payload = new Uint8Array(bytes);
    while (queue.refusalReason(payload) === null) {
      queue.add({ request: "r", payload, mayHaveBeenSent: false });
    }
    assert.equal(queue.messages.length, count);
    assert.match(queue.refusalReason(payload)!, limit);
    queue.removeFirst();
    assert.equal(queue.refusalReason(payload), null);
  }
});

ioTest("a message is refused, and not kept, if the queue's folder can't be synced", async () => {
  using folder = new TemporaryFolder();
  const queue = new QueueFile(`${folder}/a.log`, "a");
  {
    using _disk = failFolderSyncs("EIO");
    await assert.rejects(queue.add("r1", bytesOf("one")), /Cannot write .*a\.log\.queue: injected/);
  }
  await queue.close();
  assert.deepEqual(await found(`${folder}/a.log`), []);
});
