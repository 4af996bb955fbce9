/** The coordinator: requests, sessions, deliveries, failures of the store, and restarts. */

import assert from "node:assert/strict";
import type { CoordinatorOptions } from "../../../src/persistent/protocol/coordinator.ts";
import { MAX_MEMBERS } from "../../../src/persistent/protocol/messages.ts";
import { stepUntil } from "../../bounded_loops.ts";
import { CoordinatorHost, reasonOf } from "./coordinator_host.ts";

/** A coordinator with A online, and A's delivery connection. */
function withA(options?: Partial<CoordinatorOptions>): { host: CoordinatorHost; link: number } {
  const host = new CoordinatorHost(options);
  return { host, link: host.join("A") };
}

// --- ordering

Deno.test("a request is committed, then answered, then performed", () => {
  const { host } = withA();
  host.takeWords();
  host.ask({ type: "msend", id: "A", request: "x" });
  assert.deepEqual(host.takeWords(), []);
  assert.equal(host.log.lastSeq, 1);
  host.endTurn();
  assert.deepEqual(host.takeWords(), ["ok x", "deliver 1"]);
});

Deno.test("a turn is one batch: all requests are answered, then all messages are pushed together", () => {
  const host = new CoordinatorHost();
  const a = host.join("A");
  const b = host.join("B", "register", 2);
  host.takeWords();
  for (const id of ["A", "B", "A"]) host.ask({ type: "msend", id });
  host.endTurn();
  assert.deepEqual(host.takeWords(), ["ok r3", "ok r4", "ok r5", "deliver 1 2 3", "deliver 1 2 3"]);
  assert.equal(host.pages.get(a)![0], host.pages.get(b)![0], "the same array for both");
});

Deno.test("a crash before the commit leaves nothing; one after it leaves the message", () => {
  const { host } = withA();
  host.ask({ type: "msend", id: "A", request: "x" });
  host.restart();
  assert.equal(host.log.lastSeq, 0);
  host.grant({ type: "msend", id: "A", request: "x", text: "again" });
  host.restart();
  assert.deepEqual(host.texts(host.open("A")), ["again"]);
});

// --- messages

Deno.test("the sender gets its own message", () => {
  const { host, link } = withA();
  host.send("A", "mine");
  assert.deepEqual(host.texts(link), ["mine"]);
});

Deno.test("messages are opaque: empty, with commands in them, with line breaks and NUL", () => {
  const { host, link } = withA();
  const texts = ["", "quit", "disconnect", " \t two  spaces ", "a\r\nb\0c", "žluťoučký 🐎"];
  for (const text of texts) host.send("A", text);
  assert.deepEqual(host.texts(link), texts);
});

Deno.test("a duplicate request is executed once and gets the same answer", () => {
  const { host, link } = withA();
  const first = host.do({ type: "msend", id: "A", request: "x", text: "once" });
  assert.deepEqual(host.do({ type: "msend", id: "A", request: "x", text: "once" }), first);
  host.ask({ type: "msend", id: "A", request: "y", text: "twice in a turn" });
  host.ask({ type: "msend", id: "A", request: "y", text: "twice in a turn" });
  host.endTurn();
  assert.deepEqual(host.texts(link), ["once", "twice in a turn"]);
});

Deno.test("the same request ID from another member is a different request", () => {
  const { host } = withA();
  host.join("B", "register", 2);
  assert.equal(host.grant({ type: "msend", id: "A", request: "1" }), 1);
  assert.equal(host.grant({ type: "msend", id: "B", request: "1" }), 2);
});

Deno.test("a duplicate is recognized after a restart, however long that took", () => {
  const { host } = withA();
  host.grant({ type: "msend", id: "A", request: "x" });
  host.restart(host.now + 86_400_000);
  host.wait(100_000);
  assert.equal(host.grant({ type: "msend", id: "A", request: "x" }), 1);
  assert.equal(host.log.lastSeq, 1);
});

Deno.test("a retry succeeds although its sender went offline in the meantime", () => {
  const { host } = withA();
  host.grant({ type: "msend", id: "A", request: "x" });
  host.grant({ type: "disconnect", id: "A" });
  assert.equal(host.grant({ type: "msend", id: "A", request: "x" }), 1);
});

Deno.test("a retried registration doesn't start a second session", () => {
  const host = new CoordinatorHost();
  host.join("B", "register", 2);
  host.grant({ type: "register", id: "A", request: "x" });
  host.send("B", "for A");
  host.grant({ type: "register", id: "A", request: "x" });
  assert.deepEqual(host.texts(host.open("A")), ["for A"]);
});

Deno.test("a late copy of a registration doesn't undo a disconnection", () => {
  const host = new CoordinatorHost();
  host.grant({ type: "register", id: "A", request: "x" });
  host.grant({ type: "disconnect", id: "A" });
  host.grant({ type: "register", id: "A", request: "x" });
  assert.equal(host.coordinator.members(host.now)[0]!.state, "offline");
});

