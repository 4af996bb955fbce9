import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { effort } from "../../effort.ts";
import type { NetworkModel } from "../../multicast/protocol/discovery/virtual_named_group.ts";
import { type Chatter, gather, isView, LIST_ID, startAll, VirtualChat } from "./virtual_chat.ts";

/** A network with the same faults everywhere. */
function faulty(
  seed: number,
  faults: { delayMs?: [number, number]; loss?: number; duplicate?: number },
): NetworkModel {
  const random = new Random([seed, 5]);
  const { delayMs: [min, max] = [1, 1], loss = 0, duplicate = 0 } = faults;
  return () => {
    if (random.chance(loss)) return [];
    const delays = [random.between(min, max)];
    if (random.chance(duplicate)) delays.push(random.between(min, max));
    return delays;
  };
}

/** A network that is partitioned between these ports and all others. */
function cut(...ports: number[]): NetworkModel {
  return (from, to) => ports.includes(from) === ports.includes(to) ? [1] : [];
}

/** Whether all of these have delivered this line. */
function haveLine(chatters: readonly Chatter[], line: string): boolean {
  return chatters.every(({ lines }) => lines.includes(line));
}

Deno.test("a static chat starts when all members are running, and reports whom it waits for", () => {
  const chat = new VirtualChat({ names: ["a", "b", "c"] });
  const [c] = startAll(chat, "c");
  c.say("anybody there?");
  chat.run(1000);
  assert.deepEqual(c.latest("waiting"), ["a", "b"]);
  const [a] = startAll(chat, "a");
  chat.run(5000);
  assert.deepEqual(c.latest("waiting"), ["b"]);
  assert.deepEqual(a.latest("waiting"), ["b"]);
  const [b] = startAll(chat, "b");
  assert.ok(chat.runUntil(() => isView([a, b, c], "a", "b", "c"), 600));
  assert.deepEqual(c.latest("waiting"), []);
  assert.deepEqual(a.events.find(({ type }) => type === "view"), {
    type: "view",
    number: 1,
    members: ["a", "b", "c"],
    joined: [],
    departed: [],
  });
  assert.ok(chat.runUntil(() => haveLine([a, b, c], "c:1:anybody there?"), 1000));
});

Deno.test("all see all lines in the same order", () => {
  const chat = new VirtualChat({
    names: ["a", "b", "c"],
    networkModel: faulty(3, { delayMs: [1, 80] }),
  });
  const all = startAll(chat, "a", "b", "c");
  for (let i = 0; i < 20; i++) {
    for (const each of all) each.say(`line ${i}`);
    chat.run(20);
  }
  assert.ok(chat.runUntil(() => all.every(({ lines }) => lines.length === 60)));
  assert.deepEqual(all[1].lines, all[0].lines);
  assert.deepEqual(all[2].lines, all[0].lines);
});

Deno.test("a leaving member's last line is delivered by itself and by all others", () => {
  const chat = new VirtualChat({
    names: ["a", "b", "c"],
    networkModel: faulty(4, { delayMs: [1, 50] }),
  });
  const [a, b, c] = gather(chat, "a", "b", "c");
  a.say("still here");
  b.say("I must go");
  b.group.leave();
  assert.throws(() => b.group.sendLine("too late"), /leaving/);
  c.say("see you");
  assert.ok(chat.runUntil(() => b.group.hasLeft && isView([a, c], "a", "c"), 3000));
  assert.ok(b.lines.includes("b:1:I must go"));
  a.say("gone");
  assert.ok(chat.runUntil(() => haveLine([a, c], "a:2:gone")));
  assert.deepEqual(a.lines, c.lines);
  assert.deepEqual(b.lines, a.lines.slice(0, b.lines.length));
  const who = a.group.memberStatuses(chat.now);
  assert.deepEqual(who.map(({ path: _, ...presence }) => presence), [
    { name: "a", state: "here", self: true },
    { name: "c", state: "here", self: false },
    { name: "b", state: "left", self: false },
  ]);
  assert.deepEqual(who.map(({ path }) => (path?.roundTripMs ?? 0) > 0), [false, true, false]);
});

