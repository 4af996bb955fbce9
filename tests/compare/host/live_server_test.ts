import assert from "node:assert/strict";
import { setImmediate } from "node:timers";
import { LiveFeed, type LiveFeedOptions } from "../../../src/compare/host/live_feed.ts";
import { LiveServer } from "../../../src/compare/host/live_server.ts";
import { ioTest } from "../../permissions.ts";
import { inTime, poll } from "../../waiter.ts";

const LOOPBACK = { host: "127.0.0.1", port: 0 };

/** A server with a page, which ends with the test. */
async function open(options: LiveFeedOptions = {}) {
  const server = await LiveServer.open(LOOPBACK, "<p>the page</p>", options);
  return {
    server,
    feed: server.feed,
    port: Number(new URL(server.url).port),
    [Symbol.asyncDispose]: () => server.close(100),
  };
}

/** A viewer that records the messages it receives. */
class Viewer {
  readonly #reader: ReadableStreamDefaultReader<string>;
  text = "";

  private constructor(body: ReadableStream<Uint8Array<ArrayBuffer>>) {
    this.#reader = body.pipeThrough(new TextDecoderStream()).getReader();
  }

  static async open(url: string, headers: Record<string, string> = {}): Promise<Viewer> {
    const response = await fetch(new URL("/events", url), { headers });
    assert.equal(response.status, 200);
    assert.equal(response.headers.get("content-type"), "text/event-stream");
    return new Viewer(response.body!);
  }

  /** What the messages say that it has got so far. */
  get messages(): unknown[] {
    return this.text.split("\n\n").slice(0, -1)
      .map((event) => /^data: (.*)$/m.exec(event)?.[1])
      .filter((data) => data !== undefined).map((data) => JSON.parse(data));
  }

  /** The number of the newest message. */
  get lastId(): string {
    return [...this.text.matchAll(/^id: (.+)$/gm)].at(-1)![1]!;
  }

  /** Reads this many messages; by default, all of them. */
  async read(count = Infinity): Promise<unknown[]> {
    while (this.messages.length < count) {
      const { done, value } = await inTime(
        this.#reader.read(),
        `message ${this.messages.length + 1}`,
      );
      if (done) break;
      this.text += value;
    }
    return this.messages;
  }

  async leave(): Promise<void> {
    await this.#reader.cancel();
  }
}

/** The first line of the answer to a request that fetch would not send. */
async function ask(port: number, lines: readonly string[]): Promise<string> {
  using connection = await Deno.connect({ hostname: "127.0.0.1", port });
  await connection.write(new TextEncoder().encode(`${lines.join("\r\n")}\r\n\r\n`));
  const buffer = new Uint8Array(1024);
  const count = await connection.read(buffer);
  return new TextDecoder().decode(buffer.subarray(0, count ?? 0)).split("\r\n")[0]!;
}

/** Waits until so many look on. */
async function untilReaders(feed: LiveServer["feed"], count: number): Promise<void> {
  await poll(`${count} readers`, () => feed.readerCount === count);
}

/** Timers whose time comes when the test says so. */
function timersByHand(): { runAll(): void } & Disposable {
  const { setTimeout: set, clearTimeout: clear } = globalThis;
  const waiting = new Map<unknown, () => void>();
  const setByHand = (callback: () => void) => {
    const id = Symbol("timer");
    waiting.set(id, callback);
    return id;
  };
  Object.assign(globalThis, {
    setTimeout: setByHand,
    clearTimeout: (id: unknown) => void waiting.delete(id),
  });
  return {
    runAll: () => waiting.forEach((callback) => callback()),
    [Symbol.dispose]: () =>
      void Object.assign(globalThis, { setTimeout: set, clearTimeout: clear }),
  };
}