Deno.test("old answers are forgotten, but not before five minutes", () => {
  const { host, link } = withA();
  host.grant({ type: "msend", id: "A", request: "x" });
  host.acknowledge(link, 1);
  host.wait(299_000);
  assert.equal(host.grant({ type: "msend", id: "A", request: "x" }), 1);
  host.wait(100_000);
  assert.equal(host.log.findCachedReply("A x"), undefined);
});

// --- membership

const REFUSALS = [
  ["disconnect", null, "A is not registered: register first"],
  ["reconnect", null, "A is not registered: register first"],
  ["deregister", null, "A is not registered: register first"],
  ["msend", null, "A is not registered: register first"],
  ["msend", "disconnect", "A is offline: reconnect first"],
  ["disconnect", "disconnect", "A is already offline"],
  ["msend", "deregister", "A is not registered: register first"],
  ["reconnect", "deregister", "A is not registered: register first"],
  ["disconnect", "deregister", "A is not registered: register first"],
  ["deregister", "deregister", "A is not registered: register first"],
] as const;

for (const [type, after, reason] of REFUSALS) {
  Deno.test(`${type} ${after === null ? "before register" : `after ${after}`} is refused`, () => {
    const host = new CoordinatorHost();
    if (after !== null) {
      host.join("A");
      host.grant({ type: after, id: "A" });
    }
    const before = host.log.lastSeq;
    assert.equal(reasonOf(host.do({ type, id: "A" })), reason);
    assert.equal(host.log.lastSeq, before);
  });
}

Deno.test("register delivers no earlier messages, not even those in flight", () => {
  const host = new CoordinatorHost();
  host.join("B", "register", 2);
  host.send("B", "before");
  const link = host.join("A");
  assert.deepEqual(host.texts(link), []);
  host.send("B", "between");
  host.grant({ type: "disconnect", id: "A" });
  host.send("B", "missed");
  const again = host.join("A", "register");
  host.send("B", "after");
  assert.deepEqual(host.texts(again), ["after"]);
});

Deno.test("a deregistered member never gets the messages sent in the meantime", () => {
  const host = new CoordinatorHost();
  host.join("B", "register", 2);
  const first = host.join("A");
  host.grant({ type: "deregister", id: "A" });
  assert.equal(host.closed.get(first), "left");
  host.send("B", "missed");
  const second = host.join("A");
  host.send("B", "after");
  assert.deepEqual(host.texts(second), ["after"]);
});

Deno.test("in one turn, a message before a registration isn't for it, one after it is", () => {
  const host = new CoordinatorHost();
  host.join("B", "register", 2);
  host.ask({ type: "msend", id: "B", text: "before" });
  host.ask({ type: "register", id: "A" });
  host.ask({ type: "msend", id: "B", text: "after" });
  host.endTurn();
  assert.deepEqual(host.texts(host.open("A")), ["after"]);
});

Deno.test("a member that reconnects on another port is dialled there, not at the old one", () => {
  const host = new CoordinatorHost();
  host.join("A", "register", 7);
  host.grant({ type: "disconnect", id: "A" });
  host.join("A", "reconnect", 8);
  assert.deepEqual(host.attempts.map(({ address }) => address.port), [7, 8]);
  host.wait(60_000);
  assert.equal(host.attempts.filter(({ address }) => address.port === 7).length, 1);
});

Deno.test("the number of members is limited", () => {
  const host = new CoordinatorHost();
  for (let i = 0; i < MAX_MEMBERS; i++) host.ask({ type: "register", id: `m${i}` });
  host.endTurn();
  assert.match(reasonOf(host.do({ type: "register", id: "A" })), /already 1000 members/);
  host.grant({ type: "register", id: "m0", takeOver: true });
  host.grant({ type: "deregister", id: "m0" });
  host.grant({ type: "register", id: "A" });
});

// --- two processes with one ID

for (const type of ["register", "reconnect"] as const) {
  Deno.test(`${type} at another address is refused while the first process is alive`, () => {
    const host = new CoordinatorHost();
    const link = host.join("A", "register", 7);
    host.wait(2000);
    host.acknowledge(link, 0);
    host.wait(2000);
    const reply = host.do({ type, id: "A", port: 8 });
    assert.equal(reasonOf(reply), "A is already online at h:7");
    assert.equal(host.closed.size, 0);
  });

  Deno.test(`${type} takes over if takeOver is set`, () => {
    const host = new CoordinatorHost();
    host.join("B", "register", 2);
    const first = host.join("A", "register", 7);
    host.grant({ type, id: "A", port: 8, takeOver: true });
    assert.equal(host.closed.get(first), "replaced");
    const second = host.open("A");
    host.send("B", "to the second");
    assert.deepEqual([host.texts(first), host.texts(second)], [[], ["to the second"]]);
  });

  Deno.test(`${type} needs no take-over once the first process is dead`, () => {
    const host = new CoordinatorHost();
    host.drop(host.join("A", "register", 7));
    host.grant({ type, id: "A", port: 8 });
    host.open("A");
    host.wait(3001); // Silent until the heartbeat timeout.
    host.grant({ type, id: "A", port: 9 });
  });
}