Deno.test("a joiner sees the last lines, marked as earlier", () => {
  const chat = new VirtualChat({ names: ["a", "b", "c"] });
  const [a, b, c] = gather(chat, "a", "b", "c");
  for (let i = 1; i <= 40; i++) a.say(`${i}`);
  assert.ok(chat.runUntil(() => haveLine([a, b, c], "a:40:40")));
  a.group.leave(); // The first of the list, which created the chat.
  assert.ok(chat.runUntil(() => a.group.hasLeft && isView([b, c], "b", "c")));
  const again = chat.start("a");
  assert.ok(chat.runUntil(() => isView([again, b, c], "a", "b", "c")));
  again.say("hello again");
  assert.ok(chat.runUntil(() => haveLine([again, b, c], "a:1:hello again")));
  assert.deepEqual(again.lines, ["a:1:hello again"]);
  const earlier = again.events.flatMap((event) => event.type === "earlier" ? [event.text] : []);
  assert.deepEqual(earlier, Array.from({ length: 30 }, (_, i) => `${i + 11}`));
});

Deno.test("a member that another can't reach is excluded once, until the path works again", () => {
  for (const [from, to] of [[1, 2], [1, 3], [2, 1], [2, 3], [3, 1], [3, 2]]) {
    const chat = new VirtualChat({ names: ["a", "b", "c"] });
    const all = gather(chat, "a", "b", "c");
    chat.setNetworkModel((sender, receiver) => sender === from && receiver === to ? [] : [1]);
    chat.run(10_000);
    const views = all.map(({ events }) => events.filter(({ type }) => type === "view").length);
    assert.ok(Math.max(...views) <= 3, `from ${from} to ${to}: ${views} views`);
    chat.setNetworkModel(() => [1]);
    assert.ok(chat.runUntil(() => isView(all, "a", "b", "c"), 2000), `from ${from} to ${to}`);
  }
});

Deno.test("all leave at the same moment", () => {
  for (let seed = 1; seed <= effort(10); seed++) {
    const networkModel = faulty(seed, { delayMs: [1, 20], loss: 0.1 });
    const chat = new VirtualChat({ names: ["a", "b", "c", "d"], seed, networkModel });
    const all = gather(chat, "a", "b", "c", "d");
    for (const each of all) {
      each.say("bye");
      each.group.leave();
    }
    assert.ok(chat.runUntil(() => all.every(({ group }) => group.hasLeft), 10_000), `seed ${seed}`);
    for (const { name, lines } of all) {
      assert.equal(lines.filter((line) => line === `${name}:1:bye`).length, 1, `seed ${seed}`);
    }
  }
});

Deno.test("a lone member leaves immediately", () => {
  const chat = new VirtualChat({ kind: "open" });
  const [a] = gather(chat, "a");
  a.say("to myself");
  a.group.leave();
  assert.ok(chat.runUntil(() => a.group.hasLeft, 50));
  assert.equal(a.group.unreplicatedCount, 1);
});

Deno.test("a line delivered only to its sender is unseen until others join", () => {
  const chat = new VirtualChat({ names: ["a", "b"] });
  const [a, b] = gather(chat, "a", "b");
  a.say("hello");
  assert.ok(chat.runUntil(() => haveLine([a, b], "a:1:hello")));
  chat.kill(b);
  a.say("are you there?");
  assert.ok(chat.runUntil(() => haveLine([a], "a:2:are you there?")));
  assert.deepEqual([a.group.inFlightCount, a.group.unreplicatedCount], [0, 1]);
  const again = chat.start("b");
  assert.ok(chat.runUntil(() => isView([a, again], "a", "b")));
  assert.equal(a.group.unreplicatedCount, 0);
});

