/** How closed groups treat members and attackers, over real sockets. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { encodeFrame } from "../../src/codec/framing.ts";
import { listMembers, ManagerUnavailableError } from "../../src/manager/host/manager_client.ts";
import { ManagerServer } from "../../src/manager/host/manager_server.ts";
import { Authenticator, type ByteStream } from "../../src/net/authenticator.ts";
import { type DatagramHandler, DatagramSocket } from "../../src/net/datagram_socket.ts";
import { createGroupCipher } from "../../src/net/encrypted_stream.ts";
import { identifyServer, SILENT_SERVER_TIMEOUT_MS } from "../../src/net/identify_server.ts";
import { PROBE_FRAME } from "../../src/net/server_probe.ts";
import { connectTcp } from "../../src/net/tcp_client.ts";
import type { TcpConnection } from "../../src/net/tcp_connection.ts";
import { TcpServer } from "../../src/net/tcp_server.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { inTime, Waiter } from "../waiter.ts";

const LOOPBACK = { host: "127.0.0.1", port: 0 };

/** An authenticator and its warnings. Without a secret it admits everyone. */
function newAuthenticator(
  secret: number | null,
): { authenticator: Authenticator; lines: string[] } {
  const lines: string[] = [];
  const seal = secret === null ? null : createGroupCipher(new Uint8Array(32).fill(secret));
  return {
    authenticator: new Authenticator(seal, ({ host, reason }) => lines.push(`${host} ${reason}`)),
    lines,
  };
}

async function echo(connection: TcpConnection): Promise<void> {
  for await (const message of connection) await connection.send(message);
}

/** Asks a server for an echo, and returns the reply or the failure. */
async function ask(
  server: TcpServer,
  authenticator: Authenticator,
  message: unknown,
): Promise<unknown> {
  try {
    using connection = await connectTcp("server", server.address, { authenticator });
    void connection.send(message);
    return await connection.receive();
  } catch (error) {
    return (error as Error).message;
  }
}

ioTest(
  "members of a closed group talk over sealed connections, in messages of any size",
  async () => {
    const server = await TcpServer.listen(LOOPBACK, echo, {
      authenticator: newAuthenticator(7).authenticator,
    });
    const { authenticator } = newAuthenticator(7);
    for (const bytes of [0, 1, 100, 16_383, 16_384, 16_385, 1_000_000]) {
      const message = new Uint8Array(bytes).map((_, i) => i);
      assert.deepEqual(await ask(server, authenticator, message), message, `${bytes} bytes`);
    }
    await server.close();
  },
);

ioTest(
  "what is written into a sealed connection at once is read at once, in its order",
  async () => {
    const server = await TcpServer.listen(LOOPBACK, echo, {
      authenticator: newAuthenticator(7).authenticator,
    });
    using connection = await connectTcp("server", server.address, {
      authenticator: newAuthenticator(7).authenticator,
    });
    for (let i = 0; i < 5000; i++) void connection.send(i);
    for (let i = 0; i < 5000; i++) assert.equal(await connection.receive(), i);
    await server.close();
  },
);

ioTest("a server closes cleanly just as a handshake completes", async () => {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const closed = Promise.withResolvers<void>();
  async function accept() {
    const conn = await listener.accept();
    const read = conn.read.bind(conn);
    let readCount = 0;
    conn.read = async (buffer) => {
      const length = await read(buffer);
      // The first read has the greeting, and the second one the record that ends the handshake.
      if (++readCount === 2) closed.resolve(server.close());
      return length;
    };
    return conn;
  }
  const server = new TcpServer(
    { addr: listener.addr, accept, close: () => listener.close() },
    echo,
    { authenticator: newAuthenticator(7).authenticator },
  );
  await Promise.all([ask(server, newAuthenticator(7).authenticator, "hello"), closed.promise]);
});

ioTest("the accepting side may send first", async () => {
  const greet = async (connection: TcpConnection) => void await connection.send("welcome");
  const server = await TcpServer.listen(LOOPBACK, greet, {
    authenticator: newAuthenticator(7).authenticator,
  });
  for (let i = 0; i < 50; i++) {
    using connection = await connectTcp("server", server.address, {
      authenticator: newAuthenticator(7).authenticator,
    });
    assert.equal(await connection.receive(), "welcome");
  }
  await server.close();
});