Deno.test("a second process is refused before the first one's connection is up, too", () => {
  const host = new CoordinatorHost();
  host.grant({ type: "register", id: "A", port: 7 });
  assert.match(reasonOf(host.do({ type: "register", id: "A", port: 8 })), /online at h:7/);
});

Deno.test("a replaced process can't disconnect its replacement", () => {
  const host = new CoordinatorHost();
  host.grant({ type: "register", id: "A", port: 7, request: "first" });
  host.grant({ type: "register", id: "A", port: 8, request: "second", takeOver: true });
  for (const type of ["disconnect", "deregister", "msend"] as const) {
    const reply = host.do({ type, id: "A", session: "first" });
    assert.equal(reasonOf(reply), "Another process has taken over A");
  }
  host.grant({ type: "disconnect", id: "A", session: "second" });
});

for (const type of ["disconnect", "deregister"] as const) {
  Deno.test(`${type} without a session is refused while the member has a live process`, () => {
    const host = new CoordinatorHost();
    const link = host.join("A", "register", 7);
    const reply = host.do({ type, id: "A", session: null });
    assert.equal(reasonOf(reply), `A is online at h:7: only the process there can ${type} it`);
    assert.equal(reply.type === "error" && reply.standing, "online");
    assert.equal(host.closed.size, 0);
    host.drop(link);
    host.grant({ type, id: "A", session: null });
  });
}

Deno.test("a take-over of a live process loses nothing, whatever td is", () => {
  const { host, link } = withA({ tdMs: 0 });
  host.send("A", "on its way");
  host.wait(2000);
  host.grant({ type: "reconnect", id: "A", port: 8, takeOver: true });
  assert.deepEqual(host.texts(host.open("A")), ["on its way"]);
  host.acknowledge(link, 1); // The old process: its log isn't that of the new one.
  assert.equal(host.coordinator.members(host.now)[0]!.backlog, 1);
});

// --- delivery connections

Deno.test("a failed connection is retried with a backoff of up to two seconds", () => {
  const host = new CoordinatorHost();
  host.grant({ type: "register", id: "A" });
  const begin = host.now;
  const times: number[] = [];
  for (let i = 0; i < 9; i++) {
    host.fail("A");
    const known = host.attempts.length;
    stepUntil(() => host.attempts.length !== known, () => host.wait(10));
    times.push(host.now - begin);
  }
  const pauses = times.map((time, i) => time - (times[i - 1] ?? 0));
  assert.deepEqual(pauses, [50, 100, 200, 400, 800, 1600, 2000, 2000, 2000]);
});

Deno.test("a successful connection resets the backoff", () => {
  const host = new CoordinatorHost();
  host.grant({ type: "register", id: "A" });
  for (let i = 0; i < 5; i++) {
    host.fail("A");
    host.wait(2000);
  }
  host.drop(host.open("A"));
  const known = host.attempts.length;
  host.wait(50);
  assert.equal(host.attempts.length, known + 1);
});

Deno.test("missed messages come first and in order, then live ones, without gaps or duplicates", () => {
  const { host } = withA({ windowMessages: 3 });
  const first = host.join("B", "register", 2);
  for (let i = 1; i <= 4; i++) host.send("A", `m${i}`);
  host.drop(first);
  for (let i = 5; i <= 8; i++) host.send("A", `m${i}`);
  const second = host.open("B", 2);
  host.send("A", "live 9");
  for (let seq = 2; seq <= 9; seq++) host.acknowledge(second, seq);
  assert.deepEqual(host.texts(second), ["m3", "m4", "m5", "m6", "m7", "m8", "live 9"]);
});

Deno.test("the window limits the messages in flight to one member", () => {
  const { host, link } = withA({ windowMessages: 10 });
  for (let i = 0; i < 100; i++) host.send("A", "m");
  assert.equal(host.texts(link).length, 10);
  host.acknowledge(link, 4);
  assert.equal(host.texts(link).length, 14);
  assert.equal(host.coordinator.members(host.now)[0]!.inFlight, 10);
});

Deno.test("the window limits the bytes in flight to one member", () => {
  const { host, link } = withA();
  for (let i = 0; i < 40; i++) host.send("A", "x".repeat(100_000));
  assert.equal(host.texts(link).length, 10);
  host.acknowledge(link, 1);
  assert.equal(host.texts(link).length, 11);
});

Deno.test("one batch that is larger than the window goes out in pieces that are the same for all", () => {
  const host = new CoordinatorHost({ windowMessages: 256 });
  const a = host.join("A");
  const b = host.join("B", "register", 2);
  for (let i = 0; i < 1000; i++) host.ask({ type: "msend", id: "A", text: String(i) });
  host.endTurn();
  for (let seq = 64; seq <= 1024; seq += 64) {
    for (const link of [b, a]) host.acknowledge(link, Math.min(seq, 1000));
  }
  assert.deepEqual(host.texts(a), Array.from({ length: 1000 }, (_, i) => String(i)));
  const same = host.pages.get(a)!.map((page, i) => page === host.pages.get(b)![i]);
  assert.ok(same.every(Boolean));
});