Deno.test("an open chat starts with one member, and others join later", () => {
  const chat = new VirtualChat({ kind: "open", networkModel: faulty(1, { delayMs: [1, 30] }) });
  const a = chat.start("a");
  assert.ok(chat.runUntil(() => isView([a], "a"), 10));
  a.say("alone");
  const b = chat.start("b");
  const c = chat.start("c");
  for (let i = 0; i < 50; i++) {
    a.say(`a${i}`);
    chat.run(7);
  }
  assert.ok(chat.runUntil(() => isView([a, b, c], "a", "b", "c"), 2000));
  a.say("end");
  assert.ok(chat.runUntil(() => haveLine([a, b, c], "a:52:end")));
  assert.equal(a.lines.length, 52);
  assert.deepEqual(b.lines, a.lines.slice(-b.lines.length));
});

Deno.test("two processes that start at the same moment form one open chat", () => {
  const chat = new VirtualChat({ kind: "open" });
  const all = startAll(chat, "a", "b", "c");
  assert.ok(chat.runUntil(() => isView(all, "a", "b", "c"), 3000));
});

Deno.test("a killed member is announced immediately, the others continue, and it rejoins", () => {
  for (const kind of ["static", "open"] as const) {
    for (const others of [["b"], ["b", "c"], ["b", "c", "d", "e"]]) {
      const names = ["a", ...others];
      const chat = new VirtualChat({ kind, names: kind === "static" ? names : [] });
      const [a, b, ...rest] = gather(chat, ...names) as [Chatter, Chatter, ...Chatter[]];
      const where = `${kind}, ${names}`;
      b.say("before");
      chat.run(100);
      chat.kill(b);
      a.say("is b there?");
      const staying = [a, ...rest];
      const left = names.filter((name) => name !== "b");
      assert.ok(chat.runUntil(() => isView(staying, ...left), 200), `${where}: it is left out`);
      assert.ok(chat.runUntil(() => haveLine(staying, "a:1:is b there?"), 200), where);
      const view = a.events.findLast(({ type }) => type === "view");
      assert.deepEqual(view?.type === "view" && view.departed, [{ name: "b", why: "ended" }]);
      const again = chat.start("b");
      assert.ok(chat.runUntil(() => isView([again, ...staying], ...names), 1000), where);
      const earlier = again.events.flatMap((event) => event.type === "earlier" ? [event.text] : []);
      assert.deepEqual(earlier, ["before", "is b there?"]);
      assert.deepEqual(again.warnings, [], where);
    }
  }
});

Deno.test("without proof of its death, a killed member is excluded by the majority after a while", () => {
  const chat = new VirtualChat({ names: ["a", "b", "c"], hasLivenessConnections: false });
  const [a, b, c] = gather(chat, "a", "b", "c");
  chat.kill(c);
  a.say("is c there?");
  assert.ok(chat.runUntil(() => isView([a, b], "a", "b"), 3000));
  assert.ok(chat.runUntil(() => haveLine([a, b], "a:1:is c there?"), 100));
  assert.ok(a.events.some((event) => event.type === "silent" && event.name === "c"));
  const again = chat.start("c");
  assert.ok(chat.runUntil(() => isView([a, b, again], "a", "b", "c"), 1000));
  assert.ok(a.events.some((event) => event.type === "heard" && event.name === "c"));
});

Deno.test("a chat of two waits for a silent member, and continues when it is restarted", () => {
  const chat = new VirtualChat({ names: ["a", "b"], hasLivenessConnections: false });
  const [a, b] = gather(chat, "a", "b");
  chat.kill(b);
  a.say("is b there?");
  chat.run(10_000);
  assert.deepEqual(a.latest("blocked"), ["b"]);
  assert.deepEqual(a.lines, []);
  const again = chat.start("b");
  assert.ok(chat.runUntil(() => isView([a, again], "a", "b"), 2000));
  assert.ok(chat.runUntil(() => a.lines.length === 1, 1000));
  assert.deepEqual(a.latest("blocked"), []);
});

