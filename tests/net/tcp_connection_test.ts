import assert from "node:assert/strict";
import fc from "fast-check";
import { encodeFrame } from "../../src/codec/framing.ts";
import { type ConnectionOptions, TcpConnection } from "../../src/net/tcp_connection.ts";
import { joined } from "../codec/hex.ts";
import { ioTest } from "../permissions.ts";

const LOOPBACK = { hostname: "127.0.0.1", port: 0 };

/** A connection, and the raw socket at its other end. */
async function pair(
  options: ConnectionOptions = {},
  listen: { hostname: string; port: number } = LOOPBACK,
): Promise<{ ours: TcpConnection; theirs: Deno.TcpConn; [Symbol.dispose](): void }> {
  using listener = Deno.listen(listen);
  const [theirs, accepted] = await Promise.all([
    Deno.connect({ hostname: listener.addr.hostname, port: listener.addr.port }),
    listener.accept(),
  ]);
  const ours = new TcpConnection(accepted, options);
  return {
    ours,
    theirs,
    [Symbol.dispose]() {
      ours.close();
      try {
        theirs.close();
      } catch {
        // The test has closed it.
      }
    },
  };
}

async function writeAll(conn: Deno.TcpConn, bytes: Uint8Array): Promise<void> {
  for (let written = 0; written < bytes.length;) {
    written += await conn.write(bytes.subarray(written));
  }
}

async function readToEnd(conn: Deno.TcpConn): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of conn.readable) chunks.push(chunk);
  return joined(...chunks);
}

async function receiveAll(connection: TcpConnection): Promise<unknown[]> {
  return await Array.fromAsync(connection);
}

ioTest("messages come in order, split anywhere, until the other side closes", async () => {
  using both = await pair();
  const messages = Array.from({ length: 200 }, (_, i) => ({ i, text: "x".repeat(i) }));
  const received = receiveAll(both.ours);
  const stream = joined(...messages.map((message) => encodeFrame(message)));
  for (let from = 0; from < stream.length; from += 97) {
    await writeAll(both.theirs, stream.subarray(from, from + 97));
  }
  both.theirs.close();
  assert.deepEqual(await received, messages);
  assert.equal(both.ours.closeReason, "closed by the other side");
  assert.equal(both.ours.isMalformed, false);
});

ioTest(
  "a thousand writes of one byte, and then ten thousand frames in one write, are all read",
  async () => {
    using both = await pair();
    const frame = encodeFrame(null);
    const received = receiveAll(both.ours);
    for (let i = 0; i < 200; i++) {
      for (const byte of frame) await writeAll(both.theirs, Uint8Array.of(byte));
    }
    await writeAll(both.theirs, joined(...Array<Uint8Array>(10_000).fill(frame)));
    both.theirs.close();
    assert.equal((await received).length, 10_200);
  },
);

ioTest("what is sent arrives in order, whether it is awaited or not", async () => {
  using both = await pair();
  const arrived = readToEnd(both.theirs);
  const frames: Uint8Array[] = [];
  for (let i = 0; i < 500; i++) {
    frames.push(encodeFrame(i));
    const sent = both.ours.send(i);
    if (i % 7 === 0) assert.equal(await sent, true);
  }
  await both.ours.finish();
  assert.equal((await arrived).toHex(), joined(...frames).toHex());
});

ioTest("large and small messages that are sent together arrive in order", async () => {
  using both = await pair();
  const messages = [200_000, 1, 300_000, 2].map((size, i) => new Uint8Array(size).fill(i));
  const received = readToEnd(both.theirs);
  const sent = await Promise.all(messages.map((message) => both.ours.send(message)));
  both.ours.close();
  assert.deepEqual(sent, [true, true, true, true]);
  assert.deepEqual(await received, joined(...messages.map((message) => encodeFrame(message))));
});

ioTest("a message may be sent in answer after the other side has closed its half", async () => {
  using both = await pair();
  await writeAll(both.theirs, encodeFrame("question"));
  await both.theirs.closeWrite();
  assert.deepEqual(await receiveAll(both.ours), ["question"]);
  assert.equal(await both.ours.send("answer"), true);
  both.ours.close();
  assert.equal((await readToEnd(both.theirs)).toHex(), encodeFrame("answer").toHex());
});

ioTest("binaries of earlier messages stay as they were", async () => {
  using both = await pair();
  await writeAll(
    both.theirs,
    joined(encodeFrame(Uint8Array.of(1, 2)), encodeFrame(Uint8Array.of(3))),
  );
  const first = await both.ours.receive();
  await both.ours.receive();
  await writeAll(both.theirs, encodeFrame(new Uint8Array(1000).fill(9)));
  await both.ours.receive();
  assert.deepEqual(first, Uint8Array.of(1, 2));
});

