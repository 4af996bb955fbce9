import assert from "node:assert/strict";
import { DatagramCipher } from "../../../src/codec/encryption/datagram_seal.ts";

const SECRET = new Uint8Array(32).fill(7);

/** Sockets with names, between which a test carries datagrams by hand. */
class Wire {
  readonly under: { datagram: Uint8Array; from: string; to: string }[] = [];
  readonly sockets = new Map<string, DatagramCipher<string>>();
  readonly heard: string[] = [];
  #sessions = 0;

  /** A new socket with this name. */
  open(name: string, secret = SECRET) {
    const send = (datagram: Uint8Array, to: string) =>
      this.under.push({ datagram, from: name, to });
    const session = new Uint8Array(12).fill(1);
    new DataView(session.buffer).setUint32(8, ++this.#sessions);
    const seal = new DatagramCipher<string>({ secret, session, addressKey: (to) => to, send });
    this.sockets.set(name, seal);
    return {
      send(text: Uint8Array, to: string, now: number, isForAll = false) {
        const datagram = seal.seal(text, to, now, isForAll);
        if (datagram !== null) send(datagram, to);
      },
    };
  }

  /** Delivers one datagram, and returns its receiver's result. */
  bring(
    { datagram, from, to }: { datagram: Uint8Array; from: string; to: string },
    now = 0,
  ): string {
    const result = this.sockets.get(to)!.receive(datagram, from, now);
    if (!(result instanceof Uint8Array)) return result ?? "met";
    const text = new TextDecoder().decode(result);
    this.heard.push(`${to}: ${text}`);
    return text;
  }

  /** Delivers datagrams until none is in flight. */
  settle(now = 0): string[] {
    const results: string[] = [];
    while (this.under.length > 0) results.push(this.bring(this.under.shift()!, now));
    return results;
  }
}

const bytes = (text: string) => new TextEncoder().encode(text);

Deno.test("a datagram waits until both sides know each other, and the next one doesn't", () => {
  const wire = new Wire();
  const [a, b] = [wire.open("a"), wire.open("b")];
  a.send(bytes("one"), "b", 0);
  assert.deepEqual(wire.settle(), ["met", "met", "met", "one"]);
  a.send(bytes("two"), "b", 0);
  b.send(bytes("three"), "a", 0);
  assert.deepEqual(wire.settle(), ["two", "three"]);
});

Deno.test("a broadcast reaches peers that are verified later", () => {
  const wire = new Wire();
  const [a] = [wire.open("a"), wire.open("b"), wire.open("c")];
  const text = bytes("to all");
  for (const to of ["b", "c"]) a.send(text, to, 0, true);
  wire.settle();
  assert.deepEqual(wire.heard, ["b: to all", "c: to all"]);
});

Deno.test("both sides may start simultaneously, and handshake messages may be lost", () => {
  const wire = new Wire();
  const [a, b] = [wire.open("a"), wire.open("b")];
  a.send(bytes("from a"), "b", 0);
  b.send(bytes("from b"), "a", 0);
  wire.settle();
  assert.deepEqual(wire.heard.toSorted(), ["a: from b", "b: from a"]);
  for (let lost = 0; lost < 3; lost++) {
    const late = new Wire();
    const sender = late.open("a");
    late.open("b");
    sender.send(bytes("early"), "b", 0);
    for (let i = 0; i < lost; i++) late.bring(late.under.shift()!);
    late.under.shift();
    late.settle();
    for (const now of [200, 400]) {
      sender.send(bytes(`at ${now}`), "b", now);
      late.settle(now);
    }
    assert(late.heard.includes("b: at 400"), `without greeting ${lost}`);
  }
});

Deno.test("no modification by an attacker gets a datagram accepted", () => {
  const wire = new Wire();
  const [a] = [wire.open("a"), wire.open("b"), wire.open("c")];
  for (const to of ["b", "c"]) a.send(bytes("hello"), to, 0);
  wire.settle();
  a.send(bytes("vote"), "b", 0);
  const vote = wire.under.shift()!;
  for (let i = 0; i < vote.datagram.length; i++) {
    const changed = vote.datagram.with(i, vote.datagram[i]! ^ 1);
    assert.notEqual(wire.bring({ ...vote, datagram: changed }), "vote", `byte ${i} changed`);
  }
  wire.under.length = 0;
  for (let length = 0; length < vote.datagram.length; length++) {
    wire.bring({ ...vote, datagram: vote.datagram.subarray(0, length) });
  }
  wire.under.length = 0;
  assert.equal(wire.bring({ ...vote, to: "c" }), "unmet", "to another receiver");
  assert.equal(wire.bring({ ...vote, to: "a" }), "returned", "back to its sender");
  assert.equal(wire.bring(vote), "vote");
  assert.equal(wire.bring(vote), "repeated");
  assert.equal(wire.bring({ ...vote, datagram: bytes("vote") }), "open");
  assert.deepEqual(wire.heard, ["b: hello", "c: hello", "b: vote"]);
});

Deno.test("a restarted socket accepts nothing from before, and repeats the handshake", () => {
  const wire = new Wire();
  const a = wire.open("a");
  wire.open("b");
  a.send(bytes("old"), "b", 0);
  const old: typeof wire.under = [];
  while (wire.under.length > 0) {
    old.push(wire.under[0]!);
    wire.bring(wire.under.shift()!);
  }
  assert.deepEqual(wire.heard, ["b: old"]);

  wire.open("b");
  // An attacker replays everything that the old socket was sent, and the challenges to this one
  // too.
  for (let round = 0; round < 3; round++) {
    for (const datagram of [...old, ...wire.under]) wire.bring(datagram, 1000 * round);
  }
  assert.deepEqual(wire.heard, ["b: old"]);

  a.send(bytes("lost"), "b", 9000);
  wire.settle(9000);
  a.send(bytes("new"), "b", 9000);
  wire.settle(9000);
  assert.equal(wire.heard.at(-1), "b: new");
});

Deno.test("a broadcast is sealed once", () => {
  const wire = new Wire();
  const [a] = [wire.open("a"), wire.open("b"), wire.open("c")];
  for (const to of ["b", "c"]) a.send(bytes("hello"), to, 0);
  wire.settle();
  const text = bytes("to all");
  for (const to of ["b", "c"]) a.send(text, to, 0, true);
  assert.equal(wire.under[0]!.datagram, wire.under[1]!.datagram);
  assert.deepEqual(wire.settle(), ["to all", "to all"]);
});

Deno.test("members with different secrets can't hear each other", () => {
  const wire = new Wire();
  const [a] = [wire.open("a"), wire.open("b", new Uint8Array(32))];
  a.send(bytes("hello"), "b", 0);
  assert.deepEqual(wire.settle(), ["foreign"]);
});

Deno.test("a flood from attackers isn't decrypted, and members still get through", () => {
  const wire = new Wire();
  const [a] = [wire.open("a"), wire.open("b")];
  a.send(bytes("hello"), "b", 0);
  const [ask] = wire.under;
  wire.settle();
  const results = Array.from({ length: 1000 }, (_, i) => {
    const datagram = ask!.datagram.slice();
    new DataView(datagram.buffer).setUint32(2, i);
    return wire.bring({ ...ask!, datagram });
  });
  assert.equal(results.at(0), "foreign");
  assert.equal(results.at(-1), "flood");
  a.send(bytes("still here"), "b", 0);
  assert.deepEqual(wire.settle(), ["still here"]);
});

Deno.test("replays from many addresses don't evict a socket's destinations", () => {
  const wire = new Wire();
  const [a, gone] = [wire.open("a"), wire.open("gone"), wire.open("b")];
  gone.send(bytes("hello"), "b", 0);
  a.send(bytes("hello"), "b", 0);
  wire.settle();
  gone.send(bytes("for b"), "b", 0);
  const old = wire.under.shift()!;
  for (let i = 0; i < 5000; i++) {
    wire.sockets.get("a")!.receive(old.datagram, `address ${i}`, i / 4);
  }
  wire.under.length = 0;
  a.send(bytes("at once"), "b", 1300);
  assert.deepEqual(wire.settle(1300), ["at once"]);
});

Deno.test("a flood in bursts doesn't keep new members out", () => {
  const wire = new Wire();
  const [a, b] = [wire.open("a"), wire.open("b")];
  const invented = new Uint8Array(48).fill(9);
  invented.set([0xc1, 1]);
  for (let now = 0; now < 1000; now++) {
    for (let i = 0; now % 50 === 0 && i < 500; i++) {
      wire.sockets.get("a")!.receive(invented, "stranger", now);
    }
    if (now % 7 !== 3) continue;
    a.send(bytes("from a"), "b", now);
    b.send(bytes("from b"), "a", now);
    wire.settle(now);
  }
  assert.ok(wire.heard.includes("a: from b"));
});

Deno.test("an answer that was held back for long doesn't count", () => {
  const wire = new Wire();
  const [a] = [wire.open("a"), wire.open("b")];
  a.send(bytes("hello"), "b", 0);
  wire.bring(wire.under.shift()!);
  const answer = wire.under.shift()!;
  assert.equal(wire.bring(answer, 60_000), "repeated");
});

/** Lets sockets with new sessions complete a handshake with `to`, slowly enough for its rate limit. */
function visit(wire: Wire, to: string, count: number, startAt: number): void {
  for (let i = 0; i < count; i++) {
    wire.open("visitor").send(bytes("hello"), to, startAt + i);
    wire.settle(startAt + i);
  }
}

Deno.test("a full table of sessions doesn't let an attacker replay a member's datagram", () => {
  const wire = new Wire();
  const [a, b] = [wire.open("a"), wire.open("b")];
  a.send(bytes("hello"), "b", 0);
  wire.settle();
  visit(wire, "b", 4095, 0);

  // The attacker passes a challenge for another address to a, and holds the answer back.
  b.send(bytes("anybody?"), "elsewhere", 5000);
  wire.bring({ ...wire.under.shift()!, to: "a" }, 5000);
  const answer = wire.under.shift()!;
  a.send(bytes("vote"), "b", 5000);
  const vote = wire.under.shift()!;
  assert.equal(wire.bring(vote, 5000), "vote");

  visit(wire, "b", 1, 5001);
  wire.bring(answer, 5002);
  assert.equal(wire.bring(vote, 5002), "repeated");
});

Deno.test("replayed asks are answered at a limited rate, and don't evict a member's challenge", () => {
  const wire = new Wire();
  const [a, gone] = [wire.open("a"), wire.open("gone"), wire.open("b")];
  for (let i = 0; i < 5000; i++) gone.send(bytes("anybody?"), "nobody", 100 * i);
  const recorded = wire.under.splice(0);

  a.send(bytes("hello"), "b", 0);
  wire.bring(wire.under.shift()!);
  const answer = wire.under.shift()!;
  for (const { datagram } of recorded) wire.bring({ datagram, from: "victim", to: "a" }, 10);
  const reflected = wire.under.splice(0);

  wire.bring(answer, 20);
  wire.settle(20);
  assert.deepEqual(wire.heard, ["b: hello"]);
  assert.equal(reflected.length, 500);
});