ioTest(
  "a client with no secret or the wrong one is notified, and so is the server's user",
  async () => {
    const { authenticator, lines } = newAuthenticator(7);
    const server = await TcpServer.listen(LOOPBACK, echo, { authenticator });
    const reason = "this group is closed: give its secret with --secret-file";
    assert.deepEqual(await ask(server, newAuthenticator(null).authenticator, "hello"), {
      type: "error",
      reason,
      request: "",
    });
    assert.match(
      String(await ask(server, newAuthenticator(8).authenticator, "hello")),
      /its secret is another one/,
    );
    await ask(server, newAuthenticator(8).authenticator, "again");
    await server.close();
    assert.deepEqual(lines, [
      "127.0.0.1 open",
      "127.0.0.1 foreign",
    ]);
    assert.deepEqual(authenticator.refusalCounts, { open: 1, foreign: 2 });
    assert.equal(server.counters.accepted, 0);
  },
);

ioTest("a client reports each kind of mismatch with its server", async () => {
  for (
    const [ours, theirs, reason] of [[7, null, "open"], [null, 7, "sealed"], [
      7,
      8,
      "foreign",
    ]] as const
  ) {
    const manager = await ManagerServer.listen(LOOPBACK, newAuthenticator(theirs));
    const { authenticator, lines } = newAuthenticator(ours);
    await assert.rejects(
      listMembers(manager.address, { authenticator }),
      (error) => !(error instanceof ManagerUnavailableError),
    );
    await manager.close();
    assert.deepEqual(lines, [`127.0.0.1 ${reason}`]);
  }
});

ioTest("a server that closes every connection isn't taken for an open one", async () => {
  const proxy = await TcpServer.listen(LOOPBACK, () => Promise.resolve());
  const { authenticator, lines } = newAuthenticator(7);
  await assert.rejects(listMembers(proxy.address, { authenticator }), ManagerUnavailableError);
  await proxy.close();
  assert.deepEqual(lines, []);
});