ioTest(
  "a frame that breaks the rules ends the connection and is counted, after those before it",
  async () => {
    const cases: [string, Uint8Array, RegExp][] = [
      ["length 0", new Uint8Array(4), /^malformed: A frame announces 0 bytes$/],
      ["oversize", Uint8Array.of(0, 0, 1, 1), /^malformed: A frame announces 257 bytes/],
      ["http", new TextEncoder().encode("GET / HTTP/1.1\r\n\r\n"), /announces 1195725856 bytes/],
      ["not msgpack", Uint8Array.of(0, 0, 0, 1, 0xc1), /^malformed: Byte 0: 0xc1 is never used$/],
      [
        "two values",
        Uint8Array.of(0, 0, 0, 2, 1, 1),
        /^malformed: Byte 1: unexpected trailing bytes/,
      ],
      ["an extension", Uint8Array.of(0, 0, 0, 3, 0xd4, 0x72, 0x40), /extension types are refused/],
    ];
    for (const [name, bytes, reason] of cases) {
      using both = await pair({ maxFrameBytes: 256 });
      await writeAll(both.theirs, joined(encodeFrame("before"), bytes, encodeFrame("after")));
      assert.deepEqual(await receiveAll(both.ours), ["before"], name);
      assert.match(both.ours.closeReason ?? "", reason, name);
      assert.equal(both.ours.isMalformed, true, name);
      assert.equal(await both.ours.send("late"), false);
    }
  },
);

ioTest("a frame cut off by the end of the connection is malformed", async () => {
  for (const length of [1, 3, 4, 5]) {
    using both = await pair();
    await writeAll(both.theirs, encodeFrame("hello").subarray(0, length));
    both.theirs.close();
    assert.equal(await both.ours.receive(), undefined);
    assert.equal(both.ours.closeReason, "malformed: it ended in the middle of a frame");
    assert.equal(both.ours.isMalformed, true);
  }
});

ioTest("random bytes end the connection or are messages, and nothing throws", async () => {
  await fc.assert(
    fc.asyncProperty(fc.uint8Array({ maxLength: 300 }), async (bytes) => {
      using both = await pair();
      await writeAll(both.theirs, bytes);
      await both.theirs.closeWrite();
      await receiveAll(both.ours);
      assert.notEqual(both.ours.closeReason, null);
    }),
    { numRuns: 60 },
  );
});

ioTest("a silent client is cut off by its deadline", async () => {
  using both = await pair({ deadlineMs: 20 });
  assert.equal(await both.ours.receive(), undefined);
  assert.equal(both.ours.closeReason, "no message came within 20 ms");
  assert.equal((await readToEnd(both.theirs)).length, 0);
});

ioTest(
  "data that arrived while this process was paused is read, although the deadline has passed",
  async () => {
    using both = await pair({ deadlineMs: 30 });
    const received = both.ours.receive();
    await writeAll(both.theirs, encodeFrame("in time"));
    const end = performance.now() + 60;
    while (performance.now() < end);
    assert.equal(await received, "in time");
  },
);

ioTest(
  "a client that sends byte after byte and then nothing is cut off by its deadline",
  async () => {
    using both = await pair({ deadlineMs: 1000 });
    const received = both.ours.receive();
    for (const byte of encodeFrame("x".repeat(1000)).subarray(0, 200)) {
      await writeAll(both.theirs, Uint8Array.of(byte));
    }
    assert.equal(await received, undefined);
    assert.equal(both.ours.closeReason, "no message came within 1000 ms");
  },
);

ioTest("a client on a slow line has the time that its message takes", async () => {
  using both = await pair({ deadlineMs: 600, firstDeadlineMs: 500 });
  const message = "x".repeat(100_000);
  const frame = encodeFrame(message);
  const received = both.ours.receive();
  await writeAll(both.theirs, frame.subarray(0, 50_000));
  using silent = await pair({ deadlineMs: 800 });
  await silent.ours.receive(); // When this one is cut off, the first deadline is over.
  await writeAll(both.theirs, frame.subarray(50_000));
  assert.equal(await received, message, both.ours.closeReason ?? "");
  // The next one has a deadline of its own.
  assert.equal(await both.ours.receive(), undefined);
  assert.equal(both.ours.closeReason, "no message came within 600 ms");
});

ioTest(
  "the deadline counts from when a message is awaited, not while one is being handled",
  async () => {
    using both = await pair({ deadlineMs: 500 });
    await writeAll(both.theirs, joined(encodeFrame(1), encodeFrame(2)));
    assert.equal(await both.ours.receive(), 1);
    using slower = await pair({ deadlineMs: 600 });
    await slower.ours.receive(); // Handling beyond the deadline: when this one is cut off, it is over.
    assert.equal(await both.ours.receive(), 2);
    assert.equal(both.ours.closeReason, null);
  },
);