ioTest("a late viewer gets all retained messages, in order", async () => {
  await using live = await open();
  const { server, feed } = live;
  let isFirst = false;
  void feed.firstReader.then(() => isFirst = true);
  feed.publish({ n: 1 });
  const old = feed.publish({ n: 2 });
  feed.publish({ text: "three\nlines\r\n" });
  feed.withdraw(old);
  assert.equal(isFirst, false);
  const early = await Viewer.open(server.url);
  assert.equal(isFirst, true);
  assert.deepEqual(await early.read(2), [{ n: 1 }, { text: "three\nlines\r\n" }]);
  feed.publish({ n: 4 });
  const late = await Viewer.open(server.url);
  const all = [{ n: 1 }, { text: "three\nlines\r\n" }, { n: 4 }];
  assert.deepEqual(await early.read(3), all);
  assert.deepEqual(await late.read(3), all);
  feed.publish({ n: 5 });
  feed.end();
  assert.deepEqual(await early.read(), [...all, { n: 5 }]);
  assert.deepEqual(await late.read(), [...all, { n: 5 }]);
  assert.equal(feed.readerCount, 0);
});

ioTest(
  "a reconnecting viewer resumes, but starts from the beginning at another server",
  async () => {
    await using live = await open();
    const { server, feed } = live;
    for (let n = 1; n <= 3; n++) feed.publish({ n });
    const first = await Viewer.open(server.url);
    await first.read(3);
    await first.leave();
    feed.publish({ n: 4 });
    const headers = (id: string) => ({ "last-event-id": id });
    const again = await Viewer.open(server.url, headers(first.lastId));
    assert.deepEqual(await again.read(1), [{ n: 4 }]);
    const [token] = first.lastId.split("-");
    const foreign = ["00000000-2", "nonsense", `${token}-x`, "", `${token}--1`];
    const others = await Promise.all(foreign.map((id) => Viewer.open(server.url, headers(id))));
    const beyond = await Viewer.open(server.url, headers(`${token}-999999`));
    feed.end();
    assert.deepEqual(await beyond.read(), []);
    for (const other of others) assert.equal((await other.read()).length, 4);
    await again.read();
  },
);

/** Looks on and then reads nothing. */
async function stall(port: number): Promise<Deno.TcpConn> {
  const connection = await Deno.connect({ hostname: "127.0.0.1", port });
  const request = "GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n";
  await connection.write(new TextEncoder().encode(request));
  return connection;
}

/** Publishes more than all buffers on the way hold. */
function publishMuch(feed: LiveServer["feed"]): { readonly ids: number[]; readonly bytes: number } {
  const text = "x".repeat(1_000_000);
  const ids = Array.from({ length: 30 }, (_, n) => feed.publish({ n, text }));
  return { ids, bytes: text.length * ids.length };
}

ioTest("a stalled viewer is dropped", async () => {
  await using live = await open({ stallMs: 2000 });
  const { server, feed, port } = live;
  using _ = await stall(port);
  await untilReaders(feed, 1);
  const { ids } = publishMuch(feed);
  await untilReaders(feed, 0);
  for (const id of ids) feed.withdraw(id);
  feed.publish({ n: 31 });
  const next = await Viewer.open(server.url);
  assert.deepEqual(await next.read(1), [{ n: 31 }]);
  await next.leave();
});

ioTest("a viewer that has read everything may wait indefinitely", async () => {
  using timers = timersByHand();
  const feed = new LiveFeed();
  const reader = feed.read(null).getReader();
  const decoder = new TextDecoder();
  const next = async () => decoder.decode((await reader.read()).value);
  assert.match(await next(), /^retry: /);
  feed.publish({ n: 1 });
  assert.match(await next(), /"n":1/);
  const pending = next();
  await new Promise<void>((resolve) => setImmediate(resolve)); // It has asked for the next one.
  timers.runAll();
  assert.equal(feed.readerCount, 1);
  feed.publish({ n: 2 });
  assert.match(await pending, /"n":2/);
  await reader.cancel();
});

ioTest("a stalled viewer doesn't block the others", async () => {
  await using live = await open({ stallMs: 60_000 });
  const { server, feed, port } = live;
  using _ = await stall(port);
  await untilReaders(feed, 1);
  const { body } = await fetch(new URL("/events", server.url));
  const { bytes } = publishMuch(feed);
  const reader = body!.getReader();
  let got = 0;
  while (got < bytes) got += (await reader.read()).value!.length;
  assert.equal(feed.readerCount, 2);
  await reader.cancel();
});