ioTest("a server that waits for a line break is named", async () => {
  const server = createServer((socket) => {
    socket.on("data", (data) => data[3] === 0x0a && data[0] === 0 && socket.end("HTTP/1.0 400"));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = { ...LOOPBACK, port: (server.address() as { port: number }).port };
  const options = { ...newAuthenticator(7), timeoutMs: 1000 };
  await assert.rejects(listMembers(address, options), /No manager at .*, but an HTTP server/);
  server.close();
});

for (const secret of [7, null]) {
  ioTest(`a server that is slow to answer the probe is named (secret ${secret})`, async () => {
    const reason = "Field type must be one of register, reconnect";
    const server = createServer((socket) => {
      socket.on("error", () => {}).once("data", (data) => {
        const isProbe = data.equals(PROBE_FRAME);
        const reply = () => socket.end(encodeFrame({ type: "error", reason }));
        setTimeout(reply, isProbe ? SILENT_SERVER_TIMEOUT_MS + 200 : 0);
      });
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = { ...LOOPBACK, port: (server.address() as { port: number }).port };
    await assert.rejects(
      listMembers(address, newAuthenticator(secret)),
      secret === null ? /No manager at .*, but a coordinator/ : /it has no secret/,
    );
    server.close();
  });
}

ioTest("a closed server doesn't take the probe after a timeout for an open process", async () => {
  const { authenticator, lines } = newAuthenticator(7);
  const server = await TcpServer.listen(LOOPBACK, echo, { authenticator });
  assert.equal(await identifyServer(server.address), null);
  await server.close();
  assert.deepEqual(lines, []);
});

Deno.test("each address is notified once a second, and outsiders don't end the warnings", () => {
  let now = 0;
  using cleanup = new DisposableStack();
  cleanup.adopt(performance.now, (original) => performance.now = original);
  performance.now = () => now;
  const { authenticator, lines } = newAuthenticator(null);
  const isNotified = (port: number) =>
    authenticator.takeNotice({ transport: "udp", hostname: "10.0.0.1", port }, "sealed") !== null;
  for (; now < 10_000; now += 1000) {
    assert.deepEqual([isNotified(1), isNotified(1), isNotified(2)], [true, false, true]);
  }
  for (let i = 0; i < 250; i++) authenticator.recordRefusal(`10.1.0.${i}`, "sealed");
  assert.equal(lines.length, 100);
  now += 60_000;
  authenticator.recordRefusal("10.0.0.1", "sealed");
  assert.equal(lines.at(-1), "10.0.0.1 sealed");
});

ioTest(
  "a replayed handshake is rejected, but only data after it counts as a refusal",
  async () => {
    const { authenticator } = newAuthenticator(7);
    const server = await TcpServer.listen(LOOPBACK, echo, { authenticator });
    const greeting = await recordGreeting(newAuthenticator(7).authenticator);
    for (const next of ["", "\x00\x14 is how a record of 20 begins"]) {
      using conn = await Deno.connect({ hostname: "127.0.0.1", port: server.address.port });
      await conn.write(greeting);
      assert.equal(await conn.read(new Uint8Array(100)), greeting.length, "the server answers");
      if (next !== "") await conn.write(bytes(next));
      await conn.closeWrite();
      assert.equal(await conn.read(new Uint8Array(1)), null);
    }
    {
      using conn = await Deno.connect({ hostname: "127.0.0.1", port: server.address.port });
      await conn.write(greeting.subarray(0, 30));
    }
    assert.equal(await ask(server, newAuthenticator(7).authenticator, "hello"), "hello");
    await server.close();
    // Members also give up in the middle of a handshake, as when their backlog ends.
    assert.deepEqual(authenticator.refusalCounts, { changed: 1 });
    assert.equal(server.counters.accepted, 1);
  },
);

/** The client's first handshake message. */
async function recordGreeting(authenticator: Authenticator): Promise<Uint8Array> {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { hostname: host, port } = listener.addr;
  const outcome = connectTcp("server", { host, port }, { authenticator }).then(
    () => "connected",
    String,
  );
  using conn = await listener.accept();
  const greeting = new Uint8Array(100);
  const count = await conn.read(greeting);
  await conn.write(greeting.subarray(0, 30));
  await conn.closeWrite();
  assert.match(await outcome, /too early/);
  listener.close();
  return greeting.subarray(0, count!);
}

ioTest("a thousand silent connections don't lock out a member", async () => {
  for (const secret of [null, 7]) {
    const { authenticator } = newAuthenticator(secret);
    const server = await TcpServer.listen(LOOPBACK, echo, { authenticator, maxConnections: 20 });
    const { host: hostname, port } = server.address;
    const attackers: Deno.TcpConn[] = [];
    for (let i = 0; i < 1000; i++) {
      attackers.push(await Deno.connect({ hostname, port }));
      if (attackers.length > 100) attackers.shift()!.close();
      if (i % 250 === 0) {
        assert.equal(await ask(server, newAuthenticator(secret).authenticator, i), i);
      }
    }
    assert.equal(await ask(server, newAuthenticator(secret).authenticator, "here"), "here");
    assert.ok(server.connectionCount <= 20);
    assert.ok(
      authenticator.refusalCounts.silent! > 900,
      `${authenticator.refusalCounts.silent} were dismissed`,
    );
    for (const attacker of attackers) attacker.close();
    await server.close();
  }
});

/** Opens sockets, each with its own authenticator, and collects what they receive. */
class Sockets implements AsyncDisposable {
  readonly #sockets: DatagramSocket[] = [];
  readonly #changed = new Waiter(() => `So far: ${this.heard}`);
  readonly heard: string[] = [];

  async open(name: string, authenticator: Authenticator): Promise<DatagramSocket> {
    const handler: DatagramHandler = {
      receive: (bytes) => {
        this.heard.push(`${name}: ${new TextDecoder().decode(bytes)}`);
        this.#changed.notify();
      },
      endTurn() {},
    };
    const socket = await DatagramSocket.open(LOOPBACK, handler, authenticator);
    this.#sockets.push(socket);
    return socket;
  }

  async until(line: string): Promise<void> {
    await this.#changed.until(line, () => this.heard.includes(line));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#sockets.map((socket) => socket.close()));
  }
}

const bytes = (text: string) => new TextEncoder().encode(text);

function addressOf({ address: { host: hostname, port } }: DatagramSocket): Deno.NetAddr {
  return { transport: "udp", hostname, port };
}

ioTest("sealed datagrams arrive in both directions", async () => {
  await using sockets = new Sockets();
  const [a, b] = [
    await sockets.open("a", newAuthenticator(7).authenticator),
    await sockets.open("b", newAuthenticator(7).authenticator),
  ];
  a.send(bytes("hello"), addressOf(b));
  await sockets.until("b: hello");
  b.send(bytes("reply"), addressOf(a));
  await sockets.until("a: reply");
});

ioTest("a socket changes its key when the clock jumps, as after restoring a snapshot", async () => {
  await using sockets = new Sockets();
  const a = await sockets.open("a", newAuthenticator(7).authenticator);
  const observer = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  using _ = { [Symbol.dispose]: () => observer.close() };
  const b = await sockets.open("b", newAuthenticator(7).authenticator);
  const [realDate, realNow] = [Date.now, performance.now.bind(performance)];
  const sendAt = (text: string, to: Deno.NetAddr, elapsedMs: number, jumpMs: number) => {
    Date.now = () => realDate() + elapsedMs + jumpMs;
    performance.now = () => realNow() + elapsedMs;
    try {
      a.send(bytes(text), to);
    } finally {
      Date.now = realDate;
      Reflect.deleteProperty(performance, "now");
    }
  };
  const sessionAt = async (elapsedMs: number, jumpMs: number) => {
    sendAt("anybody?", observer.addr as Deno.NetAddr, elapsedMs, jumpMs);
    const [ask] = await inTime(observer.receive(), "an ask");
    return ask.subarray(2, 14).toHex();
  };
  a.send(bytes("before"), addressOf(b));
  await sockets.until("b: before");

  const original = await sessionAt(0, 0);
  assert.equal(await sessionAt(60_000, 0), original, "after an idle minute");
  assert.equal(await sessionAt(61_000, 2000), original, "after a small correction");
  assert.notEqual(await sessionAt(62_000, 60_000), original);
  a.send(bytes("after"), addressOf(b));
  await sockets.until("b: after");
});

testWith("POSIX files")("clones of a process draw their sessions and keys from the kernel", () => {
  /** Returns the first bytes that a clone would send, if its kernel's generator gave `entropy`. */
  const startClone = (entropy: number) => {
    const { openSync } = Deno;
    const sent: string[] = [];
    const record = (bytes: Uint8Array) => void sent.push(bytes.toHex());
    const readSync = (bytes: Uint8Array) => bytes.fill(entropy).length;
    Deno.openSync = () => ({ readSync, [Symbol.dispose]() {} }) as unknown as Deno.FsFile;
    try {
      const cipher = newAuthenticator(7).authenticator.cipher!;
      const to = { transport: "udp", hostname: "127.0.0.1", port: 1 } as const;
      cipher.createDatagramCipher(record).seal(bytes("hello"), to, 0);
      const write = (bytes: Uint8Array) => new Promise<number>(() => record(bytes));
      void cipher.connect({ write } as ByteStream, () => {});
    } finally {
      Deno.openSync = openSync;
    }
    return sent;
  };
  const [ask, greeting] = startClone(1);
  assert.deepEqual(startClone(1), [ask, greeting]);
  assert.notEqual(startClone(2)[0], ask);
  assert.notEqual(startClone(2)[1], greeting);
});

ioTest("sockets with mismatched secrets warn once, on both sides", async () => {
  const cases = [
    [7, null, /open/, /sealed/],
    [null, 7, /sealed/, /open/],
    [8, 7, /foreign/, /foreign/],
  ] as const;
  for (const [mine, theirs, here, there] of cases) {
    const changed = Promise.withResolvers<void>();
    const lines: string[] = [];
    const notify = ({ reason }) => {
      lines.push(reason);
      if (lines.length === 2) changed.resolve();
    };
    await using sockets = new Sockets();
    const seal = (secret: number | null) =>
      secret === null ? null : createGroupCipher(new Uint8Array(32).fill(secret));
    const a = await sockets.open("a", new Authenticator(seal(mine), notify));
    const b = await sockets.open("b", new Authenticator(seal(theirs), notify));
    a.send(bytes("hello"), addressOf(b));
    await inTime(changed.promise, "warning on both sides");
    for (let i = 0; i < 20; i++) {
      a.send(bytes("hello"), addressOf(b));
      b.send(bytes("hello"), addressOf(a));
    }
    assert.match(lines[0]!, there);
    assert.match(lines[1]!, here);
    assert.deepEqual(sockets.heard, []);
    assert.equal(lines.length, 2);
  }
});