/** Members that have had nothing for a while, and how many messages each of them has been sent. */
function withQuietMembers(count: number, options: Partial<CoordinatorOptions>) {
  const host = new CoordinatorHost(options);
  const links = Array.from({ length: count }, (_, i) => host.join(`m${i}`, "register", i + 1));
  host.wait(2000);
  return { host, links, counts: () => links.map((link) => host.texts(link).length) };
}

Deno.test("a single message is pushed immediately; for those right after it, members take turns", () => {
  const { host, counts } = withQuietMembers(3, { pushPauseMs: 2 });
  for (const text of ["1", "2", "3"]) host.send("m0", text);
  assert.deepEqual(counts(), [1, 1, 1]);
  for (const expected of [[3, 1, 1], [3, 3, 1], [3, 3, 3]]) {
    host.wait(2);
    assert.deepEqual(counts(), expected);
  }
  assert.ok(host.coordinator.deadline > host.now + 6, "nothing to push: nobody is woken for it");
  host.wait(6);
  host.send("m0", "4");
  assert.deepEqual(counts(), [4, 4, 4]);
});

Deno.test("however many members there are, a round has a limit", () => {
  const { host, counts } = withQuietMembers(20, { pushPauseMs: 2 });
  host.send("m0", "1");
  host.send("m0", "2");
  host.wait(10);
  assert.deepEqual(counts(), new Array(20).fill(2));
});

Deno.test("turns are further apart while batches follow each other closely, and only then", () => {
  const { host, links, counts } = withQuietMembers(2, { pushPauseMs: 2, busyPauseFactor: 5 });
  const pushesOf = (gapMs: number) => {
    const before = host.pages.get(links[0]!)!.length;
    const turns = new Set<number>();
    for (let i = 0; i < 100; i++) {
      host.send("m0", "m");
      host.wait(gapMs);
      turns.add(host.pages.get(links[0]!)!.length - before);
      for (const link of links) host.acknowledge(link, host.texts(link).length);
    }
    return turns.size;
  };
  assert.ok(pushesOf(1) < 12, "about one in 20 ms");
  host.wait(20);
  assert.deepEqual(counts(), [100, 100]);
  assert.ok(pushesOf(5) > 90);
});

Deno.test("turns are also further apart under large batches, which follow each other less closely", () => {
  const options = { pushPauseMs: 4, busyPauseFactor: 5, windowMessages: 4096 };
  const { host, links } = withQuietMembers(2, options);
  const link = links[0]!;
  let pushes = 0;
  for (let batch = 0; batch < 100; batch++) {
    const before = host.delivered.get(link)!.length;
    for (let i = 0; i < 256; i++) host.ask({ type: "msend", id: "m0", text: "m" });
    host.endTurn();
    host.wait(8);
    if (host.delivered.get(link)!.length > before) pushes++;
    for (const each of links) host.acknowledge(each, host.delivered.get(each)!.length);
  }
  assert.ok(pushes > 10 && pushes < 30, `${pushes} pushes, expected about one in 40 ms`);
});

Deno.test("a member that is half a window behind, in messages or bytes, doesn't wait for its turn", () => {
  for (const options of [{ windowMessages: 8 }, { limits: { windowBytes: 8 } }]) {
    const { host, counts } = withQuietMembers(2, { pushPauseMs: 2, ...options });
    for (let i = 0; i < 5; i++) host.send("m0", "m");
    assert.deepEqual(counts(), [1, 1]);
    host.send("m0", "m");
    assert.deepEqual(counts(), [6, 6]);
  }
});

Deno.test("a slow, stopped or dead member delays no others", () => {
  const host = new CoordinatorHost({ windowMessages: 4 });
  const quick = host.join("A");
  const slow = host.join("B", "register", 2);
  host.grant({ type: "register", id: "C", port: 3 });
  for (let i = 1; i <= 50; i++) {
    host.send("A", "m");
    host.acknowledge(quick, i);
  }
  assert.equal(host.texts(quick).length, 50);
  assert.equal(host.texts(slow).length, 4);
});

Deno.test("a connection that is silent for too long is reopened", () => {
  const { host, link } = withA();
  host.send("A", "m");
  host.wait(9000);
  assert.equal(host.closed.size, 0);
  host.wait(3000);
  assert.equal(host.closed.get(link), "silent");
  assert.deepEqual(host.texts(host.open("A")), ["m"]);
});

Deno.test("an acknowledgement of an unsent message closes the connection and is ignored", () => {
  const { host, link } = withA();
  host.send("A", "m");
  host.acknowledge(link, 2);
  assert.equal(host.closed.get(link), "invalid");
  host.wait(50);
  assert.deepEqual(host.texts(host.open("A")), ["m"]);
});