ioTest("viewers are limited, and a slot is freed when one leaves", async () => {
  await using live = await open();
  const { server, feed } = live;
  const places = Array.from({ length: 16 }, () => Viewer.open(server.url));
  const [first, ...others] = await Promise.all(places);
  const refused = await fetch(new URL("/events", server.url));
  assert.equal(refused.status, 503);
  assert.match(await refused.text(), /too many viewers/);
  await first!.leave();
  await untilReaders(feed, 15);
  const next = await Viewer.open(server.url);
  feed.end();
  await next.read();
  for (const other of others) await other.read();
});

ioTest("the page is served only by address, and nothing else is served", async () => {
  await using live = await open();
  const { server, port } = live;
  const page = await fetch(server.url);
  assert.equal(await page.text(), "<p>the page</p>");
  assert.equal(page.headers.get("access-control-allow-origin"), null);
  assert.equal(page.headers.get("x-content-type-options"), "nosniff");
  server.setPage("<p>the report</p>");
  assert.equal(await (await fetch(server.url)).text(), "<p>the report</p>");

  const get = (path: string, ...headers: string[]) =>
    ask(port, [`GET ${path} HTTP/1.1`, ...headers, "Connection: close"]);
  for (const host of [`127.0.0.1:${port}`, "localhost", "LOCALHOST:9", "[::1]:80", "192.0.2.7"]) {
    assert.match(await get("/", `Host: ${host}`), / 200 /, host);
  }
  for (const host of ["example.com", `evil.test:${port}`, "127.0.0.1.evil.test", "", "[::1"]) {
    for (const path of ["/", "/events"]) {
      assert.match(await get(path, `Host: ${host}`), / 40[03] /, host);
    }
  }
  for (const path of ["/favicon.ico", "/events/", "/../etc/passwd", "//events", "/EVENTS"]) {
    assert.match(await get(path, "Host: localhost"), / 404 /, path);
  }
  for (const method of ["POST", "PUT", "DELETE", "OPTIONS", "HEAD"]) {
    assert.match(await ask(port, [`${method} / HTTP/1.1`, "Host: localhost"]), / 405 /, method);
  }
});

/** What a browser says of itself when it asks, and what of the page and the events it then gets. */
const ASKED: readonly (readonly [string, readonly string[], page: number, events: number])[] = [
  ["the page itself", ["Site: same-origin", "Mode: cors", "Dest: empty"], 200, 200],
  ["who types the address", ["Site: none", "Mode: navigate", "Dest: document"], 200, 403],
  ["a link elsewhere", ["Site: cross-site", "Mode: navigate", "Dest: document"], 200, 403],
  ["a link at another port", ["Site: same-site", "Mode: navigate", "Dest: document"], 200, 403],
  ["a frame elsewhere", ["Site: cross-site", "Mode: navigate", "Dest: iframe"], 403, 403],
  ["a frame at another port", ["Site: same-site", "Mode: navigate", "Dest: iframe"], 403, 403],
  ["a frame of its own", ["Site: same-origin", "Mode: navigate", "Dest: iframe"], 200, 403],
  ["a script elsewhere", ["Site: cross-site", "Mode: cors", "Dest: empty"], 403, 403],
  ["a script at another port", ["Site: same-site", "Mode: cors", "Dest: empty"], 403, 403],
  ["a picture elsewhere", ["Site: cross-site", "Mode: no-cors", "Dest: image"], 403, 403],
];

/** The same without Sec-Fetch-Site, which browsers omit for remote addresses. */
const ASKED_PLAINLY: typeof ASKED = [
  ["no browser", [], 200, 200],
  ["a script elsewhere", ["Origin: http://evil.test"], 403, 403],
  ["a script at another port", ["Origin: http://localhost:1"], 403, 403],
  ["a script of a page without an origin", ["Origin: null"], 403, 403],
  ["the page itself", ["Origin: http://localhost", "Accept: text/event-stream"], 200, 200],
  ["a frame", ["Accept: text/html,application/xhtml+xml,*/*;q=0.8"], 200, 403],
];