Deno.test("the survivors continue after a majority is killed at once", () => {
  for (const kind of ["static", "open"] as const) {
    const names = ["a", "b", "c", "d", "e"];
    const chat = new VirtualChat({ kind, names: kind === "static" ? names : [] });
    const [a, b, c, d, e] = gather(chat, "a", "b", "c", "d", "e");
    chat.run(1000);
    for (const each of [a, c, d]) chat.kill(each);
    b.say("who is left?");
    assert.ok(chat.runUntil(() => isView([b, e], "b", "e"), 6000), kind);
    assert.ok(chat.runUntil(() => haveLine([b, e], "b:1:who is left?"), 1000), kind);
    const departed = [b, e].flatMap(({ events }) => events)
      .flatMap((event) => event.type === "view" ? event.departed : []);
    for (const { name, why } of departed) {
      assert.equal(why, ["b", "e"].includes(name) ? "silent" : "ended", `${kind}: ${name}`);
    }
    assert.equal(b.lines.length, 1);
    const again = chat.start("a");
    assert.ok(chat.runUntil(() => isView([again, b, e], "a", "b", "e"), 2000), kind);
  }
});

Deno.test("a majority that is killed and restarted sees the survivors' last lines", () => {
  for (const kind of ["static", "open"] as const) {
    for (const left of ["a", "b", "c"]) {
      const names = ["a", "b", "c"];
      const chat = new VirtualChat({ kind, names: kind === "static" ? names : [] });
      const all = gather(chat, "a", "b", "c");
      for (const each of all) each.say("before");
      chat.run(100);
      const killed = all.filter(({ name }) => name !== left);
      for (const each of killed) chat.kill(each);
      const again = killed.map(({ name }) => chat.start(name));
      assert.ok(chat.runUntil(() => isView(again, "a", "b", "c"), 8000), `${kind}: ${left}`);
      for (const { events } of again) {
        const earlier = events.filter(({ type }) => type === "earlier");
        assert.equal(earlier.length, 3, `${kind}: ${left}`);
      }
    }
  }
});

Deno.test("a member that is cut off is notified, keeps typing, and misses nothing", () => {
  for (const kind of ["static", "open"] as const) {
    const names = ["a", "b", "c", "d", "e"];
    const chat = new VirtualChat({ kind, names: kind === "static" ? names : [] });
    const all = gather(chat, "a", "b", "c", "d", "e");
    const [a, b, c, d, e] = all;
    chat.setNetworkModel(cut(a.self.port, b.self.port));
    a.say("do you hear me?");
    c.say("where is a?");
    assert.ok(chat.runUntil(() => isView([c, d, e], "c", "d", "e"), 4000), kind);
    assert.ok(chat.runUntil(() => haveLine([c, d, e], "c:1:where is a?"), 1000), kind);
    chat.run(3000);
    assert.deepEqual(a.latest("blocked"), ["c", "d", "e"]);
    assert.deepEqual(a.lines, []);
    a.say("I am still typing");
    chat.setNetworkModel(() => [1]);
    assert.ok(chat.runUntil(() => isView(all, ...names), 4000), kind);
    assert.ok(chat.runUntil(() => all.every(({ lines }) => lines.length === 3), 1000), kind);
    for (const each of all) assert.deepEqual(each.lines, c.lines, each.name);
    assert.deepEqual(a.latest("blocked"), []);
    const event = a.events.filter(({ type }) => ["blocked", "outside", "view"].includes(type));
    const last = event.at(-2);
    const view = event.at(-1);
    assert.deepEqual([last?.type, view?.type], ["blocked", "view"], "it is back when it says so");
  }
});

Deno.test("a member that was paused for long rejoins and misses nothing", () => {
  const chat = new VirtualChat({ names: ["a", "b", "c"] });
  const all = gather(chat, "a", "b", "c");
  const [a, b, c] = all;
  c.say("one");
  c.isStopped = true;
  a.say("two");
  assert.ok(chat.runUntil(() => haveLine([a, b], "a:1:two"), 4000));
  assert.deepEqual(a.group.memberStatuses(chat.now).map(({ state }) => state), [
    "here",
    "here",
    "silent",
  ]);
  c.isStopped = false;
  c.say("three");
  assert.ok(chat.runUntil(() => haveLine(all, "c:2:three"), 4000));
  for (const each of all) assert.deepEqual(each.lines, a.lines);
  assert.equal(c.group.inFlightCount, 0);
});