Deno.test("a message from one connection may be acknowledged on the next", () => {
  const { host, link } = withA();
  host.send("A", "m1");
  host.send("A", "m2");
  host.drop(link);
  host.wait(50);
  const next = 99;
  host.delivered.set(next, []);
  host.coordinator.linkOpened(next, "A", host.attempts.at(-1)!.session, 0, host.now);
  host.acknowledge(next, 2);
  assert.deepEqual([host.closed.get(next), host.texts(next)], [undefined, []]);
});

for (const [what, logged, at] of [["more", 2], ["another message", 1, 7]] as const) {
  Deno.test(`a member with ${what} than the store reveals a restore, and the store is renamed`, () => {
    const { host, link } = withA();
    host.send("A", "m");
    host.acknowledge(link, 1);
    host.grant({ type: "register", id: "B" });
    const { store } = host.log;
    const ahead = host.open("B", logged, at);
    assert.deepEqual([host.closed.get(link), host.closed.get(ahead)], ["invalid", "invalid"]);
    const renamed = host.log.store;
    assert.notEqual(renamed, store);
    host.wait(50);
    const again = host.open("A");
    host.open("B", logged, at);
    assert.equal(host.closed.get(again), undefined);
    assert.equal(host.log.store, renamed);
  });
}

Deno.test("a log that matches the store reveals no restore", () => {
  const { host, link } = withA();
  host.send("A", "m");
  host.acknowledge(link, 1);
  host.drop(link);
  host.wait(50);
  assert.equal(host.closed.get(host.open("A", 1, host.log.lastAt)), undefined);
});

Deno.test("a reconnecting member is checked against the store only on a cache miss", () => {
  for (const [cachedMessages, isRead] of [[2, false], [1, true]] as const) {
    const { host, link } = withA({ limits: { cachedMessages } });
    for (const text of ["m1", "m2"]) host.send("A", text);
    host.drop(link);
    host.wait(50);
    let hasRead = false;
    const read = host.log.read.bind(host.log);
    host.log.read = (...what) => (hasRead = true, read(...what));
    assert.equal(host.closed.get(host.open("A", 1, 7)), "invalid");
    assert.equal(hasRead, isRead);
  }
});

Deno.test("acknowledged messages that a log has lost aren't redelivered", () => {
  const { host, link } = withA();
  for (const text of ["m1", "m2", "m3"]) host.send("A", text);
  host.acknowledge(link, 2);
  host.drop(link);
  assert.deepEqual(host.texts(host.open("A", 0)), ["m3"]);
});

Deno.test("a connection for a session that is over is closed", () => {
  const host = new CoordinatorHost();
  host.grant({ type: "register", id: "A" });
  host.grant({ type: "disconnect", id: "A" });
  assert.equal(host.closed.get(host.open("A")), "left");
});

Deno.test("an acknowledgement that goes back changes nothing", () => {
  const { host, link } = withA();
  for (let i = 0; i < 3; i++) host.send("A", "m");
  host.acknowledge(link, 3);
  host.acknowledge(link, 1);
  assert.equal(host.coordinator.members(host.now)[0]!.backlog, 0);
  assert.equal(host.coordinator.deliveredCount, 3);
});

Deno.test("a message whose acknowledgement was lost counts as delivered on reconnection", () => {
  const { host, link } = withA();
  for (let i = 0; i < 3; i++) host.send("A", "m");
  host.acknowledge(link, 1);
  host.drop(link);
  const second = host.open("A", 2);
  assert.equal(host.coordinator.deliveredCount, 2);
  host.acknowledge(second, 3);
  assert.equal(host.coordinator.deliveredCount, 3);
});

Deno.test("a restarted coordinator doesn't count what was delivered before its start", () => {
  const { host, link } = withA();
  for (let i = 0; i < 3; i++) host.send("A", "m");
  host.acknowledge(link, 2);
  host.restart();
  host.acknowledge(host.open("A", 2), 3);
  assert.equal(host.coordinator.deliveredCount, 1);
});

Deno.test("a member that is silent for an hour is marked offline", () => {
  const host = new CoordinatorHost();
  host.drop(host.join("A"));
  host.wait(3_599_000);
  assert.equal(host.coordinator.members(host.now)[0]!.state, "online");
  host.wait(3000);
  assert.equal(host.coordinator.members(host.now)[0]!.state, "offline");
  const { length } = host.attempts;
  host.wait(60_000);
  assert.equal(host.attempts.length, length);
});

// --- the store

Deno.test("if the store fails, all requests of the batch get errors, and nothing changes", () => {
  const { host, link } = withA();
  host.send("A", "kept");
  host.log.failure = "the disk is full";
  const asked = [
    host.ask({ type: "msend", id: "A", request: "x", text: "lost" }),
    host.ask({ type: "register", id: "B", port: 2 }),
    host.ask({ type: "disconnect", id: "A" }),
  ];
  host.endTurn();
  for (const connection of asked) {
    assert.equal(reasonOf(host.replies.get(connection)!), "Not stored: the disk is full");
  }
  assert.deepEqual(host.coordinator.members(host.now).map(({ id, state }) => `${id} ${state}`), [
    "A online",
  ]);
  assert.equal(host.closed.size, 0);
  host.log.failure = null;
  assert.equal(host.grant({ type: "msend", id: "A", request: "x", text: "now" }), 2);
  assert.deepEqual(host.texts(link), ["kept", "now"]);
});