ioTest("other sites can link to the page, but neither frame it nor look on", async () => {
  await using live = await open();
  const { port, server } = live;
  const asked = ASKED.map(([who, words, ...codes]) =>
    [who, words.map((word) => `Sec-Fetch-${word}`), ...codes] as const
  );
  for (const [who, headers, page, events] of [...asked, ...ASKED_PLAINLY]) {
    for (const [path, code] of [["/", page], ["/events", events]] as const) {
      const lines = [`GET ${path} HTTP/1.1`, "Host: localhost", ...headers, "Connection: close"];
      assert.match(await ask(port, lines), new RegExp(` ${code} `), `${who}: ${path}`);
    }
  }
  const { headers, body } = await fetch(server.url);
  assert.equal(headers.get("x-frame-options"), "DENY");
  assert.match(headers.get("content-security-policy")!, /frame-ancestors 'none'/);
  await body!.cancel();
});

ioTest("it is asked for by the name that it was given, too", async () => {
  // No address as browsers write them, and no name either that a server would have to be asked for.
  const server = await LiveServer.open({ host: "127.1", port: 0 }, "");
  const port = Number(new URL(server.url).port);
  const get = (host: string) => ask(port, ["GET / HTTP/1.1", `Host: ${host}`, "Connection: close"]);
  assert.match(await get(`127.1:${port}`), / 200 /);
  assert.match(await get(`127.2.test:${port}`), / 403 /);
  assert.match(await get("1.127"), / 403 /);
  await server.close(1000);
});

ioTest("the server closes in time although a viewer has stalled", async () => {
  const { server, feed, port } = await open({ stallMs: 3_600_000 });
  const connection = await stall(port);
  await untilReaders(feed, 1);
  publishMuch(feed);
  await inTime(server.close(10), () => "end");
  assert.equal(feed.readerCount, 1);
  connection.close();
  await untilReaders(feed, 0);
});

ioTest("the server closes when the last viewer has everything", async () => {
  const server = await LiveServer.open(LOOPBACK, "");
  const viewer = await Viewer.open(server.url);
  server.feed.publish({ text: "x".repeat(5_000_000) });
  const closed = server.close(60_000);
  assert.equal((await viewer.read()).length, 1);
  await closed;
  await assert.rejects(fetch(server.url));
});

ioTest("a port that is taken is named, and IPv6 addresses have their brackets", async () => {
  await using live = await open();
  const { port } = live;
  await assert.rejects(
    LiveServer.open({ host: "127.0.0.1", port }, ""),
    { message: `Port ${port} on 127.0.0.1 is already in use` },
  );
  const six = await LiveServer.open({ host: "::1", port: 0 }, "six");
  assert.match(six.url, /^http:\/\/\[::1\]:\d+\/$/);
  assert.equal(await (await fetch(six.url)).text(), "six");
  await six.close(1000);
  const any = await LiveServer.open({ host: "0.0.0.0", port: 0 }, "any");
  assert.match(any.url, /^http:\/\/127\.0\.0\.1:\d+\/$/);
  await any.close(1000);
});

ioTest("in a closed group, the page and its events require the link's token", async () => {
  const server = await LiveServer.open(LOOPBACK, "<p>the page</p>", { requiresToken: true });
  const { origin, pathname } = new URL(server.url);
  assert.match(pathname, /^\/[\w-]{22}\/$/);
  assert.equal(await (await fetch(server.url)).text(), "<p>the page</p>");
  assert.equal(await (await fetch(server.url.slice(0, -1))).text(), "<p>the page</p>");
  for (const path of ["/", "/events", pathname.slice(0, -2), `/${"a".repeat(22)}/`]) {
    const { status, body } = await fetch(origin + path);
    await body?.cancel();
    assert.equal(status, 404, path);
  }
  const { status, body } = await fetch(new URL("events", server.url));
  assert.equal(status, 200);
  await body?.cancel();
  await server.close(1000);
});