ioTest("a client that doesn't read what is sent to it is cut off by its deadline", async () => {
  using both = await pair({ deadlineMs: 50 });
  // Bytes that the kernel accepts extend the deadline, by at most a second for a message of this
  // size.
  const message = new Uint8Array(8000);
  let sent = 0;
  while (await both.ours.send(message)) sent++;
  assert.ok(sent < 10_000);
  assert.equal(both.ours.closeReason, "it read nothing within 50 ms");
});

ioTest("the send queue is bounded: overflowing it closes the connection", async () => {
  using both = await pair({ maxQueuedBytes: 5_100_000 });
  const sends: Promise<boolean>[] = [];
  for (let i = 0; i < 100 && both.ours.closeReason === null; i++) {
    sends.push(both.ours.send(new Uint8Array(1_000_000)));
  }
  assert.equal(
    sends.length,
    6,
    "five fit, the sixth doesn't: nothing can be written within this turn",
  );
  assert.match(both.ours.closeReason ?? "", /left more than 5100000 bytes unread/);
  assert.equal((await Promise.all(sends)).at(-1), false);
});

ioTest("a single message larger than the queue's limit is sent", async () => {
  using both = await pair({ maxQueuedBytes: 10 });
  const arrived = readToEnd(both.theirs);
  assert.equal(await both.ours.send("x".repeat(1000)), true);
  both.ours.close();
  assert.equal((await arrived).length, 4 + 3 + 1000);
});

ioTest("closing settles pending receives and sends", async () => {
  using both = await pair();
  const received = both.ours.receive();
  const sends = Array.from({ length: 10 }, () => both.ours.send(new Uint8Array(1_000_000)));
  both.ours.close();
  both.ours.close();
  assert.equal(await received, undefined);
  assert.equal((await Promise.all(sends)).includes(false), true);
  assert.equal(both.ours.closeReason, "closed here");
  assert.equal(await both.ours.send("late"), false);
  assert.equal(await both.ours.receive(), undefined);
});

ioTest("a reset by the other side ends the connection like any other end", async () => {
  using both = await pair();
  await both.ours.send("unread");
  // Closing with unread bytes makes the system send a reset.
  both.theirs.close();
  assert.equal(await both.ours.receive(), undefined);
  assert.match(
    both.ours.closeReason ?? "",
    /^(closed by the other side|connection reset by peer)$/,
  );
  while (await both.ours.send(new Uint8Array(100_000)));
  assert.equal(both.ours.isMalformed, false);
});

ioTest("a rejected peer gets its answer, and nothing more is received", async () => {
  using both = await pair();
  await writeAll(both.theirs, joined(encodeFrame("nonsense"), encodeFrame("more")));
  assert.equal(await both.ours.receive(), "nonsense");
  void both.ours.send("no");
  await both.ours.reject("nonsense isn't a request");
  assert.equal(await both.ours.receive(), undefined);
  assert.equal(both.ours.isMalformed, true);
  assert.equal(both.ours.closeReason, "nonsense isn't a request");
});

ioTest("a connection has one reader", async () => {
  using both = await pair();
  const first = both.ours.receive();
  await assert.rejects(both.ours.receive(), /already being read/);
  both.theirs.close();
  assert.equal(await first, undefined);
});

ioTest(
  "a message that can't be encoded is the caller's bug, and the connection stays open",
  async () => {
    using both = await pair({ maxFrameBytes: 100 });
    assert.throws(() => void both.ours.send(new Date()), TypeError);
    assert.throws(() => void both.ours.send("x".repeat(200)), RangeError);
    assert.equal(await both.ours.send("ok"), true);
  },
);

ioTest("both ends know each other's address, on IPv6 too", async () => {
  for (const hostname of ["127.0.0.1", "::1"]) {
    using both = await pair({}, { hostname, port: 0 });
    assert.deepEqual(both.ours.remote, { host: hostname, port: both.theirs.localAddr.port });
    assert.deepEqual(both.ours.local, { host: hostname, port: both.theirs.remoteAddr.port });
  }
});

ioTest("receiveAll switches to a large read buffer under load, and loses nothing", async () => {
  using listener = Deno.listen(LOOPBACK);
  const [theirs, accepted] = await Promise.all([
    Deno.connect({ hostname: listener.addr.hostname, port: listener.addr.port }),
    listener.accept(),
  ]);
  const bufferSizes = new Set<number>();
  const read = accepted.read.bind(accepted);
  accepted.read = (buffer) => {
    bufferSizes.add(buffer.length);
    return read(buffer);
  };
  using ours = new TcpConnection(accepted);
  const sent = Array.from({ length: 30 }, (_, i) => String(i).repeat(500));
  await writeAll(theirs, joined(...sent.map((message) => encodeFrame(message))));
  theirs.close();
  const received: unknown[] = [];
  await ours.receiveAll((body) => received.push(ours.decode(body)));
  assert.deepEqual(received, sent);
  assert.deepEqual([...bufferSizes], [4096, 65_536]);
});
