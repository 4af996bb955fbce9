/** Members of programs on real sockets, with streams in place of the programs. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { PassThrough, Writable } from "node:stream";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { Registration } from "../../../src/manager/host/manager_client.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { Waiter } from "../../waiter.ts";
import { TestProgram, withManager } from "./test_program.ts";

ioTest(
  "three programs read the same messages in the same order, regardless of sender",
  async () => {
    await withManager(async (group) => {
      await using a = await TestProgram.start({ name: "a", group });
      await using b = await TestProgram.start({ name: "b", group });
      await using c = await TestProgram.start({ name: "c", group, format: "msgpack" });
      for (const program of [a, b, c]) await program.untilTogether("a", "b", "c");
      for (let i = 0; i < 50; i++) {
        a.say({ multicast: `a ${i}` });
        b.say({ multicast: `b "\\ é ${i}` });
        c.input.write(encodeFrame({ multicast: `c ${i}` }));
      }
      for (const program of [a, b, c]) await program.until(() => program.texts.length === 150);
      assert.deepEqual(a.texts, b.texts);
      assert.deepEqual(a.texts, c.texts);
      const own = a.of("deliver").filter(({ sender }) => sender === "b");
      assert.deepEqual(own.map(({ seq }) => seq), Array.from({ length: 50 }, (_, i) => i + 1));
      assert.deepEqual(own.map(({ text }) => text)[7], 'b "\\ é 7');
    });
  },
);

ioTest(
  "binary messages arrive as they are, and in base64 where a program speaks JSON",
  async () => {
    await withManager(async (group) => {
      await using a = await TestProgram.start({ name: "a", group });
      await using b = await TestProgram.start({ name: "b", group, format: "msgpack" });
      for (const program of [a, b]) await program.untilTogether("a", "b");
      const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
      b.input.write(encodeFrame({ multicast: bytes }));
      for (const program of [a, b]) await program.until(() => program.texts.length === 1);
      assert.equal(a.of("deliver")[0]!.base64, bytes.toBase64());
      assert.deepEqual(b.of("deliver")[0]!.bytes, bytes);
    });
  },
);

ioTest(
  "a late joiner reads everything from the beginning, before its first view",
  async () => {
    await withManager(async (group) => {
      await using a = await TestProgram.start({ name: "a", group });
      await a.untilTogether("a");
      for (const text of ["one", "two", "three"]) a.say({ multicast: text });
      await a.until(() => a.texts.length === 3);
      await using b = await TestProgram.start({ name: "b", group });
      await b.untilTogether("a", "b");
      const types = b.events.map(({ event }) => event).filter((type) => type !== "waiting");
      assert.deepEqual(types, ["listening", "deliver", "deliver", "deliver", "view", "ready"]);
      assert.deepEqual(b.texts, ["one", "two", "three"]);
    });
  },
);

ioTest("with --from-now-on, joiners read no earlier messages", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group, keepsLog: false });
    await a.untilTogether("a");
    a.say({ multicast: "before" });
    await a.until(() => a.texts.length === 1);
    await using b = await TestProgram.start({ name: "b", group, keepsLog: false });
    await b.untilTogether("a", "b");
    a.say({ multicast: "after" });
    await b.until(() => b.texts.length > 0);
    assert.deepEqual(b.texts, ["after"]);
  });
});

ioTest("a process with a different order is refused, with a reason", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group });
    await using c = await TestProgram.start({ name: "c", group });
    for (const program of [a, c]) await program.untilTogether("a", "c");
    await using b = await TestProgram.start({ name: "b", group, order: "fifo" });
    await b.until(() => b.of("warning").length > 0 && b.of("waiting").length > 0);
    assert.match(
      String(b.of("warning")[0]!.reason),
      /^[ac] has a different --order or --from-now-on/,
    );
    assert.deepEqual(b.of("view"), []);
  });
});

ioTest(
  "no second group starts next to a member whose firewall refuses connections",
  async () => {
    await withManager(async (group) => {
      const udp = { host: "127.0.0.1", port: freePort() };
      const hidden = await Registration.open(group.manager, {
        name: "test/hidden",
        udp,
        control: { ...udp, port: 1 },
        region: null,
        lasting: true,
        isAddressForwarded: true,
      });
      await using a = await TestProgram.start({ name: "a", group });
      await a.until(() => a.of("waiting").length > 0);
      assert.deepEqual(a.of("waiting")[0]!.for, ["hidden"]);
      assert.deepEqual(a.of("view"), []);
      await hidden.close();
      await a.untilTogether("a");
    }, 600);
  },
);

ioTest("an invalid request is answered with the valid forms", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group });
    a.input.write('hello\n{"multicast":5}\n{"snapshot":1}\n{}\n[]\n\n');
    a.say({ multicast: "x".repeat(1_000_001) });
    await a.until(() => a.of("error").length === 6);
    const reasons = a.of("error").map(({ reason }) => String(reason));
    assert.match(reasons[0]!, /^line 1: this isn't a JSON object.*\{"multicast":"TEXT"\}/);
    assert.match(reasons[1]!, /^line 2: multicast takes a string/);
    assert.equal(reasons[2], "no snapshot was wanted");
    assert.match(reasons[3]!, /^line 4: one of these is expected/);
    assert.match(reasons[5]!, /^message 2 has 1000001 bytes/);
    a.say({ multicast: "at last" });
    await a.until(() => a.texts.length === 1);
    assert.equal(a.of("deliver")[0]!.seq, 3, "it counts like the program");
  });
});

ioTest("the end of a program's output leaves the group after its last message", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group });
    await using b = await TestProgram.start({ name: "b", group });
    for (const program of [a, b]) await program.untilTogether("a", "b");
    b.input.end('{"multicast":"one"}\n{"multicast":"the last word, without a line break"}');
    await b.member.stopRequested;
    await b.member.close();
    assert.equal(b.events.at(-1)!.event, "left");
    await a.untilTogether("a");
    assert.deepEqual(a.texts, ["one", "the last word, without a line break"]);
    assert.deepEqual(a.of("view").at(-1)!.departed, [{ name: "b", why: "left" }]);
  });
});

ioTest("requests after leave are refused", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group });
    await using b = await TestProgram.start({ name: "b", group });
    for (const program of [a, b]) await program.untilTogether("a", "b");
    b.input.write('{"multicast":"one"}\n{"leave":true}\n{"multicast":"two"}\n');
    await b.member.stopRequested;
    const closed = b.member.close();
    b.say({ multicast: "three" });
    await closed;
    await a.untilTogether("a");
    assert.deepEqual(a.texts, ["one"]);
    assert.equal(b.of("error").length, 2);
  });
});

ioTest("a program that exits before its member listens still leaves", async () => {
  await withManager(async (group) => {
    const input = new PassThrough();
    input.end();
    input.resume();
    await once(input, "end");
    await using a = await TestProgram.start({ name: "a", group, input });
    await a.member.stopRequested;
  });
});

ioTest("a program that keeps sending gets a pause event, and nothing is lost", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group });
    await using b = await TestProgram.start({ name: "b", group });
    for (const program of [a, b]) await program.untilTogether("a", "b");
    const text = "x".repeat(100_000);
    for (let i = 0; i < 200; i++) a.say({ multicast: `${i} ${text}` });
    await b.until(() => b.texts.length === 200);
    await a.until(() => a.of("resume").length === a.of("pause").length);
    assert.ok(a.of("pause").length > 0);
    const numbers = b.texts.map((each) => Number(String(each).split(" ")[0]));
    assert.deepEqual(numbers, Array.from({ length: 200 }, (_, i) => i));
  });
});

ioTest("the group waits for a program that doesn't read, until it does", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group });
    await using b = await TestProgram.start({ name: "b", group });
    for (const program of [a, b]) await program.untilTogether("a", "b");
    b.output.pause();
    const text = "x".repeat(500_000);
    for (let i = 0; i < 100; i++) a.say({ multicast: `${i} ${text}` });
    await a.until(() => a.of("pause").length > 0 && a.texts.length >= 30);
    const before = a.texts.length;
    assert.ok(before < 100, "it waits");
    await a.until(() => a.of("warning").length > 0);
    assert.match(String(a.of("warning")[0]!.reason), /^the program of b isn't reading fast enough/);
    assert.ok(b.member.stats.unreadBytes > 16 * 2 ** 20);
    b.output.resume();
    for (const program of [a, b]) await program.until(() => program.texts.length === 100);
  });
});

ioTest("a member that has left emits nothing more, regardless of further input", async () => {
  await withManager(async (group) => {
    const received: string[] = [];
    const changed = new Waiter();
    const output = new Writable({
      write() {
        // The program has stopped reading.
      },
    });
    const { input, member } = await TestProgram.start({
      name: "a",
      group,
      output,
      onEvent({ event }) {
        received.push(event);
        changed.notify();
      },
    });
    member.leave();
    const closed = member.close();
    await changed.until("goodbye", () => received.includes("left"));
    const heard = once(input, "data");
    input.write('{"multicast":"too late"}\n');
    await heard;
    assert.equal(received.at(-1), "left");
    output.destroy();
    await closed;
  });
});

ioTest({
  name: "a member that leaves immediately emits no waiting event afterwards",
  sanitizeOps: true, // It sees the timer for that.
  fn: () =>
    withManager(async (group) => {
      await using a = await TestProgram.start({ name: "a", group });
      await a.untilTogether("a");
      const { member } = await TestProgram.start({ name: "b", group, order: "fifo" });
      await member.close();
    }),
});