Deno.test("a member that leaves while cut off waits briefly, and reports what was lost", () => {
  const chat = new VirtualChat({ names: ["a", "b", "c"] });
  const [a, b, c] = gather(chat, "a", "b", "c");
  chat.setNetworkModel(cut(a.self.port));
  a.say("bye");
  a.group.leave();
  assert.ok(chat.runUntil(() => a.group.hasLeft, 10_000));
  assert.equal(a.group.inFlightCount, 1);
  chat.setNetworkModel(() => [1]);
  assert.ok(chat.runUntil(() => isView([b, c], "b", "c"), 4000));
});

Deno.test("a second process with a live member's name is notified that the name is taken", () => {
  for (const kind of ["static", "open"] as const) {
    const chat = new VirtualChat({ kind, names: kind === "static" ? ["a", "b", "c"] : [] });
    const all = gather(chat, "a", "b", "c");
    // The second process has its own address.
    const second = chat.add({
      name: "b",
      id: 4_000_000,
      incarnation: 0,
      host: "10.0.0.1",
      port: 77,
    });
    chat.run(6000);
    const taken = second.events.flatMap((event) =>
      event.type === "warning" ? [event.isNameTaken] : []
    );
    assert.deepEqual(taken, [true]);
    assert.deepEqual(all[1].warnings, ["another process called b tried to join, and was refused"]);
    all[0].say("nothing is wrong");
    assert.ok(chat.runUntil(() => all.every(({ lines }) => lines.length === 1), 5000));
    assert.deepEqual(second.members, []);
  }
});

Deno.test("of two joiners with the same name at the same moment, one is refused", () => {
  const chat = new VirtualChat({ kind: "open" });
  const [a] = gather(chat, "a");
  const twins = [77, 78].map((port) =>
    chat.add({ name: "b", id: 4_000_000 + port, incarnation: 0, host: "10.0.0.1", port })
  );
  chat.run(6000);
  assert.equal(
    twins.flatMap(({ warnings }) => warnings).filter((w) => /already/.test(w)).length,
    1,
  );
  assert.ok(a.members.includes("b"));
});

Deno.test("a process with another list of members is named", () => {
  const chat = new VirtualChat({ names: ["a", "b"] });
  const [a] = startAll(chat, "a");
  const from = { name: "b", id: 7, incarnation: 0, host: "10.0.0.1", port: 2 };
  for (const list of [LIST_ID + 1, 0]) {
    const group = list * 2 ** 24;
    a.group.receive({ group, view: 0, from, body: { type: "join", heard: [] } }, chat.now);
    chat.run(1000);
  }
  assert.match(a.warnings.join("\n"), /^b has a different list of members.*: restart .*$/);
  chat.run(500);
  assert.deepEqual(a.latest("waiting"), ["b"]);
});

Deno.test("lines that can't be multicast are queued up to a limit", () => {
  const chat = new VirtualChat({ names: ["a", "b"] });
  const a = chat.start("a");
  for (let i = 0; i < 1000; i++) a.say("x");
  assert.throws(() => a.group.sendLine("x"), RangeError);
  const b = chat.start("b");
  assert.ok(chat.runUntil(() => b.lines.length === 1000));
  a.say("room again");
  assert.ok(chat.runUntil(() => b.lines.at(-1) === "a:1001:room again"));
});

Deno.test("a line of 64 KiB passes, a longer one is refused and leaves no gap", () => {
  const chat = new VirtualChat({ names: ["a", "b"] });
  const [a, b] = startAll(chat, "a", "b");
  assert.throws(() => a.group.sendLine("é".repeat(32_769)), RangeError);
  a.say("é".repeat(32_768));
  a.say("");
  assert.ok(chat.runUntil(() => b.lines.length === 2));
  assert.deepEqual(b.lines, [`a:1:${"é".repeat(32_768)}`, "a:2:"]);
});