Deno.test("a retry of a stored request succeeds even if its batch fails", () => {
  const { host } = withA();
  host.grant({ type: "msend", id: "A", request: "x" });
  host.log.failure = "the disk is full";
  const retry = host.ask({ type: "msend", id: "A", request: "x" });
  const lost = host.ask({ type: "msend", id: "A", request: "y" });
  const lostAgain = host.ask({ type: "msend", id: "A", request: "y" });
  host.endTurn();
  const types = [retry, lost, lostAgain].map((connection) => host.replies.get(connection)!.type);
  assert.deepEqual(types, ["ok", "error", "error"]);
});

Deno.test("a reconnection that couldn't be stored doesn't change the member's offline time", () => {
  const { host } = withA({ tdMs: 2000 });
  host.join("B", "register", 2);
  host.grant({ type: "disconnect", id: "B" });
  host.send("A", "old");
  host.wait(1000);
  host.log.failure = "the disk is full";
  host.do({ type: "reconnect", id: "B" });
  host.log.failure = null;
  host.wait(1001);
  assert.deepEqual(host.texts(host.join("B", "reconnect")), []);
});

Deno.test("a heartbeat counts even if the store fails in the same turn", () => {
  const { host } = withA({ tdMs: 2000 });
  host.drop(host.join("B", "register", 2));
  host.send("A", "old");
  host.wait(1500);
  host.log.failure = "the disk is full";
  const link = host.open("B");
  host.log.failure = null;
  host.drop(link);
  host.wait(1900);
  assert.deepEqual(host.texts(host.join("B", "reconnect", 3)), ["old"]);
});

Deno.test("messages whose pruning failed are still delivered", () => {
  const { host, link } = withA({ tdMs: 2000 });
  host.drop(host.join("B", "register", 2));
  host.acknowledge(link, host.send("A", "old"));
  host.wait(50);
  const { session } = host.attempts.at(-1)!;
  host.coordinator.linkFailed("B", session, host.now, true);
  host.now += 2500;
  host.acknowledge(link, host.send("A", "new"));
  host.log.failure = "the disk is full";
  host.coordinator.tick(host.now);
  host.endTurn();
  host.log.failure = null;
  assert.deepEqual(host.texts(host.open("B")), ["old", "new"]);
});

Deno.test("a take-over that couldn't be stored leaves the first process where it is", () => {
  const host = new CoordinatorHost();
  const link = host.join("A", "register", 7);
  host.log.failure = "the disk is full";
  host.do({ type: "register", id: "A", port: 8, takeOver: true });
  host.log.failure = null;
  host.send("A", "m");
  assert.deepEqual(host.texts(link), ["m"]);
  host.drop(link);
  host.wait(50);
  assert.equal(host.attempts.at(-1)!.address.port, 7);
});

Deno.test("a process isn't notified of its replacement before that is stored", () => {
  const host = new CoordinatorHost();
  host.grant({ type: "register", id: "A", port: 7 });
  const { session } = host.attempts.at(-1)!;
  host.log.failure = "the disk is full";
  host.ask({ type: "reconnect", id: "A", port: 8, takeOver: true });
  host.coordinator.linkOpened(99, "A", session, 0, host.now);
  assert.equal(host.closed.size, 0);
  host.endTurn();
  assert.equal(host.closed.get(99), "invalid");
  const { address, session: next } = host.attempts.at(-1)!;
  assert.deepEqual([host.attempts.length, address.port, next], [2, 7, session]);
});

// --- restarts

Deno.test("after a restart, members get the messages that they hadn't acknowledged", () => {
  const { host, link } = withA();
  host.grant({ type: "register", id: "B", port: 2 });
  host.grant({ type: "disconnect", id: "B" });
  for (let i = 1; i <= 3; i++) host.send("A", `m${i}`);
  host.acknowledge(link, 2);
  host.attempts.length = 0;
  host.restart();
  assert.deepEqual(host.attempts.map(({ id }) => id), ["A"]);
  assert.deepEqual(host.texts(host.open("A", 2)), ["m3"]);
  assert.deepEqual(host.texts(host.join("B", "reconnect")), ["m1", "m2", "m3"]);
});

Deno.test("messages acknowledged just before a crash are resent from the log's position", () => {
  const { host, link } = withA();
  for (let i = 1; i <= 3; i++) host.send("A", `m${i}`);
  host.acknowledge(link, 3);
  host.restart();
  assert.deepEqual(host.texts(host.open("A", 3)), []);
  host.send("A", "m4");
  host.restart();
  assert.deepEqual(host.texts(host.open("A", 3)), ["m4"]);
});

Deno.test("a disconnection saves the earlier acknowledgements", () => {
  const { host, link } = withA();
  for (let i = 1; i <= 3; i++) host.send("A", `m${i}`);
  host.acknowledge(link, 2);
  host.grant({ type: "disconnect", id: "A" });
  host.restart();
  assert.equal(host.grant({ type: "reconnect", id: "A" }), 2);
});

Deno.test("a pruned message's sequence number isn't reused after a restart", () => {
  const { host, link } = withA();
  host.send("A", "m1");
  host.acknowledge(link, 1);
  host.wait(2000);
  assert.deepEqual(host.log.read(0, 10, 1000), []);
  host.restart();
  assert.equal(host.send("A", "m2"), 2);
});

Deno.test("a clock that was set back continues from the latest time in the store", () => {
  const { host } = withA({ tdMs: 2000 });
  host.grant({ type: "register", id: "B", port: 2 });
  host.send("A", "m1");
  host.wait(500);
  host.grant({ type: "disconnect", id: "B" });
  host.restart(host.now - 3_600_000);
  host.wait(1000);
  host.send("A", "m2");
  const [m1, m2] = host.log.read(0, 10, 1000);
  assert.equal(m2!.at - m1!.at, 1500);
  host.wait(1001);
  assert.deepEqual(host.texts(host.join("B", "reconnect")), ["m2"]);
});

Deno.test("a clock that was set forward counts as time that has passed", () => {
  const { host } = withA({ tdMs: 2000 });
  host.grant({ type: "register", id: "B", port: 2 });
  host.grant({ type: "disconnect", id: "B" });
  host.send("A", "m1");
  host.restart(host.now + 3_600_000);
  assert.deepEqual(host.texts(host.join("B", "reconnect")), []);
});

// --- pruning

Deno.test("messages that all members have acknowledged are pruned", () => {
  const host = new CoordinatorHost();
  const a = host.join("A");
  const b = host.join("B", "register", 2);
  for (let i = 0; i < 5; i++) host.send("A", "m");
  host.acknowledge(a, 5);
  host.acknowledge(b, 3);
  host.wait(1000);
  assert.deepEqual(host.log.read(0, 10, 1000).map(({ seq }) => seq), [4, 5]);
});

Deno.test("an offline member's messages are kept for td, and then only the last td of messages", () => {
  const { host, link } = withA({ tdMs: 2000 });
  host.grant({ type: "register", id: "B", port: 2 });
  host.grant({ type: "disconnect", id: "B" });
  const begin = host.now;
  const send = () => host.acknowledge(link, host.send("A", `${host.now - begin}`));
  const kept = () => host.log.read(0, 100, 10_000).map(({ at }) => at - begin);
  for (let i = 0; i < 5; i++) {
    send();
    host.wait(500);
  }
  assert.ok(kept().includes(0), "2 s after the disconnection, nothing may be missing");
  for (let i = 0; i < 10; i++) {
    send();
    host.wait(500);
  }
  assert.ok(kept()[0]! > 0, "later, what is old is gone");
  const oldest = host.now - begin - 2000;
  assert.deepEqual(
    host.texts(host.join("B", "reconnect")).map(Number),
    [5500, 6000, 6500, 7000].filter((at) => at >= oldest),
  );
});

Deno.test("pruning removes nothing that would be needed after a crash and a clock set back", () => {
  const { host, link } = withA({ tdMs: 2000 });
  host.grant({ type: "register", id: "B", port: 2 });
  host.grant({ type: "disconnect", id: "B" });
  host.acknowledge(link, host.send("A", "m"));
  host.wait(10_000);
  host.restart(host.now - 10_000);
  assert.deepEqual(host.texts(host.join("B", "reconnect")), ["m"]);
});

Deno.test("a group without members keeps nothing", () => {
  const { host } = withA();
  host.send("A", "m");
  host.grant({ type: "deregister", id: "A" });
  host.wait(1000);
  assert.deepEqual(host.log.read(0, 10, 1000), []);
});

Deno.test("an idle group commits nothing", () => {
  const { host, link } = withA();
  host.wait(60_000 - 1);
  let commits = 0;
  const commit = host.log.commit.bind(host.log);
  host.log.commit = () => {
    commits++;
    commit();
  };
  for (let i = 0; i < 30; i++) {
    host.wait(1000);
    host.acknowledge(link, 0);
  }
  assert.ok(commits <= 2, `${commits} commits`);
});

Deno.test("status shows each member's backlog", () => {
  const host = new CoordinatorHost();
  const link = host.join("B", "register", 2);
  host.grant({ type: "register", id: "A" });
  host.send("B", "m");
  host.acknowledge(link, 1);
  host.wait(700);
  assert.deepEqual(host.coordinator.members(host.now), [
    {
      id: "A",
      address: { host: "h", port: 1 },
      state: "online",
      connected: false,
      backlog: 1,
      inFlight: 0,
      lastAckAgeMs: null,
      offlineMs: null,
    },
    {
      id: "B",
      address: { host: "h", port: 2 },
      state: "online",
      connected: true,
      backlog: 0,
      inFlight: 0,
      lastAckAgeMs: 700,
      offlineMs: null,
    },
  ]);
});

Deno.test("a queued message is stored once, however much later it is repeated", () => {
  const host = new CoordinatorHost({ tdMs: 3_600_000 });
  const send = (request: string) => {
    const payload = new Uint8Array();
    host.coordinator.request(
      0,
      { type: "msend", request, id: "a", payload, queued: true },
      host.now,
    );
    host.endTurn();
    return host.replies.get(0)!;
  };
  host.join("a");
  host.log.failure = "the disk is full";
  assert.equal(send("q1").type, "error");
  host.log.failure = null;
  const first = send("q1");
  assert.equal(first.type, "ok");
  host.grant({ type: "disconnect", id: "a" });
  host.wait(600_000);
  assert.equal(host.log.findCachedReply("a q1"), undefined, "other answers are forgotten by now");
  host.restart();
  host.join("a", "reconnect");
  assert.deepEqual(send("q1"), first);
  assert.equal(host.log.lastSeq, 1);
});

// --- a member that moves

Deno.test("a member that moves is dialled at its new address, and loses nothing however late", () => {
  const { host, link } = withA({ tdMs: 100 });
  host.join("B", "register", 2);
  host.drop(link);
  host.send("B", "old");
  host.wait(1000);
  host.send("B", "new");
  host.grant({ type: "move", id: "A", port: 9 });
  host.restart();
  assert.equal(host.attempts.findLast(({ id }) => id === "A")!.address.port, 9);
  assert.deepEqual(host.texts(host.open("A")), ["old", "new"]);
});

Deno.test("a move replaces a pending dial at once, but not an open connection", () => {
  const { host } = withA();
  host.grant({ type: "register", id: "B", port: 2 });
  host.takeWords();
  host.grant({ type: "move", id: "A", port: 8, request: "connected" });
  host.grant({ type: "move", id: "B", port: 9, request: "pending" });
  host.grant({ type: "move", id: "B", port: 9, request: "same" });
  assert.deepEqual(host.takeWords(), ["ok connected", "ok pending", "connect B 9", "ok same"]);
});

Deno.test("only the process of the current session can move a member, and only an online one", () => {
  const { host } = withA();
  const replaced = host.do({ type: "move", id: "A", port: 9, session: "earlier" });
  assert.match(reasonOf(replaced), /Another process has taken over A/);
  host.grant({ type: "disconnect", id: "A" });
  assert.match(reasonOf(host.do({ type: "move", id: "A", port: 9 })), /A is offline/);
  assert.equal(host.coordinator.members(host.now)[0]!.address.port, 1);
});

// --- the final acknowledgement

/** A has been sent two messages, and has acknowledged neither. Its log ends with the first. */
function withUnacknowledged() {
  const { host, link } = withA();
  host.send("A", "logged");
  host.send("A", "in flight");
  const { at } = host.delivered.get(link)![0];
  const { store, history: { epochs } } = host.log;
  const request = { type: "disconnect", id: "A" } as const;
  const position = { store, epochs, logged: 1, at, isMember: true };
  const member = () => host.coordinator.members(host.now)[0];
  return { host, request, position, member };
}

Deno.test("a final acknowledgement is stored, and doesn't restart td", () => {
  const { host, request, position, member } = withUnacknowledged();
  host.grant(request);
  host.wait(500);
  assert.equal(member().backlog, 2);
  host.grant({ ...request, position });
  assert.equal(member().backlog, 1);
  host.grant({ ...request, position: { ...position, logged: 0, at: undefined } });
  host.restart();
  assert.deepEqual([member().backlog, member().offlineMs], [1, 500]);
});

Deno.test("a final acknowledgement counts as a delivery, once", () => {
  const { host, request, position } = withUnacknowledged();
  host.grant(request);
  host.grant({ ...request, position });
  host.grant({ ...request, position });
  assert.equal(host.coordinator.deliveredCount, 1);
});

Deno.test("a final acknowledgement needs an ended session, and a log of this store", () => {
  const { host, request, position, member } = withUnacknowledged();
  assert.match(reasonOf(host.do({ ...request, position })), /a session that has ended/);
  host.grant(request);
  assert.match(reasonOf(host.do({ ...request, position, session: null })), /must name a session/);
  assert.match(reasonOf(host.do({ ...request, position, session: "old" })), /taken over/);
  const differences = [
    { store: "another" },
    { logged: 3 },
    { at: position.at + 1 },
    { epochs: [{ id: "lost in a restore", after: 0 }] },
  ];
  for (const difference of differences) {
    const reply = host.do({ ...request, position: { ...position, ...difference } });
    assert.match(reasonOf(reply), /doesn't match the store/, JSON.stringify(difference));
  }
  assert.equal(member().backlog, 2);
});
